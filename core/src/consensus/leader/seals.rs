//! Decides when a leader seals a segment that is not full, so that it can be trimmed by age (S43).
//!
//! A trim must keep the end of the last client's entry (S36), so a seal follows that entry directly
//! if it can. Otherwise a late seal tells readers that they miss nothing, which those of earlier
//! releases do not understand. An idle log gets no further seal.

use std::ops::Range;
use std::time::Duration;

use loglog_proto::archives::is_position;
use loglog_proto::manage::NameChange;
use loglog_proto::versions::{LATE_SEALS, SEALS};
use loglog_proto::{LogId, Offset};

use super::Leader;
use crate::consensus::members::Members;
use crate::consensus::turn::Turn;
use crate::consensus::{Consensus, Role};
use crate::log::control::Control;
use crate::log::names::{Named, Names, Statement};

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
    /// Seals once the oldest entry after the last seal has waited for the interval. Entries of an
    /// earlier leader may have waited that long, so they are sealed at once.
    pub(in crate::consensus) fn seal_by_age(&mut self, turn: &mut Turn<T>) {
        let Some(interval) = self.local.settings.seal_interval else { return };
        let waits = |at| steady_time(&self.members) < at + interval;
        if self.leader.seals.first_append_at.is_some_and(waits)
            || self.members.clocks().time().is_none()
        {
            return;
        }
        let level = self.local.meta.membership.level;
        self.seal(level, turn);
        let clients_end = self.writers.clients_end();
        let is_open = clients_end > self.times.before_seal().end.max(self.local.meta.start.offset);
        if is_open && level >= LATE_SEALS {
            self.propose_seal(&Control::LateSeal(clients_end), turn);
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

    /// Before a trim, moves the cursors in `passed` to its end. They have missed no user's entry,
    /// and this way readers of earlier releases go on, too. One at the new `start` stays, since it
    /// may be an archiver's, and is known as such only at the base of a segment. So does one whose
    /// reader also reads service entries, since it has missed some, and so does each archive's
    /// position (S44).
    pub(super) fn move_cursors(
        &mut self,
        passed: Range<Offset>,
        start: Offset,
        turn: &mut Turn<T>,
    ) {
        if passed.is_empty() || self.members.disk_full(&self.local, 0) {
            return;
        }
        let (names, mut moved) = (self.names_at_end(), Names::default());
        let cursors = names.cursors().filter(|(at, _)| passed.contains(at) && *at != start);
        let cursors = cursors.filter(|(_, name)| !names.is_of_all(name) && !is_position(name));
        let names = cursors.map(|(_, name)| (name.to_string(), Some(Named::Cursor(passed.end))));
        moved.apply(passed.end, Statement { is_full: false, names: names.collect() });
        if moved.is_empty() {
            return;
        }
        for statement in moved.statements(|_| None) {
            let control = Control::Names(Statement { is_full: false, ..statement });
            if self.leader.propose_entry(&mut self.local, &control).is_err() {
                return;
            }
            self.drain(turn);
        }
    }

    /// As [`Self::move_cursors`], for a cursor that is saved after that trim.
    pub(super) fn moved_to_start(&self, change: &NameChange) -> NameChange {
        let (mut change, passed) = (change.clone(), self.times.before_seal());
        if let NameChange::Cursor { name, offset } = &mut change
            && !self.writers.names.is_of_all(name)
            && !is_position(name)
            && passed.end == self.local.meta.start.offset
            && passed.contains(offset)
        {
            *offset = passed.end;
        }
        change
    }

    /// Seals if the log ends with a client's entry.
    fn seal(&mut self, level: u32, turn: &mut Turn<T>) {
        if level >= SEALS && self.leader.seals.last_append == Some(self.local.raw.store().last()) {
            self.propose_seal(&Control::Seal, turn);
        }
    }

    fn propose_seal(&mut self, seal: &Control, turn: &mut Turn<T>) {
        let Some(interval) = self.local.settings.seal_interval else { return };
        // What is left of a full disk is for the entry that trims the log (S37).
        let may_seal = self.local.role == Role::Leader && !self.members.disk_full(&self.local, 0);
        if !may_seal || self.leader.propose_entry(&mut self.local, seal).is_err() {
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
