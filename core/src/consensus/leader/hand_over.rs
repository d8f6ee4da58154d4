//! Handing over: when a leader lets another lead, and whom.
//!
//! Keeps:  a leader whose own disk hangs or has no room is followed by one that can do without that
//!         disk, if there is one: until then nothing is proposed, though a majority could sync it.
//!         In between two tries there is time for admin requests. A leader also hands over if the
//!         network loses its batches and only small messages pass.
//! Never:  gives up accepted appends: the successor holds them before it campaigns (Raft thesis
//!         §3.10). The exception is a leader whose batches are lost.

use loglog_proto::{Index, RaftId};

use super::Leader;
use crate::consensus::Role;
use crate::consensus::disk::Disk;
use crate::consensus::local::LocalNode;
use crate::consensus::members::Members;
use crate::effects::Reason;

/// So many election timeouts may the writer take for a group before another node is to lead.
const STUCK_TIMEOUTS: usize = 3;

/// Another node leads if for so many election timeouts no follower has received anything that it
/// lacks. Over a thin link a batch of many small entries takes long.
const UNTAKEN_TIMEOUTS: usize = 30;

/// So many election timeouts pass before another is asked, if the one that was asked does
/// not take over.
const PAUSE_TIMEOUTS: u64 = 5;

impl<T> Leader<T> {
    /// See
    /// [`Consensus::hand_over_to_complete_voter`](crate::Consensus::hand_over_to_complete_voter).
    pub(in crate::consensus) fn hand_over_to_complete_voter(
        &mut self,
        local: &mut LocalNode,
        members: &Members,
    ) -> bool {
        if local.role != Role::Leader || local.raw.raft.lead_transferee.is_some() {
            return true;
        }
        let successor =
            self.successor(local, members, local.committed.index, |id| !members.is_low(local, id));
        if let Some(successor) = successor {
            self.asked = Some((successor, local.ticks));
            hand_over_to(local, successor);
        }
        successor.is_some()
    }

    /// A tick has passed.
    pub(super) fn watch_links(&mut self, local: &LocalNode) {
        // A follower's progress beyond the first batch that the majority lacks commits nothing.
        let lacked = held_by_majority(local) + 1;
        let held = held_by_followers(local).map(|matched| matched.min(lacked)).sum();
        let is_all =
            local.role != Role::Leader || local.committed.index == local.raw.store().last().index;
        self.links.tick(held, is_all);
    }

    /// Lets another lead if this node's disk or link is what holds up the log.
    /// Returns who was asked, and why.
    pub(in crate::consensus) fn step_aside(
        &mut self,
        local: &mut LocalNode,
        members: &Members,
        disk: &Disk,
    ) -> Option<(RaftId, Reason)> {
        if local.role != Role::Leader || local.raw.raft.lead_transferee.is_some() {
            return None;
        }
        let hung_ticks = disk.unsynced_ticks.max(disk.hung_ticks);
        let is_stuck = hung_ticks > STUCK_TIMEOUTS * local.settings.election_ticks;
        let last = Index::new(local.raw.raft.raft_log.last_index());
        // A voter that has synced what this disk has not.
        let stuck = is_stuck.then(|| self.successor(local, members, last, |_| true)).flatten();
        // Below the reserve it waits for no append: changes of names are refused too.
        let full = || self.successor_with_room(local, members, members.wanted_bytes());
        let is_lossy = self.links.ticks > UNTAKEN_TIMEOUTS * local.settings.election_ticks;
        let lossy = || is_lossy.then(|| self.successor_beyond_fault(local, members)).flatten();
        let successor = stuck
            .map(|it| (it, Reason::DiskStuck))
            .or_else(|| full().map(|it| (it, Reason::DiskFull)))
            .or_else(|| lossy().map(|it| (it, Reason::LinkLossy)));
        if let Some((successor, reason)) = successor {
            self.asked = Some((successor, local.ticks));
            if reason == Reason::LinkLossy {
                // raft-rs would wait until the successor holds all.
                local.raw.raft.send_timeout_now(successor.get());
            } else {
                hand_over_to(local, successor);
            }
        }
        successor
    }

    /// A successor for a leader whose batches are lost. Followers that still get them are on its
    /// side of the fault, and are chosen only if the others are no majority.
    fn successor_beyond_fault(&self, local: &LocalNode, members: &Members) -> Option<RaftId> {
        let with_at_most = |held| {
            self.successor(local, members, local.committed.index, |id| {
                !members.is_low(local, id) && local.matched(id) <= held
            })
        };
        with_at_most(held_by_majority(local)).or_else(|| with_at_most(u64::MAX))
    }

    /// Who could take an append of so many bytes that this disk has no room for.
    pub(super) fn successor_with_room(
        &self,
        local: &LocalNode,
        members: &Members,
        bytes: u64,
    ) -> Option<RaftId> {
        if members.has_room(local, bytes) {
            return None;
        }
        self.successor(local, members, local.committed.index, |id| {
            members.has_reported_room(local, id, bytes)
        })
    }

    /// The best placed of the voters that answer, hold the log up to `held` and will do. None
    /// unless those who answer and will do are a majority without this node: else nothing is
    /// gained, since the log waits for this disk all the same. And none for a while after one was
    /// asked that did not take over.
    fn successor(
        &self,
        local: &LocalNode,
        members: &Members,
        held: Index,
        will_do: impl Fn(RaftId) -> bool,
    ) -> Option<RaftId> {
        let (own, active) = (local.id(), members.active(local));
        let pause = PAUSE_TIMEOUTS * local.settings.election_ticks as u64;
        if self.asked.is_some_and(|(_, at)| local.ticks - at < pause) {
            return None;
        }
        let voters = &local.meta.membership.voters;
        let others = voters
            .iter()
            .map(|it| it.id)
            .filter(|id| *id != own && active.contains(id) && will_do(*id));
        let others: Vec<RaftId> = others.collect();
        if others.len() < voters.len() / 2 + 1 {
            return None;
        }
        let is_new = |id: RaftId| self.asked.is_none_or(|(before, _)| before != id);
        let held = others.into_iter().filter(|id| local.matched(*id) >= held.get());
        held.max_by_key(|id| (is_new(*id), local.matched(*id)))
    }
}

/// See [`Consensus::hand_over`](crate::Consensus::hand_over).
pub(in crate::consensus) fn hand_over(local: &mut LocalNode, members: &Members) {
    let (own, active) = (local.id(), members.active(local));
    let others = local.meta.membership.voters.iter().map(|it| it.id).filter(|id| *id != own);
    let rank = |id: &RaftId| (active.contains(id), !members.is_low(local, *id), local.matched(*id));
    if let Some(best) = others.max_by_key(rank) {
        hand_over_to(local, best);
    }
}

fn hand_over_to(local: &mut LocalNode, successor: RaftId) {
    if local.role == Role::Leader {
        local.raw.transfer_leader(successor.get());
        local.draw_timeout();
    }
}

/// The last index of each other voter. The leader's own log grows whatever becomes of theirs.
fn held_by_followers(local: &LocalNode) -> impl Iterator<Item = u64> {
    let voters = local.meta.membership.voters.iter().map(|it| it.id);
    voters.filter(|id| *id != local.id()).map(|id| local.matched(id))
}

/// The last index that this node and enough followers for a majority hold.
fn held_by_majority(local: &LocalNode) -> u64 {
    let needed = local.meta.membership.voters.len() / 2;
    let holders = |index: &u64| held_by_followers(local).filter(|it| it >= index).count();
    held_by_followers(local).filter(|index| holders(index) >= needed).max().unwrap_or(0)
}
