//! The favourite source: finds the peer that gives old bytes fastest, by trying each for a while.
//!
//! Any member may be far away or behind a thin link. A node that stayed with it might never catch
//! up, though a fast peer is next to it.

use std::collections::BTreeMap;
use std::time::Duration;

use loglog_proto::RaftId;
use loglog_proto::marks::millis;

/// How long a peer is asked before the choice is made anew. It is several answers on any link.
const TRIAL_TIME: Duration = Duration::from_secs(2);
/// A peer is tried again after so many times as long as its trial took. So a slow one
/// takes a fifteenth of the time, and one that refuses at once is soon asked again.
const REST_FACTOR: u32 = 15;
/// The leader must be this many times faster than another peer, since all appends use its link.
const LEADER_HANDICAP: u64 = 2;

/// What one node has measured of its peers. Times are of a steady clock.
#[derive(Debug, Default)]
pub struct Favourite {
    trial: Option<SourceTrial>,
    rates: BTreeMap<RaftId, Rate>,
}

#[derive(Clone, Copy, Debug)]
struct SourceTrial {
    peer: RaftId,
    since: Duration,
    bytes: u64,
}

#[derive(Clone, Copy, Debug)]
struct Rate {
    bytes_per_second: u64,
    valid_until: Duration,
}

impl Favourite {
    /// A peer has given so many bytes.
    pub fn note(&mut self, peer: RaftId, bytes: u64) {
        if let Some(trial) = self.trial.as_mut().filter(|it| it.peer == peer) {
            trial.bytes += bytes;
        }
    }

    /// A request has failed `now`, after `took`. A long wait earns the peer a long rest.
    pub fn note_failure(&mut self, peer: RaftId, took: Duration, now: Duration) {
        if took > TRIAL_TIME {
            self.trial = None;
            let valid_until = now + took * REST_FACTOR;
            self.rates.insert(peer, Rate { bytes_per_second: 0, valid_until });
        }
    }

    /// The position of the peer to ask `now`. Those without a rate are tried in their order.
    pub fn choose(
        &mut self,
        peers: &[RaftId],
        leader: Option<RaftId>,
        now: Duration,
    ) -> Option<usize> {
        if let Some(trial) = self.trial {
            let position = peers.iter().position(|it| *it == trial.peer);
            if position.is_some() && now < trial.since + TRIAL_TIME {
                return position;
            }
            self.end(trial, now);
        }
        self.rates.retain(|_, rate| now < rate.valid_until);
        let merit = |peer: &RaftId| match self.rates.get(peer) {
            Some(rate) if Some(*peer) == leader => rate.bytes_per_second / LEADER_HANDICAP,
            Some(rate) => rate.bytes_per_second,
            None => u64::MAX,
        };
        // Of equal peers, `max_by_key` takes the last.
        let best = peers.iter().enumerate().rev().max_by_key(|(_, peer)| merit(peer));
        self.trial = best.map(|(_, peer)| SourceTrial { peer: *peer, since: now, bytes: 0 });
        best.map(|(position, _)| position)
    }

    fn end(&mut self, trial: SourceTrial, now: Duration) {
        // The caller may have been idle since the trial's end: that time does not count.
        let took = now.saturating_sub(trial.since).min(TRIAL_TIME);
        let bytes_per_second = trial.bytes * 1000 / millis(took).max(1);
        let valid_until = trial.since + took * REST_FACTOR;
        // A trial that a broken connection has cut short says less than the one before.
        if took == TRIAL_TIME || !self.rates.contains_key(&trial.peer) {
            self.rates.insert(trial.peer, Rate { bytes_per_second, valid_until });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// For how many of 60 seconds each peer is asked. The last one leads.
    fn shares(rates: [u64; 3]) -> [u64; 3] {
        let peers = [1, 2, 3].map(|node| RaftId::from_raw(7 << 32 | node).unwrap());
        let (mut favourite, mut shares) = (Favourite::default(), [0; 3]);
        for second in 0..60 {
            let now = Duration::from_secs(second);
            let chosen = favourite.choose(&peers, Some(peers[2]), now).unwrap();
            favourite.note(peers[chosen], rates[chosen]);
            shares[chosen] += 1;
        }
        shares
    }

    /// Regression: after a blip of the near peer, a whole snapshot came from a far one.
    #[test]
    fn a_peer_that_gave_nothing_rests_the_longer_the_more_time_it_has_cost() {
        let peers = [1, 2].map(|node| RaftId::from_raw(7 << 32 | node).unwrap());
        let asked_again_at = |cost_ms: u64| {
            let mut favourite = Favourite::default();
            assert_eq!(favourite.choose(&peers, None, Duration::ZERO), Some(0));
            let cost = Duration::from_millis(cost_ms);
            favourite.note_failure(peers[0], cost, cost);
            favourite.choose(&peers[1..], None, cost);
            (cost_ms.div_ceil(1000)..200).find(|second| {
                favourite.note(peers[1], 1000);
                favourite.choose(&peers, None, Duration::from_secs(*second)) == Some(0)
            })
        };
        assert_eq!(asked_again_at(10), Some(3));
        assert!(asked_again_at(5000).is_some_and(|second| (80..84).contains(&second)));
    }

    /// Regression: a node copied from a far learner, and its leader was next to it.
    #[test]
    fn the_fastest_peer_is_asked_most_and_the_leader_only_if_it_is_much_faster() {
        assert_eq!(shares([10, 0, 1000]), [4, 4, 52]);
        assert_eq!(shares([10, 1000, 1500]), [4, 52, 4]);
        assert_eq!(shares([1000, 1000, 1000]), [52, 4, 4]);
    }
}
