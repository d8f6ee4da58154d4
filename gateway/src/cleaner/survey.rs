//! One look at all sequences: what is live in the log, and what is due to be gathered or merged.

use std::collections::BTreeSet;

use super::plan::{Piece, Pointing};
use super::sizes::Sizes;
use crate::blocks::{Row, Sequence, SequenceId, Sequences};

/// So many small blocks in a row are merged.
const SMALL_NEIGHBOURS: usize = 32;

#[derive(Debug, Default)]
pub(super) struct Survey {
    pub(super) pieces: Vec<Piece>,
    /// Of the bodies that lie in loose rows.
    pub(super) inline_bytes: u64,
    /// Sequences to gather, and whether even their last rows, which fill no block.
    pub(super) loose: Vec<(SequenceId, bool)>,
    /// Where runs of small blocks begin.
    pub(super) small: Vec<(SequenceId, i64)>,
    pub(super) has_inherited: bool,
    /// Whether loose rows are about to hold producers up.
    pub(super) is_crowded: bool,
}

impl Survey {
    /// `archivable` has the topics whose overdue rows may stay in the archive alone.
    pub(super) fn of(sequences: &Sequences, sizes: Sizes, archivable: &BTreeSet<u64>) -> Self {
        let is_crowded = sequences.loose_memory() >= sizes.loose() / 2 * 3;
        let mut survey = Self { is_crowded, ..Self::default() };
        for (id, sequence) in sequences.iter() {
            survey.add(id, sequence, sizes, archivable.contains(&id.topic));
        }
        if sequences.loose_memory() >= sizes.loose() {
            // The largest give the largest blocks. A quarter goes, so that this is seldom due.
            let mut largest: Vec<_> =
                sequences.iter().map(|(id, it)| (it.loose_memory(), id)).collect();
            largest.sort_unstable_by(|one, other| other.cmp(one));
            let mut left = sequences.loose_memory();
            survey.loose.clear();
            for (memory, id) in largest {
                if left <= sizes.loose() / 4 * 3 {
                    break;
                }
                left -= memory;
                survey.loose.push((id, true));
            }
        }
        survey
    }

    fn add(&mut self, id: SequenceId, sequence: &Sequence, sizes: Sizes, is_archivable: bool) {
        self.has_inherited |= sequence.inherited_end().is_some();
        let (mut small_from, mut small_count) = (0, 0);
        for block in sequence.blocks(0) {
            let (extent, place) = (block.extent(), Some((id, block.summary.last)));
            let pointing = block.summary.oldest_pointer.map(|_| Pointing {
                bodies_end: block.summary.last_at.saturating_add(1),
                extent: block.entry_at..extent.end,
                bytes: block.summary.length.into(),
            });
            let bytes = block.live_bytes();
            self.pieces.push(Piece { extent, bytes, place, is_archivable, pointing });
            let is_small = block.weight() < sizes.small_block();
            small_count = if is_small { small_count + 1 } else { 0 };
            match small_count {
                1 => small_from = block.summary.last,
                SMALL_NEIGHBOURS => self.small.push((id, small_from)),
                _ => {}
            }
        }
        let pointers = sequence.loose(0).filter(|row| row.pointer().is_some());
        let bytes = pointers.clone().map(|row| row.body.len() as u64).sum();
        self.inline_bytes += sequence.loose_bytes() - bytes;
        let place = pointers.clone().next().map(|first| (id, first.last));
        let extents = pointers.filter_map(Row::pointer);
        if let Some(extent) = extents.reduce(|a, b| a.start.min(b.start)..a.end.max(b.end)) {
            self.pieces.push(Piece { extent, bytes, place, is_archivable, pointing: None });
        }
        if sequence.loose_bytes() >= sizes.block() as u64 {
            self.loose.push((id, false));
        }
    }
}
