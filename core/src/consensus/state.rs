//! State: what consensus knows. The other files of this folder change it.

use std::collections::{BTreeMap, HashMap, VecDeque};

use bytes::Bytes;
use loglog_proto::peer::{PeerStanding, RaftMessage};
use loglog_proto::response::Appended;
use loglog_proto::{Index, LogId, Offset, RaftId};
use loglog_storage::{LogStart, Mark, MetaState, NewEntry};
use raft::{GetEntriesContext, RawNode, StateRole};
use rand::rngs::StdRng;

use super::clocks::Clocks;
use super::disk::Disk;
use super::late_votes::LateVotes;
use super::leader_commits::LeaderCommits;
use super::line::Line;
use super::log_store::LogStore;
use super::order::{Order, Ordered, Trial};
use super::promises::Promises;
use super::queue::Queue;
use super::read_index::ReadIndexQueue;
use super::seals::Seals;
use super::settings::Settings;
use super::window::Window;
use crate::effects::{Answer, Committed, Install};
use crate::membership::Reached;
use crate::payloads::gate::Gate;
use crate::payloads::inline;
use crate::payloads::uncommitted::UncommittedPayloads;
use crate::times::Times;
use crate::write_queue::WriteQueue;
use crate::writers::Writers;

/// The state machine. `T` says where an answer goes; it comes back with that answer,
/// once, in [`Effect::AnswerClients`](crate::Effect::AnswerClients).
pub struct Consensus<T> {
    pub(super) settings: Settings,
    pub(super) raw: RawNode<LogStore>,
    pub(super) rng: StdRng,
    /// The election timeout drawn for this term and role (S18).
    pub(super) timeout: (u64, StateRole, usize),
    pub(super) late_votes: LateVotes,
    pub(super) meta: MetaState,
    pub(super) writers: Writers,
    pub(super) times: Times,
    pub(super) seals: Seals,
    pub(super) queue: Queue<T>,
    pub(super) window: Window,
    pub(super) proposed: VecDeque<Proposed<T>>,
    pub(super) gate: Gate,
    pub(super) uncommitted: UncommittedPayloads,
    /// While it leads others.
    pub(super) recent: inline::Recent,
    /// Small payloads of old batches that were read for a peer, until the messages of this
    /// turn are made.
    pub(super) read_inline: HashMap<LogId, Bytes>,
    pub(super) write: WriteQueue,
    /// Messages that wait until the `Ready` of that number is persisted (S15).
    pub(super) held: VecDeque<(u64, Vec<RaftMessage>)>,
    pub(super) committed: Committed,
    /// How much of it the shell was told; at a start it knows of the mark.
    pub(super) told: Committed,
    pub(super) read_index: ReadIndexQueue<T>,
    /// Refusals that need no certainty, for the next turn.
    pub(super) refused: Vec<(T, Answer)>,
    /// Answers to repeated appends, by the end that must be committed first.
    pub(super) repeats: BTreeMap<(Offset, u64), (T, Appended)>,
    pub(super) repeats_next: u64,
    /// Makes this life's ReadIndex contexts unlike any other's (S20).
    pub(super) nonce: u64,
    /// Old batches that the shell reads for raft-rs.
    pub(super) fetching: Vec<(u64, Index, GetEntriesContext)>,
    pub(super) fetches: u64,
    /// For each peer, the reads that are on their way to it.
    pub(super) sent_reads: BTreeMap<u64, Vec<SentRead>>,
    /// Reads that wait for an acknowledgement, by their first batches.
    pub(super) deferred_reads: Vec<(Index, GetEntriesContext)>,
    /// Number of the newest `Ready`.
    pub(super) last_ready: u64,
    /// Number of the newest `Ready` that has reached the disk.
    pub(super) persisted_ready: u64,
    pub(super) available: u64,
    /// For so many ticks a majority has answered and appends were refused for want of space.
    pub(super) full_ticks: usize,
    /// The last commits before the present one, the oldest first.
    pub(super) recent_commits: VecDeque<Committed>,
    /// Bytes of the append that was refused last for want of space, until there is room
    /// for as many.
    pub(super) refused_bytes: u64,
    pub(super) disk: Disk,
    pub(super) line: Line,
    /// Who was asked last to lead instead, and when, in ticks.
    pub(super) asked: Option<(RaftId, u64)>,
    pub(super) role: Role,
    /// The tick at which `role` last changed.
    pub(super) role_since: u64,
    /// Orders to be decided, and those whose control entries are not committed yet.
    pub(super) orders: VecDeque<(T, Order, bool)>,
    pub(super) ordered: VecDeque<Ordered<T>>,
    pub(super) trial: Option<Trial<T>>,
    /// Where this node is reached, if that is better known than by the membership.
    pub(super) addresses: Option<(Reached, Reached)>,
    /// Ticks since the start, and at which of them each peer was heard last.
    pub(super) ticks: u64,
    pub(super) heard: BTreeMap<RaftId, u64>,
    pub(super) promises: Promises,
    pub(super) has_been_led: bool,
    /// To be told to peers that lack committed batches.
    pub(super) objections: Vec<RaftMessage>,
    /// What each peer said last of how it stands.
    pub(super) standings: BTreeMap<RaftId, HeardStanding>,
    pub(super) clocks: Clocks,
    /// How this node stands, to be told to its peers.
    pub(super) standing: Option<PeerStanding>,
    /// A start that a peer has trimmed to, until the next turn (S36).
    pub(super) heard_start: Option<LogStart>,
    /// The present leader's start, if this node is full or installs a snapshot.
    /// No term can be compared for it, so no other node's word counts.
    pub(super) out_of_reach: Option<LogStart>,
    /// Whether appends wait until a voter that lags has caught up, as the leader knows or said.
    pub(super) is_held_up: bool,
    pub(super) leader_commits: LeaderCommits,
    /// What the leader had committed when this node first heard it say so.
    pub(super) to_catch_up: Option<Index>,
    /// Leaders whose snapshot we could not get.
    pub(super) failed_installs: Vec<RaftId>,
    /// A snapshot that the shell is to get.
    pub(super) install: Option<Box<Install>>,
    /// Whether it is being copied, or waits for space.
    pub(super) is_installing: bool,
    pub(super) no_space: Option<NoSpace>,
    /// Whether the members say that this node is none any more, which its own log may never tell.
    pub(super) is_removed: bool,
}

