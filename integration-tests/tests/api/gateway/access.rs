//! Certificates, tokens, and pages of other sites.

use std::fs;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;

use loglog_integration_tests::until;

use crate::kit::gateway::{DEADLINE, Gateway, Http, TEXT, loglog, node, write_access};

#[test]
fn other_machines_and_other_sites_must_be_allowed() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let start = |options| Gateway::start(dir.path(), node.address(), options);
    assert!(start("--listen 0.0.0.0:0").err().unwrap().contains("--serve-tls"));
    let gateway = start("--allow-origin https://app.example").unwrap();
    let from = |origin: &str| gateway.ask("PUT", "s", &format!("origin: {origin}\r\n"), "");
    assert_eq!(
        ["https://evil.example", "null", "http://localhost"].map(|it| from(it).status),
        [403, 403, 201]
    );
    assert_eq!(
        from("https://app.example").header("access-control-allow-origin"),
        Some("https://app.example")
    );
    let mut rebound = Http::connect(gateway.address()).unwrap();
    rebound.send("GET /v1/stream/s HTTP/1.1\r\nhost: evil.example\r\n\r\n").unwrap();
    assert_eq!(rebound.response().unwrap().status, 403);
}

#[test]
fn a_preflight_allows_the_headers_that_an_allowed_origin_asks_for() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let options = "--allow-origin https://app.example";
    let gateway = Gateway::start(dir.path(), node.address(), options).unwrap();
    let [allowed, other] = ["https://app.example", "https://other.example"].map(|origin| {
        let asked = "access-control-request-headers: cache-control,traceparent";
        gateway.ask("OPTIONS", "s", &format!("origin: {origin}\r\n{asked}\r\n"), "")
    });
    let names = allowed.header("access-control-allow-headers").unwrap();
    let names: Vec<_> = names.split(',').map(str::trim).collect();
    assert!(["cache-control", "traceparent", "if-match"].iter().all(|it| names.contains(it)));
    assert_eq!(allowed.header("access-control-allow-origin"), Some("https://app.example"));
    assert_eq!(other.header("access-control-allow-origin"), None);
}

#[test]
fn a_producer_gets_401_without_the_permission_and_403_only_for_a_stale_epoch() {
    let dir = tempfile::tempdir().unwrap();
    let [token, line] = loglog(dir.path(), "certs token orders");
    write_access(dir.path(), &format!("[orders]\nappend = ['stream:own']\n{line}"));
    let node = node(dir.path());
    let gateway = Gateway::start(dir.path(), node.address(), "--access access").unwrap();
    let known = format!("{TEXT}authorization: Bearer {}\r\n", token.trim());
    let produce = |stream, epoch| {
        let producer = format!("producer-id: p\r\nproducer-epoch: {epoch}\r\nproducer-seq: 0\r\n");
        gateway.ask("POST", stream, &format!("{known}{producer}"), "a")
    };
    let refused = produce("foreign", 0);
    assert!(refused.status == 401 && refused.body.contains("append"), "{refused:?}");
    assert_eq!(gateway.ask("POST", "foreign", &known, "a").status, 403);
    assert_eq!(gateway.ask("PUT", "own", &known, "").status, 201);
    assert_eq!([1, 0].map(|epoch| produce("own", epoch).status), [200, 403]);
}

#[test]
fn an_upload_ends_with_its_right() {
    let dir = tempfile::tempdir().unwrap();
    let (dir, file) = (dir.path(), dir.path().join("access"));
    let [token, line] = loglog(dir, "certs token orders");
    fs::write(&file, format!("[orders]\nmay = [\"append\"]\n{line}")).unwrap();
    fs::set_permissions(&file, Permissions::from_mode(0o600)).unwrap();
    let node = node(dir);
    let gateway = Gateway::start(dir, node.address(), "--access access").unwrap();
    let headers = format!("authorization: Bearer {}\r\n", token.trim());
    let mut upload = Http::connect(gateway.address()).unwrap();
    upload.send(Http::request("PUT", "s", &headers, "!").trim_end_matches('!')).unwrap();
    fs::write(&file, "").unwrap();
    until("the token is unknown", DEADLINE, || gateway.ask("GET", "s", &headers, "").status == 401);
    upload.send("!").unwrap();
    assert_eq!(upload.response().unwrap().status, 401);
}
