use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use loglog_proto::entry::Kind;
use loglog_proto::marks::Told;
use loglog_proto::{Index, LogId, Sequence, Term, WriterId, crc32c};
use loglog_storage::vfs::SimVfs;
use loglog_storage::{DataDir, NewBatch, NewEntry, OpenOptions};

use super::*;
use crate::consensus::tests::meta;

const fn hours(count: u64) -> Duration {
    Duration::from_secs(count * 3600)
}

/// Ten segments of 100 bytes, which were written at the hours 100 to 109.
fn log() -> CommittedLog {
    log_of(20, 2)
}

/// Times of 40 bytes and clients' entries of 60 in turn.
fn log_of(entries: u64, per_segment: u64) -> CommittedLog {
    let dir = DataDir::lock(Arc::new(SimVfs::new()), Path::new("/d")).unwrap();
    dir.form(&meta()).unwrap();
    let mut log = dir.open(OpenOptions::default()).unwrap();
    let batches = (0..entries).map(|number| {
        let (pair, segment) = (number / 2, number / per_segment);
        let noop = Told { time: hours(100 + pair), marks_follow: true }.noop();
        let (kind, payload) = match number % 2 {
            0 => (Kind::Noop, Bytes::copy_from_slice(&noop)),
            _ => (Kind::Data, Bytes::from_static(&[7; 28])),
        };
        let (writer, sequence) = (WriterId::new(number % 2), Sequence::new(0));
        NewBatch {
            log_id: LogId { term: Term::new(segment + 1), index: Index::new(number + 2) },
            offset: Offset::new(pair * 100 + number % 2 * 40),
            entries: vec![NewEntry {
                kind,
                writer,
                sequence,
                payload_crc: crc32c(&payload),
                payload,
            }],
        }
    });
    log.writer.write(&batches.collect::<Vec<_>>()).unwrap();
    CommittedLog::new(log.reader, log.writer.end())
}

fn bytes_max(bytes: u64) -> Keep {
    Keep { bytes_max: Some(Length::new(bytes)), hold_max: hours(10), ..Keep::default() }
}

fn start(plan: &Plan) -> u64 {
    match plan.trim {
        Some(AdminRequest::Trim { to, .. }) => to.offset.get(),
        _ => 0,
    }
}

fn cursor(name: &str, offset: u64) -> Name {
    Name { name: name.to_owned(), offset: Some(offset), ..Name::default() }
}

#[test]
fn s36_an_old_entry_that_does_not_end_its_segment_is_reported() {
    let keep = Keep { age_max: Some(hours(5)), ..Keep::default() };
    let plan = |log, now| {
        let plan = Retention::new(keep, Duration::MAX).plan(
            &log,
            Some(hours(now)),
            &[],
            Stops::default(),
            false,
        );
        (start(&plan), plan.is_overdue)
    };
    assert_eq!(plan(log_of(3, 2), 110), (100, false));
    assert_eq!(plan(log_of(3, 3), 110), (0, true));
    assert_eq!(plan(log_of(3, 3), 104), (0, false));
    assert_eq!(plan(log_of(1, 1), 110), (0, false), "no client's entry is left");
}

#[test]
fn s43_either_limit_trims_but_nothing_that_is_protected() {
    let plan = |keep, now| {
        start(&Retention::new(keep, Duration::MAX).plan(&log(), now, &[], Stops::default(), false))
    };
    let now = Some(hours(110));
    assert_eq!([1000, 999, 300, 1].map(|max| plan(bytes_max(max), now)), [0, 100, 700, 900]);
    let both = Keep { age_max: Some(hours(5)), ..bytes_max(800) };
    assert_eq!(plan(both, now), 500);
    assert_eq!(plan(both, None), 200, "without the time nothing is old");
    let protected = Keep { never_before: Some(hours(7)), ..bytes_max(1) };
    assert_eq!((plan(protected, now), plan(protected, None)), (300, 0));
}

#[test]
fn s43_moved_bytes_push_nothing_out_of_the_log_while_the_disks_have_room() {
    let plan = |moved, length_max| {
        let mut retention = Retention::new(bytes_max(300), Duration::MAX);
        let [moved, length_max] = [moved, length_max].map(Length::new);
        retention.set_leeway(Leeway { moved, length_max });
        start(&retention.plan(&log(), None, &[], Stops::default(), false))
    };
    assert_eq!([plan(0, 900), plan(400, 900), plan(400, 500), plan(400, 0)], [700, 300, 500, 700]);
}

#[test]
fn s43_a_new_leader_knows_for_how_long_a_cursor_has_held() {
    let names = [cursor("slow", 440), cursor("dead", 200), cursor("quick", 700)];
    let plan = |now, is_full| {
        let plan = Retention::new(bytes_max(300), Duration::MAX).plan(
            &log(),
            Some(now),
            &names,
            Stops::default(),
            is_full,
        );
        (start(&plan), plan.hold.map(|hold| (hold.cursor, hold.bytes, hold.left_s)))
    };
    // The segment at 200 came beyond the limit within a minute after the hour 105.
    assert_eq!(plan(hours(114), false), (200, Some(("dead".into(), 500, 3660))));
    assert_eq!(plan(hours(116), false), (400, Some(("slow".into(), 300, 3660))));
    assert_eq!(plan(hours(118), false), (700, None));
    assert_eq!(plan(hours(114), true), (700, None), "a full disk ends every hold");
}

#[test]
fn s43_a_hold_that_the_leader_saw_begin_ends_on_time() {
    let (log, names) = (log(), [cursor("dead", 0)]);
    let mut retention = Retention::new(bytes_max(950), Duration::MAX);
    let mut plan = |now| start(&retention.plan(&log, Some(now), &names, Stops::default(), false));
    assert_eq!(plan(hours(109)), 0);
    assert_eq!(plan(hours(119) - Duration::from_millis(1)), 0);
    assert_eq!(plan(hours(119)), 100);
}

#[test]
fn s43_limits_that_may_be_new_leave_a_reader_an_hour() {
    let (log, names) = (log(), [cursor("alive", 0)]);
    let mut retention = Retention::new(bytes_max(300), Duration::ZERO);
    let mut plan =
        |now| start(&retention.plan(&log, Some(hours(now)), &names, Stops::default(), false));
    assert_eq!([plan(500), plan(501)], [0, 700]);
}

#[test]
fn s44_neither_hold_max_nor_a_full_disk_lets_retention_pass_an_archive() {
    let names = [cursor("archive/dead@1", 0), cursor("archive/s3://b", 200)];
    let plan = |archive, is_full| {
        let stops = Stops { hold: None, archive: Some(Offset::new(archive)) };
        let mut retention = Retention::new(bytes_max(300), Duration::MAX);
        let plan =
            retention.plan(&log(), Some(hours(110 + 9000 * archive)), &names, stops, is_full);
        assert!(plan.hold.is_none() && plan.holding.is_empty(), "no archive loses entries");
        (start(&plan), plan.overdue.waits_for_archive)
    };
    assert_eq!([plan(200, false), plan(200, true)], [(200, true); 2]);
    assert_eq!([plan(0, false), plan(900, false)], [(0, true), (700, false)]);
}
