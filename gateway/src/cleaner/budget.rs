//! The one budget of the nodes' free space, from which clients and all cleaners write.
//!
//! It is kept as an offset of the log. So every append counts against it, whoever has made it.

use loglog_client::Holds;

use super::sizes::Sizes;

/// Space is short from this part of the disks on, counted before the reserve.
const SHORT_PARTS: u64 = 10;

/// What a write is for. Each purpose leaves the space that the next one needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Clients' data.
    Data,
    /// Gathering, merging and compaction. They only add to the log until its start is trimmed.
    Tidying,
    /// What lets the hold move: copies from the log's start, and checkpoints. It leaves room for
    /// commands.
    Freeing,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Budget {
    /// Once the log ends here, the nodes refuse appends.
    spent_at: u64,
    sizes: Sizes,
    checkpoint_bytes: u64,
    disk_bytes: u64,
}

impl Default for Budget {
    fn default() -> Self {
        Self { spent_at: u64::MAX, sizes: Sizes::default(), checkpoint_bytes: 0, disk_bytes: 0 }
    }
}

impl Budget {
    pub(super) fn of(holds: &Holds, sizes: Sizes, checkpoint_bytes: u64) -> Self {
        let spent_at = holds.end.get().saturating_add(holds.free_bytes);
        Self { spent_at, sizes, checkpoint_bytes, disk_bytes: spent_at - holds.start.get() }
    }

    /// The free space that writes for this purpose must leave.
    pub(super) fn left_by(&self, purpose: Purpose) -> u64 {
        match purpose {
            Purpose::Data => self.sizes.reserve(self.checkpoint_bytes),
            Purpose::Tidying => self.sizes.room_to_free().saturating_add(self.checkpoint_bytes),
            Purpose::Freeing => self.sizes.round() / 2,
        }
    }

    /// Whether writes for this purpose may take the log to `end`.
    pub(super) fn allows(&self, purpose: Purpose, end: u64) -> bool {
        end.saturating_add(self.left_by(purpose)) < self.spent_at
    }

    /// Whether clients' data is refused soon, or now, if the log has this `end`.
    pub(super) fn is_short(&self, end: u64) -> bool {
        !self.allows(Purpose::Data, end.saturating_add(self.disk_bytes / SHORT_PARTS))
    }
}

#[cfg(test)]
mod tests {
    use loglog_client::Offset;

    use super::*;

    #[test]
    fn space_is_short_before_data_stops_and_tidying_leaves_room_to_copy_a_segment() {
        for (unit, segment, checkpoint) in [(256, 64, 0), (24, 64, 3), (12, 1, 0), (16, 32, 50)] {
            let mut holds = Holds::default();
            (holds.start, holds.end, holds.free_bytes) = (Offset::new(7), Offset::new(9), 4000);
            let budget = Budget::of(&holds, Sizes::new(unit, segment), checkpoint);
            let stop = |purpose| (9..).find(|end| !budget.allows(purpose, *end)).unwrap();
            let short = (9..).find(|end| budget.is_short(*end)).unwrap();
            let [data, tidying, freeing] =
                [Purpose::Data, Purpose::Tidying, Purpose::Freeing].map(stop);
            assert!(9 < short && short < data && data + unit <= tidying, "{budget:?}");
            assert!(tidying + segment + checkpoint < freeing && freeing < 4009, "{budget:?}");
        }
    }
}
