//! Unfinished writes and damage at the end of the log (S9).

use std::path::Path;
use std::sync::Arc;

use loglog_proto::entry::SUFFIX;
use loglog_proto::header::{HEADER, SegmentHeader};
use loglog_proto::{NodeId, Offset, RaftId};

use super::kit::{Chain, D, G, corrupt, framed, log, lose, open, reopen, segment};
use crate::vfs::{OpenMode, SimVfs};
use crate::{DataDir, NewBatch, OpenError, OpenOptions, OsVfs, Vfs};

/// The file's second sector, which holds the last 52 bytes of batch 6.
const SECOND_SECTOR: std::ops::Range<usize> = 512..1024;

fn fill_disk(sim: &SimVfs) {
    let files = sim.list(Path::new(D)).unwrap();
    let size = |name| sim.contents(&Path::new(D).join(name)).map_or(0, |it| it.len() as u64);
    sim.set_space(Some(files.iter().map(size).sum()));
}

#[test]
fn s09_an_unfinished_write_is_kept_aside_and_cut() {
    let (sim, batches) = log(10_000, &[1; 7], 3);
    let len = sim.contents(&segment(0)).unwrap().len();
    lose(&sim, &segment(0), SECOND_SECTOR.start..SECOND_SECTOR.end.min(len));
    let found = reopen(&sim, false).unwrap();
    assert_eq!((found.end.get(), found.tail.len()), (400, 1));
    assert_eq!((found.report.torn_bytes, found.report.torn_at), (48, Some(Offset::new(400))));
    assert!(!found.report.may_have_been_acknowledged);
    assert_eq!(found.report.side_files, [Path::new(D).join("torn-0000000000000190-0.bak")]);
    let aside = sim.contents(&found.report.side_files[0]).unwrap();
    let header = SegmentHeader::decode(&aside).unwrap();
    assert_eq!((header.base_offset.get(), header.base_index.get()), (400, 6));
    assert_eq!(aside[HEADER..], [&framed(&batches[4])[..48], &[0; SUFFIX]].concat());
    assert!(
        sim.contents(&segment(0)).unwrap()[464..].iter().all(|byte| *byte == 0),
        "zeros behind the cut"
    );
    drop(found);
    let again = reopen(&sim, false).unwrap();
    assert_eq!(again.report.torn_bytes, 0);
}

/// Regression: one side file in 256 lacked the end of its last entry.
#[test]
fn s07_an_entry_whose_crc_ends_with_a_zero_is_kept_aside_whole() {
    let ends_with_zero = |size| {
        let mut chain = Chain::new();
        let batches = [chain.next(1, &[100]), chain.next(1, &[100]), chain.next(1, &[size])];
        framed(&batches[2]).ends_with(&[0]).then_some(batches)
    };
    let batches = (1..5000).find_map(ends_with_zero).unwrap();
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (dir, mut log) = open(&vfs, Path::new(D), 100_000);
    log.writer.write(&batches).unwrap();
    drop((dir, log));
    let [first, second, third] = batches.each_ref().map(framed);
    sim.corrupt(&segment(0), (HEADER + first.len() + 50) as u64, 1).unwrap();
    let aside = reopen(&sim, true).unwrap().report.side_files;
    assert!(sim.contents(&aside[0]).unwrap()[HEADER + second.len()..].starts_with(&third));
}

/// Regression: the node did not start, so nobody could trim its log.
#[test]
fn s09_a_full_disk_does_not_keep_an_unfinished_write_from_being_cut() {
    let (sim, _) = log(10_000, &[1; 7], 3);
    let len = sim.contents(&segment(0)).unwrap().len();
    lose(&sim, &segment(0), SECOND_SECTOR.start..SECOND_SECTOR.end.min(len));
    fill_disk(&sim);
    let found = reopen(&sim, false).unwrap();
    assert_eq!((found.end.get(), found.report.torn_bytes), (400, 48));
    assert!(found.report.side_files.is_empty());
}

