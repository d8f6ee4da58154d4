//! The loose rows and the directory of all sequences, as a part of a service's state.
//!
//! They are a function of the log, and apply reads no block for them. They know what their store
//! lacks. A loose row that becomes part of a block between two saves never reaches the store.

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};

use super::format::{Block, Rewrite, Rewrites};
use super::row::{Row, SequenceId};
use crate::rows::Field;

/// A stored key, and its new value unless the row is gone.
pub type Change = (Vec<u8>, Option<Vec<u8>>);

// The first bytes of stored keys.
const HEAD: u8 = b'Q';
const DIRECTORY: u8 = b'D';
const LOOSE: u8 = b'L';

#[derive(Debug, Default)]
pub struct Sequences {
    all: BTreeMap<SequenceId, Sequence>,
    loose_memory: usize,
    /// Those whose `is_changed` is set.
    changed: VecDeque<SequenceId>,
    /// Keys that the store may have, and whose rows are gone.
    removed: Vec<Vec<u8>>,
}

/// Its blocks lie before its loose rows. Compaction leaves gaps between rows.
#[derive(Debug, Default)]
pub struct Sequence {
    head: Head,
    /// By their last positions.
    blocks: BTreeMap<i64, Block>,
    loose: VecDeque<Row>,
    loose_bytes: u64,
    loose_memory: usize,
    is_changed: bool,
    /// The store has the loose rows that end before this position,
    saved_end: i64,
    /// and the blocks of the entries up to this offset.
    saved_at: u64,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct Head {
    start: i64,
    end: i64,
    changed_at: u64,
    inherited_end: i64,
    drafted_at: u64,
}

impl Sequence {
    /// What lies before this position is deleted. A row may reach across it.
    pub const fn start(&self) -> i64 {
        self.head.start
    }

    /// The last entry that has rewritten it, or has changed what may be done with its rows.
    pub const fn changed_at(&self) -> u64 {
        self.head.changed_at
    }

    /// Rows before this position are from before the log had blocks. They lie only in the stores,
    /// which may differ, until one gateway's blocks have them all. Until then those blocks are only
    /// drafts. `None` once there are no such rows.
    pub fn inherited_end(&self) -> Option<i64> {
        Some(self.head.inherited_end).filter(|end| *end > self.head.start)
    }

    /// The last entry that had blocks of inherited rows.
    pub const fn drafted_at(&self) -> u64 {
        self.head.drafted_at
    }

    /// The position behind those blocks.
    pub fn drafted_end(&self) -> i64 {
        let last = self.blocks.range(..self.head.inherited_end).next_back();
        last.map_or(self.head.start, |(last, _)| last + 1)
    }

    /// The block that has position `from`, or the next one, and all behind it. No drafts.
    pub fn blocks(&self, from: i64) -> impl DoubleEndedIterator<Item = &Block> {
        self.blocks.range(from.max(self.inherited_end().unwrap_or(0))..).map(|(_, block)| block)
    }

    /// The blocks that end before position `end`.
    pub fn blocks_before(&self, end: i64) -> impl DoubleEndedIterator<Item = &Block> {
        let first = self.inherited_end().unwrap_or(0);
        self.blocks.range(first..end.max(first)).map(|(_, block)| block)
    }

    /// The loose row that has position `from`, or the next one, and all behind it.
    pub fn loose(&self, from: i64) -> impl DoubleEndedIterator<Item = &Row> + Clone {
        self.loose.range(self.loose.partition_point(|row| row.last < from)..)
    }

    /// Of the bodies of its loose rows.
    pub const fn loose_bytes(&self) -> u64 {
        self.loose_bytes
    }

    pub const fn loose_memory(&self) -> usize {
        self.loose_memory
    }

    /// The position behind the last row that needs a byte of the log before `offset`.
    pub fn end_of_rows_before(&self, offset: u64) -> Option<i64> {
        let pointers = self.loose.iter().take_while(|row| row.at < offset);
        let loose = pointers.filter(|row| row.pointer().is_some()).last().map(|row| row.last);
        let block = || self.blocks(0).rfind(|it| it.extent().start < offset);
        loose.or_else(|| block().map(|it| it.summary.last)).map(|last| last + 1)
    }

