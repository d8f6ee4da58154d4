//! Decides how much of the log stays (S43).
//!
//! Keeps:  if an input such as the time is unknown, less is trimmed, never more.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use loglog_proto::archives::is_position;
use loglog_proto::limits::BATCH_BYTES;
use loglog_proto::manage::Name;
use loglog_proto::marks::AgeScan;
use loglog_proto::response::Hold;
use loglog_proto::{Length, Offset, since};
use loglog_storage::LogReader;

use crate::consensus::{AdminRequest, last_clients_end};

/// A search by time may read a whole segment, so it is repeated only after this part of the age.
const SEARCHES_PER_AGE: u32 = 100;
/// For large ages it is repeated this often, so that trims stay small.
const SEARCH_INTERVAL_MAX: Duration = Duration::from_secs(600);

/// While the log's time is ahead, a plan scans at most this much, so trims by size wait little.
const SCAN_MAX: Length = Length::new(256 << 20);
/// Each plan reads so much again, and it stays in the processor's cache.
const SCAN_READ_BYTES: usize = 64 << 10;

/// No hold ends so soon after the node's start: its limits may be new, or it was switched off for
/// long. With a whole `keep.hold_max`, a node that restarts every night would never end a hold.
const HOLD_AFTER_START: Duration = Duration::from_secs(3600);

/// Entries may stay a tenth of their age limit longer. Half of that is for the wait for a seal.
const SEALS_PER_AGE: u32 = 20;
/// After each seal a node prepares a whole new file. This is within the minute of a time mark.
const SEAL_INTERVAL_MIN: Duration = Duration::from_secs(30);

/// The [`Settings::seal_interval`](crate::Settings::seal_interval) that `keep.age_max` needs.
#[must_use]
pub fn seal_interval(age_max: Duration) -> Duration {
    (age_max / SEALS_PER_AGE).max(SEAL_INTERVAL_MIN)
}

/// The settings `keep.*`; `None` sets no limit.
#[derive(Clone, Copy, Debug, Default)]
pub struct Keep {
    pub bytes_max: Option<Length>,
    pub age_max: Option<Duration>,
    pub hold_max: Duration,
    pub never_before: Option<Duration>,
}

/// How far the log may exceed `keep.bytes_max`, so that the copies of services push no other data
/// out of it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Leeway {
    /// What services have copied from the log's start.
    pub moved: Length,
    /// The disks have no room for a longer log.
    pub length_max: Length,
}

impl Leeway {
    fn widen(self, limit: Length) -> Length {
        limit.max(Length::new(limit.get().saturating_add(self.moved.get())).min(self.length_max))
    }
}

/// The committed log at one moment. Its methods read the disk.
#[derive(Debug)]
pub struct CommittedLog {
    reader: LogReader,
    /// Those of the segments with a committed batch.
    bases: Vec<Offset>,
    end: Offset,
}

impl CommittedLog {
    #[must_use]
    pub fn new(reader: LogReader, end: Offset) -> Self {
        let kept = reader.start()..end;
        let bases = reader.segments().into_iter().map(|segment| segment.header.base_offset);
        Self { bases: bases.filter(|base| kept.contains(base)).collect(), reader, end }
    }

    /// See [`since::offset_at`].
    #[must_use]
    pub fn offset_at(&self, time: Duration) -> Offset {
        let read = |at, max| self.reader.read(at, max, self.end).ok();
        since::offset_at(time, &self.bases, self.end, &read)
    }

    fn reached_by(&self, offset: Offset) -> Option<Duration> {
        let read = |at, max| self.reader.read(at, max, self.end).ok();
        (offset <= self.end).then(|| since::reached_by(offset, &self.bases, self.end, &read))?
    }

    /// The request to drop what lies before an offset, and where the log begins after it.
    #[must_use]
    pub fn trim(&self, before: Offset) -> (AdminRequest, Offset) {
        match AdminRequest::trim(&self.reader, before, self.end) {
            order @ AdminRequest::Trim { to, .. } => (order, to.offset),
            order => (order, Offset::ZERO),
        }
    }

    /// As [`Self::trim`], but it stops at `hold`, which may be an archive's position (S44, S47).
    #[must_use]
    pub fn trim_within(&self, before: Offset, hold: Option<Offset>) -> (AdminRequest, Offset) {
        let (mut order, start) = self.trim(hold.map_or(before, |hold| hold.min(before)));
        if let AdminRequest::Trim { asked, .. } = &mut order {
            *asked = before;
        }
        (order, start)
    }

    /// The first byte that is kept.
    #[must_use]
    pub fn start(&self) -> Offset {
        self.bases.first().copied().unwrap_or(self.end)
    }
}

