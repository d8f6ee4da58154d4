//! Decides when a leader seals a segment that is not full, so that it can be trimmed by age (S43).
//!
//! A seal always follows a client's entry directly. A trim must keep the end of that entry (S36),
//! so a segment with anything behind it could not go. And an idle log gets no further seal.

use std::time::Duration;

use loglog_proto::LogId;
use loglog_proto::versions::SEALS;

use super::Leader;
use crate::consensus::members::Members;
use crate::consensus::turn::Turn;
use crate::consensus::{Consensus, Role};
use crate::log::control::Control;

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

impl<T> Leader<T> {
    pub(super) fn note_append(&mut self, members: &Members, batch: LogId) {
        let now = steady_time(members);
        self.seals.last_append = Some(batch);
        self.seals.first_append_at.get_or_insert(now);
    }
}

impl<T> Consensus<T> {
    /// Seals once the oldest entry after the last seal has waited for the interval.
    pub(in crate::consensus) fn seal_by_age(&mut self, turn: &mut Turn<T>) {
        if let Some(interval) = self.local.settings.seal_interval
            && self
                .leader
                .seals
                .first_append_at
                .is_some_and(|at| at + interval <= steady_time(&self.members))
            && self.members.clocks().time().is_some()
        {
            self.seal(self.local.meta.membership.level, turn);
        }
    }

    /// Seals before a trim or a change of members, since no append may ever follow. An upgrade
    /// counts with its new level, which all members have said they know.
    pub(super) fn seal_before(&mut self, control: &Control, turn: &mut Turn<T>) {
        match control {
            Control::Members { level, .. } => self.seal(*level, turn),
            _ => self.seal(self.local.meta.membership.level, turn),
        }
    }

    /// Seals before a control entry that clients can cause at any rate.
    pub(super) fn seal_within_rate(&mut self, turn: &mut Turn<T>) {
        if let Some(interval) = self.local.settings.seal_interval
            && self.leader.seals.refilled_at
                <= steady_time(&self.members) + interval / PER_INTERVAL * (BURST - 1)
        {
            self.seal(self.local.meta.membership.level, turn);
        }
    }

    fn seal(&mut self, level: u32, turn: &mut Turn<T>) {
        let Some(interval) = self.local.settings.seal_interval else { return };
        let may_seal = level >= SEALS
            && self.local.role == Role::Leader
            && self.leader.seals.last_append == Some(self.local.raw.store().last())
            // What is left is for the entry that trims the log (S37).
            && !self.members.disk_full(&self.local, 0);
        if !may_seal || self.leader.propose_entry(&mut self.local, &Control::Seal).is_err() {
            return;
        }
        self.drain(turn);
        let (now, cost) = (steady_time(&self.members), interval / PER_INTERVAL);
        let refilled_at = (self.leader.seals.refilled_at.max(now) + cost).min(now + cost * BURST);
        self.leader.seals = Seals { refilled_at, ..Seals::default() };
        self.tell_time(turn);
    }
}

fn steady_time(members: &Members) -> Duration {
    Duration::from_millis(members.clocks().now.steady_ms)
}
