//! Warns while the position of an archive keeps the log, and says how soon that fills the disks.

use std::time::{Duration, Instant};

use loglog_proto::archives::{self, ArchiveLimit};
use loglog_proto::growth::Growth;
use loglog_proto::health::Trouble;
use loglog_proto::{Length, Offset};

/// A working archiver passes a sealed segment sooner.
const TOLD_AFTER: Duration = Duration::from_secs(5);
/// A position lies at the base of a segment, so a smaller backlog may be no backlog at all.
const SEGMENTS_BEHIND_MAX: u64 = 2;

/// How the leader's log stands.
#[derive(Clone, Debug)]
pub(crate) struct Facts {
    pub(crate) limit: Option<ArchiveLimit>,
    pub(crate) end: Offset,
    pub(crate) segment_bytes_max: Length,
    /// Whether `[keep]` would trim beyond the limit.
    pub(crate) is_overdue: bool,
    /// The bytes that can still be appended if the limit does not move.
    pub(crate) room: u64,
}

#[derive(Debug, Default)]
pub(super) struct Backlog {
    began: Option<Instant>,
    growth: Growth,
    /// Since when this position has kept the log.
    since: Option<(Instant, String)>,
}

impl Backlog {
    /// To be called about once a second. `works` tells whether the limit's archiver does.
    pub(super) fn trouble(&mut self, facts: &Facts, works: bool, now: Instant) -> Option<Trouble> {
        let clock = now - *self.began.get_or_insert(now);
        self.growth.note(facts.end, clock);
        let far = Length::new(facts.segment_bytes_max.get() * SEGMENTS_BEHIND_MAX);
        let keeps = |it: &&ArchiveLimit| facts.is_overdue || !works && it.offset + far < facts.end;
        let limit = facts.limit.as_ref().filter(keeps);
        let before = self.since.take();
        let position = &limit?.position;
        let since = before.filter(|(_, name)| name == position).map_or(now, |(at, _)| at);
        self.since = Some((since, position.clone()));
        if now - since < TOLD_AFTER {
            return None;
        }
        let (archive, forecast) =
            (archives::shown(position), self.growth.forecast(facts.end, clock, facts.room));
        let problem = format!("no trim removes what {archive} lacks, so the log grows{forecast}");
        Some(Trouble::warning("archive_stops_trims", archive, problem, archives::cure(position)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The log grows by a segment a second, and the position stands still.
    fn after(seconds: u64, is_overdue: bool, works: bool) -> Option<String> {
        let (mut backlog, began) = (Backlog::default(), Instant::now());
        let limit = ArchiveLimit { offset: Offset::ZERO, position: "archive/s3://b/log".into() };
        let each = (0..=seconds).map(|second| {
            let (end, segment_bytes_max) = (Offset::new(second * 100), Length::new(100));
            let limit = Some(limit.clone());
            let facts = Facts { limit, end, segment_bytes_max, is_overdue, room: 300_000 };
            backlog.trouble(&facts, works, began + Duration::from_secs(second))
        });
        each.fold(None, |_, last| last).map(|it| it.to_string())
    }

    #[test]
    fn a_position_that_keeps_the_log_is_named_with_a_forecast_before_any_limit_is_reached() {
        assert_eq!([after(4, true, true), after(60, false, true)], [None, None]);
        for said in [after(5, true, true).unwrap(), after(8, false, false).unwrap()] {
            assert!(said.contains("the disks are full within an hour"), "{said}");
            assert!(said.ends_with("`loglog archive forget s3://b/log`"), "{said}");
        }
    }
}
