//! Time limits in a process that is stopped and goes on, as by Ctrl-Z or in a frozen container.
//! Answers have arrived meanwhile, but the timers are noticed first.

use std::pin::pin;
use std::time::Duration;

use tokio::time::error::Elapsed;
use tokio::time::{Instant, timeout_at};

/// A timer that is noticed so late shows that the process did not run.
const LATE: Duration = Duration::from_millis(500);
/// How long the client then takes to notice an answer that is there. Nothing gets this time twice:
/// a program that is busy for a second at a time notices every timer late.
pub(crate) const GRACE: Duration = Duration::from_secs(1);

/// An append gets one second more for so many of its bytes: half a Mbit/s.
const BYTES_PER_SECOND_MIN: usize = 64 << 10;

/// How long the slowest line that is supported takes for a payload, in whole seconds.
pub(crate) const fn time_to_send(payload: usize) -> Duration {
    Duration::from_secs((payload / BYTES_PER_SECOND_MIN) as u64)
}

/// How long the process did not run, if it should have gone on at `wake_at`.
fn stopped(wake_at: Instant, now: Instant) -> Option<Duration> {
    (now > wake_at).then(|| now - wake_at).filter(|late| *late > LATE)
}

/// As [`tokio::time::timeout`], but time in which the process did not run does not count.
pub(crate) async fn timeout<F: Future>(after: Duration, future: F) -> Result<F::Output, Elapsed> {
    let mut future = pin!(future);
    let deadline = Instant::now() + after;
    match (timeout_at(deadline, &mut future).await, stopped(deadline, Instant::now())) {
        (Err(_), Some(_)) => timeout_at(Instant::now() + GRACE, future).await,
        (result, _) => result,
    }
}

/// The time for which a task's process has run. It stands still while the process is stopped, and
/// never goes back.
#[derive(Debug)]
pub(crate) struct Clock {
    /// Later by the time in which the process did not run.
    began: Instant,
    read: Instant,
    wake_at: Instant,
    resumed: Instant,
    has_stopped: bool,
}

impl Clock {
    pub(crate) fn start() -> Self {
        let now = Instant::now();
        Self { began: now, read: now, wake_at: now, resumed: now, has_stopped: false }
    }

    /// The task will read the clock at this time at the latest.
    pub(crate) const fn sleep_until(&mut self, wake_at: Instant) {
        self.wake_at = wake_at;
    }

    pub(crate) fn now(&mut self) -> Duration {
        let now = Instant::now();
        if let Some(stopped) = stopped(self.wake_at.max(self.read), now) {
            (self.began, self.resumed, self.has_stopped) = (self.began + stopped, now, true);
        }
        self.read = now;
        now - self.began
    }

    /// The moment of the last [`Clock::now`].
    pub(crate) const fn last_read(&self) -> Instant {
        self.read
    }

    /// Whether the process was stopped since this was last asked.
    pub(crate) const fn has_stopped(&mut self) -> bool {
        std::mem::replace(&mut self.has_stopped, false)
    }

    /// The time on this clock at a past moment, or when the process went on after it.
    pub(crate) fn at(&self, moment: Instant) -> Duration {
        moment.max(self.resumed).saturating_duration_since(self.began)
    }

    /// When it shows `time`, if the process runs until then.
    pub(crate) fn when(&self, time: Duration) -> Instant {
        self.began + time
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Regression: a command that had been suspended said that its appends were unknown.
    #[tokio::test]
    async fn an_answer_that_came_while_the_process_stood_still_counts() {
        let (tell, told) = tokio::sync::oneshot::channel();
        let connection = async {
            std::thread::sleep(LATE * 2);
            // The answer is read from the socket only now, after the timer was noticed.
            tokio::task::yield_now().await;
            tell.send(7)
        };
        let (answer, _) = tokio::join!(timeout(Duration::from_millis(1), told), connection);
        assert_eq!(answer.unwrap(), Ok(7));
        assert!(timeout(Duration::from_millis(1), std::future::pending::<()>()).await.is_err());
    }

    /// Regression: each second of work took half a second off the pipeline's clock. So it stood
    /// still for hours when a connection was lost.
    #[tokio::test(start_paused = true)]
    async fn a_program_that_was_busy_or_stopped_appends_again_at_once() {
        use crate::{Log, MemoryLog};
        let log = MemoryLog::new();
        let append = || {
            let log = log.clone();
            tokio::spawn(async move { log.append("a").await })
        };
        let stops = std::iter::repeat_n(Duration::from_millis(1100), 100);
        for stop in stops.chain([Duration::from_secs(3600)]) {
            log.pause();
            let appending = append();
            for _ in 0..20 {
                tokio::task::yield_now().await;
            }
            log.break_connections();
            tokio::time::advance(stop).await;
            log.resume();
            let began = Instant::now();
            appending.await.unwrap().unwrap();
            assert!(began.elapsed() < GRACE, "{:?} after {stop:?}", began.elapsed());
        }
    }
}
