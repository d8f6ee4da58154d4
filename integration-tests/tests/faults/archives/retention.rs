//! The leader trims by size and age, waits for cursors, and keeps what is protected.

use std::io::{self, Read, Write};

use loglog::state_machine::{ApplyError, Replica, ReplicaError, ReplicaOptions, StateMachine};
use loglog::{Client, Entry, Offset, block_on};
use loglog_integration_tests::{Tmpfs, until};

use crate::kit::archives::retention::outlast_a_dead_reader;
use crate::kit::archives::{
    DEADLINE, Scratch, append, cluster, command, ends_with, files, number, numbers, run, start,
};

#[test]
fn s43_disks_stay_within_the_limit_and_two_segments_under_any_leader() {
    let (mut cluster, log) = cluster("4 MiB");
    for step in 0..80 {
        append(&log, 0..512);
        // Beside the segments there is `meta`, and a segment ends with a whole batch.
        let limit = (6 << 20) + (128 << 10);
        for id in cluster.ids() {
            until("the disk is within the limit", DEADLINE, || {
                let files = files(cluster.data(id), "");
                files.iter().flat_map(std::fs::metadata).map(|it| it.len()).sum::<u64>() <= limit
            });
        }
        match step {
            20 => cluster.inject(cluster.leader().0, "trimmer", "handler"),
            40 => {
                let leader = cluster.leader().0;
                cluster.kill(leader);
                cluster.restart(leader);
            }
            _ => {}
        }
    }
    assert!(
        block_on(log.ends()).unwrap().length().get() > 2 << 20,
        "no more is trimmed than needed"
    );
}

#[test]
fn s43_a_slow_reader_loses_nothing() {
    let dir = Scratch::new();
    let (_node, log) = dir.node("data", &["keep.bytes_max=128 KiB"]);
    block_on(log.set_cursor("slow", Offset::ZERO)).unwrap();
    let end = append(&log, 0..1280);
    for quarter in 0..4 {
        let mut cursor = block_on(log.cursor("slow")).unwrap();
        let near = cursor.at().get().saturating_sub(160 << 10);
        until("the log is trimmed up to the reader", DEADLINE, || start(&log) >= near);
        let mut entries = log.follow(cursor.at());
        let read: Vec<_> = (0..320).map(|_| block_on(entries.next()).unwrap().unwrap()).collect();
        assert!(read.iter().map(number).eq(quarter * 320..quarter * 320 + 320));
        block_on(cursor.save(&read[319])).unwrap();
    }
    until("the log is within its limit", DEADLINE, || end.get() - start(&log) <= 128 << 10);
}

#[test]
fn s43_a_dead_reader_is_named_and_holds_as_long_as_allowed() {
    outlast_a_dead_reader();
}

#[test]
fn s43_old_segments_go_and_protected_ones_stay_whoever_asks() {
    let dir = Scratch::new();
    let protected = ["keep.age_max=1 s", "keep.bytes_max=64 KiB", "keep.never_before=7 years"];
    let (node, log) = dir.node("data", &protected);
    append(&log, 0..3000);
    let refusal = run!(1, "trim --before end --endpoints {}", node.address());
    assert!(refusal.contains("keep.never_before protects entries for 7 years"), "{refusal}");
    assert_eq!(start(&log), 0);
    node.stop();
    let (_node, log) = dir.node("data", &["keep.age_max=1 s", "keep.never_before=2 s"]);
    until("old segments are trimmed", DEADLINE, || start(&log) > 2900 << 10);
}

#[test]
fn s43_a_dead_reader_cannot_fill_the_disk() {
    let dir = Scratch::new();
    std::fs::create_dir(dir.path("disk")).unwrap();
    let Some(_mount) = Tmpfs::mount(dir.path("disk").as_ref(), "8m") else { return };
    let (node, log) = dir.node("disk/data", &["keep.bytes_max=1 MiB"]);
    block_on(log.set_cursor("dead", Offset::ZERO)).unwrap();
    for _ in 0..500 {
        until("there is space", DEADLINE, || block_on(log.append(vec![7; 32 << 10])).is_ok());
    }
    assert!(node.records().iter().any(|it| it["cursor"] == "dead" && it["disk_full"] == true));
}

