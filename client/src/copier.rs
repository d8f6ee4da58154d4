//! Copies the entries of one log into another, each exactly once (S45).
//!
//! An entry's sequence in the target is its end in the source. So the target knows where to
//! continue, and the copier keeps nothing: after any failure it asks the target again.

mod origins;
mod receipts;

use std::collections::VecDeque;
use std::convert::Infallible;
use std::future::ready;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use futures_util::stream::{BoxStream, StreamExt as _};
use loglog_proto::entry::{SUFFIX, len_from_suffix};
use loglog_proto::error::Code;
use loglog_proto::limits::WRITER_SEQUENCES_MAX;
use loglog_proto::{ClusterId, Length, Offset, crc32c};
use tokio::sync::watch;
use tokio::time::sleep;

use self::origins::{Origins, Side};
use self::receipts::{Receipt, Receipts};
use crate::backoff;
use crate::client::Client;
use crate::connection::ReplySink;
use crate::error::Error;
use crate::hub::Route;
use crate::names::NamedWriter;
use crate::pipeline::inbox::Inbox;
use crate::pipeline::state::{Attempt, LinkId};
use crate::read::Entry;

/// Entries that are handed to the connection together.
const RUN_MAX: usize = 1024;
/// Bytes of the source that may be on their way: enough to keep the target's disk busy.
const IN_FLIGHT_MAX: Length = Length::new(12 << 20);
/// How often the cursor in the source and the receipt in the target are saved. Each time adds
/// entries there.
const SAVE_INTERVAL: Duration = Duration::from_secs(1);

/// What a [`Copier`] copies. By default everything, for ever.
#[derive(Clone, Debug, Default)]
pub struct CopyOptions {
    /// Where to begin if the target has nothing of this source yet, in place of its start.
    pub first: Option<Offset>,
    /// Entries before this offset are left out, wherever the last copier has ended.
    pub from: Option<Offset>,
    /// The copy ends at this offset.
    pub to: Option<Offset>,
    /// The copy ends before the first entry that was certainly appended at this time or later.
    pub until: Option<SystemTime>,
}

/// What a [`Copier`] reports while it runs.
#[derive(Clone, Copy, Debug)]
pub enum CopyEvent<'a> {
    /// The target has the source's entries up to this offset.
    Copied(Offset),
    /// The copier will try again.
    Interrupted(&'a CopyError),
    /// The source refuses the cursor, so its retention does not wait for the copier.
    NoCursor(&'a Error),
}

/// Why a copy has stopped. It is always safe to start it again.
#[derive(Clone, Debug, thiserror::Error)]
pub enum CopyError {
    /// The source could not be read.
    #[error("the source: {0}")]
    Source(Error),
    /// The target did not take the entries.
    #[error("the target: {0}")]
    Target(Error),
    /// The position of the copy is lost. Entries would be copied twice, unless
    /// [`CopyOptions::from`] says where to continue.
    #[error(
        "the source was copied to this target up to about {cursor}, but the target has no \
         position of it: a log was restored, or a name released"
    )]
    PositionLost {
        /// The cursor in the source.
        cursor: Offset,
    },
    /// The source was restored under a new id, so its entries would be copied once more.
    #[error(
        "the source was restored, and the target holds its entries up to offset {last}, under \
         the writer '{writer}'"
    )]
    SourceRestored {
        /// The name in the target that must be released first.
        writer: String,
        /// How far the log was copied before its restore.
        last: Offset,
    },
    /// Source and target are the same log, so the copy would never end.
    #[error("source and target are the same log: name another one")]
    SameLog,
    /// The next entries of the source may have been copied from the target, directly or through
    /// other logs. [`CopyOptions::from`] skips them.
    #[error(
        "the source's entries from offset {offset} to {end} were copied there by the writer \
         '{writer}', which has entries of the target: they would return to their own log"
    )]
    Circle {
        /// The name in the source under which they were appended, or in an archive the writer's id.
        writer: String,
        /// Where the first of them begins.
        offset: Offset,
        /// Where they end, before another writer's entry or the end of the source.
        end: Offset,
    },
    /// The source is an archive alone, and its log has been copied to from the target.
    #[error(
        "the target's cursor '{cursor}' shows that it was copied to the source, and an archive \
         does not tell which entries came from there"
    )]
    UnknownOrigin {
        /// The opposite copier's cursor in the target.
        cursor: String,
    },
    /// The source has entries of a third log, and the target refuses the name that says so.
    #[error("the target refuses the name '{name}', which prevents copies in a circle: {error}")]
    OriginRefused {
        /// The name in the target.
        name: String,
        /// The target's refusal.
        error: Error,
    },
}

