//! Reads every byte of an archive, and says whether a restore would be whole, and whether the
//! archive's origin may go.

use std::ops::Range;

use loglog_archive::{
    Archive, ArchiveError, FormerOrigin, Origin, Scanned, canonical_url, gaps_in, has_archive,
};
use loglog_proto::Offset;

use crate::needs::{Loss, Needs};

/// What a check has found.
#[derive(Debug, Default)]
pub struct Report {
    /// Holes and damage.
    pub findings: Vec<ArchiveError>,
    /// The objects that could not be read, since they are in cold storage.
    pub cold: Vec<ArchiveError>,
    pub losses: Vec<Loss>,
    pub entries: u64,
    /// `None` if the archive has never had one.
    pub origin: Option<OriginVerdict>,
}

/// Whether an archive still needs the one that it has followed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OriginVerdict {
    pub url: String,
    pub state: OriginState,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OriginState {
    /// The takeover has not ended.
    Needed,
    /// It has ended, but the check could not read all that was copied.
    Unproven,
    /// This log needs nothing of it. For this reason it must stay all the same.
    Kept(String),
    /// The check has read all that the origin has.
    Replaced,
}

impl OriginVerdict {
    /// Whether the checked log needs it.
    #[must_use]
    pub const fn is_needed(&self) -> bool {
        matches!(self.state, OriginState::Needed | OriginState::Unproven)
    }

    #[must_use]
    pub fn may_go(&self) -> bool {
        self.state == OriginState::Replaced
    }
}

impl Report {
    /// Whether a restore would have all that the log needs.
    #[must_use]
    pub const fn is_whole(&self) -> bool {
        self.findings.is_empty() && self.cold.is_empty() && self.losses.is_empty()
    }

    /// Whether an archive with these `ranges`, of which this is the report, has all that it has got
    /// from its origin, and all that its log had then.
    fn replaces(&self, former: &FormerOrigin, ranges: Vec<Range<Offset>>) -> bool {
        let covered = ranges.into_iter().chain(former.lacks.clone());
        self.is_whole() && gaps_in(Offset::ZERO..former.origin.point, covered).is_empty()
    }
}

/// An archive that is open for a check.
pub struct Check {
    pub archive: Archive,
    url: String,
    origin: Option<Origin>,
    former: Option<FormerOrigin>,
}

/// What a check tells of its progress.
pub enum Read<'a> {
    /// Whole entries of the segment with this base, in the order of the log.
    Entries(Offset, &'a [u8]),
    /// So many bytes of a thin object.
    Thin(u64),
}

/// Checks the archive at `url`.
///
/// # Errors
/// As [`Check::run`].
pub async fn run(url: &str) -> Result<Report, ArchiveError> {
    Check::open(url).await?.run(|_| {}).await
}

impl Check {
    /// # Errors
    /// [`ArchiveError`] if there is no archive, or it cannot be listed.
    pub async fn open(url: &str) -> Result<Self, ArchiveError> {
        // Asked before the listing: a takeover that ends meanwhile has copies that are not read.
        let (mut origin, former) = match Origin::of(url).await {
            Ok(Some(origin)) => (Some(origin), None),
            Ok(None) => (None, FormerOrigin::of(url).await?),
            // The listing says what is wrong.
            Err(error) if !error.is_retryable() => (None, None),
            Err(error) => return Err(error),
        };
        let archive = match former {
            Some(_) => Archive::open_without_origin(url).await?,
            None => Archive::open(url).await?,
        };
        // The archive may have been begun since the first look.
        if origin.is_none() && former.is_none() {
            origin = match Origin::of(url).await? {
                None => FormerOrigin::of(url).await?.map(|it| it.origin),
                found => found,
            };
        }
        Ok(Self { archive, url: canonical_url(url), origin, former })
    }