/// What retention would trim if no cursor had a hold (S47).
#[derive(Clone, Copy, Debug, Default)]
pub struct Overdue {
    pub end: Offset,
    /// Where the last user's entry in it ends.
    pub users_end: Offset,
    /// Whether retention has a limit at all.
    pub has_limit: bool,
    /// Whether it would trim more if an archive had got further (S44).
    pub waits_for_archive: bool,
}

/// The offsets that no trim passes.
#[derive(Clone, Copy, Debug, Default)]
pub struct Stops {
    /// The lowest hold (S47).
    pub hold: Option<Offset>,
    /// What the archives have reached (S44).
    pub archive: Option<Offset>,
}

impl Stops {
    #[must_use]
    pub fn lowest(self) -> Option<Offset> {
        self.hold.into_iter().chain(self.archive).min()
    }
}

/// What the leader has to do.
#[derive(Debug, Default)]
pub struct Plan {
    pub trim: Option<AdminRequest>,
    pub hold: Option<Hold>,
    /// The cursor of `hold`, and the faster ones that would hold the trim back without it.
    pub holding: Vec<String>,
    pub overdue: Overdue,
    /// More is to be trimmed once the log is committed beyond this offset.
    pub full_at: Option<Offset>,
    /// All entries are too old, but the last one's end lies inside a segment, which stays until a
    /// late seal follows (S36).
    pub is_overdue: bool,
}

/// What a leader remembers between two plans. A new leader finds it again in the time marks.
#[derive(Debug, Default)]
pub struct Retention {
    keep: Keep,
    leeway: Leeway,
    /// For how long the node had run when it began to lead.
    uptime: Duration,
    /// When the node started, since 1970.
    started: Option<Duration>,
    aged: Search,
    unprotected: Search,
    is_log_ahead: bool,
    /// Finds the entries that `aged` misses while the log's time is ahead.
    scan: Option<AgeScan>,
    /// Since when a segment with a cursor is beyond the limits, by its base.
    due_since: BTreeMap<Offset, Duration>,
}

/// The last search for the end of the entries that have a certain age.
#[derive(Debug, Default)]
struct Search {
    made: Duration,
    found: Offset,
}

impl Search {
    fn older_than(&mut self, age: Duration, log: &CommittedLog, now: Option<Duration>) -> Offset {
        let interval = (age / SEARCHES_PER_AGE).min(SEARCH_INTERVAL_MAX);
        if let Some(now) = now.filter(|now| now.abs_diff(self.made) >= interval) {
            *self = Self { made: now, found: log.offset_at(now.saturating_sub(age)) };
        }
        self.found
    }
}

impl Retention {
    /// For a leader whose process has run for `uptime`.
    #[must_use]
    pub fn new(keep: Keep, uptime: Duration) -> Self {
        Self { keep, uptime, ..Self::default() }
    }

    /// For the plans from now on.
    pub const fn set_leeway(&mut self, leeway: Leeway) {
        self.leeway = leeway;
    }

    /// Whether the log's time is ahead of the clocks, and the log has clock readings.
    pub const fn set_log_ahead(&mut self, is_ahead: bool) {
        self.is_log_ahead = is_ahead;
    }

    /// Where the entries end that are beyond `keep.age_max`.
    fn aged_end(&mut self, age: Duration, log: &CommittedLog, now: Option<Duration>) -> Offset {
        let by_marks = self.aged.older_than(age, log, now);
        let Some(now) = now.filter(|_| self.is_log_ahead) else {
            self.scan = None;
            return by_marks;
        };
        self.scan.take_if(|it| !it.holds_at(now) || it.at() < log.start());
        let scan = self.scan.get_or_insert_with(|| {
            let base = log.bases.iter().rfind(|base| **base < by_marks);
            AgeScan::new(base.copied().unwrap_or(log.start()))
        });
        let (end, mut needed) = (log.end.min(scan.at() + SCAN_MAX), scan.feed(&[], age, now));
        while let Some(least) = needed
            && scan.at() < end
            && let Ok(bytes) = log.reader.read(scan.at(), least.max(SCAN_READ_BYTES), log.end)
            && bytes.len() >= least
        {
            needed = scan.feed(&bytes, age, now);
        }
        by_marks.max(scan.old_end())
    }

    fn bytes_max(&self) -> Option<Length> {
        self.keep.bytes_max.map(|limit| self.leeway.widen(limit))
    }

