//! Status: how consensus stands, for the rest of the node and for people.

use std::time::Duration;

use loglog_proto::peer::{PeerAccepted, SilentVoter};
use loglog_proto::{ClusterId, Index, NodeId, Offset, RaftId, Term};

use super::{Consensus, Fork, Role, WrongClock};
use crate::effects::Committed;
use crate::log::names::{Cursor, HoldSet, NamedWriters, Positions};
use crate::log::retention::Leeway;
use loglog_proto::marks::AHEAD_MIN;

/// How consensus stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConsensusStatus {
    /// What the node does.
    pub role: Role,
    pub term: Term,
    /// Who leads, where known.
    pub leader: Option<RaftId>,
    /// Whether it leads, or heard the leader lately and has all that was committed a second ago.
    /// Otherwise its readers would wait in vain for new entries.
    pub is_current: bool,
    /// Whether it has had all that was committed, since it last found its leader, and has not
    /// fallen ten seconds behind.
    pub is_caught_up: bool,
    /// Whether it lags by some seconds. Uploads would take the link that it needs to catch up.
    pub refuses_uploads: bool,
    /// Whether this node limits its copy rate. It does not while appends wait for a lagging voter,
    /// or once it has caught up as a follower: the log may grow faster than the limit.
    pub is_paced: bool,
    /// How far the log is committed.
    pub committed: Committed,
    /// How far it is synced here.
    pub durable: Offset,
    /// What a peer is told when it says hello.
    pub accepted: PeerAccepted,
    /// Index of the membership that this node goes by.
    pub membership: Index,
    /// Whether this node counts for the quorum, or only follows, or is no member (any
    /// more, or yet).
    pub place: MemberRole,
    /// Appends that wait for their place.
    pub queued: usize,
    /// Batches that this node proposed and that are not committed yet.
    pub in_flight: usize,
    pub writers: usize,
    /// Whether this node or a majority is below its reserve of space.
    pub disk_full: bool,
    /// Whether appends go on all the same, since this node follows and the others have space.
    pub is_full_alone: bool,
    /// Whether it is known that no majority has space, so that only a trim can help.
    pub is_majority_full: bool,
    pub leeway: Leeway,
    /// Another node whose committed log contradicts this one's (S40).
    pub fork: Option<Fork>,
    /// A member that this node has forgotten: a receipt proves that its directory was reverted
    /// (S40).
    pub forgotten: Option<NodeId>,
    /// A node whose vote or snapshot is refused, since too many terms lie between the logs (S40).
    pub incomparable: Option<NodeId>,
    /// While there is no leader: a node that has committed batches that this one lacks (S39).
    pub awaited: Option<NodeId>,
    /// Whether that node was put back, and has lost these batches itself (S40).
    pub is_awaited_put_back: bool,
    /// Whether this node doubts its own promises, and so does not vote as it likes (S39).
    pub is_in_doubt: bool,
    /// Whether this node has had a leader since its start. Else it may run on a copy, and the
    /// members that it knows are another node's.
    pub has_been_led: bool,
    /// While this node is in doubt: a learner that holds newer batches than all voters.
    pub learner_ahead: Option<NodeId>,
    /// Whether another node says that there are newer members: the directory may be a copy from
    /// before. In doubt this node does not vote then. Else it leads on if it is alone, since
    /// anybody can say so.
    pub is_outdated: bool,
    /// While this node is alone: a cluster whose members call it by another incarnation.
    pub predecessor: Option<ClusterId>,
    /// Bytes that the disk lacks for a copy of the log, if this node needs one to continue.
    pub lacking: Option<u64>,
    /// A voter that does not answer the leader.
    pub silent_voter: Option<SilentVoter>,
    pub wrong_clock: Option<WrongClock>,
    /// Whether the newest time in the log is hours ahead of the members' clocks: a leader's clock
    /// was wrong once, or all are now.
    pub is_log_ahead: bool,
}

impl ConsensusStatus {
    /// Whether what this node has committed may not be the cluster's log: another node contradicts
    /// it, and no leader that agrees with it is known.
    #[must_use]
    pub const fn is_contradicted(&self) -> bool {
        (self.fork.is_some() || self.forgotten.is_some()) && self.leader.is_none()
    }
}