    /// # Errors
    /// [`ArchiveError`] if the store fails.
    pub async fn run(&self, mut tell: impl FnMut(Read<'_>)) -> Result<Report, ArchiveError> {
        let (archive, mut report) = (&self.archive, Report::default());
        let (Range { start, end }, ranges) = (archive.range(), archive.ranges());
        let holes = archive.holes().into_iter();
        report.findings.extend(holes.map(|it| ArchiveError::Hole { from: it.start, to: it.end }));
        let (mut kept, mut damaged) = (archive.segments(), Vec::new());
        self.read_segments(&mut report, &mut damaged, &mut tell).await?;
        for segment in archive.thinned() {
            match archive.read_back(segment.start).await {
                Ok(ranges) => {
                    tell(Read::Thin(ranges.iter().map(|it| (it.end - it.start).get()).sum()));
                    kept.extend(ranges);
                }
                Err(ArchiveError::Expired { .. }) => {}
                Err(error) => {
                    if matches!(error, ArchiveError::Damaged { .. }) {
                        damaged.push(segment.clone());
                    }
                    report.findings.push(error);
                    kept.push(segment);
                }
            }
        }
        let findings = &mut report.findings;
        // A segment that is not sealed has its parts counted here.
        findings
            .retain(|it| !matches!(it, ArchiveError::Cold { object } if object.ends_with(".part")));
        findings.extend(archive.check_parts().await);
        if let Some(error) = findings.iter().find(|error| error.is_retryable()) {
            return Err(error.clone());
        }
        report.cold.extend(findings.extract_if(.., |it| matches!(it, ArchiveError::Cold { .. })));
        // A hole that the listing did not show is an object that has gone during the check.
        let is_unchanged =
            gaps_in(start..end, archive.ranges()) == gaps_in(start..end, ranges.clone());
        let has_needs = match Needs::of(archive, end).await {
            Ok(needs) => {
                report.losses = needs.losses(archive, &damaged, kept);
                true
            }
            // The findings say why the names cannot be read.
            Err(error) if !report.is_whole() && !error.is_retryable() => false,
            Err(error) => return Err(error),
        };
        let is_read = has_needs && is_unchanged && damaged.is_empty();
        let found = match (&self.origin, &self.former) {
            (Some(origin), _) => Some((origin, OriginState::Needed)),
            (None, Some(it)) if !(is_read && report.replaces(it, ranges)) => {
                Some((&it.origin, OriginState::Unproven))
            }
            (None, Some(it)) => {
                let why = self.reason_to_keep(&it.origin).await;
                let why = why.unwrap_or_else(|error| Some(format!("it cannot be read: {error}")));
                Some((&it.origin, why.map_or(OriginState::Replaced, OriginState::Kept)))
            }
            (None, None) => None,
        };
        report.origin = found.map(|(it, state)| OriginVerdict { url: it.url.clone(), state });
        Ok(report)
    }

    /// Why somebody else than this archive's log may need the `origin` that it has taken over.
    async fn reason_to_keep(&self, origin: &Origin) -> Result<Option<String>, ArchiveError> {
        let (new, url) = (&self.archive, canonical_url(&origin.url));
        if self.url.strip_prefix(&url).is_some_and(|rest| rest.starts_with('/')) {
            return Ok(Some("this archive lies inside it".to_owned()));
        }
        if !has_archive(&url).await? {
            return Ok(None);
        }
        let old = Archive::open_without_origin(&url).await?;
        if old.description().cluster != origin.cluster {
            return Ok(Some("it now has another log".to_owned()));
        }
        let end = old.range().end;
        if end > origin.point && !new.has_end_of(&old).await? {
            return Ok(Some(format!("it alone has the offsets {} to {end}", origin.point)));
        }
        let is_pinned = origin.has_other_pin(new.description().cluster).await?;
        Ok(is_pinned.then(|| "a backup or another restored log has pinned it".to_owned()))
    }

    async fn read_segments(
        &self,
        report: &mut Report,
        damaged: &mut Vec<Range<Offset>>,
        tell: &mut impl FnMut(Read<'_>),
    ) -> Result<(), ArchiveError> {
        let (archive, mut before) = (&self.archive, None::<Scanned>);
        for segment in archive.segments() {
            let before_it = before.take().filter(|before| before.end >= segment.start);
            let scanning = async {
                let mut scan = archive.scan(segment.clone()).await?;
                if let Some(before) = &before_it {
                    archive.check_chain(before, &scan.scanned().header)?;
                }
                while let Some(bytes) = scan.next().await? {
                    tell(Read::Entries(segment.start, &bytes));
                }
                Ok::<_, ArchiveError>(scan.scanned())
            };
            match scanning.await {
                Ok(scanned) => {
                    report.entries += scanned.entries;
                    before = Some(scanned);
                }
                Err(error) if error.is_retryable() => return Err(error),
                // The segment has expired during the check.
                Err(ArchiveError::Expired { .. }) if segment.end <= archive.unexpired_start() => {}
                Err(error @ ArchiveError::Cold { .. }) => report.findings.push(error),
                Err(error) => {
                    report.findings.push(error);
                    damaged.push(segment);
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use loglog_proto::ClusterId;

    use super::*;

    #[test]
    fn an_origin_may_go_only_if_all_from_its_beginning_to_the_restored_end_was_read() {
        let range = |(start, end)| Offset::new(start)..Offset::new(end);
        let [from, to, point] = [100, 500, 600].map(Offset::new);
        let cluster = ClusterId::new(1).unwrap();
        let origin = Origin { url: String::new(), cluster, from, to, point };
        let former = FormerOrigin { origin, lacks: vec![range((0, 100))] };
        let may_go = |report: Report, ranges: &[(u64, u64)]| {
            report.replaces(&former, ranges.iter().copied().map(range).collect())
        };
        let all = [(100, 600)];
        assert!(may_go(Report::default(), &all));
        assert!(!may_go(Report::default(), &[(300, 600)]));
        assert!(!may_go(Report::default(), &[(100, 599)]));
        let cold = vec![ArchiveError::Cold { object: String::new() }];
        assert!(!may_go(Report { cold, ..Report::default() }, &all));
        let findings = vec![ArchiveError::Damaged { object: String::new(), what: String::new() }];
        assert!(!may_go(Report { findings, ..Report::default() }, &all));
    }
}
