//! Copies a log into an archive (S44). It keeps no state that the archive does not show.

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use loglog_client::{Client, Code, Error, PartReport, ReadOptions, Refusal};
use loglog_platform::machine;
use loglog_proto::archives::{is_position, position_name};
use loglog_proto::header::{HEADER, SegmentHeader};
use loglog_proto::manage::SegmentStatus;
use loglog_proto::versions::TIMES_AND_NAMES;
use loglog_proto::walk::whole_batches;
use loglog_proto::{Length, Offset};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use crate::contents::Contents;
use crate::error::ArchiveError;
use crate::expiry::has_users_entry_or_history;
use crate::idle::Idleness;
use crate::object::{Form, Object};
use crate::origin::Origin;
use crate::place::{Lasting, Place, canonical_url, too_old};
use crate::position::Position;
use crate::records::{Owner, Record};
use crate::store::check_no_secret;

/// How long a round waits for the leader. Without one, any node still gives what is committed.
const LEADER_WAIT: Duration = Duration::from_secs(1);

/// A store that refuses all deletions lists ever more parts, so a step gives up after so many.
const DELETE_FAILURES_MAX: u32 = 3;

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
    place: Place,
    position: Position,
    /// The newest objects.
    contents: Contents,
    /// The object that was written or checked last, and its header. It may be cold by now.
    known: Option<(Object, SegmentHeader)>,
    /// The last upload, if it has no user's entry. The gateways read back what they need of it.
    without_entries: Option<Object>,
    idleness: Idleness,
    /// The archive's end, for the task that reports it.
    reported: watch::Sender<Offset>,
}

impl Archiver {
    /// An archiver of `log`, with a `url` as for [`Archive::open`](crate::Archive::open).
    ///
    /// By default its cursor is the archive's position, which no trim passes until you run
    /// `loglog archive forget`. A `cursor` of another name only delays retention.
    ///
    /// # Errors
    /// [`ArchiveError`] if the URL is wrong, or the log does not answer.
    pub async fn new(log: Client, url: &str, cursor: Option<String>) -> Result<Self, ArchiveError> {
        check_no_secret(url)?;
        let url = canonical_url(url);
        let cursor = cursor.unwrap_or_else(|| Self::cursor_for(&url));
        let archiver = Self::without_reports(log.clone(), &url, cursor.clone(), None).await?;
        if is_position(&cursor) {
            let own = PartReport::new(cursor, "of a program");
            machine::spawn(report(log, own, archiver.reported.subscribe()));
        }
        Ok(archiver)
    }

    /// As [`Archiver::new`], for a caller that reports to the leader itself. A folder's `url` must
    /// be its whole path, and it has an `owner` if each node fills its own.
    ///
    /// # Errors
    /// As [`Archiver::new`].
    #[doc(hidden)]
    pub async fn without_reports(
        log: Client,
        url: &str,
        cursor: String,
        owner: Option<Owner>,
    ) -> Result<Self, ArchiveError> {
        let position = Position::new(log.clone(), cursor, url, owner.as_ref().map(|it| it.node));
        let record = Record { cluster: log.cluster().await?, owner, url: url.to_owned() };
        let lasting =
            is_position(position.name()).then(|| Lasting::new(record, position.name().to_owned()));
        Ok(Self {
            place: Place::open(&log, url, lasting).await?,
            log,
            position,
            contents: Contents::default(),
            known: None,
            without_entries: None,
            idleness: Idleness::default(),
            reported: watch::Sender::default(),
        })
    }

    /// The name of its cursor.
    #[must_use]
    pub fn cursor(&self) -> &str {
        self.position.name()
    }

    /// The default name of the cursor, for the URL of an object store or the whole path of a folder.
    #[must_use]
    pub fn cursor_for(url: &str) -> String {
        position_name(url, None)
    }

