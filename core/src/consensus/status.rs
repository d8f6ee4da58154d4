//! Status: how consensus stands, for the rest of the node and for people.

use loglog_proto::peer::{PeerAccepted, SilentVoter};
use loglog_proto::{ClusterId, Index, NodeId, Offset, RaftId, Term};

use super::{Consensus, Fork, Role, WrongClock, own_id};
use crate::effects::Committed;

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
    /// Whether it lags by some seconds. Uploads would take the line that it needs to catch up.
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
    /// What people have to look at, in a sentence, though the node may serve.
    #[must_use]
    pub fn trouble(&self) -> Option<String> {
        let doubt = "this directory is a copy, or its log was cut or migrated: the node votes \
            again once a leader has brought it up to date, or once all voters are reachable. This \
            includes learners that may have become voters. With data.accept_loss = true it waits \
            for them for 30 election timeouts";
        let outdated = "another node says that members came since: this directory may be a copy \
            from before. If only this node was put back, replace it. If all were, name their peer \
            addresses in cluster.nodes here, and restart (docs/backups.md). If no members came, \
            start once with data.accept_loss = true";
        let reverted = self.forgotten.filter(|_| !self.is_in_doubt).map(|node| {
            format!(
                "directory was put back to before node {node} joined. Stop this node and keep its \
                 directory (docs/backups.md). Or, to give up the newer entries, stop all nodes \
                 that joined since, and restart this node"
            )
        });
        let fork = match (self.fork, reverted) {
            (Some(fork), Some(reverted)) => Some(format!("{fork}. This {reverted}")),
            (None, Some(reverted)) => Some(format!("the log may have forked: this {reverted}")),
            (fork, None) => fork.map(|it| it.to_string()),
        };
        // Waiting does not end the doubt of a copy that lacks what a member has lost.
        let waits = self.is_in_doubt && !self.is_awaited_put_back;
        let copied = if self.is_outdated { Some(outdated) } else { waits.then_some(doubt) };
        let no_space = self.lacking.map(|bytes| {
            format!(
                "the other nodes have trimmed the log beyond the end of this one, and this disk \
                 lacks {bytes} bytes \
                 for a copy of theirs: free some space, or replace this node: `loglog members \
                 replace`"
            )
        });
        let ahead = self.learner_ahead.map(|learner| {
            format!(
                "all voters were put back from copies, and node {learner}, a learner, has newer \
                 entries: make a new cluster from \
                 its directory with `loglog recover`, or give these entries up with \
                 data.accept_loss = true"
            )
        });
        let removed = (self.place == MemberRole::Gone).then_some(
            "this node was removed from its cluster: stop it. Delete its directory, unless some \
                node was put back from a copy or snapshot",
        );
        let full = self.disk_full.then_some(if self.is_full_alone {
            "the disk is nearly full here, so this node will fall behind (check bytes and inodes). \
             Appends go on through the other members, but one more failure may stop them"
        } else {
            "appends are refused, reads go on: the disk is nearly full here, or on so many members \
             that no majority has room (check bytes and inodes)"
        });
        let silent = || {
            self.silent_voter.map(|SilentVoter { node, is_last_spare }| {
                let risk = if is_last_spare { ": one more failure stops appends" } else { "" };
                format!("node {node} does not answer{risk}")
            })
        };
        let predecessor = self.predecessor.map(|cluster| {
            format!(
                "the members of cluster {cluster} know this node with another directory: if it was \
                 lost, what is appended here is not in their log. Stop this node, keep its \
                 directory, and see docs/backups.md"
            )
        });
        let known = removed.or(copied).or(full).map(str::to_owned);
        let awaited = || {
            self.awaited.map(|node| match self.is_awaited_put_back {
                true => format!(
                    "no leader is known: node {node} was put back to an older copy, and this node \
                     lacks what it had committed. Start a member that holds it. If none does, this \
                     node was put back, too: stop it and keep its directory (docs/backups.md)"
                ),
                false => format!(
                    "no leader is known: a leader must hold all that node {node} has committed. \
                     Start a node that holds it. If node {node} has forked, restart this node"
                ),
            })
        };
        let clock = || {
            self.wrong_clock.map(|WrongClock { node, ahead_s }| {
                let direction = if ahead_s < 0 { "behind" } else { "ahead of" };
                format!(
                    "the clock of node {node} is {} s {direction} the others': set it, for \
                     example with NTP, or entries may not be found by their time",
                    ahead_s.unsigned_abs()
                )
            })
        };
        let log_ahead = self.is_log_ahead.then_some(
            "the newest time in the log is hours ahead of the clocks: set them if they are behind. \
             If a leader's clock was ahead once, `loglog trim --older-than` keeps all that came \
             since: trim with --before",
        );
        let incomparable = self.incomparable.map(|node| {
            format!(
                "the logs of this node and node {node} are too many elections apart to be \
                 compared. If one was put back from a copy, keep both directories \
                 (docs/backups.md). Otherwise start this node once with data.accept_loss = true"
            )
        });
        fork.or(incomparable)
            .or(no_space)
            .or(ahead)
            .or(predecessor)
            .or(known)
            .or_else(awaited)
            .or_else(silent)
            .or_else(clock)
            .or(log_ahead.map(str::to_owned))
    }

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
    /// The number that this life of the node's storage has among peers (S23).
    #[must_use]
    pub const fn life(&self) -> u64 {
        self.nonce
    }

    /// How consensus stands.
    #[must_use]
    pub fn status(&self) -> ConsensusStatus {
        let leader = RaftId::from_raw(self.raw.raft.leader_id);
        let awaited = self.awaited();
        let incomparable = self.promises.incomparable.filter(|(_, at)| *at == self.committed.index);
        let has_caught_up = self.to_catch_up.is_some_and(|index| index <= self.committed.index);
        let lags_too_long = self.leader_commits.lags_too_long(self.committed.index);
        ConsensusStatus {
            role: self.role,
            term: Term::new(self.raw.raft.term),
            leader,
            is_current: self.is_current(),
            is_caught_up: self.role == Role::Leader || has_caught_up && !lags_too_long,
            refuses_uploads: self.role != Role::Leader
                && self.leader_commits.refuses_uploads(self.committed.index),
            is_paced: !self.is_held_up && (self.role == Role::Leader || !has_caught_up),
            committed: self.committed,
            durable: self.write.durable().end,
            accepted: PeerAccepted {
                life: self.nonce,
                last: self.write.durable().last,
                term: Term::new(self.raw.raft.term),
                is_in_doubt: self.promises.is_in_doubt(),
                proposed: match self.role {
                    Role::Leader => self.last_of_raft().index,
                    _ => Index::ZERO,
                },
            },
            membership: self.meta.membership.index,
            place: self.place(),
            queued: self.queue.len(),
            in_flight: self.proposed.len(),
            writers: self.writers.len(),
            disk_full: self.disk_full(self.refused_bytes),
            is_full_alone: self.role != Role::Leader && self.majority_space().is_some(),
            is_majority_full: self.is_majority_full(self.refused_bytes),
            fork: self.rival().or_else(|| self.promises.fork()),
            forgotten: self.promises.forgotten,
            incomparable: incomparable.map(|(peer, _)| peer.node()),
            awaited: awaited.map(RaftId::node),
            is_awaited_put_back: awaited.is_some_and(|it| self.promises.put_back.contains(&it)),
            is_in_doubt: self.promises.is_in_doubt(),
            has_been_led: self.has_been_led,
            learner_ahead: self.learner_ahead(),
            is_outdated: self.is_outdated(),
            predecessor: self.promises.predecessor.filter(|_| !self.has_others()),
            lacking: self.lacking(),
            silent_voter: self.silent_voter(),
            wrong_clock: self.clocks.wrong,
            is_log_ahead: self.log_ahead().is_some(),
        }
    }

    /// See [`ConsensusStatus::is_current`].
    pub(super) fn is_current(&self) -> bool {
        let leader = RaftId::from_raw(self.raw.raft.leader_id);
        self.role == Role::Leader
            || leader.is_some_and(|leader| self.is_active(leader))
                && self.leader_commits.previous() <= self.committed.index
    }

    fn place(&self) -> MemberRole {
        let membership = &self.meta.membership;
        if self.is_removed {
            MemberRole::Gone
        } else if self.is_voter() {
            MemberRole::Voter
        } else if membership.learners.iter().any(|it| it.id == own_id(&self.meta)) {
            MemberRole::Learner
        } else if membership.index == Index::ZERO {
            MemberRole::Joining
        } else {
            MemberRole::Gone
        }
    }
}