#[test]
fn s43_a_quiet_log_forgets_what_its_reader_and_its_archive_have() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &["keep.age_max=1 s"]);
    let (archive, restored) = (dir.path("archive"), dir.path("restored"));
    block_on(log.set_cursor("reader", Offset::ZERO)).unwrap();
    run!(0, "archive {archive} --endpoints {}", node.address());
    let end = append(&log, 0..3);
    block_on(log.set_cursor("reader", end)).unwrap();
    run!(0, "archive {archive} --endpoints {}", node.address());
    until("the entries have left the disk", DEADLINE, || {
        start(&log) == end.get() && files(dir.path("data"), ".seg").len() == 1
    });
    node.stop();
    run!(0, "verify {}", dir.path("data"));

    let (_node, log) = dir.node("data", &[]);
    append(&log, 3..4);
    let mut entries = log.follow(block_on(log.cursor("reader")).unwrap().at());
    assert_eq!(number(&block_on(entries.next()).unwrap().unwrap()), 3);

    let description = std::fs::read_to_string(format!("{archive}/archive.json")).unwrap();
    assert!(description.contains("\"level\":2"), "released programs refuse {description}");
    run!(0, "restore {archive} {restored}");
    let (node, log) = dir.node("restored", &[]);
    assert_eq!(numbers(&log), [0, 1, 2]);
    let members = run!(0, "members list --json --endpoints {}", node.address());
    assert!(members.contains("\"level\": 3"), "{members}");
}

/// Counts entries, up to 255.
struct Count(u8);

impl StateMachine for Count {
    fn apply(&mut self, _: &Entry) -> Result<(), ApplyError> {
        self.0 += 1;
        Ok(())
    }

    fn snapshot(&self, to: &mut dyn Write) -> io::Result<()> {
        to.write_all(&[self.0])
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        from.read_exact(std::slice::from_mut(&mut self.0))
    }
}

#[test]
fn s36_readers_that_missed_nothing_restart_after_a_trim_to_a_late_seal() {
    let dir = Scratch::new();
    let open = |log: &Client, name: &str| {
        let options = ReplicaOptions::default().snapshot(dir.path(name));
        block_on(Replica::open(log.clone(), Count(0), options))
    };
    let (archive, restored) = (dir.path("archive"), dir.path("restored"));
    // Without a limit nothing is sealed, so the cursor lies in the segment of the entries.
    let (node, log) = dir.node("data", &[]);
    append(&log, 0..2);
    open(&log, "behind").unwrap().snapshot().unwrap();
    let end = append(&log, 2..3);
    open(&log, "current").unwrap().snapshot().unwrap();
    block_on(log.set_cursor("reader", end)).unwrap();
    block_on(log.set_cursor("hold", Offset::ZERO)).unwrap();
    node.stop();

    let (node, log) = dir.node("data", &["keep.age_max=1 s"]);
    until("the segment is sealed", DEADLINE, || files(dir.path("data"), ".seg").len() == 3);
    run!(0, "archive {archive} --endpoints {}", node.address());
    block_on(log.release("hold")).unwrap();
    until("the entries have left the disk", DEADLINE, || {
        start(&log) > end.get() && files(dir.path("data"), ".seg").len() == 1
    });
    node.stop();
    run!(0, "verify {}", dir.path("data"));

    let (node, log) = dir.node("data", &[]);
    assert_eq!(open(&log, "current").unwrap().state().0, 3);
    append(&log, 3..4);
    assert_eq!(open(&log, "current").unwrap().state().0, 4);
    assert!(matches!(open(&log, "behind").err(), Some(ReplicaError::Trimmed { .. })));
    let mut entries = log.follow(block_on(log.cursor("reader")).unwrap().at());
    assert_eq!(number(&block_on(entries.next()).unwrap().unwrap()), 3);
    assert!(!run!(0, "names list --endpoints {}", node.address()).contains("lost"));

    run!(0, "restore {archive} {restored}");
    let (_node, log) = dir.node("restored", &[]);
    assert_eq!((numbers(&log), block_on(log.status()).unwrap().level), (vec![0, 1, 2], 4));
}
