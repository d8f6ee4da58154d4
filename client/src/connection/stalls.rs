//! Spaces out a client's attempts to connect to an address whose handshakes do not finish.
//!
//! Many clients behind one thin line all connect when the leader changes. If each repeats its
//! handshakes at a fixed pace, they fill the line, and none finishes. An attempt counts as stalled
//! from the moment that it is accepted, unless it then ends quickly. So attempts that still run
//! count, and so do slow successes. Attempts that reach no machine cost little, and cause no pause.
//! A slow TCP connect alone is no stall, because every outage causes one.

use std::collections::BTreeMap;
use std::time::Duration;

use rand::Rng;
use tokio::time::Instant;

/// The pause after the second stall, a little longer than an attempt. The first causes none: on a
/// healthy line, too, attempts overlap.
const PAUSE_MIN: Duration = Duration::from_secs(8);
/// Each further stall multiplies the pause by this, so that it reaches its limit within a minute.
const PAUSE_GROWTH: u32 = 3;
/// At this pace, 1,000 clients can repeat TLS handshakes over 1 Mbit/s.
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// A pause grows to at most this multiple of the time that TCP took to connect. A quick connection
/// shows that the line is free and the node hangs, so the client is back soon after the node.
const PAUSE_PER_CONNECT_MAX: u32 = 50;
/// A handshake that takes more round trips has lost packets. TLS and the hello take one each.
const HANDSHAKE_ROUND_TRIPS_MAX: u32 = 3;
/// Extra time for a handshake's cryptography. It is less than TCP takes to resend a packet.
const HANDSHAKE_WORK: Duration = Duration::from_millis(150);
/// A shorter handshake is no stall, whatever its round trips: a proxy or a busy node may delay it.
/// Several lost packets in a row take longer.
const STALL_MIN: Duration = Duration::from_secs(1);
/// An older stall says nothing about the line.
const STALL_LIFETIME: Duration = Duration::from_secs(60);

/// The addresses whose last accepted attempt has stalled.
#[derive(Debug, Default)]
pub(crate) struct Stalls {
    by_address: BTreeMap<String, Stall>,
    /// The leader's address, according to the last node that named one.
    leader: Option<String>,
}

#[derive(Debug)]
struct Stall {
    last_accepted: Instant,
    pause: Duration,
    /// The pause before the last attempt was accepted.
    pause_before: Duration,
    next_attempt: Instant,
}

impl Stall {
    fn begin_pause(&mut self, now: Instant, rng: &mut impl Rng) {
        self.next_attempt = now + self.pause.mul_f64(rng.random_range(0.5..=1.5));
    }
}

impl Stalls {
    /// Lets an attempt begin.
    ///
    /// # Errors
    /// Returns the remaining time if the address is paused.
    pub(super) fn admit(
        &mut self,
        address: &str,
        now: Instant,
        rng: &mut impl Rng,
    ) -> Result<(), Duration> {
        self.by_address.retain(|_, stall| now < stall.last_accepted + STALL_LIFETIME);
        if let Some(until) = self.yields_to_leader_until(address) {
            return Err(until - now);
        }
        match self.by_address.get_mut(address) {
            Some(stall) if now < stall.next_attempt => return Err(stall.next_attempt - now),
            Some(stall) => stall.begin_pause(now, rng),
            None => {}
        }
        Ok(())
    }

    /// If handshakes stall with the leader and with this address, the line is full. Attempts at
    /// other nodes would only triple the load, so this one waits until a stall is forgotten.
    fn yields_to_leader_until(&self, address: &str) -> Option<Instant> {
        let leader = self.leader.as_deref().filter(|leader| *leader != address)?;
        let paused = |address| self.by_address.get(address).filter(|it| it.pause >= PAUSE_MIN);
        Some(paused(leader)?.last_accepted.min(paused(address)?.last_accepted) + STALL_LIFETIME)
    }

    pub(crate) fn note_leader(&mut self, address: &str) {
        self.leader = Some(address.to_owned());
    }

    /// TCP has connected an attempt, which took `connect`.
    pub(super) fn note_accepted(
        &mut self,
        address: &str,
        connect: Duration,
        now: Instant,
        rng: &mut impl Rng,
    ) {
        let Some(stall) = self.by_address.get_mut(address) else {
            let first = Stall {
                last_accepted: now,
                pause: Duration::ZERO,
                pause_before: Duration::ZERO,
                next_attempt: now,
            };
            self.by_address.insert(address.to_owned(), first);
            return;
        };
        // After an outage, all attempts that waited are accepted together. They count as one.
        if now < stall.last_accepted + connect {
            return;
        }
        stall.pause_before = stall.pause;
        let grown = (PAUSE_GROWTH * stall.pause).clamp(PAUSE_MIN, PAUSE_MAX);
        stall.pause = grown.min(PAUSE_PER_CONNECT_MAX * connect).max(stall.pause);
        stall.last_accepted = now;
        stall.begin_pause(now, rng);
    }

