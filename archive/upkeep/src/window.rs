//! Finds out what a restore to any point of the last `archive.keep` needs, and lets the rest expire.
//!
//! Source: docs/internals/tier.md.

use std::ops::Range;
use std::time::Duration;

use loglog_archive::{Archive, ArchiveError, Expiry, Wanted};
use loglog_client::checkpoint::{KAFKA, STREAMS};
use loglog_client::{Client, Code, Error, Offset};
use loglog_proto::versions::GAPS_IN_ARCHIVES;

use crate::controls::{self, Holds, Marks};
use crate::needs::of_checkpoint;

/// The pause between two rounds is a 16th of the window, within these bounds. A round downloads a
/// few segments.
const PAUSES: Range<Duration> = Duration::from_secs(1)..Duration::from_secs(3600);

/// A round may take so long in any window.
const ROUND_MAX_MIN: Duration = Duration::from_secs(300);

const COLD: &str = "expiry must read the log as it was `archive.keep` ago, and that is in cold \
    storage. Let the bucket's rule move objects well after `archive.keep`, or to a class that reads \
    at once, such as GLACIER_IR. Expiry goes on once the window has passed the cold objects";

/// How far back a restore must be able to go.
#[derive(Clone, Copy, Debug)]
pub struct Window {
    pub length: Duration,
    /// Whether users' entries and the history of services expire, too.
    pub takes_entries: bool,
}

pub struct Expirer {
    window: Window,
    /// The last round's oldest point, and where the nodes' log began then.
    point: Offset,
    nodes_start: Offset,
    /// The point of the last round that has succeeded.
    done: Offset,
    marks: Marks,
    expiry: Expiry,
}

impl Window {
    /// If rounds take longer, the bucket holds much more than the window needs.
    #[must_use]
    pub fn round_max(self) -> Duration {
        (self.length / 2).max(ROUND_MAX_MIN)
    }

    #[must_use]
    pub fn pause(self) -> Duration {
        (self.length / 16).clamp(PAUSES.start, PAUSES.end)
    }
}

/// What a round knows before it reads any hold.
#[derive(Clone, Debug)]
struct Facts {
    /// The window's oldest point, and that of the last round that has succeeded.
    point: Offset,
    done: Offset,
    /// Where the nodes' log began at that point.
    nodes_start: Offset,
    archive_start: Offset,
    /// The latest point for which any archiver has let something go.
    stated: Offset,
    holes: Vec<Range<Offset>>,
}

impl Facts {
    /// Whether anything may expire for this point.
    fn is_due(&self) -> bool {
        // Another archiver may have got further, and a hole could hide a hold.
        let has_hole =
            self.holes.iter().any(|it| it.end > self.nodes_start && it.start < self.point);
        let is_new = self.point > self.done && self.point >= self.stated;
        self.nodes_start > self.archive_start && is_new && !has_hole
    }

    /// From where on all must stay, by the holds `then`, at the point, and the names of the
    /// `present` ones. `None` if that is not known.
    fn floor(&self, then: &Holds, present: &[&str]) -> Option<Offset> {
        // If a gateway's hold was released at that point, nothing says what it needed then.
        let is_unknown =
            |name| present.contains(&name) && then.all.iter().all(|it| it.name != name);
        if then.are_lost || [KAFKA, STREAMS].into_iter().any(is_unknown) {
            return None;
        }
        let holds = then.all.iter().map(|it| it.offset);
        Some(holds.fold(self.nodes_start.min(self.point), Offset::min))
    }
}

enum Verdict {
    Expire(Wanted),
    /// Nothing may go until the window has moved on.
    Wait,
    /// An operator must be told this reason.
    Stopped(String),
}

impl Expirer {
    #[must_use]
    pub fn new(window: Window) -> Self {
        let [point, nodes_start, done] = [Offset::ZERO; 3];
        Self {
            window,
            point,
            nodes_start,
            done,
            marks: Marks::default(),
            expiry: Expiry::default(),
        }
    }

    /// # Errors
    /// Why the archive does not shrink.
    pub async fn round(&mut self, log: &Client, url: &str) -> Result<(), ArchiveError> {
        let stopped = |why: String| ArchiveError::Unusable { url: url.to_owned(), why };
        // One wrong clock must not end the window, so this is the time on which the members agree.
        let members = log.members().await?;
        let Some(now) = members.clock_ms.map(Duration::from_millis) else { return Ok(()) };
        if members.level < GAPS_IN_ARCHIVES {
            return Err(stopped("expiry needs level 5: run `loglog upgrade`".to_owned()));
        }
        let archive = Archive::open(url).await?;
        let (expected, found) = (log.cluster().await?, archive.description().cluster);
        if expected != found {
            return Err(ArchiveError::OtherCluster { url: url.to_owned(), expected, found });
        }
        if Offset::new(members.start) <= archive.range().start {
            return Ok(());
        }
        let wanted = match self.wanted(log, &archive, Offset::new(members.start), now).await {
            Ok(Verdict::Expire(wanted)) => wanted,
            Ok(Verdict::Wait) => return Ok(()),
            Ok(Verdict::Stopped(why)) => return Err(stopped(why)),
            // The message names no object, since another one is cold in each round.
            Err(ArchiveError::Cold { .. }) => return Err(stopped(COLD.to_owned())),
            Err(error) => return Err(error),
        };
        let point = wanted.point;
        self.expiry.round(&archive, wanted).await.inspect(|()| self.done = point)
    }

