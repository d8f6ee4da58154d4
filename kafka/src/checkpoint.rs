//! Writes checkpoints into the log, and reads them into a new store.
//!
//! A checkpoint is a sequence of rows: a byte for the kind, then a key and a value, each behind its
//! length of 64 bits. It is cut into pieces anywhere.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use loglog_client::{Client, Entry, Offset, Status};
use loglog_gateway::rows::Field;
use loglog_proto::crc32c_append;
use redb::Durability;
use slog::{info, warn};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use crate::command::{Command, Total};
use crate::error::{Code, GatewayError, Refusal, Verdict};
use crate::gateway::{Gateway, Snapshot, blocking};
use crate::replica::{Replica, is_shared};
use crate::store::{Changes, Store, StoreResult};

pub(crate) const CURSOR: &str = "kafka/checkpoint";
const PIECE_BYTES: usize = 1 << 20;
/// The log between two checkpoints: this much, or so many times the size of the last one.
const DISTANCE_BYTES: u64 = 256 << 20;
const DISTANCE_FACTOR: u64 = 8;
/// Six hours, less what an age by time marks can be late.
const INTERVAL_MS: u64 = (6 * 60 - 10) * 60_000;
const LOOK_INTERVAL: Duration = Duration::from_millis(500);
/// The cursor is set again so often, since somebody may have moved or released it.
const CURSOR_INTERVAL: Duration = Duration::from_secs(60);
const RETRY_WAIT: Duration = Duration::from_secs(5);

const STATE_ROW: u8 = 0;
const BATCH_ROW: u8 = 1;
const ABORT_ROW: u8 = 2;

fn add(total: Total, piece: &[u8]) -> Total {
    Total { bytes: total.bytes + piece.len() as u64, crc: crc32c_append(total.crc, piece) }
}

fn is_due(replica: &Replica, start: u64) -> bool {
    replica.checkpoints().range(start..).next_back().is_none_or(|(mark, bytes)| {
        replica.end().get() - mark >= DISTANCE_BYTES.max(bytes.saturating_mul(DISTANCE_FACTOR))
            || *mark < replica.state.clock.older_than(INTERVAL_MS)
    })
}

/// Writes checkpoints and moves their cursor while this gateway is the controller, for ever.
pub(crate) async fn run(gateway: Arc<Gateway>) {
    let mut held: Option<(u64, Instant)> = None;
    loop {
        let is_controller = gateway.presence.is_controller(&gateway.replica().state.brokers);
        held = held.filter(|(_, since)| is_controller && since.elapsed() < CURSOR_INTERVAL);
        let trouble = if is_controller { tend(&gateway, &mut held).await.err() } else { None };
        let known = std::mem::replace(&mut *gateway.trouble.lock(), trouble.clone());
        if let Some(why) = trouble.as_ref().filter(|_| trouble != known) {
            warn!(gateway.logger, "{}", why);
        }
        sleep(if trouble.is_some() { RETRY_WAIT } else { LOOK_INTERVAL }).await;
    }
}

async fn tend(gateway: &Arc<Gateway>, held: &mut Option<(u64, Instant)>) -> Result<(), String> {
    // The start on the nodes: a checkpoint in an archive does not help a gateway without one.
    // Health tells by itself if no node answers.
    let Ok(Status { start, .. }) = gateway.log.status().await else { return Ok(()) };
    if is_due(&gateway.replica(), start) {
        write(gateway).await.map_err(|it| format!("no checkpoint can be written: {it}"))?;
    }
    // It holds the two newest. Records go up to the oldest checkpoint that is left, so with only
    // the newest, a short log would lose records that are seconds old.
    let wanted = gateway.replica().checkpoints().range(start..).rev().take(2).map(|it| *it.0).min();
    if let Some(mark) = wanted.filter(|_| wanted != held.map(|(mark, _)| mark)) {
        let set = gateway.log.set_cursor(CURSOR, Offset::new(mark)).await;
        set.map_err(|it| {
            format!("retention may trim all checkpoints, since the nodes refuse {CURSOR}: {it}")
        })?;
        *held = Some((mark, Instant::now()));
    }
    Ok(())
}

/// Writes a checkpoint, and returns the offset of its mark.
pub(crate) async fn write(gateway: &Arc<Gateway>) -> Verdict<u64> {
    let snapshot = gateway.mark().await?;
    let (mark, (sender, mut pieces)) = (snapshot.at, mpsc::channel(1));
    let append = |piece: Bytes, total| async move {
        let appended = gateway.submit_apart(Command::Piece { mark, total }, &[piece]).await;
        appended.map_err(|error| Refusal::new(Code::RequestTimedOut, error))?
    };
    let cutting =
        gateway.with_store(move |_| cut(&snapshot, |it| sender.blocking_send(it).is_ok()));
    // One after the other, so that the last piece proves that the log has all.
    let appending = async move {
        let mut total = Total::default();
        while let Some(piece) = pieces.recv().await {
            total = add(total, &piece);
            append(piece, None).await?;
        }
        Ok(total)
    };
    let (last, total) = tokio::try_join!(cutting, appending)?;
    let total = add(total, &last);
    append(last, Some(total)).await?;
    info!(gateway.logger, "wrote a checkpoint"; "mark" => mark, "bytes" => total.bytes);
    Ok(mark)
}