/// How another member stands, as far as this node knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerProgress {
    pub id: RaftId,
    /// The last batch that it holds: exact if this node leads, else an estimate.
    pub matched: Option<Index>,
    /// Where that batch ends, if it is recent enough to be known from memory.
    pub matched_end: Option<Offset>,
    /// Ticks since it was heard last.
    pub silent_ticks: Option<u64>,
}

/// A node's place in its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberRole {
    /// Counts for the quorum.
    Voter,
    Learner,
    /// Not taken in yet.
    Joining,
    Gone,
}

impl<T> Consensus<T> {
    /// The newest time in the log, if it is much ahead of the members' clocks.
    pub(super) fn log_ahead(&self) -> Option<Duration> {
        let newest = self.times.now(Duration::ZERO);
        (newest >= self.members.clocks().time()? + AHEAD_MIN).then_some(newest)
    }

    /// The named writers, as far as the log is committed.
    #[must_use]
    pub const fn named_writers(&self) -> &NamedWriters {
        &self.writers.names.writers
    }

    /// The committed cursors, the slowest first.
    pub fn cursors(&self) -> impl Iterator<Item = &Cursor> {
        self.writers.names.cursors()
    }

    /// The committed holds.
    #[must_use]
    pub const fn hold_set(&self) -> &HoldSet {
        self.writers.names.holds()
    }

    /// The committed positions of archives.
    #[must_use]
    pub const fn positions(&self) -> &Positions {
        self.writers.names.positions()
    }

    /// The committed cursor of a reader that is furthest behind.
    #[must_use]
    pub fn slowest_cursor(&self) -> Option<&Cursor> {
        self.writers.names.slowest_cursor()
    }

    /// No user's entry lies behind this offset, the uncommitted ones included.
    #[must_use]
    pub fn users_end(&self) -> Offset {
        self.writers.users_end()
    }

    /// The storage epoch: a number that is drawn anew at each recovery (S23).
    #[must_use]
    pub const fn storage_epoch(&self) -> u64 {
        self.local.storage_epoch
    }

    /// How consensus stands.
    #[must_use]
    pub fn status(&self) -> ConsensusStatus {
        let leader = RaftId::from_raw(self.local.raw.raft.leader_id);
        let awaited = self.history.awaited(&self.local);
        ConsensusStatus {
            role: self.local.role,
            term: Term::new(self.local.raw.raft.term),
            leader,
            is_current: self.follower.is_current(&self.local, &self.members),
            is_caught_up: self.follower.is_caught_up(&self.local),
            refuses_uploads: self.follower.refuses_uploads(&self.local),
            is_paced: !self.members.is_held_up()
                && (self.local.role == Role::Leader || !self.follower.has_caught_up(&self.local)),
            committed: self.local.committed,
            durable: self.write.durable().end,
            accepted: PeerAccepted {
                life: self.local.storage_epoch,
                last: self.write.durable().last,
                term: Term::new(self.local.raw.raft.term),
                is_in_doubt: self.history.is_in_doubt(),
                proposed: match self.local.role {
                    Role::Leader => self.local.last_of_raft().index,
                    _ => Index::ZERO,
                },
            },
            membership: self.local.meta.membership.index,
            place: self.members.place(&self.local),
            queued: self.leader.queued(),
            in_flight: self.leader.in_flight(),
            writers: self.writers.len(),
            disk_full: self.members.disk_full(&self.local, self.members.refused_bytes()),
            is_full_alone: self.local.role != Role::Leader
                && self.members.majority_space(&self.local).is_some(),
            is_majority_full: self
                .members
                .is_majority_full(&self.local, self.members.wanted_bytes()),
            leeway: self.members.leeway(&self.local),
            fork: self.history.rival(&self.local).or_else(|| self.history.fork()),
            forgotten: self.history.forgotten(),
            incomparable: self.history.incomparable(&self.local),
            awaited: awaited.map(RaftId::node),
            is_awaited_put_back: awaited.is_some_and(|it| self.history.is_put_back(it)),
            is_in_doubt: self.history.is_in_doubt(),
            has_been_led: self.history.has_been_led(),
            learner_ahead: self.history.learner_ahead(&self.local),
            is_outdated: self.history.is_outdated(&self.local),
            predecessor: self.history.predecessor(&self.local),
            lacking: self.follower.lacking(&self.local),
            silent_voter: self.members.silent_voter(&self.local),
            wrong_clock: self.members.clocks().wrong,
            is_log_ahead: self.log_ahead().is_some(),
        }
    }
}
