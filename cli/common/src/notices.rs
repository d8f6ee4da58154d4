//! Messages of commands that run for years and outlast every outage.

use std::cell::Cell;
use std::fmt::Display;
use std::time::{Duration, Instant};

use crate::exit::{Exit, Outcome, Stop};
use crate::{signals, tell};
use indicatif::ProgressBar;

/// A trouble that lasts is told again after this time.
const REPEAT_AFTER: Duration = Duration::from_secs(60);
/// Short, since a link may be up only for a moment.
pub const RETRY_WAIT: Duration = Duration::from_millis(200);

/// Repeats the `start` of a command that runs until a signal, while the log is unavailable. `None`
/// if the signal comes first. The command must listen for it.
pub async fn wait_for_log<T>(start: impl AsyncFnMut() -> Outcome<T>) -> Outcome<Option<T>> {
    let notices = Notices::new(&ProgressBar::hidden());
    tokio::select! {
        started = notices.retry(Duration::MAX, start) => {
            started.inspect(|_| notices.recovered("the log answers")).map(Some)
        }
        () = signals::asked() => Ok(None),
    }
}

/// Reports one kind of trouble without flooding standard error.
pub struct Notices {
    bar: ProgressBar,
    told: Cell<Option<Instant>>,
    is_open: Cell<bool>,
}

impl Notices {
    pub fn new(bar: &ProgressBar) -> Self {
        Self { bar: bar.clone(), told: Cell::new(None), is_open: Cell::new(false) }
    }

    pub fn always(&self, message: impl Display) {
        self.bar.suspend(|| tell!("loglog: {message}"));
    }

    pub fn trouble(&self, message: impl Display) {
        if self.told.get().is_none_or(|told| told.elapsed() >= REPEAT_AFTER) {
            self.told.set(Some(Instant::now()));
            self.is_open.set(true);
            self.always(message);
        }
    }

    /// Says that the last trouble is over, if it was told.
    pub fn recovered(&self, message: impl Display) {
        if self.is_open.replace(false) {
            self.always(message);
        }
    }

    /// Repeats `attempt` while it finds something unavailable, until it has failed for `limit`.
    pub async fn retry<T>(
        &self,
        limit: Duration,
        mut attempt: impl AsyncFnMut() -> Outcome<T>,
    ) -> Outcome<T> {
        let mut failing_since = None;
        loop {
            match attempt().await {
                Err(Stop::Failure(Exit::Unavailable, why))
                    if failing_since.get_or_insert_with(Instant::now).elapsed() < limit =>
                {
                    self.trouble(format_args!("{why}; trying again"));
                    tokio::time::sleep(RETRY_WAIT).await;
                }
                outcome => return outcome,
            }
        }
    }
}
