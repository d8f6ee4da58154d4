//! Clocks: what time it is for the log, and which member's wall clock is wrong.
//!
//! Keeps:  the time is right if most members' clocks are, also while wrong ones are being set. So
//!         each clock is kept as its distance from a clock of this node that nobody sets.

use std::time::Duration;

use loglog_proto::NodeId;

/// From how many seconds on a clock is wrong. Between nodes that use NTP it is far below one.
const WRONG_FROM_S: u64 = 60;

/// Now, by both clocks of a node, in milliseconds.
#[derive(Clone, Copy, Debug, Default)]
pub struct Moment {
    /// Its wall clock, since 1970. It may be wrong, and be set at any time.
    pub unix_ms: u64,
    /// A clock that nobody sets, since any moment.
    pub steady_ms: u64,
}

impl Moment {
    /// How far a wall clock that says `unix_ms` is ahead of the steady one.
    pub(super) const fn ahead_ms(self, unix_ms: u64) -> i64 {
        unix_ms.wrapping_sub(self.steady_ms).cast_signed()
    }
}

/// What time it is by the clocks of this node and others.
#[derive(Debug, Default)]
pub(super) struct Clocks {
    pub(super) now: Moment,
    /// The lower and the upper median when most clocks were known last and these two agreed, as
    /// their distances from the steady clock. One clock of this cluster lies between them.
    medians: Option<(i64, i64)>,
    pub(super) wrong: Option<WrongClock>,
}

impl Clocks {
    pub(super) const fn own_ahead_ms(&self) -> i64 {
        self.now.ahead_ms(self.now.unix_ms)
    }

    /// Uses this node's clock as the cluster's time. Only a sole member may do so.
    pub(super) const fn follow_own(&mut self) {
        self.medians = Some((self.own_ahead_ms(), self.own_ahead_ms()));
    }

    /// `clocks` has the distance of each known clock, including this node's. They set the
    /// time only if `has_most_voters`, so a joining node never relies on its own clock alone.
    pub(super) fn compare(&mut self, mut clocks: Vec<(i64, NodeId)>, has_most_voters: bool) {
        clocks.sort_unstable();
        let (lower, upper) = (clocks[(clocks.len() - 1) / 2].0, clocks[clocks.len() / 2].0);
        let agree = upper.saturating_sub(lower) < WRONG_FROM_S.cast_signed() * 1000;
        if has_most_voters && agree {
            self.medians = Some((lower, upper));
        }
        self.wrong = wrong_clock(clocks, self.wrong);
    }

    /// What time it is since 1970: by this node's clock, unless most others say that it is wrong.
    /// `None` until the clocks of most voters were known once, and agreed.
    pub(super) fn time(&self) -> Option<Duration> {
        let (lower, upper) = self.medians?;
        let ahead_ms = self.own_ahead_ms().clamp(lower, upper);
        Some(Duration::from_millis(self.now.steady_ms.saturating_add_signed(ahead_ms)))
    }
}

/// A member whose clock differs from those of the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WrongClock {
    pub node: NodeId,
    /// How many seconds it is ahead, or behind if negative.
    pub ahead_s: i64,
}

/// The clock that is furthest from the median, if it is wrong. `clocks` has the milliseconds by
/// which each is ahead of any one clock, in order, and `known` is what was found before.
fn wrong_clock(clocks: Vec<(i64, NodeId)>, known: Option<WrongClock>) -> Option<WrongClock> {
    let median = clocks.get(clocks.len() / 2)?.0;
    let from_median = clocks.into_iter().map(|(ahead_ms, node)| {
        let ahead_s = ahead_ms.saturating_sub(median).saturating_add(500).div_euclid(1000);
        WrongClock { node, ahead_s }
    });
    let furthest = from_median.max_by_key(|clock| clock.ahead_s.unsigned_abs())?;
    // Measured again, the same difference may be a second more or less.
    let is_known = |known: &WrongClock| {
        known.node == furthest.node && known.ahead_s.abs_diff(furthest.ahead_s) <= 2
    };
    let wrong = (furthest.ahead_s.unsigned_abs() >= WRONG_FROM_S).then_some(furthest);
    known.filter(is_known).or(wrong)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clock_that_differs_from_most_is_wrong() {
        let node = |id| NodeId::new(id).unwrap();
        let wrong = |ahead_ms: &[i64], known| {
            let mut clocks: Vec<_> = ahead_ms.iter().copied().zip((1..).map(node)).collect();
            clocks.sort_unstable();
            wrong_clock(clocks, known).map(|it| (it.node.get(), it.ahead_s))
        };
        assert_eq!(wrong(&[0, 59_400, -300], None), None);
        assert_eq!(wrong(&[0, 3_600_400, -300], None), Some((2, 3600)));
        assert_eq!(wrong(&[0, 3_600_400, 3_600_000], None), Some((1, -3600)), "seen from there");
        assert_eq!(wrong(&[0, 90_000], None), Some((1, -90)), "one of two");
        assert_eq!(wrong(&[0, i64::MIN, i64::MAX], None).unwrap().0, 2);
        let known = Some(WrongClock { node: node(2), ahead_s: 3600 });
        assert_eq!(wrong(&[0, 3_601_600, 0], known), Some((2, 3600)), "the same still");
        assert_eq!(wrong(&[0, 0, 0], known), None);
    }

    /// What time it is for a node that compared its clock with others' and has set it since. All
    /// are the milliseconds by which a clock is ahead of the right time.
    fn time(own_ms: i64, others_ms: &[i64], voters: usize, set_to_ms: i64) -> Option<i64> {
        const RIGHT_MS: u64 = 9_000_000_000;
        let moment = |ahead_ms, steady_ms: u64| Moment {
            unix_ms: (RIGHT_MS + steady_ms).saturating_add_signed(ahead_ms),
            steady_ms,
        };
        let mut clocks = Clocks { now: moment(own_ms, 10_000), ..Clocks::default() };
        let others = others_ms.iter().map(|it| clocks.now.ahead_ms(moment(*it, 10_000).unix_ms));
        let all = others.chain([clocks.own_ahead_ms()]).zip((1..).filter_map(NodeId::new));
        clocks.compare(all.collect(), others_ms.len() + 1 > voters / 2);
        clocks.now = moment(set_to_ms, 70_000);
        let time = clocks.time()?.as_millis().cast_signed();
        i64::try_from(time - i128::from(RIGHT_MS + 70_000)).ok()
    }

    /// Regression: a clock that was behind labelled new entries as old, and a trim by age took
    /// them. One that was ahead for a moment stopped such trims for as long as it had been ahead.
    #[test]
    fn one_wrong_clock_of_three_is_not_the_logs_time_before_and_after_it_is_set() {
        const DAY: i64 = 86_400_000;
        for wrong in [-400 * DAY, -DAY, DAY, 400 * DAY] {
            for set_to in [wrong, 0, -wrong] {
                assert_eq!(time(wrong, &[0, 0], 3, set_to), Some(0), "ours: {wrong}, {set_to}");
                assert_eq!(time(0, &[wrong, 0], 3, set_to), Some(0), "another: {wrong}, {set_to}");
            }
            assert_eq!(time(wrong, &[], 3, wrong), None, "nobody else is heard yet");
            assert_eq!(time(wrong, &[0], 3, wrong), None, "either may be right");
        }
        assert_eq!(time(200, &[0, 500, 900], 4, 300), Some(300), "ours is as good as others'");
    }
}
