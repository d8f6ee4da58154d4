//! Bandwidth-delay product: the bytes that must be on their way to fill the link to a peer.
//!
//! With a fixed amount in each round trip, a far node could not keep up with a fast writer.
//!
//! Source: the delivery rate and the shortest round trip, as in BBR (Cardwell et al., 2016).

use std::time::Duration;

/// Limits the memory for answers, here and at the peer. It fills 400 Mbit/s at 250 ms.
const BYTES_MAX: u64 = 15 << 20;
/// A longer round trip was probably measured behind a queue, which more requests would lengthen.
const ROUND_TRIP_MAX: Duration = Duration::from_millis(300);
/// The estimate is so many times the measured product, so that it grows until the link is full.
const GAIN: u128 = 2;
/// Each answer lowers the estimate by at most an eighth. The first of several answers that come
/// together understates the rate.
const DECAY: u64 = 8;

#[derive(Clone, Copy, Debug)]
pub(super) struct BandwidthDelay {
    round_trip: Duration,
    delivered: u64,
    bytes: u64,
}

/// One request and its answer. The times count from the request.
#[derive(Clone, Copy, Debug)]
pub struct RateSample {
    /// What the link had delivered at the time of the request.
    pub before: u64,
    pub bytes: u64,
    pub first_byte: Duration,
    pub last_byte: Duration,
}

impl Default for BandwidthDelay {
    fn default() -> Self {
        Self { round_trip: ROUND_TRIP_MAX, delivered: 0, bytes: 0 }
    }
}

impl BandwidthDelay {
    /// Bytes to ask for beyond those for a near peer.
    pub(super) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Bytes of all answers so far.
    pub(super) const fn delivered(&self) -> u64 {
        self.delivered
    }

    /// A whole answer has arrived.
    pub(super) fn answered(&mut self, answer: RateSample) {
        self.delivered += answer.bytes;
        self.round_trip = self.round_trip.min(answer.first_byte);
        let meanwhile = u128::from(self.delivered - answer.before);
        let measured =
            GAIN * meanwhile * self.round_trip.as_micros() / answer.last_byte.as_micros().max(1);
        let measured = u64::try_from(measured).map_or(BYTES_MAX, |it| it.min(BYTES_MAX));
        self.bytes = measured.max(self.bytes - self.bytes / DECAY);
    }

    /// A connection broke or fell silent before its answer was whole.
    pub(super) const fn broken(&mut self) {
        self.bytes /= 2;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The estimate after 40 requests over this link, one after the other.
    fn estimate(bytes_per_second: u64, round_trip: Duration) -> u64 {
        let mut link = BandwidthDelay::default();
        for _ in 0..40 {
            let (before, bytes) = (link.delivered(), (16 << 10) + link.bytes());
            let last_byte =
                round_trip + Duration::from_micros(bytes * 1_000_000 / bytes_per_second);
            link.answered(RateSample { before, bytes, first_byte: round_trip, last_byte });
        }
        link.bytes()
    }

    #[test]
    fn it_grows_to_what_a_far_link_holds_and_stays_small_on_a_near_one() {
        let far = estimate(12_500_000, Duration::from_millis(200));
        assert!((2_500_000..=5_000_000).contains(&far), "{far}");
        assert!(estimate(125_000, Duration::from_millis(1)) < 1000);
        assert_eq!(estimate(1 << 30, Duration::from_millis(200)), BYTES_MAX);
    }
}
