//! Newest: the last few entries of the log, for people who want to see that there is one.
//!
//! Keeps:  a look reads a few hundred bytes for each entry, however large it is, and there is one
//!         look at a time: a disk that hangs keeps one thread busy, however many people look.

use std::sync::Arc;
use std::time::Duration;

use loglog_proto::entry::{Kind, PREFIX, Prefix};
use loglog_proto::{Length, Offset, service};
use loglog_runtime::workers;
use loglog_storage::LogReader;
use serde::Serialize;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::reply::Refused;

const ENTRIES_MAX: usize = 8;
/// Payload bytes that are shown of each entry.
const SHOWN_BYTES: usize = 160;
/// The most entries that a look passes, most of which may be a gateway's or the cluster's own.
const STEPS_MAX: usize = 1024;
/// How long a look may take.
const LOOK_TIMEOUT: Duration = Duration::from_secs(1);

/// The answer of `/api/entries`.
#[derive(Debug, Serialize)]
pub(super) struct Newest {
    /// The newest first.
    entries: Vec<Entry>,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
struct Entry {
    offset: u64,
    payload_bytes: u32,
    text: String,
}

/// Lets one request look at a time.
#[derive(Clone, Debug)]
pub(super) struct NewestLock(Arc<Semaphore>);

impl NewestLock {
    pub(super) fn new() -> Self {
        Self(Arc::new(Semaphore::new(1)))
    }

    /// The newest of the users' entries, which are committed up to `users_end`.
    pub(super) async fn look(
        &self,
        reader: LogReader,
        users_end: Offset,
    ) -> Result<Newest, Refused> {
        self.run(LOOK_TIMEOUT, move || Newest { entries: newest(&reader, users_end) }).await
    }

    /// Does `work` on a thread that may block. It keeps its turn also after `patience` is over.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        patience: Duration,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Refused> {
        let turn = Arc::clone(&self.0).acquire_owned();
        match timeout(patience, async { workers::run_in_turn(turn.await, work).await }).await {
            Ok(Ok(done)) => Ok(done),
            _ => Err(Refused::not_yet("the disk does not answer: try again later")),
        }
    }
}

/// From the end backwards, as far as entries can be read.
fn newest(reader: &LogReader, users_end: Offset) -> Vec<Entry> {
    let (mut end, mut entries) = (users_end.min(reader.end()), Vec::new());
    for _ in 0..STEPS_MAX {
        if entries.len() == ENTRIES_MAX {
            break;
        }
        let Some((at, prefix, payload)) = before(reader, end) else { break };
        if service::is_users(&prefix) {
            let is_cut = payload.len() < prefix.payload_len as usize;
            let (offset, payload_bytes) = (at.get(), prefix.payload_len);
            entries.push(Entry { offset, payload_bytes, text: legible(&payload, is_cut) });
        }
        // Only service entries lie in between, and there may be millions.
        end = service::users_end(prefix.kind, &payload).map_or(at, |users| users.min(at));
    }
    entries
}

/// The entry that ends at `end`, with the beginning of its payload unless it is a service entry.
fn before(reader: &LogReader, end: Offset) -> Option<(Offset, Prefix, Vec<u8>)> {
    let (at, prefix) = reader.entry_before(end)?;
    if prefix.kind == Kind::Data && !service::is_users(&prefix) {
        return Some((at, prefix, Vec::new()));
    }
    let shown = SHOWN_BYTES.min(prefix.payload_len as usize);
    let payload = reader.read(at + Length::of(PREFIX), shown, end).ok()?;
    Some((at, prefix, payload.to_vec()))
}

/// One line: text with its control characters escaped, or bytes escaped as in a program.
fn legible(payload: &[u8], is_cut: bool) -> String {
    let text = match std::str::from_utf8(payload) {
        Ok(text) => text,
        // The cut went through a letter.
        Err(error) if is_cut && error.error_len().is_none() => {
            std::str::from_utf8(&payload[..error.valid_up_to()]).unwrap_or_default()
        }
        Err(_) => return payload.escape_ascii().to_string(),
    };
    let mut out = String::with_capacity(text.len());
    for letter in text.chars() {
        if letter.is_control() {
            out.extend(letter.escape_default());
        } else {
            out.push(letter);
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_payload_becomes_one_line_of_text() {
        for (payload, is_cut, text) in [
            (&b"hello"[..], false, "hello"),
            ("two\nlines, grün".as_bytes(), false, "two\\nlines, grün"),
            (&"grün".as_bytes()[..3], true, "gr"),
            (&"grün".as_bytes()[..3], false, "gr\\xc3"),
            (b"\x89PNG\r\n", false, "\\x89PNG\\r\\n"),
            (b"", false, ""),
        ] {
            assert_eq!(legible(payload, is_cut), text);
        }
    }
}
