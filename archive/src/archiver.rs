//! Copies a log into an archive (S44). It keeps no state that the archive does not show.

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use loglog_client::{Client, Code, Error, ReadOptions, Refusal};
use loglog_proto::header::{HEADER, SegmentHeader};
use loglog_proto::limits::NAME_BYTES_MAX;
use loglog_proto::manage::SegmentStatus;
use loglog_proto::versions::{GAPS_IN_ARCHIVES, TIMES_AND_NAMES};
use loglog_proto::walk::whole_batches;
use loglog_proto::{ClusterId, Length, Offset, crc32c, urls};
use tokio::time::timeout;

use crate::contents::Contents;
use crate::error::ArchiveError;
use crate::object::{Form, Object};
use crate::origin::Origin;
use crate::store::{Description, Store};

/// How long a round waits for the leader. Without one, any node still gives what is committed.
const LEADER_WAIT: Duration = Duration::from_secs(1);

/// The level of a description that cannot be read. It is below all others, so it is written again.
const UNREADABLE: u32 = 0;

/// What an [`Archiver`] reports during a round.
#[derive(Debug)]
pub enum ArchiverEvent {
    /// These offsets are left to do.
    Left(Range<Offset>),
    /// These offsets were trimmed before they were archived. The archive continues after them.
    Hole(Range<Offset>),
    /// The cursor could not be saved. The next round tries again.
    NoCursor(Error),
    /// A part that is not needed any more could not be deleted.
    NotDeleted(ArchiveError),
}

/// Copies a log into an archive. Several may fill one archive at the same time.
#[derive(Debug)]
pub struct Archiver {
    log: Client,
    cluster: ClusterId,
    store: Store,
    cursor: String,
    /// Where this archiver has set the cursor.
    held: Option<Offset>,
    /// The level in the archive's description, once that is known to be this log's.
    level: Option<u32>,
    /// The newest objects.
    contents: Contents,
    /// The object that was written or checked last, and its header. It may be cold by now.
    known: Option<(Object, SegmentHeader)>,
}

impl Archiver {
    /// An archiver of `log`, with a `url` as for [`Archive::open`](crate::Archive::open). Its
    /// `cursor` holds retention back, and is named after the URL by default.
    ///
    /// # Errors
    /// [`ArchiveError`] if the URL is wrong, or the log does not answer.
    pub async fn new(log: Client, url: &str, cursor: Option<String>) -> Result<Self, ArchiveError> {
        let cluster = log.cluster().await?;
        let store = Store::create(url)?;
        let cursor = cursor.unwrap_or_else(|| cursor_name(&store.url));
        Ok(Self {
            log,
            cluster,
            store,
            cursor,
            held: None,
            level: None,
            contents: Contents::default(),
            known: None,
        })
    }

    /// The name of its cursor.
    #[must_use]
    pub fn cursor(&self) -> &str {
        &self.cursor
    }

    /// The default name of the cursor, for the URL of an object store or the whole path of a folder.
    #[must_use]
    pub fn cursor_for(url: &str) -> String {
        cursor_name(url)
    }

    /// Tries whether it could list, read and write its archive, and changes nothing there.
    ///
    /// # Errors
    /// What a [round](Self::round) would meet.
    #[doc(hidden)]
    pub async fn try_store(&self) -> Result<(), ArchiveError> {
        self.store.list(self.log.known_ends().await?.end).await?;
        let found = match self.store.description().await {
            Ok(None) | Err(ArchiveError::Cold { .. }) => return Ok(()),
            Ok(Some(found)) => found,
            Err(error) => return Err(error),
        };
        if found.cluster != self.cluster {
            let (url, expected) = (self.store.url.clone(), self.cluster);
            return Err(ArchiveError::OtherCluster { url, expected, found: found.cluster });
        }
        self.store.try_writing(&found).await
    }

    /// Notes in the archive which older segments it must take over. Do that before the first round,
    /// or its readers take them for lost.
    ///
    /// # Errors
    /// What a [round](Self::round) would meet.
    #[doc(hidden)]
    pub async fn set_origin(&mut self, origin: &Origin) -> Result<(), ArchiveError> {
        // This refuses another log's archive.
        self.list(origin.to).await?;
        let answer = self.log.segment_at(self.log.known_ends().await?.start).await?;
        self.describe(GAPS_IN_ARCHIVES, &answer.segment.ok_or_else(too_old)?).await?;
        self.store.set_origin(origin).await
    }

