//! Reads an archive, also while archivers replace its parts.

use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use loglog_proto::header::SegmentHeader;
use loglog_proto::{Length, Offset};

use crate::contents::Contents;
use crate::error::ArchiveError;
use crate::object::Object;
use crate::origin::{Inheritance, gaps_in};
use crate::store::{Description, Store};
use crate::thin::{Table, Tables};

/// A listing may miss both a part and the object that replaces it. So bytes count as missing only
/// after so many listings.
const LISTINGS: usize = 3;
/// How often the object with some bytes may be replaced between a listing and the read.
const REPLACEMENTS_MAX: usize = 16;

/// An archive to read from. Clones are cheap.
#[derive(Clone, Debug)]
pub struct Archive {
    pub(crate) store: Arc<Store>,
    description: Description,
    contents: Arc<Mutex<Contents>>,
    inheritance: Arc<Inheritance>,
    tables: Arc<Tables>,
}

impl Archive {
    /// Opens the archive in a folder, or at `s3://`, `gs://` or `az://` and `BUCKET/PREFIX`.
    /// Credentials come from the variables `AWS_*`, `GOOGLE_*` or `AZURE_*`.
    ///
    /// # Errors
    /// [`ArchiveError::Empty`] if there is none, or why it cannot be read.
    pub async fn open(url: &str) -> Result<Self, ArchiveError> {
        Self::open_at_depth(url, Some(0)).await
    }

    /// As [`Archive::open`], but with only the objects that lie at `url` itself.
    ///
    /// # Errors
    /// As [`Archive::open`].
    #[doc(hidden)]
    pub async fn open_without_origin(url: &str) -> Result<Self, ArchiveError> {
        Self::open_at_depth(url, None).await
    }

