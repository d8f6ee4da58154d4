//! The entries of a range, as a stream. It reads ahead while the caller handles the last entries.

use std::collections::VecDeque;
use std::ops::{Bound, RangeBounds};
use std::pin::Pin;
use std::task::{Context, Poll};

use futures_util::stream::{Stream, StreamExt, try_unfold};
use loglog_platform::machine;
use loglog_proto::entry::EntryError;
use loglog_proto::response::Data;
use loglog_proto::{Length, Offset};
use tokio::task::JoinHandle;
use tokio::time::sleep;

use super::chunks::Progress;
use super::sources::Sources;
use super::splitter::Splitter;
use super::{Chunks, Entry, ReadOptions};
use crate::backoff;
use crate::client::Client;
use crate::connection::Connection;
use crate::error::Error;

/// How often bytes are read again whose connection was lost before they were checked.
const RETRIES: u32 = 5;

/// Options for reading entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub struct EntriesOptions {
    /// See [`Self::chunk()`].
    pub chunk: Length,
    /// Whether the client checks the entries' CRCs. See [`Self::unchecked()`].
    pub checked: bool,
}

impl Default for EntriesOptions {
    fn default() -> Self {
        Self { chunk: Length::new(1 << 20), checked: true }
    }
}

impl EntriesOptions {
    /// Bytes to ask for at once. By default 1 MiB.
    pub const fn chunk(mut self, bytes: Length) -> Self {
        self.chunk = bytes;
        self
    }

    /// Do not check the entries' CRCs. By default the client does, since nodes do not.
    pub const fn unchecked(mut self) -> Self {
        self.checked = false;
        self
    }

    const fn read(self, offset: Offset) -> ReadOptions {
        ReadOptions::at(offset).limit(self.chunk)
    }
}

/// Data entries, in the log's order. It ends after an error.
#[must_use = "streams do nothing unless polled"]
pub struct Entries(Chunks);

impl Client {
    /// The data entries that begin in `range`. An entry must begin at its start. Without an upper
    /// bound, it ends at the end of the log when the first entry is asked for.
    pub fn entries(&self, range: impl RangeBounds<Offset>) -> Entries {
        self.entries_with(range, EntriesOptions::default())
    }

    /// As [`Client::entries`], with options.
    pub fn entries_with(
        &self,
        range: impl RangeBounds<Offset>,
        options: EntriesOptions,
    ) -> Entries {
        let next = |offset: Offset| offset + Length::new(1);
        let from = match range.start_bound() {
            Bound::Included(from) => Some(*from),
            Bound::Excluded(from) => Some(next(*from)),
            Bound::Unbounded => None,
        };
        let to = match range.end_bound() {
            Bound::Included(to) => Some(next(*to)),
            Bound::Excluded(to) => Some(*to),
            Bound::Unbounded => None,
        };
        let progress = Progress::new(from);
        let reading = Reading {
            client: self.clone(),
            options,
            from,
            to,
            at: None,
            progress: progress.clone(),
        };
        let runtime = self.hub().runtime().clone();
        let next = move |reading: Reading| {
            let runtime = runtime.clone();
            async move { runtime.within(reading.next()).await }
        };
        Entries(Chunks::new(try_unfold(reading, next).boxed(), progress))
    }
}

struct Reading {
    client: Client,
    options: EntriesOptions,
    /// `None`: the start of the log.
    from: Option<Offset>,
    to: Option<Offset>,
    at: Option<ActiveRead>,
    progress: Progress,
}

struct ActiveRead {
    to: Offset,
    splitter: Splitter,
    sources: Sources,
    ahead: Option<Ahead>,
    /// An error that is returned after the entries before it.
    failed: Option<Error>,
}

/// A read in the background. Dropping it stops the read.
struct Ahead(JoinHandle<Result<(Data, Connection), Error>>);

impl Ahead {
    /// A plain function, so that the task is compiled here and not in each crate that reads.
    fn start(client: Client, read: ReadOptions) -> Self {
        Self(machine::spawn(async move { client.read_from(read).await }))
    }
}

impl Drop for Ahead {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl Reading {
    /// The entries of the next read.
    async fn next(mut self) -> Result<Option<(VecDeque<Entry>, Self)>, Error> {
        let mut place = match self.at.take() {
            Some(place) => place,
            None => self.begin().await?,
        };
        match self.step(&mut place).await {
            Ok(Some(entries)) => {
                self.at = Some(place);
                Ok(Some((entries, self)))
            }
            end => {
                place.sources.settled().await;
                end.map(|_| None)
            }
        }
    }

