//! What operators ask of streams, by `loglog streams` and the node's page. It renews no stream.
//!
//! Source: docs/reference/admin-api.md.

use std::sync::Arc;

use loglog_ingress::Owner;
use loglog_ingress::console::{Answer, Question, Refused};
use loglog_ingress::rights::Right;
use loglog_proto::shown::{PAGE_BYTES, PAGE_ROWS, Shown};
use serde_json::{Value, json};

use crate::command::Format;
use crate::gateway::{Gateway, now_ms};
use crate::paths::{self, ROOT};
use crate::reply::Failure;
use crate::rules::{Rejection, Stream};

/// The most streams on a page of the list.
const LISTED_MAX: usize = 1000;
/// Without a position, a page has the last messages within so many bytes.
const TAIL_BYTES: u64 = 32 << 10;
/// A stream without lines is shown in rows of this size.
const BINARY_ROW_BYTES: usize = 256;

pub(crate) async fn answer(gateway: Result<Arc<Gateway>, Failure>, question: &Question) -> Answer {
    question.caller.may(Right::Read)?;
    let gateway = gateway?;
    question.check_cluster(gateway.log.cluster()).await?;
    gateway.catch_up().await?;
    let found = match question.path.as_str() {
        "/streams" => list(&gateway, question).await?,
        "/stream" => describe(&find(&gateway, question)?),
        "/messages" => messages(&gateway, question).await?,
        _ => return Err(Refused::not_found("there are /streams, /stream and /messages")),
    };
    Ok(format!("{found}\n"))
}

fn is_alive(stream: &Stream) -> bool {
    !stream.is_deleted && !stream.is_expired(now_ms())
}

/// Its name is escaped as in its URL.
fn describe(stream: &Stream) -> Value {
    json!({
        "name": stream.path.strip_prefix(ROOT), "content_type": stream.config.content_type,
        "bytes": stream.tail, "is_closed": stream.config.is_closed, "forks": stream.forks,
        "expires_unix_ms": stream.expires_ms,
    })
}

async fn list(gateway: &Arc<Gateway>, question: &Question) -> Result<Value, Refused> {
    let prefix: String = question.optional("prefix")?.unwrap_or_default();
    let prefix = paths::normal(&format!("{ROOT}{prefix}"));
    let after = question.optional::<String>("after")?.map(|name| format!("{ROOT}{name}\0"));
    let first = after.unwrap_or_default().max(prefix.clone());
    let limit = question.optional("limit")?.unwrap_or(LISTED_MAX).min(LISTED_MAX);
    let listing = gateway.with_store(move |store| {
        store.read(|view| {
            let mut listed = Vec::new();
            for row in view.paths.starting_at(&first)? {
                let (path, id) = row?;
                if listed.len() == limit || !path.starts_with(&prefix) {
                    break;
                }
                listed.extend(view.stream(id)?.filter(is_alive).as_ref().map(describe));
            }
            Ok(listed.into())
        })
    });
    Ok(listing.await.map_err(Failure::from)?)
}

fn find(gateway: &Gateway, question: &Question) -> Result<Stream, Refused> {
    let name: String = question.required("name")?;
    let path = paths::stored(gateway, &format!("{ROOT}{name}"))?;
    let found = gateway.store.read(|view| view.at_path(&path)).map_err(Failure::from)?;
    let why = || format!("there is no stream {name:?}: `loglog streams list` shows all");
    found.filter(is_alive).ok_or_else(|| Refused::not_found(why()))
}

/// A page from the first message at the byte position `from` or behind it.
async fn messages(gateway: &Arc<Gateway>, question: &Question) -> Result<Value, Refused> {
    let (stream, from) = (find(gateway, question)?, question.optional::<u64>("from")?);
    let begin = from.unwrap_or(stream.tail.saturating_sub(TAIL_BYTES)).min(stream.tail);
    let (mut at, bytes) = read(gateway, question.caller.owner, &stream, begin).await?;
    let mut rows: Vec<&[u8]> = match stream.format() {
        Format::Binary => bytes.chunks(BINARY_ROW_BYTES).collect(),
        Format::Json | Format::Text => bytes.split_inclusive(|byte| *byte == b'\n').collect(),
    };
    if from.is_none() {
        let older = rows.drain(..rows.len().saturating_sub(PAGE_ROWS));
        at += older.map(|row| row.len() as u64).sum::<u64>();
    }
    let (first, mut messages) = (at, Vec::new());
    for row in rows.into_iter().take(PAGE_ROWS) {
        let line = row.strip_suffix(b"\n").filter(|_| stream.format() != Format::Binary);
        messages.push(json!({ "position": at, "value": Shown::new(line.unwrap_or(row)) }));
        at += row.len() as u64;
        if at - first >= PAGE_BYTES as u64 {
            break;
        }
    }
    Ok(json!({ "end": stream.tail, "from": first, "next": at, "messages": messages }))
}

/// A page's bytes and their position. In JSON they begin with a whole message.
async fn read(
    gateway: &Arc<Gateway>,
    owner: Owner,
    stream: &Stream,
    mut from: u64,
) -> Result<(u64, Vec<u8>), Failure> {
    let page = async |from| match from < stream.tail {
        true => gateway.page(owner, stream.id, from..stream.tail).await,
        false => Ok(Vec::new()),
    };
    if !gateway.is_boundary(owner, stream, from).await? {
        let rest = page(from).await?.iter().position(|byte| *byte == b'\n');
        from += rest.ok_or(Rejection::Position)? as u64 + 1;
    }
    Ok((from, page(from).await?))
}
