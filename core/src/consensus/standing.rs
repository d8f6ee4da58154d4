//! Standing: how this node and the other members stand, as far as it knows.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use loglog_proto::peer::{PeerStanding, SilentVoter};
use loglog_proto::{Index, RaftId};
use loglog_storage::{LogStart, Membership};
use raft::{ProgressState, SnapshotStatus};

use super::clocks::LOG_AHEAD_FROM;
use super::state::HeardStanding;
use super::{Consensus, Moment, PeerProgress, Role, own_id};

/// Ticks after which a member that said nothing counts as absent, in election timeouts.
const ABSENT_TIMEOUTS: u64 = 2;
/// Ticks between two tellings of how this node stands.
const STANDING_TICKS: u64 = 10;
/// Ticks after which a peer that did not tell how it stands is silent.
const SILENT_TICKS: u64 = 3 * STANDING_TICKS;

impl<T> Consensus<T> {
    /// A peer says how it stands `now`.
    pub fn stands(&mut self, peer: RaftId, standing: PeerStanding, now: Moment) {
        if self.promises.has_forked_from(peer) {
            return;
        }
        let behind = self.committed.index.get().saturating_sub(standing.committed.get());
        let clock_ahead_ms = now.ahead_ms(standing.unix_ms);
        let held = standing.committed.max(Index::new(self.matched(peer)));
        let held_end = self.recent_end_of(held).filter(|_| !standing.is_copying);
        let heard = HeardStanding {
            said: standing,
            behind,
            at: self.ticks,
            clock_ahead_ms,
            held_end: held_end.unwrap_or_else(|| self.raw.store().end()),
            is_far_behind: held_end.is_none(),
        };
        self.standings.insert(peer, heard);
        if self.raw.raft.leader_id == peer.get() {
            self.to_catch_up.get_or_insert(standing.committed);
            self.is_held_up = standing.is_held_up;
            self.leader_commits.note(standing.committed, self.committed.index, now.steady_ms);
        }
        let (offset, index, previous_term) = standing.start;
        let start = LogStart { offset, index, previous_term };
        let is_leader = self.raw.raft.leader_id == peer.get();
        // Batches of its term prove that its log contains ours.
        let has_followed = self.raw.store().last().term.get() == self.raw.raft.term;
        if is_leader && has_followed && index > self.committed.index && !self.has_room(0) {
            self.out_of_reach = Some(start);
        }
        if self.is_start_of_this_log(peer) {
            // The furthest one heard; another peer that lags must not hide it.
            self.heard_start = self.heard_start.filter(|it| it.index >= index).or(Some(start));
        }
        if self.role == Role::Leader
            && !standing.is_copying
            && self
                .raw
                .raft
                .prs()
                .get(peer.get())
                .is_some_and(|it| it.state == ProgressState::Snapshot)
        {
            // It never got the snapshot, or has given it up; or the news crossed, and a second
            // snapshot changes nothing.
            self.raw.report_snapshot(peer.get(), SnapshotStatus::Failure);
        }
    }

    /// Whether what `peer` has trimmed was trimmed by this log, and not by a later history
    /// from before this node and others were put back from copies (found by an adversary: that
    /// undid the restore).
    fn is_start_of_this_log(&self, peer: RaftId) -> bool {
        match self.role {
            // A peer of another history acknowledges nothing to this leader.
            Role::Leader => {
                !self.has_room(self.refused_bytes)
                    && !self.promises.is_in_doubt()
                    && self.matched(peer) > 0
            }
            Role::Follower | Role::Candidate => self.raw.raft.leader_id == peer.get(),
        }
    }

    /// How this node stands, for its peers, now and then.
    pub(super) fn tell_standing(&mut self) {
        self.ticks += 1;
        self.watch_space();
        if self.raw.raft.leader_id == 0 {
            // What is committed meanwhile may be much.
            self.to_catch_up = None;
        }
        if self.no_space.is_some_and(|it| it.until == self.ticks) {
            self.want_snapshot();
        }
        if self.ticks.is_multiple_of(STANDING_TICKS) {
            self.compare_clocks();
            let start = self.meta.start;
            if self.role == Role::Leader {
                self.is_held_up = self.lacks_holders();
            }
            self.standing = Some(PeerStanding {
                free: self.available,
                free_min: Some(self.settings.free_min),
                start: (start.offset, start.index, start.previous_term),
                is_copying: self.is_installing,
                committed: self.committed.index,
                is_held_up: self.is_held_up,
                silent_voter: self.silent_voter().filter(|_| self.role == Role::Leader),
                unix_ms: self.clocks.now.unix_ms,
            });
        }
    }

    pub(super) fn read_clocks(&mut self, now: Moment) {
        self.clocks.now = now;
        if self.is_sole_voter() && !self.has_others() {
            self.clocks.follow_own();
        } else if self.clocks.time().is_none() {
            self.compare_clocks();
        }
    }

