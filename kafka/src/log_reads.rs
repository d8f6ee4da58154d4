//! Reads from the nodes the batches that lie only in the log.

use std::ops::Range;

use bytes::{Bytes, BytesMut};
use futures_util::future::join_all;
use loglog_client::{Client, Error, Length, Offset, ReadOptions};
use loglog_ingress::{Owner, Quota};
use loglog_proto::entry::PREFIX;
use tokio::time::timeout;

use crate::error::{Code, Refusal, Verdict};
use crate::gateway::{LOG_WAIT, timed_out};
use crate::records::Batch;
use crate::rows::{Body, Row};

/// Batches within so many bytes of the log share a read.
const SPAN_BYTES: u64 = 1 << 20;
/// Unless so much lies between two, which takes longer to send than another read does.
const GAP_BYTES: u64 = 256 << 10;

/// A part of the log, and the rows whose batches lie in it.
struct Span<'a> {
    range: Range<u64>,
    rows: Vec<(Range<u64>, &'a mut Row)>,
}

/// Makes the bodies of `rows` inline. After an error some are still in the log.
pub(crate) async fn load(
    log: &Client,
    reads: &Quota,
    owner: Owner,
    rows: Vec<&mut Row>,
) -> Verdict {
    let mut reading = Vec::new();
    for span in spans(rows) {
        reading.push(async move {
            let _permit = reads.take(owner, 1).await;
            span.load(log).await
        });
    }
    let results = timeout(LOG_WAIT, join_all(reading)).await.map_err(|_| timed_out())?;
    let failed = |error| {
        let why = match error {
            Error::NotAnEntry { offset, .. } => format!(
                "no node has a sound copy of the entry at offset {offset}: see `loglog status`"
            ),
            error => format!("the log cannot be read: {error}"),
        };
        Refusal::new(Code::KafkaStorageError, why)
    };
    results.into_iter().collect::<Result<(), _>>().map_err(failed)
}

fn spans(rows: Vec<&mut Row>) -> Vec<Span<'_>> {
    let placed = rows.into_iter().filter_map(|row| match row.body {
        Body::InLog { offset, length } => Some((offset..offset + length as u64, row)),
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
    async fn load(self, log: &Client) -> Result<(), Error> {
        let bytes = read(log, self.range.clone()).await?;
        // A slice keeps the whole read in memory, and only the batches are counted.
        let is_dense =
            self.rows.iter().map(|(_, row)| row.body.len()).sum::<usize>() > bytes.len() / 8 * 7;
        for (range, row) in self.rows {
            let batch = match part(&bytes, self.range.start, &range) {
                Some(batch) if is_dense && Batch::new(batch).is_ok() => {
                    Some(bytes.slice_ref(batch))
                }
                Some(batch) if Batch::new(batch).is_ok() => Some(Bytes::copy_from_slice(batch)),
                _ => read_checked(log, row.at, &range).await?,
            };
            if let Some(batch) = batch {
                row.body = Body::Inline(batch);
            }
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
async fn read_checked(log: &Client, at: u64, range: &Range<u64>) -> Result<Option<Bytes>, Error> {
    let entry = log.entries(Offset::new(at)..Offset::new(range.end)).next().await.transpose()?;
    Ok(entry
        .and_then(|it| part(&it.payload, at + PREFIX as u64, range).map(Bytes::copy_from_slice)))
}