/// A batch of ours that is not committed yet.
pub(super) struct Proposed<T> {
    pub(super) log_id: LogId,
    pub(super) entries: Vec<NewEntry>,
    pub(super) waiting: Vec<(T, Appended)>,
}

/// What a node does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Leader,
    Follower,
    /// Wants to lead.
    Candidate,
}

/// The disk had too little space for a snapshot.
#[derive(Clone, Copy, Debug)]
pub(super) struct NoSpace {
    /// How many were lacking.
    pub(super) bytes: u64,
    /// The tick at which the snapshot is requested again.
    pub(super) until: u64,
    /// What was committed then. A node that gets further needs no snapshot.
    pub(super) committed: Index,
}

impl<T> Consensus<T> {
    /// The mark never passes what is synced here (S6).
    pub(super) fn mark(&self) -> Mark {
        let durable = self.write.durable();
        if self.committed.index <= durable.last.index {
            Mark { index: self.committed.index, offset: self.committed.offset }
        } else {
            Mark { index: durable.last.index, offset: durable.end }
        }
    }

    pub(super) fn has_others(&self) -> bool {
        let membership = &self.meta.membership;
        membership.voters.len() + membership.learners.len() > 1
    }

    pub(super) fn is_sole_voter(&self) -> bool {
        let voters = &self.meta.membership.voters;
        voters.len() == 1 && voters[0].id == own_id(&self.meta)
    }

    pub(super) fn is_voter(&self) -> bool {
        self.meta.membership.voters.iter().any(|it| it.id == own_id(&self.meta))
    }
}

pub(super) const fn own_id(meta: &MetaState) -> RaftId {
    RaftId::new(meta.node, meta.incarnation)
}

/// What a peer said last of how it stands.
#[derive(Clone, Copy, Debug)]
pub(super) struct HeardStanding {
    pub(super) said: PeerStanding,
    /// Batches that this node knew to be committed, and the peer did not.
    pub(super) behind: u64,
    /// Our tick when it came.
    pub(super) at: u64,
    /// How far the peer's wall clock is ahead of our steady one.
    pub(super) clock_ahead_ms: i64,
    /// The end of its log when it told this, or our own end if it is far behind.
    pub(super) held_end: Offset,
    /// Whether it lacks an unknown number of bytes.
    pub(super) is_far_behind: bool,
}

/// Old batches that a peer has not acknowledged yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct SentRead {
    pub(super) first: Index,
    /// What they count for against the limit.
    pub(super) bytes: u64,
}
