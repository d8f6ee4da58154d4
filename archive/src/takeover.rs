//! Copies into an archive what it needs of its [origin](crate::origin).
//!
//! Segments are copied from the newest to the oldest, and each copy is read back. Several programs
//! may do so at once. In the end `former-origin.json` takes the place of `origin.json`.
//!
//! Source: docs/internals/last-copy.md.

use std::collections::HashSet;
use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use loglog_proto::Offset;
use loglog_proto::header::SegmentHeader;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout};

use crate::archive::Archive;
use crate::error::ArchiveError;
use crate::expiry::had_no_users_entry;
use crate::object::{Form, Object, Statement};
use crate::origin::{DAY, Origin, gaps_in};
use crate::store::{Store, encode};
use crate::thin;

const FORMER_ORIGIN: &str = "former-origin.json";
/// So many ranges fit into that object.
const LACKS_MAX: usize = 1000;
/// A pin that stays ends by itself, so nothing waits long for its removal.
const UNPIN_WAIT: Duration = Duration::from_secs(5);

/// What a takeover leaves when it has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerOrigin {
    /// What `origin.json` has said.
    #[serde(flatten)]
    pub origin: Origin,
    /// The offsets that were not copied, since the origin lacks them or nothing needs them.
    pub lacks: Vec<Range<Offset>>,
}

impl FormerOrigin {
    /// That of the archive at `url`, if a takeover has ended there.
    ///
    /// # Errors
    /// [`ArchiveError`] if its store cannot be read.
    pub async fn of(url: &str) -> Result<Option<Self>, ArchiveError> {
        Store::open(url)?.json(FORMER_ORIGIN).await
    }
}

/// Offsets of the origin that could not be copied.
#[derive(Clone, Debug)]
pub struct Gap {
    /// They are those of whole segments.
    pub range: Range<Offset>,
    /// Why the origin's object cannot be read. `None` if it has none.
    pub unreadable: Option<ArchiveError>,
    /// False only if the log proves that no user's entry lay there.
    pub may_have_entries: bool,
}

/// One program's takeover. It trusts only the copies that it has read back itself.
#[derive(Debug)]
pub struct Takeover {
    origin: Origin,
    url: String,
    checked: HashSet<Object>,
    pinned_at: Option<Instant>,
}

impl Takeover {
    /// For the archive at `url`.
    #[must_use]
    pub fn new(origin: Origin, url: &str) -> Self {
        Self { origin, url: url.to_owned(), checked: HashSet::new(), pinned_at: None }
    }

    /// What it takes over.
    #[must_use]
    pub const fn origin(&self) -> &Origin {
        &self.origin
    }

    /// It does not begin at `from`, before which a restore by 0.3.0 has left users' entries behind.
    const fn range(&self) -> Range<Offset> {
        Offset::ZERO..self.origin.to
    }

    /// Copies all that it can, and returns what is left.
    ///
    /// # Errors
    /// [`ArchiveError`] if a store fails. The next call continues where this one has stopped.
    pub async fn copy(&mut self) -> Result<Vec<Gap>, ArchiveError> {
        let new = Archive::open_without_origin(&self.url).await?;
        let mut wanted = gaps_in(self.range(), new.ranges());
        for object in self.unchecked(&new) {
            match self.check(&new, object).await {
                Err(ArchiveError::Damaged { .. } | ArchiveError::Cold { .. }) => {
                    wanted.push(object.range());
                }
                checked => checked?,
            }
        }
        wanted.sort_unstable_by_key(|it| it.start);
        let mut left = Vec::new();
        if !wanted.is_empty() {
            self.keep_pinned(&new).await;
            let old = self.origin.open().await?;
            for range in wanted.into_iter().rev() {
                left.extend(self.copy_range(&old, &new, range).await?);
            }
        }
        // A store that has looked empty meanwhile may have put copies elsewhere.
        let new = Archive::open_without_origin(&self.url).await?;
        let is_left = |at: &Offset| left.iter().any(|(range, _)| range.contains(at));
        let covered = new.ranges().into_iter().chain(left.iter().map(|it| it.0.clone()));
        if !gaps_in(self.range(), covered).is_empty()
            || !self.unchecked(&new).iter().all(|it| is_left(&it.base))
        {
            let (object, why) = (format!("{}/", self.url), "it has changed meanwhile".to_owned());
            return Err(ArchiveError::Store { action: "complete", object, why });
        }
        let mut gaps = Vec::new();
        for (range, unreadable) in left {
            let may_have_entries = !had_no_users_entry(&new, &range).await?;
            gaps.push(Gap { range, unreadable, may_have_entries });
        }
        gaps.sort_unstable_by_key(|it| it.range.start);
        Ok(gaps)
    }

    /// The copies in `new` that this program has not read back.
    fn unchecked(&self, new: &Archive) -> Vec<Object> {
        let mut objects = new.contents().objects().to_vec();
        objects.retain(|it| self.range().contains(&it.base) && !self.checked.contains(it));
        objects
    }

