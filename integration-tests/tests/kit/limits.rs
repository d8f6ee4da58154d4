//! What the tests in `limits` share.

use std::io::Write;
use std::time::{Duration, Instant};

use bytes::Bytes;
use loglog_integration_tests::{Daemon, RawClient, Tmpfs, raw, until};
use loglog_proto::error::Code;
use loglog_proto::request::{Read, RequestBody, Upload};
use loglog_proto::response::{Appended, ResponseBody, Status};
use loglog_proto::{Offset, Sequence, WriterId};

use crate::kit::daemon;

/// Ten times what anything here takes, and more.
pub(crate) const DEADLINE: Duration = Duration::from_secs(20);

pub(crate) fn append(sequence: u64, payload: Option<Bytes>) -> RequestBody {
    RequestBody::Append(raw::append(sequence, payload))
}

pub(crate) fn bytes(length: usize) -> Option<Bytes> {
    Some(Bytes::from(vec![7; length]))
}

pub(crate) fn appended(client: &mut RawClient, request: RequestBody) -> Appended {
    match client.ask(request) {
        ResponseBody::Appended(appended) => appended,
        other => panic!("not appended: {other:?}"),
    }
}

pub(crate) fn read(offset: Offset, limit: u64, wait_ms: u64) -> RequestBody {
    RequestBody::Read(Read { offset, limit, wait_ms, min_end: None })
}

pub(crate) fn upload(writer: u64, sequence: u64, payload: Bytes) -> RequestBody {
    let (writer, sequence) = (WriterId::new(writer), Sequence::new(sequence));
    RequestBody::Upload(Upload::one(writer, sequence, payload))
}

pub(crate) fn status(client: &mut RawClient) -> Status {
    match client.ask(RequestBody::Status) {
        ResponseBody::Status(status, _) => *status,
        other => panic!("{other:?}"),
    }
}

/// By how much memory has grown at its peak, MiB.
pub(crate) fn grown(node: &Daemon, before: u64) -> u64 {
    node.peak_resident_bytes().saturating_sub(before) >> 20
}

/// Returns how long the start took, or nothing if no disk can be mounted.
pub(crate) fn start_on_a_full_disk() -> Option<Duration> {
    let dir = tempfile::tempdir().unwrap();
    let _mount = Tmpfs::mount(dir.path(), "24m")?;
    let options = daemon(&dir).set("segment.bytes_max=1 MiB").set("raft.tick=20 ms");
    let ballast = dir.path().join("ballast");
    std::fs::write(&ballast, vec![1; 4 << 20]).unwrap();
    let node = options.start();
    let mut client = RawClient::connect(node.address());
    let mut last = 0;
    let end = loop {
        match client.ask(append(last + 1, bytes(64 << 10))) {
            ResponseBody::Appended(_) => last += 1,
            ResponseBody::Refused(refusal) => {
                assert_eq!(refusal.code, Code::DiskFull);
                break status(&mut client).committed;
            }
            other => panic!("{other:?}"),
        }
    };
    assert!(last > 200, "{last}");
    assert_eq!(node.stop().0.code(), Some(0));

    let mut file = std::fs::File::options().append(true).open(&ballast).unwrap();
    while file.write_all(&[1; 4096]).is_ok() {}
    drop(file);
    let began = Instant::now();
    let node = options.start();
    let started = began.elapsed();
    let mut client = RawClient::connect(node.address());
    client.socket().set_read_timeout(Some(DEADLINE)).unwrap();
    let answer = client.ask(RequestBody::End { linearizable: false });
    assert!(
        matches!(answer, ResponseBody::End { end: it, .. } if it.get() >= end),
        "{answer:?}, {end}"
    );
    for offset in (0..end).step_by(1 << 20) {
        let answer = client.ask(read(Offset::new(offset), 64, 0));
        assert!(
            matches!(answer, ResponseBody::Data(data) if data.bytes.len() == 64),
            "at {offset}"
        );
    }

    let asked = Instant::now();
    assert_eq!(client.refused(append(last + 1, bytes(64 << 10))), Code::DiskFull);
    let refused = asked.elapsed();
    let asked = Instant::now();
    match client.ask(RequestBody::End { linearizable: true }) {
        ResponseBody::End { end: it, .. } => assert!(it.get() >= end, "{it} < {end}"),
        ResponseBody::Refused(refusal) => assert_eq!(refusal.code, Code::TimedOut, "{refusal}"),
        other => panic!("{other:?}"),
    }
    println!(
        "{last} appends of 64 KiB, then no space at all: it serves again after {started:?}, \
         refuses an append \
         after {refused:?}, and says after {:?} what the certain end is",
        asked.elapsed()
    );
    std::fs::remove_file(&ballast).unwrap();
    let took = until("appends go on when there is room", DEADLINE, || {
        matches!(client.ask(append(last + 1, bytes(64 << 10))), ResponseBody::Appended(_))
    });
    println!("appends go on {took:?} after there was room");
    assert!(matches!(
        client.ask(RequestBody::End { linearizable: true }),
        ResponseBody::End { .. }
    ));
    Some(started)
}
