//! The content of `meta`.

use std::cmp::Ordering;

use loglog_proto::header::SegmentHeader;
use loglog_proto::{ClusterId, Incarnation, Index, Length, NodeId, Offset, RaftId, Term};

use super::trimmed_terms::TrimmedTerms;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    pub id: RaftId,
    pub peer_address: String,
    pub client_address: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Membership {
    /// Index of the batch that made it; 1 at genesis.
    pub index: Index,
    /// What the log may contain, and nodes say to each other: one of
    /// [`LEVELS`](loglog_proto::versions::LEVELS).
    pub level: u32,
    /// Members that count for the quorum.
    pub voters: Vec<Member>,
    /// Members without a vote.
    pub learners: Vec<Member>,
}

impl Membership {
    /// Whether there is no other node.
    #[must_use]
    pub fn is_alone(&self) -> bool {
        self.voters.len() < 2 && self.learners.is_empty()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogStart {
    /// The first byte that is kept.
    pub offset: Offset,
    /// The first index that is kept.
    pub index: Index,
    /// Term of the batch before.
    pub previous_term: Term,
}

impl LogStart {
    /// The log of a new cluster. Index 1 of term 1 stands for the cluster's birth, and no
    /// entry holds it.
    pub const GENESIS: Self =
        Self { offset: Offset::ZERO, index: Index::new(2), previous_term: Term::new(1) };

    /// A node that waits to join a cluster. It lies before genesis, so the node begins
    /// with a snapshot.
    pub const NOTHING: Self =
        Self { offset: Offset::ZERO, index: Index::new(1), previous_term: Term::ZERO };

    /// Where the log begins if this segment is its first.
    #[must_use]
    pub const fn of(header: &SegmentHeader) -> Self {
        Self {
            offset: header.base_offset,
            index: header.base_index,
            previous_term: header.previous_term,
        }
    }

    /// Whether a log may begin here that began at `old`, and lacks what lies between.
    #[must_use]
    pub fn is_later_than(&self, old: Self, mark: Mark) -> bool {
        self.offset > old.offset && self.index > old.index && self.admits(mark)
    }

    /// Whether a log with this start can have this mark. Every batch has bytes, except genesis, so
    /// index and offset lie on the same side of the start.
    #[must_use]
    pub(crate) fn admits(self, mark: Mark) -> bool {
        let start = self.mark();
        match mark.index.cmp(&start.index) {
            Ordering::Less => mark.offset <= start.offset,
            Ordering::Equal => mark.offset == start.offset,
            Ordering::Greater => mark.offset > start.offset,
        }
    }

    /// The batch before the first one, as a mark.
    #[must_use]
    pub const fn mark(self) -> Mark {
        Mark { index: self.index.previous(), offset: self.offset }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetaState {
    pub cluster: ClusterId,
    pub node: NodeId,
    pub incarnation: Incarnation,
    pub term: Term,
    /// The node for which this one voted in `term`.
    pub vote: Option<RaftId>,
    /// The last membership applied.
    pub membership: Membership,
    pub start: LogStart,
    /// The terms of the batches before `start`.
    pub trimmed: TrimmedTerms,
    /// A segment is full after the batch with which its entries reach this size. The log may hold
    /// later changes: see [`crate::Recovered::controls`].
    pub segment_bytes_max: Length,
}

/// The saved commit: everything up to it is committed, and synced on this node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mark {
    /// Index of a batch; 1 at genesis.
    pub index: Index,
    /// The batch's end; 0 at genesis.
    pub offset: Offset,
}

impl Mark {
    /// No log reaches it, so a walk collects no batches above it.
    pub(crate) const NEVER: Self =
        Self { index: Index::new(u64::MAX), offset: Offset::new(u64::MAX) };
}
