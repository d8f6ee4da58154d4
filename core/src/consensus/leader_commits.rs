//! What the leader has said of its commits lately. A follower judges by it how far it lags.

use std::collections::VecDeque;

use loglog_proto::Index;

/// A node is far behind if it lacks what was committed this long ago. An upload waits three times
/// as long for its append, so it would soon expire unused there.
const FAR_BEHIND_MS: u64 = 10_000;
/// More than the leader tells in that time at the shortest tick.
const TOLD_MAX: usize = 128;

/// Indexes and the steady time at which each was told, the oldest first.
#[derive(Debug, Default)]
pub(super) struct LeaderCommits(VecDeque<(Index, u64)>);

impl LeaderCommits {
    pub(super) fn note(&mut self, committed: Index, steady_ms: u64) {
        self.0.push_back((committed, steady_ms));
        let is_old = |(_, at): &(Index, u64)| at + FAR_BEHIND_MS <= steady_ms;
        while self.0.len() > TOLD_MAX || self.0.get(1).is_some_and(is_old) {
            self.0.pop_front();
        }
    }

    /// What it told the time before the last.
    pub(super) fn previous(&self) -> Index {
        self.0.iter().nth_back(1).map_or(Index::ZERO, |(index, _)| *index)
    }

    /// A node that has committed less than this is far behind.
    pub(super) fn overdue(&self) -> Index {
        match (self.0.front(), self.0.back()) {
            (Some((index, then)), Some((_, now))) if then + FAR_BEHIND_MS <= *now => *index,
            _ => Index::ZERO,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_is_overdue_after_ten_seconds_however_often_the_leader_tells() {
        for every_ms in [100, 1000, 5000] {
            let mut told = LeaderCommits::default();
            for now in (1000..=61_000).step_by(every_ms) {
                told.note(Index::new(now), now);
                let overdue = if now < 11_000 { 0 } else { now - 10_000 };
                assert_eq!(told.overdue().get(), overdue, "every {every_ms} ms");
            }
            assert_eq!(told.previous().get(), 61_000 - every_ms as u64);
        }
    }
}
