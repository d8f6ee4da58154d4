//! Produce: checks each batch, and appends those that pass as one entry.

use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use bytes::Bytes;
use kafka_protocol::messages::produce_response::*;
use kafka_protocol::messages::{ProduceRequest, ProduceResponse};
use loglog_ingress::rights::Right;
use tokio::time::{Instant, timeout_at};

use super::{Answer, Begun, Call, each_of, why};
use crate::command::{ByTopic, Command, Produced, Tenure};
use crate::error::{Code, Verdict, require};
use crate::gateway::{Gateway, Submitted, timed_out};
use crate::limits::KEPT_BYTES_MAX;
use crate::records::{self, Batch, Inspected};
use crate::session::Close;
use crate::state::Outcome;
use crate::timers::duration;

/// A batch without compression up to this size is checked on the network's thread, which takes
/// less time than handing it to another.
const CHECKED_AT_ONCE_BYTES: usize = 256 << 10;
/// Kafka ignores the timeout unless `acks` is `all`, so some clients send 0.
const TIMEOUT_MIN: Duration = Duration::from_secs(1);
/// From this version on, a transactional batch adds its partition to the transaction.
const ADDS_PARTITIONS: i16 = 12;

/// One partition's batch.
struct Part {
    bytes: Bytes,
    inspected: Verdict<Inspected>,
    /// Whether it goes into the log, and if so whether its topic is kept.
    admitted: Verdict<bool>,
}

pub(super) async fn begin(call: Call<'_>, body: Bytes) -> Result<Begun<'_>, Close> {
    let began = Instant::now();
    let (request, permit) = call.decode::<ProduceRequest>(&body).await?;
    let (acks, mut parts) = (request.acks, ByTopic::new());
    // A producer that gets no answers would not repeat its request.
    let (timeout_ms, tenure) = match acks {
        0 => (i32::MAX, None),
        _ => (request.timeout_ms, call.session.gateway.presence.tenure()),
    };
    let until = began + duration(timeout_ms).max(TIMEOUT_MIN);
    for topic in request.topic_data {
        let mut partitions = Vec::new();
        for partition in topic.partition_data {
            let bytes = partition.records.unwrap_or_default();
            let inspected = inspect(&call, acks, bytes.clone()).await;
            partitions.push((partition.index, Part { bytes, inspected, admitted: Ok(false) }));
        }
        parts.push((topic.name.to_string(), partitions));
    }
    let submitted = timeout_at(until, submit(&call, tenure, &mut parts))
        .await
        .unwrap_or_else(|_| Err(timed_out()));
    // Otherwise later batches of this connection could overtake those that it has to repeat.
    let runs_alone = submitted.is_err();
    let answer = async move {
        let _permit = permit;
        let outcome = match submitted {
            Ok(Some(it)) => {
                timeout_at(until, it.outcome()).await.unwrap_or_else(|_| Err(timed_out()))
            }
            nothing => nothing.map(|_| Outcome::default()),
        };
        call.session.service.metrics.produce_seconds.observe(began.elapsed().as_secs_f64());
        // A closed connection makes the client look for another gateway.
        let is_last = outcome.is_err();
        let response = respond(&call, parts, outcome);
        if acks != 0 {
            return Ok(Answer { is_last, ..call.answer(&response)? });
        }
        let mut partitions = response.responses.iter().flat_map(|it| &it.partition_responses);
        match partitions.find_map(|it| Code::try_from_code(it.error_code)) {
            Some(code) => Err(call.close(format!("{code}, which acks=0 gives no way to answer"))),
            None => Ok(Answer::default()),
        }
    };
    Ok(Begun { answer: Box::pin(answer), runs_alone })
}

async fn inspect(call: &Call<'_>, acks: i16, bytes: Bytes) -> Verdict<Inspected> {
    call.may(Right::Append)?;
    require!((-1..=1).contains(&acks), InvalidRequiredAcks, "acks is {acks}: use 0, 1 or all");
    let is_quick = bytes.len() <= CHECKED_AT_ONCE_BYTES && !records::is_compressed(&bytes);
    let inspect = move || Batch::new(&bytes)?.inspect();
    if is_quick { inspect() } else { call.unpacking(inspect).await }
}

/// Whether the topic is kept, if its settings allow the batch.
fn admit(gateway: &Gateway, topic: &str, index: i32, batch: &Inspected) -> Verdict<bool> {
    let topics = &gateway.replica().state.topics;
    let (is_kept, settings) = (topics.find(topic, index)?.1.is_kept, &topics.get(topic)?.settings);
    let (length, max) = (batch.summary.length as u64, settings.batch_bytes_max());
    require!(
        length <= max,
        MessageTooLarge,
        "a batch has {length} bytes, and '{topic}' allows {max}: raise its max.message.bytes"
    );
    require!(
        batch.keyless.is_empty() || !settings.is_compacted(),
        InvalidRecord,
        "'{topic}' is compacted, so each record needs a key"
    );
    require!(
        !is_kept || gateway.kept_bytes.load(Relaxed) < KEPT_BYTES_MAX,
        PolicyViolation,
        "topics with cleanup.policy=compact or retention.ms=-1 may hold {} MiB together: delete \
         records or topics, or remove that setting",
        KEPT_BYTES_MAX >> 20
    );
    Ok(is_kept)
}

/// `None` if no batch is admitted.
async fn submit<'a>(
    call: &Call<'a>,
    tenure: Option<Tenure>,
    parts: &mut ByTopic<Part>,
) -> Verdict<Option<Submitted<'a>>> {
    let gateway = &call.session.gateway;
    let (mut batches, mut data, mut is_fresh) = (Vec::new(), Vec::new(), false);
    for (topic, partitions) in parts {
        for (index, part) in partitions {
            let bytes = std::mem::take(&mut part.bytes);
            let Ok(batch) = &part.inspected else { continue };
            let mut admitted = admit(gateway, topic, *index, batch);
            if admitted.is_err() && !std::mem::replace(&mut is_fresh, true) {
                gateway.catch_up().await?;
                admitted = admit(gateway, topic, *index, batch);
            }
            part.admitted = admitted;
            let Ok(is_kept) = part.admitted else { continue };
            if is_kept {
                gateway.kept_bytes.fetch_add(bytes.len() as u64, Relaxed);
            }
            call.session.service.metrics.produced_bytes.inc_by(bytes.len() as u64);
            batches.push(Produced {
                topic: topic.clone(),
                partition: *index,
                batch: batch.summary,
            });
            data.push(bytes);
        }
    }
    if batches.is_empty() {
        return Ok(None);
    }
    gateway
        .begin(tenure, &Command::Produce { batches, adds: call.version >= ADDS_PARTITIONS }, &data)
        .await
        .map(Some)
}