    /// Plans for the time `now`, since 1970, if the leader knows it. Cursors hold nothing while a
    /// majority `is_full`, since they cannot move either. `names` are those without a hold. The
    /// positions of archives among them count only through `stops`.
    pub fn plan(
        &mut self,
        log: &CommittedLog,
        now: Option<Duration>,
        names: &[Name],
        stops: Stops,
        is_full: bool,
    ) -> Plan {
        self.started = self.started.or(now.map(|now| now.saturating_sub(self.uptime)));
        let start = log.start();
        self.due_since = self.due_since.split_off(&start);
        let Range { start: clients_end, end: due } = self.due(log, now);
        // The trim moves a cursor that has passed all clients' entries. But one at the base of a
        // segment may be an archiver's, which needs every byte.
        let is_behind = |at: &Offset| *at < clients_end || log.bases.binary_search(at).is_ok();
        let readers = names.iter().filter(|it| !is_position(&it.name));
        let cursors = readers.filter_map(|it| Some((Offset::new(it.offset?), &it.name)));
        let mut cursors: Vec<_> =
            cursors.filter(|(at, _)| (start..due).contains(at) && is_behind(at)).collect();
        cursors.sort_unstable();
        let mut cursors = cursors.into_iter().filter(|_| !is_full);
        let held = cursors.find_map(|(at, name)| {
            let left = now.map_or(self.keep.hold_max, |now| self.hold_left(at, log, now));
            (!left.is_zero()).then_some((at, name, left))
        });
        let holding =
            held.map(|(_, name, _)| name).into_iter().chain(cursors.map(|(_, name)| name));
        let holding = holding.cloned().collect();
        let before = held.map_or(due, |(at, ..)| at).min(stops.archive.unwrap_or(due));
        let waits_for_archive = stops.archive.is_some_and(|at| at.max(start) < due);
        let has_limit = self.keep.bytes_max.is_some() || self.keep.age_max.is_some();
        let overdue = match log.trim(before) {
            (AdminRequest::Trim { passed, .. }, end) => {
                Overdue { end, users_end: passed.start.min(end), has_limit, waits_for_archive }
            }
            (_, end) => Overdue { end, users_end: end, has_limit, waits_for_archive },
        };
        let (order, to) = log.trim_within(before, stops.hold);
        let hold = held.map(|(_, name, left)| Hold {
            cursor: name.clone(),
            bytes: (due - overdue.end.max(start)).get(),
            left_s: left.as_secs(),
        });
        let full_at = |max: Length| {
            let next = log.bases.iter().map(|base| *base + max).find(|at| *at >= log.end);
            next.unwrap_or(log.end + Length::of(BATCH_BYTES))
        };
        let full_at = self.bytes_max().map(full_at);
        let is_overdue = due <= start
            && self.aged.found == log.end
            && self.keep.never_before <= self.keep.age_max
            && last_clients_end(&log.reader, log.end).is_some_and(|at| start < at && at < log.end);
        let trim = (to > start).then_some(order);
        Plan { trim, hold, holding, overdue, full_at, is_overdue }
    }

    /// From the end of the last user's entry that is due, to where the log would begin without
    /// cursors.
    fn due(&mut self, log: &CommittedLog, now: Option<Duration>) -> Range<Offset> {
        let by_size = self.bytes_max().map(|max| {
            log.bases.iter().copied().find(|base| log.end - *base <= max).unwrap_or(log.end)
        });
        let by_age = self.keep.age_max.map(|age| self.aged_end(age, log, now));
        let mut due = by_size.max(by_age).unwrap_or_default();
        if let Some(age) = self.keep.never_before.filter(|_| due > log.start()) {
            due = due.min(self.unprotected.older_than(age, log, now));
        }
        match log.trim(due) {
            (AdminRequest::Trim { passed, .. }, to) => passed.start.min(to)..to,
            (_, to) => to..to,
        }
    }

    /// How much longer a cursor holds its segment, which is sealed and beyond the limits.
    fn hold_left(&mut self, cursor: Offset, log: &CommittedLog, now: Duration) -> Duration {
        let next = log.bases.partition_point(|base| *base <= cursor);
        let base = log.bases[next - 1];
        let keep = Keep { bytes_max: self.bytes_max(), ..self.keep };
        let since = self.due_since.entry(base).or_insert_with(|| {
            let reached = |offset| log.reached_by(offset).unwrap_or(now);
            let aged = |age| reached(log.bases.get(next).copied().unwrap_or(log.end)) + age;
            let by_size = keep.bytes_max.map(|max| reached(base + max + Length::new(1)));
            let by_limits = by_size.into_iter().chain(keep.age_max.map(aged)).min();
            by_limits.max(keep.never_before.map(aged)).map_or(now, |since| since.min(now))
        });
        let earliest = self.started.unwrap_or(now) + keep.hold_max.min(HOLD_AFTER_START);
        (*since + keep.hold_max).max(earliest).saturating_sub(now)
    }
}

#[cfg(test)]
mod tests;
