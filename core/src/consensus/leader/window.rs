//! Window: how many bytes a leader may have proposed that are not committed yet.
//!
//! The log is in order, so each append waits for all bytes that were proposed before it. If the
//! links or disks of the majority are slow, the backlog must stay in the queue, where clients take
//! turns. So the window is what the majority takes in a little more than the time of a lone batch.
//!
//! Source: this is congestion control by delay, as in TCP Vegas (Brakmo and Peterson, 1995).

use std::collections::VecDeque;

use loglog_proto::Offset;
use loglog_proto::limits::BATCH_BYTES;

/// The smallest window. Some thousand small appends fit, so they never wait for it.
const BYTES_MIN: u64 = 256 << 10;
/// How much longer than a lone batch any batch may take. Syncs vary by less than this.
const DELAY_MS: u64 = 50;
/// A larger lone batch takes long by its own bytes, which says nothing about the distance.
const LONE_BYTES_MAX: u64 = BATCH_BYTES as u64 + (4 << 10);
/// After so long a lone batch is measured again: the last one may have met a stall.
const LONE_VALID_MS: u64 = 10_000;
/// No batch follows so many small ones while the first is late. Followers copy only a few batches
/// in a round trip, however small these are.
const LATE_BATCHES_MAX: usize = 16;

/// The window of one term. Times are of a steady clock.
#[derive(Debug)]
pub(super) struct Window {
    bytes: u64,
    /// How long the last lone batch took, and when it was committed. Batches behind it would delay
    /// it, too: followers copy and sync several at once.
    lone_ms: u64,
    lone_at_ms: u64,
    /// Whether the next batch is to be a lone one.
    is_measuring: bool,
    batches: VecDeque<Uncommitted>,
}

#[derive(Debug)]
struct Uncommitted {
    end: Offset,
    /// Its own bytes and those of all uncommitted batches before it, when it was proposed.
    behind_bytes: u64,
    bytes: u64,
    at_ms: u64,
}

impl Window {
    pub(super) const fn new() -> Self {
        let batches = VecDeque::new();
        Self { bytes: BYTES_MIN, lone_ms: 0, lone_at_ms: 0, is_measuring: false, batches }
    }

    fn uncommitted(&self) -> u64 {
        let (Some(first), Some(last)) = (self.batches.front(), self.batches.back()) else {
            return 0;
        };
        (last.end - first.end).get() + first.bytes
    }

    /// Whether one more batch may be proposed, of any size.
    pub(super) fn is_open(&self, now_ms: u64) -> bool {
        let Some(first) = self.batches.front() else { return true };
        let is_jammed = self.batches.len() >= LATE_BATCHES_MAX
            && self.uncommitted() / BYTES_MIN < self.batches.len() as u64
            && now_ms.saturating_sub(first.at_ms) > self.allowed_ms();
        !self.is_measuring && !is_jammed && self.uncommitted() < self.bytes
    }

    /// A batch that takes longer is late.
    const fn allowed_ms(&self) -> u64 {
        self.lone_ms + self.lone_ms / 4 + DELAY_MS
    }

    /// The most bytes of a batch that has several entries.
    pub(super) fn batch_bytes(&self) -> usize {
        let bytes = if self.is_measuring { BYTES_MIN } else { self.bytes };
        usize::try_from(bytes).map_or(BATCH_BYTES, |bytes| bytes.min(BATCH_BYTES))
    }

    pub(super) fn proposed(&mut self, begin: Offset, end: Offset, now_ms: u64) {
        let bytes = (end - begin).get();
        let behind_bytes = self.uncommitted() + bytes;
        self.batches.push_back(Uncommitted { end, behind_bytes, bytes, at_ms: now_ms });
    }

