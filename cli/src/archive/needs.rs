//! What the services of an archived log need of it, and so whether a restore would be whole.

use std::fmt;
use std::ops::Range;

use loglog_archive::{Archive, ArchiveError};
use loglog_client::checkpoint::KAFKA;
use loglog_proto::Offset;
use loglog_proto::limits::WRITER_MEMORY;
use serde::Serialize;

use super::controls::{self, Hold, Holds};

/// A message names so many losses, and counts the others.
const NAMED_MAX: usize = 10;

#[derive(Default)]
pub(crate) struct Needs {
    /// The end of the log.
    end: Offset,
    /// The lowest first. A service needs all behind its hold.
    holds: Vec<Hold>,
    /// Whether services have written entries, and the archive lacks the part with their holds.
    has_lost_holds: bool,
    /// Each topic with the parts of the log that it needs, also those before its gateways' hold.
    topics: Vec<(String, Vec<Range<Offset>>)>,
}

/// The first offsets that something needs, and an archive lacks.
#[derive(Serialize)]
pub(crate) struct Loss {
    needed_by: String,
    from: Offset,
    to: Offset,
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} needs the offsets {} to {}", self.needed_by, self.from, self.to)
    }
}

impl Loss {
    /// A line for each of the first ones.
    pub(crate) fn lines(all: &[Self]) -> Vec<String> {
        let more = all.len().saturating_sub(NAMED_MAX);
        let more = (more > 0).then(|| format!("and {more} more, which --json lists"));
        all.iter().take(NAMED_MAX).map(Self::to_string).chain(more).collect()
    }
}

impl Needs {
    /// The needs of the archived log, if that ends at `end`.
    pub(crate) async fn of(archive: &Archive, end: Offset) -> Result<Self, ArchiveError> {
        let Holds { all: holds, are_lost: has_lost_holds } = controls::holds(archive, end).await?;
        let mut needs = Self { end, holds, has_lost_holds, topics: Vec::new() };
        if let Some(hold) = needs.hold_of_topics() {
            needs.topics = topics(archive, hold).await?;
        }
        Ok(needs)
    }

    pub(crate) fn lowest_hold(&self) -> Option<&Hold> {
        self.holds.first()
    }

    fn hold_of_topics(&self) -> Option<&Hold> {
        self.holds.iter().find(|it| it.name == KAFKA)
    }

    /// If a hold has passed live data, since the archive has that: the hold, and where the data
    /// begins.
    pub(crate) fn tiered(&self) -> Option<(&Hold, Offset)> {
        let oldest = self.topics.iter().filter_map(|(_, it)| Some(it.first()?.start)).min()?;
        Some((self.hold_of_topics().filter(|it| oldest < it.offset)?, oldest))
    }

    /// What needs a byte that the archive lacks, or that lies in a `damaged` part of it.
    pub(crate) fn losses(&self, archive: &Archive, damaged: &[Range<Offset>]) -> Vec<Loss> {
        let mut gaps = [archive.holes(), damaged.to_vec()].concat();
        gaps.push(Offset::ZERO..archive.range().start);
        gaps.sort_unstable_by_key(|it| it.start);
        let first_loss = |needed_by: String, needed: &[Range<Offset>]| {
            let overlap = |gap: &Range<Offset>| {
                let behind = &needed[needed.partition_point(|it| it.end <= gap.start)..];
                let within = &behind[..behind.partition_point(|it| it.start < gap.end)];
                let (from, to) = (within.first()?.start, within.last()?.end);
                Some(from.max(gap.start)..to.min(gap.end)).filter(|it| !it.is_empty())
            };
            let Range { start: from, end: to } = gaps.iter().find_map(overlap)?;
            Some(Loss { needed_by, from, to })
        };
        let of_holds = self.holds.iter().map(|it| {
            first_loss(
                format!("the hold {:?}", it.name),
                std::slice::from_ref(&(it.offset..self.end)),
            )
        });
        let of_topics = self.topics.iter().map(|(name, it)| first_loss(name.clone(), it));
        let names = self.end.saturating_back(WRITER_MEMORY)..self.end;
        let of_names = self
            .has_lost_holds
            .then(|| first_loss("the list of gateways' and services' holds".to_owned(), &[names]));
        of_holds.chain(of_topics).chain(of_names).flatten().collect()
    }
}

/// What each topic needs, by the checkpoint of this `hold`.
#[cfg_attr(not(feature = "gateways"), expect(clippy::unused_async, reason = "it reads nothing"))]
async fn topics(
    archive: &Archive,
    hold: &Hold,
) -> Result<Vec<(String, Vec<Range<Offset>>)>, ArchiveError> {
    #[cfg(feature = "gateways")]
    if let Some(topics) = loglog_kafka::needs_of_topics(&archive.client(), hold.cursor).await? {
        return Ok(topics.into_iter().map(|(name, it)| (format!("topic '{name}'"), it)).collect());
    }
    let all = Vec::from_iter(std::iter::once(archive.range().start..hold.offset));
    Ok(vec![("any topic of a checkpoint that cannot be read".to_owned(), all)])
}
