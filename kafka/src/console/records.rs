//! A page of a partition's records, as a consumer of committed records would get them.

use std::ops::Range;

use loglog_ingress::console::Refused;
use loglog_ingress::permissions::Kind;
use loglog_ingress::rights::Right;
use loglog_proto::shown::{PAGE_BYTES, PAGE_ROWS, Shown};
use serde::Serialize;
use serde_json::json;

use super::{Asked, Found, no_topic};
use crate::error::{Code, Verdict};
use crate::limits::BATCH_BYTES_MAX;
use crate::log_reads::{self, Asker};
use crate::records::Batch;
use crate::requests::list_offsets::{candidate, offset_at};
use crate::rows::{Body, Row};
use crate::state::topics::PartitionId;

/// A page ends after so many batches, since they may all be markers or aborted.
const BATCHES_MAX: usize = 4 * PAGE_ROWS;
const HEADERS_MAX: usize = 20;

#[derive(Serialize)]
struct ShownRecord {
    offset: i64,
    unix_ms: i64,
    key: Option<Shown>,
    value: Option<Shown>,
    headers: Vec<(Shown, Option<Shown>)>,
}

#[derive(Default)]
struct Page {
    records: Vec<ShownRecord>,
    bytes: usize,
    /// Where the next page begins.
    next: i64,
}

/// It begins at the offset `from` or the time `time`, and without these shortly before the end.
pub(super) async fn page(asked: &Asked<'_>) -> Found {
    let (question, asker) = (asked.question, asked.asker());
    let (topic, index) = (question.required::<String>("topic")?, question.optional("partition")?);
    question.caller.may_use(Right::Read, Kind::Topic, &topic)?;
    asked.gateway.replica().state.topics.get(&topic).map_err(|_| no_topic(&topic))?;
    let found = asked.gateway.replica().find(&topic, index.unwrap_or(0));
    let (id, bounds) = found.map_err(|_| Refused::not_found("the topic has no such partition"))?;
    let (start, end) = (bounds.start, bounds.stable_end);
    let from = match (question.optional::<i64>("from")?, question.optional("time")?) {
        (Some(from), _) => from,
        (None, Some(time)) => offset_at(asker, id, start..end, time).await?,
        (None, None) => end - PAGE_ROWS as i64,
    };
    let from = from.clamp(start, end);
    let Page { records, next, .. } = read(asker, id, from..end).await?;
    Ok(json!({ "start": start, "end": end, "from": from, "next": next, "records": records }))
}

async fn read(asker: Asker<'_>, id: PartitionId, offsets: Range<i64>) -> Verdict<Page> {
    let _permit = asker.service.quotas.records.take(asker.owner, BATCH_BYTES_MAX).await;
    let mut page = Page { next: offsets.start, ..Page::default() };
    for _ in 0..BATCHES_MAX {
        if page.is_full() {
            break;
        }
        let Some(mut row) = candidate(asker, id, page.next..offsets.end, i64::MIN).await? else {
            page.next = offsets.end;
            break;
        };
        log_reads::load(asker, vec![&mut row]).await?;
        let aborts = asker.gateway.replica().state.cleaning.aborts(id, row.base..row.last + 1);
        let aborted: Vec<_> = aborts.iter().map(|it| it.producer).collect();
        page = asker.unpacking(move || page.with(&row, &aborted)).await?;
    }
    Ok(page)
}

impl Page {
    const fn is_full(&self) -> bool {
        self.records.len() >= PAGE_ROWS || self.bytes >= PAGE_BYTES
    }

    /// Adds the records of `row` that fit, unless its producer is among the `aborted`.
    fn with(mut self, row: &Row, aborted: &[i64]) -> Verdict<Self> {
        let Body::Inline(bytes) = &row.body else { return Err(Code::KafkaStorageError.into()) };
        let (batch, from) = (Batch::new(bytes)?, std::mem::replace(&mut self.next, row.last + 1));
        if batch.is_marker() || batch.transaction().is_some_and(|it| aborted.contains(&it)) {
            return Ok(self);
        }
        batch.each_record(|record| {
            let offset = row.base + record.delta;
            if self.is_full() {
                self.next = self.next.min(offset);
            } else if offset >= from {
                let mut show = |bytes: &[u8]| {
                    let shown = Shown::new(bytes);
                    self.bytes += shown.text.len();
                    shown
                };
                let (key, value) = (record.key.map(&mut show), record.value.map(&mut show));
                let headers = record.headers().take(HEADERS_MAX);
                let headers =
                    headers.map(|(name, value)| (show(name), value.map(&mut show))).collect();
                self.records.push(ShownRecord {
                    offset,
                    unix_ms: record.timestamp,
                    key,
                    value,
                    headers,
                });
            }
        })?;
        Ok(self)
    }
}
