use std::time::{Duration, Instant};

/// When to measure.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Window {
    pub(crate) begin: Instant,
    pub(crate) end: Instant,
}

impl Window {
    pub(crate) fn from_now(warmup: Duration, duration: Duration) -> Self {
        let begin = Instant::now() + warmup;
        Self { begin, end: begin + duration }
    }

    pub(crate) fn has(&self, moment: Instant) -> bool {
        (self.begin..self.end).contains(&moment)
    }
}
