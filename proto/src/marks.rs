//! Time marks: entries in which a leader tells its clock. Source:
//! docs/reference/format.md#time-marks.

mod ages;

use std::time::Duration;

pub use self::ages::AgeScan;

use crate::entry::Kind;
use crate::position::Length;

/// The next append after this many bytes has a mark before it.
pub const MARK_EVERY: Length = Length::new(1 << 20);
/// A part of the log without a mark that is longer than this was written without the time. Entries
/// may have 16 MiB.
pub const WITHOUT_MARK_MAX: Length = Length::new(20 << 20);
/// An entry was appended less than this long after the mark before it, by the leader's clock.
pub const VALID: Duration = Duration::from_secs(60);

/// From this distance on, a time in the log is ahead of the clocks. Less has passed soon.
pub const AHEAD_MIN: Duration = Duration::from_hours(1);

/// The start of 2025. A clock that says less was reset, so nobody writes a reading of it: entries
/// would look decades old as soon as that clock is set to any time before the newest mark.
pub const READING_MIN: Duration = Duration::from_secs(1_735_689_600);

/// The first byte of a clock reading, which has the layout of [`TIME`]. Unlike a mark it may fall.
pub const READING: u8 = 7;
/// The first byte of a control entry that tells the time. Milliseconds since 1970 follow, as a u64.
pub const TIME: u8 = 3;
/// Set in the clock of an entry that opens a term if time marks follow in that term.
const MARKS_FOLLOW: u64 = 1 << 63;

/// What an entry says of the time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Told {
    /// The leader's clock, since 1970.
    pub time: Duration,
    /// Whether another mark stands before each entry that was appended [`VALID`] later. Not in
    /// clusters of level 1.
    pub marks_follow: bool,
}

impl Told {
    /// The payload of an entry that opens a term.
    #[must_use]
    pub fn noop(self) -> [u8; 8] {
        let flag = if self.marks_follow { MARKS_FOLLOW } else { 0 };
        (millis(self.time) | flag).to_le_bytes()
    }
}

/// Milliseconds of a time since 1970, below 2^63.
#[must_use]
pub fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX) & !MARKS_FOLLOW
}

/// What an entry tells, if it is a time mark or opens a term.
#[must_use]
pub fn told_by(kind: Kind, payload: &[u8]) -> Option<Told> {
    let (clock, is_mark) = match (kind, payload) {
        (Kind::Noop, clock) => (clock, false),
        (Kind::Control, [TIME, clock @ ..]) => (clock, true),
        _ => return None,
    };
    let clock = u64::from_le_bytes(clock.try_into().ok()?);
    let time = Duration::from_millis(clock & !MARKS_FOLLOW);
    Some(Told { time, marks_follow: is_mark || clock & MARKS_FOLLOW != 0 })
}

/// What the clocks said, if the entry is a clock reading.
#[must_use]
pub fn reading_of(kind: Kind, payload: &[u8]) -> Option<Duration> {
    let (Kind::Control, [READING, clock @ ..]) = (kind, payload) else { return None };
    Some(Duration::from_millis(u64::from_le_bytes(clock.try_into().ok()?)))
}
