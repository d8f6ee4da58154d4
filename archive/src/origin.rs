//! What a restored log's archive takes over from the archive that the log was restored from.
//!
//! The object `origin.json` names that archive. Readers get from there what this one still lacks,
//! so records are served at once. Its segments are copied from the newest to the oldest, so that
//! this archive never has a hole. Then `origin.json` goes.
//!
//! Source: docs/reference/format.md#archives.

use std::sync::{Mutex, MutexGuard, PoisonError};

use loglog_proto::header::SegmentHeader;
use loglog_proto::{ClusterId, Offset};
use serde::{Deserialize, Serialize};

use crate::archive::Archive;
use crate::contents::Object;
use crate::error::ArchiveError;
use crate::store::{Store, from_hex, to_hex};

/// So many restores may follow each other before one has taken over its segments. A longer chain is
/// a circle.
const DEPTH_MAX: usize = 8;

/// Segments of another archive that a log needs, and its nodes never had.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// That archive.
    pub url: String,
    /// The id of its log.
    #[serde(serialize_with = "to_hex", deserialize_with = "from_hex")]
    pub cluster: ClusterId,
    /// The base of the first segment.
    pub from: Offset,
    /// Where the restored log begins.
    pub to: Offset,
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
                let contents = archive.contents().clone();
                objects.extend(contents.objects().iter().filter(|it| wanted.contains(&it.base)));
                *self.known() = Some((archive, wanted.end));
            }
            return Ok(objects);
        }
    }

    async fn open(&self, store: &Store, origin: &Origin) -> Result<Archive, ArchiveError> {
        let Origin { url, cluster, from, to } = origin;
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

    /// Copies all that the archive at `url` still needs of it. Several programs may do so at once.
    ///
    /// # Errors
    /// [`ArchiveError`], also if the origin lacks a segment: once older ones are copied, readers no
    /// longer look for it there. The next call continues where this one has stopped.
    pub async fn take_over(&self, url: &str) -> Result<(), ArchiveError> {
        let archive = Archive::open(url).await?;
        let (store, mut start) = (&archive.store, self.to);
        for segment in archive.segments().into_iter().rev().filter(|it| it.start < self.to) {
            let (base, to) = (segment.start, segment.end);
            if to < start {
                return Err(ArchiveError::Hole { from: to, to: start });
            }
            start = base;
            let last = archive.contents().holding(base);
            let Some(last) = last.filter(|it| archive.is_inherited(it)) else { continue };
            let mut scan = archive.scan(segment).await?;
            let cluster = archive.description().cluster;
            let mut bytes = SegmentHeader { cluster, ..scan.scanned().header }.encode().to_vec();
            while let Some(entries) = scan.next().await? {
                bytes.extend_from_slice(&entries);
            }
            store.put(&Object { base, from: base, to, ..last }, bytes.into()).await?;
        }
        if self.from < start {
            return Err(ArchiveError::Hole { from: self.from, to: start });
        }
        store.delete_origin().await
    }
}
