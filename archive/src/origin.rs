//! What a restored log's archive takes over from the archive that the log was restored from.
//!
//! The object `origin.json` names that archive. Readers get from there what this one still lacks,
//! so records are served at once. Its segments are copied from the newest to the oldest, so that
//! this archive never has a hole. Then `origin.json` goes.
//!
//! Source: docs/reference/format.md#archives.

use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use loglog_platform::clock::unix_ms;
use loglog_proto::header::SegmentHeader;
use loglog_proto::limits::POSITION_MAX;
use loglog_proto::{ClusterId, Offset};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::archive::Archive;
use crate::contents::Contents;
use crate::error::ArchiveError;
use crate::notes::Note;
use crate::object::Object;
use crate::store::{Store, from_hex, to_hex};
use crate::thin;

/// So many restores may follow each other before one has taken over its segments. A longer chain is
/// a circle.
const DEPTH_MAX: usize = 8;
/// A drill that was abandoned keeps the old bucket from shrinking no longer than this.
const PINNED_FOR: Duration = DAY.saturating_mul(30);
const DAY: Duration = Duration::from_secs(24 * 3600);

/// A restore by 0.3.0 has noted the URL as it was given. Stores never took credentials from it.
fn url_without_secret<'de, D: serde::Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    Ok(loglog_proto::urls::without_secret(&String::deserialize(from)?).into())
}

/// Segments of another archive that a log needs, and its nodes never had.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// That archive.
    #[serde(deserialize_with = "url_without_secret")]
    pub url: String,
    /// The id of its log.
    #[serde(serialize_with = "to_hex", deserialize_with = "from_hex")]
    pub cluster: ClusterId,
    /// The base of the first segment.
    pub from: Offset,
    /// Where the restored log begins.
    pub to: Offset,
    /// Where the restore has ended. An object that has expired for a later point may lack what the
    /// restored log needs.
    pub point: Offset,
}

/// The origin of an archive, as the last listings have found it.
#[derive(Debug)]
pub(crate) struct Inheritance {
    /// How many archives lie before this one in a chain.
    depth: usize,
    /// The origin has the objects before this offset.
    known: Mutex<Option<(Archive, Offset)>>,
}

impl Inheritance {
    pub(crate) const fn at_depth(depth: usize) -> Self {
        Self { depth, known: Mutex::new(None) }
    }

    fn known(&self) -> MutexGuard<'_, Option<(Archive, Offset)>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The origin, if the object must be read there.
    pub(crate) fn owner_of(&self, object: &Object) -> Option<Archive> {
        self.known().as_ref().filter(|(_, end)| object.base < *end).map(|(it, _)| it.clone())
    }

    /// As [`Store::list`], with the origin's objects before the store's own.
    pub(crate) async fn list(
        &self,
        store: &Store,
        base: Offset,
    ) -> Result<Vec<Object>, ArchiveError> {
        loop {
            let mut objects = store.list(base).await?;
            let Some(first) = objects.iter().map(|it| it.base).min() else { return Ok(objects) };
            if first <= base {
                self.known().iter_mut().for_each(|(_, end)| *end = first.min(*end));
                return Ok(objects);
            }
            let Some(origin) = store.origin().await? else {
                // The last copies may have come after the listing.
                if self.known().take().is_some() {
                    continue;
                }
                return Ok(objects);
            };
            let wanted = origin.from.max(base)..origin.to.min(first);
            if !wanted.is_empty() {
                let archive = self.open(store, &origin).await?;
                objects.extend(origin.objects_in(&archive.contents(), &wanted));
                *self.known() = Some((archive, wanted.end));
            }
            return Ok(objects);
        }
    }

    async fn open(&self, store: &Store, origin: &Origin) -> Result<Archive, ArchiveError> {
        let Origin { url, cluster, from, to, .. } = origin;
        let why = match self.depth < DEPTH_MAX {
            true => match Archive::open_at_depth(url, self.depth + 1).await {
                Ok(archive) if archive.description().cluster == *cluster => return Ok(archive),
                Ok(_) => format!("{url} now has another log"),
                Err(error) if error.is_retryable() => return Err(error),
                Err(error) => error.to_string(),
            },
            false => "the origins form a circle".to_owned(),
        };
        let why = format!(
            "it still needs the offsets {from} to {to} from {url}, but {why}. If they are lost, \
             delete its object origin.json"
        );
        Err(ArchiveError::Unusable { url: store.url.clone(), why })
    }
}

impl Origin {
    /// The origin of the archive at `url`, if it still has one.
    ///
    /// # Errors
    /// [`ArchiveError`] if its store cannot be read.
    pub async fn of(url: &str) -> Result<Option<Self>, ArchiveError> {
        Store::open(url)?.origin().await
    }

