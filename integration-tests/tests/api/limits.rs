//! A client that sends many requests at once, stops sending or meets a limit gets every answer.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use bytes::BytesMut;
use loglog_integration_tests::{RawClient, until};
use loglog_proto::error::Code;
use loglog_proto::request::{Request, RequestBody};
use loglog_proto::response::ResponseBody;
use loglog_proto::{Offset, RequestId};

use crate::kit::access::wait_for_record;
use crate::kit::admin_metrics::limit_reached;
use crate::kit::daemon;
use crate::kit::gateway::{Gateway, program};
use crate::kit::kafka::Kafka;
use crate::kit::limits::{DEADLINE, append, appended, bytes, read, upload};

#[test]
fn reads_sent_at_once_are_all_answered() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let mut writer = RawClient::connect(node.address());
    for sequence in 1..=7 {
        appended(&mut writer, append(sequence, bytes(4 << 20)));
    }
    let mut slowest = Duration::ZERO;
    for _ in 0..5 {
        let mut client = RawClient::connect(node.address());
        client.socket().set_read_timeout(Some(DEADLINE)).unwrap();
        let began = Instant::now();
        let reads = (0..6).map(|number| read(Offset::new(number * (4 << 20)), 4 << 20, 0));
        for id in client.send_together(reads).unwrap() {
            let answer = client.receive().expect("the connection stays");
            let ResponseBody::Data(data) = answer.body else { panic!("{answer:?}") };
            assert_eq!((answer.id, data.bytes.len()), (id, 4 << 20));
        }
        slowest = slowest.max(began.elapsed());
    }
    println!(
        "5 times six reads of 4 MiB sent at once, all answered, the slowest six in {slowest:?}"
    );
}

#[test]
fn a_client_that_sends_no_more_gets_what_it_asked_for() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let mut writer = RawClient::connect(node.address());
    let end = appended(&mut writer, append(1, bytes(1 << 20))).end;
    let began = Instant::now();
    for _ in 0..10 {
        let mut client = RawClient::connect(node.address());
        // Every sixth would wait for the log to grow.
        let reads = (0..60u64).map(|number| match number % 6 {
            5 => read(end, 100, 60_000),
            _ => read(Offset::new(number), 64 << 10, 0),
        });
        let mut open = client.send_together(reads).unwrap();
        client.finish();
        let (mut data, mut refused) = (0, 0);
        while let Some(answer) = client.receive() {
            let at = open
                .iter()
                .position(|id| *id == answer.id)
                .expect("asked for, and not answered yet");
            open.swap_remove(at);
            match answer.body {
                ResponseBody::Data(it) => {
                    assert_eq!(it.bytes.len(), 64 << 10);
                    data += 1;
                }
                ResponseBody::Refused(refusal) => {
                    assert!(refusal.code.is_retryable(), "{refusal}");
                    refused += 1;
                }
                other => panic!("{other:?}"),
            }
        }
        assert_eq!((data, refused, open.len()), (50, 10, 0));
    }
    let took = began.elapsed();
    println!(
        "10 times 60 reads and then no more sent: 50 answered, 10 that would wait refused, all in \
         {took:?}"
    );
    assert!(took < DEADLINE);
}

#[test]
fn a_frame_that_fits_passes_slow_ones_of_its_owner_and_one_that_does_not_gets_busy() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let mut frame = BytesMut::new();
    Request { id: RequestId::new(9), body: append(1, bytes(16_000_000)) }.encode(&mut frame);
    // Four of these are one owner's share.
    let mut slow = [(); 5].map(|()| RawClient::connect(node.address()));
    let mut neighbour = RawClient::connect(node.address());
    for client in &mut slow[..4] {
        // The kernel's buffers take less, so the node has reserved the frame's memory after this.
        client.send_bytes(&frame[..15_000_000]).unwrap();
    }
    let fifth = &mut slow[4];
    fifth.send_bytes(&frame[..10_000]).unwrap();
    neighbour.ask(RequestBody::End { linearizable: true });
    appended(&mut neighbour, append(1, bytes(5000)));

    let answer = fifth.receive().unwrap();
    assert_eq!(answer.id, RequestId::new(9));
    assert!(
        matches!(&answer.body, ResponseBody::Refused(it) if it.code == Code::Busy),
        "{answer:?}"
    );
    fifth.send_bytes(&frame[10_000..]).unwrap();
    appended(fifth, append(2, bytes(5000)));
    assert_eq!(limit_reached(node.admin(), "frames"), 1.0);
    wait_for_record(&node, "127.0.0.1 has met the limit `frames`");
    wait_for_record(&node, "raise upload.bytes_max");
}

#[test]
fn limits_that_a_client_meets_are_counted_and_each_causes_one_warning() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("connection.max=2").start();
    let limits = ["uploads", "reads", "connections"];
    assert_eq!(limits.map(|limit| limit_reached(node.admin(), limit)), [0.0; 3]);
    let mut client = RawClient::connect(node.address());
    let end = appended(&mut client, append(1, bytes(1))).end;
    for sequence in 1..=4 {
        client.ask(upload(2, sequence, bytes(12 << 20).unwrap()));
    }
    client.send_together((0..1030).map(|_| read(end, 100, 60_000))).unwrap();
    client.receive().unwrap();
    client.receive().unwrap();
    let _others = [(); 5].map(|()| RawClient::silent(node.address()));
    for limit in limits {
        until(limit, DEADLINE, || limit_reached(node.admin(), limit) >= 2.0);
    }
    wait_for_record(&node, "raise connection.max");
    for limit in limits {
        let warnings: Vec<_> =
            node.records().into_iter().filter(|it| it["limit"] == limit).collect();
        assert!(matches!(&warnings[..], [one] if one["owner"] == "127.0.0.1"), "{warnings:?}");
    }
}

/// The whole answer to a request whose head has so many bytes.
fn answer_to_head(address: &str, path: &str, length: usize) -> String {
    let begin = format!("GET {path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\nx: ");
    let head = format!("{begin}{}\r\n\r\n", "x".repeat(length - begin.len() - 4));
    let (mut socket, mut answer) = (TcpStream::connect(address).unwrap(), Vec::new());
    socket.set_read_timeout(Some(DEADLINE)).unwrap();
    socket.write_all(head.as_bytes()).unwrap();
    // A server that has not read all may reset the connection after its answer.
    let _ = socket.read_to_end(&mut answer);
    String::from_utf8(answer).unwrap()
}

#[test]
fn each_http_port_takes_a_head_of_its_stated_limit_and_no_byte_more() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let streams = Gateway::start(dir.path(), node.address(), "").unwrap();
    let kafka = std::process::Command::new(program("loglog-kafka"));
    let kafka = Kafka::start(kafka, node.address(), &dir.path().join("kafka"));
    let ports =
        [(node.admin(), 128 << 10), (streams.address(), 64 << 10), (&kafka.address, 64 << 10)];
    for (address, limit) in ports {
        let status = |length| answer_to_head(address, "/health/live", length)[9..12].to_owned();
        assert_eq!([status(limit), status(limit + 1)], ["200", "431"], "{address}");
        until("the refusal is counted", DEADLINE, || {
            let metrics = answer_to_head(address, "/metrics", 100);
            metrics.contains("_limit_reached_total{limit=\"http_request\"} 1\n")
        });
    }
    until("a warning", DEADLINE, || kafka.output().contains("127.0.0.1 has met the limit"));
}