/// An entry that was sent to the target.
struct Sent {
    end: Offset,
    receipt: Receipt,
}

/// Copies payloads from one log into another, in order and each once, however many copiers run and
/// however often they die. It stops before an entry that may have come from the target.
#[derive(Debug)]
pub struct Copier {
    source: Client,
    target: Client,
    name: String,
    source_id: ClusterId,
    target_id: ClusterId,
    writer: String,
    cursor: String,
    receipts: Receipts,
    options: CopyOptions,
    /// How far the target has the source, once that is known.
    copied: watch::Sender<Option<Offset>>,
}

impl Copier {
    /// A copier whose writer in the target is called `name/<source's cluster id>`, and whose cursor
    /// in the source `name/to-<target's cluster id>`.
    ///
    /// # Errors
    /// [`CopyError`] if a log does not answer, or both are the same.
    pub async fn new(
        source: Client,
        target: Client,
        name: &str,
        options: CopyOptions,
    ) -> Result<Self, CopyError> {
        let id = async |log: &Client| {
            let known = log.hub().members().cluster();
            if let Some(known) = known { Ok(known) } else { log.cluster().await }
        };
        let from = id(&source).await.map_err(CopyError::Source)?;
        let to = id(&target).await.map_err(CopyError::Target)?;
        if from == to {
            return Err(CopyError::SameLog);
        }
        let (cursor, copied) = (format!("{name}/to-{to}"), watch::Sender::new(None));
        let (name, writer) = (name.to_owned(), format!("{name}/{from}"));
        let receipts = Receipts::new(target.clone(), writer.clone());
        Ok(Self {
            source,
            target,
            name,
            source_id: from,
            target_id: to,
            writer,
            cursor,
            receipts,
            options,
            copied,
        })
    }

    /// The source's cluster id. Two logs with one id need copiers with different names.
    #[must_use]
    pub const fn source_id(&self) -> ClusterId {
        self.source_id
    }

    async fn writer(&self) -> Result<NamedWriter, Error> {
        self.target.writer(&self.writer).await
    }

