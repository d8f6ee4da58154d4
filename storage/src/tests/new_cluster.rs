//! A new cluster from the log of one directory.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use loglog_proto::header::HEADER;
use loglog_proto::{ClusterId, Incarnation, Term};

use super::kit::{Chain, batch, genesis, lose, open};
use crate::new_cluster::newest_on;
use crate::vfs::SimVfs;
use crate::{
    BackupError, Mark, MetaState, NewClusterError, OpenOptions, Vfs, new_cluster_on, verify_on,
};

const FROM: &str = "/from";
const TO: &str = "/to";

fn identity() -> (ClusterId, Incarnation) {
    (ClusterId::new(99).unwrap(), Incarnation::new(5).unwrap())
}

/// A log of several segments in `/from`, with the mark in the middle.
fn log() -> (SimVfs, Arc<dyn Vfs>) {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (_owner, mut log) = open(&vfs, Path::new(FROM), 700);
    let mut chain = Chain::new();
    for _ in 0..20 {
        let batches: Vec<_> = (0..2).map(|_| chain.next(1, &[68, 10])).collect();
        log.writer.write(&batches).unwrap();
        log.meta
            .save_mark(Mark { index: batches[0].log_id.index, offset: batches[1].offset })
            .unwrap();
    }
    (sim, vfs)
}

#[test]
fn a_new_cluster_has_all_that_the_old_directory_held() {
    let (_, vfs) = log();
    let before = verify_on(&*vfs, Path::new(FROM)).unwrap();
    let made = new_cluster_on(&vfs, Path::new(FROM), Path::new(TO), |_| identity(), false).unwrap();
    assert_eq!((made.report.entries, made.report.end), (before.entries, before.end));
    assert!(
        made.damage.is_none() && before.mark.unwrap().offset < before.end,
        "also what lay above the mark"
    );

    let (_owner, log) = open(&vfs, Path::new(TO), 700);
    let state = log.meta.state();
    assert_eq!((state.cluster, state.incarnation), identity());
    assert_eq!((log.last.index, log.end), (before.last.unwrap().index, before.end));
    assert_eq!(log.meta.mark().offset, before.end, "all of it is committed");
    let voters: Vec<_> = state.membership.voters.iter().map(|it| it.id.incarnation()).collect();
    assert_eq!(voters, [identity().1], "it decides alone");
    assert!(!log.meta.is_in_doubt(), "nobody is left to whom it could have promised anything");
    let after = verify_on(&*vfs, Path::new(FROM)).unwrap();
    assert_eq!(
        (after.end, after.mark, after.findings.len()),
        (before.end, before.mark, before.findings.len())
    );
}

#[test]
fn what_lies_before_damage_is_had_by_whoever_accepts_the_loss() {
    let (sim, vfs) = log();
    let whole = verify_on(&*vfs, Path::new(FROM)).unwrap();
    let broken = &whole.segments[1];
    lose(&sim, &broken.path, 300..310);
    let refused =
        new_cluster_on(&vfs, Path::new(FROM), Path::new(TO), |_| identity(), false).unwrap_err();
    assert!(matches!(refused, NewClusterError::Copy(BackupError::Damaged { .. })), "{refused}");
    let made = new_cluster_on(&vfs, Path::new(FROM), Path::new(TO), |_| identity(), true).unwrap();
    assert!(made.damage.is_some());
    assert!(made.report.end > broken.header.base_offset && made.report.end < broken.end);
    open(&vfs, Path::new(TO), 700);
}

/// A member's copy is like this if the log was trimmed after `meta` was copied.
#[test]
fn the_log_may_begin_after_missing_segments() {
    let (_, vfs) = log();
    let whole = verify_on(&*vfs, Path::new(FROM)).unwrap();
    vfs.remove(&whole.segments[0].path).unwrap();
    assert!(new_cluster_on(&vfs, Path::new(FROM), Path::new(TO), |_| identity(), false).is_err());
    let made = new_cluster_on(&vfs, Path::new(FROM), Path::new(TO), |_| identity(), true).unwrap();
    assert_eq!(
        (made.report.end, made.report.segments.len()),
        (whole.end, whole.segments.len() - 1)
    );
    let (_owner, log) = open(&vfs, Path::new(TO), 700);
    assert_eq!(log.meta.state().start.offset, whole.segments[1].header.base_offset);
}

