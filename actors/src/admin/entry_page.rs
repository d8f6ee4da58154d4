//! A page of the users' entries in the log, from an offset or a time, or back from an offset.
//!
//! Keeps:  a page's work is bounded, so a page among service entries may be empty. Its `from` and
//!         `next` then tell where to go on.

use std::time::Duration;

use bytes::{Buf as _, Bytes};
use loglog_core::log::retention::CommittedLog;
use loglog_ingress::console::Question;
use loglog_proto::entry::{EntryRef, Kind, PREFIX, Prefix};
use loglog_proto::shown::{PAGE_BYTES, PAGE_ROWS, Shown};
use loglog_proto::{Offset, service};
use loglog_storage::LogReader;
use serde::Serialize;

use super::reply::Refused;

/// A search by time may read a whole segment. The page waits 15 s.
pub(super) const TIMEOUT: Duration = Duration::from_secs(10);
/// A page ends once it has read so much. Its last entry is read whole, for its checksum.
const READ_BYTES_MAX: usize = 4 << 20;
/// One read forwards, which passes many small entries.
const CHUNK_BYTES: usize = 16 << 10;
/// The most entries that a page passes backwards, where each takes two reads.
const STEPS_BACK_MAX: usize = 2048;

/// Which page is wanted.
#[derive(Clone, Copy, Debug)]
pub(super) enum Position {
    From(Offset),
    /// Since 1970.
    Time(Duration),
    Before(Offset),
}

impl Position {
    /// Without a parameter, it is the newest page.
    pub(super) fn of(question: &Question) -> Result<Self, Refused> {
        let number = |name| question.optional::<u64>(name);
        match (number("from")?, number("time")?, number("before")?) {
            (Some(from), None, None) => Ok(Self::From(Offset::new(from))),
            (None, Some(time), None) => Ok(Self::Time(Duration::from_millis(time))),
            (None, None, before) => Ok(Self::Before(Offset::new(before.unwrap_or(u64::MAX)))),
            _ => Err(Refused::bad("send only one of the parameters from, time and before")),
        }
    }
}

/// The answer of `/api/entries/page`.
#[derive(Debug, Serialize)]
pub(super) struct EntryPage {
    start: u64,
    end: u64,
    from: u64,
    next: u64,
    /// The oldest first.
    entries: Vec<Entry>,
}

#[derive(Debug, Serialize)]
struct Entry {
    offset: u64,
    value: Shown,
}

/// Blocks while it reads. An offset outside the log counts as the log's start or end. No user's
/// entry lies behind `users_end`.
pub(super) fn read(
    reader: &LogReader,
    committed: Offset,
    users_end: Offset,
    position: Position,
) -> Result<EntryPage, Refused> {
    let end = committed.min(reader.end());
    let start = reader.start().min(end);
    let mut walk = Walk { reader, start, end, entries: Vec::new(), bytes_shown: 0, bytes_read: 0 };
    let offset = match position {
        Position::From(offset) | Position::Before(offset) => offset,
        Position::Time(time) => CommittedLog::new(reader.clone(), end).offset_at(time),
    };
    let offset = offset.clamp(start, end);
    let (from, next, is_at_edge) = match position {
        Position::Before(_) if offset == end => {
            (walk.backwards(users_end.clamp(start, end)), end, end == start)
        }
        Position::Before(_) => (walk.backwards(offset), offset, offset == start),
        _ => (offset, walk.forwards(offset), offset == end),
    };
    if from == next && !is_at_edge {
        return Err(Refused::bad(format!(
            "no entry begins at offset {offset}, or the log cannot be read there: use an entry's \
             offset, or a time"
        )));
    }
    let [start, end, from, next] = [start, end, from, next].map(Offset::get);
    Ok(EntryPage { start, end, from, next, entries: walk.entries })
}

/// Collects a page. It stops before whatever is no entry or cannot be read.
struct Walk<'a> {
    reader: &'a LogReader,
    start: Offset,
    end: Offset,
    entries: Vec<Entry>,
    bytes_shown: usize,
    bytes_read: usize,
}

impl Walk<'_> {
    const fn is_full(&self) -> bool {
        self.entries.len() >= PAGE_ROWS
            || self.bytes_shown >= PAGE_BYTES
            || self.bytes_read >= READ_BYTES_MAX
    }

    /// Returns where it has stopped.
    fn forwards(&mut self, from: Offset) -> Offset {
        let (mut at, mut chunk) = (from, Bytes::new());
        while at < self.end && !self.is_full() {
            if chunk.len() < PREFIX {
                chunk = self.bytes(at, CHUNK_BYTES);
            }
            let Ok(prefix) = Prefix::decode(at, &chunk) else { break };
            let length = prefix.entry_len();
            // Only the checksum tells whether the caller's offset is an entry's.
            let is_needed = service::is_users(&prefix) || at == from;
            if is_needed && chunk.len() < length.as_usize() {
                chunk = self.bytes(at, length.as_usize());
            }
            if at + length > self.end || (is_needed && self.take(at, &chunk).is_none()) {
                break;
            }
            at += length;
            chunk.advance(chunk.len().min(length.as_usize()));
        }
        at
    }

    /// Returns where it has stopped.
    fn backwards(&mut self, before: Offset) -> Offset {
        let mut from = before;
        for _ in 0..STEPS_BACK_MAX {
            if from <= self.start || self.is_full() {
                break;
            }
            let Some((at, prefix)) = self.reader.entry_before(from) else { break };
            if service::is_users(&prefix) || prefix.kind == Kind::Control || from == before {
                let bytes = self.bytes(at, prefix.entry_len().as_usize());
                let Some(entry) = self.take(at, &bytes) else { break };
                // Only service entries lie in between, and there may be millions.
                let users_end = service::users_end(prefix.kind, entry.payload);
                from = users_end.map_or(at, |it| it.min(at).max(self.start));
            } else {
                from = at;
            }
        }
        self.entries.reverse();
        from
    }

    /// At most `max` bytes, and none if they cannot be read.
    fn bytes(&mut self, at: Offset, max: usize) -> Bytes {
        let bytes = self.reader.read(at, max, self.end).unwrap_or_default();
        self.bytes_read += bytes.len();
        bytes
    }

    /// Checks the entry with which `bytes` begin, and adds it to the page if it is a user's.
    fn take<'b>(&mut self, at: Offset, bytes: &'b [u8]) -> Option<EntryRef<'b>> {
        let entry = EntryRef::decode(at, bytes).ok()?;
        if service::is_users(&entry.prefix) {
            let value = Shown::new(entry.payload);
            self.bytes_shown += value.text.len();
            self.entries.push(Entry { offset: at.get(), value });
        }
        Some(entry)
    }
}
