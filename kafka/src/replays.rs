//! Blocks of small batches as consumers get them, so that a Fetch sends one slice of each.
//!
//! A consumer that replays asks for one block after the other. So the next one is read and prepared
//! while it takes the present one.

use std::ops::Range;
use std::sync::Arc;

use bytes::{BufMut as _, Bytes};
use loglog_gateway::blocks::{Block, Body, Cache, Row};
use tokio::sync::OnceCell;

use crate::error::Verdict;
use crate::log_reads::{self, Asker};
use crate::records::{self, HEAD_BYTES};
use crate::session::Session;

/// By the offsets of their blocks. Who finds one that is being read waits for that read.
pub(crate) type Replays = Cache<Arc<OnceCell<Prepared>>>;

pub(crate) struct Prepared {
    /// One after the other, each with its offset.
    bytes: Bytes,
    batches: Vec<Place>,
}

struct Place {
    base: i64,
    last: i64,
    /// Where it ends in the bytes.
    end: usize,
}

/// Whether all batches of the block lie in it.
pub(crate) const fn is_suited(block: &Block) -> bool {
    block.summary.pointed_bytes == 0
}

impl Prepared {
    fn of(rows: &[Row]) -> Self {
        let mut bytes = Vec::with_capacity(rows.iter().map(|row| row.body.len()).sum());
        let mut batches = Vec::with_capacity(rows.len());
        for row in rows {
            if let Body::Inline(batch) = &row.body
                && let Some(rest) = batch.get(HEAD_BYTES..)
            {
                bytes.put_slice(&records::head(row.base, batch.len()));
                bytes.put_slice(rest);
                batches.push(Place { base: row.base, last: row.last, end: bytes.len() });
            }
        }
        Self { bytes: bytes.into(), batches }
    }

    /// The first batches with `offsets`, up to `bytes_max` unless it `must_take` one. Also returns
    /// whether that limit has left one out.
    fn slice(&self, offsets: &Range<i64>, bytes_max: usize, must_take: bool) -> (Bytes, bool) {
        let end_of = |count: usize| count.checked_sub(1).map_or(0, |last| self.batches[last].end);
        let first = self.batches.partition_point(|it| it.last < offsets.start);
        let wanted = self.batches[first..].partition_point(|it| it.base < offsets.end);
        let begin = end_of(first);
        let fitting = self.batches[first..].partition_point(|it| it.end - begin <= bytes_max);
        let count = fitting.max(must_take.into()).min(wanted);
        (self.bytes.slice(begin..end_of(first + count)), count < wanted)
    }
}

async fn prepare(asker: Asker<'_>, block: &Block) -> Verdict<Arc<OnceCell<Prepared>>> {
    let bytes = block.summary.length as usize / 8 * 10;
    let cell = asker.gateway.replays.get_or_insert(block.offset, bytes);
    let read = async || log_reads::uncached_rows_of(asker, block).await.map(|it| Prepared::of(&it));
    cell.get_or_try_init(read).await?;
    Ok(cell)
}

/// The batches of suited `blocks` that have `offsets`, up to `bytes_max`. If it `is_first` in its
/// answer, the first batch may be larger.
pub(crate) async fn read(
    asker: Asker<'_>,
    blocks: &[Block],
    offsets: &Range<i64>,
    (mut bytes_max, mut is_first): (usize, bool),
) -> Verdict<Vec<Bytes>> {
    let mut runs = Vec::new();
    for cell in futures_util::future::join_all(blocks.iter().map(|it| prepare(asker, it))).await {
        let cell = cell?;
        let (run, is_full) =
            cell.get().expect("it is prepared").slice(offsets, bytes_max, is_first);
        (bytes_max, is_first) = (bytes_max.saturating_sub(run.len()), is_first && run.is_empty());
        // A slice keeps its whole block in memory, and only its own bytes count for the consumer.
        let is_most = cell.get().is_some_and(|it| run.len() > it.bytes.len() / 8 * 7);
        runs.push(if is_most { run } else { Bytes::copy_from_slice(&run) });
        if is_full {
            break;
        }
    }
    Ok(runs)
}

/// Prepares a suited block that the consumer will ask for next.
pub(crate) fn read_ahead(session: &Session, block: Block) {
    if session.gateway.replays.get(block.offset).is_some() {
        return;
    }
    let (gateway, service) = (Arc::clone(&session.gateway), Arc::clone(&session.service));
    let owner = session.owner();
    tokio::spawn(async move {
        let asker = Asker { gateway: &gateway, service: &service, owner };
        // The Fetch that needs the block meets an error again, and tells it.
        drop(gateway.progress.unless_ended(prepare(asker, &block)).await);
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slice_has_the_batches_with_the_offsets_as_far_as_they_fit() {
        let row = |base| Row {
            base,
            last: base + 4,
            at: 0,
            bytes_so_far: 0,
            timestamp_max: 0,
            timestamp_peak: 0,
            body: Body::Inline(vec![7; 100].into()),
        };
        let prepared = Prepared::of(&[row(10), row(20), row(30)]);
        let bases = |offsets, bytes_max, must_take| {
            let (bytes, is_full) = prepared.slice(&offsets, bytes_max, must_take);
            (bytes.chunks(100).map(|batch| batch[7]).collect::<Vec<_>>(), is_full)
        };
        assert_eq!(bases(0..99, 300, false), (vec![10, 20, 30], false));
        assert_eq!(bases(14..30, 300, false), (vec![10, 20], false));
        assert_eq!(bases(15..99, 199, false), (vec![20], true));
        assert_eq!(bases(15..99, 99, false), (vec![], true));
        assert_eq!(bases(15..99, 99, true), (vec![20], true));
        assert_eq!(bases(15..20, 300, true), (vec![], false));
        assert_eq!(bases(35..99, 300, true), (vec![], false));
    }
}
