//! Bodies arrive as they were meant, or not at all.

use std::io::{Read as _, Write as _};

use crate::kit::gateway::{Gateway, Http, JSON, TEXT, loglog, node};

#[test]
fn a_long_response_names_its_length_also_in_http_1_0() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let gateway = Gateway::start(dir.path(), node.address(), "").unwrap();
    let messages = format!("[{}]", vec![r#"{"a":"bcdefgh"}"#; 20_000].join(","));
    for (name, headers) in [("json", JSON), ("text", TEXT)] {
        assert_eq!(gateway.ask("PUT", name, headers, &messages).status, 201);
        let mut proxy = Http::connect(gateway.address()).unwrap();
        proxy.send(&format!("GET /v1/stream/{name} HTTP/1.0\r\nhost: localhost\r\n\r\n")).unwrap();
        let (head, mut body) = (proxy.head().unwrap(), String::new());
        proxy.0.read_to_string(&mut body).unwrap();
        assert_eq!(head.header("content-length"), Some(&*messages.len().to_string()));
        assert!(body == messages);
    }
}

#[test]
fn an_encoded_body_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let gateway = Gateway::start(dir.path(), node.address(), "").unwrap();
    let ask = |method, encoding: &str, body| {
        gateway.ask(method, "s", &format!("{TEXT}content-encoding: {encoding}\r\n"), body)
    };
    assert_eq!([ask("PUT", "gzip", "packed").status, ask("PUT", "gzip", "").status], [415, 201]);
    for encoding in ["gzip", "br", "identity, zstd"] {
        let refused = ask("POST", encoding, "packed");
        assert_eq!((refused.status, refused.header("accept-encoding")), (415, Some("identity")));
    }
    let mut http = Http::connect(gateway.address()).unwrap();
    let head = format!("POST /v1/stream/s HTTP/1.1\r\nhost: localhost\r\n{TEXT}");
    http.send(&format!("{head}transfer-encoding: gzip, chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n"))
        .unwrap();
    assert_eq!(http.response().unwrap().status, 415);
    assert_eq!(ask("POST", "Identity", "plain").status, 204);
    assert_eq!(gateway.ask("GET", "s", "", "").body, "plain");
}

/// The text of the next event, and whether the reader is then up to date.
fn next_text(events: &mut Http) -> Option<(String, bool)> {
    let chunk = events.chunk().unwrap()?;
    let (data, control) = chunk.split_once("event: control").unwrap();
    let lines: Vec<_> = data.lines().filter_map(|line| line.strip_prefix("data:")).collect();
    Some((lines.join("\n"), control.contains("upToDate")))
}

#[test]
fn a_character_or_a_line_end_in_two_appends_reaches_live_readers_whole() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let gateway = Gateway::start(dir.path(), node.address(), "").unwrap();
    gateway.ask("PUT", "s", TEXT, "");
    let follow = |offset: &str| {
        let mut events = Http::connect(gateway.address()).unwrap();
        events.send(&Http::request("GET", &format!("s?offset={offset}&live=sse"), "", "")).unwrap();
        assert_eq!(events.head().unwrap().status, 200);
        events
    };
    let append = |bytes: &[u8]| {
        let mut http = Http::connect(gateway.address()).unwrap();
        let head = Http::request("POST", "s", TEXT, &"?".repeat(bytes.len()));
        http.send(head.trim_end_matches('?')).unwrap();
        http.0.get_mut().write_all(bytes).unwrap();
        assert_eq!(http.response().unwrap().status, 204);
    };
    // One reader begins after each byte, and all wait for an event before the next byte comes.
    let mut readers = Vec::new();
    for byte in "a😀\r\nb".bytes().chain([0xe2]) {
        append(&[byte]);
        readers.push((follow("now"), String::new()));
        for (events, text) in &mut readers {
            let (more, is_up_to_date) = next_text(events).unwrap();
            assert!(is_up_to_date);
            *text += &more;
        }
    }
    gateway.ask("POST", "s", "stream-closed: true\r\n", "");
    let texts = readers.into_iter().map(|(mut events, text)| {
        std::iter::from_fn(|| next_text(&mut events)).fold(text, |text, (more, _)| text + &more)
    });
    let whole = "😀\nb\u{fffd}";
    let expected =
        [whole, whole, whole, whole, "\nb\u{fffd}", "b\u{fffd}", "b\u{fffd}", "\u{fffd}", ""];
    assert_eq!(texts.collect::<Vec<_>>(), expected);
}

#[test]
fn a_body_that_must_be_refused_stays_out_of_the_log() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let gateway = Gateway::start(dir.path(), node.address(), "").unwrap();
    let producer = |epoch: u8| {
        format!("{TEXT}producer-id: p\r\nproducer-epoch: {epoch}\r\nproducer-seq: 0\r\n")
    };
    gateway.ask("PUT", "closed", &format!("{TEXT}stream-closed: true\r\n"), "");
    gateway.ask("PUT", "open", TEXT, "");
    gateway.ask("POST", "open", &format!("{}stream-seq: 5\r\n", producer(1)), "x");
    let end = || -> u64 {
        loglog(dir.path(), &format!("end --endpoints {}", node.address()))[0]
            .trim()
            .parse()
            .unwrap()
    };
    let before = end();
    for body in ["x".repeat(10_000), "x".repeat(1 << 20)] {
        for (method, stream, headers, status) in [
            ("POST", "missing", TEXT, 404),
            ("POST", "closed", TEXT, 409),
            ("POST", "open", "content-type: text/html\r\n", 409),
            ("POST", "open", "", 400),
            ("POST", "open", &producer(0), 403),
            ("POST", "open", &format!("{TEXT}stream-seq: 4\r\n"), 409),
            ("PUT", "closed", TEXT, 409),
            ("PUT", "fork", &format!("{TEXT}stream-forked-from: /v1/stream/missing\r\n"), 404),
        ] {
            assert_eq!(gateway.ask(method, stream, headers, &body).status, status, "{headers}");
        }
    }
    assert!(end() - before < 10_000);

    let mut waiting = Http::connect(gateway.address()).unwrap();
    let request = Http::request("POST", "missing", &format!("{TEXT}expect: 100-continue\r\n"), "?");
    waiting.send(request.trim_end_matches('?')).unwrap();
    assert_eq!(waiting.response().unwrap().status, 404);
}
