//! Pace: how fast bulk is copied between nodes, so that appends do not suffer from a node that
//! catches up.
//!
//! ```text
//!   take(bytes) ─┬─► at once, while no more than a burst is owed
//!                └─► else when what was taken before is paid for
//! ```
//!
//! Owns:   the account of what was taken; whoever shares a pace shares it.
//! Never:  delays what an append waits for: that is not taken from here, or the pace is lifted.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// This much time's worth of bytes may be ahead of the pace.
const BURST: Duration = Duration::from_millis(100);

/// A pace that is shared by its clones.
#[derive(Clone, Debug)]
pub struct Pace {
    bytes_per_second: u64,
    /// When all that was taken is paid for.
    paid: Arc<Mutex<Option<Instant>>>,
    /// Whether consensus wants no copy slowed down.
    is_lifted: Arc<AtomicBool>,
}

impl Pace {
    /// So many bytes a second; 0: as fast as it goes.
    #[must_use]
    pub fn new(bytes_per_second: u64) -> Self {
        Self { bytes_per_second, paid: Arc::default(), is_lifted: Arc::default() }
    }

    /// The same pace, for others than those who share this one.
    #[must_use]
    pub fn apart(&self) -> Self {
        Self { paid: Arc::default(), ..self.clone() }
    }

    /// Lifts this pace and those made by [`Pace::apart`], or sets them again.
    pub fn lift(&self, is_lifted: bool) {
        self.is_lifted.store(is_lifted, Ordering::Relaxed);
    }

    /// Waits until it is time for these bytes, in the order of the calls.
    pub async fn take(&self, bytes: u64) {
        let mut wait = self.due(Instant::now(), bytes);
        // It may be lifted meanwhile.
        while !wait.is_zero() && !self.is_lifted.load(Ordering::Relaxed) {
            let part = wait.min(BURST);
            tokio::time::sleep(part).await;
            wait -= part;
        }
    }

    /// Takes the bytes; returns how long to wait for them.
    fn due(&self, now: Instant, bytes: u64) -> Duration {
        if self.bytes_per_second == 0 || self.is_lifted.load(Ordering::Relaxed) {
            return Duration::ZERO;
        }
        let micros = u128::from(bytes) * 1_000_000 / u128::from(self.bytes_per_second);
        let cost = Duration::from_micros(u64::try_from(micros).unwrap_or(u64::MAX));
        let mut paid = self.paid.lock();
        // Time in which nothing was taken is not saved up.
        let begin = paid.map_or(now, |paid| paid.max(now));
        *paid = Some(begin + cost);
        (begin - now).saturating_sub(BURST)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pace_lets_a_burst_through_and_spreads_what_follows() {
        let (pace, now) = (Pace::new(1_000_000), Instant::now());
        let ms = Duration::from_millis;
        assert_eq!(pace.due(now, 60_000), ms(0));
        assert_eq!(pace.clone().due(now, 60_000), ms(0), "less than 100 ms are owed");
        assert_eq!(pace.due(now, 500_000), ms(20));
        assert_eq!(pace.due(now, 1), ms(520));
        assert_eq!(pace.due(now + ms(5000), 100_000), ms(0), "idle time is not saved up");
        assert_eq!(pace.due(now + ms(5000), 100_000), ms(0));
        assert_eq!(pace.due(now + ms(5000), 100_000), ms(100));
    }

    #[test]
    fn a_pace_that_is_lifted_delays_nobody() {
        let (pace, now) = (Pace::new(1000), Instant::now());
        let others = pace.apart();
        for is_lifted in [true, false] {
            pace.lift(is_lifted);
            let delays = [&pace, &others].map(|pace| {
                pace.due(now, 1000);
                !pace.due(now, 1000).is_zero()
            });
            assert_eq!(delays, [!is_lifted; 2]);
        }
    }

    #[test]
    fn zero_is_no_limit() {
        let (pace, now) = (Pace::new(0), Instant::now());
        assert!((0..100).all(|_| pace.due(now, u64::MAX).is_zero()));
    }
}
