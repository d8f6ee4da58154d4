//! What the leader has said of its commits lately. A follower judges by it how far it lags.

use std::collections::VecDeque;

use loglog_proto::Index;

/// A node that lacks what was committed this long ago is not ready.
const READY_LAG_MAX_MS: u64 = 10_000;
/// A node that lags by more than this refuses uploads. On a full link they come too late, the node
/// fetches the same bytes, and the link stays full.
const REFUSE_FROM_MS: u64 = 3000;
/// It refuses them until it lags by at most this.
const REFUSE_UNTIL_MS: u64 = 1000;
/// More than the leader tells in ten seconds at the shortest tick.
const TOLD_MAX: usize = 128;

#[derive(Debug, Default)]
pub(super) struct LeaderCommits {
    /// Indexes and the steady time at which each was told, the oldest first.
    told: VecDeque<(Index, u64)>,
    is_refusing: bool,
}

impl LeaderCommits {
    /// The leader has committed up to `leaders`, and this node up to `own`.
    pub(super) fn note(&mut self, leaders: Index, own: Index, steady_ms: u64) {
        self.told.push_back((leaders, steady_ms));
        let is_old = |(_, at): &(Index, u64)| at + READY_LAG_MAX_MS <= steady_ms;
        while self.told.len() > TOLD_MAX || self.told.get(1).is_some_and(is_old) {
            self.told.pop_front();
        }
        self.is_refusing = self.refuses_uploads(own) || self.lags(own, REFUSE_FROM_MS);
    }

    /// What it told the time before the last.
    pub(super) fn previous(&self) -> Index {
        self.told.iter().nth_back(1).map_or(Index::ZERO, |(index, _)| *index)
    }

    pub(super) fn lags_too_long(&self, own: Index) -> bool {
        self.lags(own, READY_LAG_MAX_MS)
    }

    pub(super) fn refuses_uploads(&self, own: Index) -> bool {
        self.is_refusing && self.lags(own, REFUSE_UNTIL_MS)
    }

    /// Whether `own` lacks an index that the leader told at least `ms` before its latest message.
    fn lags(&self, own: Index, ms: u64) -> bool {
        let Some((_, now)) = self.told.back() else { return false };
        self.told.iter().rfind(|(_, at)| at + ms <= *now).is_some_and(|(index, _)| *index > own)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_lags_too_long_after_ten_seconds_however_often_the_leader_tells() {
        for every_ms in [100, 1000, 5000] {
            let mut commits = LeaderCommits::default();
            for now in (1000..=61_000).step_by(every_ms) {
                commits.note(Index::new(now), Index::ZERO, now);
                assert_eq!(commits.lags_too_long(Index::ZERO), now >= 11_000, "{every_ms} ms");
            }
            let lags_too_long = [50_999, 51_000].map(|it| commits.lags_too_long(Index::new(it)));
            assert_eq!(lags_too_long, [true, false]);
            assert_eq!(commits.previous().get(), 61_000 - every_ms as u64);
        }
    }

    /// With one threshold, a node stayed just below it for ever.
    #[test]
    fn uploads_are_refused_above_three_seconds_of_lag_until_the_node_has_caught_up() {
        let mut commits = LeaderCommits::default();
        let lags_in_seconds = [0, 1, 2, 3, 4, 3, 2, 1, 2, 3];
        let refusals = lags_in_seconds.into_iter().zip(10..).map(|(lag, second)| {
            let own = Index::new(second - lag);
            commits.note(Index::new(second), own, second * 1000);
            u8::from(commits.refuses_uploads(own))
        });
        assert_eq!(refusals.collect::<Vec<_>>(), [0, 0, 0, 0, 1, 1, 1, 0, 0, 0]);
    }
}