    /// Tries whether it could list, read and write its archive, and changes nothing there.
    ///
    /// # Errors
    /// What a [round](Self::round) would meet.
    #[doc(hidden)]
    pub async fn try_store(&mut self) -> Result<(), ArchiveError> {
        let end = self.log.known_ends().await?.end;
        let listed = self.place.store.list_newest(None, end).await?;
        self.place.try_access(!listed.is_empty()).await
    }

    /// Whether its archive has no segment yet.
    ///
    /// # Errors
    /// What a [round](Self::round) would meet.
    #[doc(hidden)]
    pub async fn is_new(&mut self) -> Result<bool, ArchiveError> {
        self.list(self.log.known_ends().await?.end).await?;
        Ok(self.contents.last().is_none())
    }

    /// Notes in an archive that [is new](Self::is_new) which older segments it must take over. Do
    /// that before the first round, or its readers take them for lost.
    ///
    /// # Errors
    /// What a [round](Self::round) would meet.
    #[doc(hidden)]
    pub async fn set_origin(&mut self, origin: &Origin) -> Result<(), ArchiveError> {
        self.place.set_origin(origin).await
    }

    /// Has the next round look at the store, even if the log has not grown.
    #[doc(hidden)]
    pub const fn doubt(&mut self) {
        self.place.doubt();
    }