#[test]
fn s07_what_may_have_been_acknowledged_is_not_cut_while_there_is_no_space_for_a_copy() {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (dir, mut log) = open(&vfs, Path::new(D), 100_000);
    log.writer.write(&[sparse_batch()]).unwrap();
    drop((dir, log));
    sim.corrupt(&segment(0), 64 + 24 + 1000, 1).unwrap();
    let before = sim.contents(&segment(0)).unwrap();
    fill_disk(&sim);
    let refused = reopen(&sim, false).unwrap_err();
    assert!(matches!(&refused, OpenError::Io(it) if it.is_disk_full()), "{refused}");
    assert_eq!(sim.contents(&segment(0)).unwrap(), before);
    sim.set_space(None);
    let report = reopen(&sim, false).unwrap().report;
    assert!(report.may_have_been_acknowledged && report.side_files.len() == 1);
}

#[test]
fn s09_an_entry_with_zeros_that_the_disk_cannot_read_is_not_taken_for_unfinished() {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (dir, mut log) = open(&vfs, Path::new(D), 100_000);
    let mut batch = Chain::new().next(1, &[10_000]);
    batch.entries[0].payload = vec![0; 10_000].into();
    batch.entries[0].payload_crc = loglog_proto::crc32c(&batch.entries[0].payload);
    log.writer.write(&[batch]).unwrap();
    drop((dir, log));
    sim.make_unreadable(&segment(0), 5000).unwrap();
    assert!(matches!(reopen(&sim, false), Err(OpenError::Corrupt { .. })));
}

/// Regression: an entry that was valid at the second read was cut, with all behind it.
#[test]
fn s09_a_read_error_that_passes_at_any_moment_cuts_nothing() {
    for (failures, at) in (1..20).flat_map(|failures| [(failures, 5000), (failures, 20_000)]) {
        let (sim, _) = log(100_000, &[1; 200], 1);
        sim.make_unreadable(&segment(0), at).unwrap();
        sim.limit_read_errors(&segment(0), failures).unwrap();
        let verified = crate::verify::verify_on(&sim.fork(), Path::new(D)).unwrap();
        assert!(verified.findings.iter().all(|it| it.damage), "{:?}", verified.findings);
        if let Ok(found) = reopen(&sim, false) {
            assert_eq!(found.end.get(), 20_000, "{failures} reads fail at {at}");
        }
        sim.limit_read_errors(&segment(0), 0).unwrap();
        assert_eq!(reopen(&sim, false).unwrap().end.get(), 20_000, "{failures} reads fail at {at}");
    }
}

/// The first batch of a log. Its payload has one bit set, in byte 1,000.
fn sparse_batch() -> NewBatch {
    let mut batch = Chain::new().next(1, &[2000]);
    let mut sparse = vec![0; 2000];
    sparse[1000] = 1;
    batch.entries[0].payload_crc = loglog_proto::crc32c(&sparse);
    batch.entries[0].payload = sparse.into();
    batch
}

/// At any place, whatever zeros the payloads have. If the bit is all that a torn sector would lack,
/// recovery reports that it is in doubt.
#[test]
fn s09_a_flipped_bit_is_damage_or_reported_as_in_doubt() {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (dir, mut log) = open(&vfs, Path::new(D), 100_000);
    let mut chain = Chain::new();
    let mut batches = [64, 0, 256, 1200, 20, 1].map(|size| chain.next(1, &[size]));
    let mut sparse = vec![0; 1200];
    sparse[1] = 1;
    batches[3].entries[0].payload_crc = loglog_proto::crc32c(&sparse);
    batches[3].entries[0].payload = sparse.into();
    log.writer.write(&batches).unwrap();
    drop((dir, log));
    let mut doubtful = 0;
    for position in 64..64 + usize::try_from(chain.offset).unwrap() {
        for bit in 0..8 {
            let sim = sim.fork();
            sim.corrupt(&segment(0), position as u64, 1 << bit).unwrap();
            match reopen(&sim, false) {
                Err(OpenError::Corrupt { gap, .. }) => assert!(!gap.is_below_mark()),
                Err(error) => panic!("{error}"),
                Ok(found) => {
                    let is_told = found.report.may_have_been_acknowledged;
                    assert!(is_told, "position {position}, bit {bit}");
                    doubtful += 1;
                }
            }
        }
    }
    assert!(doubtful <= 1, "{doubtful} flips are taken for an unfinished write");
}

