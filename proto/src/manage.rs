//! Requests that trim the log, change its members or move the lead. They are rare, so they travel
//! as maps that can grow. Source: docs/reference/protocol.md#manage.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::header::SegmentHeader;
use crate::ids::{ClusterId, NodeId, WriterId};
use crate::position::{Index, Offset, Term};

/// A change for the leader to make. Every node answers `List`, `Since` and `Segment`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manage {
    pub what: Change,
    /// Only say what would happen, or why not.
    #[serde(default)]
    pub dry_run: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    /// No change: the answer lists the members and how far each one is.
    List,
    /// Drop the segments that end at or before this offset.
    Trim(Offset),
    /// Take in a new node as a learner. It must run, in an empty directory, with `cluster.join`
    /// and living members in `cluster.nodes`.
    Add(NewMember),
    /// Make a learner that has caught up a voter.
    Promote(NodeId),
    Remove(NodeId),
    /// Remove a dead member, and take in an empty node with the same id as a learner, in one step.
    Replace(NewMember),
    /// Let this voter lead.
    Lead(NodeId),
    /// Raise the cluster's level to the newest that all members know. Older programs are refused
    /// from then on.
    Upgrade,
    /// No change: the answer lists the names.
    Names,
    Name(NameChange),
    /// No change: the answer says where the entries of a moment begin.
    Since {
        /// The moment, in milliseconds since 1970.
        unix_ms: u64,
        /// A committed end of the log, up to which the node searches.
        end: Offset,
    },
    /// No change: the answer describes the segment that holds this committed byte.
    Segment(Offset),
}

impl fmt::Display for Manage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.dry_run { "dry run: " } else { "" })?;
        match &self.what {
            Change::List => f.write_str("list the members"),
            Change::Trim(before) => write!(f, "trim before {before}"),
            Change::Add(new) | Change::Replace(new) => {
                let verb = if matches!(self.what, Change::Add(_)) { "add" } else { "replace" };
                let address = new.peer.as_deref().unwrap_or("its old address");
                write!(f, "{verb} node {} at {address}", new.node)
            }
            Change::Promote(node) => write!(f, "promote node {node}"),
            Change::Remove(node) => write!(f, "remove node {node}"),
            Change::Lead(node) => write!(f, "let node {node} lead"),
            Change::Since { unix_ms, .. } => write!(f, "find the time {unix_ms}"),
            Change::Segment(offset) => write!(f, "describe the segment of {offset}"),
            Change::Upgrade => f.write_str("upgrade"),
            Change::Names => f.write_str("list the names"),
            Change::Name(NameChange::Writer { name, .. }) => write!(f, "open writer '{name}'"),
            Change::Name(NameChange::Cursor { name, offset }) => {
                write!(f, "set cursor '{name}' to {offset}")
            }
            Change::Name(NameChange::Release(name)) => write!(f, "release '{name}'"),
        }
    }
}

/// A change of a name that the log remembers until it is released.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NameChange {
    /// Gives a name to a writer. If it has one, the answer tells its id and newest sequence.
    Writer {
        name: String,
        /// Drawn by the client. The id of a new name keeps at most its top 16 bits.
        id: WriterId,
    },
    /// Saves how far a reader has got.
    Cursor {
        name: String,
        offset: Offset,
    },
    Release(String),
}

impl NameChange {
    #[must_use]
    pub fn name(&self) -> &str {
        match self {
            Self::Writer { name, .. } | Self::Cursor { name, .. } | Self::Release(name) => name,
        }
    }
}

/// A name that the log remembers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Name {
    pub name: String,
    /// The writer's id, if it is one.
    pub writer: Option<WriterId>,
    /// The sequence of its newest entry.
    pub last: Option<u64>,
    /// The cursor's offset, if it is one.
    pub offset: Option<u64>,
}

/// A node to take in. The leader asks it for its incarnation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewMember {
    pub node: NodeId,
    /// Where peers reach it, `host:port`. `None` in [`Change::Replace`] keeps the old address.
    #[serde(default)]
    pub peer: Option<String>,
    /// Where clients reach it, as for `peer`.
    #[serde(default)]
    pub client: Option<String>,
}

/// The outcome of a [`Manage`], or with `dry_run` what it would be.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Managed {
    /// One sentence for people.
    pub message: String,
    /// The log's first byte.
    pub start: u64,
    /// Index of the batch that made the members what they are.
    pub membership: u64,
    /// The cluster's level.
    pub level: u32,
    pub members: Vec<MemberStatus>,
    /// All names after [`Change::Names`], the changed one after [`Change::Name`].
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<Name>,
    /// The offset that [`Change::Since`] has found.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub found: Option<Offset>,
    /// The answer to [`Change::Segment`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub segment: Option<SegmentStatus>,
    /// From the leader: what time it is by the members' clocks, in milliseconds since 1970. `None`
    /// until it has heard enough of them, and while these differ.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clock_ms: Option<u64>,
    /// From the leader: the newest time in the log, if it is hours ahead of these clocks. What came
    /// since is not old before they have got there.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log_ahead_ms: Option<u64>,
}

/// What a client needs to make a segment's file from the bytes that it reads (S35).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SegmentStatus {
    pub base_offset: Offset,
    pub base_index: u64,
    pub term: u64,
    pub previous_term: u64,
    /// The end of its last committed batch.
    pub end: Offset,
    /// Whether it will never grow: the next segment has a committed batch.
    pub is_sealed: bool,
    /// The cluster's segment limit, in bytes.
    pub bytes_max: u64,
}

impl SegmentStatus {
    /// The first bytes of its file.
    #[must_use]
    pub const fn header(&self, cluster: ClusterId) -> SegmentHeader {
        SegmentHeader {
            cluster,
            base_offset: self.base_offset,
            base_index: Index::new(self.base_index),
            term: Term::new(self.term),
            previous_term: Term::new(self.previous_term),
        }
    }
}

/// A member, as the answering node knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MemberStatus {
    pub node: u32,
    pub incarnation: String,
    /// `voter` or `learner`.
    pub role: String,
    pub leads: bool,
    pub peer: String,
    pub client: String,
    /// Whether the leader has heard from it lately. Known to the leader only, like
    /// all that follows.
    pub active: Option<bool>,
    /// How many batches of the log it surely holds.
    pub matched: Option<u64>,
    /// How many batches it lacks.
    pub lag: Option<u64>,
    /// The bytes of these batches, about.
    pub lag_bytes: Option<u64>,
    /// Whether it is copying a snapshot.
    pub is_copying: Option<bool>,
}