    /// Archives what is committed now, and returns the end of the archive. If the log has not
    /// grown, it asks the store nothing.
    ///
    /// # Errors
    /// [`ArchiveError`]. The next round continues wherever this one has stopped.
    pub async fn round(&mut self, tell: impl Fn(ArchiverEvent)) -> Result<Offset, ArchiveError> {
        let newest = timeout(LEADER_WAIT, self.log.end()).await.ok().and_then(Result::ok);
        if newest.is_some() {
            // If this fails, the step that moves the cursor says why.
            let _ = timeout(LEADER_WAIT, self.position.refresh()).await;
        }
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
                Ok(Some(end)) => {
                    self.reported.send_replace(end);
                    return Ok(end);
                }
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

    /// As [`Self::round`], but for up to 15 minutes it asks the store nothing if the log has only
    /// gained heartbeats of gateways.
    ///
    /// # Errors
    /// As [`Self::round`].
    #[doc(hidden)]
    pub async fn round_unless_idle(
        &mut self,
        tell: impl Fn(ArchiverEvent),
    ) -> Result<Offset, ArchiveError> {
        let looking = async {
            self.position.refresh().await.ok()?;
            self.idleness.archive_end(&self.log, self.log.end().await.ok()?).await
        };
        if let Ok(Some(end)) = timeout(LEADER_WAIT, looking).await
            && self.place.is_known()
        {
            return Ok(end);
        }
        let (began, ended) = (Instant::now(), self.round(tell).await);
        self.idleness.note_round(began, ended.as_ref().ok().copied());
        ended
    }

    /// Uploads at most one object. Returns the archive's end once that has reached `goal`.
    async fn step(
        &mut self,
        start: Offset,
        goal: Offset,
        tell: &impl Fn(ArchiverEvent),
    ) -> Result<Option<Offset>, ArchiveError> {
        let is_idle = self.contents.last().is_some_and(|last| last.to >= goal);
        let is_current =
            is_idle || (self.contents.last().is_some() && self.place.store.is_as_listed());
        if !is_current || !self.place.is_known() {
            self.list(goal).await?;
        }
        let last = self.contents.last();
        let archived = last.map(|last| last.to);
        // A segment is read again as a whole once it is sealed.
        let next = last.map(|last| if last.is_sealed() { last.to } else { last.base });
        let next = next.unwrap_or_default().max(start);
        // If this fails, the next step tries again.
        let _ = timeout(LEADER_WAIT, self.place.record()).await;
        if archived >= Some(goal) && self.position.at() >= Some(next) && self.place.is_described() {
            return Ok(archived);
        }
        if archived >= Some(goal) && self.log.known_ends().await?.end <= next {
            return Ok(archived);
        }
        let answer = self.log.segment_at(next).await?;
        let segment = answer.segment.ok_or_else(too_old)?;
        let header = segment.header(self.place.cluster());
        // If this log has moved the position past an object, that is of its history. It may be cold.
        if let Some(last) = last.filter(|it| !it.is_sealed() || self.position.at() != Some(it.to)) {
            self.check_history(&last, &segment).await?;
        }
        let is_new = !self.place.is_known();
        self.place.describe(answer.level, &segment).await?;
        if is_new {
            let _ = timeout(LEADER_WAIT, self.place.record()).await;
        }
        let base = segment.base_offset;
        match self.hold(base, answer.level).await {
            Err(ArchiveError::Log(error)) if !matches!(error, Error::Trimmed { .. }) => {
                tell(ArchiverEvent::NoCursor(error));
            }
            held => held?,
        }
        // In a busy log there may always be another sealed segment.
        if archived >= Some(goal) && base >= goal {
            return Ok(archived);
        }
        tell(ArchiverEvent::Left(base.max(archived.unwrap_or(base))..goal));
        let object = if segment.is_sealed {
            Some(Object { base, from: base, to: segment.end, form: Form::Sealed })
        } else {
            self.contents.next_part(base, segment.end)
        };
        if let Some(object) = object {
            self.upload(&header, object).await?;
            self.contents.insert(object);
            self.known = Some((object, header));
            if let Some(archived) = archived.filter(|archived| *archived < base) {
                tell(ArchiverEvent::Hole(archived..base));
            }
        }
        let mut failures = 0;
        for part in self.contents.take_replaced().into_iter().rev() {
            if failures < DELETE_FAILURES_MAX
                && let Err(error) = self.place.store.delete(&part).await
            {
                tell(ArchiverEvent::NotDeleted(error));
                failures += 1;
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

    /// Looks for what other archivers have added.
    async fn list(&mut self, goal: Offset) -> Result<(), ArchiveError> {
        let base = self.contents.last().map(|last| last.base);
        let listed = self.place.store.list_newest(base, goal).await?;
        self.contents.update(Offset::ZERO, listed);
        let last = self.contents.last();
        if base.is_none() || last.map(|last| last.base) < base {
            // Somebody may have emptied the archive.
            self.place.doubt();
            self.known = None;
        }
        if !self.place.is_known() {
            self.place.identify(last).await?;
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
            _ => self.header_of(*last).await?,
        };
        self.known = Some((*last, ours));
        let theirs = segment.header(self.place.cluster());
        let continues = if theirs.base_offset < last.to {
            let is_shorter = segment.is_sealed && segment.end < last.to;
            theirs == ours && !last.is_sealed() && !is_shorter
        } else {
            // After a hole there is nothing to compare.
            theirs.base_offset > last.to || theirs.previous_term == ours.term
        };
        continues.then_some(()).ok_or(ArchiveError::OtherHistory { end: last.to })
    }

    /// The header of the archive's `last` object. If that is damaged, and the nodes still have its
    /// bytes, it is uploaded again.
    async fn header_of(&mut self, last: Object) -> Result<SegmentHeader, ArchiveError> {
        let cluster = self.place.cluster();
        let damage = match self.place.store.header(&last, cluster).await {
            Err(damage @ ArchiveError::Damaged { .. }) => damage,
            header => return header,
        };
        let segment = self.log.segment_at(last.base).await.ok().and_then(|it| it.segment);
        let has_bytes = |it: &SegmentStatus| it.base_offset == last.base && it.end >= last.to;
        let segment = segment.filter(has_bytes).ok_or(damage)?;
        let (header, whole) = (segment.header(cluster), last.base..segment.end);
        let is_sealed = last.is_sealed() && segment.is_sealed;
        self.upload(&header, if is_sealed { Object::of(whole, Form::Sealed) } else { last })
            .await?;
        Ok(header)
    }

    /// Moves the cursor to `base`, once the store is known to have all before it. An error of the
    /// log only leaves the cursor where it is: an archive without one is better than none.
    async fn hold(&mut self, base: Offset, level: u32) -> Result<(), ArchiveError> {
        if level < TIMES_AND_NAMES {
            // The client would repeat the request until its time is up, and lose the cause.
            let why = format!(
                "the cluster is at level {level}, which has no cursors: run `loglog upgrade`"
            );
            return Err(Error::Refused(Refusal::new(Code::Unavailable, why)).into());
        }
        if self.position.at() != Some(base) {
            match within_wait(self.position.look_up()).await? {
                // A slow archiver sets the cursor back behind a quicker one only for a loss.
                Some(saved) if saved > base && self.reaches(base, saved).await? => {
                    self.position.note(base);
                }
                saved => {
                    self.verify(saved.unwrap_or(base)..base).await?;
                    within_wait(self.position.set(base)).await?;
                }
            }
        }
        // If this fails, the next step tries again.
        let _ = timeout(LEADER_WAIT, self.position.release_old_names()).await;
        Ok(())
    }

    /// Whether the store has objects from `base` on that end at `offset` or later.
    async fn reaches(&self, base: Offset, offset: Offset) -> Result<bool, ArchiveError> {
        Ok(self.place.store.list(base).await?.iter().any(|it| it.to >= offset))
    }

    /// Makes sure that the store has the sealed segments in `range` that the nodes have, whoever has
    /// uploaded them. One that is missing or damaged is uploaded again.
    async fn verify(&mut self, range: Range<Offset>) -> Result<(), ArchiveError> {
        let mut at = range.start.max(self.log.known_ends().await?.start);
        if at < range.end {
            self.place.confirm().await?;
        }
        while at < range.end {
            let segment = self.log.segment_at(at).await?.segment.ok_or_else(too_old)?;
            let object = Object::of(segment.base_offset..segment.end, Form::Sealed);
            if !self.has(&object).await? {
                self.upload(&segment.header(self.place.cluster()), object).await?;
                self.place.confirm().await?;
                if !self.has(&object).await? {
                    let object = format!("{}/{}", self.place.store.url, object.name());
                    let why = "the store does not return what was uploaded".to_owned();
                    return Err(ArchiveError::Store { action: "read back", object, why });
                }
            }
            at = segment.end;
        }
        Ok(())
    }

    /// Reads a sealed segment back, or only its last byte if it is known to have no user's entry.
    async fn has(&self, object: &Object) -> Result<bool, ArchiveError> {
        let store = &self.place.store;
        let read = if self.without_entries == Some(*object) {
            store.read(object, object.size() - 1..object.size()).await.map(drop)
        } else {
            store.verify(object, self.place.cluster()).await
        };
        match read {
            Ok(()) => Ok(true),
            Err(ArchiveError::Gone { .. } | ArchiveError::Damaged { .. }) => Ok(false),
            // A rule of the bucket has moved it, and would move a second upload, too.
            Err(ArchiveError::Cold { .. }) => Ok(true),
            Err(error) => Err(error),
        }
    }

    async fn upload(&mut self, header: &SegmentHeader, object: Object) -> Result<(), ArchiveError> {
        let bytes = self.fetch(header, &object).await?;
        let is_spared =
            object.is_sealed() && !has_users_entry_or_history(object.from, &bytes.slice(HEADER..));
        self.place.store.put(&object, bytes).await?;
        self.without_entries = is_spared.then_some(object);
        Ok(())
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

/// Gives a request to the leader [`LEADER_WAIT`].
async fn within_wait<T>(request: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
    let late = Error::TimedOut { after: LEADER_WAIT, last: None };
    timeout(LEADER_WAIT, request).await.unwrap_or(Err(late))
}

/// Tells the leader that an archiver runs, until that is dropped.
async fn report(log: Client, own: PartReport, mut end: watch::Receiver<Offset>) {
    let latest = end.clone();
    let with_end = || {
        let mut report = own.clone();
        report.offset = *latest.borrow();
        std::future::ready(report)
    };
    tokio::select! {
        biased;
        _ = end.wait_for(|_| false) => {}
        never = log.keep_reporting(with_end) => match never {},
    }
    log.report_stop(own).await;
}
