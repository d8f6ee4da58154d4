//! Raft's messages as nodes send them: no protobuf travels (S19).

use bytes::Bytes;

use crate::ids::RaftId;
use crate::position::{Index, LogId, Term};

pub const RAFT_ENTRIES_MAX: usize = 32_768;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RaftKind {
    Append,
    AppendResponse,
    RequestVote,
    RequestVoteResponse,
    RequestPreVote,
    RequestPreVoteResponse,
    Heartbeat,
    HeartbeatResponse,
    TransferLeader,
    TimeoutNow,
    ReadIndex,
    ReadIndexResponse,
    Snapshot,
    SnapshotStatus,
}

impl RaftKind {
    const ALL: [Self; 14] = [
        Self::Append,
        Self::AppendResponse,
        Self::RequestVote,
        Self::RequestVoteResponse,
        Self::RequestPreVote,
        Self::RequestPreVoteResponse,
        Self::Heartbeat,
        Self::HeartbeatResponse,
        Self::TransferLeader,
        Self::TimeoutNow,
        Self::ReadIndex,
        Self::ReadIndexResponse,
        Self::Snapshot,
        Self::SnapshotStatus,
    ];

    pub(super) fn number(self) -> u64 {
        Self::ALL.iter().position(|kind| *kind == self).map_or(0, |at| at as u64 + 1)
    }

    pub(super) fn from_number(number: u64) -> Option<Self> {
        let at = usize::try_from(number).ok()?.checked_sub(1)?;
        Self::ALL.get(at).copied()
    }
}

/// A message of Raft. Fields that a kind does not use are zero or empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RaftMessage {
    pub kind: RaftKind,
    pub from: RaftId,
    pub to: RaftId,
    pub term: Term,
    /// Term at `index`.
    pub log_term: Term,
    /// The batch before `entries`, the last one held, or the result of a ReadIndex.
    pub index: Index,
    /// How far the sender has committed.
    pub commit: Index,
    /// Term at `commit`.
    pub commit_term: Term,
    pub reject: bool,
    /// What the receiver holds instead. In a request for a vote, the index of a change of members
    /// that the candidate has not applied.
    pub reject_hint: Index,
    /// For `core` only: a ReadIndex context, the kind of a campaign, or what a snapshot says
    /// of the log.
    pub context: Bytes,
    /// Batches to append, or the context of a ReadIndex.
    pub entries: Vec<RaftEntry>,
}

impl RaftMessage {
    /// A message with nothing but its head.
    #[must_use]
    pub const fn empty(kind: RaftKind, from: RaftId, to: RaftId, term: Term) -> Self {
        Self {
            kind,
            from,
            to,
            term,
            log_term: Term::ZERO,
            index: Index::ZERO,
            commit: Index::ZERO,
            commit_term: Term::ZERO,
            reject: false,
            reject_hint: Index::ZERO,
            context: Bytes::new(),
            entries: Vec::new(),
        }
    }
}

/// A batch as Raft orders it: references to payloads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RaftEntry {
    pub log_id: LogId,
    /// Encoded by `core::batch`.
    pub content: Bytes,
    /// Its payloads of up to [`INLINE_BYTES_MAX`](crate::limits::INLINE_BYTES_MAX), one after
    /// the other. Empty if the leader does not have them in memory: then they are fetched
    /// like larger ones.
    pub inline: Bytes,
}
