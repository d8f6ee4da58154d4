//! A connection stays within the limits of docs/reference/protocol.md#what-a-client-may-hold.

use loglog_integration_tests::{Daemon, RawClient, until};
use loglog_proto::manage::Change;
use loglog_proto::response::ResponseBody;

use crate::kit::daemon;
use crate::kit::holding::{DEADLINE, append};
use crate::kit::hostile::{order, read};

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
