//! Damage that other nodes repair or disprove (S10).

use std::path::{Path, PathBuf};
use std::sync::Arc;

use loglog_proto::{Index, Offset, TermTag};

use super::kit::{Chain, D, G, framed, log, open, reopen, segment};
use crate::vfs::SimVfs;
use crate::{DataDir, Gap, Mark, NewBatch, OpenError, OpenOptions, Recovered, Vfs};

/// Repairs from a peer, gap by gap, until the log opens. Returns the gaps and the files that
/// were kept aside.
fn repair(sim: &SimVfs, peer: &Recovered, scan_from: Option<u64>) -> (Vec<Gap>, Vec<PathBuf>) {
    let dir = DataDir::lock(Arc::new(sim.clone()), Path::new(D)).unwrap();
    let (mut gaps, mut aside) = (Vec::new(), Vec::new());
    let options = OpenOptions { scan_from: scan_from.map(Offset::new), ..OpenOptions::default() };
    while let Err(error) = dir.open_with(options, G) {
        let OpenError::Corrupt { gap, .. } = error else { panic!("{error}") };
        gaps.push((*gap).clone());
        assert!(gaps.len() < 5, "no end of it: {gaps:?}");
        if let Some(header) = gap.excess {
            aside.extend(dir.repair(header, gap.offset).unwrap().finish().unwrap());
            continue;
        }
        let info = peer.reader.segment_of_index(gap.first).unwrap();
        let (term, until) = (gap.term.is_none_or(|term| term == info.header.term.tag()), gap.until);
        assert!(
            term && until.is_none_or(|it| peer.reader.term_at(it.last.index) == Some(it.last.term))
        );
        let bytes = peer.reader.read(gap.offset, usize::MAX, info.end).unwrap();
        let mut other = bytes.to_vec();
        other[40] ^= 1;
        let mut repair = dir.repair(info.header, gap.offset).unwrap();
        assert!(repair.append(&bytes[..bytes.len() - 1]).is_err(), "not whole");
        assert!(repair.append(&other).is_err(), "damaged too");
        for batch in bytes.chunks(100) {
            repair.append(batch).unwrap();
        }
        let damaged = sim.contents(&info.path).ok();
        let kept = repair.finish().unwrap();
        if let Some(damaged) = damaged {
            let new = sim.contents(&info.path).unwrap();
            let is_lost = |(at, old): (usize, &u8)| *old != 0 && new.get(at) != Some(old);
            let is_kept = kept.iter().any(|path| sim.contents(path).unwrap() == damaged);
            assert_eq!(
                is_kept,
                damaged.iter().enumerate().any(is_lost),
                "kept aside if it held anything else"
            );
        }
        aside.extend(kept);
    }
    (gaps, aside)
}

/// After a power cut, the log has exactly these batches.
fn is_whole(sim: &SimVfs, batches: &[NewBatch]) {
    sim.power_cut(crate::vfs::Survival::None, &mut rand::rng());
    let found = reopen(sim, false).unwrap();
    let (mut read, all) = (Vec::new(), batches.iter().flat_map(framed).collect::<Vec<u8>>());
    while read.len() < all.len() {
        let at = Offset::new(read.len() as u64);
        read.extend_from_slice(&found.reader.read(at, 999, found.end).unwrap());
    }
    assert_eq!((read, found.end.get()), (all.clone(), all.len() as u64));
    assert!(crate::verify::verify_with(sim, Path::new(D), G).unwrap().is_sound());
}

/// One round of a repair.
fn attempt(sim: &SimVfs, peer: &Recovered) -> Result<(), String> {
    let words = |error: &dyn std::fmt::Display| error.to_string();
    let dir = DataDir::lock(Arc::new(sim.clone()), Path::new(D)).map_err(|error| words(&error))?;
    match dir.open_with(OpenOptions::default(), G) {
        Ok(_) => Ok(()),
        Err(OpenError::Corrupt { gap, .. }) => {
            let info = peer.reader.segment_of_index(gap.first).unwrap();
            let bytes = peer.reader.read(gap.offset, usize::MAX, info.end).unwrap();
            let mut repair = dir.repair(info.header, gap.offset).map_err(|error| words(&error))?;
            repair.append(&bytes).map_err(|error| words(&error))?;
            repair.finish().map_err(|error| words(&error)).map(drop)
        }
        Err(error) => Err(words(&error)),
    }
}

