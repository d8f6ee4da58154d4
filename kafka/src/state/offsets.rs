//! The groups' committed offsets, and those that wait for the end of a transaction.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::table::{Stored, Table};
use super::topics::PartitionId;
use crate::command::Position;
use crate::error::{Verdict, require};
use crate::limits::{GROUPS_BYTES_MAX, METADATA_BYTES_MAX};

/// What a row takes in memory beside its texts.
const ROW_BYTES: usize = 160;

/// A group and a partition.
type Key = (String, PartitionId);

pub(crate) struct Offsets {
    committed: Table<Key, Committed>,
    /// By producer.
    pending: Table<(i64, Key), Committed>,
}

#[derive(Serialize, Deserialize)]
struct Committed {
    position: Position,
    at: u64,
}

fn weigh((group, _): &Key, committed: &Committed) -> usize {
    ROW_BYTES + group.len() + committed.position.metadata.len()
}

impl Default for Offsets {
    fn default() -> Self {
        let pending = Table::weighed(b'W', |(_, key), value| weigh(key, value));
        Self { committed: Table::weighed(b'O', weigh), pending }
    }
}

impl Offsets {
    pub(super) fn tables(&mut self) -> [&mut dyn Stored; 2] {
        [&mut self.committed, &mut self.pending]
    }

    fn rows_of(&self, group: &str) -> impl Iterator<Item = (PartitionId, &Committed)> {
        let rows = self.committed.range((group.to_owned(), PartitionId::default())..);
        rows.take_while(move |((name, _), _)| name == group).map(|((_, id), it)| (*id, it))
    }

    pub(crate) fn of(&self, group: &str) -> impl Iterator<Item = (PartitionId, &Position)> {
        self.rows_of(group).map(|(id, it)| (id, &it.position))
    }

    /// The partitions in which the group's last commit lies before this offset of the log.
    pub(super) fn committed_before(
        &self,
        group: &str,
        before: u64,
    ) -> impl Iterator<Item = PartitionId> {
        self.rows_of(group).filter(move |(_, it)| it.at < before).map(|(id, _)| id)
    }

    /// Whether the producer's open transaction has offsets.
    pub(crate) fn has_pending(&self, producer: i64) -> bool {
        self.pending.range((producer, Key::default())..).next().is_some_and(|it| it.0.0 == producer)
    }

    pub(super) fn groups_with_pending(&self) -> BTreeSet<&str> {
        self.pending.keys().map(|(_, (name, _))| name.as_str()).collect()
    }

    /// The partitions in which an open transaction may still move the group.
    pub(crate) fn pending_of(&self, group: &str) -> BTreeSet<PartitionId> {
        self.pending.keys().filter(|(_, (name, _))| name == group).map(|(_, (_, id))| *id).collect()
    }

    /// With a `producer`, the offset counts only once its transaction is committed.
    pub(super) fn commit(
        &mut self,
        at: u64,
        group: &str,
        id: PartitionId,
        position: Position,
        producer: Option<i64>,
    ) -> Verdict {
        require!(
            position.metadata.len() <= METADATA_BYTES_MAX,
            OffsetMetadataTooLarge,
            "an offset's metadata may have at most {METADATA_BYTES_MAX} bytes"
        );
        let (key, new) = ((group.to_owned(), id), Committed { position, at });
        // At the limit, groups can still move the offsets that they have.
        let grows = self.committed.get(&key).is_none_or(|old| weigh(&key, old) < weigh(&key, &new));
        let held = self.pending.weight() + if grows { self.committed.weight() } else { 0 };
        require!(
            held < GROUPS_BYTES_MAX,
            InvalidCommitOffsetSize,
            "the offsets of all groups take {} MiB: delete groups that you no longer need",
            GROUPS_BYTES_MAX >> 20
        );
        match producer {
            Some(producer) => self.pending.insert((producer, key), new),
            None => self.committed.insert(key, new),
        }
        Ok(())
    }

    /// Publishes or drops a transaction's offsets. Of two for a partition, the later entry's wins.
    pub(super) fn decide(&mut self, producer: i64, commits: bool) {
        let keys = self.pending.range((producer, Key::default())..).map(|(key, _)| key);
        for key in keys.take_while(|key| key.0 == producer).cloned().collect::<Vec<_>>() {
            if let Some(new) = self.pending.remove(&key)
                && commits
                && self.committed.get(&key.1).is_none_or(|old| old.at < new.at)
            {
                self.committed.insert(key.1, new);
            }
        }
    }

    pub(super) fn delete(&mut self, group: &str, id: PartitionId) {
        self.committed.remove(&(group.to_owned(), id));
    }

    pub(super) fn delete_pending(&mut self, group: &str, id: PartitionId) {
        self.pending.remove_where(|(_, key), _| key.0 == group && key.1 == id);
    }

    pub(super) fn remove_where(&mut self, goes: impl Fn(&str, PartitionId) -> bool) {
        self.committed.remove_where(|(group, id), _| goes(group, *id));
        self.pending.remove_where(|(_, (group, id)), _| goes(group, *id));
    }
}
