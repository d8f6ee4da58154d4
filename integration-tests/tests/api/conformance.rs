//! One log, four lives: over TCP, over a Unix socket, inside the program, in memory. All of them
//! do the same.

mod names;

use std::time::Duration;

use futures_util::TryStreamExt;
use loglog::{Client, Error, Log, MemoryLog, Node, ReadOptions, block_on};

use crate::kit::conformance::{conforms, runtime};
use crate::kit::daemon;

/// So that a log of some hundred kilobytes has several.
const SEGMENT: &str = "segment.bytes_max=64 KiB";

#[test]
fn over_tcp() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set(SEGMENT).start();
    let address = node.address().to_owned();
    runtime().block_on(async { conforms(Client::connect(address).await.unwrap()).await });
    assert_eq!(node.stop().0.code(), Some(0));
}

#[test]
fn over_a_unix_socket() {
    let dir = tempfile::tempdir().unwrap();
    let socket = dir.path().join("log.sock");
    let node = daemon(&dir).set(SEGMENT).set(&format!("listen.unix={}", socket.display())).start();
    let endpoint = format!("unix:{}", socket.display());
    runtime().block_on(async { conforms(Client::connect(endpoint).await.unwrap()).await });
    assert_eq!(node.stop().0.code(), Some(0));
}

#[test]
fn inside_the_program() {
    let dir = tempfile::tempdir().unwrap();
    runtime().block_on(async {
        let builder = Node::builder().data_dir(dir.path()).set("data.free_min", "1 MiB");
        let node = builder.set("segment.bytes_max", "64 KiB").start().await.unwrap();
        conforms(node.log()).await;
        node.shutdown().await.unwrap();
    });
}

#[test]
fn in_memory() {
    runtime().block_on(conforms(MemoryLog::new()));
}

/// A program without a runtime waits with `block_on`; the client has a thread of its own.
#[test]
fn without_a_runtime() {
    let dir = tempfile::tempdir().unwrap();
    let node = block_on(Node::builder().data_dir(dir.path()).set("data.free_min", "1 MiB").start())
        .unwrap();
    let (inside, memory) = (node.log(), MemoryLog::new());
    for log in [&inside, memory.client()] {
        let place = block_on(log.append("hello")).unwrap();
        let mut follow = log.follow(place.offset);
        assert_eq!(block_on(follow.next()).unwrap().unwrap().payload, "hello");
        let wait = Duration::from_millis(50);
        let read = ReadOptions::at(place.end).wait(wait);
        assert!(block_on(log.read_with(read)).unwrap().bytes.is_empty());
        assert_eq!(block_on(log.entries(..).try_collect::<Vec<_>>()).unwrap().len(), 1);
    }
    block_on(node.shutdown()).unwrap();
    let error = block_on(inside.known_ends()).unwrap_err();
    assert_eq!(error, Error::Ended);
    block_on(memory.append("it lives on")).unwrap();
}
