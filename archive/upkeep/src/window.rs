//! Finds out what a restore to any point of the last `archive.keep` needs, and lets the rest expire.
//!
//! Source: docs/internals/tier.md.

use std::ops::Range;
use std::time::Duration;

use loglog_archive::{Archive, ArchiveError, Expiry, Wanted};
use loglog_client::checkpoint::{KAFKA, STREAMS};
use loglog_client::{Client, Offset};
use loglog_proto::versions::GAPS_IN_ARCHIVES;

use crate::controls::{self, Holds, Marks};
use crate::needs::of_checkpoint;

/// The pause between two rounds is a 16th of the window, within these bounds. A round downloads a
/// few segments.
const PAUSES: Range<Duration> = Duration::from_secs(1)..Duration::from_secs(3600);

/// A round may take so long in any window.
const ROUND_MAX_MIN: Duration = Duration::from_secs(300);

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
        self.advance(&archive, now.saturating_sub(self.window.length)).await?;
        let (point, start) = (self.point, self.nodes_start.min(Offset::new(members.start)));
        // Another archiver may have got further, and a hole could hide a hold.
        let has_hole = archive.holes().iter().any(|it| it.end > start && it.start < point);
        let is_new = point > self.done && point >= archive.earliest_point();
        if start <= archive.range().start || !is_new || has_hole {
            return Ok(());
        }

        let Holds { all: then, are_lost } = controls::holds(&archive, point).await?;
        let floor = then.iter().map(|it| it.offset).fold(start, Offset::min);
        let (old, present) = (archive.client(), log.holds().await?.holds);
        // If a gateway's hold was released at that point, nothing says what it needed then.
        let is_unknown = |name: &str| {
            present.iter().any(|it| it.name == name) && then.iter().all(|it| it.name != name)
        };
        if are_lost || [KAFKA, STREAMS].into_iter().any(is_unknown) {
            return Ok(());
        }
        let checkpoints = then.iter().map(|it| (&old, &it.name, it.cursor));
        let mut needed = Vec::new();
        for (source, name, cursor) in
            checkpoints.chain(present.iter().map(|it| (log, &it.name, it.cursor)))
        {
            let Some(needs) = of_checkpoint(source, name, cursor).await? else {
                return Err(stopped(format!(
                    "{name:?} has no whole checkpoint at offset {cursor}"
                )));
            };
            needed
                .extend(needs.into_iter().flat_map(|it| it.at_most).filter(|it| it.start < floor));
        }
        let wanted = Wanted { point, floor, needed, takes_entries: self.window.takes_entries, now };
        self.expiry.round(&archive, wanted).await.inspect(|()| self.done = point)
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
