//! Chooses which connections give up their memory when all together hold too much.

use std::collections::{BTreeMap, BinaryHeap};

/// Bytes count as moving if a quarter of them has passed lately. A connection that speeds up holds
/// more than has passed, and packets take more memory than they have bytes.
const MOVING_FACTOR: usize = 4;

/// What one connection holds, by the measurements so far.
#[derive(Clone, Copy, Debug, Default)]
pub struct Backlog {
    /// The last measurement.
    held: usize,
    /// The smaller of the last two, so that a short burst is spared.
    lasting: usize,
    /// All bytes that had passed by then.
    passed: u64,
    /// Those of the last few measurements.
    passed_lately: usize,
}

impl Backlog {
    /// The connection now holds `held` bytes, and `passed` bytes have passed since it was opened.
    pub fn note(&mut self, held: usize, passed: u64) {
        let new = usize::try_from(passed.saturating_sub(self.passed)).unwrap_or(usize::MAX);
        // The limit lets a connection that stops count as stuck within ten measurements.
        let passed_lately = (self.passed_lately / 4 * 3).saturating_add(new).min(2 * held);
        *self = Self { held, lasting: self.held.min(held), passed, passed_lately };
    }

    /// The bytes that count.
    #[must_use]
    pub const fn bytes(&self) -> usize {
        self.lasting
    }

    fn stuck_bytes(&self) -> usize {
        self.lasting.saturating_sub(self.passed_lately.saturating_mul(MOVING_FACTOR))
    }
}

/// The positions of the backlogs, each with its owner, without which the rest has at most `limit`
/// bytes. Each is the worst of the owner that is worst at that point: by its bytes that do not
/// move, and then by all.
#[must_use]
pub fn worst_beyond(backlogs: &[(u64, Backlog)], limit: usize) -> Vec<usize> {
    let mut total: usize = backlogs.iter().map(|(_, it)| it.bytes()).sum();
    if total <= limit {
        return Vec::new();
    }
    let mut by_owner = BTreeMap::<u64, BinaryHeap<(Weight, usize)>>::new();
    for (at, (owner, backlog)) in backlogs.iter().enumerate() {
        let weight = Weight { stuck: backlog.stuck_bytes(), bytes: backlog.bytes() };
        by_owner.entry(*owner).or_default().push((weight, at));
    }
    let sum = |own: &BinaryHeap<(Weight, usize)>| Weight {
        stuck: own.iter().map(|(it, _)| it.stuck).sum(),
        bytes: own.iter().map(|(it, _)| it.bytes).sum(),
    };
    let mut owners: BinaryHeap<_> = by_owner.iter().map(|(id, own)| (sum(own), *id)).collect();
    let mut chosen = Vec::new();
    while total > limit
        && let Some((Weight { stuck, bytes }, owner)) = owners.pop()
    {
        if let Some((worst, at)) = by_owner.get_mut(&owner).and_then(BinaryHeap::pop) {
            total -= worst.bytes;
            chosen.push(at);
            owners.push((Weight { stuck: stuck - worst.stuck, bytes: bytes - worst.bytes }, owner));
        }
    }
    chosen
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Weight {
    stuck: usize,
    bytes: usize,
}

#[cfg(test)]
mod tests {
    use super::*;

    /// It has held `bytes` for ten measurements, between each two of which `rate` bytes passed.
    fn backlog(bytes: usize, rate: u64) -> Backlog {
        let mut backlog = Backlog::default();
        (0..10).for_each(|step| backlog.note(bytes, 1_000_000 + step * rate));
        backlog
    }

    #[test]
    fn the_owner_that_holds_most_gives_first() {
        let backlogs = [(1, 45), (2, 30), (2, 40), (2, 20), (3, 0)];
        let backlogs = backlogs.map(|(owner, bytes)| (owner, backlog(bytes, 100)));
        assert!(worst_beyond(&backlogs, 135).is_empty());
        assert_eq!(worst_beyond(&backlogs, 134), [2]);
        assert_eq!(worst_beyond(&backlogs, 60), [2, 1, 0]);
        assert_eq!(worst_beyond(&backlogs, 0), [2, 1, 0, 3]);
    }

    /// Found by an adversary: beside thousands of small ones, a distant reader was the largest.
    #[test]
    fn small_backlogs_that_are_stuck_give_way_before_a_large_one_that_moves() {
        for owner in [1, 2] {
            let stuck = (owner, backlog(64_000, 0));
            let backlogs = [(1, backlog(4_000_000, 500_000)), stuck, stuck];
            assert_eq!(worst_beyond(&backlogs, 4_000_000), [2, 1]);
        }
    }
}
