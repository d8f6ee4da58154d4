//! Writes into each segment where the last user's entry ends, if service entries follow it (S48).
//!
//! Trims and restarts begin at the base of a segment. So a reader learns there whether it has
//! missed a user's entry, and a starting node learns which expected ends still hold.

use loglog_proto::entry::Kind;
use loglog_proto::seal::is_seal;
use loglog_proto::versions::SERVICE_ENTRIES;
use loglog_proto::{Length, Offset, Term, service};
use loglog_storage::NewEntry;

use super::Leader;
use crate::consensus::turn::Turn;
use crate::consensus::{Consensus, Role};
use crate::log::control::Control;

/// The log's last segment. A leader knows it, since its term has begun with a new one (S35).
#[derive(Debug, Default)]
pub(super) struct LastSegment {
    term: Term,
    base: Offset,
    /// Whether it has a client's entry or tells the users' end, so that it needs nothing more.
    is_settled: bool,
}

impl<T> Leader<T> {
    /// A batch that begins with `first` was added to the log at `offset`.
    pub(in crate::consensus) fn note_batch(
        &mut self,
        term: Term,
        offset: Offset,
        first: &NewEntry,
        segment_bytes_max: Length,
    ) {
        let segment = &mut self.last_segment;
        if term != segment.term
            || offset >= segment.base + segment_bytes_max
            || is_seal(first.kind, &first.payload)
        {
            *segment = LastSegment { term, base: offset, is_settled: false };
        }
        segment.is_settled |=
            first.kind == Kind::Data || service::users_end(first.kind, &first.payload).is_some();
    }
}

impl<T> Consensus<T> {
    /// Before a batch of clients' entries, which may open a segment.
    pub(super) fn tell_users_end_before_append(&mut self, turn: &mut Turn<T>) {
        let next = self.leader.queue.next();
        let is_service = next.is_some_and(|it| service::is_marked(it.writer, it.sequence));
        // The first entry may fill the segment.
        for _ in 0..2 {
            let segment = &self.leader.last_segment;
            let is_full =
                self.local.raw.store().end() >= segment.base + self.local.meta.segment_bytes_max;
            if (is_full || !segment.is_settled)
                && (is_service || self.writers.ends_with_service())
                && !self.members.disk_full(&self.local, 0)
            {
                self.tell_users_end(turn);
            }
        }
    }

    /// For a segment that the cluster's own entry has opened. On full disks only a trim is worth
    /// the space.
    pub(super) fn settle_segment(&mut self, is_before_trim: bool, turn: &mut Turn<T>) {
        if self.local.role == Role::Leader
            && !self.leader.last_segment.is_settled
            && self.writers.ends_with_service()
            && (is_before_trim || !self.members.disk_full(&self.local, 0))
        {
            self.tell_users_end(turn);
        }
    }

    fn tell_users_end(&mut self, turn: &mut Turn<T>) {
        if self.local.meta.membership.level < SERVICE_ENTRIES {
            return;
        }
        self.drain(turn);
        let control = Control::UsersEnd(self.writers.users_end());
        if self.local.role == Role::Leader
            && self.leader.propose_entry(&mut self.local, &control).is_ok()
        {
            self.drain(turn);
        }
    }
}
