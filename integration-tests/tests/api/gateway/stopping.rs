//! A gateway that is told to stop drains its clients.

use std::net::TcpStream;

use loglog_integration_tests::daemon::{freeze, signal};
use loglog_integration_tests::{Daemon, until, within};
use tempfile::TempDir;

use crate::kit::gateway::{DEADLINE, Gateway, Http, TEXT, node};

/// A gateway with the stream `s`.
fn start() -> (Gateway, Daemon, TempDir) {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let gateway = Gateway::start(dir.path(), node.address(), "").unwrap();
    assert_eq!(gateway.ask("PUT", "s", TEXT, "one").status, 201);
    (gateway, node, dir)
}

fn assert_ends_well(mut gateway: Gateway) {
    let (status, _) = within("the end", DEADLINE, || gateway.process.0.try_wait().unwrap());
    assert!(status.success(), "{status}");
}

#[test]
fn a_stop_ends_server_sent_events_with_their_last_chunk() {
    let (gateway, _node, _dir) = start();
    let mut events = Http::connect(gateway.address()).unwrap();
    events.send(&Http::request("GET", "s?offset=-1&live=sse", "", "")).unwrap();
    assert_eq!(events.head().unwrap().status, 200);
    assert!(events.chunk().unwrap().unwrap().contains("data:one"));
    signal(gateway.process.0.id(), "TERM");
    while let Some(chunk) = events.chunk().unwrap() {
        assert!(chunk.starts_with("event: control") && !chunk.contains("streamClosed"), "{chunk}");
    }
    drop(events);
    assert_ends_well(gateway);
}

#[test]
fn a_stop_answers_a_long_poll_with_its_offset() {
    let (gateway, _node, _dir) = start();
    let mut poll = Http::connect(gateway.address()).unwrap();
    let read = poll.ask("GET", "s", "", "").unwrap();
    let tail = read.header("stream-next-offset").unwrap();
    poll.send(&Http::request("GET", &format!("s?offset={tail}&live=long-poll"), "", "")).unwrap();
    // The gateway has begun the poll when it has answered a later request.
    assert_eq!(gateway.ask("GET", "s", "", "").status, 200);
    signal(gateway.process.0.id(), "TERM");
    let answer = poll.response().unwrap();
    assert_eq!((answer.status, answer.header("stream-next-offset")), (204, Some(tail)));
    assert_eq!(answer.header("stream-closed"), None);
    drop(poll);
    assert_ends_well(gateway);
}

#[test]
fn a_stop_refuses_new_connections_and_finishes_a_write_in_flight() {
    let (gateway, node, dir) = start();
    let mut write = Http::connect(gateway.address()).unwrap();
    let headers = format!("{TEXT}expect: 100-continue\r\n");
    write.send(Http::request("POST", "s", &headers, "!").trim_end_matches('!')).unwrap();
    assert_eq!(write.head().unwrap().status, 100);
    signal(gateway.process.0.id(), "TERM");
    until("the port is closed", DEADLINE, || TcpStream::connect(gateway.address()).is_err());
    write.send("!").unwrap();
    let answer = write.response().unwrap();
    assert_eq!((answer.status, answer.header("connection")), (204, Some("close")));
    drop(write);
    assert_ends_well(gateway);
    let gateway = Gateway::start(dir.path(), node.address(), "").unwrap();
    assert_eq!(gateway.ask("GET", "s", "", "").body, "one!");
}

#[test]
fn a_stop_answers_requests_that_arrive_with_the_signal() {
    let (gateway, _node, _dir) = start();
    let connect = |_| Http::connect(gateway.address()).unwrap();
    let mut clients: Vec<_> = (0..10).map(connect).collect();
    for it in clients.iter_mut() {
        assert_eq!(it.ask("GET", "s", "", "").unwrap().status, 200);
    }
    freeze(gateway.process.0.id());
    clients.extend((0..10).map(connect));
    for it in clients.iter_mut() {
        it.send(&Http::request("POST", "s", TEXT, "!")).unwrap();
    }
    signal(gateway.process.0.id(), "TERM");
    signal(gateway.process.0.id(), "CONT");
    for mut client in clients {
        assert_eq!(client.response().unwrap().status, 204);
    }
    assert_ends_well(gateway);
}