#[test]
fn s10_a_peers_copy_repairs_what_is_damaged() {
    fn cut(sim: &SimVfs, base: u64, len: usize) {
        let bytes = sim.contents(&segment(base)).unwrap();
        sim.plant(&segment(base), &bytes[..len]);
    }
    type Harm = fn(&SimVfs);
    type Expected = (u64, bool, Option<u64>);
    // Damage to three segments of three, three and two batches of 100 bytes, the first of which has
    // index 2; how many batches the mark covers; the expected gap: its first batch, its term and
    // its last batch if they are known.
    let harms: [(Harm, usize, Expected); 12] = [
        (|sim| sim.corrupt(&segment(0), 64 + 150, 1).unwrap(), 2, (3, true, Some(4))),
        (|sim| sim.corrupt(&segment(300), 70, 1).unwrap(), 2, (5, true, Some(7))),
        (|sim| sim.corrupt(&segment(300), 20, 3).unwrap(), 2, (5, true, Some(7))),
        (|sim| sim.remove(&segment(300)).unwrap(), 2, (5, false, Some(7))),
        (|sim| sim.remove(&segment(0)).unwrap(), 7, (2, false, Some(4))),
        (|sim| sim.plant(&segment(0), &[0; 364]), 2, (2, false, Some(4))),
        (|sim| cut(sim, 300, 64 + 200), 7, (7, false, Some(7))),
        (|sim| cut(sim, 300, 64 + 250), 2, (7, true, Some(7))),
        (|sim| sim.plant(&segment(600), b"no header"), 7, (8, false, None)),
        (|sim| sim.remove(&segment(600)).unwrap(), 7, (8, false, None)),
        (|sim| cut(sim, 600, 64 + 100), 8, (9, false, None)),
        (|sim| sim.corrupt(&segment(600), 70, 1).unwrap(), 8, (8, true, None)),
    ];
    for (at, (harm, marked, expected)) in harms.into_iter().enumerate() {
        let (sim, batches) = log(300, &[1; 8], marked);
        let peer = reopen(&sim.fork(), false).unwrap();
        harm(&sim);
        let (gaps, _) = repair(&sim, &peer, None);
        let gap = &gaps[0];
        let until = gap.until.map(|until| until.last.index.get());
        assert_eq!((gap.first.get(), gap.term.is_some(), until), expected, "harm {at}: {gap:?}");
        assert_eq!(gap.offset.get(), (gap.first.get() - 2) * 100);
        assert_eq!(gap.term_at(Index::new(1)), Some(TermTag::new(1)));
        assert_eq!(gap.is_below_mark(), gap.first.get() <= marked as u64 + 1);
        is_whole(&sim, &batches);
    }
}

#[test]
fn s10_a_power_cut_during_a_repair_leaves_the_damaged_file_or_the_repaired_one() {
    let (sim, batches) = log(300, &[1; 8], 8);
    let peer = reopen(&sim.fork(), false).unwrap();
    sim.plant(&segment(600), b"no header");
    let mut cuts = 0;
    for operations in 0.. {
        let attempted = sim.fork();
        attempted.power_off_after(operations);
        let done = attempt(&attempted, &peer).is_ok();
        for survival in crate::vfs::Survival::ALL {
            let after = attempted.fork();
            after.power_cut(survival, &mut rand::rng());
            match reopen(&after, false) {
                Err(OpenError::Corrupt { gap, .. }) => assert!(!done && gap.first == Index::new(8)),
                Err(error) => panic!("{error}"),
                Ok(found) => assert_eq!(found.end, Offset::new(800)),
            }
            attempt(&after, &peer).unwrap();
            is_whole(&after, &batches);
            cuts += 1;
        }
        if done {
            break;
        }
    }
    println!("{cuts} power cuts during a repair");
    assert!(cuts > 20, "{cuts}");
}

