//! Reads from the nodes the blocks and bodies that lie only in the log.

use std::ops::Range;

use bytes::{Bytes, BytesMut};
use futures_util::future::join_all;
use loglog_client::{Client, Error, Length, Offset, ReadOptions};
use loglog_ingress::{Owner, Quota};
use loglog_proto::entry::PREFIX;
use loglog_proto::limits::POSITION_MAX;

use super::format::{self, Block, Bodies, Summary};
use super::row::{Body, Row};

/// Batches within so many bytes of the log share a read.
const SPAN_BYTES: u64 = 1 << 20;
/// Unless so much lies between two, which takes longer to send than another read does.
const GAP_BYTES: u64 = 256 << 10;

/// A part of the log, and the rows whose batches lie in it.
struct Span<'a> {
    range: Range<u64>,
    rows: Vec<(Range<u64>, &'a mut Row)>,
}

/// Whether these bytes are the row's body, by a CRC that the service knows.
pub type IsSound = fn(&Row, &[u8]) -> bool;

/// Why rows cannot be had. They are never skipped for it (rule 6).
#[derive(Clone, Debug, thiserror::Error)]
pub enum ReadError {
    #[error("no node has a sound copy of the entry at offset {0}: see `loglog status`")]
    Damaged(Offset),
    #[error("the log cannot be read: {0}")]
    Log(Error),
}

impl From<Error> for ReadError {
    fn from(error: Error) -> Self {
        match error {
            Error::NotAnEntry { offset, .. } => Self::Damaged(offset),
            error => Self::Log(error),
        }
    }
}

/// The rows of a block. Their inline bodies keep the whole block in memory.
pub async fn read_block(log: &Client, block: &Block) -> Result<Vec<Row>, ReadError> {
    read_decoded(log, block, format::decode).await
}

/// The bodies of a block that points at none.
pub async fn read_bodies(log: &Client, block: &Block) -> Result<Bodies, ReadError> {
    read_decoded(log, block, format::decode_bodies).await
}

async fn read_decoded<T>(
    log: &Client,
    block: &Block,
    decode: fn(&Summary, &Bytes) -> Option<T>,
) -> Result<T, ReadError> {
    if let Some(decoded) = decode(&block.summary, &read(log, block.place()).await?) {
        return Ok(decoded);
    }
    let bytes = read_checked(log, block.entry_at, &block.place()).await?;
    decode(&block.summary, &bytes).ok_or(ReadError::Damaged(Offset::new(block.entry_at)))
}

/// Makes the bodies of `rows` inline. After an error some are still in the log. Each read takes a
/// unit of `reads`.
pub async fn load_bodies(
    log: &Client,
    (reads, owner): (&Quota, Owner),
    rows: Vec<&mut Row>,
    is_sound: IsSound,
) -> Result<(), ReadError> {
    let mut reading = Vec::new();
    for span in spans(rows) {
        reading.push(async move {
            let _permit = reads.take(owner, 1).await;
            span.load(log, is_sound).await
        });
    }
    join_all(reading).await.into_iter().collect()
}

fn spans(rows: Vec<&mut Row>) -> Vec<Span<'_>> {
    let placed = rows.into_iter().filter_map(|row| match row.body {
        Body::InLog { offset, length } => {
            let offset = offset.min(POSITION_MAX);
            Some((offset..offset + length as u64, row))
        }
        Body::Inline(_) => None,
    });
    let (mut placed, mut spans) = (placed.collect::<Vec<_>>(), Vec::<Span>::new());
    placed.sort_by_key(|(range, _)| range.start);
    for (range, row) in placed {
        match spans.last_mut() {
            Some(last)
                if range.start <= last.range.end + GAP_BYTES
                    && range.end <= last.range.start + SPAN_BYTES =>
            {
                last.range.end = range.end.max(last.range.end);
                last.rows.push((range, row));
            }
            _ => spans.push(Span { range: range.clone(), rows: vec![(range, row)] }),
        }
    }
    spans
}

impl Span<'_> {
    async fn load(self, log: &Client, is_sound: IsSound) -> Result<(), ReadError> {
        let bytes = match read(log, self.range.clone()).await {
            // An archive may have let the bytes between two batches go.
            Err(Error::Trimmed { .. }) if self.rows.len() > 1 => {
                for (range, row) in self.rows {
                    let alone = Span { range: range.clone(), rows: vec![(range, row)] };
                    Box::pin(alone.load(log, is_sound)).await?;
                }
                return Ok(());
            }
            bytes => bytes?,
        };
        // A slice keeps the whole read in memory, and only the batches are counted.
        let is_dense =
            self.rows.iter().map(|(_, row)| row.body.len()).sum::<usize>() > bytes.len() / 8 * 7;
        for (range, row) in self.rows {
            let batch = match part(&bytes, self.range.start, &range) {
                Some(batch) if is_dense && is_sound(row, batch) => bytes.slice_ref(batch),
                Some(batch) if is_sound(row, batch) => Bytes::copy_from_slice(batch),
                _ => read_checked(log, row.at, &range).await?,
            };
            row.body = Body::Inline(batch);
        }
        Ok(())
    }
}

/// A `range` of the log, from `bytes` that begin at offset `start`.
fn part<'a>(bytes: &'a [u8], start: u64, range: &Range<u64>) -> Option<&'a [u8]> {
    let index = |offset: u64| usize::try_from(offset.checked_sub(start)?).ok();
    bytes.get(index(range.start)?..index(range.end)?)
}

async fn read(log: &Client, range: Range<u64>) -> Result<Bytes, Error> {
    let (mut at, end, mut all) =
        (Offset::new(range.start), Offset::new(range.end), BytesMut::new());
    loop {
        let bytes = log.read_with(ReadOptions::at(at).limit(end - at).min_end(end)).await?.bytes;
        at += Length::of(bytes.len());
        if at >= end && all.is_empty() {
            return Ok(bytes);
        }
        all.extend_from_slice(&bytes);
        if at >= end || bytes.is_empty() {
            return Ok(all.freeze());
        }
    }
}

/// Reads the whole entry, so that the client asks another node and has the damage repaired.
async fn read_checked(log: &Client, at: u64, range: &Range<u64>) -> Result<Bytes, ReadError> {
    let entry = log.entries(Offset::new(at)..Offset::new(range.end)).next().await.transpose()?;
    entry
        .and_then(|it| part(&it.payload, at + PREFIX as u64, range).map(Bytes::copy_from_slice))
        .ok_or(ReadError::Damaged(Offset::new(at)))
}
