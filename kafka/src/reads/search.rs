//! Finds a partition's first batch from an offset and a time on, wherever it lies.

use std::ops::Range;

use redb::Durability;

use crate::error::Verdict;
use crate::gateway::Gateway;
use crate::reads::log_reads::{self, Asker};
use crate::state::rows::Row;
use crate::state::topics::PartitionId;
use crate::store::{StoreResult, View};

/// The first row in `offsets` that has had a record with at least this timestamp.
pub(crate) async fn candidate(
    asker: Asker<'_>,
    id: PartitionId,
    mut offsets: Range<i64>,
    time: i64,
) -> Verdict<Option<Row>> {
    let gateway = asker.gateway;
    if gateway.replica().unsaved(id).is_some() {
        gateway.save(Durability::None).await?;
    }
    let range = offsets.clone();
    let stored = move |gateway: &Gateway| {
        let replica = gateway.replica();
        let Some(end) = replica.stored_end(id) else { return Ok((None, 0)) };
        // Begun under the lock, it has the rows that no block has replaced.
        let view = gateway.store.view()?;
        drop(replica);
        Ok((stored_candidate(&view, id, range, time)?, end))
    };
    if gateway.replica().stored_end(id).is_some() {
        match gateway.with_store(stored).await? {
            (Some(row), _) => return Ok(Some(row)),
            (None, stored_end) => offsets.start = offsets.start.max(stored_end),
        }
    }
    loop {
        let is_late = |row: &&Row| row.last >= offsets.start && row.timestamp_max >= time;
        let within = |row: Option<&Row>| row.filter(|row| row.base < offsets.end).cloned();
        let block = {
            let replica = gateway.replica();
            let Some(sequence) = replica.state.sequences.get(id) else { return Ok(None) };
            match sequence.blocks(offsets.start).find(|it| it.summary.timestamp_max >= time) {
                Some(block) => block.clone(),
                None => return Ok(within(sequence.loose(offsets.start).find(is_late))),
            }
        };
        let rows = log_reads::rows_of(asker, &block).await?;
        let first = rows.partition_point(|row| row.last < offsets.start);
        if let Some(row) = rows[first..].iter().find(is_late) {
            return Ok(within(Some(row)));
        }
        offsets.start = block.summary.last + 1;
    }
}

fn stored_candidate(
    view: &View,
    id: PartitionId,
    offsets: Range<i64>,
    time: i64,
) -> StoreResult<Option<Row>> {
    for row in view.rows(id, view.search(id, offsets.clone(), |row| row.timestamp_peak < time)?)? {
        match row? {
            row if row.base >= offsets.end => break,
            row if row.timestamp_max >= time => return Ok(Some(row)),
            _ => {}
        }
    }
    Ok(None)
}