    /// Finds out what must stay at the time `now` since 1970, when the nodes' log begins at `start`.
    async fn wanted(
        &mut self,
        log: &Client,
        archive: &Archive,
        start: Offset,
        now: Duration,
    ) -> Result<Verdict, ArchiveError> {
        self.advance(archive, now.saturating_sub(self.window.length)).await?;
        let facts = Facts {
            point: self.point,
            done: self.done,
            nodes_start: self.nodes_start.min(start),
            archive_start: archive.range().start,
            stated: archive.earliest_point(),
            holes: archive.holes(),
        };
        if !facts.is_due() {
            return Ok(Verdict::Wait);
        }
        let (then, present) =
            (controls::holds(archive, facts.point).await?, log.holds().await?.holds);
        let names: Vec<_> = present.iter().map(|it| it.name.as_str()).collect();
        let Some(floor) = facts.floor(&then, &names) else { return Ok(Verdict::Wait) };
        assert!(floor <= start && floor <= facts.point, "the floor {floor} lies behind {facts:?}");
        assert!(then.all.iter().all(|it| floor <= it.offset), "the floor {floor} passes a hold");

        let (old, mut needed) = (archive.client(), Vec::new());
        let archived = then.all.iter().map(|it| (true, &it.name, it.cursor));
        for (is_archived, name, cursor) in
            archived.chain(present.iter().map(|it| (false, &it.name, it.cursor)))
        {
            let needs = match of_checkpoint(if is_archived { &old } else { log }, name, cursor)
                .await
            {
                // An archive refuses a read with this code only for a cold object.
                Err(Error::Refused(refusal)) if is_archived && refusal.code == Code::Forbidden => {
                    return Ok(Verdict::Stopped(COLD.to_owned()));
                }
                needs => needs?,
            };
            let Some(needs) = needs else {
                let why = format!("{name:?} has no whole checkpoint at offset {cursor}");
                return Ok(Verdict::Stopped(why));
            };
            needed
                .extend(needs.into_iter().flat_map(|it| it.at_most).filter(|it| it.start < floor));
        }
        let (point, takes_entries) = (facts.point, self.window.takes_entries);
        Ok(Verdict::Expire(Wanted { point, floor, needed, takes_entries, now }))
    }

    /// Moves the oldest point up to this `time` since 1970.
    async fn advance(&mut self, archive: &Archive, time: Duration) -> Result<(), ArchiveError> {
        let known = self.point.max(archive.earliest_point());
        let point = self.marks.last_before(archive, time, known).await?;
        if let Some(point) = point.filter(|it| *it > self.point) {
            let trim = controls::last_trim(archive, self.point..point).await?;
            (self.point, self.nodes_start) = (point, trim.unwrap_or(self.nodes_start));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controls::Hold;

    const fn at(offset: u64) -> Offset {
        Offset::new(offset)
    }

    fn facts() -> Facts {
        let [point, done, nodes_start, archive_start, stated] = [900, 800, 500, 0, 800].map(at);
        Facts { point, done, nodes_start, archive_start, stated, holes: Vec::new() }
    }

    fn holds(all: &[(&str, u64)]) -> Holds {
        let hold = |(name, offset): &(&str, u64)| {
            let offset = at(*offset);
            Hold { name: (*name).to_owned(), offset, cursor: offset, stated_at: offset }
        };
        Holds { all: all.iter().map(hold).collect(), are_lost: false }
    }

    #[test]
    fn tier_4_nothing_expires_for_an_old_point_or_where_a_hole_may_hide_a_hold() {
        let with_hole = |hole| Facts { holes: vec![at(0)..at(1), hole], ..facts() };
        assert!(facts().is_due() && with_hole(at(400)..at(500)).is_due());
        assert!(with_hole(at(900)..at(950)).is_due() && !with_hole(at(499)..at(501)).is_due());
        assert!(!Facts { done: at(900), ..facts() }.is_due());
        assert!(!Facts { stated: at(901), ..facts() }.is_due());
        assert!(!Facts { archive_start: at(500), ..facts() }.is_due());
    }

    #[test]
    fn tier_3_the_floor_passes_neither_the_nodes_start_nor_a_hold_nor_the_point() {
        assert_eq!(facts().floor(&holds(&[(KAFKA, 600)]), &[KAFKA]), Some(at(500)));
        assert_eq!(facts().floor(&holds(&[("bank", 300)]), &[]), Some(at(300)));
        assert_eq!(Facts { point: at(100), ..facts() }.floor(&holds(&[]), &[]), Some(at(100)));
    }

    #[test]
    fn tier_4_there_is_no_floor_while_the_needs_of_a_gateway_are_unknown() {
        assert_eq!(facts().floor(&holds(&[(KAFKA, 600)]), &[KAFKA, STREAMS]), None);
        assert_eq!(facts().floor(&Holds { are_lost: true, ..holds(&[]) }, &[]), None);
        assert!(facts().floor(&holds(&[]), &["bank"]).is_some());
    }
}
