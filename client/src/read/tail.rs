//! Finds the last entries by reading backwards from the end. Each entry on the way is checked.

use bytes::{Bytes, BytesMut};
use loglog_proto::entry::{EntryError, Kind, SUFFIX, len_from_suffix};
use loglog_proto::{Length, Offset, service, walk};

use super::ReadOptions;
use super::sources::{Sources, note};
use crate::client::{Client, Ends};
use crate::connection::Connection;
use crate::error::Error;

/// Bytes to ask for at once.
const CHUNK: Length = Length::new(256 << 10);

impl Client {
    /// The offset at which the last `count` data entries begin, or the start of the log if
    /// there are fewer.
    ///
    /// # Errors
    /// [`Error`] if no node answers, or if entries are damaged.
    pub async fn tail_start(&self, count: u64) -> Result<Offset, Error> {
        let ends = self.ends().await?;
        self.tail_start_before(ends, count).await
    }

    /// As [`Client::tail_start`], but reads backwards from `ends.end`, where an entry must end.
    ///
    /// # Errors
    /// As [`Client::tail_start`].
    pub async fn tail_start_before(&self, ends: Ends, count: u64) -> Result<Offset, Error> {
        let walking = async {
            let mut sources = Sources::new(self.hub(), ends.end);
            let start = self.walk_back(ends, count, &mut sources).await;
            sources.settled().await;
            start
        };
        self.hub().runtime().within(walking).await
    }

    async fn walk_back(
        &self,
        ends: Ends,
        count: u64,
        sources: &mut Sources,
    ) -> Result<Offset, Error> {
        let (mut at, mut left) = (ends.end, count);
        // Bytes that end at `at`, and the connections that they came over.
        let (mut bytes, mut from) = (Bytes::new(), Vec::new());
        while left > 0 && at > ends.start {
            let last = match walk::last_entry(at, &bytes) {
                Ok(last) => last,
                Err(what) => {
                    sources.met_before(at, &from, what)?;
                    bytes = Bytes::new();
                    continue;
                }
            };
            let Some(entry) = last else {
                let needed =
                    bytes.last_chunk::<SUFFIX>().and_then(len_from_suffix).unwrap_or_default();
                let begin = at.saturating_back(needed.max(CHUNK)).max(ends.start);
                if begin + Length::of(bytes.len()) == at {
                    // The log has no more bytes, but the entry is incomplete.
                    let what = EntryError::Short {
                        at: begin,
                        needed: needed.as_usize(),
                        found: bytes.len(),
                    };
                    sources.met_before(at, &from, what)?;
                    bytes = Bytes::new();
                    continue;
                }
                (bytes, from) = match self.read_between(begin, at).await {
                    // Trimmed entries cannot be among the last.
                    Err(Error::Trimmed { start, .. }) if start <= at => {
                        let ends = Ends { start, end: at, term: None };
                        return Box::pin(self.tail_start_before(ends, left)).await;
                    }
                    Err(Error::Trimmed { start, .. }) => return Ok(start),
                    bytes => bytes?,
                };
                continue;
            };
            at = entry.offset;
            sources.reset();
            if self.reads_service_entries() {
                left -= u64::from(entry.prefix.kind == Kind::Data);
            } else if let Some(end) = service::users_end(entry.prefix.kind, entry.payload) {
                // Only service entries lie in between, and they may take terabytes.
                (at, bytes) = (end.max(ends.start).min(at), Bytes::new());
                continue;
            } else {
                left -= u64::from(service::is_users(&entry.prefix));
            }
            let kept = bytes.len() - entry.len().as_usize();
            bytes.truncate(kept);
        }
        Ok(at)
    }

    pub(super) async fn read_between(
        &self,
        from: Offset,
        to: Offset,
    ) -> Result<(Bytes, Vec<Connection>), Error> {
        let (mut bytes, mut given_by) = (BytesMut::new(), Vec::new());
        let mut at = from;
        while at < to {
            let read = ReadOptions { limit: to - at, min_end: Some(to), ..ReadOptions::at(at) };
            let (data, connection) = self.read_from(read).await?;
            note(&mut given_by, &connection);
            if data.bytes.is_empty() {
                return Err(Error::BeyondEnd { offset: to, end: data.end });
            }
            at += Length::of(data.bytes.len());
            if bytes.is_empty() && at == to {
                return Ok((data.bytes, given_by));
            }
            bytes.extend_from_slice(&data.bytes);
        }
        Ok((bytes.freeze(), given_by))
    }
}
