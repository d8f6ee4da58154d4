//! Damage to `meta`.

use std::path::Path;
use std::sync::Arc;

use loglog_proto::{Incarnation, Index, NodeId, Offset, RaftId, Term};
use rand::SeedableRng;
use rand::rngs::StdRng;

use super::kit::{D, G, genesis, log, reopen, segment};
use crate::vfs::{OpenMode, SimVfs, Survival};
use crate::{DataDir, Mark, OpenError, OpenOptions, Vfs};

#[test]
fn s06_one_damaged_slot_or_mark_page_is_survived_two_are_not() {
    let meta = Path::new(D).join("meta");
    for (one, other) in [(30, 16384 + 30), (32768 + 20, 36864 + 20)] {
        let (sim, _) = log(300, &[1; 5], 3);
        sim.corrupt(&meta, one as u64, 1).unwrap();
        let found = reopen(&sim, false).unwrap();
        assert_eq!(found.report.meta_slots_invalid + found.report.mark_pages_invalid, 1);
        drop(found);
        for at in [one, other] {
            // What the last start has repaired is damaged again.
            let mut bytes = sim.contents(&meta).unwrap();
            bytes[at..at + 2].copy_from_slice(&[0xAA, 0x55]);
            sim.plant(&meta, &bytes);
        }
        let error = reopen(&sim, false).unwrap_err();
        assert!(error.to_string().contains("neither"), "{error}");
    }
}

/// Writes this mark to both mark pages, with valid checksums.
fn mark(sim: &SimVfs, index: u64, offset: u64) {
    let path = Path::new(D).join("meta");
    let mut bytes = sim.contents(&path).unwrap();
    for page in [32 << 10, 36 << 10] {
        bytes[page + 16..page + 24].copy_from_slice(&index.to_le_bytes());
        bytes[page + 24..page + 32].copy_from_slice(&offset.to_le_bytes());
        let crc = loglog_proto::crc32c(&bytes[page..page + 32]);
        bytes[page + 32..page + 36].copy_from_slice(&crc.to_le_bytes());
    }
    // In place, since a new file would be a copy.
    let file = sim.open(&path, OpenMode::ReadWrite).unwrap();
    file.write_all_at(&bytes, 0).unwrap();
    file.sync_all().unwrap();
}

#[test]
fn s10_a_mark_that_contradicts_itself_never_panics() {
    for (index, offset) in
        [(2, 1000), (3, 601), (900, 100), (9, 0), (1, 100), (u64::MAX, 600), (7, u64::MAX)]
    {
        let (sim, _) = log(300, &[1; 6], 6);
        mark(&sim, index, offset);
        assert!(
            !crate::verify::verify_with(&sim, Path::new(D), G).unwrap().is_sound(),
            "{index} {offset}"
        );
        assert!(reopen(&sim, false).is_err(), "{index} {offset}");
        let found = reopen(&sim, true).unwrap();
        let (end, mark) = (found.end, found.meta.mark());
        assert!(mark.offset <= end && mark.index <= found.last.index, "{index} {offset}: {mark:?}");
        drop(found);
        assert_eq!(reopen(&sim, false).unwrap().end, end, "{index} {offset}");
    }
}

#[test]
fn s25_an_installation_that_makes_no_sense_removes_nothing() {
    for (index, offset) in [(5, 0), (2, 100), (1, 600)] {
        let (sim, _) = log(300, &[1; 6], 6);
        let path = Path::new(D).join("meta");
        let mut bytes = sim.contents(&path).unwrap();
        for slot in [0, 16 << 10] {
            let slot = &mut bytes[slot..];
            slot[48..52].copy_from_slice(&1u32.to_le_bytes());
            slot[92..100].copy_from_slice(&u64::to_le_bytes(index));
            slot[100..108].copy_from_slice(&u64::to_le_bytes(offset));
            let body = u32::from_le_bytes(*slot[16..].first_chunk().unwrap()) as usize;
            let crc = loglog_proto::crc32c_append(
                loglog_proto::crc32c(&slot[..20]),
                &slot[24..24 + body],
            );
            slot[20..24].copy_from_slice(&crc.to_le_bytes());
        }
        sim.plant(&path, &bytes);
        for accept in [false, true] {
            assert!(
                matches!(reopen(&sim, accept), Err(OpenError::Meta { .. })),
                "{index} {offset}"
            );
        }
        assert!(!crate::verify::verify_with(&sim, Path::new(D), G).unwrap().is_sound());
        assert!(sim.contents(&segment(300)).unwrap().len() >= 364, "{index} {offset}");
    }
}