#[test]
fn s10_what_the_disk_cannot_read_is_damage() {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (dir, mut log) = open(&vfs, Path::new(D), 30_000);
    let mut chain = Chain::new();
    let batches: Vec<NewBatch> = (0..12).map(|_| chain.next(1, &[5000])).collect();
    log.writer.write(&batches).unwrap();
    log.meta.save_mark(Mark { index: log.writer.last().index, offset: log.writer.end() }).unwrap();
    let last = log.reader.segments().last().unwrap().header.base_offset.get();
    drop((log, dir));
    // In a header, and in the midst of what it is followed by.
    let whole = |base| sim.contents(&segment(base)).unwrap();
    for (base, at) in [(0, 20), (last, 20), (last, 7000)] {
        let sim = sim.fork();
        let peer = reopen(&sim.fork(), false).unwrap();
        sim.make_unreadable(&segment(base), at).unwrap();
        let refused = reopen(&sim, false).unwrap_err();
        let OpenError::Corrupt { gap, .. } = &refused else { panic!("{base} {at}: {refused}") };
        assert!(gap.is_unreadable);
        assert!(refused.to_string().contains("the disk cannot read it"), "{refused}");
        let fork = sim.fork();
        let accepted = reopen(&fork, true).unwrap().report;
        let is_told = accepted.lost.is_some() || accepted.began_late.is_some();
        assert!(is_told, "its owner may accept that");
        let aside = accepted.side_files.iter().map(|path| fork.contents(path).unwrap());
        assert!(aside.eq([whole(base)]), "the disk may read it later");
        attempt(&sim, &peer).unwrap();
        is_whole(&sim, &batches);
    }
    let meta = Path::new(D).join("meta");
    sim.make_unreadable(&meta, 20).unwrap();
    is_whole(&sim.fork(), &batches);
    sim.make_unreadable(&meta, 20_000).unwrap();
    let refused = reopen(&sim, false).unwrap_err();
    assert!(matches!(refused, OpenError::Io(_)), "no reason to throw the log away: {refused}");
}

/// Regression: a read error that passed destroyed entries that no peer had.
#[test]
fn s07_a_repair_keeps_the_very_file_that_it_cannot_read() {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (dir, mut log) = open(&vfs, Path::new(D), 100_000);
    let mut chain = Chain::new();
    let batches: Vec<NewBatch> = (0..6).map(|_| chain.next(1, &[5000])).collect();
    log.writer.write(&batches).unwrap();
    let header = log.reader.segments()[0].header;
    drop(log);
    let whole = sim.contents(&segment(0)).unwrap();
    for at in [5000, 25_000] {
        sim.make_unreadable(&segment(0), at).unwrap();
    }
    let begin = || {
        let mut repair = dir.repair(header, Offset::ZERO).unwrap();
        repair.append(&batches[..3].iter().flat_map(framed).collect::<Vec<u8>>()).unwrap();
        repair
    };
    assert!(matches!(begin().finish(), Err(crate::RepairError::Invalid { .. })));
    let mut repair = begin();
    assert!(repair.is_short_of_unreadable_bytes());
    repair.give_up_unreadable_bytes();
    let aside = repair.finish().unwrap();
    sim.power_cut(crate::vfs::Survival::None, &mut rand::rng());
    assert!(sim.contents(&aside[0]).unwrap() == whole);
}

/// Regression: two nodes with neighbouring bad blocks never repaired each other.
#[test]
fn s10_what_lies_before_an_unreadable_block_can_be_read_for_a_peer() {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (_dir, mut log) = open(&vfs, Path::new(D), 100_000);
    let mut chain = Chain::new();
    log.writer.write(&(0..6).map(|_| chain.next(1, &[5000])).collect::<Vec<_>>()).unwrap();
    let (reader, end) = (&log.reader, log.writer.end());
    let whole = reader.read(Offset::ZERO, usize::MAX, end).unwrap();
    reader.forget_tail();
    sim.make_unreadable(&segment(0), 25_000).unwrap();
    assert!(reader.read(Offset::ZERO, usize::MAX, end).is_err());
    let found = reader.read_for_check(Offset::ZERO, usize::MAX, end).unwrap();
    assert!(found[..20_000] == whole[..20_000] && found != whole);
}

#[test]
fn s10_several_gaps_are_repaired_one_after_the_other() {
    let (sim, batches) = log(300, &[1, 1, 1, 2, 2, 3, 3, 3], 8);
    let peer = reopen(&sim.fork(), false).unwrap();
    sim.remove(&segment(300)).unwrap();
    sim.plant(&segment(500), b"no header");
    sim.corrupt(&segment(0), 64 + 10, 1).unwrap();
    let (gaps, _) = repair(&sim, &peer, Some(0));
    assert_eq!(gaps.len(), 3);
    is_whole(&sim, &batches);
}

#[test]
fn s10_a_sealed_file_that_is_too_long_needs_no_peer() {
    let (sim, batches) = log(300, &[1; 8], 3);
    let bytes = sim.contents(&segment(0)).unwrap();
    sim.plant(&segment(0), &[&bytes[..], &[7; 5]].concat());
    let peer = reopen(&log(300, &[], 0).0, false).unwrap();
    let (gaps, aside) = repair(&sim, &peer, None);
    assert!(gaps.len() == 1 && gaps[0].excess.is_some(), "{gaps:?}");
    assert_eq!(aside.len(), 1);
    is_whole(&sim, &batches);
}