    /// Copies until the end that the options set, through outages of any length. Returns how far
    /// the target has the source.
    ///
    /// # Errors
    /// [`CopyError`] that no retry would cure, such as [`Error::Trimmed`].
    pub async fn run(&self, tell: impl Fn(CopyEvent<'_>)) -> Result<Offset, CopyError> {
        let copying = async {
            let end = tokio::select! {
                end = self.copy_with_retries(&tell) => end?,
                never = self.save_cursor(&tell) => match never {},
                never = self.receipts.keep_saving() => match never {},
            };
            // A cursor that lags only keeps more of the source, and an old receipt proves less.
            let _ = tokio::join!(self.source.set_cursor(&self.cursor, end), self.receipts.save());
            Ok(end)
        };
        self.target.hub().runtime().within(copying).await
    }

    async fn save_cursor(&self, tell: &impl Fn(CopyEvent<'_>)) -> Infallible {
        let (mut copied, mut saved) = (self.copied.subscribe(), None);
        let mut is_told = false;
        loop {
            let moved = copied.wait_for(|now| *now != saved).await.ok().and_then(|now| *now);
            match self.source.set_cursor(&self.cursor, moved.unwrap_or_default()).await {
                Ok(()) => saved = moved,
                Err(error) if error.is_retryable() || is_told => {}
                Err(error) => {
                    is_told = true;
                    tell(CopyEvent::NoCursor(&error));
                }
            }
            sleep(SAVE_INTERVAL).await;
        }
    }

    async fn copy_with_retries(&self, tell: &impl Fn(CopyEvent<'_>)) -> Result<Offset, CopyError> {
        let (mut failures, mut trimmed_at) = (0, None);
        let source = Side { log: self.source.clone(), id: self.source_id };
        let target = Side { log: self.target.clone(), id: self.target_id };
        let mut origins = Origins::new(source, target, self.writer.clone());
        loop {
            let before = *self.copied.borrow();
            let error = match self.writer().await {
                Ok(writer) => match self.copy(&writer, &mut origins, tell).await {
                    // Another copier is ahead, or the name must be asked for again (S42).
                    Err(CopyError::Target(Error::Refused(refusal)))
                        if [Code::OutOfOrder, Code::UnknownWriter, Code::Forbidden]
                            .contains(&refusal.code) =>
                    {
                        None
                    }
                    Err(CopyError::Target(Error::Refused(refusal)))
                        if refusal.code == Code::SequenceTaken =>
                    {
                        let offset = Offset::new(writer.last().unwrap_or_default());
                        Some(CopyError::Source(Error::OtherHistory { offset }))
                    }
                    // Another copier may have passed this place, which the target will tell.
                    Err(CopyError::Source(Error::Trimmed { offset, .. }))
                        if trimmed_at.replace(offset) != Some(offset) =>
                    {
                        None
                    }
                    Err(error) => Some(error),
                    Ok(end) => return Ok(end),
                },
                Err(error) => Some(CopyError::Target(error)),
            };
            match &error {
                Some(error @ (CopyError::Source(why) | CopyError::Target(why)))
                    if why.is_retryable() =>
                {
                    tell(CopyEvent::Interrupted(error))
                }
                Some(error) => return Err(error.clone()),
                None => {}
            }
            // A copier that another one overtakes again and again leaves the work to that one.
            let has_moved = error.is_some() && *self.copied.borrow() != before;
            failures = if has_moved { 0 } else { failures + 1 };
            let pause = backoff::wait(failures, &mut rand::rng());
            sleep(pause).await;
        }
    }

    /// Copies over one connection, until the end or the first failure.
    async fn copy(
        &self,
        writer: &NamedWriter,
        origins: &mut Origins,
        tell: &impl Fn(CopyEvent<'_>),
    ) -> Result<Offset, CopyError> {
        let connection = self.target.hub().connection(Route::Leader).await;
        let connection = connection.map_err(CopyError::Target)?;
        let mut previous = writer.last();
        let mut previous_crc = self.crc_before(previous).await.map_err(CopyError::Source)?;
        self.receipts.check(&self.source, writer).await?;
        let mut copied = self.options.from.unwrap_or_default().max(match previous {
            Some(last) => Offset::new(last),
            None => self.beginning().await?,
        });
        let entries = self.entries(copied).await.map_err(CopyError::Source)?;
        let mut entries = entries.ready_chunks(RUN_MAX);
        let sink = ReplySink { link: LinkId(0), to: Arc::new(Inbox::default()) };
        let mut in_flight = VecDeque::<Sent>::new();
        let mut ended = None;
        loop {
            self.copied.send_replace(Some(copied));
            tell(CopyEvent::Copied(copied));
            if let Some(ended) = ended.take_if(|_| in_flight.is_empty()) {
                return Result::map(ended, |()| copied);
            }
            let has_space = in_flight.len() + RUN_MAX <= WRITER_SEQUENCES_MAX
                && in_flight.back().is_none_or(|sent| sent.end - copied < IN_FLIGHT_MAX);
            let run = tokio::select! {
                biased;
                answers = sink.to.replies() => {
                    for (_, attempt, answer) in answers {
                        answer.map_err(|refusal| CopyError::Target(Error::Refused(refusal)))?;
                        copied = copied.max(Offset::new(attempt.sequence.get()));
                    }
                    let done = in_flight.partition_point(|sent| sent.end <= copied);
                    if let Some(sent) = in_flight.drain(..done).next_back() {
                        self.receipts.note(sent.receipt);
                    }
                    continue;
                }
                () = connection.closed() => return Err(CopyError::Target(connection.lost())),
                run = entries.next(), if has_space && ended.is_none() => run,
            };
            ended = run.is_none().then_some(Ok(()));
            let mut appends = Vec::new();
            for entry in run.unwrap_or_default() {
                let admitted = match entry {
                    Ok(entry) => origins.admit(&entry).await.map(|()| entry),
                    Err(error) => Err(CopyError::Source(error)),
                };
                let entry = match admitted {
                    Ok(entry) => entry,
                    Err(error) => {
                        ended = Some(Err(error));
                        break;
                    }
                };
                let end = entry.end;
                in_flight.push_back(Sent { end, receipt: Receipt::new(writer, &entry) });
                let before = previous.replace(end.get());
                let mut append = writer.request(before, end.get(), entry.payload);
                append.previous_crc = previous_crc.take();
                appends.push((Attempt { generation: 0, sequence: append.sequence }, append));
            }
            if !appends.is_empty() {
                connection.append(appends, sink.clone());
            }
        }
    }

    /// Where to begin if the target has nothing of this source. A cursor in the source shows that
    /// an earlier copier has begun.
    async fn beginning(&self) -> Result<Offset, CopyError> {
        for known in self.target.names().await.map_err(CopyError::Target)? {
            let id = known.name.strip_prefix(&self.name).and_then(|rest| rest.strip_prefix('/'));
            let id = id.and_then(|id| id.parse().ok());
            if let (Some(id), Some(last)) = (id, known.last)
                && self.source_id.is_related_to(id)
            {
                return Err(CopyError::SourceRestored {
                    writer: known.name,
                    last: Offset::new(last),
                });
            }
        }
        let names = match self.source.names().await {
            // An archive has none.
            Err(Error::Refused(refusal)) if refusal.code == Code::Forbidden => Vec::new(),
            names => names.map_err(CopyError::Source)?,
        };
        let cursor = names.iter().find(|it| it.name == self.cursor).and_then(|it| it.offset);
        let cursor = cursor.map(Offset::new);
        if let Some(chosen) =
            self.options.first.map(|first| cursor.unwrap_or(first)).or(self.options.from)
        {
            return Ok(chosen);
        }
        let start = self.source.known_ends().await.map_err(CopyError::Source)?.start;
        let Some(cursor) = cursor.filter(|cursor| *cursor > start) else {
            // If entries were trimmed since, the read fails with `Trimmed`.
            return Ok(cursor.unwrap_or(start));
        };
        // Another copier may have begun just now. Then the target refuses what we send.
        let writer = self.writer().await.map_err(CopyError::Target)?;
        writer.last().map(|_| start).ok_or(CopyError::PositionLost { cursor })
    }

    /// The CRC of the source's payload that ends at `last`, unless it is trimmed. The target
    /// compares it with what it has got, since the source may have been put back from a copy (S28).
    async fn crc_before(&self, last: Option<u64>) -> Result<Option<u32>, Error> {
        let Some(end) = last.map(Offset::new) else { return Ok(None) };
        let reading = async {
            // This fails at once if the source ends earlier.
            self.source.read(end, Length::new(1)).await?;
            let suffix =
                self.source.read(end.saturating_back(Length::of(SUFFIX)), Length::of(SUFFIX));
            let length = suffix.await?.bytes.last_chunk().and_then(len_from_suffix);
            let begin = end.saturating_back(length.unwrap_or_default());
            self.source.entries(begin..end).next().await.transpose()
        };
        match reading.await {
            Ok(Some(entry)) if entry.end == end => Ok(Some(crc32c(&entry.payload))),
            Ok(_) | Err(Error::NotAnEntry { .. }) => Err(Error::OtherHistory { offset: end }),
            Err(Error::Trimmed { .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }

    async fn entries(
        &self,
        from: Offset,
    ) -> Result<BoxStream<'static, Result<Entry, Error>>, Error> {
        let CopyOptions { to, until, .. } = self.options;
        let entries = match to {
            Some(to) => self.source.entries(from..to.max(from)).boxed(),
            // `entries` reads ahead, which is faster.
            None => {
                let end = self.source.known_ends().await?.end.max(from);
                let mut has_failed = false;
                let all = self.source.entries(from..end).chain(self.source.follow(end));
                all.take_while(move |it| ready(!std::mem::replace(&mut has_failed, it.is_err())))
                    .boxed()
            }
        };
        if until.is_none() {
            return Ok(entries);
        }
        let began = self.source.time_before(from).await?;
        let is_late = move |entry: &Entry| entry.time.or(began) >= until;
        Ok(entries.take_while(move |it| ready(!it.as_ref().is_ok_and(is_late))).boxed())
    }
}
