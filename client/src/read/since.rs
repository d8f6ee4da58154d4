//! Finds the entries of a moment, and the moment of an entry, by the time marks in the log.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use loglog_proto::error::Code;
use loglog_proto::manage::{Change, Manage, Managed};
use loglog_proto::marks::{self, MARK_EVERY, WITHOUT_MARK_MAX};
use loglog_proto::request::RequestBody;
use loglog_proto::walk::last_entry;
use loglog_proto::{Length, Offset};

use crate::client::{Client, Ends};
use crate::error::Error;
use crate::hub::Route;
use crate::manage::managed;

/// Extra time for a search: the node may read a segment of 1 GiB from a slow disk.
const SEARCH_WAIT: Duration = Duration::from_secs(20);

impl Client {
    /// Where the entries begin that were appended at `time` or later. It may be up to a minute
    /// early, never late. The leaders' clocks count, and a clock that was put back stands still
    /// in the log until it has caught up.
    ///
    /// # Errors
    /// [`Error`] if no node answers.
    pub async fn offset_at(&self, time: SystemTime) -> Result<Offset, Error> {
        let ends = self.ends().await?;
        self.offset_at_before(ends, time).await
    }

    /// As [`Client::offset_at`], in the log from `ends.start` to `ends.end`.
    ///
    /// # Errors
    /// As [`Client::offset_at`].
    pub async fn offset_at_before(&self, ends: Ends, time: SystemTime) -> Result<Offset, Error> {
        let Managed { start, mut found, .. } = self.search(time, ends.end).await?;
        let start = Offset::new(start);
        if found <= Some(start)
            && let Some(archive) = self.archive().await?
        {
            found = archive.search(time, start).await?.found;
        }
        Ok(found.map_or(ends.start, |found| found.max(ends.start)))
    }

    /// As [`Client::offset_at`], but it asks no archive. So the result is never before the start of
    /// the nodes' log.
    ///
    /// # Errors
    /// As [`Client::offset_at`].
    pub async fn offset_at_on_nodes(&self, time: SystemTime) -> Result<Offset, Error> {
        let Managed { start, found, .. } = self.search(time, self.end().await?).await?;
        Ok(found.unwrap_or_default().max(Offset::new(start)))
    }

    async fn search(&self, time: SystemTime, end: Offset) -> Result<Managed, Error> {
        let unix_ms = marks::millis(time.duration_since(UNIX_EPOCH).unwrap_or_default());
        let what = Change::Since { unix_ms, end };
        let body = RequestBody::Manage(Box::new(Manage { what, dry_run: false }));
        loop {
            match self.ask(Route::Any, body.clone(), SEARCH_WAIT).await {
                // An archive is still searching, which takes minutes on a slow link.
                Err(Error::Refused(refusal)) if refusal.code == Code::TimedOut => {}
                answer => return managed(answer?),
            }
        }
    }

    /// When the log last told the time before `offset`: what begins there was appended within the
    /// minute after that. `None` where the leader did not know the time, or no entry begins.
    ///
    /// # Errors
    /// As [`Client::offset_at`].
    pub async fn time_before(&self, offset: Offset) -> Result<Option<SystemTime>, Error> {
        let first = self.known_ends().await?.start.max(offset.saturating_back(WITHOUT_MARK_MAX));
        // The log from `begin` to the end of the next entry to look at. A payload may look like a
        // mark, so this goes from entry to entry.
        let (mut begin, mut bytes) = (offset, Vec::new());
        loop {
            match last_entry(begin + Length::of(bytes.len()), &bytes) {
                Ok(Some(entry)) => match marks::told_by(entry.prefix.kind, entry.payload) {
                    Some(told) => return Ok(told.marks_follow.then(|| UNIX_EPOCH + told.time)),
                    None => bytes.truncate((entry.offset - begin).as_usize()),
                },
                Ok(None) if begin > first => {
                    let earlier = begin.saturating_back(MARK_EVERY).max(first);
                    bytes.splice(..0, self.read_between(earlier, begin).await?.0);
                    begin = earlier;
                }
                Ok(None) | Err(_) => return Ok(None),
            }
        }
    }
}