    async fn step(&self, place: &mut ActiveRead) -> Result<Option<VecDeque<Entry>>, Error> {
        place.sources.reset();
        let (mut ready, mut failures) = (VecDeque::new(), 0);
        loop {
            let in_range = ready.partition_point(|entry: &Entry| entry.offset < place.to);
            if let Some(beyond) = ready.get(in_range) {
                // The position must not pass entries that the caller never gets.
                place.splitter.skip_to(beyond.offset);
                ready.truncate(in_range);
            }
            self.progress.set(place.splitter.at());
            if !ready.is_empty() {
                return Ok(Some(ready));
            }
            // Checked first, since damage after the requested range does not matter.
            if place.splitter.at() >= place.to {
                return Ok(None);
            }
            if let Some(error) = place.failed.take() {
                return Err(error);
            }
            let wanted = place.splitter.wanted();
            let read = match place.ahead.take() {
                Some(mut ahead) => (&mut ahead.0).await.unwrap_or_else(|stopped| {
                    Err(Error::Lost {
                        address: "the client's own task".to_owned(),
                        why: stopped.to_string(),
                    })
                }),
                None => self.client.read_from(self.options.read(wanted)).await,
            };
            let read = match read {
                Ok(read) => read,
                Err(error) => {
                    self.client.pass_trim(&mut place.splitter, error).await?;
                    continue;
                }
            };
            match place.sources.continues(&mut place.splitter, &read).await {
                Ok(true) => {}
                Ok(false) => continue,
                // The connection may have been lost while the caller handled the last entries.
                Err(error) if error.is_retryable() && failures < RETRIES => {
                    let pause = backoff::wait(failures, &mut rand::rng());
                    failures += 1;
                    sleep(pause).await;
                    continue;
                }
                Err(error) => return Err(error),
            }
            let (data, connection) = read;
            if data.bytes.is_empty() {
                // The offset lies beyond the committed end, or the node lags. After this the client
                // knows the end.
                let end = self.client.end().await?;
                if end > wanted {
                    continue;
                }
                if end < place.to {
                    return Err(Error::BeyondEnd { offset: place.to, end });
                }
                // The log ends here, so an entry must end, too: what began here is not one.
                let (at, found) = (place.splitter.at(), (wanted - place.splitter.at()).as_usize());
                let short = EntryError::Short { at, needed: found + 1, found };
                place.sources.met(&mut place.splitter, short)?;
                continue;
            }
            let next = wanted + Length::of(data.bytes.len());
            if next < place.to {
                place.ahead = Some(Ahead::start(self.client.clone(), self.options.read(next)));
            }
            place.failed =
                place.sources.feed(&mut place.splitter, (data, connection), &mut ready).err();
            if place.splitter.wanted() != next {
                // What was read ahead is no longer next, since another node is asked first.
                place.ahead = None;
            }
        }
    }

    async fn begin(&self) -> Result<ActiveRead, Error> {
        let (from, to) = match (self.from, self.to) {
            (Some(from), Some(to)) => (from, to),
            (Some(from), None) => (from, self.client.end().await?),
            (None, to) => {
                let ends = self.client.ends().await?;
                (ends.start, to.unwrap_or(ends.end))
            }
        };
        let sources = Sources::new(self.client.hub(), from);
        let sources = if self.from.is_none() { sources.at_start() } else { sources };
        let splitter = Splitter::new(from, self.options.checked)
            .service_entries(self.client.reads_service_entries());
        Ok(ActiveRead { to, splitter, sources, ahead: None, failed: None })
    }
}

impl Entries {
    /// Where another reader would continue this one. It also passes the log's internal entries, so
    /// after the last entry it is at least the end of the range. `None` until a range without a
    /// lower bound has learnt the log's start.
    #[must_use]
    pub fn at(&self) -> Option<Offset> {
        self.0.at()
    }

    /// The next entry, or `None` at the end of the range. It may be cancelled.
    pub async fn next(&mut self) -> Option<Result<Entry, Error>> {
        self.0.next().await
    }
}

impl Stream for Entries {
    type Item = Result<Entry, Error>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.0.poll_next_unpin(context)
    }
}

impl std::fmt::Debug for Entries {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Entries")
    }
}