    /// Not `async`, or each crate that opens an archive would compile the listing again.
    pub(crate) fn open_at_depth(
        url: &str,
        depth: Option<usize>,
    ) -> BoxFuture<'_, Result<Self, ArchiveError>> {
        Box::pin(Self::list_and_describe(url, Inheritance::at_depth(depth).into()))
    }

    async fn list_and_describe(
        url: &str,
        inheritance: Arc<Inheritance>,
    ) -> Result<Self, ArchiveError> {
        let store = Arc::new(Store::open(url)?);
        let mut contents = Contents::default();
        for _ in 0..LISTINGS {
            contents.update(Offset::ZERO, inheritance.list(&store, Offset::ZERO).await?);
            if contents.last().is_some() && contents.holes().is_empty() {
                break;
            }
        }
        let url = url.to_owned();
        if contents.last().is_none() {
            return Err(ArchiveError::Empty { url });
        }
        // Read last, so that its level covers all that is listed.
        let why = "it has segments and no archive.json: see docs/reference/format.md".to_owned();
        let description = store.description().await?.ok_or(ArchiveError::Unusable { url, why })?;
        let contents = Arc::new(Mutex::new(contents));
        Ok(Self { store, description, contents, inheritance, tables: Arc::default() })
    }

    /// Which log it holds.
    #[must_use]
    pub const fn description(&self) -> Description {
        self.description
    }

    /// The offsets from its first byte to its last, as last seen. Some of them may have expired.
    #[must_use]
    pub fn range(&self) -> Range<Offset> {
        let contents = self.contents();
        let first = contents.objects().first().map(|it| it.from);
        let first = first.into_iter().chain(contents.gone().first().map(|it| it.from)).min();
        first.zip(contents.last()).map(|(first, last)| first..last.to).unwrap_or_default()
    }

    /// No byte has expired from this offset on. A restored log begins here or later.
    #[must_use]
    pub fn unexpired_start(&self) -> Offset {
        let start = self.range().start;
        self.contents().expired().map(|it| it.to).fold(start, Offset::max)
    }

    /// The earliest offset at which a restore may end. It is 0 if nothing has expired.
    #[must_use]
    pub fn earliest_point(&self) -> Offset {
        let points = |it: &Object| Some(it.statement()?.point);
        self.contents().expired().filter_map(points).max().unwrap_or_default()
    }

    /// Where a reader of entries begins: expiry has taken no user's entry from there on.
    pub(crate) fn entries_start(&self) -> Offset {
        let (start, contents) = (self.range().start, self.contents());
        let taken =
            contents.expired().filter(|it| it.statement().is_some_and(|it| it.takes_entries));
        let start = taken.map(|it| it.to).fold(start, Offset::max);
        contents.next_whole(start).filter(|_| contents.expired().next().is_some()).unwrap_or(start)
    }

    /// The offsets of each segment, up to its first missing byte. Expired segments are left out.
    #[must_use]
    pub fn segments(&self) -> Vec<Range<Offset>> {
        self.contents().segments()
    }

    /// The offsets that it has or has let go, with a hole between any two ranges.
    #[doc(hidden)]
    #[must_use]
    pub fn ranges(&self) -> Vec<Range<Offset>> {
        self.contents().ranges()
    }

    /// The offsets that are missing.
    #[must_use]
    pub fn holes(&self) -> Vec<Range<Offset>> {
        self.contents().holes()
    }

    pub(crate) fn contents(&self) -> MutexGuard<'_, Contents> {
        self.contents.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn is_inherited(&self, object: &Object) -> bool {
        self.inheritance.owner_of(object).is_some()
    }

    /// The archive in whose store an object lies: this one, or an [origin](crate::origin).
    pub(crate) fn owner_of(&self, object: &Object) -> Self {
        self.inheritance.owner_of(object).map_or_else(|| self.clone(), |it| it.owner_of(object))
    }

    pub(crate) async fn header(&self, object: &Object) -> Result<SegmentHeader, ArchiveError> {
        let owner = self.owner_of(object);
        owner.store.header(object, owner.description.cluster).await
    }

    pub(crate) fn damaged(&self, object: &Object, what: impl ToString) -> ArchiveError {
        self.owner_of(object).store.damaged(object, what)
    }

    /// Lists the segment around `offset` again, and those after it.
    pub(crate) async fn refresh(&self, offset: Offset) -> Result<(), ArchiveError> {
        let base = self.contents().around(offset).first().map(|it| it.base).unwrap_or_default();
        self.note_listing(base, self.listing(base).await?);
        Ok(())
    }

    /// The objects from `base` on. A listing shows a loss only if it is of the right place, and
    /// not of a bare mount point or another bucket.
    async fn listing(&self, base: Offset) -> Result<Vec<Object>, ArchiveError> {
        let objects = self.inheritance.list(&self.store, base).await?;
        let known = self.contents().start().unwrap_or_default().max(base);
        let end = objects.iter().map(|it| it.to).max().unwrap_or_default();
        if !gaps_in(known..end, objects.iter().map(Object::range)).is_empty() {
            let (url, expected) = (self.store.url.clone(), self.description.cluster);
            match self.store.description().await?.map(|it| it.cluster) {
                None => return Err(ArchiveError::Empty { url }),
                Some(found) if found != expected => {
                    return Err(ArchiveError::OtherCluster { url, expected, found });
                }
                Some(_) => {}
            }
        }
        Ok(objects)
    }

    fn note_listing(&self, base: Offset, listed: Vec<Object>) {
        let mut contents = self.contents();
        // The end never sinks, whichever listing comes last.
        if listed.iter().map(|it| it.to).max() >= contents.last().map(|last| last.to) {
            contents.update(base, listed);
        }
    }

    /// The offsets that the store has now, from the segment around `from` on.
    pub(crate) async fn list(&self, from: Offset) -> Result<Vec<Range<Offset>>, ArchiveError> {
        let mut base = self.contents().around(from).first().map(|it| it.base).unwrap_or_default();
        let mut found = Contents::default();
        for _ in 0..LISTINGS {
            found.update(Offset::ZERO, self.listing(base).await?);
            match found.last() {
                Some(_) if found.holes().is_empty() => break,
                Some(_) => {}
                None => base = Offset::ZERO,
            }
        }
        if found.last().is_none() {
            return Err(ArchiveError::Empty { url: self.store.url.clone() });
        }
        self.note_listing(base, found.all());
        Ok(found.ranges())
    }

    /// At most `limit` bytes of the log, from one object. They are not checked.
    pub(crate) async fn read(
        &self,
        offset: Offset,
        limit: Length,
    ) -> Result<(Object, Bytes), ArchiveError> {
        let read = |object: Object| async move {
            let found = match object.statement() {
                None => Some((object.position(offset), object.to)),
                Some(_) => self.table(&object).await?.find(offset),
            };
            let (position, end) = found.ok_or_else(|| self.expired(offset))?;
            let at = position..position + limit.min(end - offset).get();
            Ok((object, self.owner_of(&object).store.read(&object, at).await?))
        };
        self.with_object(offset, read).await
    }

    /// The table of a thin object.
    pub(crate) async fn table(&self, object: &Object) -> Result<Arc<Table>, ArchiveError> {
        self.tables.get(&self.owner_of(object).store, object).await
    }

    /// How far one [read](Self::read) at `offset` can reach, if that is known without a request.
    pub(crate) fn reach_of_read(&self, offset: Offset) -> Option<Offset> {
        let object = self.contents().holding(offset)?;
        match object.statement() {
            None => Some(object.to),
            Some(_) => Some(self.tables.known(&object)?.find(offset)?.1),
        }
    }

    /// Fails for a thin object, which has no whole entries at `offset`.
    pub(crate) fn require_whole(
        &self,
        object: &Object,
        offset: Offset,
    ) -> Result<(), ArchiveError> {
        object.statement().map_or(Ok(()), |_| Err(self.expired(offset)))
    }

    fn expired(&self, offset: Offset) -> ArchiveError {
        let next = self.contents().next_whole(offset).unwrap_or(offset);
        ArchiveError::Expired { offset, next }
    }

    /// Runs `read` on the object that holds the byte at `offset`.
    pub(crate) async fn with_object<T, F: Future<Output = Result<T, ArchiveError>>>(
        &self,
        offset: Offset,
        read: impl Fn(Object) -> F,
    ) -> Result<T, ArchiveError> {
        let (mut listings, mut replacements) = (0, 0);
        loop {
            let holding = self.contents().holding(offset);
            let is_gone = || self.contents().gone().iter().any(|it| it.range().contains(&offset));
            match holding {
                Some(object) => match read(object).await {
                    Err(ArchiveError::Gone { .. }) if replacements < REPLACEMENTS_MAX => {
                        replacements += 1;
                    }
                    // The takeover may have ended since the listing, and the origin may be gone.
                    Err(error) if self.is_inherited(&object) => {
                        if self.refresh(offset).await.is_err() || self.is_inherited(&object) {
                            return Err(error);
                        }
                    }
                    done => return done,
                },
                None if is_gone() => return Err(self.expired(offset)),
                None if listings < LISTINGS => listings += 1,
                None => {
                    let contents = self.contents();
                    let next = contents.all().iter().map(|it| it.from).find(|it| *it > offset);
                    return Err(ArchiveError::Hole { from: offset, to: next.unwrap_or(offset) });
                }
            }
            self.refresh(offset).await?;
        }
    }
}
