//! Idempotence: tells a producer's new batches from its repeats.

use serde::{Deserialize, Serialize};

use super::table::{Stored, Table};
use super::topics::PartitionId;
use crate::command::{ProducerEpoch, Summary};
use crate::error::{Verdict, require};
use crate::limits::{BATCHES_REMEMBERED, PRODUCERS_MAX, SEQUENCES_MAX};

pub(crate) struct Producers {
    used_at: Table<i64, u64>,
    sequences: Table<(i64, PartitionId), Sequences>,
}

#[derive(Serialize, Deserialize)]
struct Sequences {
    epoch: i16,
    /// The newest is last.
    batches: Vec<Remembered>,
}

#[derive(Serialize, Deserialize)]
struct Remembered {
    sequence: i32,
    count: i32,
    base: i64,
}

impl Default for Producers {
    fn default() -> Self {
        Self { used_at: Table::new(b'I'), sequences: Table::new(b'S') }
    }
}

impl Producers {
    pub(super) fn tables(&mut self) -> [&mut dyn Stored; 2] {
        [&mut self.used_at, &mut self.sequences]
    }

    pub(crate) fn count(&self) -> usize {
        self.used_at.len()
    }

    /// Whether nine tenths of a limit are reached.
    pub(crate) fn is_nearly_full(&self) -> bool {
        self.count() >= PRODUCERS_MAX / 10 * 9 || self.sequences.len() >= SEQUENCES_MAX / 10 * 9
    }

    pub(crate) fn has_unused_since(&self, offset: u64) -> bool {
        self.used_at.values().any(|at| *at < offset)
    }

    pub(super) fn knows(&self, id: i64) -> bool {
        self.used_at.contains_key(&id)
    }

    pub(super) fn check_room(&self) -> Verdict {
        require!(
            self.count() < PRODUCERS_MAX,
            PolicyViolation,
            "there are {PRODUCERS_MAX} producers: use each for many records"
        );
        Ok(())
    }

    pub(super) fn note_use(&mut self, at: u64, id: i64) {
        self.used_at.insert(id, at);
    }

    /// For a repeat, returns the offset that the batch got the first time.
    pub(super) fn check(
        &self,
        at: u64,
        id: PartitionId,
        producer: ProducerEpoch,
        batch: &Summary,
    ) -> Verdict<Option<i64>> {
        let Some(known) = self.sequences.get(&(producer.id, id)) else {
            return self.check_first(at, id, producer.id, batch.sequence).map(|()| None);
        };
        require!(producer.epoch >= known.epoch, InvalidProducerEpoch);
        let batches = if producer.epoch == known.epoch { &known.batches[..] } else { &[] };
        let is_same = |it: &&Remembered| (it.sequence, it.count) == (batch.sequence, batch.count);
        if let Some(first) = batches.iter().find(is_same) {
            return Ok(Some(first.base));
        }
        let next = batches.last().map_or(0, |it| it.sequence.wrapping_add(it.count) & i32::MAX);
        require!(batch.sequence == next, OutOfOrderSequenceNumber);
        Ok(None)
    }

    /// Checks a producer's first batch in a partition.
    fn check_first(&self, at: u64, id: PartitionId, producer: i64, sequence: i32) -> Verdict {
        // A later entry could give out a higher id.
        require!(producer.cast_unsigned() < at, UnknownProducerId);
        if !self.knows(producer) {
            self.check_room()?;
        } else if producer.cast_unsigned() > id.topic {
            // It is younger than the topic, so it does not continue a deleted one of this name.
            require!(sequence == 0, OutOfOrderSequenceNumber);
        }
        require!(sequence == 0, UnknownProducerId);
        require!(
            self.sequences.len() < SEQUENCES_MAX,
            PolicyViolation,
            "there are {SEQUENCES_MAX} pairs of a producer and a partition: use fewer producers"
        );
        Ok(())
    }

    pub(super) fn remember(
        &mut self,
        at: u64,
        id: PartitionId,
        producer: ProducerEpoch,
        batch: &Summary,
        base: i64,
    ) {
        let (key, epoch) = ((producer.id, id), producer.epoch);
        if self.sequences.get(&key).is_none_or(|known| known.epoch != epoch) {
            self.sequences.insert(key, Sequences { epoch, batches: Vec::new() });
        }
        self.sequences.update(&key, |Sequences { batches, .. }| {
            if batches.len() >= BATCHES_REMEMBERED {
                batches.remove(0);
            }
            batches.reserve_exact(1);
            batches.push(Remembered { sequence: batch.sequence, count: batch.count, base });
        });
        self.note_use(at, producer.id);
    }

    pub(super) fn forget_topic(&mut self, topic: u64) {
        self.sequences.remove_where(|(_, partition), _| partition.topic == topic);
    }

    pub(super) fn forget(&mut self, before: u64, is_needed: impl Fn(i64) -> bool) {
        self.used_at.remove_where(|id, at| *at < before && !is_needed(*id));
        self.sequences.remove_where(|(id, _), _| !self.used_at.contains_key(id));
    }
}
