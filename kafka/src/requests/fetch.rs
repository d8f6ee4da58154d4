//! Fetch: waits for records, and chooses the batches of the answer.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::{join_all, select_all};
use kafka_protocol::messages::FetchRequest;
use kafka_protocol::messages::fetch_request::FetchPartition;
use loglog_gateway::blocks::{Block, Sequence};
use loglog_ingress::Permit;
use loglog_ingress::limits::kafka::{FETCH_BYTES_MAX, FETCH_WAIT_MAX};
use loglog_ingress::permissions::Kind;
use loglog_ingress::rights::Right;
use parking_lot::MutexGuard;
use tokio::time::{Instant, timeout_at};

use super::fetch_answer::{self, Fetched};
use super::topic_ids::{self, resolve};
use super::{Answer, Call, check_not_moved};
use crate::error::{Code, Verdict, require};
use crate::gateway::Gateway;
use crate::records::Batch;
use crate::replica::{Bounds, Replica, Watched};
use crate::rows::{Abort, Body, Row};
use crate::session::{Close, Session};
use crate::state::topics::PartitionId;
use crate::store::StoreResult;
use crate::timers::duration;
use crate::{log_reads, read_ahead, replays};

pub(super) const READ_COMMITTED: i8 = 1;

/// The batches for each partition of a request, in its order.
#[derive(Default)]
struct Plan {
    partitions: Vec<Verdict<Fetched>>,
    unread: Vec<Unread>,
    bytes: usize,
    /// Whether a partition has more than the plan, so that waiting would gain nothing.
    has_more: bool,
}

/// What a partition wants of the rows of version 1.
struct Stored {
    id: PartitionId,
    offsets: Range<i64>,
    limit: usize,
    reads_committed: bool,
    may_use_store: bool,
}

/// The blocks from which a partition of the plan gets its rows.
struct Unread {
    /// Its number in the plan.
    partition: usize,
    blocks: Vec<Block>,
    /// The one behind them.
    next: Option<Block>,
    offsets: Range<i64>,
    /// Its rows take up to so many bytes. The plan's first row may be larger.
    bytes_max: usize,
    is_first: bool,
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
    let (mut request, _permit) = call.decode::<FetchRequest>(&body).await?;
    resolve(&call, &mut request.topics, |it| (it.topic_id, &mut it.topic)).await;
    let request = Arc::new(request);
    let may_read = |topic: &str| call.may(Right::Read, Kind::Topic, topic);
    let mut allowed = Arc::clone(&request);
    if request.topics.iter().any(|it| may_read(&it.topic).is_err()) {
        Arc::make_mut(&mut allowed).topics.retain(|it| may_read(&it.topic).is_ok());
    }
    let (found, permit) = match wait(&call, &allowed).await {
        Ok((plan, permit)) => {
            read_ahead::begin(call.session, next_blocks(call.session, &allowed, &plan));
            (load(&call, plan).await, Some(permit))
        }
        Err(refusal) => (wanted(&allowed).map(|_| Err(refusal.clone())).collect(), None),
    };
    let mut found = found.into_iter();
    let each = request.topics.iter().flat_map(|it| std::iter::repeat_n(it, it.partitions.len()));
    let partitions = each.map(|topic| {
        may_read(&topic.topic)?;
        let fetched = found.next().expect("each allowed partition has a verdict");
        // The topic may have been deleted meanwhile, and another may have its name.
        let by_id = topic_ids::are_used(call.key, call.version);
        require!(!by_id || topic_ids::name_of(&call, topic.topic_id).is_some(), UnknownTopicId);
        fetched
    });
    let pieces = fetch_answer::encode(&call, &request, partitions.collect());
    Ok(Answer { pieces: pieces.into(), is_last: false, _permit: permit })
}

