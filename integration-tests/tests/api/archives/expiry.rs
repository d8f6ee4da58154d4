//! Expiry in a bucket that refuses deletions, or moves objects to cold storage.

use loglog::{Client, block_on};
use loglog_integration_tests::{Daemon, DaemonOptions, until};

use crate::kit::LOGLOGD;
use crate::kit::archives::bucket::Bucket;
use crate::kit::archives::{DEADLINE, Scratch, append, command};

const EXPIRING: [&str; 2] = ["archive.keep=1 s", "archive.expire_entries=true"];

fn node(dir: &Scratch, bucket: &Bucket, settings: &[&str]) -> (Daemon, Client) {
    let mut options = DaemonOptions::new(LOGLOGD, dir.path("data"));
    options.environment.extend(bucket.variables());
    let all = [
        "data.free_min=1 MiB",
        "segment.bytes_max=256 KiB",
        "listen.peer=",
        "keep.bytes_max=256 KiB",
        "archive.url=s3://b/log",
        "archive.every=200 ms",
    ];
    let node = all.iter().chain(settings).fold(options, |all, it| all.set(it)).start();
    let log = block_on(Client::connect(node.address())).unwrap();
    (node, log)
}

fn status(node: &Daemon) -> String {
    let output = command(&format!("status --endpoints {}", node.address())).output().unwrap();
    String::from_utf8(output.stdout).unwrap().split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The window moves by time marks, which come after each MiB.
fn append_until(log: &Client, what: &str, is_done: impl Fn() -> bool) {
    until(what, DEADLINE, || {
        append(log, 0..50);
        is_done()
    });
}

#[test]
fn an_object_that_cannot_be_deleted_is_a_trouble_and_keeps_no_other() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    let first = format!("log/{:016x}.seg", 0);
    let locked = first.clone();
    bucket.refuse(move |it| (it.method == "DELETE" && it.key == locked).then_some((403, "Locked")));
    let (node, log) = node(&dir, &bucket, &EXPIRING);
    let is_far = |key: &String| *key > format!("log/{:016x}", 2 << 20);
    append_until(&log, "later segments go", || bucket.keys(".seg").get(1).is_some_and(is_far));
    assert_eq!(bucket.keys(".seg")[0], first);
    until("status tells", DEADLINE, || status(&node).contains("does not shrink: cannot delete"));
    bucket.refuse(|_| None);
    until("it goes", DEADLINE, || !bucket.keys(".seg").contains(&first));
    until("status is content", DEADLINE, || !status(&node).contains("does not shrink"));
}

#[test]
fn expiry_names_the_rules_that_go_together_and_goes_on_behind_cold_objects() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    let (first, log) = node(&dir, &bucket, &[]);
    append(&log, 0..1900);
    until("the log is trimmed", DEADLINE, || crate::kit::archives::start(&log) > 1 << 20);
    until("it is archived", DEADLINE, || bucket.keys(".seg").len() >= 6);
    first.stop();
    let cold = bucket.keys(".seg")[..5].to_vec();
    bucket.state().cold.clone_from(&cold);

    let (node, log) = node(&dir, &bucket, &EXPIRING);
    until("status tells", DEADLINE, || status(&node).contains("well after `archive.keep`"));
    append_until(&log, "the cold objects go", || !bucket.keys(".seg").contains(&cold[4]));
    until("status is content", DEADLINE, || !status(&node).contains("does not shrink"));
}
