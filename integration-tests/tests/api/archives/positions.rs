//! No trim passes the position of an archive (S44), and status misses its archiver.

use loglog::{Client, Offset, block_on};
use loglog_integration_tests::until;

use crate::kit::archives::{DEADLINE, Running, Scratch, append, command, ends_with, run, start};

const POSITION: &str = "archive/s3://b/log";
const CURE: &str = "`loglog archive forget s3://b/log`";

fn codes(log: &Client) -> Vec<String> {
    block_on(log.status_with_troubles()).unwrap().1.into_iter().map(|it| it.code).collect()
}

#[test]
fn s44_no_trim_passes_or_moves_a_position_until_it_is_released() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    // A position counts even if it was only opened.
    block_on(log.cursor(POSITION)).unwrap();
    let (middle, end) = (append(&log, 0..200), append(&log, 200..400));
    assert_eq!(block_on(log.trim(end)).unwrap().start, 0);

    block_on(log.set_cursor(POSITION, middle)).unwrap();
    let said = run!(0, "trim --before end --endpoints {}", node.address());
    assert!(said.contains(&format!("lacks the log from offset {middle} on")), "{said}");
    assert!(said.contains(CURE), "{said}");
    let stopped_at = start(&log);
    assert!((1..=middle.get()).contains(&stopped_at));

    block_on(log.set_cursor(POSITION, Offset::ZERO)).unwrap();
    assert_eq!(block_on(log.trim(end)).unwrap().start, stopped_at, "it counts as the start");
    block_on(log.release(POSITION)).unwrap();
    assert!(block_on(log.trim(end)).unwrap().start > middle.get());
}

#[test]
fn s44_keep_waits_for_an_archive_on_full_disks_and_goes_on_once_that_has_caught_up() {
    let dir = Scratch::new();
    let (url, keep) = (dir.path("archive"), ["keep.bytes_max=128 KiB", "keep.hold_max=0 s"]);
    let (node, log) = dir.node("data", &keep);
    let position = loglog_proto::archives::position_name(&url, None);
    block_on(log.set_cursor(&position, Offset::ZERO)).unwrap();
    append(&log, 0..400);
    node.stop();

    let (node, log) = dir.node("data", &[keep[0], keep[1], "data.free_min=1000 TiB"]);
    until("status names the archive", DEADLINE, || {
        codes(&log).iter().any(|it| it == "archive_stops_trims")
    });
    assert_eq!(start(&log), 0);
    let line = format!("archive {url} --every 100ms --endpoints {}", node.address());
    let _archiver = Running::start(&mut command(&line));
    until("retention trims", DEADLINE, || start(&log) > 200 << 10);
    run!(0, "archive check {url}");
}

#[test]
fn a_position_without_an_archiver_is_never_well_also_after_a_restart() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    block_on(log.set_cursor(POSITION, Offset::ZERO)).unwrap();
    node.stop();
    let (node, log) = dir.node("data", &[]);
    assert!(!codes(&log).is_empty());
    let said = run!(1, "status --check --endpoints {}", node.address());
    assert!(said.contains("the archive s3://b/log"), "{said}");
    block_on(log.release(POSITION)).unwrap();
    until("all is well", DEADLINE, || codes(&log).is_empty());
}
