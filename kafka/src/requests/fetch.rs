//! Fetch: waits for records, and chooses the batches of the answer.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::select_all;
use kafka_protocol::messages::FetchRequest;
use kafka_protocol::messages::fetch_request::FetchPartition;
use loglog_ingress::Permit;
use loglog_ingress::limits::kafka::{FETCH_BYTES_MAX, FETCH_WAIT_MAX};
use loglog_ingress::rights::Right;
use tokio::time::{Instant, timeout_at};

use super::fetch_answer::{self, Fetched};
use super::{Answer, Call, check_not_moved};
use crate::error::{Code, Verdict, require};
use crate::gateway::Gateway;
use crate::log_reads;
use crate::replica::{Bounds, Replica, Watched};
use crate::rows::{Body, Row};
use crate::session::{Close, Session};
use crate::state::topics::PartitionId;
use crate::store::StoreResult;
use crate::timers::duration;

pub(super) const READ_COMMITTED: i8 = 1;

/// The batches for each partition of a request, in its order.
#[derive(Default)]
struct Plan {
    partitions: Vec<Verdict<Fetched>>,
    bytes: usize,
    /// Whether a partition has more than the plan, so that waiting would gain nothing.
    has_more: bool,
}

fn wanted(request: &FetchRequest) -> impl Iterator<Item = (&str, &FetchPartition)> {
    request
        .topics
        .iter()
        .flat_map(|it| it.partitions.iter().map(|partition| (it.topic.as_str(), partition)))
}

fn size(bytes: i32) -> usize {
    usize::try_from(bytes).unwrap_or_default().min(FETCH_BYTES_MAX)
}

fn find(replica: &Replica, topic: &str, wanted: &FetchPartition) -> Verdict<(PartitionId, Bounds)> {
    let (id, bounds) = replica.find(topic, wanted.partition)?;
    require!((bounds.start..=bounds.end).contains(&wanted.fetch_offset), OffsetOutOfRange);
    Ok((id, bounds))
}

pub(super) async fn fetch(call: Call<'_>, body: Bytes) -> Result<Answer, Close> {
    let (request, _permit) = call.decode::<FetchRequest>(&body).await?;
    let request = Arc::new(request);
    let (partitions, permit) = match wait(&call, &request).await {
        Ok((plan, permit)) => (load(&call, plan).await, Some(permit)),
        Err(refusal) => (wanted(&request).map(|_| Err(refusal.clone())).collect(), None),
    };
    let pieces = fetch_answer::encode(&call, &request, partitions);
    Ok(Answer { pieces, is_last: false, _permit: permit })
}

/// Waits until there is enough to answer with. The permit pays for the plan's batches.
async fn wait(call: &Call<'_>, request: &Arc<FetchRequest>) -> Verdict<(Plan, Permit)> {
    call.may(Right::Read)?;
    let (gateway, quota) = (&call.session.gateway, &call.session.service.quotas.records);
    let until = Instant::now() + duration(request.max_wait_ms).min(FETCH_WAIT_MAX);
    let (mut needed, mut is_fresh) = (0, false);
    loop {
        require!(!gateway.presence.is_leaving(), NotLeaderOrFollower);
        let mut changes = Vec::new();
        for (topic, wanted) in wanted(request) {
            if let Ok((id, _)) = gateway.replica().state.topics.find(topic, wanted.partition) {
                changes.push(Box::pin(gateway.watchers.of(Watched::Partition(id)).notified()));
            }
        }
        let mut permit = quota.take(call.session.owner(), needed).await;
        // Answers get smaller while many are unread, so that slow consumers do not stop the others.
        let bytes_max = permit.grow_modestly(size(request.max_bytes)).min(size(request.max_bytes));
        let plan = plan(call.session, request, bytes_max).await?;
        // The first batch may be larger than that.
        if !permit.resize(plan.bytes) {
            needed = plan.bytes;
            continue;
        }
        let refuses = plan.partitions.iter().any(Result::is_err);
        if refuses && !std::mem::replace(&mut is_fresh, true) {
            drop((plan, permit));
            gateway.catch_up().await?;
            continue;
        }
        let is_enough = plan.has_more || plan.bytes >= size(request.min_bytes);
        if refuses || is_enough || changes.is_empty() || Instant::now() >= until {
            // Without an error the consumer would stay here, and wait for records in vain.
            let is_cut_off = gateway.presence.is_cut_off(&gateway.replica().state.brokers);
            require!(plan.bytes > 0 || !is_cut_off, NotLeaderOrFollower);
            return Ok((plan, permit));
        }
        drop((plan, permit));
        tokio::select! {
            _ = timeout_at(until, select_all(changes)) => {}
            () = gateway.presence.leaving() => {}
        }
    }
}

