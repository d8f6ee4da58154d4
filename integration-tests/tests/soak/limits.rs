//! Limits: whatever a client sends or leaves unread, and whatever the system runs out of, memory
//! stays bounded, every request is answered, and the node serves on.

use std::io::Write;
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use loglog_integration_tests::RawClient;
use loglog_proto::RequestId;
use loglog_proto::request::{Request, RequestBody};
use loglog_proto::response::ResponseBody;

use crate::kit::daemon;
use crate::kit::limits::{DEADLINE, grown, start_on_a_full_disk, status, upload};

/// Requests as one run of bytes.
fn encoded(bodies: impl IntoIterator<Item = RequestBody>) -> BytesMut {
    let mut out = BytesMut::new();
    for (id, body) in (1..).zip(bodies) {
        Request { id: RequestId::new(id), body }.encode(&mut out);
    }
    out
}

#[test]
fn a_client_that_takes_no_small_replies_is_choked_and_goes_on_when_it_does() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let mut client = RawClient::connect(node.address());
    let before = node.resident_bytes();
    let one = encoded([RequestBody::End { linearizable: false }]);
    let many = one.repeat((1 << 20) / one.len());
    client.socket().set_write_timeout(Some(Duration::from_secs(1))).unwrap();
    let mut sent = 0;
    while sent < 64 << 20 {
        // The rest of a request that was cut off in the middle is sent first.
        match client.socket().write(&many[sent % one.len()..]) {
            Ok(taken) => sent += taken,
            Err(_) => break,
        }
    }
    let grown = grown(&node, before);
    println!(
        "{} KiB of requests taken from a client that reads nothing: memory grew by {grown} MiB",
        sent >> 10
    );
    assert!(sent < 64 << 20, "it is choked");
    assert!(grown < 60, "{grown} MiB");

    // Others do not notice, and once it takes its replies it gets every one of them.
    assert!(status(&mut RawClient::connect(node.address())).committed > 0);
    let (requests, began) = (sent / one.len(), Instant::now());
    for _ in 0..requests {
        let answer = client.receive().expect("the connection stays");
        assert!(matches!(answer.body, ResponseBody::End { .. }), "{answer:?}");
    }
    println!("its {requests} replies came in {:?}", began.elapsed());
    assert!(began.elapsed() < DEADLINE);
}

#[test]
fn a_flood_of_small_uploads_costs_bounded_memory() {
    const FLOOD: Duration = Duration::from_secs(2);
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("upload.bytes_max=32 MiB").start();
    let before = node.resident_bytes();
    let payload = Bytes::from(vec![7; 100]);
    let mut sent = 0;
    std::thread::scope(|scope| {
        let floods = [1, 2, 3, 4].map(|writer| {
            let mut client = RawClient::connect(node.address());
            let mut replies = client.socket().try_clone().unwrap();
            scope.spawn(move || std::io::copy(&mut replies, &mut std::io::sink()));
            let many =
                encoded((1..=8000).map(|sequence| upload(writer, sequence, payload.clone())));
            scope.spawn(move || {
                let (began, mut sent) = (Instant::now(), 0);
                while began.elapsed() < FLOOD {
                    client.send_bytes(&many).unwrap();
                    sent += 8000;
                }
                client.socket().shutdown(std::net::Shutdown::Both).unwrap();
                sent
            })
        });
        sent = floods.into_iter().map(|flood| flood.join().unwrap()).sum::<u64>();
    });
    let grown = grown(&node, before);
    println!("{sent} uploads of 100 bytes in {FLOOD:?}: memory grew by {grown} MiB");
    assert!(sent > 100_000, "{sent}");
    assert!(grown < 150, "{grown} MiB");
    assert!(status(&mut RawClient::connect(node.address())).restarts == 0);
}

#[test]
fn s37_a_node_starts_on_a_full_disk_within_five_seconds() {
    let Some(started) = start_on_a_full_disk() else { return };
    assert!(started < Duration::from_secs(5), "{started:?}");
}
