//! How a node notices that its directory is a copy (S39).

use std::process::Command;

use loglog_integration_tests::wait::until;

use crate::kit::forks::{DEADLINE, copy};

#[test]
fn s39_a_copy_that_ran_without_a_port_for_peers_is_a_copy_still() {
    let (ours, theirs) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let node = crate::kit::daemon(&ours).start();
    assert!(node.stop().0.success());
    copy(&ours.path().join("data"), &theirs.path().join("data"));
    for (port, waits) in [("", false), ("127.0.0.1:0", true)] {
        let node = crate::kit::daemon(&theirs).set(&format!("listen.peer={port}")).start();
        let is_copy =
            |record: &serde_json::Value| record.to_string().contains("this directory is a copy");
        if waits {
            until("it says so", DEADLINE, || node.records().iter().any(is_copy));
        } else {
            assert!(!node.records().iter().any(is_copy), "listen.peer={port}");
        }
        assert!(node.stop().0.success());
    }
}

/// docs/operations/backups.md says so of volumes that were made from a snapshot.
#[test]
fn s39_a_directory_counts_as_a_copy_once_its_meta_is_one() {
    let dir = tempfile::tempdir().unwrap();
    let options = crate::kit::daemon(&dir).set("listen.peer=127.0.0.1:0");
    let says = |node: &loglog_integration_tests::Daemon| {
        node.records().iter().any(|it| it.to_string().contains("this directory is a copy"))
    };
    let node = options.start();
    assert!(!says(&node) && node.stop().0.success());
    let mut copying = Command::new("sh");
    copying.args(["-c", "cp -p meta new && mv new meta"]).current_dir(dir.path().join("data"));
    assert!(copying.status().unwrap().success());
    let node = options.start();
    until("it says so", DEADLINE, || says(&node));
    assert!(node.stop().0.success());
}
