//! The archive from which a new one gets what its log's nodes no longer have.
//!
//! The object `origin.json` names that archive. Readers get from there what the new one still
//! lacks, so all is served at once, until the [takeover](crate::takeover) has ended.
//!
//! Source: docs/reference/format.md#archives.

use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use loglog_platform::clock::unix_ms;
use loglog_proto::limits::POSITION_MAX;
use loglog_proto::{ClusterId, Offset};
use serde::{Deserialize, Serialize};

use crate::archive::Archive;
use crate::contents::Contents;
use crate::error::ArchiveError;
use crate::notes::Note;
use crate::object::Object;
use crate::store::{Store, from_hex, to_hex};

/// So many restores may follow each other before one has taken over its segments. A longer chain is
/// a circle.
const DEPTH_MAX: usize = 8;
pub(crate) const DAY: Duration = Duration::from_secs(24 * 3600);

/// A restore by 0.3.0 has noted the URL as it was given. Stores never took credentials from it.
fn url_without_secret<'de, D: serde::Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    Ok(loglog_proto::urls::without_secret(&String::deserialize(from)?).into())
}

/// Segments of another archive that a log needs, and its nodes do not have.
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
    /// Where the nodes' log began when it got its new archive.
    pub to: Offset,
    /// Where it ended then. An object that has expired for a later point may lack what it needs.
    pub point: Offset,
}

/// The offsets of `range` that lie in none of the `covered` ones, in order.
#[must_use]
pub fn gaps_in(
    range: Range<Offset>,
    covered: impl IntoIterator<Item = Range<Offset>>,
) -> Vec<Range<Offset>> {
    let mut covered: Vec<_> = covered.into_iter().filter(|it| !it.is_empty()).collect();
    covered.sort_unstable_by_key(|it| it.start);
    let (mut gaps, mut at) = (Vec::new(), range.start);
    for next in covered {
        gaps.push(at..next.start.min(range.end));
        at = at.max(next.end);
    }
    gaps.push(at..range.end);
    gaps.retain(|it| !it.is_empty());
    gaps
}

/// The origin of an archive, as the last listings have found it.
#[derive(Debug)]
pub(crate) struct Inheritance {
    /// How many archives lie before this one in a chain. `None` if the origin is ignored.
    depth: Option<usize>,
    known: Mutex<Option<Inherited>>,
}

#[derive(Debug)]
struct Inherited {
    origin: Archive,
    /// The objects that begin in these ranges lie there.
    ranges: Vec<Range<Offset>>,
}

impl Inheritance {
    pub(crate) const fn at_depth(depth: Option<usize>) -> Self {
        Self { depth, known: Mutex::new(None) }
    }

    fn known(&self) -> MutexGuard<'_, Option<Inherited>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The origin, if the object must be read there.
    pub(crate) fn owner_of(&self, object: &Object) -> Option<Archive> {
        let known = self.known();
        let has_it = |it: &&Inherited| it.ranges.iter().any(|it| it.contains(&object.base));
        known.as_ref().filter(has_it).map(|it| it.origin.clone())
    }

    /// As [`Store::list`], with the origin's objects where the store has none.
    pub(crate) async fn list(
        &self,
        store: &Store,
        base: Offset,
    ) -> Result<Vec<Object>, ArchiveError> {
        let mut has_relisted = false;
        loop {
            let mut objects = store.list(base).await?;
            // An archive that has just begun may have nothing but its origin.
            let Some(depth) = self.depth.filter(|_| base == Offset::ZERO || !objects.is_empty())
            else {
                return Ok(objects);
            };
            let own = |objects: &[Object]| objects.iter().map(Object::range).collect::<Vec<_>>();
            let (end, mut inherited) = (objects.iter().map(|it| it.to).max(), None);
            if end.is_none_or(|end| !gaps_in(base..end, own(&objects)).is_empty()) {
                match store.origin().await? {
                    Some(origin) => {
                        let ranges = gaps_in(origin.from.max(base)..origin.to, own(&objects));
                        if !ranges.is_empty() {
                            let archive = origin.open_at_depth(depth).await?;
                            for range in &ranges {
                                objects.extend(origin.objects_in(&archive.contents(), range));
                            }
                            inherited = Some(Inherited { origin: archive, ranges });
                        }
                    }
                    // The last copies may have come after the listing.
                    None if !has_relisted && self.known().is_some() => {
                        has_relisted = true;
                        continue;
                    }
                    None => {}
                }
            }
            self.note(base, inherited);
            return Ok(objects);
        }
    }

    /// Takes what a listing from `base` on has found.
    fn note(&self, base: Offset, found: Option<Inherited>) {
        let known = &mut *self.known();
        if let Some(Inherited { ranges, .. }) = known {
            *ranges = ranges.iter().map(|it| it.start..it.end.min(base)).collect();
            ranges.retain(|it| !it.is_empty());
        }
        if let Some(mut found) = found {
            found.ranges.extend(known.take().into_iter().flat_map(|it| it.ranges));
            *known = Some(found);
        }
        known.take_if(|it| it.ranges.is_empty());
    }
}

