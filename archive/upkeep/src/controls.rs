//! What checks, restores and expiry learn from the control entries of an archived log.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use loglog_archive::{Archive, ArchiveError};
use loglog_core::log::control::Control;
use loglog_core::log::names::{Claim, Named, Statement};
use loglog_proto::entry::{EntryRef, Kind, encode_into};
use loglog_proto::limits::WRITER_MEMORY;
use loglog_proto::marks::WITHOUT_MARK_MAX;
use loglog_proto::versions::{
    CLAIMS, CLOCK_READINGS, CURSORS_OF_ALL, HOLDS, LATE_SEALS, SEALS, SERVICE_ENTRIES,
};
use loglog_proto::{Length, Offset, crc32c, service, walk};

#[derive(Clone)]
pub struct Hold {
    pub name: String,
    pub offset: Offset,
    pub cursor: Offset,
    /// The last entry that names it.
    pub(crate) stated_at: Offset,
}

/// Each control entry among the whole and checked entries at `at`, with its offset.
fn controls(at: Offset, bytes: &[u8]) -> impl Iterator<Item = (Offset, Control)> {
    let mut entries = walk::Entries::unchecked(at, bytes);
    std::iter::from_fn(move || entries.next_entry().ok()?)
        .filter(|entry| entry.prefix.kind == Kind::Control)
        .filter_map(|entry| Some((entry.offset, Control::decode(entry.payload).ok()?)))
}

/// The lowest level at which a log may have these entries, or 0 if the archive's own is enough.
pub fn level_needed(at: Offset, bytes: &[u8]) -> u32 {
    let of_name = |named: Option<Named>| match named {
        Some(Named::Held { claim: Claim::NONE, .. }) => HOLDS,
        Some(Named::Held { .. }) => CLAIMS,
        Some(Named::Opened(_)) => SERVICE_ENTRIES,
        Some(Named::OfAll(_)) => CURSORS_OF_ALL,
        _ => 0,
    };
    let levels = controls(at, bytes).map(|(_, control)| match control {
        Control::Seal => SEALS,
        Control::LateSeal(_) => LATE_SEALS,
        Control::UsersEnd(_) => SERVICE_ENTRIES,
        Control::Reading(_) => CLOCK_READINGS,
        Control::Names(it) => it.names.into_iter().map(|it| of_name(it.1)).max().unwrap_or(0),
        Control::Trim(_) | Control::Members { .. } | Control::Time(_) => 0,
    });
    levels.max().unwrap_or(0)
}

pub struct Holds {
    /// The lowest first.
    pub all: Vec<Hold>,
    /// Whether services have entries, although no hold and no list of all names was found.
    pub are_lost: bool,
}

fn has_service_entry(at: Offset, bytes: &[u8]) -> bool {
    let mut entries = walk::Entries::unchecked(at, bytes);
    std::iter::from_fn(|| entries.next_entry().ok()?)
        .any(|it| service::is_marked(it.prefix.writer, it.prefix.sequence))
}

/// The holds of a log that ends at `end`. Its last part has all names (S41).
pub async fn holds(archive: &Archive, end: Offset) -> Result<Holds, ArchiveError> {
    let (mut has_all, mut has_services) = (false, false);
    let (begin, mut statements) = (end.saturating_back(WRITER_MEMORY), BTreeMap::new());
    let segments = archive.segments().into_iter().filter(|it| it.end > begin && it.start < end);
    for segment in segments.rev() {
        let mut scan = archive.scan(segment.start..segment.end.min(end)).await?;
        let mut at = segment.start;
        while let Some(bytes) = scan.next().await? {
            for (offset, control) in controls(at, &bytes) {
                if let Control::Names(statement) = control {
                    has_all |= statement.is_full;
                    statements.insert(offset, statement);
                }
            }
            has_services = has_services || has_service_entry(at, &bytes);
            at = scan.scanned().end;
        }
        if has_all {
            break;
        }
    }
    Ok(holds_after(statements, has_services))
}

