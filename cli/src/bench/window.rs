use std::time::{Duration, Instant};

/// When to measure.
#[derive(Clone, Copy, Debug)]
pub(super) struct Window {
    pub(super) begin: Instant,
    pub(super) end: Instant,
}

impl Window {
    pub(super) fn from_now(warmup: Duration, duration: Duration) -> Self {
        let begin = Instant::now() + warmup;
        Self { begin, end: begin + duration }
    }

    pub(super) fn has(&self, moment: Instant) -> bool {
        (self.begin..self.end).contains(&moment)
    }
}