#[test]
fn s39_a_member_that_cuts_an_entry_for_one_missing_bit_is_in_doubt() {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (dir, mut log) = open(&vfs, Path::new(D), 100_000);
    let mut state = log.meta.state().clone();
    let mut other = state.membership.voters[0].clone();
    other.id = RaftId::new(NodeId::new(2).unwrap(), other.id.incarnation());
    state.membership.voters.push(other);
    log.meta.save(state).unwrap();
    log.writer.write(&[sparse_batch()]).unwrap();
    drop((dir, log));
    sim.corrupt(&segment(0), 64 + 24 + 1000, 1).unwrap();
    let found = reopen(&sim, false).unwrap();
    assert!(found.end == Offset::ZERO && found.meta.is_in_doubt());
}

#[test]
fn s09_a_valid_entry_more_than_a_group_beyond_proves_damage() {
    let (sim, _) = log(100_000, &[1; 17], 2);
    lose(&sim, &segment(0), SECOND_SECTOR);
    corrupt(&sim, 0, 400, "more than a write group beyond", 4);
    let (sim, _) = log(100_000, &[1; 15], 2);
    lose(&sim, &segment(0), SECOND_SECTOR);
    assert_eq!(reopen(&sim, false).unwrap().end.get(), 400, "within a group it is unfinished");
}

#[test]
fn s09_an_unfinished_batch_is_cut() {
    let (sim, _) = log(100_000, &[1; 3], 1);
    let mut chain = Chain { index: 5, offset: 300 };
    let batch = framed(&chain.next(1, &[10, 10]));
    let mut bytes = sim.contents(&segment(0)).unwrap();
    bytes[364..364 + 42].copy_from_slice(&batch[..42]);
    sim.plant(&segment(0), &bytes);
    let found = reopen(&sim, false).unwrap();
    assert_eq!((found.end.get(), found.report.torn_bytes), (300, 42));
    assert!(!found.report.may_have_been_acknowledged);
    assert_eq!(found.tail.len(), 2);
}

#[test]
fn s09_a_valid_entry_of_another_term_is_damage() {
    let (sim, _) = log(100_000, &[1; 3], 1);
    let mut chain = Chain { index: 5, offset: 300 };
    let mut bytes = sim.contents(&segment(0)).unwrap();
    bytes[364..464].copy_from_slice(&framed(&chain.next(2, &[68])));
    sim.plant(&segment(0), &bytes);
    corrupt(&sim, 0, 300, "has term 2 in a segment of term 1", 3);
}

/// A client that knows its entry's offset can put valid entries into its payload.
#[test]
fn s09_what_a_payload_holds_proves_nothing() {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (dir, mut log) = open(&vfs, Path::new(D), 100_000);
    let mut batch = Chain::new().next(1, &[20_000]);
    let mut payload = batch.entries[0].payload.to_vec();
    for at in (1000..19_000).step_by(1000) {
        let inner = framed(&Chain { index: 9, offset: 24 + at as u64 }.next(1, &[100]));
        payload[at..at + inner.len()].copy_from_slice(&inner);
    }
    batch.entries[0].payload_crc = loglog_proto::crc32c(&payload);
    batch.entries[0].payload = payload.into();
    log.writer.write(&[batch]).unwrap();
    drop((dir, log));
    for lost in [0..4096, 4096..8192, 64..66] {
        let sim = sim.fork();
        lose(&sim, &segment(0), lost.start.max(64)..lost.end);
        let dir = DataDir::lock(Arc::new(sim), Path::new(D)).unwrap();
        assert_eq!(dir.open_with(OpenOptions::default(), G).unwrap().end, Offset::ZERO, "{lost:?}");
    }
}

/// With the real G, on a real file system.
#[test]
fn s09_the_real_group_decides_on_real_files() {
    for (behind, is_damage) in [(3, false), (7, true)] {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("log");
        let vfs: Arc<dyn Vfs> = Arc::new(OsVfs::default());
        let (owner, mut log) = open(&vfs, &path, 64 << 20);
        let mut chain = Chain::new();
        for _ in 0..=behind {
            log.writer.write(&[chain.next(1, &[1 << 20])]).unwrap();
        }
        drop((owner, log));
        let file = path.join(crate::names::segment(Offset::ZERO));
        vfs.open(&file, OpenMode::ReadWrite).unwrap().write_all_at(&[0; 512], 1024).unwrap();
        let owner = DataDir::lock(vfs, &path).unwrap();
        match owner.open(OpenOptions::default()) {
            Ok(found) => assert!(!is_damage && found.end == Offset::ZERO),
            Err(error) => assert!(is_damage, "{error}"),
        }
    }
}
