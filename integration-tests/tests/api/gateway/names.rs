//! A caller that is limited to some streams.

use std::io::{BufRead as _, BufReader};

use serde_json::Value;

use crate::kit::gateway::{Gateway, Http, JSON, loglog, node, write_access};

#[test]
fn a_limited_caller_uses_and_lists_only_its_streams() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let [[all, all_line], [own, own_line]] =
        ["all", "own"].map(|name| loglog(dir, &format!("certs token {name}")));
    let lists = "read = ['stream:é/*', 'stream:é/b*', 'stream:news', 'topic:secret']
        append = ['stream:é/*', 'stream:inbox']\ntrim = ['stream:é/*']";
    let may = "may = ['read', 'append']\nnames = ['all/']";
    write_access(dir, &format!("[all]\n{may}\n{all_line}[own]\n{lists}\n{own_line}"));
    let node = node(dir);
    let mut gateway = Gateway::start(dir, node.address(), "--access access").unwrap();
    let [all, own] = [all, own].map(|it| format!("{JSON}authorization: Bearer {}\r\n", it.trim()));
    for name in ["%C3%A9", "%C3%A9/a", "%C3%A9/b", "%C3%A9/c&d", "inbox", "news", "news2", "secret"]
    {
        assert_eq!(gateway.ask("PUT", name, &all, "[1]").status, 201);
    }
    let status = |method, name: &str, headers: &str| {
        let mut http = Http::connect(gateway.address()).unwrap();
        http.send(&Http::request(method, name, headers, "2")).unwrap();
        http.head().unwrap().status
    };
    let get = |path: &str| Http::connect(gateway.address()).unwrap().get(path, &own).unwrap();
    for (name, expected) in [
        ("%c3%a9%2Fnew", [201, 204, 200, 200, 204]),
        ("news", [403, 403, 200, 200, 403]),
        ("inbox", [200, 204, 200, 403, 403]),
        ("%C3%A9", [403; 5]),
        ("news2", [403; 5]),
        ("secret", [403; 5]),
        ("missing", [403; 5]),
    ] {
        let methods = ["PUT", "POST", "HEAD", "GET", "DELETE"];
        assert_eq!(methods.map(|method| status(method, name, &own)), expected, "{name}");
        let fork = format!("{own}stream-forked-from: /v1/stream/{name}\r\n");
        let routes = ["stream", "messages"].map(|it| get(&format!("/{it}?name={name}")).status);
        for status in routes.into_iter().chain([status("PUT", "%C3%A9/fork", &fork)]) {
            assert_eq!(status == 403, expected[3] == 403, "{name}");
        }
    }
    assert_eq!(status("PUT", "%C3%A9/..%2Fsecret", &own), 400);
    let read = get("/v1/stream/news");
    assert_eq!(read.header("cache-control"), Some("private, no-cache"));
    assert_eq!(read.header("vary"), Some("origin, authorization"));

    let pages = |query: &str| {
        let (mut next, mut pages) = (Some(query.to_owned()), Vec::new());
        while let Some(query) = next {
            let page = get(&format!("/streams{query}"));
            next = page.header("link").map(|it| it.split(['<', '>']).nth(1).unwrap().to_owned());
            let name = |it: &Value| it["name"].as_str().unwrap().replace("%C3%A9", "é");
            pages.push(page.json::<Vec<_>>().iter().map(name).collect::<Vec<_>>().join(" "));
        }
        pages
    };
    assert_eq!(pages("?limit=3"), ["é/a é/b é/c&d", "é/fork news"]);
    assert_eq!(pages("?limit=2&prefix=%C3%A9"), ["é/a é/b", "é/c&d é/fork"]);
    assert_eq!(pages("?prefix=s"), [""]);

    gateway.process.0.kill().unwrap();
    let mut said = BufReader::new(gateway.process.0.stderr.take().unwrap()).lines();
    assert!(said.any(|line| line.unwrap().contains("'all' reaches all streams")));
}
