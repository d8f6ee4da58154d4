//! The answer to the question whether another node leads, and how long pipelines reuse it.

use std::time::Duration;

use tokio::time::Instant;

use crate::connection::Connection;

/// Half the shortest interval at which a pipeline asks, so that one alone never gets an old answer.
const LIFETIME_MIN: Duration = Duration::from_millis(250);
/// The longest interval at which a pipeline asks, so that a new leader is noticed soon.
const LIFETIME_MAX: Duration = Duration::from_secs(4);
/// A late answer is reused for this multiple of its delay, to spare a full line.
const LIFETIME_PER_DELAY: u32 = 8;

#[derive(Debug)]
pub(super) struct Inquiry {
    expires: Instant,
    pub(super) leader: Option<Connection>,
}

impl Inquiry {
    /// `delay` is how much later than usual the answer came.
    pub(super) fn new(leader: Option<Connection>, delay: Duration) -> Self {
        let lifetime = (LIFETIME_PER_DELAY * delay).clamp(LIFETIME_MIN, LIFETIME_MAX);
        Self { expires: Instant::now() + lifetime, leader }
    }

    pub(super) fn has_expired(&self) -> bool {
        self.expires <= Instant::now()
    }
}