    async fn check(&mut self, new: &Archive, object: Object) -> Result<(), ArchiveError> {
        match object.statement() {
            Some(_) => {
                new.header(&object).await?;
                new.stretches(&object).await?;
            }
            None => new.store.verify(&object, new.description().cluster).await?,
        }
        self.checked.insert(object);
        Ok(())
    }

    /// The credentials may only allow reading. The restore or the backup has said so then.
    async fn keep_pinned(&mut self, new: &Archive) {
        if self.pinned_at.is_none_or(|at| at.elapsed() >= DAY) {
            let _ = self.origin.renew_pin(new.description().cluster).await;
            self.pinned_at = Some(Instant::now());
        }
    }

    /// Returns the parts of `range` that are left, each with why its object cannot be read.
    async fn copy_range(
        &mut self,
        old: &Archive,
        new: &Archive,
        range: Range<Offset>,
    ) -> Result<Vec<(Range<Offset>, Option<ArchiveError>)>, ArchiveError> {
        // The gap may be the end of a copy that was cut short.
        let base = old.contents().holding(range.start).map_or(range.start, |it| it.base);
        let objects = self.origin.objects_in(&old.contents(), &(base..range.end));
        let (mut tried, mut left) = (Vec::new(), Vec::new());
        for segment in objects.chunk_by(|a, b| a.base == b.base).rev() {
            self.keep_pinned(new).await;
            let end = segment.iter().map(|it| it.to).fold(Offset::ZERO, Offset::max);
            match read(old, new, segment[0]).await {
                Ok(Some((object, bytes))) => {
                    self.put(new, object, bytes).await?;
                    tried.push(object.range());
                }
                Ok(None) => {}
                Err(error @ (ArchiveError::Damaged { .. } | ArchiveError::Cold { .. })) => {
                    left.push((segment[0].base..end, Some(error)));
                    tried.push(segment[0].base..end);
                }
                Err(error) => return Err(error),
            }
        }
        left.extend(gaps_in(range, tried).into_iter().map(|it| (it, None)));
        Ok(left)
    }

    /// Stores a copy and reads it back. Then a damaged one of another name goes.
    async fn put(&mut self, new: &Archive, copy: Object, bytes: Bytes) -> Result<(), ArchiveError> {
        // The copies would fill the disk below a bare mount point.
        match new.store.description().await {
            Ok(Some(_)) | Err(ArchiveError::Cold { .. }) => {}
            Ok(None) => return Err(ArchiveError::Missing { url: self.url.clone() }),
            Err(error) => return Err(error),
        }
        // What was checked under this name may have lain on a bare mount point.
        self.checked.remove(&copy);
        new.store.put(&copy, bytes).await?;
        if !copy.is_gone() {
            self.check(new, copy).await?;
        }
        let mut replaced = self.unchecked(new);
        replaced.retain(|it| copy.range().contains(&it.base) && it.name() != copy.name());
        for object in replaced {
            new.store.delete(&object).await?;
        }
        Ok(())
    }

    /// Ends the takeover. No restore that ends at `point` or later needs these `gaps`.
    ///
    /// # Errors
    /// [`ArchiveError`] if the archive cannot be written.
    pub async fn finish(&self, gaps: &[Gap], point: Offset) -> Result<(), ArchiveError> {
        let new = Archive::open_without_origin(&self.url).await?;
        let has_entries = |it: &Gap| it.may_have_entries && it.unreadable.is_some();
        assert!(!gaps.iter().any(has_entries), "the origin may have users' entries");
        // A marker limits where a restore may end, so only a hole gets one.
        let (lacking, dead): (Vec<_>, Vec<_>) =
            gaps.iter().partition(|it| it.may_have_entries || it.range.start < new.range().start);
        for gap in dead {
            let form = Form::Gone(Statement { point, takes_entries: false });
            new.store.put(&Object::of(gap.range.clone(), form), Bytes::new()).await?;
        }
        let lacks = lacking.into_iter().take(LACKS_MAX).map(|it| it.range.clone()).collect();
        let former = FormerOrigin { origin: self.origin.clone(), lacks };
        new.store.put_named(FORMER_ORIGIN, encode(&former)).await?;
        new.store.delete_origin().await?;
        if !self.range().is_empty() {
            let _ = timeout(UNPIN_WAIT, self.origin.unpin(new.description().cluster)).await;
        }
        Ok(())
    }
}

