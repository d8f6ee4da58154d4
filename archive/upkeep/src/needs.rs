//! What the services of an archived log need of it, and so whether a restore would be whole.

use std::fmt;
use std::ops::Range;

use loglog_archive::{Archive, ArchiveError, gaps_in};
use loglog_client::checkpoint::{KAFKA, STREAMS};
use loglog_client::{Client, Error, HeldCursor};
use loglog_proto::Offset;
use loglog_proto::limits::WRITER_MEMORY;
use serde::Serialize;

use crate::controls::{self, Hold, Holds};

/// A message names so many losses, and counts the others.
const NAMED_MAX: usize = 10;

#[derive(Default)]
pub struct Needs {
    /// The end of the log.
    end: Offset,
    /// The lowest first. A service needs all behind its hold.
    holds: Vec<Hold>,
    /// Whether services have written entries, and the archive lacks the part with their holds.
    has_lost_holds: bool,
    /// The gateways' holds, each with what its topics or streams need, also before that hold.
    of_gateways: Vec<(Hold, Vec<Need>)>,
}

/// What a topic or a stream needs.
pub struct Need {
    name: String,
    /// It needs no byte outside these ranges, which are in order.
    pub at_most: Vec<Range<Offset>>,
    /// It needs every byte of these.
    at_least: Vec<Range<Offset>>,
}

impl Need {
    /// What the gateways of a running log need now.
    pub async fn all_of(log: &Client) -> Result<Vec<Self>, Error> {
        let mut all = Vec::new();
        for HeldCursor { name, hold, cursor, .. } in log.holds().await?.holds {
            let needs = of_checkpoint(log, &name, cursor).await?;
            all.extend(needs.unwrap_or_else(|| vec![Self::unknown(&name, Offset::ZERO..hold)]));
        }
        Ok(all)
    }

    /// One that needs every byte of these ranges, which are in order.
    #[must_use]
    pub fn new(name: &str, ranges: Vec<Range<Offset>>) -> Self {
        Self { name: name.to_owned(), at_most: ranges.clone(), at_least: ranges }
    }

    fn unknown(hold: &str, range: Range<Offset>) -> Self {
        let name = format!("the unreadable checkpoint of {hold:?}");
        Self { name, at_most: Vec::from_iter(std::iter::once(range)), at_least: Vec::new() }
    }

    /// The first that it may need of these `gaps`, which are in order.
    #[must_use]
    pub fn loss_in(&self, gaps: &[Range<Offset>]) -> Option<Loss> {
        first_loss(gaps, self.name.clone(), &self.at_most)
    }
}

/// The first offsets that something needs, and an archive lacks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Loss {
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
    pub fn lines(all: &[Self]) -> Vec<String> {
        let more = all.len().saturating_sub(NAMED_MAX);
        let more = (more > 0).then(|| format!("and {more} more, which --json lists"));
        all.iter().take(NAMED_MAX).map(Self::to_string).chain(more).collect()
    }
}

/// The first of the `gaps` that has `needed` offsets. Both lists are in order.
fn first_loss(gaps: &[Range<Offset>], needed_by: String, needed: &[Range<Offset>]) -> Option<Loss> {
    let overlap = |gap: &Range<Offset>| {
        let behind = &needed[needed.partition_point(|it| it.end <= gap.start)..];
        let within = &behind[..behind.partition_point(|it| it.start < gap.end)];
        let (from, to) = (within.first()?.start, within.last()?.end);
        Some(from.max(gap.start)..to.min(gap.end)).filter(|it| !it.is_empty())
    };
    let (first, last) = (needed.first()?.start, needed.last()?.end);
    let mut near = gaps.iter().take_while(|it| it.start < last).filter(|it| it.end > first);
    let Range { start: from, end: to } = near.find_map(overlap)?;
    Some(Loss { needed_by, from, to })
}

impl Needs {
    /// The needs of the archived log, if that ends at `end`.
    pub async fn of(archive: &Archive, end: Offset) -> Result<Self, ArchiveError> {
        let Holds { all: holds, are_lost: has_lost_holds } = controls::holds(archive, end).await?;
        let mut of_gateways = Vec::new();
        for hold in &holds {
            let unknown = || vec![Need::unknown(&hold.name, archive.range().start..hold.offset)];
            let needs = of_checkpoint(&archive.client(), &hold.name, hold.cursor).await?;
            of_gateways.push((hold.clone(), needs.unwrap_or_else(unknown)));
        }
        Ok(Self { end, holds, has_lost_holds, of_gateways })
    }

    pub fn lowest_hold(&self) -> Option<&Hold> {
        self.holds.first()
    }

    /// The holds of gateways that have data, each with the offset at which that begins. It lies
    /// before the hold if the archive alone has it.
    pub fn oldest_data(&self) -> impl Iterator<Item = (&Hold, Offset)> {
        self.of_gateways.iter().filter_map(|(hold, needs)| {
            Some((hold, needs.iter().filter_map(|it| Some(it.at_most.first()?.start)).min()?))
        })
    }

    /// What needs a byte that the archive lacks, or that lies in a `damaged` range. Expiry has taken
    /// what lies between the `kept` ranges.
    pub fn losses(
        &self,
        archive: &Archive,
        damaged: &[Range<Offset>],
        kept: Vec<Range<Offset>>,
    ) -> Vec<Loss> {
        let last = kept.iter().map(|it| it.end).max().unwrap_or_default();
        let expired = &gaps_in(Offset::ZERO..last, kept);
        let mut gaps = [archive.holes(), damaged.to_vec()].concat();
        gaps.push(Offset::ZERO..archive.range().start);
        gaps.sort_unstable_by_key(|it| it.start);
        let of_holds = self.holds.iter().map(|it| {
            first_loss(
                &gaps,
                format!("the hold {:?}", it.name),
                std::slice::from_ref(&(it.offset..self.end)),
            )
        });
        let of_data = self.of_gateways.iter().flat_map(|(_, needs)| needs).map(|it| {
            it.loss_in(&gaps).or_else(|| first_loss(expired, it.name.clone(), &it.at_least))
        });
        let names = self.end.saturating_back(WRITER_MEMORY)..self.end;
        let of_names = self.has_lost_holds.then(|| {
            first_loss(&gaps, "the list of gateways' and services' holds".to_owned(), &[names])
        });
        of_holds.chain(of_data).chain(of_names).flatten().collect()
    }
}

/// What the service with the hold `name` needs before that hold, by its checkpoint at `cursor`.
/// `None` if that is not known. Only gateways leave data to the archive.
#[cfg_attr(not(feature = "gateways"), expect(unused_variables, clippy::unused_async))]
pub async fn of_checkpoint(
    log: &Client,
    name: &str,
    cursor: Offset,
) -> Result<Option<Vec<Need>>, Error> {
    #[cfg(feature = "gateways")]
    {
        let found = match name {
            KAFKA => loglog_kafka::needs_of_topics(log, cursor).await?,
            STREAMS => loglog_streams::needs_of_streams(log, cursor).await?,
            _ => Some(Vec::new()),
        };
        let own = |it: loglog_gateway::needs::Need| Need {
            name: it.name,
            at_most: it.at_most,
            at_least: it.at_least,
        };
        Ok(found.map(|all| all.into_iter().map(own).collect()))
    }
    #[cfg(not(feature = "gateways"))]
    Ok((![KAFKA, STREAMS].contains(&name)).then(Vec::new))
}