/// The holds that these `statements` leave, each of which comes with its offset.
fn holds_after(statements: BTreeMap<Offset, Statement>, has_services: bool) -> Holds {
    let has_all = statements.values().any(|it| it.is_full);
    let mut holds = Vec::<Hold>::new();
    for (stated_at, statement) in statements {
        holds.retain(|_| !statement.is_full);
        for (name, named) in statement.names {
            holds.retain(|it| it.name != name);
            if let Some(Named::Held { cursor, hold: offset, .. }) = named {
                holds.push(Hold { name, offset, cursor, stated_at });
            }
        }
    }
    holds.sort_by_key(|it| it.offset);
    Holds { are_lost: has_services && !has_all && holds.is_empty(), all: holds }
}

/// The control entries that begin in `range`, which lies in the segment that begins at its start.
async fn controls_in(
    archive: &Archive,
    range: Range<Offset>,
) -> Result<Vec<(Offset, Control)>, ArchiveError> {
    let (mut at, mut all) = (range.start, Vec::new());
    let mut scan = archive.scan(range).await?;
    while let Some(bytes) = scan.next().await? {
        all.extend(controls(at, &bytes));
        at = scan.scanned().end;
    }
    Ok(all)
}

/// Searches an archive by time. It remembers the first time mark of the segments that it has read.
#[derive(Default)]
pub struct Marks(BTreeMap<Offset, Option<Duration>>);

const fn time_of((offset, control): &(Offset, Control)) -> Option<(Offset, Duration)> {
    if let Control::Time(time) = control { Some((*offset, *time)) } else { None }
}

impl Marks {
    /// The first time mark in these `segments`. A leader writes one after each MiB.
    async fn first(
        &mut self,
        archive: &Archive,
        segments: &[Range<Offset>],
    ) -> Result<Option<Duration>, ArchiveError> {
        let end = segments.first().map_or(Offset::ZERO, |it| it.start + WITHOUT_MARK_MAX);
        for segment in segments.iter().take_while(|it| it.start < end) {
            if let Entry::Vacant(unknown) = self.0.entry(segment.start) {
                let (mut scan, mut at, mut found) =
                    (archive.scan(segment.clone()).await?, segment.start, None);
                while found.is_none()
                    && at < segment.start + WITHOUT_MARK_MAX
                    && let Some(bytes) = scan.next().await?
                {
                    found = controls(at, &bytes).find_map(|it| time_of(&it));
                    at = scan.scanned().end;
                }
                // The last segment may still get a mark.
                if found.is_some() || segment.end < archive.range().end {
                    unknown.insert(found.map(|(_, time)| time));
                }
            }
            if let Some(Some(time)) = self.0.get(&segment.start) {
                return Ok(Some(*time));
            }
        }
        Ok(None)
    }

    /// The last time mark before `time` since 1970, if one lies in a segment that ends behind
    /// `known`. All entries before that offset are older. Where marks are missing, it finds an
    /// earlier one.
    pub async fn last_before(
        &mut self,
        archive: &Archive,
        time: Duration,
        known: Offset,
    ) -> Result<Option<Offset>, ArchiveError> {
        let mut segments = archive.segments();
        segments.retain(|it| it.end > known);
        self.0.retain(|base, _| segments.first().is_some_and(|it| it.start <= *base));
        let (mut older, mut newer) = (0, segments.len());
        while older < newer {
            let middle = older.midpoint(newer);
            let is_older = match self.first(archive, &segments[middle..newer]).await {
                // Objects turn cold by their age. The answer comes from marks that were read.
                Err(ArchiveError::Cold { .. }) => true,
                first => first?.is_some_and(|it| it < time),
            };
            if is_older {
                older = middle + 1;
            } else {
                newer = middle;
            }
        }
        let Some(last) = older.checked_sub(1) else { return Ok(None) };
        Ok(last_mark_before(&controls_in(archive, segments[last].clone()).await?, time))
    }
}

fn last_mark_before(controls: &[(Offset, Control)], time: Duration) -> Option<Offset> {
    let older = controls.iter().filter_map(time_of).take_while(|(_, told)| *told < time);
    older.last().map(|(offset, _)| offset)
}

