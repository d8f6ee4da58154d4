//! Holds (S47) and service entries (S48) on a real node, and what `loglog` makes of them.

use std::process::{Command, Output};
use std::time::Duration;

use futures_util::future::try_join_all;
use loglog::{AppendError, AppendOptions, Client, Code, Error, HeldCursor, Offset, block_on};
use loglog_integration_tests::http::get;
use loglog_integration_tests::{Daemon, DaemonOptions, until};
use tempfile::TempDir;

use crate::kit::{LOGLOG, daemon, loglog};

const DEADLINE: Duration = Duration::from_secs(60);
const HOLD: &str = "shop/checkpoint";

fn small_segments(dir: &TempDir) -> DaemonOptions {
    daemon(dir).set("segment.bytes_max=64 KiB")
}

fn connect(node: &Daemon) -> Client {
    block_on(Client::connect(node.address())).unwrap()
}

/// Appends about five segments of service entries, and returns the end of the log.
fn serve(log: &Client) -> Offset {
    let service = log.as_service();
    (0..32).map(|_| block_on(service.append(vec![7; 10_000])).unwrap().end).max().unwrap()
}

fn hold(log: &Client, at: Offset) -> Result<HeldCursor, Error> {
    Ok(block_on(log.set_hold(HeldCursor::new(HOLD, at, at, 5)))?.get(HOLD).unwrap().clone())
}

fn start(log: &Client) -> Offset {
    block_on(log.ends()).unwrap().start
}

fn run(address: &str, arguments: &[&str]) -> (Output, String) {
    let output =
        Command::new(LOGLOG).args(["--endpoints", address]).args(arguments).output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr).into_owned();
    (output, said)
}

#[test]
fn s47_no_trim_passes_a_hold_until_the_loss_is_accepted() {
    let dir = tempfile::tempdir().unwrap();
    let node = small_segments(&dir).start();
    let log = connect(&node);
    let held = serve(&log);
    assert_eq!(hold(&log, held).unwrap().hold, held);
    assert_eq!(
        hold(&log, Offset::ZERO).unwrap(),
        HeldCursor::new(HOLD, held, held, 5),
        "never back"
    );
    block_on(log.set_cursor(HOLD, serve(&log))).unwrap();

    let (output, said) = run(node.address(), &["trim", "--before", "end"]);
    assert!(
        output.status.success() && said.contains(HOLD) && said.contains(&held.to_string()),
        "{said}"
    );
    let stopped_at = start(&log);
    assert!(Offset::ZERO < stopped_at && stopped_at <= held);
    let (output, said) = run(node.address(), &["names", "release", HOLD]);
    assert!(!output.status.success() && said.contains("--accept-loss"), "{said}");

    node.kill();
    let node = small_segments(&dir).start();
    let log = connect(&node);
    assert!(
        loglog(node.address(), &["names", "list"], b"")
            .contains(&format!("holds the log from {held}"))
    );
    loglog(node.address(), &["trim", "--before", "end"], b"");
    assert_eq!(start(&log), stopped_at);
    loglog(node.address(), &["names", "release", HOLD, "--accept-loss"], b"");
    loglog(node.address(), &["trim", "--before", "end"], b"");
    assert!(start(&log) > held);
    assert!(matches!(hold(&log, held), Err(Error::Refused(it)) if it.code == Code::Trimmed));
}

#[test]
fn s47_retention_waits_for_a_hold_beyond_hold_max_and_tells_how_far_it_would_trim() {
    let dir = tempfile::tempdir().unwrap();
    let node = small_segments(&dir).set("keep.bytes_max=128 KiB").set("keep.hold_max=0 s").start();
    let log = connect(&node);
    hold(&log, Offset::ZERO).unwrap();
    let (middle, _) = (serve(&log), serve(&log));
    let overdue = || block_on(log.holds()).unwrap().retention_start > middle;
    until("retention to be due", DEADLINE, overdue);
    assert_eq!(start(&log), Offset::ZERO);
    assert_eq!(block_on(log.status()).unwrap().trouble, None, "nobody is told to release it");
    hold(&log, middle).unwrap();
    until("a trim", DEADLINE, || start(&log) > Offset::ZERO);
    assert!(start(&log) <= middle);
}

