//! Handing over: when a leader lets another lead, and whom.
//!
//! Keeps:  a leader whose own disk hangs or has no room is followed by one that can do without that
//!         disk, if there is one: until then nothing is proposed, though a majority could sync it.
//!         In between two tries there is time for orders. A leader also hands over if the network
//!         loses its batches and only small messages pass.
//! Never:  gives up accepted appends: the successor holds them before it campaigns (Raft thesis
//!         §3.10). The exception is a leader whose batches are lost.

use loglog_proto::{Index, RaftId};

use super::{Consensus, Role, Turn, own_id};
use crate::effects::Reason;

/// So many election timeouts may the writer take for a group before another node is to lead.
const STUCK_TIMEOUTS: usize = 3;

/// Another node leads if for so many election timeouts no follower has received anything that it
/// lacks. Over a thin line a batch of many small entries takes long.
const UNTAKEN_TIMEOUTS: usize = 30;

/// So many election timeouts pass before another is asked, if the one that was asked does
/// not take over.
const PAUSE_TIMEOUTS: u64 = 5;

impl<T> Consensus<T> {
    /// Hands leadership to the voter that is best placed, if there is another: one that
    /// answers, and has room, and holds most of the log. Until it has taken over, appends are
    /// refused as [`Code::Unavailable`](loglog_proto::error::Code::Unavailable).
    pub fn hand_over(&mut self) {
        let (own, active) = (own_id(&self.meta), self.active());
        let others = self.meta.membership.voters.iter().map(|it| it.id).filter(|id| *id != own);
        let rank = |id: &RaftId| (active.contains(id), !self.is_low(*id), self.matched(*id));
        if let Some(best) = others.max_by_key(rank) {
            self.hand_over_to(best);
        }
    }

    /// Hands leadership to a voter that holds all that is committed, since this node cannot read
    /// some of it. False if this node leads and finds no successor, as always with two voters.
    pub fn hand_over_to_complete_voter(&mut self) -> bool {
        if self.role != Role::Leader || self.raw.raft.lead_transferee.is_some() {
            return true;
        }
        let successor = self.successor(self.committed.index, |id| !self.is_low(id));
        if let Some(successor) = successor {
            self.asked = Some((successor, self.ticks));
            self.hand_over_to(successor);
        }
        successor.is_some()
    }

    fn hand_over_to(&mut self, successor: RaftId) {
        if self.role == Role::Leader {
            self.raw.transfer_leader(successor.get());
            self.draw_timeout();
        }
    }

    /// A tick has passed.
    pub(super) fn watch_line(&mut self) {
        // A follower's progress beyond the first batch that the majority lacks commits nothing.
        let lacked = self.held_by_majority() + 1;
        let held = self.held_by_followers().map(|matched| matched.min(lacked)).sum();
        let is_all =
            self.role != Role::Leader || self.committed.index == self.raw.store().last().index;
        self.line.tick(held, is_all);
    }

    /// The last index of each other voter. The leader's own log grows whatever becomes of theirs.
    fn held_by_followers(&self) -> impl Iterator<Item = u64> {
        let voters = self.meta.membership.voters.iter().map(|it| it.id);
        voters.filter(|id| *id != own_id(&self.meta)).map(|id| self.matched(id))
    }

    /// The last index that this node and enough followers for a majority hold.
    fn held_by_majority(&self) -> u64 {
        let needed = self.meta.membership.voters.len() / 2;
        let holders = |index: &u64| self.held_by_followers().filter(|it| it >= index).count();
        self.held_by_followers().filter(|index| holders(index) >= needed).max().unwrap_or(0)
    }

    /// Lets another lead if this node's disk or line is what holds up the log.
    pub(super) fn step_aside(&mut self, turn: &mut Turn<T>) {
        if self.role != Role::Leader || self.raw.raft.lead_transferee.is_some() {
            return;
        }
        let hung_ticks = self.disk.unsynced_ticks.max(self.disk.hung_ticks);
        let is_stuck = hung_ticks > STUCK_TIMEOUTS * self.settings.election_ticks;
        let last = Index::new(self.raw.raft.raft_log.last_index());
        // A voter that has synced what this disk has not.
        let stuck = is_stuck.then(|| self.successor(last, |_| true)).flatten();
        // Below the reserve it waits for no append: changes of names are refused too.
        let full = || self.successor_with_room(self.refused_bytes);
        let is_lossy = self.line.ticks > UNTAKEN_TIMEOUTS * self.settings.election_ticks;
        let lossy = || is_lossy.then(|| self.successor_beyond_fault()).flatten();
        let successor = stuck
            .map(|it| (it, Reason::DiskStuck))
            .or_else(|| full().map(|it| (it, Reason::DiskFull)))
            .or_else(|| lossy().map(|it| (it, Reason::LineLossy)));
        if let Some((successor, reason)) = successor {
            self.asked = Some((successor, self.ticks));
            if reason == Reason::LineLossy {
                // raft-rs would wait until the successor holds all.
                self.raw.raft.send_timeout_now(successor.get());
            } else {
                self.hand_over_to(successor);
            }
            self.drain(turn);
        }
        turn.hands_over = successor;
    }

    /// A successor for a leader whose batches are lost. Followers that still get them are on its
    /// side of the fault, and are chosen only if the others are no majority.
    fn successor_beyond_fault(&self) -> Option<RaftId> {
        let with_at_most = |held| {
            self.successor(self.committed.index, |id| !self.is_low(id) && self.matched(id) <= held)
        };
        with_at_most(self.held_by_majority()).or_else(|| with_at_most(u64::MAX))
    }

    /// Who could take an append of so many bytes that this disk has no room for.
    pub(super) fn successor_with_room(&self, bytes: u64) -> Option<RaftId> {
        if self.has_room(bytes) {
            return None;
        }
        self.successor(self.committed.index, |id| {
            self.standings.contains_key(&id) && self.space_of(id) >= Some(bytes)
        })
    }

    /// The best placed of the voters that answer, hold the log up to `held` and will do. None
    /// unless those who answer and will do are a majority without this node: else nothing is
    /// gained, since the log waits for this disk all the same. And none for a while after one was
    /// asked that did not take over.
    fn successor(&self, held: Index, will_do: impl Fn(RaftId) -> bool) -> Option<RaftId> {
        let (own, active) = (own_id(&self.meta), self.active());
        let pause = PAUSE_TIMEOUTS * self.settings.election_ticks as u64;
        if self.asked.is_some_and(|(_, at)| self.ticks - at < pause) {
            return None;
        }
        let voters = &self.meta.membership.voters;
        let others = voters
            .iter()
            .map(|it| it.id)
            .filter(|id| *id != own && active.contains(id) && will_do(*id));
        let others: Vec<RaftId> = others.collect();
        if others.len() < voters.len() / 2 + 1 {
            return None;
        }
        let is_new = |id: RaftId| self.asked.is_none_or(|(before, _)| before != id);
        let held = others.into_iter().filter(|id| self.matched(*id) >= held.get());
        held.max_by_key(|id| (is_new(*id), self.matched(*id)))
    }
}
