//! Commands that run on end in order on a signal.

use std::process::Stdio;

use loglog::{Client, block_on};
use loglog_integration_tests::until;

use crate::kit::archives::{
    DEADLINE, Running, Scratch, append, command, ends_with, files, numbers, run,
};

fn place(log: &Client, name: &str) -> Option<u64> {
    block_on(log.names()).unwrap().into_iter().find(|it| it.name == name)?.offset
}

#[test]
fn a_stopped_archiver_takes_the_last_entries_along() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    let (at, url) = (node.address(), dir.path("archive"));
    let archiver =
        Running::start(&mut command(&format!("archive {url} --every 1h --endpoints {at}")));
    until("the first round is done", DEADLINE, || !files(&url, ".part").is_empty());
    append(&log, 0..3);
    archiver.stop(0);
    assert_eq!(run!(0, "read --endpoints {url}").lines().count(), 3);
}

#[test]
fn a_copier_and_a_follower_end_without_an_error() {
    let dir = Scratch::new();
    let ((source, edge), (target, core)) = (dir.node("edge", &[]), dir.node("core", &[]));
    let (from, to) = (source.address(), target.address());
    let end = append(&edge, 0..3).get();
    let copier = Running::start(&mut command(&format!("copy {from} {to}")));
    let mut tail = command(&format!("tail -f --cursor reader --endpoints {from}"));
    let follower = Running::start(tail.stdout(Stdio::null()));
    until("both have all", DEADLINE, || {
        numbers(&core).len() == 3 && place(&edge, "reader") >= Some(end)
    });
    copier.stop(0);
    follower.stop(0);
}