/// Waits until there is enough to answer with. The permit pays for the plan's batches.
async fn wait(call: &Call<'_>, request: &Arc<FetchRequest>) -> Verdict<(Plan, Permit)> {
    let (gateway, quota) = (&call.session.gateway, &call.session.service.quotas.records);
    let until = Instant::now() + duration(request.max_wait_ms).min(FETCH_WAIT_MAX);
    let (mut needed, mut is_fresh) = (0, false);
    gateway.recent.note_reader(gateway.progress.applied());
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
            let (mut from, end) = (wanted.fetch_offset, bounds.end_for(reads_committed));
            let limit = bytes_max.min(plan.bytes + size(wanted.partition_max_bytes));
            let aborts_in = |offsets: Range<i64>| match reads_committed {
                true => replica.state.cleaning.aborts(id, offsets),
                false => Vec::new(),
            };
            let stored_end = replica.stored_end(id).filter(|stored_end| from < *stored_end);
            let mut runs = Vec::new();
            let (rows, mut aborts) = match (stored_end, replica.state.sequences.get(id)) {
                _ if from >= end || (plan.bytes > 0 && plan.bytes >= limit) => Default::default(),
                (Some(stored_end), _) => {
                    let offsets = from..end.min(stored_end);
                    let mut aborts = aborts_in(offsets.clone());
                    let stored = Stored { id, offsets, limit, reads_committed, may_use_store };
                    let Some(rows) = plan.take_stored(gateway, replica, stored, &mut aborts)?
                    else {
                        return Ok(None);
                    };
                    (rows, aborts)
                }
                (None, Some(sequence)) => {
                    match plan.take_blocks(sequence, from..end, limit, bytes_max) {
                        Some(blocks_end) => (Vec::new(), aborts_in(from..blocks_end)),
                        None => {
                            let mut aborts = aborts_in(from..end);
                            // `load` keeps only the aborts of rows, and would drop those of a run.
                            if aborts.is_empty() {
                                runs.extend(plan.take_tiny(sequence, &mut from, end, limit));
                            }
                            let rows =
                                plan.take(sequence.loose(from).cloned().map(Ok), end, limit)?;
                            aborts.retain(|it| rows.last().is_some_and(|row| it.first <= row.last));
                            (rows, aborts)
                        }
                    }
                }
                (None, None) => Default::default(),
            };
            aborts.sort_by_key(|abort| abort.first);
            aborts.dedup();
            plan.bytes += size_of_val(&aborts[..]);
            plan.has_more |= rows.last().map_or(from, |row| row.last + 1) < end;
            plan.partitions.push(Ok(Fetched { bounds, runs, rows, aborts }));
        }
        Ok(Some(plan))
    }

    /// Takes rows of version 1, and adds their aborts. `None` if it needs the store and may not.
    fn take_stored(
        &mut self,
        gateway: &Gateway,
        replica: MutexGuard<'_, Replica>,
        Stored { id, offsets, limit, reads_committed, may_use_store }: Stored,
        aborts: &mut Vec<Abort>,
    ) -> StoreResult<Option<Vec<Row>>> {
        let Range { start: from, end } = offsets;
        let (unsaved, unsaved_aborts) =
            replica.unsaved(id).map(|it| (&it.rows[..], &it.aborts[..])).unwrap_or_default();
        aborts.extend(unsaved_aborts.iter().filter(|it| reads_committed && it.marker >= from));
        let rows = if unsaved.first().is_some_and(|first| first.base <= from) {
            let rows = &unsaved[unsaved.partition_point(|row| row.last < from)..];
            self.take(rows.iter().cloned().map(Ok), end, limit)?
        } else if may_use_store {
            // Begun under the lock, it has all rows from the start up to the unsaved ones.
            let view = gateway.store.view()?;
            drop(replica);
            let rows = self.take(view.rows(id, from)?, end, limit)?;
            if let Some(last) = rows.last().filter(|_| reads_committed) {
                aborts.extend(view.aborts(id, from..last.last + 1)?);
            }
            rows
        } else {
            return Ok(None);
        };
        aborts.retain(|abort| rows.last().is_some_and(|row| abort.first <= row.last));
        Ok(Some(rows))
    }

    /// Takes blocks for the next partition, and returns their end. `None` if no block has `offsets`
    /// or later ones. A whole block is read, so it must fit into the plan's `bytes_max`.
    fn take_blocks(
        &mut self,
        sequence: &Sequence,
        offsets: Range<i64>,
        limit: usize,
        bytes_max: usize,
    ) -> Option<i64> {
        sequence.blocks(offsets.start).next()?;
        let (before, mut blocks, mut bodies) = (self.bytes, Vec::<Block>::new(), 0);
        for block in sequence.blocks(offsets.start).take_while(|it| it.summary.base < offsets.end) {
            let bytes = usize::try_from(block.live_bytes()).unwrap_or(usize::MAX);
            bodies += block.summary.body_bytes as usize;
            let fits = self.bytes.saturating_add(bytes) <= bytes_max;
            if self.bytes > 0 && !(fits && (blocks.is_empty() || before + bodies <= limit)) {
                break;
            }
            self.bytes += bytes;
            blocks.push(block.clone());
        }
        let end = blocks.last().map_or(offsets.start, |it| it.summary.last + 1);
        let (partition, bytes_max) = (self.partitions.len(), limit.saturating_sub(before));
        let next = sequence.blocks(end).next().filter(|it| it.summary.base < offsets.end).cloned();
        self.unread.push(Unread {
            partition,
            blocks,
            next,
            offsets,
            bytes_max,
            is_first: before == 0,
        });
        Some(end)
    }

    /// Takes the first loose rows as one run if they are tiny, and moves `from` behind them.
    fn take_tiny(
        &mut self,
        sequence: &Sequence,
        from: &mut i64,
        end: i64,
        limit: usize,
    ) -> Option<Bytes> {
        let rows = sequence.loose(*from).take_while(|row| row.base < end);
        let (run, behind) = replays::join_tiny(rows, limit.saturating_sub(self.bytes))?;
        (self.bytes, *from) = (self.bytes + run.len(), behind);
        Some(run)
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

impl Unread {
    /// Returns either runs or rows. Aborts are compared with rows.
    async fn read(&self, session: &Session, has_aborts: bool) -> Verdict<(Vec<Bytes>, Vec<Row>)> {
        if has_aborts || !self.blocks.iter().all(replays::is_suited) {
            return Ok((Vec::new(), self.read_rows(session).await?));
        }
        let limit = (self.bytes_max, self.is_first);
        Ok((replays::read(session.asker(), &self.blocks, &self.offsets, limit).await?, Vec::new()))
    }

    async fn read_rows(&self, session: &Session) -> Verdict<Vec<Row>> {
        let (mut rows, mut bytes) = (Vec::new(), 0);
        for block in
            join_all(self.blocks.iter().map(|it| log_reads::rows_of(session.asker(), it))).await
        {
            let block = block?;
            let wanted = &block[block.partition_point(|row| row.last < self.offsets.start)..];
            rows.reserve(wanted.len());
            for row in wanted {
                bytes += row.body.len();
                let fits = bytes <= self.bytes_max || (self.is_first && rows.is_empty());
                if row.base >= self.offsets.end || !fits {
                    return Ok(rows);
                }
                rows.push(row.clone());
            }
        }
        Ok(rows)
    }
}

/// The blocks that the answer behind this one will probably have.
fn next_blocks(session: &Session, request: &FetchRequest, plan: &Plan) -> Vec<Block> {
    let Plan { partitions, unread, .. } = plan;
    let Some(first) = unread.iter().flat_map(|it| &it.blocks).find(|it| replays::is_suited(it))
    else {
        return Vec::new();
    };
    let is_hit = replays::is_cached(&session.gateway, first);
    let left_out = unread.iter().find(|it| it.blocks.is_empty() && it.next.is_some());
    let served = left_out.map_or(partitions.len(), |it| it.partition);
    let names: Vec<_> = wanted(request).map(|(topic, it)| (topic, it.partition)).collect();
    let Some(first) = session.foresight.lock().next_first(&names, served, is_hit) else {
        return Vec::new();
    };
    let (later, sooner) = unread.split_at(unread.partition_point(|it| it.partition < first));
    let (mut blocks, mut bytes) = (Vec::new(), 0);
    for Unread { partition, next, .. } in sooner.iter().chain(later) {
        let (Some(block), Ok(fetched)) = (next, &partitions[*partition]) else { continue };
        bytes += block.weight();
        if bytes > size(request.max_bytes) {
            break;
        }
        blocks.extend(fetched.aborts.is_empty().then(|| block.clone()));
    }
    blocks
}

/// Gets the batches that lie in the log. A partition ends before the first that cannot be had.
async fn load(call: &Call<'_>, Plan { mut partitions, unread, .. }: Plan) -> Vec<Verdict<Fetched>> {
    let has_aborts = |at: usize| partitions[at].as_ref().is_ok_and(|it| !it.aborts.is_empty());
    let reading = join_all(unread.iter().map(|it| it.read(call.session, has_aborts(it.partition))));
    for (unread, read) in unread.iter().zip(reading.await) {
        match (&mut partitions[unread.partition], read) {
            (Ok(fetched), Ok(read)) => (fetched.runs, fetched.rows) = read,
            (partition, Err(refusal)) => *partition = Err(refusal),
            (Err(_), Ok(_)) => {}
        }
    }
    let rows = partitions.iter_mut().flatten().flat_map(|it| &mut it.rows);
    let rows = rows.filter(|row| matches!(row.body, Body::InLog { .. })).collect();
    let (loaded, mut bytes) = (log_reads::load(call.session.asker(), rows).await, 0);
    for partition in &mut partitions {
        let Ok(Fetched { runs, rows, aborts, .. }) = partition else { continue };
        bytes += runs.iter().map(|run| run.len() as u64).sum::<u64>();
        match rows.iter().position(|row| matches!(row.body, Body::InLog { .. })) {
            Some(0) if runs.is_empty() => {
                *partition = loaded.clone().and(Err(Code::KafkaStorageError.into()))
            }
            missing => {
                rows.truncate(missing.unwrap_or(usize::MAX));
                aborts.retain(|abort| has_batch_of(abort, rows));
                bytes += rows.iter().map(|row| row.body.len() as u64).sum::<u64>();
            }
        }
    }
    call.session.service.metrics.fetched_bytes.inc_by(bytes);
    partitions
}

/// Compaction removes a transaction's batches and its marker before its abort. A consumer that got
/// the abort alone would drop the producer's later batches, too.
fn has_batch_of(abort: &Abort, rows: &[Row]) -> bool {
    let within = rows[rows.partition_point(|row| row.last < abort.first)..].iter();
    within.take_while(|row| row.base < abort.marker).any(|row| match &row.body {
        Body::Inline(batch) => Batch::transaction_of(batch) == Some(abort.producer),
        Body::InLog { .. } => false,
    })
}
