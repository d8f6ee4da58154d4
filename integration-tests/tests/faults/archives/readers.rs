//! A reader with a cursor outlasts an outage.

use std::fs;
use std::fs::File;

use loglog_integration_tests::daemon::signal;
use loglog_integration_tests::until;

use crate::kit::archives::{Background, DEADLINE, Scratch, append, command};

#[test]
fn a_follower_with_a_cursor_outlasts_an_outage() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    let end = append(&log, 0..1).get();
    let mut tail =
        command(&format!("tail -f --cursor mailer --endpoints {} --each", node.address()));
    // The save follows the command at once, so all threads of the node must stand by then.
    let runs = format!("grep -qsv ') T ' /proc/{}/task/*/stat", node.id());
    tail.arg(format!("kill -STOP {}; while {runs}; do sleep 0.01; done", node.id()));
    tail.stderr(File::create(dir.path("said")).unwrap());
    let _tail = Background(tail.spawn().unwrap());
    until("a save has failed", DEADLINE, || !fs::read(dir.path("said")).unwrap().is_empty());
    signal(node.id(), "CONT");
    until("the place is saved", DEADLINE, || {
        loglog::block_on(log.cursor("mailer")).is_ok_and(|cursor| cursor.at().get() == end)
    });
}