    /// The objects of the origin's `contents` for the segments in `wanted`. No two overlap, unless
    /// they are of one segment.
    fn objects_in(&self, contents: &Contents, wanted: &Range<Offset>) -> Vec<Object> {
        let (mut found, mut end) = (Vec::new(), wanted.start);
        let has_enough = |it: &&Object| it.statement().is_none_or(|it| it.point <= self.point);
        let objects = contents.objects().iter().filter(|it| wanted.contains(&it.base));
        let mut gone = contents.gone().iter().filter(has_enough).peekable();
        for object in objects.filter(has_enough).map(Some).chain([None]) {
            let next = object.map_or(wanted.end, |it| it.from);
            while let Some(marker) = gone.peek().filter(|it| it.from < next) {
                let range = marker.from.max(end)..marker.to.min(next);
                end = end.max(range.end);
                found.extend((!range.is_empty()).then(|| Object::of(range, marker.form)));
                if marker.to > next {
                    break;
                }
                gone.next();
            }
            found.extend(object);
            end = end.max(object.map_or(end, |it| it.to));
        }
        found
    }

    /// Keeps the origin's expiry away from these segments for 30 days, on behalf of the restored log
    /// `holder`. Whoever lists the origin afterwards sees all that has expired before.
    ///
    /// # Errors
    /// [`ArchiveError`] if the origin cannot be written.
    pub async fn pin(&self, holder: ClusterId) -> Result<(), ArchiveError> {
        Store::open(&self.url)?.pin(holder, self.from..self.to, PINNED_FOR).await
    }

    /// Pins again if the newest pin of `holder` is a day old.
    async fn renew_pin(&self, holder: ClusterId) -> Result<(), ArchiveError> {
        let until = |note| match note {
            Note::Pin { holder: by, until, .. } if by == holder => Some(until),
            _ => None,
        };
        let newest = Store::open(&self.url)?.notes().await?.into_iter().filter_map(until).max();
        let fresh = Duration::from_millis(unix_ms()) + PINNED_FOR - DAY;
        if newest.is_some_and(|until| until <= fresh) { self.pin(holder).await } else { Ok(()) }
    }

    /// Removes the pins of `holder`.
    ///
    /// # Errors
    /// As [`Origin::pin`].
    pub async fn unpin(&self, holder: ClusterId) -> Result<(), ArchiveError> {
        Store::open(&self.url)?.unpin(holder).await
    }

    /// Copies all that the archive at `url` still needs of it. Several programs may do so at once.
    ///
    /// # Errors
    /// [`ArchiveError`], also if the origin lacks a segment: once older ones are copied, readers no
    /// longer look for it there. The next call continues where this one has stopped.
    pub async fn take_over(&self, url: &str) -> Result<(), ArchiveError> {
        let archive = Archive::open(url).await?;
        let (cluster, mut start) = (archive.description().cluster, self.to);
        let (all, mut pinned) = (archive.contents().all(), Instant::now());
        // The credentials may only allow reading, and the restore has said so then.
        let _ = self.renew_pin(cluster).await;
        for segment in all.chunk_by(|a, b| a.base == b.base).rev().filter(|it| it[0].base < self.to)
        {
            let (base, to) =
                (segment[0].base, segment.iter().fold(Offset::ZERO, |end, it| end.max(it.to)));
            if to < start {
                return Err(ArchiveError::Hole { from: to, to: start });
            }
            start = base;
            if archive.is_inherited(&segment[0]) {
                copy(&archive, base..to, segment[0]).await?;
            }
            if pinned.elapsed() >= DAY {
                (_, pinned) = (self.renew_pin(cluster).await, Instant::now());
            }
        }
        if self.from < start {
            return Err(ArchiveError::Hole { from: self.from, to: start });
        }
        match self.unpin(cluster).await {
            Err(error) if error.is_retryable() => Err(error),
            // A pin that stays ends by itself.
            _ => archive.store.delete_origin().await,
        }
    }
}

#[doc(hidden)]
impl Archive {
    /// Keeps expiry away from all objects for a day, while a restore loads them.
    ///
    /// # Errors
    /// [`ArchiveError`] if the store cannot be written.
    pub async fn pin(&self, holder: ClusterId) -> Result<(), ArchiveError> {
        self.store.pin(holder, Offset::ZERO..Offset::new(POSITION_MAX), DAY).await
    }

    /// Removes the pins of `holder`.
    ///
    /// # Errors
    /// As [`Archive::pin`].
    pub async fn unpin(&self, holder: ClusterId) -> Result<(), ArchiveError> {
        self.store.unpin(holder).await
    }
}

/// Puts what the origin has of `range` into the store of `archive`. `first` is one of its objects.
async fn copy(archive: &Archive, range: Range<Offset>, first: Object) -> Result<(), ArchiveError> {
    let Some(source) = archive.contents().holding(range.start) else {
        let lacks = ArchiveError::Hole { from: range.start, to: first.from };
        return if first.is_gone() {
            archive.store.put(&first, Bytes::new()).await
        } else {
            Err(lacks)
        };
    };
    let cluster = archive.description().cluster;
    let header = SegmentHeader { cluster, ..archive.header(&source).await? };
    let (object, bytes) = match source.statement() {
        Some(statement) => {
            thin::encode(&header, range.end, statement, &archive.stretches(&source).await?)
        }
        None => {
            let (mut scan, mut bytes) =
                (archive.scan(range.clone()).await?, header.encode().to_vec());
            while let Some(entries) = scan.next().await? {
                bytes.extend_from_slice(&entries);
            }
            (Object::of(range, source.form), bytes.into())
        }
    };
    archive.store.put(&object, bytes).await
}
