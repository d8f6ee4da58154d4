//! Snapshot receiver actor: copies a log of which our own has nothing left that would join it
//! (S25).
//!
//! ```text
//!   Receive ─► a peer that has the snapshot's last batch ─► chunks into install files ─► the node
//!                 ▲                                          │ broken off                puts them
//!                 └──────────── the next peer ◄──────────────┘                           in place
//! ```
//!
//! Owns:   one copy at a time.
//! Keeps:  our own log is untouched until the copy is whole and checked. What has come is kept for
//!         as long as some peer may give the rest; consensus learns of every copy that failed.
//! Never:  puts anything in place: the node does, between two lives of the storage group.

use std::sync::Arc;
use std::time::Duration;

use actix::fut::wrap_future;
use actix::{Actor, ActorFutureExt, AsyncContext, Handler, Message};
use loglog_core::effects::Install;
use loglog_core::replication::chunk::Chunk;
use loglog_core::replication::sources::{self, Failure, Rounds};
use loglog_core::replication::transfer::Transfer;
use loglog_proto::{LogId, Offset, RaftId};
use loglog_runtime::context::Ctx;
use loglog_runtime::faults::{Fault, Faults, fail_as_told};
use loglog_runtime::workers::{self, Panicked};
use loglog_storage::{DataDir, InstallError, Installer, MetaState};
use serde_json::json;
use slog::{Logger, debug, info, warn};
use tokio::sync::mpsc::UnboundedSender;

use super::source::BulkError;
use super::sources::BulkSources;
use crate::failure::Fatal;
use crate::messages::{ConsensusSlot, InstallFailed};
use crate::peer::SharedIdentity;
use crate::peer::pace::Pace;
use crate::peer::traffic::PeerTraffic;

/// The name of the one actor of this kind in a node.
pub(crate) const NAME: &str = "snapshot-receiver";

/// How long the removal of old segments may take, which frees space for the snapshot.
const UNLINK_WAIT: Duration = Duration::from_secs(1);

pub struct SnapshotReceiver {
    parts: ReceiverParts,
    is_busy: bool,
    /// Copies that have failed since the last whole one.
    failed: usize,
}

/// What it works with.
#[derive(Clone)]
pub struct ReceiverParts {
    /// Who we are to peers.
    pub identity: SharedIdentity,
    /// Whom to tell of a failure.
    pub consensus: ConsensusSlot,
    /// Where the files go.
    pub dir: Arc<DataDir>,
    /// Where the node waits for what is whole.
    pub whole: UnboundedSender<Received>,
    pub pace: Pace,
    /// Counts what comes.
    pub traffic: Arc<PeerTraffic>,
    /// Where the end of this process is asked for.
    pub fatal: Fatal,
    pub faults: Faults,
}

/// Copy this snapshot; `state` is what `meta` holds now.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct Receive {
    pub install: Install,
    /// Identity, and what the snapshot does not say.
    pub state: MetaState,
    /// This life of the storage group: another one's recovery removes the files.
    pub generation: u64,
    /// Who sent it. It is asked last: everybody's appends go over its line.
    pub leader: Option<RaftId>,
}

/// A snapshot that is whole, to be put in place.
#[derive(Debug)]
pub struct Received {
    pub installer: Installer,
    /// Its last batch.
    pub last: LogId,
    /// Where that ends.
    pub end: Offset,
    /// As in [`Receive`].
    pub generation: u64,
}

/// Why there is no copy.
#[derive(Debug, thiserror::Error)]
enum ReceiveError {
    #[error(transparent)]
    Install(#[from] InstallError),
    #[error(
        "no peer gives what follows offset {reached}; the last one asked, node {node}: {error}"
    )]
    Peers { reached: Offset, node: RaftId, error: BulkError },
    #[error("nobody else is a member")]
    Nobody,
    #[error("the copy ends at {found}, the snapshot at {expected}")]
    End { found: Offset, expected: Offset },
    #[error("the copy was broken off: {0}")]
    Thread(#[from] Panicked),
}

impl SnapshotReceiver {
    /// Receives nothing yet.
    pub const fn new(parts: ReceiverParts) -> Self {
        Self { parts, is_busy: false, failed: 0 }
    }

    fn finished(&mut self, result: Result<Received, ReceiveError>, ctx: &Ctx<Self>) {
        self.is_busy = false;
        self.failed = if result.is_ok() { 0 } else { self.failed + 1 };
        match result {
            Ok(received) => {
                info!(ctx.log(), "received a snapshot";
                    "last" => %received.last, "end" => received.end.get());
                // A node that is ending wants no snapshot.
                let _ = self.parts.whole.send(received);
            }
            Err(ReceiveError::Install(InstallError::Failed(failure))) => {
                self.parts.fatal.report(format!("cannot write a snapshot: {failure}"));
            }
            Err(error) => {
                let hint = match &error {
                    ReceiveError::Peers { error: BulkError::Trimmed { .. }, .. } => {
                        ": if trims overtake it again, keep more of the log, or raise \
                         peers.bulk_bytes_per_second if the link is faster"
                    }
                    _ => "",
                };
                warn!(ctx.log(), "receiving a snapshot failed{hint}"; "error" => %error);
                let lacking = match error {
                    ReceiveError::Install(InstallError::NoSpace { needed, free }) => {
                        Some(needed - free)
                    }
                    ReceiveError::Install(InstallError::Shortage(failure)) => {
                        failure.is_disk_full().then_some(0)
                    }
                    _ => None,
                };
                if let Some(consensus) = self.parts.consensus.get() {
                    // A consensus that is down is sent another when it is up.
                    let _ = consensus.tell(InstallFailed { lacking });
                }
            }
        }
    }
}

