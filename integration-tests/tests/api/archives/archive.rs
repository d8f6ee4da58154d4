//! Archives in a folder: what they hold, what they refuse, and how they are read.

use loglog::block_on;

use crate::kit::archives::{Scratch, append, command, ends_with, entries, run};

#[test]
fn a_hole_is_told_and_the_archive_continues_after_it() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    let (at, url, to) = (node.address(), dir.path("archive"), dir.path("restored"));
    append(&log, 0..100);
    run!(0, "archive {url} --endpoints {at}");
    let start = block_on(log.trim(append(&log, 100..400))).unwrap().start;
    assert!(
        run!(6, "archive {url} --endpoints {at}").contains("trimmed before they were archived")
    );
    assert!(run!(7, "archive check {url}").contains("lacks the offsets"));
    assert!(run!(6, "read --endpoints {url}").contains(&format!("read from {start} on")));
    assert!(run!(6, "restore {url} {to}").contains(&format!("--from {start}")));
    run!(0, "restore {url} {to} --from {start}");
    assert_eq!(entries(&dir.node("restored", &[]).1), entries(&log));
}