/// The checked copy for `new` of the segment whose `first` object lies in `old`. `None` if the
/// segment's beginning is missing there.
async fn read(
    old: &Archive,
    new: &Archive,
    first: Object,
) -> Result<Option<(Object, Bytes)>, ArchiveError> {
    if first.is_gone() {
        return Ok(Some((first, Bytes::new())));
    }
    let Some(source) = old.contents().holding(first.base) else { return Ok(None) };
    let header = SegmentHeader { cluster: new.description().cluster, ..old.header(&source).await? };
    if let Some(statement) = source.statement() {
        let kept = old.stretches(&source).await?;
        return Ok(Some(thin::encode(&header, source.to, statement, &kept)));
    }
    let mut range = source.range();
    while let Some(part) = old.contents().holding(range.end).filter(|it| it.base == first.base) {
        range.end = part.to;
    }
    let (mut scan, mut bytes) = (old.scan(range.clone()).await?, header.encode().to_vec());
    while let Some(entries) = scan.next().await? {
        bytes.extend_from_slice(&entries);
    }
    Ok(Some((Object::of(range, source.form), bytes.into())))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use loglog_proto::ClusterId;

    use super::*;
    use crate::expiry::Wanted;
    use crate::expiry::tests::{Sample, at, wanted};

    /// `new` begins with the segment numbered `to`, and has pinned those from `from` on in `old`.
    async fn begin(old: &Sample, new: &Sample, from: u64, to: u64) -> Takeover {
        let [cluster, holder] = [1, 2].map(|it| ClusterId::new(it).unwrap());
        let [from, to, point] = [from * 10_000, to * 10_000, to * 10_000 + 5000].map(at);
        let origin = Origin { url: old.url().to_owned(), cluster, from, to, point };
        origin.pin(holder).await.unwrap();
        Store::open(new.url()).unwrap().set_origin(&origin).await.unwrap();
        Takeover::new(origin, new.url())
    }

    fn segment(sample: &Sample, number: u64) -> String {
        format!("{}/{:016x}.seg", sample.url(), number * 10_000)
    }

    #[tokio::test]
    async fn tier_7_a_restored_log_pins_its_origin_until_it_has_taken_all_over() {
        let (old, new) = (Sample::of(1, 0, "sssssss").await, Sample::of(2, 5, "s").await);
        let needs = wanted(4, &[(10_000, 11_000), (30_000, 40_000)]);
        old.expire(needs.clone()).await.unwrap();
        let mut takeover = begin(&old, &new, 1, 5).await;

        old.expire(wanted(6, &[])).await.unwrap();
        assert_eq!(old.objects().await, "gone0-1 thin1-2 gone2-3 seg3-4 seg4-5 gone5-6 seg6-7");
        let reader = new.open().await;
        old.assert_has(&reader, &needs.needed).await;
        assert!(takeover.copy().await.unwrap().is_empty());
        takeover.finish(&[], at(55_000)).await.unwrap();
        old.expire(wanted(6, &[])).await.unwrap();
        assert_eq!(old.objects().await, "gone0-6 seg6-7");
        assert_eq!(new.objects().await, "gone0-1 thin1-2 gone2-3 seg3-4 seg4-5 seg5-6");
        old.assert_has(&reader, &needs.needed).await;
        assert_eq!(Origin::of(new.url()).await.unwrap(), None);
    }

    #[tokio::test]
    async fn tier_7_what_has_expired_for_a_later_point_is_a_hole_that_stops_no_older_copy() {
        let (old, new) = (Sample::of(1, 0, "sssss").await, Sample::of(2, 3, "s").await);
        let mut takeover = begin(&old, &new, 0, 3).await;
        old.expire(Wanted { now: Duration::MAX, ..wanted(4, &[(0, 11_000)]) }).await.unwrap();
        let hole = at(10_000)..at(30_000);
        assert_eq!(new.open().await.holes(), std::slice::from_ref(&hole));
        let gaps = takeover.copy().await.unwrap();
        assert!(matches!(&gaps[..], [Gap { range, unreadable: None, .. }] if *range == hole));
        takeover.finish(&gaps, at(35_000)).await.unwrap();
        assert_eq!(new.objects().await, "seg0-1 seg3-4");
        assert_eq!(FormerOrigin::of(new.url()).await.unwrap().unwrap().lacks, [hole]);
    }

    #[tokio::test]
    async fn s49_another_programs_copies_are_read_back_and_made_again() {
        let (old, new) = (Sample::of(1, 0, "ssss").await, Sample::of(2, 3, "s").await);
        let mut first = begin(&old, &new, 0, 3).await;
        first.copy().await.unwrap();
        let sound = [0, 1].map(|it| fs::read(segment(&new, it)).unwrap());
        fs::write(segment(&new, 0), [&sound[0][..900], b"x", &sound[0][901..]].concat()).unwrap();
        fs::write(segment(&new, 1), &sound[1][..64 + 3000]).unwrap();
        let mut second = Takeover::new(first.origin().clone(), new.url());
        assert!(second.copy().await.unwrap().is_empty());
        assert!([0, 1].map(|it| fs::read(segment(&new, it)).unwrap()) == sound);
    }

    #[tokio::test]
    async fn s49_an_archive_without_a_segment_of_its_own_has_those_of_its_origin() {
        let (old, new) = (Sample::of(1, 0, "sss").await, Sample::of(2, 2, "").await);
        begin(&old, &new, 0, 2).await;
        old.assert_has(&new.open().await, std::slice::from_ref(&(at(0)..at(20_000)))).await;
    }

    #[tokio::test]
    async fn s49_a_place_without_a_description_tells_nothing_of_an_origin_or_a_loss() {
        let sample = Sample::of(1, 0, "sss").await;
        let archive = sample.open().await;
        fs::remove_file(segment(&sample, 0)).unwrap();
        fs::remove_file(format!("{}/archive.json", sample.url())).unwrap();
        assert!(Origin::of(sample.url()).await.is_err());
        assert!(archive.list(at(0)).await.is_err());
    }
}