    /// Archives what is committed now, and returns the end of the archive. If the log has not
    /// grown, it asks the store nothing.
    ///
    /// # Errors
    /// [`ArchiveError`]. The next round continues wherever this one has stopped.
    pub async fn round(&mut self, tell: impl Fn(ArchiverEvent)) -> Result<Offset, ArchiveError> {
        let newest = timeout(LEADER_WAIT, self.log.end()).await.ok().and_then(Result::ok);
        let goal = match newest {
            Some(end) => end,
            None => self.log.known_ends().await?.end,
        };
        // The log's start, read before each listing: earlier bytes that are not listed are lost.
        let mut start = Offset::ZERO;
        loop {
            match self.step(start, goal, &tell).await {
                Ok(Some(end)) if newest.is_some_and(|newest| newest < end) => {
                    // Another archiver was quicker, or the log has lost entries.
                    let is_set_back = self.log.end().await? < end;
                    return if is_set_back {
                        Err(ArchiveError::OtherHistory { end })
                    } else {
                        Ok(end)
                    };
                }
                Ok(Some(end)) => return Ok(end),
                // Another archiver has replaced a part.
                Err(ArchiveError::Gone { .. }) => self.contents = Contents::default(),
                Ok(None) => {}
                Err(ArchiveError::Log(Error::Trimmed { start: new, .. })) => {
                    (start, self.contents) = (new, Contents::default());
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Uploads at most one object. Returns the archive's end once that has reached `goal`.
    async fn step(
        &mut self,
        start: Offset,
        goal: Offset,
        tell: &impl Fn(ArchiverEvent),
    ) -> Result<Option<Offset>, ArchiveError> {
        let is_idle = self.contents.last().is_some_and(|last| last.to >= goal);
        let is_current = is_idle || (self.contents.last().is_some() && self.store.is_as_listed());
        if !is_current || self.level.is_none() {
            self.list(goal).await?;
        }
        let last = self.contents.last();
        let archived = last.map(|last| last.to);
        // A segment is read again as a whole once it is sealed.
        let next = last.map(|last| if last.is_sealed() { last.to } else { last.base });
        let next = next.unwrap_or_default().max(start);
        if archived >= Some(goal) && self.held >= Some(next) {
            return Ok(archived);
        }
        if archived >= Some(goal) && self.log.known_ends().await?.end <= next {
            return Ok(archived);
        }
        let answer = self.log.segment_at(next).await?;
        let segment = answer.segment.ok_or_else(too_old)?;
        let header = segment.header(self.cluster);
        if let Some(last) = last {
            self.check_history(&last, &segment).await?;
        }
        self.describe(answer.level, &segment).await?;
        let base = segment.base_offset;
        let is_first = self.held.is_none();
        self.hold(base, answer.level, tell).await;
        if is_first && self.held.is_some() {
            // This needs the permission `manage`. Without it, an operator releases the cursor.
            let _ = timeout(LEADER_WAIT, self.release_cursors_with_secret()).await;
        }
        // In a busy log there may always be another sealed segment.
        if archived >= Some(goal) && base >= goal {
            return Ok(archived);
        }
        tell(ArchiverEvent::Left(base.max(archived.unwrap_or(base))..goal));
        let object = match segment.is_sealed {
            true => Some(Object { base, from: base, to: segment.end, form: Form::Sealed }),
            false => self.contents.next_part(base, segment.end),
        };
        if let Some(object) = object {
            self.store.put(&object, self.fetch(&header, &object).await?).await?;
            self.contents.insert(object);
            self.known = Some((object, header));
            if let Some(archived) = archived.filter(|archived| *archived < base) {
                tell(ArchiverEvent::Hole(archived..base));
            }
        }
        for part in self.contents.take_replaced() {
            if let Err(error) = self.store.delete(&part).await {
                tell(ArchiverEvent::NotDeleted(error));
                break;
            }
        }
        self.contents.keep_last();
        let end = segment.end.max(archived.unwrap_or_default());
        if !segment.is_sealed && end < goal {
            // This node lags: the read waits for it, or turns to another one.
            self.log.read_with(ReadOptions::at(end).limit(Length::new(1)).min_end(goal)).await?;
        }
        Ok((!segment.is_sealed && end >= goal).then_some(end))
    }

    /// Releases the cursors that 0.3.0 has named after this archive's URL with its credentials.
    async fn release_cursors_with_secret(&self) -> Result<(), Error> {
        for it in self.log.names().await? {
            if it.name != self.cursor && urls::without_secret(&it.name) == self.cursor {
                self.log.release(&it.name).await?;
            }
        }
        Ok(())
    }

    /// Looks for what other archivers have added.
    async fn list(&mut self, goal: Offset) -> Result<(), ArchiveError> {
        let base = self.contents.last().map(|last| last.base);
        let listed = self.store.list_newest(base, goal).await?;
        self.contents.update(Offset::ZERO, listed);
        if base.is_none() || self.contents.last().map(|last| last.base) < base {
            // Somebody may have emptied the archive.
            (self.level, self.known) = (None, None);
        }
        if self.level.is_none() {
            self.read_description().await?;
        }
        Ok(())
    }

    /// Makes sure that the place is empty, or this log's archive.
    async fn read_description(&mut self) -> Result<(), ArchiveError> {
        let url = self.store.url.clone();
        let found = match (self.store.description().await, self.contents.last()) {
            (Ok(None), Some(_)) => {
                let why = "it has segments and no archive.json: choose an empty folder, or write \
                    that file again (docs/reference/format.md)"
                    .to_owned();
                return Err(ArchiveError::Unusable { url, why });
            }
            // Each header names the log, too.
            (Err(ArchiveError::Cold { .. }), Some(last)) => {
                Some((self.store.header_of_any_log(&last).await?.cluster, UNREADABLE))
            }
            (Err(ArchiveError::Cold { .. }), None) => Some((self.cluster, UNREADABLE)),
            (description, _) => description?.map(|it| (it.cluster, it.level)),
        };
        if let Some((found, _)) = found.filter(|(found, _)| *found != self.cluster) {
            return Err(ArchiveError::OtherCluster { url, expected: self.cluster, found });
        }
        self.level = found.map(|(_, level)| level);
        Ok(())
    }

    async fn describe(&mut self, level: u32, segment: &SegmentStatus) -> Result<(), ArchiveError> {
        let level = level.max(self.level.unwrap_or_default());
        let new =
            Description { cluster: self.cluster, level, segment_bytes_max: segment.bytes_max };
        if self.level.is_none() {
            self.store.describe_if_new(&new).await;
            self.read_description().await?;
        }
        // A bucket's rule for old objects deletes this one first, or moves it to cold storage.
        let is_lost = segment.is_sealed
            && match self.store.description().await {
                Err(ArchiveError::Cold { .. }) => true,
                description => description?.is_none(),
            };
        if self.level < Some(level) || is_lost {
            self.store.describe(&new).await?;
            self.level = Some(level);
        }
        Ok(())
    }

    /// Checks that `segment` continues the archive. Logs with the same term at an offset are equal
    /// up to there (S38).
    async fn check_history(
        &mut self,
        last: &Object,
        segment: &SegmentStatus,
    ) -> Result<(), ArchiveError> {
        let ours = match self.known {
            Some((object, header)) if object == *last => header,
            _ => self.store.header(last, self.cluster).await?,
        };
        self.known = Some((*last, ours));
        let theirs = segment.header(self.cluster);
        let continues = if theirs.base_offset < last.to {
            let is_shorter = segment.is_sealed && segment.end < last.to;
            theirs == ours && !last.is_sealed() && !is_shorter
        } else {
            // After a hole there is nothing to compare.
            theirs.base_offset > last.to || theirs.previous_term == ours.term
        };
        continues.then_some(()).ok_or(ArchiveError::OtherHistory { end: last.to })
    }

    /// Asks retention to keep the log from `base` on. An archive without that is better than none.
    async fn hold(&mut self, base: Offset, level: u32, tell: &impl Fn(ArchiverEvent)) {
        if level < TIMES_AND_NAMES {
            // The client would repeat the request until its time is up, and lose the cause.
            let why = format!(
                "the cluster is at level {level}, which has no cursors: run `loglog upgrade`"
            );
            tell(ArchiverEvent::NoCursor(Error::Refused(Refusal::new(Code::Unavailable, why))));
        } else if self.held != Some(base) {
            let late = Error::TimedOut { after: LEADER_WAIT, last: None };
            match timeout(LEADER_WAIT, self.move_cursor(base)).await.unwrap_or(Err(late)) {
                Ok(()) => self.held = Some(base),
                Err(error) => tell(ArchiverEvent::NoCursor(error)),
            }
        }
    }

    /// A slow archiver must not set the cursor back behind a quicker one: a trim may have passed
    /// `base` by then, and a cursor before the log's start holds nothing. So it goes back only if the
    /// archive lacks what it has passed.
    async fn move_cursor(&self, base: Offset) -> Result<(), Error> {
        let saved = self.log.look_up_cursor(&self.cursor).await?;
        if let Some(saved) = saved.filter(|saved| *saved > base) {
            let listed = self.store.list(base).await.map_err(|error| {
                Error::Refused(Refusal::new(Code::Unavailable, error.to_string()))
            })?;
            if listed.iter().any(|it| it.to >= saved) {
                return Ok(());
            }
        }
        self.log.set_cursor(&self.cursor, base).await
    }

    /// The checked bytes of an object.
    async fn fetch(&self, header: &SegmentHeader, object: &Object) -> Result<Bytes, Error> {
        let mut bytes = header.encode().to_vec();
        let mut at = object.from;
        while at < object.to {
            let read = ReadOptions::at(at).limit(object.to - at).min_end(object.to);
            let data = self.log.read_with(read).await?;
            bytes.extend_from_slice(&data.bytes);
            at += Length::of(data.bytes.len());
        }
        let sound = whole_batches(object.from, &bytes[HEADER..], header.term, u64::MAX).end;
        if sound == object.to {
            return Ok(bytes.into());
        }
        // A reader of entries has the node repair itself, and turns to another one.
        let mut entries = self.log.entries(object.from..object.to);
        while entries.next().await.transpose()?.is_some() {}
        let message = format!("a node returned damaged bytes after offset {sound}: try again");
        Err(Error::Refused(Refusal::new(Code::Unavailable, message)))
    }
}

fn too_old() -> Error {
    Error::Refused(Refusal::new(Code::Version, "update the node to archive it"))
}

fn cursor_name(url: &str) -> String {
    let name = format!("archive/{}", url.trim_start_matches('/'));
    match name.len() {
        ..=NAME_BYTES_MAX => name,
        _ => format!("archive/{:08x}", crc32c(url.as_bytes())),
    }
}
