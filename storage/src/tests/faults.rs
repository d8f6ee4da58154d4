//! Failing and full disks (S2).

use std::path::Path;
use std::sync::Arc;

use loglog_proto::limits::POSITION_MAX;
use loglog_proto::{Index, Offset};

use super::kit::{Chain, open};
use crate::vfs::{Fault, OpKind, SimVfs};
use crate::{DataDir, KeeperError, LockError, MetaError, NewBatch, Recovered, Vfs, WriteError};

const D: &str = "/d";

fn log(limit: u64) -> (SimVfs, DataDir, Recovered) {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (dir, log) = open(&vfs, Path::new(D), limit);
    (sim, dir, log)
}

/// Leaves no free space.
fn fill(sim: &SimVfs) {
    let files = sim.list(Path::new(D)).unwrap();
    let bytes = files.iter().map(|name| sim.contents(&Path::new(D).join(name)).unwrap().len());
    sim.set_space(Some(bytes.sum::<usize>() as u64));
}

#[test]
fn s02_a_failed_write_or_sync_is_final() {
    for (kind, fault, words) in [
        (OpKind::Write, Fault::Fail, "cannot write to"),
        (OpKind::Write, Fault::Short(10), "cannot write to"),
        (OpKind::Sync, Fault::Fail, "or sync"),
    ] {
        let (sim, _dir, mut log) = log(1000);
        let mut chain = Chain::new();
        log.writer.write(&[chain.next(1, &[10])]).unwrap();
        let end = log.writer.end();
        sim.inject(kind, 0, fault);
        let next = [chain.next(1, &[10])];
        let error = log.writer.write(&next).unwrap_err();
        assert!(matches!(error, WriteError::Failed(_)), "{error}");
        assert!(error.to_string().contains(words), "{error}");
        for _ in 0..2 {
            let again = log.writer.write(&next).unwrap_err();
            assert!(
                matches!(&again, WriteError::Poisoned { reason } if reason.contains(words)),
                "{again}"
            );
        }
        let last = log.writer.last();
        let cut = log.writer.truncate(last.index.next(), end, last).unwrap_err();
        assert!(matches!(cut, WriteError::Poisoned { .. }));
        assert_eq!(
            (log.writer.end(), log.reader.end()),
            (end, end),
            "nothing counts that was not synced"
        );
    }
}

#[test]
fn s02_a_failed_rename_or_directory_sync_is_final() {
    for kind in [OpKind::Rename, OpKind::SyncDir, OpKind::SetLen] {
        let (sim, _dir, mut log) = log(1000);
        let mut chain = Chain::new();
        log.writer.write(&[chain.next(1, &[10])]).unwrap();
        sim.inject(kind, 0, Fault::Fail);
        let error = log.writer.write(&[chain.next(2, &[10])]).unwrap_err();
        assert!(matches!(error, WriteError::Failed(_)), "{error}");
    }
}

#[test]
fn s02_a_writer_whose_truncation_failed_still_tells_its_space() {
    for kind in [OpKind::Remove, OpKind::SyncDir, OpKind::SetLen, OpKind::Sync] {
        let (sim, _dir, mut log) = log(1000);
        let mut chain = Chain::new();
        let kept = log.writer.write(&[chain.next(1, &[10])]).unwrap();
        log.writer.write(&[chain.next(1, &[10]), chain.next(2, &[10])]).unwrap();
        sim.inject(kind, 0, Fault::Fail);
        let error = log.writer.truncate(kept.last.index.next(), kept.end, kept.last).unwrap_err();
        assert!(matches!(error, WriteError::Failed(_)), "{error}");
        assert!(log.writer.available() > 0);
        assert_eq!((log.writer.end(), log.reader.end()), (kept.end, kept.end));
    }
}

/// Regression: the disk counted as full, so entries that cursors held were trimmed.
#[test]
fn s43_a_failed_query_for_space_is_not_a_full_disk() {
    let (sim, _dir, mut log) = log(1000);
    sim.set_space(Some(1 << 30));
    let before = log.writer.available();
    let written = log.writer.write(&[Chain::new().next(1, &[10])]).unwrap().end;
    sim.power_off_after(0);
    assert_eq!(log.writer.available(), before - written.get());
}

#[test]
fn s02_a_failed_save_of_meta_is_final() {
    let (sim, _dir, mut log) = log(1000);
    sim.inject(OpKind::Sync, 0, Fault::Fail);
    let state = log.meta.state().clone();
    assert!(matches!(log.meta.save(state.clone()), Err(MetaError::Failed(_))));
    assert!(matches!(log.meta.save(state), Err(MetaError::Poisoned { .. })));
    assert!(matches!(log.meta.sync(), Err(MetaError::Poisoned { .. })));
}

#[test]
fn s22_a_state_that_could_not_be_read_back_is_not_written() {
    let (_sim, _dir, mut log) = log(1000);
    let good = log.meta.state().clone();
    let mut state = good.clone();
    state.membership.index = Index::new(POSITION_MAX + 1);
    assert!(matches!(log.meta.save(state), Err(MetaError::Unreadable)));
    log.meta.save(good).unwrap();
}

