//! Weights: how far back the writers' table can reach without outgrowing its memory.
//!
//! Keeps:  what it answers follows from the log alone, whenever the table began to watch, and never
//!         sinks while the log is committed and trimmed: the log is cut into slots of equal length,
//!         each of which is remembered as a whole or not at all.

use std::collections::VecDeque;

use loglog_proto::Offset;
use loglog_proto::entry::OVERHEAD;

/// Log bytes of a slot.
const SLOT_BYTES: u64 = 1 << 20;
/// What the table may hold, in records of 32 bytes: 128 MiB. Reached where entries have fewer than
/// 64 bytes on average, or where 466,000 writers append one each.
const WEIGHT_MAX: u64 = 1 << 22;
/// What a writer weighs beside its records: its place in the table.
const WRITER_WEIGHT: u64 = 8;

/// Where the slot begins that holds `offset`.
pub(super) fn slot_of(offset: Offset) -> Offset {
    Offset::new(offset.get() / SLOT_BYTES * SLOT_BYTES)
}

#[derive(Debug)]
pub(super) struct Weights {
    slot_bytes: u64,
    max: u64,
    slots: Slots,
    /// The slot in which the log begins, if not all of it is there: it weighs as much as one can.
    partial: Option<u64>,
    /// Up to the log's end.
    reach: Reach,
    /// Up to the last slot that is committed: no truncation takes it back.
    settled: Reach,
    /// The first slot that is not.
    unsettled: u64,
}

#[derive(Debug)]
struct Slots {
    first: u64,
    weights: VecDeque<u64>,
}

/// The slots that are remembered: from the earliest with which they weigh no more than they may.
#[derive(Clone, Copy, Debug)]
struct Reach {
    from: u64,
    weight: u64,
}

impl Weights {
    pub(super) fn new(seen_from: Offset) -> Self {
        Self::with(seen_from, SLOT_BYTES, WEIGHT_MAX)
    }

    pub(super) fn with(seen_from: Offset, slot_bytes: u64, max: u64) -> Self {
        assert!(slot_bytes.is_power_of_two(), "slots are found by a shift");
        let first = seen_from.get() / slot_bytes;
        let reach = Reach { from: first, weight: 0 };
        let slots = Slots { first, weights: VecDeque::new() };
        let mut weights =
            Self { slot_bytes, max, slots, partial: None, reach, settled: reach, unsettled: first };
        weights.trim(seen_from);
        weights
    }

    /// An entry was added whose writer's entry before it lies at `before`.
    pub(super) fn add(&mut self, at: Offset, before: Option<Offset>) {
        let (slot, weight) = self.weigh(at, before);
        self.slots.add(slot, weight);
        self.reach.weight += weight;
        self.reach.shrink(&self.slots, self.max);
    }

    /// The last entry was taken back.
    pub(super) fn remove(&mut self, at: Offset, before: Option<Offset>) {
        let (slot, weight) = self.weigh(at, before);
        self.slots.remove(slot, weight);
        if slot >= self.reach.from {
            self.reach.weight -= weight;
        }
        self.reach.grow(&self.slots, self.max);
    }

    /// The log begins at `start`.
    pub(super) fn trim(&mut self, start: Offset) {
        let slot = start.get() / self.slot_bytes;
        if start.get().is_multiple_of(self.slot_bytes) || slot < self.slots.first {
            return;
        }
        let more = self.slot_weight_max() - self.slots.get(slot);
        self.slots.add(slot, more);
        self.partial = Some(slot);
        if slot >= self.reach.from {
            self.reach.weight += more;
            self.reach.shrink(&self.slots, self.max);
        }
        if slot >= self.settled.from && slot < self.unsettled {
            self.settled.weight += more;
            self.settled.shrink(&self.slots, self.max);
        }
    }

    /// The log is committed up to `committed`, and nothing before `floor` will be asked
    /// for any more.
    pub(super) fn commit(&mut self, committed: Offset, floor: Offset) {
        while self.unsettled < committed.get() / self.slot_bytes {
            self.settled.weight += self.slots.get(self.unsettled);
            self.unsettled += 1;
        }
        self.settled.shrink(&self.slots, self.max);
        let first = (floor.get() / self.slot_bytes).max(self.settled.from).min(self.unsettled);
        while self.slots.first < first {
            for reach in [&mut self.reach, &mut self.settled] {
                if reach.from == self.slots.first {
                    reach.leave_out(&self.slots);
                }
            }
            self.slots.forget_first();
        }
    }

    /// Where the remembered part of the log begins, as far as weights go.
    pub(super) fn begin(&self) -> Offset {
        Offset::new(self.reach.from * self.slot_bytes)
    }

    /// No later than [`Weights::begin`] will ever be.
    pub(super) fn begin_settled(&self) -> Offset {
        Offset::new(self.settled.from * self.slot_bytes)
    }

    fn slot_weight_max(&self) -> u64 {
        self.slot_bytes.div_ceil(OVERHEAD as u64) * (1 + WRITER_WEIGHT)
    }

    fn weigh(&self, at: Offset, before: Option<Offset>) -> (u64, u64) {
        // A division would take longer than all the rest.
        let bits = self.slot_bytes.trailing_zeros();
        let slot = at.get() >> bits;
        let is_first = before.is_none_or(|before| before.get() >> bits < slot);
        let weight = if is_first { 1 + WRITER_WEIGHT } else { 1 };
        (slot, if self.partial == Some(slot) { 0 } else { weight })
    }
}

impl Slots {
    fn place(&self, slot: u64) -> Option<usize> {
        usize::try_from(slot.checked_sub(self.first)?).ok()
    }

    fn get(&self, slot: u64) -> u64 {
        self.place(slot).and_then(|place| self.weights.get(place)).copied().unwrap_or(0)
    }

    fn add(&mut self, slot: u64, weight: u64) {
        let place = self.place(slot).expect("what was forgotten does not change");
        if self.weights.len() <= place {
            self.weights.resize(place + 1, 0);
        }
        self.weights[place] += weight;
    }

    fn remove(&mut self, slot: u64, weight: u64) {
        let place = self.place(slot).expect("what was forgotten does not change");
        self.weights[place] -= weight;
    }

    fn forget_first(&mut self) {
        self.weights.pop_front();
        self.first += 1;
    }
}

impl Reach {
    fn leave_out(&mut self, slots: &Slots) {
        self.weight -= slots.get(self.from);
        self.from += 1;
    }

    fn shrink(&mut self, slots: &Slots, max: u64) {
        while self.weight > max {
            self.leave_out(slots);
        }
    }

    fn grow(&mut self, slots: &Slots, max: u64) {
        while self.from > slots.first && self.weight + slots.get(self.from - 1) <= max {
            self.from -= 1;
            self.weight += slots.get(self.from);
        }
    }
}