impl Origin {
    /// A drill that was abandoned keeps the old bucket from shrinking no longer than this.
    pub const PINNED_FOR: Duration = DAY.saturating_mul(30);

    /// The origin of the archive at `url`, if it still has one.
    ///
    /// # Errors
    /// [`ArchiveError`] if its store cannot be read, or shows no archive.
    pub async fn of(url: &str) -> Result<Option<Self>, ArchiveError> {
        let store = Store::open(url)?;
        let origin = store.origin().await?;
        // In a place that looks empty, the origin is missing, too.
        if origin.is_none() && store.description().await?.is_none() {
            return Err(ArchiveError::Empty { url: url.to_owned() });
        }
        Ok(origin)
    }

    /// Opens that archive.
    ///
    /// # Errors
    /// [`ArchiveError::Origin`].
    pub async fn open(&self) -> Result<Archive, ArchiveError> {
        self.open_at_depth(0).await
    }

    async fn open_at_depth(&self, depth: usize) -> Result<Archive, ArchiveError> {
        let why = if depth < DEPTH_MAX {
            match Archive::open_at_depth(&self.url, Some(depth + 1)).await {
                Ok(archive) if archive.description().cluster == self.cluster => return Ok(archive),
                Ok(_) => "it now has another log".to_owned(),
                Err(error @ ArchiveError::Origin { .. }) => return Err(error),
                Err(ArchiveError::Empty { .. }) => "it is empty".to_owned(),
                Err(error) => error.cause(),
            }
        } else {
            "the origins form a circle".to_owned()
        };
        Err(ArchiveError::Origin { url: self.url.clone(), why })
    }

    /// The objects of the origin's `contents` for the segments in `wanted`. No two overlap, unless
    /// they are of one segment.
    pub(crate) fn objects_in(&self, contents: &Contents, wanted: &Range<Offset>) -> Vec<Object> {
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

    /// Keeps the origin's expiry away from these segments, on behalf of the log `holder`. Whoever
    /// lists the origin afterwards sees all that has expired before.
    ///
    /// # Errors
    /// [`ArchiveError`] if the origin cannot be written.
    pub async fn pin(&self, holder: ClusterId) -> Result<(), ArchiveError> {
        self.pin_for(holder, Self::PINNED_FOR).await
    }

    /// As [`Origin::pin`], for this `time`.
    ///
    /// # Errors
    /// As [`Origin::pin`].
    pub async fn pin_for(&self, holder: ClusterId, time: Duration) -> Result<(), ArchiveError> {
        if self.from >= self.to {
            return Ok(());
        }
        Store::open(&self.url)?.pin(holder, self.from..self.to, time).await
    }

    /// Pins, unless `holder` has done so within a day.
    pub(crate) async fn renew_pin(&self, holder: ClusterId) -> Result<(), ArchiveError> {
        let until = |note| match note {
            Note::Pin { holder: by, until, .. } if by == holder => Some(until),
            _ => None,
        };
        let newest = Store::open(&self.url)?.notes().await?.into_iter().filter_map(until).max();
        let fresh = Duration::from_millis(unix_ms()) + Self::PINNED_FOR - DAY;
        if newest <= Some(fresh) { self.pin(holder).await } else { Ok(()) }
    }

    /// Removes the pins of `holder`.
    ///
    /// # Errors
    /// As [`Origin::pin`].
    pub async fn unpin(&self, holder: ClusterId) -> Result<(), ArchiveError> {
        Store::open(&self.url)?.unpin(holder).await
    }

    /// Whether a backup or a restored log other than `own` has a pin in that archive.
    ///
    /// # Errors
    /// [`ArchiveError`] if it cannot be listed.
    pub async fn has_other_pin(&self, own: ClusterId) -> Result<bool, ArchiveError> {
        let now = Duration::from_millis(unix_ms());
        let counts = |it: &Note| matches!(it, Note::Pin { holder, until, .. } if *holder != own && now < *until);
        Ok(Store::open(&self.url)?.notes().await?.iter().any(counts))
    }

    /// Lets the archive at `url` go on without what it has not copied from its origin.
    ///
    /// # Errors
    /// [`ArchiveError`] if that archive cannot be written.
    pub async fn give_up(url: &str) -> Result<(), ArchiveError> {
        Store::open(url)?.delete_origin().await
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

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn an_offset_lies_in_a_gap_exactly_if_nothing_covers_it(
            range in (0..40u64, 0..40u64),
            covered in vec((0..40u64, 0..40u64), 0..6),
        ) {
            let of = |(start, end)| Offset::new(start)..Offset::new(end);
            let (range, covered) = (of(range), Vec::from_iter(covered.into_iter().map(of)));
            let gaps = gaps_in(range.clone(), covered.clone());
            for at in (0..40).map(Offset::new) {
                let is_gap = range.contains(&at) && !covered.iter().any(|it| it.contains(&at));
                prop_assert_eq!(gaps.iter().filter(|it| it.contains(&at)).count(), usize::from(is_gap));
            }
        }
    }
}