#[test]
fn s10_damage_far_below_the_mark_is_found_where_it_is_suspected() {
    let (sim, batches) = log(300, &[1; 8], 8);
    let peer = reopen(&sim.fork(), false).unwrap();
    sim.corrupt(&segment(0), 64 + 150, 1).unwrap();
    assert!(reopen(&sim, false).is_ok(), "a start reads the last segments only");
    let (gaps, _) = repair(&sim, &peer, Some(250));
    assert_eq!((gaps.len(), gaps[0].first, gaps[0].offset), (1, Index::new(3), Offset::new(100)));
    is_whole(&sim, &batches);
}

#[test]
fn s10_a_file_that_claims_a_place_within_a_repaired_segment_is_kept_aside() {
    let (sim, batches) = log(300, &[1; 5], 5);
    let peer = reopen(&sim.fork(), false).unwrap();
    let bytes = sim.contents(&segment(300)).unwrap();
    sim.remove(&segment(300)).unwrap();
    sim.plant(&segment(400), &bytes);
    let (_, aside) = repair(&sim, &peer, None);
    assert_eq!(aside, [Path::new(D).join("lost-0000000000000190-0.bak")]);
    is_whole(&sim, &batches);
}

#[test]
fn s10_what_peers_disproved_is_cut_and_nothing_else() {
    let (sim, batches) = log(300, &[1; 8], 2);
    sim.corrupt(&segment(300), 64 + 150, 1).unwrap();
    let open = |uncommitted_from| {
        let dir = DataDir::lock(Arc::new(sim.clone()), Path::new(D)).unwrap();
        let uncommitted_from = Some(Offset::new(uncommitted_from));
        dir.open_with(OpenOptions { uncommitted_from, ..OpenOptions::default() }, G)
    };
    for elsewhere in [0, 200, 300, 500] {
        assert!(matches!(open(elsewhere), Err(OpenError::Corrupt { .. })), "{elsewhere}");
    }
    let dir = DataDir::lock(Arc::new(sim.fork()), Path::new(D)).unwrap();
    let uncommitted_from = Some(Offset::new(400));
    let options = OpenOptions { uncommitted_from, is_cut_in_doubt: true, ..OpenOptions::default() };
    assert!(dir.open_with(options, G).unwrap().meta.is_in_doubt());
    let cut = open(400).unwrap();
    assert!(!cut.meta.is_in_doubt());
    let report = &cut.report;
    assert!(
        report.lost.is_none() && report.disproved.as_ref().is_some_and(|it| it.from.get() == 400)
    );
    assert_eq!((report.side_files.len(), cut.meta.mark().index), (2, Index::new(3)));
    drop(cut);
    is_whole(&sim, &batches[..4]);

    let (sim, _) = log(300, &[1; 8], 5);
    sim.corrupt(&segment(300), 64 + 50, 1).unwrap();
    let dir = DataDir::lock(Arc::new(sim.clone()), Path::new(D)).unwrap();
    let options =
        OpenOptions { uncommitted_from: Some(Offset::new(300)), ..OpenOptions::default() };
    assert!(
        matches!(dir.open_with(options, G), Err(OpenError::Corrupt { .. })),
        "never below the mark"
    );
}

#[test]
fn s10_a_last_segment_cut_to_its_header_below_the_mark_stays_and_is_repaired() {
    let cut = || {
        let (sim, _) = log(300, &[1, 1, 1, 2, 2], 5);
        let bytes = sim.contents(&segment(300)).unwrap();
        sim.plant(&segment(300), &bytes[..64]);
        sim
    };
    let sim = cut();
    let error = reopen(&sim, false).unwrap_err();
    let OpenError::Corrupt { path, gap, .. } = error else { panic!("{error}") };
    assert_eq!((path, gap.first, gap.offset), (segment(300), Index::new(5), Offset::new(300)));
    assert_eq!((gap.term, gap.excess), (Some(TermTag::new(2)), None));
    assert_eq!(sim.contents(&segment(300)).unwrap().len(), 64, "a refusal removes nothing (S7)");
    let (peer, _) = log(300, &[1, 1, 1, 2, 2], 5);
    let (gaps, _) = repair(&sim, &reopen(&peer, false).unwrap(), None);
    assert_eq!(gaps.len(), 1);
    assert_eq!(reopen(&sim, false).unwrap().end.get(), 500);
    let found = reopen(&cut(), true).unwrap();
    assert_eq!(
        (found.end.get(), found.report.side_files.len()),
        (300, 1),
        "what is cut is kept aside"
    );
}
