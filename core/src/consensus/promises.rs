//! Promises: what this node knows of what it and others have promised or committed.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use loglog_proto::peer::PeerAccepted;
use loglog_proto::{ClusterId, Index, LogId, NodeId, RaftId, Term};
use loglog_storage::Membership;

/// Another node has committed another batch at an index where this node has committed one: the log
/// has forked at or before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fork {
    /// The other node.
    pub peer: RaftId,
    /// What is committed here. If its term is forgotten, this is an upper bound.
    pub ours: LogId,
    /// The term of what is committed there at the same index.
    pub theirs: Term,
}

impl fmt::Display for Fork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { peer, ours, theirs } = self;
        write!(
            f,
            "the log has forked: node {} has committed another batch {} than this node (of term \
             {theirs} there, {} here), \
             so one of the two was put back from an older copy. Keep both directories; \
             docs/backups.md says how to go on",
            peer.node(),
            ours.index,
            ours.term
        )
    }
}

/// A node that was reverted or restored names this index of members in its objections, so that its
/// own side stops until this node restarts. No log gets so far.
pub(super) const PUT_BACK: Index = Index::new(1 << 62);

/// The other side of a fork, which has a majority of its own members.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rival {
    pub(super) fork: Fork,
    /// Index of the change that made those members.
    pub(super) members: Index,
}

/// What this node knows of the promises of others, and of its own.
#[derive(Debug, Default)]
pub(super) struct Promises {
    /// The last batch that each other node has told to be committed.
    pub(super) committed: BTreeMap<RaftId, LogId>,
    /// Nodes that have lost what they told to be committed.
    pub(super) put_back: BTreeSet<RaftId>,
    /// Nodes with another history.
    pub(super) forks: BTreeMap<RaftId, Fork>,
    pub(super) rival: Option<Rival>,
    /// The life of each peer's storage to which `committed` and `forks` refer.
    lives: BTreeMap<RaftId, u64>,
    /// Ticks for which this node has known a leader. They begin anew with the first fork.
    pub(super) led_ticks: usize,
    /// Ticks for which this node has been current, and has gone by members that its log lacks.
    pub(super) hearsay_ticks: usize,
    /// A node whose log could not be compared with ours, and what was committed here then.
    pub(super) incomparable: Option<(RaftId, Index)>,
    /// A member that this node has forgotten, as a receipt proves.
    pub(super) forgotten: Option<NodeId>,
    /// A committed batch that this node lost when it was put back.
    pub(super) lost_batch: Option<LogId>,
    /// The same, where only a node without a majority has shown it.
    pub(super) suspected_loss: Option<LogId>,
    /// What the other nodes held when they accepted our link, and in which life of their storage.
    pub(super) held: BTreeMap<RaftId, PeerAccepted>,
    /// Newer members than the log's, as others named them.
    pub(super) told: Option<Membership>,
    /// Index of the newest members that another node has claimed.
    pub(super) claimed: Index,
    /// The same, as each member has passed it on.
    passed_claims: BTreeMap<RaftId, Index>,
    /// The cluster that calls this node by an incarnation which it is not.
    pub(super) predecessor: Option<ClusterId>,
    /// Set while this node may have forgotten promises.
    pub(super) doubt: Option<Doubt>,
    /// Whether this node was in doubt when it started.
    began_in_doubt: bool,
    /// Whether the doubt came back, which is not saved yet.
    pub(super) has_relapsed: bool,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Doubt {
    /// How far the first leader heard since the start had committed.
    pub(super) owed: Option<Index>,
    /// The last tick at which a member connected that may not know the newest members yet.
    pub(super) arrival_tick: u64,
}

impl Promises {
    pub(super) fn new(is_in_doubt: bool) -> Self {
        let doubt = is_in_doubt.then(Doubt::default);
        Self { doubt, began_in_doubt: is_in_doubt, ..Self::default() }
    }

    /// Puts a node in doubt that was when it started. False: it was not.
    pub(super) fn doubts_again(&mut self) -> bool {
        if self.began_in_doubt && self.doubt.is_none() {
            (self.doubt, self.has_relapsed) = (Some(Doubt::default()), true);
        }
        self.began_in_doubt
    }