async fn plan(
    Session { gateway, began_at, .. }: &Session,
    request: &Arc<FetchRequest>,
    bytes_max: usize,
) -> Verdict<Plan> {
    let began_at = *began_at;
    if let Ok(Some(plan)) = Plan::make(gateway, began_at, request, bytes_max, false) {
        return Ok(plan);
    }
    let request = Arc::clone(request);
    let plan = gateway
        .with_store(move |gateway| Plan::make(gateway, began_at, &request, bytes_max, true))
        .await?;
    Ok(plan.expect("it may use the store"))
}

impl Plan {
    /// `None` if it needs the store and may not use it.
    fn make(
        gateway: &Gateway,
        began_at: u64,
        request: &FetchRequest,
        bytes_max: usize,
        may_use_store: bool,
    ) -> StoreResult<Option<Self>> {
        let (mut plan, reads_committed) =
            (Self::default(), request.isolation_level == READ_COMMITTED);
        for (topic, wanted) in wanted(request) {
            let replica = gateway.replica();
            let stays = check_not_moved(gateway, &replica, began_at, topic, wanted.partition);
            let (id, bounds) = match stays.and_then(|()| find(&replica, topic, wanted)) {
                Ok(found) => found,
                Err(refusal) => {
                    plan.partitions.push(Err(refusal));
                    continue;
                }
            };
            let (from, end) = (wanted.fetch_offset, bounds.end_for(reads_committed));
            let limit = bytes_max.min(plan.bytes + size(wanted.partition_max_bytes));
            let (unsaved, aborts) =
                replica.unsaved(id).map(|it| (&it.rows[..], &it.aborts[..])).unwrap_or_default();
            let mut aborts: Vec<_> =
                aborts.iter().filter(|it| reads_committed && it.marker >= from).copied().collect();
            let rows = if from >= end || (plan.bytes > 0 && plan.bytes >= limit) {
                Vec::new()
            } else if unsaved.first().is_some_and(|first| first.base <= from) {
                let rows = &unsaved[unsaved.partition_point(|row| row.last < from)..];
                plan.take(rows.iter().cloned().map(Ok), end, limit)?
            } else if may_use_store {
                // Begun under the lock, it has all rows from the start up to the unsaved ones.
                let view = gateway.store.view()?;
                drop(replica);
                let rows = plan.take(view.rows(id, from)?, end, limit)?;
                if let Some(last) = rows.last().filter(|_| reads_committed) {
                    aborts.extend(view.aborts(id, from..last.last + 1)?);
                }
                rows
            } else {
                return Ok(None);
            };
            aborts.retain(|abort| rows.last().is_some_and(|row| abort.first <= row.last));
            aborts.sort_by_key(|abort| abort.first);
            aborts.dedup();
            plan.bytes += size_of_val(&aborts[..]);
            plan.has_more |= rows.last().map_or(from, |row| row.last + 1) < end;
            plan.partitions.push(Ok(Fetched { bounds, rows, aborts }));
        }
        Ok(Some(plan))
    }

    /// Takes rows before offset `end` until the plan has `limit` bytes, and always the plan's first.
    fn take(
        &mut self,
        rows: impl Iterator<Item = StoreResult<Row>>,
        end: i64,
        limit: usize,
    ) -> StoreResult<Vec<Row>> {
        let mut taken = Vec::new();
        for row in rows {
            let row = row?;
            if row.base >= end || (self.bytes > 0 && self.bytes + row.body.len() > limit) {
                break;
            }
            self.bytes += row.body.len();
            taken.push(row);
        }
        Ok(taken)
    }
}

/// Gets the batches that lie in the log. A partition ends before the first that cannot be had.
async fn load(call: &Call<'_>, Plan { mut partitions, bytes, .. }: Plan) -> Vec<Verdict<Fetched>> {
    let (service, log) = (&call.session.service, &call.session.gateway.log);
    let rows = partitions.iter_mut().flatten().flat_map(|it| &mut it.rows).collect();
    let loaded = log_reads::load(log, &service.quotas.reads, call.session.owner(), rows).await;
    for partition in &mut partitions {
        let Ok(Fetched { rows, .. }) = partition else { continue };
        match rows.iter().position(|row| matches!(row.body, Body::InLog { .. })) {
            Some(0) => *partition = loaded.clone().and(Err(Code::KafkaStorageError.into())),
            Some(missing) => rows.truncate(missing),
            None => {}
        }
    }
    service.metrics.fetched_bytes.inc_by(bytes as u64);
    partitions
}