    /// An attempt has succeeded or failed. `took` counts from when TCP connected. `round_trip` is
    /// the shortest that the attempt has measured.
    pub(super) fn note_ended(&mut self, address: &str, took: Duration, round_trip: Duration) {
        if took <= HANDSHAKE_WORK + HANDSHAKE_ROUND_TRIPS_MAX * round_trip {
            self.forget(address);
        } else if took < STALL_MIN
            && let Some(stall) = self.by_address.get_mut(address)
        {
            // It does not show that the line is free, so earlier stalls still count.
            stall.pause = stall.pause_before;
            stall.next_attempt = stall.last_accepted;
        }
    }

    /// Ends the pause, as when nothing listens at the address any more.
    pub(super) fn forget(&mut self, address: &str) {
        self.by_address.remove(address);
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;
    use rand::rngs::SmallRng;

    use super::*;

    /// Tries twice a second for five minutes, without success. Returns how many attempts began.
    fn attempts(stalls: &mut Stalls, connect: Option<Duration>) -> usize {
        let (start, rng) = (Instant::now(), &mut SmallRng::seed_from_u64(1));
        let mut attempt = |now: &Instant| {
            let is_admitted = stalls.admit("a:1", *now, rng).is_ok();
            if is_admitted && let Some(connect) = connect {
                stalls.note_accepted("a:1", connect, *now + connect, rng);
            }
            is_admitted
        };
        (0..600).map(|step| start + Duration::from_millis(500) * step).filter(&mut attempt).count()
    }

    /// Regression: 400 clients behind 1 Mbit/s never got back after a change of leader.
    #[test]
    fn only_stalls_on_a_slow_line_make_attempts_rare() {
        let attempts = |connect| attempts(&mut Stalls::default(), connect);
        assert!((8..=18).contains(&attempts(Some(Duration::from_secs(1)))));
        assert_eq!(attempts(Some(Duration::from_millis(1))), 600, "a near node hangs");
        assert_eq!(attempts(None), 600, "the line is down");
    }

    #[test]
    fn stalled_addresses_yield_to_a_stalled_leader_but_not_for_ever() {
        let (mut stalls, began, rng) = (Stalls::default(), Instant::now(), &mut rand::rng());
        stalls.note_leader("leader:1");
        for address in ["leader:1", "a:1"] {
            stalls.note_accepted(address, STALL_MIN, began, rng);
            stalls.note_accepted(address, STALL_MIN, began + STALL_MIN, rng);
        }
        let later = began + PAUSE_MAX;
        assert!(stalls.admit("a:1", later, rng).is_err());
        assert!(stalls.admit("b:1", later, rng).is_ok(), "a:1 may be a hung leader's other name");
        assert!(stalls.admit("leader:1", later, rng).is_ok());
        stalls.note_accepted("leader:1", STALL_MIN, later, rng);
        assert!(stalls.admit("a:1", began + STALL_MIN + STALL_LIFETIME, rng).is_ok());
    }

    /// Regression: an outage of 4 s kept near clients out for up to 45 s.
    #[test]
    fn attempts_that_waited_for_an_outage_cause_no_pause() {
        let (mut stalls, now, rng) = (Stalls::default(), Instant::now(), &mut rand::rng());
        for waited in 1..=4 {
            stalls.note_accepted("a:1", Duration::from_secs(waited), now, rng);
        }
        assert!(stalls.admit("a:1", now, rng).is_ok());
    }

    #[test]
    fn handshakes_with_a_node_far_behind_a_proxy_cause_no_pause() {
        let (mut stalls, now, rng) = (Stalls::default(), Instant::now(), &mut rand::rng());
        let connect = Duration::from_millis(20);
        for now in (0..10).map(|step| now + 21 * connect * step) {
            assert!(stalls.admit("a:1", now, rng).is_ok());
            stalls.note_accepted("a:1", connect, now + connect, rng);
            stalls.note_ended("a:1", 20 * connect, connect);
        }
    }

    #[test]
    fn a_pause_is_for_one_address_and_ends_with_a_handshake_without_losses() {
        let (mut stalls, now, rng) = (Stalls::default(), Instant::now(), &mut rand::rng());
        let round_trip = Duration::from_millis(600);
        stalls.note_accepted("a:1", round_trip, now, rng);
        let now = now + round_trip;
        stalls.note_accepted("a:1", round_trip, now, rng);
        for (round_trips, is_admitted) in [(4, false), (2, true)] {
            assert!(stalls.admit("b:1", now, rng).is_ok());
            stalls.note_ended("a:1", round_trips * round_trip, round_trip);
            assert_eq!(stalls.admit("a:1", now, rng).is_ok(), is_admitted);
        }
    }
}