#[test]
fn an_empty_log_and_a_trimmed_one_are_recovered_too() {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim);
    drop(open(&vfs, Path::new(FROM), 700));
    let made = new_cluster_on(&vfs, Path::new(FROM), Path::new(TO), |_| identity(), false).unwrap();
    assert_eq!(made.report.entries, 0);
    let (_owner, log) = open(&vfs, Path::new(TO), 700);
    assert_eq!(log.last.index, genesis(700).start.index.previous());
}

#[test]
fn nothing_is_made_of_a_running_node_or_into_a_used_directory() {
    let (_, vfs) = log();
    let owner = crate::DataDir::lock(Arc::clone(&vfs), Path::new(FROM)).unwrap();
    let make = |from: &str, to: &str| {
        new_cluster_on(&vfs, Path::new(from), Path::new(to), |_| identity(), false).unwrap_err()
    };
    assert!(matches!(make(FROM, TO), NewClusterError::Running { .. }));
    drop(owner);
    assert!(matches!(make("/nothing", TO), NewClusterError::Copy(BackupError::NoLog { .. })));
    assert!(!vfs.exists(Path::new("/nothing")).unwrap(), "a mistyped name makes no directory");
    assert!(matches!(make(FROM, FROM), NewClusterError::Copy(BackupError::HasLog { .. })));
    let log = crate::DataDir::lock(Arc::clone(&vfs), Path::new(FROM)).unwrap();
    log.open(OpenOptions::default()).unwrap();
}

/// Regression: the old leader's log was longer, by what it had never committed.
#[test]
fn the_newest_log_is_that_of_the_last_term_and_not_the_longest() {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim);
    let dirs =
        [("/old-leader", [1, 1, 1, 1]), ("/newest", [1, 1, 2, 2]), ("/behind", [1, 1, 2, 0])];
    for (dir, terms) in dirs {
        let (_owner, mut log) = open(&vfs, Path::new(dir), 700);
        let mut chain = Chain::new();
        let batches: Vec<_> = terms
            .into_iter()
            .filter(|term| *term > 0)
            .map(|term| chain.next(term, &[68]))
            .collect();
        log.writer.write(&batches).unwrap();
    }
    let dirs = dirs.map(|(dir, _)| PathBuf::from(dir));
    assert_eq!(newest_on(&*vfs, &dirs, false).unwrap(), Some(&dirs[1]));
    new_cluster_on(&vfs, &dirs[1], Path::new(TO), |_| identity(), false).unwrap();
    let refusal = newest_on(&*vfs, &[dirs[0].clone(), TO.into()], false).unwrap_err();
    assert!(refusal.to_string().contains("another cluster"), "{refusal}");
}

/// Regression: the log seemed to end at the misread entry, so a shorter one was chosen.
#[test]
fn no_directory_is_chosen_while_two_reads_of_one_differ() {
    let (sim, vfs) = log();
    let whole = verify_on(&*vfs, Path::new(FROM)).unwrap();
    let last = whole.segments.last().unwrap();
    let end = HEADER as u64 + whole.end.get() - last.header.base_offset.get();
    sim.misread_once(&last.path, end - 8);
    let dirs = [PathBuf::from(FROM)];
    let refusal = newest_on(&*vfs, &dirs, false).unwrap_err();
    assert!(refusal.to_string().contains("two reads gave different bytes"), "{refusal}");
    assert_eq!(newest_on(&*vfs, &dirs, false).unwrap(), Some(&dirs[0]));
}

/// Whether no directory is chosen, because that at `at` may be the newest and is damaged.
fn is_refused_for(vfs: &dyn Vfs, dirs: &[PathBuf], at: usize) -> bool {
    match newest_on(vfs, dirs, false) {
        Err(NewClusterError::Copy(BackupError::Damaged { finding })) => {
            finding.path.starts_with(&dirs[at])
        }
        _ => false,
    }
}