    pub(super) fn committed(&mut self, end: Offset, now_ms: u64) {
        while let Some(batch) = self.batches.pop_front_if(|batch| batch.end <= end) {
            let took_ms = now_ms.saturating_sub(batch.at_ms).max(1);
            let is_lone = batch.behind_bytes == batch.bytes && self.batches.is_empty();
            if is_lone {
                if batch.bytes <= LONE_BYTES_MAX || took_ms < self.lone_ms {
                    self.lone_ms = took_ms;
                }
                (self.lone_at_ms, self.is_measuring) = (now_ms, false);
            }
            let allowed_ms = self.allowed_ms();
            let taken = batch.behind_bytes.saturating_mul(allowed_ms) / took_ms;
            // Only a late batch shrinks the window.
            let is_late = took_ms > allowed_ms;
            self.bytes = taken.max(if is_late { BYTES_MIN } else { self.bytes });
            let is_bulk = batch.behind_bytes >= BYTES_MIN;
            let is_stale = now_ms.saturating_sub(self.lone_at_ms) > LONE_VALID_MS;
            // If even the smallest window is late, the majority may be further away now.
            let is_too_small = is_bulk && is_late && self.bytes == BYTES_MIN;
            self.is_measuring |= !is_lone && (is_too_small || (is_stale && (is_bulk || is_late)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    /// A leader that always has more to propose, and a link that sends one batch after the other.
    struct Bulk {
        window: Window,
        now_ms: u64,
        end: u64,
        link_free_ms: u64,
        /// The end of each batch, when it was proposed, and when it will be committed.
        sent: VecDeque<[u64; 3]>,
        commits_together: bool,
    }

    impl Bulk {
        fn new() -> Self {
            let (window, sent) = (Window::new(), VecDeque::new());
            Self { window, now_ms: 0, end: 0, link_free_ms: 0, sent, commits_together: false }
        }

        fn propose(&mut self, bytes: u64, bytes_per_ms: u64, round_trip_ms: u64) {
            let begin = Offset::new(self.end);
            self.end += bytes;
            self.window.proposed(begin, Offset::new(self.end), self.now_ms);
            self.link_free_ms = self.link_free_ms.max(self.now_ms) + bytes / bytes_per_ms;
            let committed_ms = self.link_free_ms + round_trip_ms;
            self.sent.push_back([self.end, self.now_ms, committed_ms]);
            if self.commits_together {
                self.sent.iter_mut().for_each(|batch| batch[2] = committed_ms);
            }
        }

        /// Runs for 30 s. Returns how full the link was in percent, and how long the last batch
        /// took.
        fn run(&mut self, entry: u64, bytes_per_ms: u64, round_trip_ms: u64) -> (u64, u64) {
            let (began_ms, began, mut took_ms) = (self.now_ms, self.end, 0);
            while self.now_ms < began_ms + 30_000 {
                while self.window.is_open(self.now_ms) {
                    let bytes = entry.max(self.window.batch_bytes() as u64);
                    self.propose(bytes, bytes_per_ms, round_trip_ms);
                }
                self.now_ms = self.sent[0][2];
                while let Some([end, at_ms, _]) = self.sent.pop_front_if(|it| it[2] <= self.now_ms)
                {
                    took_ms = self.now_ms - at_ms;
                    self.window.committed(Offset::new(end), self.now_ms);
                }
            }
            (100 * (self.end - began) / bytes_per_ms / (self.now_ms - began_ms), took_ms)
        }
    }

    #[test]
    fn the_link_is_kept_busy_and_little_waits_in_it() {
        for bytes_per_ms in [1_250, 12_500, 125_000] {
            for round_trip_ms in [1, 30, 300] {
                for entry in [100, MIB] {
                    let (percent, took_ms) = Bulk::new().run(entry, bytes_per_ms, round_trip_ms);
                    let case = format!("{bytes_per_ms} B/ms, {round_trip_ms} ms, {entry} B");
                    assert!(percent >= 80, "{case}: {percent} %");
                    let bound_ms = 3 * MIB / bytes_per_ms + 2 * round_trip_ms + 2 * DELAY_MS;
                    assert!(took_ms <= bound_ms, "{case}: {took_ms} ms");
                }
            }
        }
    }

    #[test]
    fn it_follows_a_majority_that_becomes_far_or_slow() {
        let mut bulk = Bulk::new();
        bulk.run(100, 125_000, 1);
        assert!(bulk.run(100, 125_000, 300).0 >= 70);
        assert!(bulk.run(100, 12_500, 1).1 <= 300);
    }

    #[test]
    fn batches_that_are_committed_together_do_not_widen_it() {
        let (percent, took_ms) = Bulk { commits_together: true, ..Bulk::new() }.run(100, 12_500, 1);
        assert!(percent >= 90 && took_ms <= 300, "{percent} %, {took_ms} ms");
    }

    /// Regression: an append of 2,100 bytes every 2 ms made all wait 14 round trips.
    #[test]
    fn many_small_batches_close_it_once_the_first_is_late() {
        let mut bulk = Bulk::new();
        (1..LATE_BATCHES_MAX).for_each(|_| bulk.propose(2100, 125_000, 50));
        assert!(bulk.window.is_open(1000));
        bulk.propose(2100, 125_000, 50);
        assert!(bulk.window.is_open(DELAY_MS) && !bulk.window.is_open(DELAY_MS + 1));
    }

    #[test]
    fn a_stall_or_a_large_entry_does_not_widen_it_for_good() {
        for (bytes, stall_ms) in [(MIB, 3000), (16 * MIB, 0)] {
            let mut bulk = Bulk::new();
            bulk.propose(bytes, 12_500, stall_ms);
            assert!(bulk.run(MIB, 12_500, 1).1 <= 300);
        }
    }
}