#[test]
fn s02_a_full_disk_while_preparing_is_no_failure() {
    let (sim, _dir, mut log) = log(100_000);
    let used = 1 << 30;
    sim.set_space(Some(used));
    let mut chain = Chain::new();
    let batches: Vec<NewBatch> = (0..10).map(|_| chain.next(1, &[8000, 8000])).collect();
    log.writer.write(&batches[..2]).unwrap();
    // The active segment has reserved space; a new one finds none.
    let more: Vec<NewBatch> = (0..10).map(|_| chain.next(2, &[900, 900])).collect();
    sim.set_space(Some(0));
    assert!(log.writer.available() > 60_000, "what is reserved ahead counts");
    let durable = log.writer.write(&batches[2..6]).unwrap();
    assert_eq!(durable.last, batches[5].log_id);
    let error = log.writer.write(&batches[6..]).unwrap_err();
    match error {
        WriteError::Shortage { durable, .. } => assert_eq!(durable.last, batches[5].log_id),
        other => panic!("{other}"),
    }
    assert!(matches!(log.keeper.prepare_step(), Err(KeeperError::Shortage(_))));
    assert_eq!(log.reader.end(), log.writer.end());
    sim.set_space(None);
    let rest = log.writer.write(&batches[6..]).unwrap();
    assert_eq!(rest.last, batches[9].log_id);
    log.writer.write(&more).unwrap();
    assert_eq!(log.writer.end(), Offset::new(chain.offset));
}

#[test]
fn a_new_term_finds_room_on_a_disk_that_others_have_filled() {
    let (sim, _dir, mut log) = log(1 << 30);
    let mut chain = Chain::new();
    log.writer.write(&[chain.next(1, &[10])]).unwrap();
    fill(&sim);
    for term in 2..100 {
        log.writer.write(&[chain.next(term, &[10])]).unwrap();
    }
}

/// Regression: a trim waited for space that the next segment held.
#[test]
fn s37_the_active_segment_may_take_the_space_of_the_spare() {
    let (sim, _dir, mut log) = log(1 << 30);
    let mut chain = Chain::new();
    log.writer.write(&[chain.next(1, &[10])]).unwrap();
    for _ in 0..2 {
        log.keeper.prepare_step().unwrap();
    }
    fill(&sim);
    let available = log.writer.available();
    assert!(available > 10 << 20, "8 MiB are reserved ahead, and 2 in the spare");
    let locked = log.keeper.shared.spare();
    assert_eq!(log.writer.available(), available, "also while the keeper works");
    drop(locked);
    while chain.offset < available - (1 << 20) {
        log.writer.write(&[chain.next(1, &[500_000])]).unwrap();
    }
}

/// Found in tests: the keeper began a spare beside the writer's, and took the space for a new term.
#[test]
fn s37_a_roll_that_waits_for_space_leaves_one_spare() {
    let (sim, _dir, Recovered { mut writer, mut keeper, .. }) = log(1000);
    fill(&sim);
    let batches = [Chain::new().next(1, &[10])];
    std::thread::scope(|scope| {
        let rolls =
            scope.spawn(|| (0..100_000).for_each(|_| assert!(writer.write(&batches).is_err())));
        while !rolls.is_finished() {
            assert!(keeper.prepare_step().is_err());
        }
    });
    let files = sim.list(Path::new(D)).unwrap();
    let spares = files.iter().filter(|name| name.to_string_lossy().ends_with(".tmp"));
    assert_eq!(spares.count(), 1, "{files:?}");
}

#[test]
fn s02_a_roll_that_finds_no_room_says_how_far_it_got() {
    let (sim, _dir, mut log) = log(1000);
    let mut chain = Chain::new();
    log.writer.write(&[chain.next(1, &[10])]).unwrap();
    let batches = [chain.next(1, &[20]), chain.next(2, &[500]), chain.next(2, &[500])];
    for kind in [OpKind::Create, OpKind::Allocate, OpKind::Write] {
        let after =
            u64::from(kind == OpKind::Write && log.writer.last().index < batches[0].log_id.index);
        sim.inject(kind, after, Fault::NoSpace);
        if kind == OpKind::Allocate {
            // It tries again with what the old segment gives up.
            sim.inject(kind, after, Fault::NoSpace);
        }
        let rest = usize::from(log.writer.last().index >= batches[0].log_id.index);
        match log.writer.write(&batches[rest..]).unwrap_err() {
            WriteError::Shortage { durable, .. } => {
                assert_eq!(durable.last, batches[0].log_id, "{kind:?}")
            }
            other => panic!("{other}"),
        }
    }
    let durable = log.writer.write(&batches[1..]).unwrap();
    assert_eq!(durable.last, batches[2].log_id);
}

#[test]
fn a_read_only_directory_is_named() {
    let error = LockError::ReadOnly {
        path: Path::new(D).to_owned(),
        source: std::io::ErrorKind::ReadOnlyFilesystem.into(),
    };
    assert!(error.to_string().starts_with("/d cannot be written"), "{error}");
}

/// Regression: the node ended, and blamed the disk.
#[test]
fn s02_a_cut_that_finds_no_descriptor_changes_nothing_and_can_be_tried_again() {
    let (sim, _dir, mut log) = log(1000);
    let mut chain = Chain::new();
    let batches: Vec<NewBatch> = (0..6).map(|_| chain.next(1, &[600])).collect();
    let end = log.writer.write(&batches).unwrap().end;
    let (first, to, last) = (batches[1].log_id.index, batches[1].offset, batches[0].log_id);
    sim.set_out_of_descriptors(true);
    assert!(matches!(log.writer.truncate(first, to, last), Err(WriteError::Shortage { .. })));
    assert_eq!((log.writer.end(), log.reader.end()), (end, end));
    sim.set_out_of_descriptors(false);
    log.writer.truncate(first, to, last).unwrap();
    assert_eq!(log.writer.write(&batches[1..]).unwrap().end, end);
}
