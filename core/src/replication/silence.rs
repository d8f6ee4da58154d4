//! Silence: when to give up on bytes that are on their way.
//!
//! Work whose size is not fixed has no fixed deadline: it may go on for as long as something comes.
//! Whoever sends a byte now and then only to hold a place does not count as sending.

use std::time::Duration;

/// So many bytes at least must come within each span of patience.
const BYTES_MIN: usize = 1024;

/// Bytes that are waited for. Times count from when the wait began.
#[derive(Clone, Copy, Debug)]
pub struct Silence {
    patience: Duration,
    since: Duration,
    bytes: usize,
}

impl Silence {
    /// Waits for `patience` without a sign.
    #[must_use]
    pub const fn new(patience: Duration) -> Self {
        Self { patience, since: Duration::ZERO, bytes: 0 }
    }

    /// When to give up, unless enough comes before.
    #[must_use]
    pub fn deadline(&self) -> Duration {
        self.since + self.patience
    }

    /// So many bytes came. Returns whether they were enough to wait on.
    pub const fn heard(&mut self, bytes: usize, now: Duration) -> bool {
        self.bytes += bytes;
        let is_enough = self.bytes >= BYTES_MIN;
        if is_enough {
            (self.since, self.bytes) = (now, 0);
        }
        is_enough
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_may_come_for_ever_but_not_one_by_one() {
        let at = Duration::from_secs;
        let mut silence = Silence::new(at(5));
        for second in (4..1000).step_by(4) {
            assert!(silence.deadline() > at(second));
            assert!(silence.heard(BYTES_MIN, at(second)));
        }
        for second in 997..1001 {
            assert!(!silence.heard(1, at(second)));
        }
        assert_eq!(silence.deadline(), at(996 + 5));
    }
}