#[test]
fn s48_users_do_not_notice_service_entries_across_trims_and_restarts() {
    let dir = tempfile::tempdir().unwrap();
    let node = small_segments(&dir).start();
    let log = connect(&node);
    let own = block_on(log.append("own")).unwrap();
    block_on(log.set_cursor("worker", own.end)).unwrap();
    let end = serve(&log);
    assert_eq!(loglog(node.address(), &["tail", "-n", "1"], b""), "own\n");
    assert_eq!(loglog(node.address(), &["read"], b""), "own\n");
    assert_eq!(
        loglog(node.address(), &["read", "--service-entries", "--hex"], b"").lines().count(),
        33
    );

    assert!(block_on(log.trim(end)).unwrap().start > own.end.get());
    node.kill();
    let node = small_segments(&dir).start();
    let log = connect(&node);
    assert!(block_on(log.cursor("worker")).unwrap().at() > start(&log), "it has moved past them");
    assert!(block_on(log.entries(own.end..).next()).is_none());
    let is_trimmed = |log: &Client, from| {
        matches!(block_on(log.entries(from..).next()), Some(Err(Error::Trimmed { .. })))
    };
    assert!(is_trimmed(&log, own.offset), "this reader has missed a user's entry");
    assert!(is_trimmed(&log.with_service_entries(), own.end));
    let expecting =
        |end| block_on(log.append_with("next", AppendOptions::default().expect_end(end)));
    assert!(matches!(expecting(own.offset), Err(AppendError::Conflict { .. })));
    expecting(own.end).unwrap();
    assert!(matches!(expecting(own.end), Err(AppendError::Conflict { .. })));
}

#[test]
fn s48_no_trim_moves_the_cursor_of_a_reader_of_service_entries() {
    let dir = tempfile::tempdir().unwrap();
    let node = small_segments(&dir).start();
    let log = connect(&node);
    let reader = log.with_service_entries();
    block_on(log.as_service().append("first")).unwrap();
    // One that a release before has saved becomes such a cursor when it is opened.
    block_on(log.set_cursor("audit", Offset::ZERO)).unwrap();
    let mut cursor = block_on(reader.cursor("audit")).unwrap();
    let first = block_on(reader.entries(cursor.at()..).next()).unwrap().unwrap();
    block_on(cursor.save(&first)).unwrap();
    assert!(block_on(log.trim(serve(&log))).unwrap().start > first.end.get());
    block_on(cursor.save(&first)).unwrap();
    node.kill();
    let node = small_segments(&dir).start();
    assert_eq!(block_on(connect(&node).cursor("audit")).unwrap().at(), first.end);
    let (output, said) = run(node.address(), &["tail", "--service-entries", "--cursor", "audit"]);
    assert!(output.status.code() == Some(6) && said.contains("were trimmed"), "{said}");
}

#[test]
fn s48_only_saved_cursors_are_told_to_services() {
    let dir = tempfile::tempdir().unwrap();
    let node = small_segments(&dir).start();
    let log = connect(&node);
    block_on(log.cursor("worker without a job")).unwrap();
    assert_eq!(block_on(log.holds()).unwrap().saved_cursors, []);
    block_on(log.set_cursor("archiver", Offset::ZERO)).unwrap();
    assert_eq!(block_on(log.holds()).unwrap().saved_cursors, [(Offset::ZERO, "archiver".into())]);
}

#[test]
fn s44_a_trim_of_service_entries_leaves_an_archivers_cursor_at_its_base() {
    let dir = tempfile::tempdir().unwrap();
    let node = small_segments(&dir).start();
    let log = connect(&node);
    let middle = serve(&log);
    serve(&log);
    let base = block_on(log.segment_at(middle)).unwrap().segment.unwrap().base_offset;
    block_on(log.set_cursor("archiver", base)).unwrap();
    assert_eq!(block_on(log.trim(base)).unwrap().start, base.get());
    assert_eq!(block_on(log.cursor("archiver")).unwrap().at(), base);
}

#[test]
fn the_page_shows_the_newest_users_entry_behind_any_number_of_service_entries() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let log = connect(&node);
    block_on(log.append("hello")).unwrap();
    let service = log.as_service();
    block_on(try_join_all((0..3000).map(|_| service.append("mine")))).unwrap();
    let shows_it = |node: &Daemon| {
        for path in ["/api/entries", "/api/entries/page"] {
            until(path, DEADLINE, || get(node.admin(), path).body.contains("hello"));
        }
    };
    shows_it(&node);
    node.kill();
    shows_it(&daemon(&dir).start());
}
