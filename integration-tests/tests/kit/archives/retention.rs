//! What the tests in `archives::retention` share.

use std::time::{Duration, Instant};

use loglog::{Offset, block_on};
use loglog_integration_tests::{http, until, within};

use crate::kit::archives::{DEADLINE, Scratch, append, command, ends_with, run, start};

/// Returns how long the reader held the log.
pub(crate) fn outlast_a_dead_reader() -> Duration {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &["keep.bytes_max=128 KiB", "keep.hold_max=8 s"]);
    block_on(log.set_cursor("mailer", Offset::ZERO)).unwrap();
    append(&log, 0..120);
    let began = Instant::now();
    append(&log, 120..140);
    within("the status names it", DEADLINE, || block_on(log.status()).unwrap().hold);
    let status = run!(0, "status --endpoints {}", node.address());
    assert!(status.contains("cursor 'mailer' holds "), "{status}");
    let metrics = http::get(node.admin(), "/metrics").body;
    assert!(metrics.contains("loglog_hold_left_seconds{cursor=\"mailer\"} "), "{metrics}");
    until("the hold ends", DEADLINE, || start(&log) > 0);
    let held = began.elapsed();
    println!("held for {held:?}");
    assert!(held >= Duration::from_millis(7990), "{held:?}");
    until("the loss is logged", DEADLINE, || {
        node.records().iter().any(|it| it["cursor"] == "mailer")
    });
    held
}