/// Where the last trim in `range` has let the nodes' log begin. The search ends at a cold object.
pub async fn last_trim(
    archive: &Archive,
    range: Range<Offset>,
) -> Result<Option<Offset>, ArchiveError> {
    let segments = archive.segments().into_iter().rev();
    for segment in segments.filter(|it| it.end > range.start && it.start < range.end) {
        let found = match controls_in(archive, segment.start..segment.end.min(range.end)).await {
            // An earlier start only keeps too much, until the next trim.
            Err(ArchiveError::Cold { .. }) => break,
            found => found?,
        };
        if let Some((_, Control::Trim(start))) =
            found.into_iter().rfind(|(_, it)| matches!(it, Control::Trim(_)))
        {
            return Ok(Some(start.offset));
        }
    }
    Ok(None)
}

impl Hold {
    pub fn moved_back_to(&self, offset: Offset) -> Self {
        Self { offset: offset.min(self.offset), ..self.clone() }
    }

    /// The whole entries `bytes`, which lie at `at`, with this hold's offset in place of the one
    /// that they state. `None` if its last entry is among them, and cannot be changed in place.
    pub fn restate(&self, at: Offset, bytes: Bytes) -> Option<Bytes> {
        if !(at..at + Length::of(bytes.len())).contains(&self.stated_at) {
            return Some(bytes);
        }
        let (before, rest) = bytes.split_at((self.stated_at - at).as_usize());
        let entry = EntryRef::decode(self.stated_at, rest).ok()?;
        let Ok(Control::Names(mut statement)) = Control::decode(entry.payload) else { return None };
        for (_, named) in statement.names.iter_mut().filter(|(name, _)| *name == self.name) {
            if let Some(Named::Held { hold, .. }) = named {
                *hold = self.offset;
            }
        }
        let (payload, mut new) = (Control::Names(statement).encode(), before.to_vec());
        (payload.len() == entry.payload.len()).then_some(())?;
        encode_into(&mut new, entry.offset, &entry.prefix, &payload, crc32c(&payload));
        new.extend_from_slice(&rest[entry.len().as_usize()..]);
        Some(new.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A hold's name, and its offset unless it is released.
    type Change<'a> = (&'a str, Option<u64>);

    /// Each statement says whether it is full.
    fn holds_of(statements: &[(bool, &[Change<'_>])]) -> Holds {
        let held = |at| {
            let hold = Offset::new(at);
            Named::Held { cursor: hold, hold, live_bytes: 0, claim: Claim::NONE }
        };
        let statements = (0..).zip(statements).map(|(at, (is_full, names))| {
            let names = names.iter().map(|(name, at)| ((*name).to_owned(), at.map(held))).collect();
            (Offset::new(at), Statement { is_full: *is_full, names })
        });
        holds_after(statements.collect(), true)
    }

    #[test]
    fn holds_follow_from_the_last_full_statement_and_the_changes_behind_it() {
        let holds = holds_of(&[
            (false, &[("old", Some(1))]),
            (true, &[("moved", Some(2)), ("released", Some(3)), ("kept", Some(5))]),
            (false, &[("moved", Some(9)), ("released", None)]),
        ]);
        let found: Vec<_> = holds.all.iter().map(|it| (&*it.name, it.offset.get())).collect();
        assert_eq!(found, [("kept", 5), ("moved", 9)]);
    }

    #[test]
    fn holds_are_lost_if_services_write_and_no_statement_tells_of_them() {
        assert!(holds_of(&[]).are_lost);
        assert!(!holds_of(&[(true, &[])]).are_lost);
    }

    #[test]
    fn the_point_is_the_last_mark_before_the_time_whatever_readings_say() {
        let seconds = Duration::from_secs;
        let all =
            [Control::Time(seconds(10)), Control::Time(seconds(70)), Control::Reading(seconds(5))];
        let all: Vec<_> = (0..).map(Offset::new).zip(all).collect();
        let found = [10, 70, 71].map(|it| last_mark_before(&all, seconds(it)).map(Offset::get));
        assert_eq!(found, [None, Some(0), Some(1)]);
    }
}