    fn compare_clocks(&mut self) {
        let heard = |told: &HeardStanding| self.ticks - told.at <= SILENT_TICKS;
        let others = self.standings.iter().filter(|(_, told)| heard(told));
        let others = others.map(|(id, told)| (told.clock_ahead_ms, id.node()));
        let clocks = others.chain([(self.clocks.own_ahead_ms(), self.meta.node)]).collect();
        let voters = &self.meta.membership.voters;
        let is_known = |id| id == own_id(&self.meta) || self.standings.get(&id).is_some_and(heard);
        let known_voters = voters.iter().filter(|voter| is_known(voter.id)).count();
        self.clocks.compare(clocks, known_voters > voters.len() / 2);
    }

    /// The newest time in the log, if it is much ahead of the members' clocks.
    pub(super) fn log_ahead(&self) -> Option<Duration> {
        let newest = self.times.now(Duration::ZERO);
        (newest >= self.clocks.time()? + LOG_AHEAD_FROM).then_some(newest)
    }

    /// Whether the voters that answer and hold all that is committed are no majority.
    fn lacks_holders(&self) -> bool {
        let (active, voters) = (self.active(), &self.meta.membership.voters);
        let committed = self.committed.index.get();
        let holds = |id: &RaftId| active.contains(id) && self.matched(*id) >= committed;
        voters.iter().filter(|it| holds(&it.id)).count() < voters.len() / 2 + 1
    }

    /// Those that this leader heard from lately, itself included.
    pub(super) fn active(&self) -> BTreeSet<RaftId> {
        let heard = self.heard.keys().copied().filter(|id| self.is_active(*id));
        heard.chain([own_id(&self.meta)]).collect()
    }

    /// Whether another member was heard lately.
    pub(super) fn is_active(&self, id: RaftId) -> bool {
        let limit = ABSENT_TIMEOUTS * self.settings.election_ticks as u64;
        self.heard.get(&id).is_some_and(|at| self.ticks.saturating_sub(*at) <= limit)
    }

    /// Whether a peer has told lately how it stands.
    pub(super) fn has_recent_standing(&self, id: RaftId) -> bool {
        self.standings.get(&id).is_some_and(|told| self.ticks - told.at <= SILENT_TICKS)
    }

    /// A voter that does not answer the leader, though it has had the time to. The others know it
    /// from their leader.
    pub(super) fn silent_voter(&self) -> Option<SilentVoter> {
        if self.role != Role::Leader {
            let leader = RaftId::from_raw(self.raw.raft.leader_id)?;
            // A node that has just come back is not silent, whatever the leader told before.
            let silent = self.standings.get(&leader)?.said.silent_voter;
            return silent.filter(|it| it.node != self.meta.node);
        }
        let limit = ABSENT_TIMEOUTS * self.settings.election_ticks as u64;
        if self.ticks - self.role_since <= limit {
            return None;
        }
        let (active, voters) = (self.active(), &self.meta.membership.voters);
        let mut silent = voters.iter().filter(|it| !active.contains(&it.id));
        let first = silent.next()?;
        let answering = voters.len() - 1 - silent.count();
        Some(SilentVoter {
            node: first.id.node(),
            is_last_spare: answering <= voters.len() / 2 + 1,
        })
    }

    pub(super) fn matched(&self, id: RaftId) -> u64 {
        self.raw.raft.prs().get(id.get()).map_or(0, |progress| progress.matched)
    }

    /// How every other member stands.
    #[must_use]
    pub fn peers(&self) -> Vec<PeerProgress> {
        let (leads, own, committed) =
            (self.role == Role::Leader, own_id(&self.meta), self.committed.index.get());
        let others = ids(&self.meta.membership).into_iter().filter(|id| *id != own);
        let peer = |id| {
            let told = self.standings.get(&id);
            // Since then both have gone on about as fast, unless the peer is silent.
            let about = |told: &HeardStanding| match self.ticks - told.at {
                0..=SILENT_TICKS => Index::new(committed.saturating_sub(told.behind)),
                _ => told.said.committed,
            };
            let matched = if leads { Some(Index::new(self.matched(id))) } else { told.map(about) };
            let heard = self.heard.get(&id).copied().max(told.map(|told| told.at));
            PeerProgress {
                id,
                matched,
                matched_end: matched.and_then(|index| self.raw.store().end_of(index)),
                silent_ticks: heard.map(|at| self.ticks.saturating_sub(at)),
            }
        };
        others.map(peer).collect()
    }

    pub(super) fn lags(&self) -> BTreeMap<RaftId, u64> {
        let lag = |id: RaftId| (id, self.committed.index.get().saturating_sub(self.matched(id)));
        ids(&self.meta.membership).into_iter().map(lag).collect()
    }
}

/// Every member's id.
pub(super) fn ids(membership: &Membership) -> Vec<RaftId> {
    membership.voters.iter().chain(&membership.learners).map(|it| it.id).collect()
}
