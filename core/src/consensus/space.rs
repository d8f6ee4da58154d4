//! Space: how many bytes of appends the disks of this node and of a majority can still take (S37).
//!
//! A peer tells its free space once a second. It also needs space for all that it lacked then, and
//! for all that was proposed since.

use loglog_proto::{Index, Offset, RaftId};

use super::{Consensus, Role, own_id};

/// A peer that lacks more commits than this is far behind. One that takes part lacks a few.
const RECENT_COMMITS_MAX: usize = 1024;

/// So many election timeouts may appends be refused while a voter is absent: more than a restart.
const FULL_TIMEOUTS: usize = 60;

/// Bytes above the reserve. `None` is below the reserve, and less than any number.
pub(super) type Space = Option<u64>;

impl<T> Consensus<T> {
    /// The committed end is about to move.
    pub(super) fn remember_commit(&mut self) {
        if self.recent_commits.len() == RECENT_COMMITS_MAX {
            self.recent_commits.pop_front();
        }
        self.recent_commits.push_back(self.committed);
    }

    /// Where a batch ends, or one shortly before it. `None` if it is old.
    pub(super) fn recent_end_of(&self, index: Index) -> Option<Offset> {
        let store = self.raw.store();
        if index >= self.committed.index {
            return Some(store.end_of(index).unwrap_or_else(|| store.end()));
        }
        let before = self.recent_commits.partition_point(|it| it.index <= index).checked_sub(1)?;
        Some(self.recent_commits[before].offset)
    }

    pub(super) const fn own_space(&self) -> Space {
        self.available.checked_sub(self.settings.free_min)
    }

    /// What a peer has left once it holds this log. One that has not told has enough.
    pub(super) fn space_of(&self, id: RaftId) -> Space {
        let Some(told) = self.standings.get(&id) else { return Some(u64::MAX) };
        let trimmed = self.meta.start.offset.get().saturating_sub(told.said.start.0.get());
        let lacking = self.raw.store().end().get().saturating_sub(told.held_end.get());
        let free = told.said.free.saturating_add(trimmed).checked_sub(lacking)?;
        // An older program does not tell its reserve.
        free.checked_sub(told.said.free_min.unwrap_or(self.settings.free_min))
    }

    /// What a majority of the voters can take.
    pub(super) fn majority_space(&self) -> Space {
        let own = own_id(&self.meta);
        let voters = self.meta.membership.voters.iter().map(|it| it.id);
        let space = |id| if id == own { self.own_space() } else { self.space_of(id) };
        let takes_part = |id: &RaftId| {
            let is_far_behind = self.standings.get(id).is_some_and(|told| told.is_far_behind);
            // Followers hear nothing else from each other.
            let answers =
                self.is_active(*id) || (self.role != Role::Leader && self.has_recent_standing(*id));
            *id == own || (answers && !is_far_behind)
        };
        let mut taking: Vec<_> = voters.clone().filter(takes_part).map(space).collect();
        taking.sort_unstable_by(|one, other| other.cmp(one));
        let of_majority = taking.get(voters.len() / 2).copied().flatten();
        // Absent voters block commits anyway. That is no full disk if every voter has space.
        of_majority.max(voters.map(space).min().unwrap_or_else(|| self.own_space()))
    }

    /// A tick has passed.
    pub(super) fn watch_space(&mut self) {
        let voters = &self.meta.membership.voters;
        let answering = voters.iter().filter(|it| self.is_active(it.id)).count() + 1;
        // A follower's own disk stops no append, and it may lead later.
        let may_commit = self.role == Role::Leader && answering > voters.len() / 2;
        let is_blocked = may_commit && self.disk_full(self.refused_bytes);
        self.full_ticks = if is_blocked { self.full_ticks + 1 } else { 0 };
    }

    /// Whether only a trim can make space. Entries are deleted for this reason (S43), so an absent
    /// voter counts as one that has space, until appends have been refused for a while.
    pub(super) fn is_majority_full(&self, wanted: u64) -> bool {
        if self.full_ticks > FULL_TIMEOUTS * self.settings.election_ticks {
            return true;
        }
        let (own, voters) = (own_id(&self.meta), &self.meta.membership.voters);
        let is_full = |id: RaftId| match id == own {
            true => !self.has_room(wanted),
            false => self.has_recent_standing(id) && self.space_of(id) < Some(wanted),
        };
        voters.iter().filter(|it| !is_full(it.id)).count() <= voters.len() / 2
    }

    /// What appends may take.
    pub(super) fn space(&self) -> Space {
        self.own_space().min(self.majority_space())
    }

    /// Whether this node has the space for so many bytes more.
    pub(super) fn has_room(&self, wanted: u64) -> bool {
        self.own_space() >= Some(wanted)
    }

    /// Whether this node or a majority lacks the space for so many bytes.
    pub(super) fn disk_full(&self, wanted: u64) -> bool {
        self.space() < Some(wanted)
    }

    /// Whether a peer is below its reserve.
    pub(super) fn is_low(&self, id: RaftId) -> bool {
        self.space_of(id).is_none()
    }
}
