//! Long bodies and slow readers cost a gateway bounded memory.

use loglog_integration_tests::daemon::peak_resident_bytes;

use crate::kit::gateway::{Gateway, Http, MACHINE, TEXT, node};

#[test]
fn neither_a_long_body_nor_slow_readers_fill_the_memory() {
    let _loaded = MACHINE.read();
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let gateway = Gateway::start(dir.path(), node.address(), "").unwrap();
    assert_eq!(gateway.ask("PUT", "s", TEXT, &"x".repeat(250 << 20)).status, 201);
    let _slow: Vec<Http> = ["s", "s?offset=-1&live=sse"]
        .iter()
        .cycle()
        .take(30)
        .map(|stream| {
            let mut reader = Http::connect(gateway.address()).unwrap();
            reader.send(&Http::request("GET", stream, "", "")).unwrap();
            assert_eq!(reader.head().unwrap().status, 200);
            reader
        })
        .collect();
    let first = gateway.ask("GET", "s", "", "");
    let position = first.header("stream-next-offset").unwrap().split('_').nth(1).unwrap();
    assert_eq!(position.parse(), Ok(first.body.len()));
    assert_eq!(first.header("stream-up-to-date"), None);
    let peak = peak_resident_bytes(gateway.process.0.id());
    println!("{} MiB at most", peak >> 20);
    assert!(peak < 240 << 20);
}
