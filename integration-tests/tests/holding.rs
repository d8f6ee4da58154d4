//! A connection stays within the limits of docs/protocol.md, "What a client may hold".

use std::time::Duration;

use bytes::Bytes;
use loglog_integration_tests::{Daemon, RawClient, raw, until};
use loglog_proto::Offset;
use loglog_proto::error::Code;
use loglog_proto::manage::{Change, NameChange};
use loglog_proto::request::RequestBody;
use loglog_proto::response::ResponseBody;

use crate::daemon;
use crate::hostile::{order, read};

const DEADLINE: Duration = Duration::from_secs(30);

fn append(client: &mut RawClient, sequence: u64, bytes: usize) -> Offset {
    let append = raw::append(sequence, Some(Bytes::from(vec![7; bytes])));
    match client.ask(RequestBody::Append(append)) {
        ResponseBody::Appended(appended) => appended.end,
        other => panic!("{other:?}"),
    }
}

fn save(name: String) -> RequestBody {
    order(Change::Name(NameChange::Cursor { name, offset: Offset::ZERO }))
}

#[test]
fn orders_beyond_a_connections_share_are_refused_and_others_are_taken() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("debug.faults=true").start();
    let mut greedy: Vec<RawClient> = (0..5).map(|_| RawClient::connect(node.address())).collect();
    let mut modest = RawClient::connect(node.address());
    append(&mut modest, 1, 10);
    let (actor, how) = ("segment-writer".to_owned(), "stall:5000".to_owned());
    assert_eq!(modest.ask(RequestBody::Fault { actor, how }), ResponseBody::Injected);
    until("the writer hangs", DEADLINE, || {
        let mut probe = RawClient::connect(node.address());
        probe.send(save("probe".to_owned())).unwrap();
        probe.socket().set_read_timeout(Some(Duration::from_millis(300))).unwrap();
        probe.socket().peek(&mut [0]).is_err()
    });
    for client in &mut greedy {
        client.send_together((0..200).map(|_| save("greedy".to_owned()))).unwrap();
        let first = client.receive().unwrap().body;
        assert!(matches!(&first, ResponseBody::Refused(it) if it.code == Code::Busy), "{first:?}");
    }
    assert!(matches!(modest.ask(save("modest".to_owned())), ResponseBody::Managed(_)));
}

#[test]
fn idle_connections_keep_nothing_of_their_busy_times() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let mut first = RawClient::connect(node.address());
    for names in (0..2000).collect::<Vec<_>>().chunks(100) {
        first.send_together(names.iter().map(|number| save(format!("{number:0100}")))).unwrap();
        names.iter().for_each(|_| drop(first.receive().unwrap()));
    }
    let end = append(&mut first, 1, 10);
    let busy_once = |_| {
        let mut client = RawClient::connect(node.address());
        client.send_together((0..1000).map(|_| read(end.get(), 1, 20))).unwrap();
        (0..1000).for_each(|_| drop(client.receive().unwrap()));
        assert!(matches!(client.ask(order(Change::Names)), ResponseBody::Managed(_)));
        client
    };
    let _warm: Vec<RawClient> = (0..20).map(busy_once).collect();
    let before = node.resident_bytes();
    let _idle: Vec<RawClient> = (0..200).map(busy_once).collect();
    let each = || node.resident_bytes().saturating_sub(before) / 200;
    until("each has less than 100 KiB", DEADLINE, || each() < 100 << 10);
}

fn deleted_segments(node: &Daemon) -> usize {
    let open = std::fs::read_dir(format!("/proc/{}/fd", node.id())).unwrap().flatten();
    let paths = open.filter_map(|descriptor| std::fs::read_link(descriptor.path()).ok());
    paths.filter(|path| path.to_string_lossy().ends_with(".seg (deleted)")).count()
}

#[test]
fn a_slow_reader_keeps_no_trimmed_segment_on_the_disk() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("segment.bytes_max=8 MiB").set("data.tail_bytes_max=1 MiB").start();
    let mut client = RawClient::connect(node.address());
    let end = (1..=30).map(|sequence| append(&mut client, sequence, 1 << 20)).max().unwrap();
    let mut slow = RawClient::connect(node.address());
    slow.send_together((0..8).map(|_| read(1 << 20, 4 << 20, 0))).unwrap();
    slow.socket().peek(&mut [0]).unwrap();
    assert!(matches!(client.ask(order(Change::Trim(end))), ResponseBody::Managed(_)));
    until("the files are removed", DEADLINE, || {
        node.records().iter().any(|record| record["msg"] == "trimmed the log")
    });
    until("and closed", DEADLINE, || deleted_segments(&node) == 0);
}
