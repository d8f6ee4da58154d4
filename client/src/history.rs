//! Whether a log still has what was read from it, or was put back from a copy since, and whether a
//! trim took anything that was not read.

use loglog_proto::entry::{EntryError, PREFIX, Prefix};
use loglog_proto::service::{self, Found, SEARCH_BYTES_MAX, SEARCH_STEP};
use loglog_proto::{Length, Offset, TermTag, seal};

use crate::error::Error;
use crate::log::Log;
use crate::read::ReadOptions;

/// Whether the log has the entry that was read at `offset`, or has trimmed it. Its term was drawn
/// at random, so no other entry there has the same.
pub(crate) async fn has_entry(
    log: &impl Log,
    offset: Offset,
    term: TermTag,
) -> Result<bool, Error> {
    let limit = Length::new(PREFIX as u64);
    let read = log.read_with(ReadOptions::at(offset).limit(limit)).await;
    match read.map(|data| Prefix::decode(offset, &data.bytes)) {
        Ok(Ok(found)) => Ok(found.term == term),
        // Fewer bytes than asked for say nothing.
        Ok(Err(EntryError::Short { .. })) | Err(Error::Trimmed { .. }) => Ok(true),
        Ok(Err(_)) => Ok(false),
        Err(error) => Err(error),
    }
}

/// Whether no user's entry lay between `at` and the later `start` of the log (S48).
pub(crate) async fn has_missed_nothing(
    log: &impl Log,
    at: Offset,
    start: Offset,
) -> Result<bool, Error> {
    let (mut start, mut from) = (start, start);
    while from < start + SEARCH_BYTES_MAX {
        match log.read_with(ReadOptions::at(from).limit(SEARCH_STEP)).await {
            Ok(data) => match service::search(from, &data.bytes) {
                Found::NoUsers(range) if range.start <= at => return Ok(true),
                Found::NotYet(next) => from = next,
                Found::NoUsers(_) | Found::Nothing => break,
            },
            // Services trim often.
            Err(Error::Trimmed { start: later, .. }) if later > from => {
                (start, from) = (later, later)
            }
            Err(error) if error.is_retryable() => return Err(error),
            Err(_) => break,
        }
    }
    has_missed_no_client(log, at, start).await
}

/// Whether only the cluster's own entries lay between `at` and the later `start` of the log. A late
/// seal at the start tells that (S36).
pub(crate) async fn has_missed_no_client(
    log: &impl Log,
    at: Offset,
    start: Offset,
) -> Result<bool, Error> {
    match log.read_with(ReadOptions::at(start).limit(seal::LATE_BYTES)).await {
        Ok(data) => Ok(seal::clients_end_at(start, &data.bytes).is_some_and(|end| end <= at)),
        Err(error) if error.is_retryable() => Err(error),
        Err(_) => Ok(false),
    }
}
