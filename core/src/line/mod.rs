//! The line to a peer: how many bytes to ask for, judged by the answers so far.

mod bandwidth_delay;

use loglog_proto::window::Window;

use self::bandwidth_delay::BandwidthDelay;
pub use self::bandwidth_delay::{REQUESTS_MAX, RateSample};

/// The estimate for one peer, over all connections to it.
#[derive(Clone, Copy, Debug, Default)]
pub struct LineEstimate {
    window: Window,
    product: BandwidthDelay,
}

impl LineEstimate {
    /// Bytes to ask for: those that fill the line, and at most `queued_max` that wait at the peer.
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
