//! Disk: how fast this node's disk is, how busy, and whether it hangs. `hand_over.rs` decides
//! whether another node leads then.

use std::time::Duration;

use loglog_proto::Offset;
use loglog_proto::entry::OVERHEAD;
use loglog_storage::NewBatch;

use crate::log::write_queue::WriteGroup;

/// A group of up to so many bytes of log may be written without the writer's thread: what is larger
/// takes the disk longer than two threads take to wake each other.
const WRITTEN_HERE_BYTES_MAX: usize = 16 << 10;
/// As long as the disk is so fast.
const WRITTEN_HERE_WITHIN: Duration = Duration::from_millis(1);

/// The mark is synced once it is so many bytes ahead of the synced one, also under load. Recovery
/// keeps the entries above the mark in memory, at up to 5 bytes for each byte of the log.
const UNSYNCED_MARK_BYTES_MAX: u64 = 32 << 20;

/// A group that takes so many ticks was held up by a disk that hangs.
const HANG_TICKS: usize = 5;

/// What is known of the disk.
#[derive(Debug, Default)]
pub(super) struct Disk {
    /// Ticks since the writer was last through with a group, while it has one.
    pub(super) unsynced_ticks: usize,
    /// Ticks in which the disk hung and a majority had synced more than it, minus all other ticks
    /// since. So one that hangs again and again, but never for long, is noticed, too.
    pub(super) hung_ticks: usize,
    /// How long the last group took, and the one before it.
    took: Duration,
    took_before: Duration,
    /// Groups that were made until the last tick.
    groups_at_tick: u64,
    /// The mark that was saved last, and the one that was synced last.
    mark_saved: Offset,
    mark_synced: Offset,
    /// The mark is to be synced, if it is not.
    is_sync_due: bool,
}

impl Disk {
    /// The mark is saved in this turn.
    pub(super) fn mark_saved(&mut self, mark: Offset) {
        self.mark_saved = mark;
        self.is_sync_due |= (mark - self.mark_synced).get() > UNSYNCED_MARK_BYTES_MAX;
    }

    pub(super) fn is_mark_synced(&self) -> bool {
        self.mark_synced == self.mark_saved
    }

    /// Whether the mark is synced in this turn.
    pub(super) fn syncs_mark(&mut self) -> bool {
        let is_due = std::mem::take(&mut self.is_sync_due);
        is_due && std::mem::replace(&mut self.mark_synced, self.mark_saved) != self.mark_saved
    }

    /// A tick has passed; so many groups were made until now. `is_awaited`: a majority has synced
    /// what this disk has not.
    pub(super) fn tick(&mut self, is_idle: bool, is_awaited: bool, groups: u64) {
        self.unsynced_ticks = if is_idle { 0 } else { self.unsynced_ticks + 1 };
        self.hung_ticks = match self.unsynced_ticks {
            HANG_TICKS if is_awaited => self.hung_ticks + HANG_TICKS,
            HANG_TICKS.. if is_awaited => self.hung_ticks + 1,
            _ => self.hung_ticks.saturating_sub(1),
        };
        // While groups are written, the mark would take the disk from them.
        let before = std::mem::replace(&mut self.groups_at_tick, groups);
        self.is_sync_due |= groups == before;
    }

    /// The writer is through with a group.
    pub(super) fn synced(&mut self) {
        self.unsynced_ticks = 0;
    }

    pub(super) fn is_slow(&self) -> bool {
        self.took >= WRITTEN_HERE_WITHIN
    }

    /// How long a sync takes, if the last two were slow. A fast disk has a slow one now and then.
    pub(super) fn slow_sync(&self) -> Option<Duration> {
        Some(self.took.min(self.took_before)).filter(|took| *took >= WRITTEN_HERE_WITHIN)
    }

    pub(super) const fn write_took(&mut self, took: Duration) {
        self.took_before = std::mem::replace(&mut self.took, took);
    }

    /// A segment was sealed.
    pub(super) const fn segment_sealed(&mut self) {
        self.is_sync_due = true;
    }

    /// Whether a group takes this disk less time than two threads take to wake each other.
    pub(super) fn is_quick(&self, group: &WriteGroup) -> bool {
        let bytes = |batch: &NewBatch| {
            batch.entries.iter().map(|entry| entry.payload.len() + OVERHEAD).sum::<usize>()
        };
        group.truncate.is_none()
            && !self.is_slow()
            && group.batches.iter().map(bytes).sum::<usize>() <= WRITTEN_HERE_BYTES_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Ticks of hanging after ten seconds of a disk that takes so many ticks for each group.
    fn hung_ticks(group: usize) -> usize {
        let mut disk = Disk::default();
        for tick in 1..=100 {
            disk.tick(false, true, 0);
            if tick % (group + 1) == 0 {
                disk.synced();
            }
        }
        disk.hung_ticks
    }

    #[test]
    fn a_disk_that_hangs_again_and_again_is_known_from_a_slow_one() {
        assert_eq!([0, 1, 3].map(hung_ticks), [0; 3]);
        assert!([9, 14].map(hung_ticks).iter().all(|ticks| *ticks > 30));
    }
}
