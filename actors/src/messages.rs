//! The messages to consensus and to the fetcher, and the slots in which senders find these actors.

use std::sync::Arc;
use std::time::Duration;

use actix::Message;
use bytes::Bytes;
use loglog_core::Append;
use loglog_core::consensus::{AdminRequest, Flow};
use loglog_core::payloads::Want;
use loglog_proto::error::Refusal;
use loglog_proto::peer::{PeerAccepted, PeerStanding, RaftMessage, Seek};
use loglog_proto::{Index, LogId, RaftId};
use loglog_runtime::handle::Handle;
use loglog_storage::NewBatch;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::log::consensus::Consensus;
use crate::peer::fetcher::Fetcher;
use crate::ticket::Ticket;

/// Where the consensus actor of the moment is found; empty while the storage group is down.
#[derive(Clone, Default)]
pub struct ConsensusSlot(Arc<Mutex<Option<Handle<Consensus>>>>);

impl ConsensusSlot {
    /// The actor of the moment.
    #[must_use]
    pub fn get(&self) -> Option<Handle<Consensus>> {
        self.0.lock().clone()
    }

    pub(crate) fn set(&self, consensus: Option<Handle<Consensus>>) {
        *self.0.lock() = consensus;
    }
}

/// Appends, in the order in which they are to be decided.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct Appends(pub Vec<(Ticket, Append)>);

/// Appends that cannot be proposed, and why; a node that does not lead says that instead.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct Refusals(pub Vec<(Ticket, Refusal)>);

/// Asks for the committed end, no older than now.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct AskEnd(pub Vec<Ticket>);

/// Asks for a batch that is not synced here yet. Nothing is answered where there is none.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct Unsynced {
    pub batch: LogId,
    /// Where it goes.
    pub answer: oneshot::Sender<NewBatch>,
}

/// A write group is durable.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub struct Synced {
    /// Of which life of the storage group (S13).
    pub generation: u64,
    /// The group's number.
    pub group: u64,
    /// How long its write and sync took.
    pub took: Duration,
    /// Free bytes for new entries, after it.
    pub available: u64,
    /// A segment was sealed: the mark is to be synced.
    pub is_sealed: bool,
}

/// How much room the disk has.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub struct Available(pub u64);

/// What a peer said, in its order.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct PeerSays {
    pub from: RaftId,
    /// In which life of its storage.
    pub life: u64,
    pub messages: Vec<RaftMessage>,
    /// How it stands.
    pub standing: Option<PeerStanding>,
}

/// A peer accepted our link, and said what it holds.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub struct PeerAccepts {
    pub peer: RaftId,
    /// What it said.
    pub accepted: PeerAccepted,
}

/// What an operator asks.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct Ordered {
    /// Who waits for the answer.
    pub ticket: Ticket,
    /// What is asked, all looked up.
    pub order: AdminRequest,
    /// Only say what would happen.
    pub dry_run: bool,
}

/// A snapshot was not received.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub struct InstallFailed {
    /// Bytes that the disk lacks for it, if that is why.
    pub lacking: Option<u64>,
}

/// Messages to this peer were lost.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub struct Unreachable(pub RaftId);

/// Bytes of the log move between this node and a peer.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub struct PeerLives {
    pub peer: RaftId,
    pub flow: Flow,
}

/// The payloads of a batch that was wanted.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct Payloads {
    pub want: Want,
    /// In the order of its references.
    pub payloads: Vec<Bytes>,
    /// Whether they were compared with the references already.
    pub are_checked: bool,
}

/// Let another node lead, if there is one: this one is going.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub struct HandOver;

/// Where the fetcher is found, once there are peers.
#[derive(Clone, Default)]
pub struct FetcherSlot(Arc<Mutex<Option<Handle<Fetcher>>>>);

impl FetcherSlot {
    /// The fetcher; `None` where there are no peers.
    #[must_use]
    pub fn get(&self) -> Option<Handle<Fetcher>> {
        self.0.lock().clone()
    }

    pub(crate) fn set(&self, fetcher: Handle<Fetcher>) {
        *self.0.lock() = Some(fetcher);
    }
}

/// Get these payloads, from the leader first.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct FetchPayloads {
    pub wants: Vec<Want>,
    /// Earlier batches are not to be fetched, unless they are named again. `None` if the sender
    /// does not know the first one that is wanted.
    pub wanted_from: Option<Index>,
    /// Who has them first.
    pub leader: Option<RaftId>,
}

/// Get a payload that a client uploaded to another node. Nothing is answered where nobody has it.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct SeekUpload {
    pub seek: Seek,
    /// Where it goes, with its CRC-32C.
    pub found: oneshot::Sender<(Bytes, u32)>,
}