    /// The same, but it stops at the first row that needs no such byte.
    pub fn end_of_first_rows_before(&self, offset: u64) -> Option<i64> {
        let blocks = self.blocks(0).map(|it| (it.summary.last, it.extent().start < offset));
        let loose = self.loose.iter().map(|it| (it.last, it.pointer().is_some() && it.at < offset));
        blocks.chain(loose).take_while(|(_, is_old)| *is_old).last().map(|(last, _)| last + 1)
    }

    fn push(&mut self, row: Row) {
        self.loose_bytes += row.body.len() as u64;
        self.loose_memory += row.memory();
        self.loose.push_back(row);
    }

    /// Removes the blocks and loose rows that end in `range`, which has the first loose row or none.
    fn remove(&mut self, id: SequenceId, range: std::ops::Range<i64>, removed: &mut Vec<Vec<u8>>) {
        for (last, block) in self.blocks.extract_if(range.clone(), |_, _| true) {
            removed.extend((block.entry_at <= self.saved_at).then(|| key(DIRECTORY, id, last)));
        }
        while let Some(row) = self.loose.pop_front_if(|row| row.last < range.end) {
            self.loose_bytes -= row.body.len() as u64;
            self.loose_memory -= row.memory();
            removed.extend((row.last < self.saved_end).then(|| key(LOOSE, id, row.last)));
        }
        if self.loose.len() < self.loose.capacity() / 4 {
            self.loose.shrink_to_fit();
        }
    }

    /// Rule 1: what was made from other rows than the present ones must not replace them.
    fn admits(&self, rewrite: &Rewrite) -> bool {
        let Rewrite { changed_at, range, blocks, .. } = rewrite;
        let mut next = i64::MIN;
        let is_ordered = blocks.iter().all(|it| {
            std::mem::replace(&mut next, it.last.saturating_add(1)) <= it.base
                && it.base <= it.last
                && range.contains(&it.last)
        });
        *changed_at == self.head.changed_at
            && self.head.start <= range.start
            && range.start <= range.end
            && range.end <= self.head.end
            && self.loose.front().is_none_or(|first| range.start <= first.last)
            && is_ordered
    }
}

fn key(tag: u8, id: SequenceId, last: i64) -> Vec<u8> {
    let mut key = vec![tag];
    (id, last).put(&mut key);
    key
}

fn packed(value: &impl Serialize) -> Option<Vec<u8>> {
    Some(rmp_serde::to_vec(value).expect("a vector takes all"))
}

impl Sequences {
    pub fn get(&self, id: SequenceId) -> Option<&Sequence> {
        self.all.get(&id)
    }

    pub fn iter(&self) -> impl Iterator<Item = (SequenceId, &Sequence)> {
        self.all.iter().map(|(id, sequence)| (*id, sequence))
    }

    /// What all loose rows take in memory.
    pub const fn loose_memory(&self) -> usize {
        self.loose_memory
    }

    /// Does nothing if there is no such sequence.
    fn change(&mut self, id: SequenceId, change: impl FnOnce(&mut Sequence, &mut Vec<Vec<u8>>)) {
        let Some(sequence) = self.all.get_mut(&id) else { return };
        self.loose_memory -= sequence.loose_memory;
        change(sequence, &mut self.removed);
        self.loose_memory += sequence.loose_memory;
        if !std::mem::replace(&mut sequence.is_changed, true) {
            self.changed.push_back(id);
        }
    }

    /// Begins a sequence whose rows in `range` lie in the stores.
    pub fn inherit(&mut self, id: SequenceId, range: std::ops::Range<i64>) {
        let (start, end) = (range.start, range.end);
        self.all.entry(id).or_default().head =
            Head { start, end, inherited_end: end, ..Head::default() };
        self.change(id, |_, _| {});
    }

    /// Adds a loose row behind all others. The first one begins its sequence.
    pub fn push(&mut self, id: SequenceId, row: Row) {
        let head = Head { start: row.base, ..Head::default() };
        self.all.entry(id).or_insert_with(|| Sequence { head, ..Sequence::default() });
        self.change(id, |sequence, _| {
            sequence.head.end = row.last.saturating_add(1);
            sequence.push(row);
        });
    }

