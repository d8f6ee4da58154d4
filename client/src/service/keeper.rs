//! Keeps a service's snapshots in the log: writes them, moves the hold, trims, and loads them.
//!
//! The order is snapshot, hold, trim. So the hold always protects a whole snapshot and all commands
//! after it, and a crash anywhere only wastes a snapshot.

use std::io::Read as _;

use loglog_proto::Offset;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::holds::HeldCursor;
use loglog_proto::versions::HOLDS;
use tokio::sync::{mpsc, oneshot};

use super::error::ServiceError;
use super::feed::Notice;
use super::format::{FIRST_SNAPSHOT, LATER_SNAPSHOT, encode_claim};
use super::link::Shared;
use super::saved::SavedState;
use crate::checkpoint::{self, Checkpoint, Owners, ReadError, Reader, Trimmer, Writer};
use crate::client::Client;
use crate::error::Error;

/// Waits for the offset that a snapshot covers.
pub(super) type Wisher = oneshot::Sender<Result<Offset, ServiceError>>;

pub(super) enum Job {
    Claim {
        after: Offset,
    },
    /// `owners` knows the entries before `at`.
    Save {
        at: Offset,
        state: Result<SavedState, String>,
        owners: Owners,
        wishers: Vec<Wisher>,
    },
}

/// A snapshot that was read.
pub(super) struct Loaded {
    pub(super) state: SavedState,
    pub(super) is_first: bool,
}

/// A service exists while it has a hold. Nobody proposes before, so a new one begins at the log's
/// end, also if several programs create it at once.
pub(super) async fn create(
    log: &Client,
    hold: &str,
    first: SavedState,
) -> Result<(), ServiceError> {
    loop {
        let holds = log.holds().await?;
        if holds.level < HOLDS {
            let why = "services need cluster level 4: upgrade the nodes, and run `loglog upgrade`";
            return Err(Error::Refused(Refusal::new(Code::BadRequest, why)).into());
        }
        if holds.get(hold).is_some() {
            return Ok(());
        }
        let held = write(log, hold, holds.end, FIRST_SNAPSHOT, first.clone()).await?;
        match log.set_hold(held).await {
            Err(Error::Refused(refusal)) if refusal.code == Code::Trimmed => {}
            set => return Ok(set.map(drop)?),
        }
    }
}

/// Returns the hold that would protect this snapshot.
async fn write(
    log: &Client,
    hold: &str,
    at: Offset,
    header: [u8; 2],
    mut state: SavedState,
) -> Result<HeldCursor, ServiceError> {
    let (mut writer, bytes) = (Writer::new(log, hold, at), state.unread() as u64);
    writer.write(&header).await?;
    while let Some(chunk) = state.pop() {
        writer.write(&chunk).await?;
    }
    Ok(HeldCursor::new(hold, at, writer.finish().await?.first, bytes))
}

pub(super) async fn find(log: &Client, hold: &str) -> Result<Checkpoint, ServiceError> {
    if let Some(found) = checkpoint::find(log, hold).await? {
        return Ok(found);
    }
    let at = log.holds().await?.get(hold).ok_or(ServiceError::Deleted)?.cursor;
    Err(ServiceError::Restore { at, why: format!("the hold {hold:?} protects no snapshot") })
}

pub(super) async fn load(
    log: &Client,
    hold: &str,
    found: Checkpoint,
) -> Result<Loaded, ServiceError> {
    let wrong = |why: String| ServiceError::Restore { at: found.first, why };
    let (mut reader, mut state) = (Reader::new(log, hold, found), SavedState::default());
    loop {
        match reader.next().await {
            // A piece keeps a whole read in memory, which may be mostly entries of others.
            Ok(Some(piece)) => state.push(piece.to_vec().into()),
            Ok(None) => break,
            Err(ReadError::Log(error)) => return Err(error.into()),
            Err(error) => return Err(wrong(error.to_string())),
        }
    }
    let mut header = [0; 2];
    match state.read_exact(&mut header).map(|()| header) {
        Ok(FIRST_SNAPSHOT | LATER_SNAPSHOT) => {
            Ok(Loaded { state, is_first: header == FIRST_SNAPSHOT })
        }
        _ => Err(wrong("a later version of LogLog has written it".to_owned())),
    }
}

/// Does the feed's jobs, while commands go on.
pub(super) async fn run<O>(shared: &Shared<O>, mut jobs: mpsc::UnboundedReceiver<Job>) {
    let mut trimmer = Trimmer::default();
    while let Some(job) = jobs.recv().await {
        match job {
            Job::Claim { after } => {
                // If it fails, this replica or another one claims again.
                drop(shared.log.append(encode_claim(&shared.hold, shared.replica, after)).await);
            }
            Job::Save { at, state, owners, wishers } => {
                let saved = save(shared, at, state).await;
                shared.set_trouble(match &saved {
                    Err(error) => Some(format!("the last snapshot has failed: {error}")),
                    Ok(()) if shared.options.trims => trim(shared, &mut trimmer, at, &owners)
                        .await
                        .unwrap_or_else(|error| Some(error.to_string()))
                        .map(|why| format!("the log is not trimmed: {why}")),
                    Ok(()) => None,
                });
                if saved == Err(ServiceError::Deleted) {
                    shared.stop(ServiceError::Deleted);
                }
                shared.tell(Notice::Saved);
                wishers.into_iter().for_each(|it| drop(it.send(saved.clone().map(|()| at))));
            }
        }
    }
}

async fn save<O>(
    Shared { log, hold, .. }: &Shared<O>,
    at: Offset,
    state: Result<SavedState, String>,
) -> Result<(), ServiceError> {
    let state = state.map_err(|why| ServiceError::Snapshot { why })?;
    let held = write(log, hold, at, LATER_SNAPSHOT, state).await?;
    // Another replica may have saved a newer state meanwhile.
    if log.holds().await?.get(hold).ok_or(ServiceError::Deleted)?.hold <= at {
        log.set_hold(held).await?;
    }
    Ok(())
}

/// Returns what has kept it from trimming as far as the holds allow.
async fn trim<O>(
    Shared { log, hold, options, .. }: &Shared<O>,
    trimmer: &mut Trimmer,
    at: Offset,
    owners: &Owners,
) -> Result<Option<String>, Error> {
    loop {
        let holds = log.holds().await?;
        // A replica that lags by less than this needs no snapshot, and so loses no output.
        let target = Trimmer::target(&holds, options.snapshot_every).min(at);
        if !trimmer.step(log, hold, &holds, target, owners).await? {
            return Ok(trimmer.obstacle().map(str::to_owned));
        }
    }
}
