//! A restore keeps what a hold protects (S47).

use std::process::Command;

use loglog::{Client, HeldCursor, Offset, block_on};
use loglog_integration_tests::DaemonOptions;

use crate::kit::{LOGLOG, LOGLOGD, daemon, loglog};

#[test]
fn s47_a_restore_does_not_pass_a_hold() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("segment.bytes_max=4 MiB").start();
    let (log, path) = (block_on(Client::connect(node.address())).unwrap(), |name: &str| {
        dir.path().join(name).display().to_string()
    });
    let fill =
        |count| (0..count).map(|_| block_on(log.append(vec![1; 4 << 20])).unwrap().end).max();
    let held = fill(2).unwrap();
    block_on(log.set_hold(HeldCursor::new("shop", held, held, 0))).unwrap();
    let end = fill(67).unwrap().to_string();
    loglog(node.address(), &["archive", &path("archive")], b"");
    let restore = |from| {
        let arguments = ["restore", &path("archive"), &path("new"), "--from", from, "--json"];
        Command::new(LOGLOG).args(arguments).output().unwrap()
    };
    let refused = restore(&end);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("--from hold"), "{refused:?}");
    let restored: serde_json::Value = serde_json::from_slice(&restore("hold").stdout).unwrap();
    assert!((1..=held.get()).contains(&restored["start"].as_u64().unwrap()), "{restored}");
    let node = DaemonOptions::new(LOGLOGD, path("new")).start();
    let log = block_on(Client::connect(node.address())).unwrap();
    let holds = block_on(log.set_hold(HeldCursor::new("shop", Offset::ZERO, held, 0))).unwrap();
    assert_eq!(holds.get("shop").unwrap().hold, held);
}