/// Copies all of it, or leaves nothing.
async fn receive(
    parts: ReceiverParts,
    receive: Receive,
    failed: usize,
    log: Logger,
) -> Result<Received, ReceiveError> {
    let dir = Arc::clone(&parts.dir);
    let received = copy(parts, receive, failed, log).await;
    if received.is_err() {
        blocking(move || dir.discard_install()).await??;
    }
    received
}

/// Copies from the peers, round after round, for as long as that helps.
async fn copy(
    parts: ReceiverParts,
    receive: Receive,
    failed: usize,
    log: Logger,
) -> Result<Received, ReceiveError> {
    let Receive { install: Install { last, content }, state, generation, leader } = receive;
    let state = MetaState {
        start: content.start,
        trimmed: content.trimmed.clone(),
        membership: content.membership.clone(),
        segment_bytes_max: content.segment_bytes_max,
        ..state
    };
    let dir = Arc::clone(&parts.dir);
    let mut installer = blocking(move || dir.install(state)).await??;
    if installer.check_space(content.end).is_err() {
        tokio::time::sleep(UNLINK_WAIT).await;
        installer.check_space(content.end)?;
    }
    let mut transfer = Transfer::new(content.start.index, content.start.offset);
    let (mut next, mut rounds) = (content.start.index, Rounds::default());
    let mut peers = BulkSources::new(&parts.identity, leader);
    while next <= last.index {
        let before = transfer.reached();
        let (own, others) = (parts.identity.raft_id(), parts.identity.others());
        peers.set_peers(sources::of_snapshot(own, others, &content.membership, leader, failed));
        while next <= last.index
            && let Some((_, chunk)) = peers.chunk(&mut transfer, last).await
        {
            next = chunk.next;
            parts.traffic.fetched(chunk.bytes.len());
            parts.pace.take(chunk.bytes.len() as u64).await;
            let dir = Arc::clone(&parts.dir);
            installer = blocking(move || put(&dir, installer, &chunk)).await??;
        }
        for (node, error) in &peers.failures {
            debug!(log, "copying a snapshot from a peer failed";
                "node" => %node, "reached" => transfer.reached().get(), "error" => %error);
        }
        if transfer.reached() != before {
            rounds = Rounds::default();
            continue;
        }
        let failures: Vec<Failure> = peers.failures.iter().map(|(_, error)| error.kind()).collect();
        if rounds.are_over(&failures) {
            let (node, error) = peers.failures.pop().ok_or(ReceiveError::Nobody)?;
            return Err(ReceiveError::Peers { reached: before, node, error });
        }
        tokio::time::sleep(rounds.wait()).await;
    }
    let (found, expected) = (transfer.reached(), content.end);
    if found != expected {
        return Err(ReceiveError::End { found, expected });
    }
    Ok(Received { installer, last, end: found, generation })
}

/// Writes a chunk. The directory is held meanwhile, also where this actor is gone by then: nobody
/// else may lock it yet (S13).
fn put(
    _dir: &Arc<DataDir>,
    mut installer: Installer,
    chunk: &Chunk,
) -> Result<Installer, InstallError> {
    if chunk.offset == chunk.header.base_offset {
        installer.segment(chunk.header)?;
    }
    installer.append(&chunk.bytes)?;
    Ok(installer)
}

async fn blocking<R: Send + 'static>(
    work: impl FnOnce() -> R + Send + 'static,
) -> Result<R, Panicked> {
    workers::run(work).await
}

impl Actor for SnapshotReceiver {
    type Context = Ctx<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.parts.faults.on_start(NAME);
        ctx.show(|receiver| json!({ "is_copying": receiver.is_busy }));
        // A copy of an earlier life of this actor went with it.
        if let Some(consensus) = self.parts.consensus.get() {
            let _ = consensus.tell(InstallFailed { lacking: None });
        }
    }
}

impl Handler<Receive> for SnapshotReceiver {
    type Result = ();

    fn handle(&mut self, message: Receive, ctx: &mut Self::Context) {
        if self.is_busy {
            return;
        }
        self.is_busy = true;
        let Install { last, content } = &message.install;
        info!(ctx.log(), "receiving a snapshot";
            "start" => content.start.offset.get(), "end" => content.end.get(), "last" => %last);
        let receiving = receive(self.parts.clone(), message, self.failed, ctx.log().clone());
        ctx.spawn(
            wrap_future::<_, Self>(receiving)
                .map(|result, receiver, ctx| receiver.finished(result, ctx)),
        );
    }
}

impl Handler<Fault> for SnapshotReceiver {
    type Result = ();

    fn handle(&mut self, Fault(how): Fault, ctx: &mut Self::Context) {
        fail_as_told(how, ctx);
    }
}
