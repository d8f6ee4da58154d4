//! Answers GET and HEAD: at once, by long-poll, or with server-sent events.

use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use chrono::{DateTime, SecondsFormat};
use futures_util::StreamExt as _;
use futures_util::stream::{iter, try_unfold, unfold};
use hyper::StatusCode;
use hyper::http::request::Parts;
use serde_json::json;
use tokio::time::{Instant, timeout_at};

use crate::access::Permit;
use crate::command::{Action, Format, Lifetime};
use crate::connections::Direction;
use crate::gateway::{Gateway, command, now_ms};
use crate::pages::PAGE_BYTES;
use crate::reply::{Failure, Reply};
use crate::rules::{Rejection, Stream};
use crate::{headers, paths};

/// How long a live read stays silent: less than proxies allow.
const LIVE_WAIT: Duration = Duration::from_secs(15);
/// About the most that one response has, since clients hold it in memory.
const RESPONSE_BYTES: u64 = 16 << 20;
/// A character of UTF-8 has up to four bytes.
const UNFINISHED_BYTES_MAX: usize = 3;
/// The protocol's cursors count intervals of 20 s since 2024-10-09. Caches use them as keys.
const CACHE_CURSOR_EPOCH_MS: u64 = 1_728_432_000_000;
const CACHE_CURSOR_INTERVAL_MS: u64 = 20_000;

pub(crate) async fn head(
    gateway: &Arc<Gateway>,
    path: &str,
    permit: &Permit,
) -> Result<Reply, Failure> {
    gateway.catch_up().await?;
    let stream = find(gateway, path, permit).await?;
    let config = &stream.config;
    let reply = Reply::new(StatusCode::OK)
        .ending_at(stream.offset(stream.tail), config.is_closed)
        .with("content-type", &config.content_type);
    Ok(match config.lifetime {
        Some(Lifetime::Idle(seconds)) => reply.with("stream-ttl", seconds),
        Some(Lifetime::Until(at)) => {
            let time = DateTime::from_timestamp_millis(at.cast_signed());
            reply.with_some(
                "stream-expires-at",
                time.map(|it| it.to_rfc3339_opts(SecondsFormat::AutoSi, true)),
            )
        }
        None => reply,
    })
}

pub(crate) async fn get(
    gateway: &Arc<Gateway>,
    head: &Parts,
    permit: Permit,
) -> Result<Reply, Failure> {
    let query = form_urlencoded::parse(head.uri.query().unwrap_or_default().as_bytes());
    let parameter = |name: &str| {
        let mut values = query.filter(|(key, _)| key == name).map(|(_, value)| value.into_owned());
        match (values.next(), values.next()) {
            (value, None) => Ok(value),
            _ => Err(Failure::bad(format!("send {name} once"))),
        }
    };
    let (live, cursor) = (parameter("live")?, parameter("cursor")?.and_then(|it| it.parse().ok()));
    // A browser's EventSource connects again with its first URL, and with this header.
    let resumed =
        headers::text(&head.headers, "last-event-id")?.filter(|_| live.as_deref() == Some("sse"));
    let position = match resumed.or(parameter("offset")?.as_deref()) {
        None if live.is_some() => {
            return Err(Failure::bad("a live read needs an offset: -1 is the start"));
        }
        None => Some((0, 0)),
        Some("now") => None,
        Some(offset) => Some(headers::parse_offset(offset)?),
    };
    gateway.catch_up().await?;
    let stream = find(gateway, head.uri.path(), &permit).await?;
    let at =
        position.map_or(Some(stream.tail), |it| stream.position(it)).ok_or(Rejection::Recreated)?;
    if !gateway.is_boundary(permit.connection.owner(), &stream, at).await? {
        return Err(Rejection::Position.into());
    }
    let mut reader = Reader { gateway: Arc::clone(gateway), stream, at, held: 0, permit };
    reader.touch().await;
    let cached = position.map(|_| headers::text(&head.headers, "if-none-match")).transpose()?;
    match live.as_deref() {
        None => reader.respond(cached).await,
        Some("sse") => reader.events(cursor).await,
        Some("long-poll") => {
            reader.wait().await?;
            let reply = match reader.at < reader.stream.tail {
                true => reader.respond(cached).await?,
                false => reader.reply(StatusCode::NO_CONTENT, at),
            };
            Ok(reply.with("stream-cursor", next_cursor(cursor)))
        }
        Some(other) => Err(Failure::bad(format!("live is '{other}': send long-poll or sse"))),
    }
}

/// The stream at `path`. Whether it has expired is decided in the log, for all gateways.
async fn find(gateway: &Arc<Gateway>, path: &str, permit: &Permit) -> Result<Stream, Failure> {
    let path = &paths::stored(gateway, path)?;
    let mut found = gateway.store.read(|view| view.at_path(path))?;
    if found.as_ref().is_some_and(|stream| stream.is_expired(now_ms())) {
        gateway.submit_for(permit, &command(path, Action::Tick), Vec::new()).await?;
        found = gateway.store.read(|view| view.at_path(path))?;
    }
    Ok(alive(found)?)
}