    /// Deletes what lies before position `start`.
    pub fn delete_before(&mut self, id: SequenceId, start: i64) {
        self.change(id, |sequence, removed| {
            sequence.head.start = sequence.head.start.max(start);
            sequence.remove(id, i64::MIN..start, removed);
        });
    }

    pub fn delete(&mut self, id: SequenceId) {
        self.delete_before(id, i64::MAX);
        self.removed.extend(self.all.remove(&id).map(|_| key(HEAD, id, 0)));
    }

    /// Voids the rewrites that were made before the entry at `at`.
    pub fn note_change(&mut self, id: SequenceId, at: u64) {
        self.change(id, |sequence, _| sequence.head.changed_at = at);
    }

    /// Carries out those rewrites of an entry that are not void.
    pub fn rewrite(&mut self, Rewrites { entry_at, mut offset, rewrites }: Rewrites) {
        for rewrite in rewrites {
            let is_admitted = self.get(rewrite.id).is_some_and(|it| it.admits(&rewrite));
            let Rewrite { id, range, adopts, blocks, .. } = rewrite;
            let place = |summary: super::Summary| {
                let block = Block { entry_at, offset, summary };
                offset = block.place().end;
                (block.summary.last, block)
            };
            let blocks: Vec<_> = blocks.into_iter().map(place).collect();
            if is_admitted {
                self.change(id, |sequence, removed| {
                    if range.start < sequence.head.inherited_end {
                        sequence.head.drafted_at = entry_at;
                    }
                    if adopts {
                        sequence.head.inherited_end = 0;
                    }
                    sequence.remove(id, range, removed);
                    let count = sequence.blocks.len() + blocks.len();
                    sequence.blocks.extend(blocks);
                    assert_eq!(sequence.blocks.len(), count, "a block has replaced a live one");
                    sequence.head.changed_at = entry_at;
                });
            }
        }
    }

    /// Whether a stored key is one of theirs.
    pub fn owns(key: &[u8]) -> bool {
        matches!(key.first(), Some(&(HEAD | DIRECTORY | LOOSE)))
    }

    /// Takes a stored row. They must come in the order of their keys. `None` if it is malformed.
    pub fn load(&mut self, mut key: &[u8], mut value: &[u8]) -> Option<()> {
        let tag = *key.split_off_first()?;
        let (id, last): (SequenceId, i64) = Field::take(&mut key)?;
        let sequence = self.all.entry(id).or_default();
        match tag {
            HEAD => {
                sequence.head = rmp_serde::from_slice(value).ok()?;
                (sequence.saved_end, sequence.saved_at) =
                    (sequence.head.end, sequence.head.changed_at);
            }
            DIRECTORY => drop(sequence.blocks.insert(last, rmp_serde::from_slice(value).ok()?)),
            _ => {
                let row = <Row as Field>::take(&mut value)?;
                self.loose_memory += row.memory();
                sequence.push(row);
            }
        }
        Some(())
    }

    /// Adds what the store lacks, in the order in which it must be written.
    pub fn take_changes(&mut self, changes: &mut Vec<Change>) {
        self.take_changes_until(changes, usize::MAX);
    }

    /// The same, but it begins no sequence once `changes` has the length `len_max`.
    pub fn take_changes_until(&mut self, changes: &mut Vec<Change>, len_max: usize) {
        changes.extend(std::mem::take(&mut self.removed).into_iter().map(|key| (key, None)));
        while changes.len() < len_max
            && let Some(id) = self.changed.pop_front()
        {
            let Some(it) = self.all.get_mut(&id) else { continue };
            changes.push((key(HEAD, id, 0), packed(&it.head)));
            if it.saved_at < it.head.changed_at {
                let new = it.blocks.iter().filter(|(_, block)| block.entry_at > it.saved_at);
                changes.extend(new.map(|(last, block)| (key(DIRECTORY, id, *last), packed(block))));
            }
            let new = it.loose(it.saved_end);
            changes.extend(new.map(|row| (key(LOOSE, id, row.last), Some(row.encode()))));
            (it.is_changed, it.saved_end, it.saved_at) = (false, it.head.end, it.head.changed_at);
        }
    }
}

#[cfg(test)]
mod tests;
