//! The one policy for requests to a store that fail.
//!
//! A request is repeated through an outage or throttling, and a refusal is returned at once. After
//! both, the next request for the same action waits. So callers may repeat what has failed in a
//! tight loop.
//!
//! One refusal counts as an outage: a denied read or listing, after the store has allowed one. That
//! passes when credentials or policies are being replaced, and would end a restore of hours. A
//! denied write is returned, since a repeat costs a whole upload, and an archiver resumes anyway.

use std::collections::{HashMap, HashSet};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use crate::failure::{Failure, Kind, Refusal};
use crate::notice::notice;
use crate::transport::SILENCE_MAX;

/// A pause is as long as the failures have lasted, within these bounds. So it doubles each time,
/// however many requests run side by side.
const PAUSE_MIN: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// A request fails once an outage has lasted so long.
const OUTAGE_MAX: Duration = Duration::from_secs(60);
/// The same for a store that has never answered, since its address may be wrong.
const FIRST_OUTAGE_MAX: Duration = Duration::from_secs(15);
/// An attempt that took so long has moved bytes, so its failure begins a new outage.
const LONG_ATTEMPT: Duration = SILENCE_MAX.saturating_add(Duration::from_secs(5));
/// How often that may happen to one request, since each attempt begins at the first byte.
const LONG_ATTEMPTS_MAX: u32 = 5;
/// A trouble that lasts is told again after this time.
const TELL_EVERY: Duration = Duration::from_secs(60);

/// What is known of one store's failures.
#[derive(Debug, Default)]
pub(crate) struct Retries(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The actions that the store has allowed so far.
    allowed: HashSet<&'static str>,
    /// By action: a store that refuses uploads may still list.
    failing: HashMap<&'static str, Backoff>,
    told_at: Option<Instant>,
    is_outage_told: bool,
}

#[derive(Clone, Copy, Debug)]
struct Backoff {
    since: Instant,
    next: Instant,
}

impl Backoff {
    /// After an attempt that has lasted from `began` to `now`, and failed.
    fn after(before: Option<Self>, began: Instant, now: Instant) -> Self {
        // After a long time without attempts, nothing says that the trouble is the same.
        let since = before.filter(|it| began < it.next + PAUSE_MAX).map_or(now, |it| it.since);
        Self { since, next: now + (now - since).clamp(PAUSE_MIN, PAUSE_MAX) }
    }
}

impl Retries {
    /// Runs `attempt`, which does `action` to `object`, until it ends with other than an outage.
    pub(crate) async fn run<T, F: Future<Output = object_store::Result<T>>>(
        &self,
        action: &'static str,
        object: &str,
        attempt: impl Fn() -> F,
    ) -> Result<T, Failure> {
        let (mut outage_began, mut long_attempts) = (None, 0);
        loop {
            let backoff = self.state().failing.get(action).copied();
            if let Some(backoff) = backoff {
                sleep_until(backoff.next).await;
            }
            let began = Instant::now();
            let failure = match attempt().await {
                Ok(done) => return self.answered(action, Ok(done)),
                Err(error) => Failure::of(&error),
            };
            let now = Instant::now();
            match failure.kind {
                Kind::Throttled | Kind::Unreachable => {}
                Kind::Refused(Refusal::Credentials) if self.may_denial_pass(action) => {}
                Kind::Cold => return self.answered(action, Err(failure)),
                Kind::Absent if action == "read" => return self.answered(action, Err(failure)),
                Kind::Refused(_) | Kind::Absent => {
                    self.failed(action, began, now);
                    return Err(failure);
                }
            }
            if now - began > LONG_ATTEMPT && long_attempts < LONG_ATTEMPTS_MAX {
                (outage_began, long_attempts) = (None, long_attempts + 1);
                self.state().failing.remove(action);
            }
            self.failed(action, began, now);
            let limit = if self.state().allowed.is_empty() { FIRST_OUTAGE_MAX } else { OUTAGE_MAX };
            if now - *outage_began.get_or_insert(now) >= limit {
                return Err(failure);
            }
            self.tell(&format!("cannot {action} {object}: {failure}"));
        }
    }

    /// Says that something has failed and is tried again, unless that was said lately.
    pub(crate) fn tell(&self, trouble: &str) {
        let mut state = self.state();
        if state.told_at.is_none_or(|told| told.elapsed() >= TELL_EVERY) {
            (state.told_at, state.is_outage_told) = (Some(Instant::now()), true);
            drop(state);
            notice(&format!("{trouble}; trying again"));
        }
    }

    fn may_denial_pass(&self, action: &str) -> bool {
        matches!(action, "read" | "list") && self.state().allowed.contains(action)
    }

    fn failed(&self, action: &'static str, began: Instant, now: Instant) {
        let failing = &mut self.state().failing;
        let backoff = Backoff::after(failing.get(action).copied(), began, now);
        failing.insert(action, backoff);
    }

    fn answered<T>(&self, action: &'static str, outcome: T) -> T {
        let mut state = self.state();
        state.allowed.insert(action);
        if state.failing.remove(action).is_some() && std::mem::take(&mut state.is_outage_told) {
            drop(state);
            notice("the archive's store answers again");
        }
        outcome
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_a_minute_and_begin_anew_after_a_rest() {
        let (mut now, mut backoff, mut pauses) = (Instant::now(), None, Vec::new());
        for _ in 0..11 {
            // Several requests that fail together count as one.
            for _ in 0..4 {
                backoff = Some(Backoff::after(backoff, now, now));
            }
            let next = backoff.unwrap().next;
            pauses.push((next - now).as_millis());
            now = next;
        }
        assert_eq!(pauses, [250, 250, 500, 1000, 2000, 4000, 8000, 16000, 32000, 60000, 60000]);
        let later = now + 2 * PAUSE_MAX;
        assert_eq!(Backoff::after(backoff, later, later).next - later, PAUSE_MIN);
    }
}