/// Regression: a user who accepted a loss lost what another directory held whole.
#[test]
fn a_whole_log_is_taken_before_a_damaged_one() {
    let (sim, vfs) = log();
    let dirs = [FROM, "/copy", "/equal"].map(PathBuf::from);
    for copy in &dirs[1..] {
        crate::backup::backup_on(&*vfs, &dirs[0], copy).unwrap();
    }
    let (owner, mut log) = open(&vfs, &dirs[0], 700);
    let mut chain = Chain { index: log.last.index.get() + 1, offset: log.end.get() };
    log.writer.write(&[chain.next(1, &[68])]).unwrap();
    drop((owner, log));
    for damaged in &dirs[..2] {
        let found = verify_on(&*vfs, damaged).unwrap();
        lose(&sim, &found.segments[1].path, 300..310);
    }
    let newest = |dirs, accept_loss| newest_on(&*vfs, dirs, accept_loss).unwrap();
    assert_eq!(newest(&dirs, true), Some(&dirs[2]));
    assert_eq!(newest(&dirs[1..], false), Some(&dirs[2]));
    assert!(is_refused_for(&*vfs, &dirs, 0), "it holds more");
}

/// Regression: a flipped bit hid the newest entries, and an older log was taken.
#[test]
fn a_log_whose_end_is_hidden_by_damage_is_not_passed_over() {
    for (place, is_longer) in [(HEADER + 40, true), (HEADER + 40, false), (0, true)] {
        let sim = SimVfs::new();
        let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
        let dirs = ["/whole", "/damaged"].map(PathBuf::from);
        for (dir, count) in dirs.iter().zip([3, if is_longer { 4 } else { 3 }]) {
            let (_owner, mut log) = open(&vfs, dir, 700);
            let mut chain = Chain::new();
            log.writer
                .write(&(0..count).map(|_| chain.next(1, &[68])).collect::<Vec<_>>())
                .unwrap();
        }
        let found = verify_on(&*vfs, &dirs[1]).unwrap();
        lose(&sim, &found.segments[0].path, place..place + 4);
        assert_eq!(is_refused_for(&*vfs, &dirs, 1), is_longer);
        assert_eq!(newest_on(&*vfs, &dirs, true).unwrap(), Some(&dirs[0]));
    }
}

/// Regression: the log that had committed more lost to an older one, since its file was cut.
#[test]
fn a_log_that_is_cut_short_counts_up_to_its_mark() {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let dirs = ["/whole", "/cut"].map(PathBuf::from);
    for (dir, count) in dirs.iter().zip([3, 4]) {
        let (_owner, mut log) = open(&vfs, dir, 700);
        let mut chain = Chain::new();
        let batches: Vec<_> = (0..count).map(|_| chain.next(1, &[68])).collect();
        let durable = log.writer.write(&batches).unwrap();
        log.meta.save(MetaState { term: Term::new(1), ..log.meta.state().clone() }).unwrap();
        log.meta.save_mark(Mark { index: durable.last.index, offset: durable.end }).unwrap();
    }
    let path = &verify_on(&*vfs, &dirs[1]).unwrap().segments[0].path;
    sim.plant(path, &sim.contents(path).unwrap()[..HEADER + 150]);
    assert!(is_refused_for(&*vfs, &dirs, 1));
}

/// Regression: a tool had copied `meta` before two elections and the segments after them. The node
/// started its next election with an old term, again and again.
#[test]
fn s14_the_term_is_never_behind_the_logs() {
    let (_, vfs) = log();
    let (owner, mut found) = open(&vfs, Path::new(FROM), 700);
    let old = found.meta.state().term;
    let next = found.last.index.next();
    let batch = batch(old.get() + 2, next.get(), found.end.get(), &[68]);
    found.writer.write(&[batch]).unwrap();
    drop((found, owner));

    let made = new_cluster_on(&vfs, Path::new(FROM), Path::new(TO), |_| identity(), false).unwrap();
    assert_eq!(made.report.state.unwrap().term, Term::new(old.get() + 2));
    let (_owner, found) = open(&vfs, Path::new(FROM), 700);
    assert_eq!(
        (found.meta.state().term, found.meta.state().vote),
        (Term::new(old.get() + 2), None)
    );
}
