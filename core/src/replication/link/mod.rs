//! The link to a peer: how many bytes to ask for, judged by the answers so far.

mod bandwidth_delay;

use loglog_proto::window::Window;

use self::bandwidth_delay::BandwidthDelay;
pub use self::bandwidth_delay::RateSample;

/// The estimate for one peer, over all connections to it.
#[derive(Clone, Copy, Debug, Default)]
pub struct LinkEstimate {
    window: Window,
    product: BandwidthDelay,
}

impl LinkEstimate {
    /// Bytes to ask for: those that fill the link, and at most `queued_max` that wait at the peer.
    #[must_use]
    pub fn bytes(&self, queued_max: u64) -> u64 {
        self.window.bytes().min(queued_max) + self.product.bytes()
    }

    /// The value for [`RateSample::before`] of a request that is sent now.
    #[must_use]
    pub const fn delivered(&self) -> u64 {
        self.product.delivered()
    }

    /// A whole answer has arrived.
    pub fn answered(&mut self, answer: RateSample) {
        self.window.answered(answer.bytes, answer.last_byte.saturating_sub(answer.first_byte));
        self.product.answered(answer);
    }

    /// A connection broke or fell silent before its answer was whole.
    pub fn broken(&mut self) {
        self.window.broken();
        self.product.broken();
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// Regression: 15 MB were asked for at once over 5 Mbit/s, and never came in time.
    #[test]
    fn many_small_answers_do_not_make_a_request_larger_than_the_link_has_shown_to_carry() {
        let (mut link, took) = (LinkEstimate::default(), Duration::from_millis(100));
        for _ in 0..50 {
            let before = link.delivered();
            let answer = RateSample { before, bytes: 2100, first_byte: took, last_byte: took };
            (0..8).for_each(|_| link.answered(answer));
        }
        assert_eq!(link.bytes(u64::MAX), (64 << 10) + 2 * 8 * 2100);
    }
}
