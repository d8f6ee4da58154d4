use std::time::Instant;

use super::*;
use crate::blocks::{Block, Summary};
use crate::rows::Field as _;

const MIB: u64 = 1 << 20;

/// Blocks of 1 MiB one behind the other, as a store has them, and of 1 KiB where they `are_small`.
fn directory(count: i64, partitions: i64, are_small: Range<i64>) -> Sequences {
    let mut sequences = Sequences::default();
    for number in 0..count {
        let id = SequenceId { topic: 1, index: (number % partitions).try_into().unwrap() };
        let length = if are_small.contains(&number) { 1 << 10 } else { 1 << 20 };
        let summary = Summary { base: number, last: number, length, ..Summary::default() };
        let offset = number.cast_unsigned() * MIB;
        let block = Block { entry_at: offset, offset, summary };
        let mut key = vec![b'D'];
        (id, number).put(&mut key);
        sequences.load(&key, &rmp_serde::to_vec(&block).unwrap()).unwrap();
    }
    sequences
}

fn look(sequences: &Sequences, archivable: &[u64], small_from: Place) -> Survey {
    let archivable = &archivable.iter().copied().collect();
    let scope = Scope { sizes: Sizes::default(), hold: Offset::ZERO, archivable, small_from };
    Survey::of(sequences, &scope)
}

#[test]
fn a_look_lists_the_oldest_blocks_and_sums_up_all_others() {
    let sequences = directory(20_000, 3, 0..0);
    for (archivable, listed) in [(&[][..], 64), (&[1], BLOCKS_MAX)] {
        let pieces = look(&sequences, archivable, Place::default()).pieces;
        assert_eq!(pieces.iter().filter(|it| it.place.is_some()).count(), listed);
        assert_eq!(pieces.iter().map(|it| it.bytes).sum::<u64>(), 20_000 * MIB);
        assert!(pieces.len() < 10_000);
    }
}

#[test]
fn a_run_of_small_blocks_is_found_although_two_looks_share_it() {
    let first = 2 * i64::try_from(BLOCKS_MAX).unwrap() - 20;
    let (sequences, mut from) = (directory(5000, 1, first..first + 32), Place::default());
    let found = [(); 4].map(|()| {
        let survey = look(&sequences, &[], from);
        from = survey.small_from;
        survey.small.first().map(|it| it.1)
    });
    assert_eq!(found, [None, None, Some(first), Some(first)]);
}

#[test]
#[ignore = "a benchmark: run it optimised, with --ignored --nocapture"]
fn time_of_a_look_at_a_million_blocks() {
    for (partitions, archivable) in [(1, &[][..]), (1000, &[]), (1000, &[1])] {
        let (sequences, mut from) = (directory(1_000_000, partitions, 0..0), Place::default());
        let mut times = [(); 101].map(|()| {
            let began = Instant::now();
            from = look(&sequences, archivable, from).small_from;
            began.elapsed()
        });
        times.sort_unstable();
        let (median, most, archivable) = (times[50], times[100], !archivable.is_empty());
        println!("{partitions} partitions, archivable {archivable}: {median:?}, at most {most:?}");
    }
}
