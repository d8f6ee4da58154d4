//! Requests beside a large access file.

use std::time::{Duration, Instant};

use loglog_ingress::rights::hash;

use crate::kit::gateway::{Gateway, Http, node, write_access};

/// The median time of a request beside so many tokens, and as many names in the caller's section.
fn time_beside(count: usize) -> Duration {
    let dir = tempfile::tempdir().unwrap();
    let section = |number: usize| {
        let digits = String::from_iter(hash(&number.to_string()).map(|it| format!("{it:02x}")));
        format!("[c{number}]\nmay = []\ntoken = 'sha256:{digits}'\n")
    };
    let names = Vec::from_iter((0..count).map(|number| format!("stream:{number}/*")));
    let file = format!("{}append = {names:?}\n", String::from_iter((0..count).rev().map(section)));
    write_access(dir.path(), &file);
    let node = node(dir.path());
    let gateway = Gateway::start(dir.path(), node.address(), "--access access").unwrap();
    let (mut http, stream) =
        (Http::connect(gateway.address()).unwrap(), format!("{}/a", count - 1));
    let mut ask = |method| {
        let began = Instant::now();
        http.send(&Http::request(method, &stream, "authorization: Bearer 0\r\n", "")).unwrap();
        assert!(http.head().unwrap().status < 300);
        began.elapsed()
    };
    ask("PUT");
    *["HEAD"; 501].map(ask).select_nth_unstable(250).1
}

#[test]
fn a_request_beside_100_000_tokens_and_names_takes_as_long_as_beside_one() {
    let [few, many] = [1, 100_000].map(time_beside);
    println!("{few:?} beside one, {many:?} beside 100,000");
    assert!(many < 3 * few, "{few:?} {many:?}");
}