#[test]
fn s06_a_slot_that_rots_takes_no_vote_and_no_members_with_it() {
    let (sim, _) = log(300, &[1; 6], 0);
    let dir = DataDir::lock(Arc::new(sim.clone()), Path::new(D)).unwrap();
    let mut found = dir.open_with(OpenOptions::default(), G).unwrap();
    let mut state = found.meta.state().clone();
    state.term = Term::new(9);
    state.vote = Some(RaftId::new(NodeId::new(2).unwrap(), Incarnation::new(3).unwrap()));
    state.membership.index = Index::new(6);
    found.meta.save(state.clone()).unwrap();
    found.meta.save_mark(Mark { index: Index::new(7), offset: Offset::new(600) }).unwrap();
    found.meta.sync().unwrap();
    drop((found, dir));
    for at in [30, 16384 + 30] {
        let copy = sim.fork();
        copy.corrupt(&Path::new(D).join("meta"), at, 1).unwrap();
        let found = reopen(&copy, false).unwrap();
        assert_eq!(
            (found.meta.state(), found.report.meta_slots_invalid),
            (&state, 1),
            "flip at {at}"
        );
        drop(found);
        // The next start finds both valid again.
        assert_eq!(reopen(&copy, false).unwrap().report.meta_slots_invalid, 0, "flip at {at}");
    }
}

/// Regression: after the largest valid number, the next save was ignored.
#[test]
fn s06_numbers_go_on_behind_the_last_of_all() {
    let (sim, _) = log(300, &[1; 6], 0);
    let path = Path::new(D).join("meta");
    for largest in [u64::MAX, 1 << 62, (1 << 63) - 1] {
        let copy = sim.fork();
        let mut bytes = copy.contents(&path).unwrap();
        for (at, number) in [(0, largest - 1), (16384, largest)] {
            let slot = &mut bytes[at..];
            slot[8..16].copy_from_slice(&number.to_le_bytes());
            let body = u32::from_le_bytes(slot[16..20].try_into().unwrap()) as usize;
            let crc = loglog_proto::crc32c_append(
                loglog_proto::crc32c(&slot[..20]),
                &slot[24..24 + body],
            );
            slot[20..24].copy_from_slice(&crc.to_le_bytes());
        }
        for (at, number) in [(32768, largest - 1), (36864, largest)] {
            let page = &mut bytes[at..];
            page[8..16].copy_from_slice(&number.to_le_bytes());
            let crc = loglog_proto::crc32c(&page[..32]);
            page[32..36].copy_from_slice(&crc.to_le_bytes());
        }
        copy.plant(&path, &bytes);
        for save in 1..5 {
            let mut found = reopen(&copy, false).unwrap();
            let mut state = found.meta.state().clone();
            state.term = Term::new(100 + save);
            let mark = Mark { index: Index::new(1 + save), offset: Offset::new(100 * save) };
            found.meta.save_mark(mark).unwrap();
            found.meta.save(state.clone()).unwrap();
            drop(found);
            let found = reopen(&copy, false).unwrap();
            assert_eq!(
                (found.meta.state(), found.meta.mark()),
                (&state, mark),
                "{largest}, save {save}"
            );
            assert_eq!((found.report.meta_slots_invalid, found.report.mark_pages_invalid), (0, 0));
        }
    }
}

/// Regression: such a copy formed again, and voted with an empty log.
#[test]
fn s39_a_copy_from_before_the_cluster_formed_is_known_as_a_copy() {
    let (sim, state) = (SimVfs::new(), genesis(1000));
    let lock = |sim: &SimVfs| DataDir::lock(Arc::new(sim.clone()), Path::new(D)).unwrap();
    let draw = |dir: &DataDir, number| dir.incarnation(|| Incarnation::new(number).unwrap());
    let first = draw(&lock(&sim), 7).unwrap();
    let image = sim.fork();
    for is_copy in [false, true] {
        let dir = lock(&sim);
        assert_eq!(draw(&dir, 8).unwrap(), first);
        dir.form(&state).unwrap();
        assert_eq!(dir.open(OpenOptions::default()).unwrap().meta.is_in_doubt(), is_copy);
        sim.put_back(Path::new(D), &image);
    }
}

#[test]
fn s22_an_introduction_outlasts_a_power_cut_and_a_recovery_and_is_not_believed_if_damaged() {
    let (sim, _) = log(300, &[1], 1);
    let lock = || DataDir::lock(Arc::new(sim.clone()), Path::new(D)).unwrap();
    assert_eq!(lock().note(crate::Note::Introduction).unwrap(), None);
    lock().keep_note(crate::Note::Introduction, b"members").unwrap();
    sim.power_cut(Survival::None, &mut StdRng::seed_from_u64(1));
    drop(reopen(&sim, false).unwrap());
    assert_eq!(lock().note(crate::Note::Introduction).unwrap(), Some(b"members".to_vec()));
    sim.corrupt(&Path::new(D).join("introduction"), 2, 1).unwrap();
    assert_eq!(lock().note(crate::Note::Introduction).unwrap(), None);
}