    pub(super) const fn is_in_doubt(&self) -> bool {
        self.doubt.is_some()
    }

    /// The first node with another history.
    pub(super) fn fork(&self) -> Option<Fork> {
        self.forks.values().next().copied()
    }

    /// Notes a peer's commit. If the peer `has_lost` that batch, its lower commits are ignored.
    /// A lost batch without a term is a claim of newer members.
    pub(super) fn note_commit(&mut self, peer: RaftId, batch: LogId, has_lost: bool) {
        if has_lost && batch.term == Term::ZERO && self.is_in_doubt() {
            self.passed_claims.insert(peer, batch.index);
        }
        let is_behind = self.put_back.contains(&peer)
            && self.committed.get(&peer).is_some_and(|it| batch < *it);
        if batch.term == Term::ZERO || is_behind {
            return;
        }
        self.committed.insert(peer, batch);
        match has_lost {
            true => self.put_back.insert(peer),
            false => self.put_back.remove(&peer),
        };
    }

    /// Index of the newest members that were claimed to this node or to a member.
    pub(super) fn newest_claim(&self) -> Index {
        self.passed_claims.values().copied().fold(self.claimed, Index::max)
    }

    /// A node that has committed a batch after `last`.
    pub(super) fn ahead_of(&self, last: LogId) -> Option<RaftId> {
        self.committed.iter().find(|(_, committed)| last < **committed).map(|(id, _)| *id)
    }

    pub(super) fn has_forked_from(&self, peer: RaftId) -> bool {
        self.forks.contains_key(&peer)
    }

    /// The life of a peer's storage, as it said when it accepted our link.
    pub(super) fn life_of(&self, peer: RaftId) -> Option<u64> {
        self.held.get(&peer).map(|accepted| accepted.life)
    }

    /// A peer accepted our link at this `tick`.
    pub(super) fn accepted(&mut self, peer: RaftId, accepted: PeerAccepted, tick: u64) {
        // Only a peer's first link counts, or a restart after it reported a loss. Otherwise a
        // member in a crash loop would block elections.
        let is_arrival = self
            .life_of(peer)
            .is_none_or(|before| before != accepted.life && self.put_back.contains(&peer));
        if let Some(doubt) = self.doubt.as_mut().filter(|_| is_arrival) {
            doubt.arrival_tick = tick;
        }
        self.held.insert(peer, accepted);
        self.note_life(peer, accepted.life);
    }

    /// If a peer's storage was recovered since the last time, its log may be another.
    pub(super) fn note_life(&mut self, peer: RaftId, life: u64) {
        if self.lives.insert(peer, life).is_some_and(|before| before != life) {
            self.forks.remove(&peer);
            self.committed.remove(&peer);
            self.put_back.remove(&peer);
            self.passed_claims.remove(&peer);
            self.rival.take_if(|it| (it.fork.peer, it.members) == (peer, PUT_BACK));
        }
    }

    /// Only members count: those of the log, and newer ones that were told.
    pub(super) fn retain(&mut self, members: &[RaftId]) {
        let told = self.told.iter().flat_map(|told| told.voters.iter().chain(&told.learners));
        let told: Vec<RaftId> = told.map(|member| member.id).collect();
        self.committed.retain(|id, _| members.contains(id));
        self.put_back.retain(|id| members.contains(id));
        self.passed_claims.retain(|id, _| members.contains(id));
        self.forks.retain(|id, _| members.contains(id));
        self.held.retain(|id, _| members.contains(id) || told.contains(id));
        self.lives.retain(|id, _| members.contains(id) || told.contains(id));
    }

    /// What somebody else committed is not ours to hold.
    pub(super) fn fork_from(&mut self, fork: Fork) {
        if self.forks.is_empty() {
            // The forked node may have been part of the leader's majority.
            self.led_ticks = 0;
        }
        self.committed.remove(&fork.peer);
        self.forks.insert(fork.peer, fork);
    }
}