fn respond(call: &Call<'_>, parts: ByTopic<Part>, outcome: Verdict<Outcome>) -> ProduceResponse {
    let (mut next, mut namable) = (each_of(outcome), records::KEYLESS_NAMED_MAX);
    let mut respond = |topic: &str, index, part: Part| {
        let keyless = match (&part.inspected, &part.admitted) {
            (Ok(batch), Err(refusal)) if refusal.code == Code::InvalidRecord => &batch.keyless[..],
            _ => &[],
        };
        let keyless = &keyless[..keyless.len().min(namable)];
        namable -= keyless.len();
        let record_errors = keyless
            .iter()
            .map(|it| message!(BatchIndexAndErrorMessage { batch_index: *it }))
            .collect();
        let may_know = call.rights.has(Right::Append);
        let verdict = part.inspected.and(part.admitted).and_then(|_| next());
        let found = call.session.gateway.replica().find(topic, index);
        message!(PartitionProduceResponse {
            index: index,
            error_code: call.code(&verdict),
            error_message: why(&verdict),
            record_errors: record_errors,
            base_offset: verdict.unwrap_or(-1),
            log_start_offset: found
                .ok()
                .filter(|_| may_know)
                .map_or(-1, |(_, bounds)| bounds.start),
        })
    };
    let topics = parts.into_iter().map(|(name, parts)| {
        let partitions =
            parts.into_iter().map(|(index, part)| respond(&name, index, part)).collect();
        message!(TopicProduceResponse {
            partition_responses: partitions,
            name: super::text(&name).into()
        })
    });
    message!(ProduceResponse { responses: topics.collect() })
}
