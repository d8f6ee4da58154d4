//! Repairs a segment to which nothing is written any more, while the node goes on working (S10).
//!
//! ```text
//!   our own batches, as far as they hold ─► then those of a peer ─► … ─► sync ─► SegmentKeeper
//! ```
//!
//! Keeps:  the damaged file stays until the new one is complete and synced. If no peer gives what
//!         is missing, it stays for good, and the next reader that finds it starts this again.

use std::sync::Arc;

use loglog_core::replication::chunk::Chunk;
use loglog_core::replication::sources::Rounds;
use loglog_core::replication::transfer::Transfer;
use loglog_proto::{Index, LogId, Offset};
use loglog_runtime::handle::Handle;
use loglog_runtime::workers::{self, Panicked};
use loglog_storage::{DataDir, LogReader, OnlineRepair, RepairError};
use slog::{Logger, error, info, warn};
use tokio::sync::oneshot;

use super::check::Lease;
use super::sources::BulkSources;
use crate::failure::Fatal;
use crate::log::segment_keeper::{PutInPlace, SegmentKeeper};
use crate::measures::Measures;
use crate::peer::SharedIdentity;

/// What an online repair works with.
pub(crate) struct OnlineRepairer {
    pub(crate) dir: Arc<DataDir>,
    pub(crate) reader: LogReader,
    /// Of the same generation as `reader`.
    pub(crate) keeper: Handle<SegmentKeeper>,
    pub(crate) identity: SharedIdentity,
    pub(crate) measures: Arc<Measures>,
    pub(crate) fatal: Fatal,
    pub(crate) log: Logger,
}

/// Why the damaged segment stays.
#[derive(Debug, thiserror::Error)]
enum OnlineError {
    #[error(transparent)]
    Repair(#[from] RepairError),
    #[error("no other node gives batch {0} now{1}")]
    Peers(Index, String),
    #[error("the log was trimmed or recovered meanwhile")]
    Outrun,
    #[error(transparent)]
    Panicked(#[from] Panicked),
}

impl OnlineRepairer {
    /// Repairs the segment that holds `offset`. `committed` is the end of what is committed.
    pub(crate) async fn run(self, offset: Offset, committed: Offset, lease: Lease) {
        match self.repair(offset, committed).await {
            Ok(()) => self.measures.repaired(),
            Err(OnlineError::Repair(RepairError::Failed(failure))) if !failure.is_shortage() => {
                self.fatal.report(format!("cannot write a repaired segment: {failure}"));
            }
            Err(OnlineError::Outrun) => {
                info!(self.log, "a repair is no longer needed, or begins again with the next \
                    report: the log was trimmed or recovered meanwhile"; "offset" => offset.get());
            }
            Err(error) => error!(self.log, "the log stays damaged until a reader reports it again";
                "offset" => offset.get(), "why" => %error),
        }
        drop(lease);
    }

    async fn repair(&self, offset: Offset, committed: Offset) -> Result<(), OnlineError> {
        let (dir, reader) = (Arc::clone(&self.dir), self.reader.clone());
        let begun = workers::run(move || reader.repair(dir, offset, committed)).await??;
        let mut repair = begun.ok_or(OnlineError::Outrun)?;
        let mut peers = BulkSources::new(&self.identity, None);
        let (mut copied, mut is_single) = (0, false);
        loop {
            let missing;
            (repair, missing) = workers::run(move || {
                let missing = repair.append_ours()?;
                Ok::<_, RepairError>((repair, missing))
            })
            .await??;
            let Some((first, at)) = missing else { break };
            let chunk = self.fetch(&mut peers, &mut is_single, (first, at), repair.last()).await;
            let chunk = chunk.map_err(|said| OnlineError::Peers(first, said))?;
            copied += chunk.bytes.len();
            repair = add(repair, chunk).await?;
        }
        let (repair, aside) =
            workers::run(move || repair.sync().map(|aside| (repair, aside))).await??;
        let (done, is_done) = oneshot::channel();
        // A keeper that is gone drops the message.
        let _ = self.keeper.tell(PutInPlace { repair, done });
        if !is_done.await.unwrap_or(false) {
            return Err(OnlineError::Outrun);
        }
        let aside = aside.map(|path| path.display().to_string());
        warn!(self.log, "the log is repaired: a segment was written anew while appends went on";
            "offset" => offset.get(), "copied_bytes" => copied, "kept_aside" => aside);
        Ok(())
    }

    /// The batches from `first` on, none after `last`. The error says what the peers said.
    ///
    /// A peer that lags may hold `first` but not `last`. So each failure switches between one batch
    /// and all.
    async fn fetch(
        &self,
        peers: &mut BulkSources,
        is_single: &mut bool,
        (first, at): (Index, Offset),
        last: LogId,
    ) -> Result<Chunk, String> {
        let mut transfer = Transfer::new(first, at);
        let mut rounds = Rounds::default();
        loop {
            let before = transfer.reached();
            peers.set_peers(self.identity.others());
            let last = if *is_single { LogId { index: first, ..last } } else { last };
            if let Some((_, chunk)) = peers.chunk(&mut transfer, last).await {
                return Ok(chunk);
            }
            *is_single = !*is_single;
            if transfer.reached() != before {
                rounds = Rounds::default();
            } else if rounds.are_long() {
                let said = peers.failures.iter();
                return Err(said.map(|(id, why)| format!("; node {}: {why}", id.node())).collect());
            }
            actix_rt::time::sleep(rounds.wait()).await;
        }
    }
}

async fn add(mut repair: OnlineRepair, chunk: Chunk) -> Result<OnlineRepair, OnlineError> {
    let adding = workers::run(move || repair.append(&chunk.bytes).map(|()| repair));
    Ok(adding.await??)
}
