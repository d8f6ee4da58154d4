//! The line to a peer: how many bytes to ask for, judged by the answers so far.

mod bandwidth_delay;

use loglog_proto::window::Window;

use self::bandwidth_delay::BandwidthDelay;
pub use self::bandwidth_delay::{REQUESTS_MAX, RateSample};

/// A request is at most this many windows: a second at the measured speed. The bandwidth-delay
/// product is only a guess while answers are small, and a broken request is lost as a whole.
const WINDOWS_MAX: u64 = 4;

/// The estimate for one peer, over all connections to it.
#[derive(Clone, Copy, Debug, Default)]
pub struct LineEstimate {
    window: Window,
    product: BandwidthDelay,
}

impl LineEstimate {
    /// Bytes to ask for in one request: those that fill the line, and at most `queued_max` more.
    #[must_use]
    pub fn request_bytes(&self, queued_max: u64) -> u64 {
        self.bytes(queued_max, 1)
    }

    /// The same for all requests that are under way together.
    #[must_use]
    pub fn total_bytes(&self, queued_max: u64) -> u64 {
        self.bytes(queued_max, REQUESTS_MAX)
    }

    fn bytes(&self, queued_max: u64, requests: u64) -> u64 {
        let window = self.window.bytes();
        (window.min(queued_max) + self.product.bytes()).min(requests * WINDOWS_MAX * window)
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

    /// Found by an adversary: 15 MB were asked for at once over 5 Mbit/s, and never came in time.
    #[test]
    fn many_small_answers_do_not_make_a_request_larger_than_the_line_has_shown_to_carry() {
        let (mut line, took) = (LineEstimate::default(), Duration::from_millis(100));
        for _ in 0..50 {
            let before = line.delivered();
            let answer = RateSample { before, bytes: 2100, first_byte: took, last_byte: took };
            (0..REQUESTS_MAX).for_each(|_| line.answered(answer));
        }
        assert_eq!(line.request_bytes(u64::MAX), 256 << 10);
        assert_eq!(line.total_bytes(1 << 20), 2 << 20);
    }
}