/// Gives each full piece to `send` for as long as that takes them, and returns the last piece.
fn cut(
    Snapshot { view, kept, .. }: &Snapshot,
    mut send: impl FnMut(Bytes) -> bool,
) -> StoreResult<Bytes> {
    let (mut rest, mut is_wanted) = (BytesMut::new(), true);
    let mut put = |kind: u8, key: &[u8], value: &[u8]| {
        rest.extend([kind]);
        for part in [key, value] {
            rest.extend_from_slice(&(part.len() as u64).to_be_bytes());
            rest.extend_from_slice(part);
        }
        while rest.len() > PIECE_BYTES {
            is_wanted = send(rest.split_to(PIECE_BYTES).freeze());
        }
        is_wanted
    };
    view.each_state_row(|key, value| {
        if is_shared(key) {
            put(STATE_ROW, key, value);
        }
        Ok(())
    })?;
    for &(id, start) in kept {
        let key = id.encode();
        for row in view.rows(id, start)? {
            if !put(BATCH_ROW, &key, &row?.encode()) {
                return Ok(Bytes::new());
            }
        }
        for abort in view.aborts(id, start..i64::MAX)? {
            put(ABORT_ROW, &key, &abort.encode());
        }
    }
    Ok(rest.freeze())
}

struct Piece<'a> {
    mark: Offset,
    total: Option<Total>,
    data: &'a [u8],
}

fn piece(entry: &Entry) -> Result<Option<Piece<'_>>, GatewayError> {
    let later = |version| GatewayError::LaterCommand { offset: entry.offset, version };
    Ok(Command::decode(&entry.payload).map_err(later)?.and_then(|it| match it.command {
        Command::Piece { mark, total } => {
            Some(Piece { mark: Offset::new(mark), total, data: it.data })
        }
        _ => None,
    }))
}

/// The first checkpoint that lies in `range`, from its mark to the end of its last piece.
pub(crate) async fn find(
    log: &Client,
    range: Range<Offset>,
) -> Result<Option<Range<Offset>>, GatewayError> {
    let mut entries = log.entries(range.clone());
    while let Some(entry) = entries.next().await.transpose()? {
        if let Some(Piece { mark, total: Some(_), .. }) = piece(&entry)?
            && (range.start..entry.offset).contains(&mark)
        {
            return Ok(Some(mark..entry.end));
        }
    }
    Ok(None)
}

/// Fills an empty store from what [`find`] has found. `None` if that checkpoint is not sound.
pub(crate) async fn load(
    log: &Client,
    found: Range<Offset>,
    mut store: Store,
) -> Result<Option<Store>, GatewayError> {
    let (mut entries, mut rest, mut total) =
        (log.entries(found.clone()), Vec::new(), Total::default());
    while let Some(entry) = entries.next().await.transpose()? {
        let Some(piece) = piece(&entry)?.filter(|it| it.mark == found.start) else { continue };
        total = add(total, piece.data);
        rest.extend_from_slice(piece.data);
        let Some(changes) = take_rows(&mut rest) else { break };
        store = blocking(move || store.write(&changes, Durability::None).map(|()| store)).await?;
        if piece.total == Some(total) && rest.is_empty() {
            return match blocking(move || Replica::load(&store.view()?).map(|_| store)).await {
                Err(loglog_gateway::StoreError::Damaged(_)) => Ok(None),
                loaded => Ok(Some(loaded?)),
            };
        }
    }
    Ok(None)
}

/// Takes the whole rows from the start of `bytes`. `None` if one is malformed.
fn take_rows(bytes: &mut Vec<u8>) -> Option<Changes> {
    fn part<'a>(from: &mut &'a [u8]) -> Option<&'a [u8]> {
        let length = usize::try_from(<u64 as Field>::take(from)?).ok()?;
        from.split_off(..length)
    }
    let (mut changes, mut rest) = (Changes::default(), &bytes[..]);
    while let Some((kind, mut after)) = rest.split_first()
        && let Some(mut key) = part(&mut after)
        && let Some(mut value) = part(&mut after)
    {
        rest = after;
        if *kind == STATE_ROW && is_shared(key) {
            changes.state.push((key.to_vec(), Some(value.to_vec())));
            continue;
        }
        let partition = changes.partitions.entry(Field::take(&mut key)?).or_default();
        match *kind {
            BATCH_ROW => partition.rows.push(Field::take(&mut value)?),
            ABORT_ROW => partition.aborts.push(Field::take(&mut value)?),
            _ => return None,
        }
    }
    bytes.drain(..bytes.len() - rest.len());
    Some(changes)
}
