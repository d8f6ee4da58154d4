//! Reads of the last messages.

use crate::kit::gateway::{Gateway, JSON, TEXT, node};

#[test]
fn last_counts_messages_across_appends_and_forks_and_lines_of_text() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let gateway = Gateway::start(dir.path(), node.address(), "").unwrap();
    let get = |path: &str| gateway.ask("GET", path, "", "");
    let message = |n: usize| format!("{n}\n{}", "x".repeat(if n == 290 { 200_000 } else { n }));
    let all: Vec<_> = (0..300).map(message).collect();
    gateway.ask("PUT", "parent", JSON, &format!("{:?}", &all[..280]));
    gateway.ask("PUT", "s", "stream-forked-from: /v1/stream/parent\r\n", "");
    for some in all[280..].chunks(3) {
        gateway.ask("POST", "s", JSON, &format!("{some:?}"));
    }
    for count in [0, 1, 2, 9, 10, 11, 20, 21, 299, 300, 301] {
        let last: Vec<String> = get(&format!("s?last={count}")).json();
        assert!(last == all[all.len().saturating_sub(count)..], "{count}: {}", last.len());
    }
    let live = get("s?last=1&offset=-1&live=long-poll");
    assert_eq!(live.json::<Vec<String>>(), all[299..]);
    let next = live.header("stream-next-offset").unwrap();
    assert_eq!(get(&format!("s?last=1&offset={next}")).body, "[]");

    for (name, text, last) in
        [("a", "", ""), ("b", "1\n2\n3", "2\n3"), ("c", "1\r\n\n3\n", "\n3\n")]
    {
        gateway.ask("PUT", name, TEXT, text);
        assert_eq!(get(&format!("{name}?last=2")).body, last);
    }
    gateway.ask("PUT", "binary", "", "bytes");
    assert_eq!(["binary?last=1", "s?last=-1", "s?last=10001"].map(|it| get(it).status), [400; 3]);
}

#[test]
fn before_pages_back_to_the_first_message_while_others_are_appended() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let gateway = Gateway::start(dir.path(), node.address(), "").unwrap();
    let get = |path: &str| gateway.ask("GET", path, "", "");
    let pages = |name: &str, count: usize, newer: &dyn Fn()| {
        let mut pages = vec![get(&format!("{name}?last={count}"))];
        while let Some(before) = pages[0].header("stream-previous-offset") {
            newer();
            let page = get(&format!("{name}?last={count}&before={before}"));
            assert_eq!(page.header("stream-next-offset"), Some(before));
            assert_eq!(page.header("stream-up-to-date"), None);
            pages.insert(0, page);
        }
        pages.into_iter().map(|it| it.body).collect::<Vec<_>>()
    };
    gateway.ask("PUT", "parent", JSON, "[0,1,2,3]");
    gateway.ask("PUT", "s", "stream-forked-from: /v1/stream/parent\r\n", "[4,5,6,7]");
    let append = || drop(gateway.ask("POST", "s", JSON, "9"));
    assert_eq!(pages("s", 3, &append), ["[0,1]", "[2,3,4]", "[5,6,7]"]);
    gateway.ask("PUT", "text", TEXT, "a\n\nc\nd");
    assert_eq!(pages("text", 2, &|| ()), ["a\n\n", "c\nd"]);
    let line = "x".repeat(17 << 20) + "\n";
    gateway.ask("PUT", "long", TEXT, &format!("a\n{line}b"));
    assert!(pages("long", 2, &|| ()).concat() == format!("a\n{line}b"));

    let end = get("s").header("stream-next-offset").unwrap().to_owned();
    // These have the family and the lineage of the end.
    let at = |position: u64| format!("{}{position}{}", &end[..17], &end[33..]);
    assert_eq!(get("s?last=5&before=-1").body, "[]");
    for wrong in [
        format!("before={end}"),
        format!("last=1&before={end}&live=sse"),
        format!("last=1&before={end}&offset={end}"),
        format!("last=1&before={}", at(9)),
        "last=1&before=x".to_owned(),
    ] {
        assert_eq!(get(&format!("s?{wrong}")).status, 400, "{wrong}");
    }
    assert_eq!(get(&format!("s?last=1&before={}", at(999))).status, 410);
    assert_eq!(get(&format!("text?last=1&before={end}")).status, 410);
}
