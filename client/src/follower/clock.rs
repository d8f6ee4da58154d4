//! The time on which the log's members agree, for programs that decide by time.
//!
//! A program's own wall clock is never read. It asks the leader for the time, and adds what its
//! steady clock has counted since the answer. So it is never ahead of the members.

use std::convert::Infallible;
use std::time::Duration;

use loglog_proto::manage::Change;
use loglog_proto::marks::millis;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::client::Client;

/// The wait between two questions while there is no sample yet, and callers wait for one.
const FIRST_INTERVAL: Duration = Duration::from_millis(100);

/// [`Self::keep_sampling`] must run beside its users.
#[derive(Debug, Default)]
pub struct MembersClock {
    /// When the leader's last answer came, and its time.
    sample: watch::Sender<Option<(Instant, u64)>>,
}

impl MembersClock {
    /// A steady clock that runs at a wrong rate, or rests while its machine sleeps, errs so long.
    pub const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

    /// Waits until [`Self::now_ms`] can tell the time.
    pub async fn ready(&self) {
        drop(self.sample.subscribe().wait_for(Option::is_some).await);
    }

    /// Milliseconds since 1970, or 0 before the first sample.
    pub fn now_ms(&self) -> u64 {
        self.sample.borrow().map_or(0, |(at, ms)| ms.saturating_add(millis(at.elapsed())))
    }

    /// Keeps the last sample while no leader answers, or the members' clocks disagree.
    pub async fn keep_sampling(&self, log: &Client) -> Infallible {
        loop {
            if let Some(ms) = log.manage(Change::List).await.ok().and_then(|it| it.clock_ms) {
                self.sample.send_replace(Some((Instant::now(), ms)));
            }
            let has_sample = self.sample.borrow().is_some();
            sleep(if has_sample { Self::SAMPLE_INTERVAL } else { FIRST_INTERVAL }).await;
        }
    }
}