fn alive(found: Option<Stream>) -> Result<Stream, Rejection> {
    let stream = found.ok_or(Rejection::Missing)?;
    if stream.is_deleted { Err(Rejection::Deleted) } else { Ok(stream) }
}

/// A cursor above the client's, so that no cache answers its next request with this response.
fn next_cursor(sent: Option<u64>) -> u64 {
    let now = now_ms().saturating_sub(CACHE_CURSOR_EPOCH_MS) / CACHE_CURSOR_INTERVAL_MS;
    sent.filter(|sent| *sent >= now)
        .map_or(now, |sent| sent.saturating_add(rand::random_range(1..=180)))
}

/// The end of `text`, if that begins a character and does not finish it.
fn unfinished(text: &[u8]) -> &[u8] {
    let ends = (1..=UNFINISHED_BYTES_MAX.min(text.len())).map(|it| &text[text.len() - it..]);
    let is_cut = |end: &&[u8]| str::from_utf8(end).is_err_and(|it| it.error_len().is_none());
    ends.into_iter().find(is_cut).unwrap_or_default()
}

/// One client's place in a stream.
struct Reader {
    gateway: Arc<Gateway>,
    stream: Stream,
    at: u64,
    /// Bytes after `at` that begin a character, and wait for its rest.
    held: u64,
    permit: Permit,
}

impl Reader {
    async fn touch(&mut self) {
        if self.stream.deadline(now_ms()) > self.stream.expires_ms {
            self.stream.touch(now_ms());
            self.gateway.touch(self.stream.id).await;
        }
    }

    /// Waits until there is data, the stream is closed, the gateway stops, or it is time for a
    /// keep-alive.
    async fn wait(&mut self) -> Result<(), Failure> {
        let until = Instant::now()
            + match self.stream.config.lifetime {
                // A stream with a reader must not expire.
                Some(Lifetime::Idle(seconds)) => {
                    LIVE_WAIT.min(Duration::from_secs(seconds.max(1)) / 2)
                }
                _ => LIVE_WAIT,
            };
        loop {
            let changed = self.gateway.readers.of(self.stream.id).notified();
            self.stream = alive(self.gateway.store.read(|view| view.stream(self.stream.id))?)?;
            let has_news = self.at + self.held < self.stream.tail || self.stream.config.is_closed;
            if has_news || self.gateway.is_stopping() {
                return Ok(());
            }
            if timeout_at(until, changed).await.is_err() {
                // A gateway that is cut off from the log must not keep its readers.
                self.gateway.catch_up().await?;
                self.touch().await;
                return Ok(());
            }
        }
    }

    /// The first page of the bytes from `from` to `to`.
    async fn page(&self, from: u64, to: u64) -> Result<Vec<u8>, Failure> {
        self.permit.check()?;
        let connection = &self.permit.connection;
        let (gateway, owner, id) = (Arc::clone(&self.gateway), connection.owner(), self.stream.id);
        // What live readers wait for was just written, so it is in memory.
        if self.stream.tail - from < PAGE_BYTES / 16 {
            return Ok(gateway.page(owner, id, from..to).await?);
        }
        // The work holds the credit, also if its client hangs up.
        let credit = connection.credit(Direction::FromStore, PAGE_BYTES).await?;
        let reading = tokio::spawn(async move {
            let _credit = credit;
            gateway.page(owner, id, from..to).await
        });
        Ok(reading.await.map_err(Failure::unavailable)??)
    }

    /// The next page before `end`. JSON messages get the commas and brackets of an array.
    async fn next(&mut self, end: u64, opens: bool, closes: bool) -> Result<Vec<u8>, Failure> {
        self.touch().await;
        let mut page = self.page(self.at, end).await?;
        self.at += page.len() as u64;
        if self.stream.format() == Format::Json {
            page.pop();
            page.iter_mut().filter(|byte| **byte == b'\n').for_each(|byte| *byte = b',');
            page.insert(0, if opens { b'[' } else { b',' });
            page.extend((closes || self.at == end).then_some(b']'));
        }
        Ok(page)
    }

    fn reply(&self, status: StatusCode, end: u64) -> Reply {
        let is_at_tail = end == self.stream.tail;
        let reply = Reply::new(status)
            .ending_at(self.stream.offset(end), is_at_tail && self.stream.config.is_closed);
        reply.with_some("stream-up-to-date", is_at_tail.then_some(true))
    }

