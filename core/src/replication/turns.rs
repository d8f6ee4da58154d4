//! Turns: which of two peers is sent a large batch first.
//!
//! Peers that miss the payloads of the same batch ask for it at the same time, over a link that is
//! often the same. Sent to all at once, it reaches each of them late, and commits late. So the one
//! that will have it first is served, and the others ask again.

use std::collections::HashMap;
use std::time::Duration;

use loglog_proto::{LogId, RaftId};

/// A peer that asked for no further part for so long is not waited for.
const SILENCE_MAX: Duration = Duration::from_secs(1);
/// How often those that wait are sent a part all the same: only so is it known how fast
/// their links are.
const TRIED_EVERY: Duration = Duration::from_secs(2);

/// Who is sent what. Times count from any moment that stays the same.
#[derive(Debug, Default)]
pub struct Turns {
    first: Option<Sending>,
    /// When each of the others was sent something last.
    tried: HashMap<RaftId, Duration>,
}

#[derive(Clone, Copy, Debug)]
struct Sending {
    peer: RaftId,
    batch: LogId,
    /// Parts that are left to send after this one.
    left: u64,
    at: Duration,
}

impl Turns {
    /// Whether `peer` is sent a part of `batch` now. `rest` bytes are missing behind that part, and
    /// it asks for `window` bytes at a time.
    pub fn is_next(
        &mut self,
        peer: RaftId,
        batch: LogId,
        (rest, window): (u64, u64),
        now: Duration,
    ) -> bool {
        let turn = Sending { peer, batch, left: rest.div_ceil(window.max(1)), at: now };
        let first = self
            .first
            .filter(|first| first.batch == batch && now.saturating_sub(first.at) < SILENCE_MAX);
        // Another takes over only if it is much faster: windows vary, and taking turns would delay
        // both.
        if first.is_none_or(|first| first.peer == peer || turn.left < first.left / 2) {
            self.first = Some(turn).filter(|turn| turn.left > 0);
            return true;
        }
        let is_due =
            self.tried.get(&peer).is_none_or(|tried| now.saturating_sub(*tried) >= TRIED_EVERY);
        if is_due {
            self.tried.insert(peer, now);
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use loglog_proto::{Incarnation, Index, NodeId, Term};

    use super::*;

    const MB: u64 = 1_000_000;

    fn peer(node: u32) -> RaftId {
        RaftId::new(NodeId::new(node).unwrap(), Incarnation::new(1).unwrap())
    }

    fn batch(index: u64) -> LogId {
        LogId { term: Term::new(1), index: Index::new(index) }
    }

    /// Two peers get a batch of 16 MB over one link of 1 MB/s, each in parts of so many bytes.
    /// Returns when each has it, in seconds.
    fn race(windows: [u64; 2]) -> [u64; 2] {
        let peers = [peer(2), peer(3)];
        let (mut turns, mut now) = (Turns::default(), Duration::ZERO);
        let (mut rest, mut done) = ([16 * MB; 2], [0; 2]);
        while rest != [0; 2] {
            let before = now;
            for (at, window) in windows.into_iter().enumerate() {
                let behind = rest[at].saturating_sub(window);
                if rest[at] > 0 && turns.is_next(peers[at], batch(9), (behind, window), now) {
                    now += Duration::from_micros(rest[at] - behind);
                    (rest[at], done[at]) = (behind, now.as_secs());
                }
            }
            if now == before {
                // Who was not served asks again.
                now += Duration::from_millis(100);
            }
        }
        done
    }

    #[test]
    fn one_peer_has_a_batch_in_little_more_than_its_bytes_take() {
        let [first, second] = race([MB / 4, MB / 4]);
        assert!(first <= 19 && (31..33).contains(&second), "{first} s, {second} s");
        let [slow, fast] = race([MB / 64, MB / 4]);
        assert!(fast <= 19 && (31..33).contains(&slow), "{fast} s, {slow} s");
    }

    #[test]
    fn nobody_waits_for_a_peer_that_is_gone_or_for_another_batch() {
        let mut turns = Turns::default();
        let ms = Duration::from_millis;
        let mut is_next =
            |node, of, rest, after| turns.is_next(peer(node), batch(of), (rest, 1), after);
        assert!(
            is_next(2, 9, 100, ms(0)) && is_next(3, 9, 100, ms(0)),
            "everybody's first part goes at once"
        );
        assert!(!is_next(3, 9, 99, ms(10)));
        assert!(is_next(3, 8, 99, ms(20)), "another batch");
        assert!(is_next(2, 9, 99, ms(30)));
        assert!(!is_next(3, 9, 99, ms(1020)) && is_next(3, 9, 99, ms(1030)), "silent for a second");
        assert!(is_next(2, 9, 98, ms(1040)) && !is_next(2, 9, 97, ms(1045)), "this one waits now");
        assert!(is_next(3, 9, 0, ms(1050)) && is_next(2, 9, 97, ms(1060)), "the other has it");
    }
}
