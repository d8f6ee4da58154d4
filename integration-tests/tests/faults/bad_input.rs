//! Bad input: a clear error, the connection or process stays sane, nothing is lost.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use loglog_integration_tests::RawClient;
use loglog_proto::request::RequestBody;
use loglog_proto::response::ResponseBody;
use loglog_proto::{Incarnation, NodeId, RaftId};
use loglog_storage::{DataDir, Member, OpenOptions, OsVfs};

use crate::kit::bad_input::{append, appended, fill, read, still_serves};
use crate::kit::daemon;

fn segments(dir: &tempfile::TempDir) -> Vec<std::path::PathBuf> {
    let mut found: Vec<_> = std::fs::read_dir(dir.path().join("data"))
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "seg"))
        .collect();
    found.sort();
    found
}

#[test]
fn a_client_that_never_reads_its_replies_costs_bounded_memory() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let mut writer = RawClient::connect(node.address());
    for sequence in 1..=8 {
        appended(&mut writer, append(sequence, vec![1; 8 << 20]));
    }
    let before = node.resident_bytes();
    let mut greedy: Vec<RawClient> = (0..4).map(|_| RawClient::connect(node.address())).collect();
    for client in &mut greedy {
        client.socket().set_write_timeout(Some(Duration::from_millis(500))).unwrap();
        for _ in 0..3000 {
            // Once the node chokes the connection, the socket is full and this fails.
            if client.send(read(0, 4 << 20)).is_err() {
                break;
            }
        }
    }
    still_serves(&mut writer);
    let grown = node.resident_bytes().saturating_sub(before) >> 20;
    println!("12,000 reads of 4 MiB asked for and none taken: memory grew by {grown} MiB");
    assert!(grown < 150, "{grown} MiB");
}

#[test]
fn a_corrupt_header_is_refused_by_name() {
    let dir = tempfile::tempdir().unwrap();
    fill(daemon(&dir).start());
    let path = &segments(&dir)[0];
    let mut bytes = std::fs::read(path).unwrap();
    bytes[20] ^= 3;
    std::fs::write(path, bytes).unwrap();
    let (status, said) = daemon(&dir).start_refused();
    assert_eq!(status.code(), Some(1));
    assert!(said.contains(path.file_name().unwrap().to_str().unwrap()), "{said}");
}

#[test]
fn s09_a_corrupt_entry_below_the_mark_is_refused_and_its_place_named() {
    let dir = tempfile::tempdir().unwrap();
    let places = fill(daemon(&dir).start());
    let path = segments(&dir)[0].clone();
    let whole = std::fs::read(&path).unwrap();
    let mut bytes = whole.clone();
    let at = places[5].get();
    bytes[usize::try_from(64 + at + 30).unwrap()] ^= 1;
    std::fs::write(&path, bytes).unwrap();
    let (status, said) = daemon(&dir).start_refused();
    assert_eq!(status.code(), Some(1));
    assert!(said.contains(&at.to_string()) && said.contains("data.accept_loss"), "{said}");

    // Everything else can be read without the node, and once, though copies lie beside it.
    let read_file = |path: &Path| {
        let mut loglog = Command::new(crate::kit::LOGLOG);
        let read = loglog.arg("read").arg(path).output().unwrap();
        let said = String::from_utf8_lossy(&read.stderr).into_owned();
        assert!(read.status.code() == Some(7) && said.contains(&at.to_string()), "{read:?}");
        String::from_utf8(read.stdout).unwrap().lines().count()
    };
    let copy = path.with_extension("seg.old");
    std::fs::copy(&path, &copy).unwrap();
    assert_eq!(read_file(&dir.path().join("data")), places.len() - 1);
    std::fs::remove_file(copy).unwrap();

    // Told to accept the loss, the node keeps what lies before it, and keeps the rest aside.
    let node = daemon(&dir).set("data.accept_loss=true").start();
    assert!(
        node.records()
            .iter()
            .any(|record| record["msg"].as_str().is_some_and(|it| it.contains("LOST")))
    );
    let mut client = RawClient::connect(node.address());
    let ResponseBody::Data(data) = client.ask(read(places[4].get(), 10)) else { panic!() };
    assert_eq!(data.bytes.len(), 10);
    let aside = std::fs::read_dir(dir.path().join("data")).unwrap().map(|it| it.unwrap().path());
    let aside: Vec<_> =
        aside.filter(|path| path.extension().is_some_and(|it| it == "bak")).collect();
    assert_eq!(read_file(&aside[0]), places.len() - 6, "what was whole behind the damage");
}

