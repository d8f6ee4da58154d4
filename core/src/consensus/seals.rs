//! Decides when a leader seals a segment that is not full, so that it can be trimmed by age (S43).
//!
//! A seal always follows a client's entry directly. A trim must keep the end of that entry (S36),
//! so a segment with anything behind it could not go. And an idle log gets no further seal.

use std::time::Duration;

use loglog_proto::LogId;
use loglog_proto::versions::SEALS;

use super::{Consensus, Role, Turn};
use crate::control::Control;

/// A reader may save its cursor after every entry, and each seal costs a file and several syncs.
/// So clients cause only this many seals in a row,
const BURST: u32 = 32;
/// and then this many in each [`Settings::seal_interval`](super::Settings::seal_interval).
const PER_INTERVAL: u32 = 5;

/// What a leader remembers. Times are those of the steady clock.
#[derive(Debug, Default)]
pub(super) struct Seals {
    /// The newest batch of clients' entries that this node has proposed.
    last_append: Option<LogId>,
    /// When it proposed the first one after the last seal.
    first_append_at: Option<Duration>,
    /// When a whole [`BURST`] is allowed again.
    refilled_at: Duration,
}

impl<T> Consensus<T> {
    pub(super) fn note_append(&mut self, batch: LogId) {
        let now = self.steady_time();
        self.seals.last_append = Some(batch);
        self.seals.first_append_at.get_or_insert(now);
    }

    /// Seals once the oldest entry after the last seal has waited for the interval.
    pub(super) fn seal_by_age(&mut self, turn: &mut Turn<T>) {
        if let Some(interval) = self.settings.seal_interval
            && self.seals.first_append_at.is_some_and(|at| at + interval <= self.steady_time())
            && self.clocks.time().is_some()
        {
            self.seal(self.meta.membership.level, turn);
        }
    }

    /// Seals before a trim or a change of members, since no append may ever follow. An upgrade
    /// counts with its new level, which all members have said they know.
    pub(super) fn seal_before(&mut self, control: &Control, turn: &mut Turn<T>) {
        match control {
            Control::Members { level, .. } => self.seal(*level, turn),
            _ => self.seal(self.meta.membership.level, turn),
        }
    }

    /// Seals before a control entry that clients can cause at any rate.
    pub(super) fn seal_within_rate(&mut self, turn: &mut Turn<T>) {
        if let Some(interval) = self.settings.seal_interval
            && self.seals.refilled_at <= self.steady_time() + interval / PER_INTERVAL * (BURST - 1)
        {
            self.seal(self.meta.membership.level, turn);
        }
    }

    fn seal(&mut self, level: u32, turn: &mut Turn<T>) {
        let Some(interval) = self.settings.seal_interval else { return };
        let may_seal = level >= SEALS
            && self.role == Role::Leader
            && self.seals.last_append == Some(self.raw.store().last())
            // What is left is for the entry that trims the log (S37).
            && !self.disk_full(0);
        if !may_seal || self.propose_entry(&Control::Seal).is_err() {
            return;
        }
        self.drain(turn);
        let (now, cost) = (self.steady_time(), interval / PER_INTERVAL);
        let refilled_at = (self.seals.refilled_at.max(now) + cost).min(now + cost * BURST);
        self.seals = Seals { refilled_at, ..Seals::default() };
        self.tell_time(turn);
    }

    const fn steady_time(&self) -> Duration {
        Duration::from_millis(self.clocks.now.steady_ms)
    }
}
