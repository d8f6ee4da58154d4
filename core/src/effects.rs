//! Effects: what a node has to do after a turn of [`Consensus`](crate::Consensus), in order.
//!
//! Never:  does any of it: the node does, and so do simulated ones.

use std::fmt;
use std::time::Duration;

use loglog_proto::error::Refusal;
use loglog_proto::holds::Holds;
use loglog_proto::manage::Managed;
use loglog_proto::peer::{PeerStanding, RaftMessage};
use loglog_proto::response::Appended;
use loglog_proto::{Index, LogId, Offset, RaftId, TermTag};
use loglog_storage::{LogStart, Mark, Membership, MetaState};

use crate::log::batch::Reference;
use crate::log::control::SnapshotContent;
use crate::log::write_queue::WriteGroup;
use crate::payloads::fingerprint::Key;
use crate::payloads::{LoggedPayload, Want};

/// One thing that a node has to do. `T` says where an answer goes.
///
/// [`Consensus::turn`](crate::Consensus::turn) lists effects in the order in which a node carries
/// them out, one after the other. It may die between any two. Once one has failed, or anything else
/// has that ends the process, it carries out no more (S2). The order of the variants is that of the
/// list, and these are the reasons:
///
/// | order | because |
/// | --- | --- |
/// | `SaveState` before `SendToPeers` | a vote that is forgotten could be given twice (S14) |
/// | `SaveState` before `Write` | a node's term is never behind its log's |
/// | `Write` before `SendToPeers` | all disks work at the same time (S15 allows it) |
/// | `SaveMark`, `SaveState`, `Trim` | nothing is removed that recovery would look for (S36) |
/// | `FollowMembers` before `SendToPeers` | new members have a link by then |
/// | `SaveState` before `Install` | the snapshot keeps term and vote (S25) |
/// | `PublishStatus` before `PublishCommitted` | a node with the wrong log serves nothing (S40) |
/// | `PublishCommitted` before `AnswerClients` | what is acknowledged can be read (S16) |
/// | `SaveMark` behind `AnswerClients` | an older mark only makes a recovery read more |
/// | `WriteHere` last | it keeps this thread for as long as the disk takes |
#[derive(Debug)]
pub enum Effect<T> {
    /// Make term, vote, members and the log's start durable, and the mark saved last
    /// with them (S6).
    SaveState(Box<MetaState>),
    /// Note durably whether this node may have forgotten promises (S39).
    SaveDoubt(bool),
    /// Hand a group to the segment writer.
    Write(WriteGroup),
    /// Save how far the log is committed, without a sync (S6).
    SaveMark(Mark),
    /// Remove the segments before the log's start, which is saved by now.
    Trim(LogStart),
    /// Keep links to these members, and to no others.
    FollowMembers(Box<Membership>),
    /// Send Raft's messages, in order.
    SendToPeers(Vec<RaftMessage>),
    /// Send this node's report to every other member.
    SendReport(PeerStanding),
    /// Give the leader's start, with those of our segments, to
    /// [`Consensus::free_space`](crate::Consensus::free_space) (S36).
    FreeSpace(LogStart),
    /// Copy a snapshot and put it in place of the log, of which nothing would join
    /// the leader's (S25).
    Install(Box<Install>),
    /// Keep the payloads of batches that were cut, for the repeats of their appends.
    KeepAsUploads(Vec<LoggedPayload>),
    /// Get the payloads of these batches, each named once.
    GetPayloads(Vec<Want>),
    /// Let go of uploads of these entries: they came with their payloads.
    DropUploads(Vec<Reference>),
    /// Read old batches for a peer that is far behind, and give them
    /// to [`Consensus::fetched`](crate::Consensus::fetched) (S17).
    ReadBatches(Fetch),
    /// Tell the operator that another node is asked to lead.
    ReportHandOver {
        /// The node that is to lead.
        successor: RaftId,
        /// What this one lacks.
        reason: Reason,
    },
    /// Show [`Consensus::status`](crate::Consensus::status) to the rest of the node. Once a turn.
    PublishStatus,
    /// Let readers see the log up to here (S16).
    PublishCommitted(Committed),
    AnswerClients(Vec<(T, Answer)>),
    /// Give this to [`Consensus::remind`](crate::Consensus::remind) after [`Reminder::AFTER`].
    Remind(Reminder),
    /// Make the mark durable.
    SyncMark,
    /// Write a group without the segment writer's thread, if nobody else writes; then take the next
    /// turn at once. That is faster than two threads that wake each other.
    WriteHere(WriteGroup),
}

/// What a leader has put off at this commit, since more appends are likely to come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reminder {
    /// Telling the followers of it.
    Announce(Index),
    /// Closing the next write group.
    CloseGroup(Index),
}

impl Reminder {
    /// Time for a client nearby to send its next append. The runtime has no shorter timer.
    pub const AFTER: Duration = Duration::from_millis(1);
}

/// Why another is to lead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// The disk has not been through with a write for long.
    DiskStuck,
    /// The disk has no room for an append that others have room for.
    DiskFull,
    /// Heartbeats arrive, batches do not.
    LinkLossy,
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::DiskStuck => "this node's disk has not finished a write for long",
            Self::DiskFull => "this node's disk is nearly full",
            Self::LinkLossy => {
                "heartbeats reach the other nodes and entries do not: does the network lose large \
                 packets?"
            }
        })
    }
}

/// Batches to be read from the segments, some of those from `first` to `last`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fetch {
    /// For [`Consensus::fetched`](crate::Consensus::fetched).
    pub number: u64,
    /// The first batch wanted.
    pub first: Index,
    /// The last that may be sent.
    pub last: Index,
    /// For the fingerprints of their payloads.
    pub key: Key,
}

/// A snapshot to be copied and installed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Install {
    /// Its last batch: whoever holds that has the bytes.
    pub last: LogId,
    /// Where it begins and ends, and who kept the log then.
    pub content: SnapshotContent,
}

/// How far the log is committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Committed {
    /// The last committed batch.
    pub index: Index,
    /// Where it ends.
    pub offset: Offset,
}

/// What a client gets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The entry is committed.
    Appended(Appended),
    /// The payload is held.
    Uploaded,
    /// Where the log starts and ends, no older than the question.
    End {
        /// First byte kept.
        start: Offset,
        /// Next byte to be committed.
        end: Offset,
        /// The term of the entry before `end`.
        term: TermTag,
    },
    /// What a change to the log's start, members or leader came to.
    Managed(Box<Managed>),
    /// The position of the cursor that was opened.
    Cursor(Offset),
    Holds(Box<Holds>),
    Refused(Refusal),
}