/// Regression: it waited for ever for a learner whose machine was gone.
#[test]
fn s10_a_sole_voter_accepts_a_loss_though_its_learner_is_silent() {
    let dir = tempfile::tempdir().unwrap();
    let places = fill(daemon(&dir).start());
    {
        let data = DataDir::lock(Arc::new(OsVfs::default()), &dir.path().join("data")).unwrap();
        let mut meta = data.open(OpenOptions::default()).unwrap().meta;
        let mut state = meta.state().clone();
        let id = RaftId::new(NodeId::new(9).unwrap(), Incarnation::new(9).unwrap());
        let (peer_address, client_address) = ("127.0.0.1:1".to_owned(), "127.0.0.1:2".to_owned());
        state.membership.learners.push(Member { id, peer_address, client_address });
        meta.save(state).unwrap();
    }
    let path = &segments(&dir)[0];
    let mut bytes = std::fs::read(path).unwrap();
    bytes[usize::try_from(64 + places[5].get() + 30).unwrap()] ^= 1;
    std::fs::write(path, bytes).unwrap();
    let node = daemon(&dir).set("listen.peer=127.0.0.1:0").set("data.accept_loss=true").start();
    let mut client = RawClient::connect(node.address());
    still_serves(&mut client);
    let ResponseBody::Data(data) = client.ask(read(places[4].get(), 10)) else { panic!() };
    assert_eq!(data.bytes.len(), 10);
}

#[test]
fn s10_damage_in_a_sealed_segment_is_refused_or_accepted_in_place() {
    let dir = tempfile::tempdir().unwrap();
    let places = fill(daemon(&dir).start());
    // A restart opens a new term, and with it a new segment; once an append there is acknowledged,
    // the mark lies in it.
    let node = daemon(&dir).start();
    appended(&mut RawClient::connect(node.address()), append(21, "entry 21".to_owned()));
    assert_eq!(node.stop().0.code(), Some(0));
    let path = segments(&dir)[0].clone();
    let whole = std::fs::read(&path).unwrap();
    let mut bytes = whole.clone();
    let at = places[5].get();
    bytes[usize::try_from(64 + at + 30).unwrap()] ^= 1;
    std::fs::write(&path, &bytes).unwrap();
    let (status, said) = daemon(&dir).start_refused();
    assert_eq!(status.code(), Some(1));
    assert!(said.contains(&at.to_string()) && said.contains("data.accept_loss"), "{said}");

    // Nothing behind it is given up: readers get the bytes as they are, and their CRCs tell.
    let node = daemon(&dir).set("data.accept_loss=true").start();
    let mut client = RawClient::connect(node.address());
    let answer = client.ask(read(places[19].get(), 32 + 8));
    let ResponseBody::Data(data) = &answer else { panic!("{answer:?}") };
    assert_eq!(&data.bytes[24..32], b"entry 20");
    drop(node);
    std::fs::write(&path, &whole).unwrap();
    fill(daemon(&dir).start());
}

#[test]
fn s09_a_torn_tail_above_the_mark_is_cut_and_told() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let mut client = RawClient::connect(node.address());
    let end = appended(&mut client, append(1, "whole")).end;
    node.kill();
    let path = segments(&dir)[0].clone();
    let mut bytes = std::fs::read(&path).unwrap();
    let at = usize::try_from(64 + end.get()).unwrap();
    bytes[at..at + 20].copy_from_slice(b"\x05\x00\x00\x81half an entry...");
    std::fs::write(&path, bytes).unwrap();
    let node = daemon(&dir).start();
    let mut client = RawClient::connect(node.address());
    let ResponseBody::Status(status, _) = client.ask(RequestBody::Status) else { panic!() };
    assert!(status.torn_bytes > 0, "{status:?}");
    assert!(
        node.records()
            .iter()
            .any(|record| record["msg"].as_str().is_some_and(|it| it.contains("cut the end")))
    );
    assert!(
        matches!(client.ask(RequestBody::Append(append(1, "whole"))), ResponseBody::Appended(it) if it.end == end)
    );
}
