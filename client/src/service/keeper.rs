//! Keeps a service's snapshots in the log: writes them, moves the hold, trims, and loads them.
//!
//! The order is snapshot, hold, trim. So the hold always protects a whole snapshot and all commands
//! after it, and a crash anywhere only wastes a snapshot.

use std::io::Read as _;
use std::ops::Range;

use loglog_proto::Offset;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::holds::HeldCursor;
use loglog_proto::versions::HOLDS;
use tokio::sync::{mpsc, oneshot};

use super::error::ServiceError;
use super::feed::Notice;
use super::format::{FIRST_SNAPSHOT, LATER_SNAPSHOT, encode_claim, is_hold_name};
use super::link::Shared;
use super::saved::SavedState;
use super::turns::is_idle;
use crate::checkpoint::{self, Checkpoint, Owners, Piece, ReadError, Reader, Trimmer, Writer};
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

/// Creates the service unless it exists. Several programs may do so at once, with different first
/// states. So the hold comes first, and the first snapshot that becomes whole behind it wins.
pub(super) async fn create(
    log: &Client,
    hold: &str,
    first: SavedState,
) -> Result<(), ServiceError> {
    let mut first = Some(first);
    loop {
        let holds = log.holds().await?;
        if holds.level < HOLDS {
            let why = "services need cluster level 4: upgrade the nodes, and run `loglog upgrade`";
            return Err(Error::Refused(Refusal::new(Code::BadRequest, why)).into());
        }
        let wanted = match holds.get(hold) {
            None => HeldCursor::new(hold, holds.end, holds.end, 0),
            Some(held) if is_created(log, held).await? => return Ok(()),
            Some(held) => match first_whole(log, hold, held.hold..holds.end).await {
                Ok(Some(winner)) => winner,
                Ok(None) => {
                    let state = first.take().ok_or(ServiceError::Deleted)?;
                    write(log, hold, holds.end, FIRST_SNAPSHOT, state).await?;
                    continue;
                }
                // The service runs by now.
                Err(Error::Trimmed { .. }) => continue,
                Err(error) => return Err(error.into()),
            },
        };
        match log.set_hold(wanted).await {
            Err(Error::Refused(refusal)) if refusal.code == Code::Trimmed => {}
            set => drop(set?),
        }
    }
}

/// A late creator may have reset the live bytes, but no cursor moves back.
async fn is_created(log: &Client, held: &HeldCursor) -> Result<bool, Error> {
    let is_fresh = held.live_bytes == 0 && held.cursor == held.hold;
    Ok(!is_fresh || checkpoint::at(log, &held.name, held.cursor).await?.is_some())
}

/// The hold for the snapshot whose last piece comes first in `range`.
async fn first_whole(
    log: &Client,
    hold: &str,
    range: Range<Offset>,
) -> Result<Option<HeldCursor>, Error> {
    let mut entries = log.entries(range);
    while let Some(entry) = entries.next().await.transpose()? {
        if let Some(last) = Piece::of(&entry, hold).filter(|it| it.is_last) {
            let bytes = last.position.saturating_add(last.data.len() as u64);
            return Ok(Some(HeldCursor::new(hold, last.of.at, last.of.first, bytes)));
        }
    }
    Ok(None)
}

/// Returns the hold that would protect this snapshot.
async fn write(
    log: &Client,
    hold: &str,
    at: Offset,
    header: [u8; 2],
    mut state: SavedState,
) -> Result<HeldCursor, ServiceError> {
    let (mut writer, bytes) = (Writer::new(log, hold, at), (header.len() + state.unread()) as u64);
    writer.write(&header).await?;
    while let Some(chunk) = state.pop() {
        writer.write(&chunk).await?;
    }
    Ok(HeldCursor::new(hold, at, writer.finish().await?.first, bytes))
}

/// If two replicas have saved at once, the cursor may name the older state. The hold never does.
pub(super) async fn find(log: &Client, hold: &str) -> Result<Checkpoint, ServiceError> {
    let holds = log.holds().await?;
    let held = holds.get(hold).ok_or(ServiceError::Deleted)?;
    let found = match checkpoint::at(log, hold, held.cursor).await? {
        Some(found) if found.at >= held.hold => Some(found),
        _ => checkpoint::newest_in(log, hold, held.hold..holds.end).await?,
    };
    let why = || format!("the hold {hold:?} protects no snapshot");
    found.ok_or_else(|| ServiceError::Restore { at: held.cursor, why: why() })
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
                shared.set_trouble(
                    at,
                    match &saved {
                        Err(error) => Some(format!("the last snapshot has failed: {error}")),
                        Ok(()) if shared.options.trims => trim(shared, &mut trimmer, at, &owners)
                            .await
                            .unwrap_or_else(|error| Some(error.to_string()))
                            .map(|why| format!("the log is not trimmed: {why}")),
                        Ok(()) => None,
                    },
                );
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
            let is_idle = |it: &&HeldCursor| {
                let distance = (at - it.hold.min(at)).get();
                is_hold_name(&it.name) && is_idle(distance, options.snapshot_every, it.live_bytes)
            };
            let idle = holds.holds.iter().find(is_idle).map(|it| {
                format!("{:?} holds it from offset {} on: start that service", it.name, it.hold)
            });
            return Ok(trimmer.obstacle().map(ToString::to_string).or(idle));
        }
    }
}
