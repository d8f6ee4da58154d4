//! ListOffsets: the ends of partitions, and the search by time.

use std::ops::Range;

use kafka_protocol::messages::list_offsets_request::ListOffsetsPartition;
use kafka_protocol::messages::list_offsets_response::*;
use kafka_protocol::messages::{ListOffsetsRequest, ListOffsetsResponse};
use loglog_ingress::rights::Right;
use redb::Durability;

use super::Call;
use super::fetch::READ_COMMITTED;
use crate::error::{Code, Refusal, Verdict};
use crate::limits::BATCH_BYTES_MAX;
use crate::log_reads;
use crate::records::Batch;
use crate::rows::{Body, Row};
use crate::state::topics::PartitionId;
use crate::store::{StoreResult, View};

// What a client asks for in the place of a timestamp.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const HIGHEST_TIMESTAMP: i64 = -3;

/// An offset and its timestamp. Each is -1 if there is none.
type Found = (i64, i64);

pub(super) async fn list(call: &Call<'_>, request: ListOffsetsRequest) -> ListOffsetsResponse {
    let (prepared, mut topics) = (call.prepare(Right::Read).await, Vec::new());
    for topic in request.topics {
        let mut partitions = Vec::new();
        for wanted in &topic.partitions {
            let found = match prepared.clone() {
                Ok(()) => {
                    find(call, &topic.name, wanted, request.isolation_level == READ_COMMITTED).await
                }
                Err(refusal) => Err(refusal),
            };
            let (code, (offset, timestamp)) = (call.code(&found), found.unwrap_or((-1, -1)));
            partitions.push(message!(ListOffsetsPartitionResponse {
                partition_index: wanted.partition_index,
                error_code: code,
                offset: offset,
                timestamp: timestamp
            }));
        }
        topics
            .push(message!(ListOffsetsTopicResponse { name: topic.name, partitions: partitions }));
    }
    message!(ListOffsetsResponse { topics: topics })
}

async fn find(
    call: &Call<'_>,
    topic: &str,
    wanted: &ListOffsetsPartition,
    reads_committed: bool,
) -> Verdict<Found> {
    let (id, bounds) = call.session.gateway.replica().find(topic, wanted.partition_index)?;
    let offsets = bounds.start..bounds.end_for(reads_committed);
    match wanted.timestamp {
        LATEST => Ok((offsets.end, -1)),
        EARLIEST => Ok((offsets.start, -1)),
        HIGHEST_TIMESTAMP => find_highest(call, id, offsets).await,
        time @ 0.. => Ok(find_from(call, id, offsets, time).await?.map_or((-1, -1), |it| it.first)),
        other => {
            Err(Refusal::new(Code::InvalidRequest, format!("timestamp {other} has no meaning")))
        }
    }
}

/// Of the records in one batch that are late enough.
#[derive(Clone, Copy)]
struct Matches {
    first: Found,
    highest: Found,
}

async fn find_highest(call: &Call<'_>, id: PartitionId, mut offsets: Range<i64>) -> Verdict<Found> {
    let peak = call
        .session
        .gateway
        .replica()
        .state
        .topics
        .partitions()
        .get(&id)
        .map(|it| it.timestamp_peak);
    if let Some(matches) = find_from(call, id, offsets.clone(), peak.unwrap_or_default()).await? {
        return Ok(matches.first);
    }
    // That record is deleted or not decided yet. The last batch is a good start for the others.
    let last = find_from(call, id, offsets.start.max(offsets.end - 2)..offsets.end, 0).await?;
    let (mut best, mut time) = ((-1, -1), last.map_or(0, |it| it.highest.1));
    while let Some(Matches { highest, .. }) = find_from(call, id, offsets.clone(), time).await? {
        (best, offsets.start, time) = (highest, highest.0 + 1, highest.1.saturating_add(1));
    }
    Ok(best)
}

/// Looks into the first batch that has a record in `offsets` with at least this timestamp.
async fn find_from(
    call: &Call<'_>,
    id: PartitionId,
    mut offsets: Range<i64>,
    time: i64,
) -> Verdict<Option<Matches>> {
    let (gateway, quotas, owner) =
        (&call.session.gateway, &call.session.service.quotas, call.session.owner());
    let _permit = quotas.records.take(owner, BATCH_BYTES_MAX).await;
    if gateway.replica().unsaved(id).is_some_and(|it| it.rows[0].base < offsets.end) {
        gateway.save(Durability::None).await?;
    }
    loop {
        let range = offsets.clone();
        let row =
            gateway.with_store(move |it| candidate(&it.store.view()?, id, range, time)).await?;
        let Some(mut row) = row else { return Ok(None) };
        log_reads::load(&gateway.log, &quotas.reads, owner, vec![&mut row]).await?;
        let from = std::mem::replace(&mut offsets.start, row.last + 1);
        // Its late records may be deleted or compacted.
        if let Some(matches) = call.unpacking(move || look_into(&row, from, time)).await? {
            return Ok(Some(matches));
        }
    }
}

fn candidate(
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

fn look_into(row: &Row, from: i64, time: i64) -> Verdict<Option<Matches>> {
    let Body::Inline(batch) = &row.body else { return Err(Code::KafkaStorageError.into()) };
    let mut matches = None;
    Batch::new(batch)?.each_record(|record| {
        let found = (row.base + record.delta, record.timestamp);
        if found.0 >= from && record.timestamp >= time {
            let matches = matches.get_or_insert(Matches { first: found, highest: found });
            if record.timestamp > matches.highest.1 {
                matches.highest = found;
            }
        }
    })?;
    Ok(matches)
}