    /// Sends what there is. `cached` has the client's ETags, unless the response may not be cached.
    async fn respond(mut self, cached: Option<Option<&str>>) -> Result<Reply, Failure> {
        let (from, mut end) = (self.at, self.stream.tail);
        if end - from > RESPONSE_BYTES {
            end = from + RESPONSE_BYTES + self.page(from + RESPONSE_BYTES, end).await?.len() as u64;
        }
        let mut reply = self.reply(StatusCode::OK, end);
        if let Some(known) = cached {
            let state = (end == self.stream.tail).then_some(self.stream.config.is_closed);
            let state = state.map_or("more", |is_closed| if is_closed { "closed" } else { "open" });
            let tag = format!("\"{}-{from}-{end}-{state}\"", self.stream.id);
            reply = reply.with("etag", &tag).with("cache-control", "no-cache");
            if known.is_some_and(|known| known.contains(&tag)) {
                *reply.0.status_mut() = StatusCode::NOT_MODIFIED;
                return Ok(reply);
            }
        }
        let reply = reply.with("content-type", &self.stream.config.content_type);
        if end - from <= PAGE_BYTES {
            return Ok(reply.body(self.next(end, true, true).await?));
        }
        // Once the response has begun, an error could only cut it.
        self.page(from, from + 1).await?;
        // A proxy that asks in HTTP/1.0 gets no chunks, and would take a cut body for the whole. In
        // JSON each line end becomes a comma or the closing bracket, and the opening one is added.
        let length = end - from + u64::from(self.stream.format() == Format::Json);
        Ok(reply.with("content-length", length).streamed(try_unfold(
            self,
            move |mut reader| async move {
                if reader.at == end {
                    return Ok(None);
                }
                Ok(Some((reader.next(end, reader.at == from, false).await?, reader)))
            },
        )))
    }

    /// The events end at a stop or a failure: the client connects again, and gets its status.
    async fn events(mut self, cursor: Option<u64>) -> Result<Reply, Failure> {
        let encoding = (self.stream.format() == Format::Binary).then_some("base64");
        let cursor = next_cursor(cursor);
        let first = self.event(cursor).await?;
        let later = unfold(self, move |mut reader| async move {
            (!reader.is_done() && !reader.gateway.is_stopping()).then_some(())?;
            reader.wait().await.ok()?;
            Some((reader.event(cursor).await.ok()?, reader))
        });
        Ok(Reply::new(StatusCode::OK)
            .with("content-type", "text/event-stream")
            .with("cache-control", "no-cache")
            .with("x-accel-buffering", "no")
            .with_some("stream-sse-data-encoding", encoding)
            .streamed(iter([first]).chain(later).map(|event| Ok(event.into_bytes()))))
    }

    /// The next page of a text stream. A character or a line end may lie in two appends.
    async fn text(&mut self) -> Result<String, Failure> {
        let from = self.at;
        let mut page = self.next(self.stream.tail, true, true).await?;
        let length = page.len();
        if from > 0 && matches!(page.first(), Some(0x80..0xc0 | b'\n')) {
            let before = self.page(from.saturating_sub(UNFINISHED_BYTES_MAX as u64), from).await?;
            if before.ends_with(b"\r") && page.starts_with(b"\n") {
                page.remove(0);
            } else if !page.starts_with(b"\n") {
                page = [unfinished(&before), &page].concat();
            }
        }
        let held = if self.is_done() { 0 } else { unfinished(&page).len() };
        page.truncate(page.len() - held);
        self.held = held.min(length) as u64;
        self.at -= self.held;
        Ok(String::from_utf8_lossy(&page).replace("\r\n", "\n"))
    }

    const fn is_done(&self) -> bool {
        self.stream.config.is_closed && self.at == self.stream.tail
    }

    /// A data event if there is data, and a control event.
    async fn event(&mut self, cursor: u64) -> Result<String, Failure> {
        self.permit.check()?;
        let mut events = String::new();
        let text = match self.stream.format() {
            _ if self.at == self.stream.tail => String::new(),
            Format::Text => self.text().await?,
            Format::Binary => {
                BASE64_STANDARD.encode(self.next(self.stream.tail, true, true).await?)
            }
            Format::Json => {
                let page = self.next(self.stream.tail, true, true).await?;
                String::from_utf8_lossy(&page).into_owned()
            }
        };
        if !text.is_empty() {
            events += "event: data\n";
            for line in text.split(['\r', '\n']) {
                // Parsers drop one space after the colon.
                events.extend([if line.starts_with(' ') { "data: " } else { "data:" }, line, "\n"]);
            }
            events.extend(["id:", &self.stream.offset(self.at), "\n\n"]);
        }
        let next = self.stream.offset(self.at);
        let mut control = json!({ "streamNextOffset": next });
        if self.at + self.held == self.stream.tail {
            control["upToDate"] = true.into();
        }
        match self.is_done() {
            true => control["streamClosed"] = true.into(),
            false => control["streamCursor"] = cursor.max(next_cursor(None)).to_string().into(),
        }
        Ok(format!("{events}event: control\ndata:{control}\nid:{next}\n\n"))
    }
}
