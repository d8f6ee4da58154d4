//! On a slow disk, lets the clients that were just answered join the next write group.
//!
//! Most clients append again as soon as they have an answer. If the group closed at once, they
//! would miss it by microseconds, and each of their appends would wait for two syncs.

use std::time::Duration;

use loglog_proto::Index;

/// The processor time that node and client need for one append. If all appends together need more
/// than a sync, the disk had better work meanwhile.
const APPEND_TIME: Duration = Duration::from_micros(20);

#[derive(Debug, Default)]
pub(super) struct Gathering {
    wait: Option<Wait>,
    /// Many clients did not come back in time, so nobody is waited for until the next tick.
    is_paused: bool,
}

#[derive(Debug)]
struct Wait {
    commit: Index,
    answered: usize,
    /// The length of the queue once all are back.
    expected: usize,
}

impl Gathering {
    /// `commit` has `answered` so many appends after a `sync`. True if a wait begins.
    pub(super) fn begin(
        &mut self,
        commit: Index,
        answered: usize,
        queued: usize,
        sync: Duration,
    ) -> bool {
        let expected = answered + queued;
        let most = sync.as_micros() / APPEND_TIME.as_micros();
        let pays = !self.is_paused && answered > 0 && (2..=most).contains(&(expected as u128));
        self.wait = pays.then_some(Wait { commit, answered, expected });
        pays
    }

    /// Whether so many queued appends still wait for others.
    pub(super) fn holds(&mut self, queued: usize) -> bool {
        self.wait.take_if(|wait| queued >= wait.expected);
        self.wait.is_some()
    }

    /// Ends the wait that began with `commit`. False if it is over already.
    pub(super) fn time_out(&mut self, commit: Index, queued: usize) -> bool {
        let Some(wait) = self.wait.take_if(|wait| wait.commit == commit) else { return false };
        self.is_paused = wait.expected.saturating_sub(queued) > wait.answered / 4;
        true
    }

    pub(super) fn tick(&mut self) {
        *self = Self::default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SYNC: Duration = Duration::from_millis(2);
    const COMMIT: Index = Index::new(7);

    #[test]
    fn a_group_waits_until_the_answered_clients_are_back() {
        let mut gathering = Gathering::default();
        assert!(gathering.begin(COMMIT, 10, 6, SYNC));
        assert!(!gathering.time_out(COMMIT.previous(), 6));
        assert_eq!([6, 15, 16, 1].map(|it| gathering.holds(it)), [true, true, false, false]);
    }

    #[test]
    fn nobody_waits_for_a_lone_client_or_for_a_crowd() {
        let begins = |answered| Gathering::default().begin(COMMIT, answered, 0, SYNC);
        assert_eq!([1, 2, 100, 101].map(begins), [false, true, true, false]);
    }

    #[test]
    fn clients_that_stay_away_cost_one_wait_in_a_tick() {
        for (back, is_tried_again) in [(7, false), (8, true)] {
            let mut gathering = Gathering::default();
            gathering.begin(COMMIT, 10, 6, SYNC);
            assert!(gathering.time_out(COMMIT, 6 + back) && !gathering.holds(6 + back));
            assert_eq!(gathering.begin(COMMIT.next(), 10, 6, SYNC), is_tried_again);
            gathering.tick();
            assert!(gathering.begin(COMMIT.next(), 10, 6, SYNC));
        }
    }
}
