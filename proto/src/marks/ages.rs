//! Finds the old entries of a log whose time is ahead of the clocks. Source:
//! docs/reference/format.md#clock-readings.
//!
//! Keeps:  nobody can tell a clock that was ahead from one that is behind. So the scan passes only
//!         time marks that still lie in the future. Once a clock that was behind is set, its marks
//!         protect all entries again.

use std::time::Duration;

use crate::entry::{EntryError, EntryRef};
use crate::marks::{AHEAD_MIN, VALID, reading_of, told_by};
use crate::{Offset, TermTag};

/// A scan of the log that can go on later, with a later time.
#[derive(Clone, Copy, Debug)]
pub struct AgeScan {
    at: Offset,
    old_end: Offset,
    term: Option<TermTag>,
    /// The time within a minute after which the entry at `at` was appended, if that is known.
    current: Option<Duration>,
    /// The highest time that was passed as old. A clock that says less afterwards is behind.
    highest_old: Duration,
    /// The lowest time that was passed because it lay in the future.
    lowest_future: Duration,
}

impl AgeScan {
    /// An entry must begin at `from`.
    #[must_use]
    pub const fn new(from: Offset) -> Self {
        Self {
            at: from,
            old_end: Offset::ZERO,
            term: None,
            current: None,
            highest_old: Duration::ZERO,
            lowest_future: Duration::MAX,
        }
    }

    /// Where the bytes for the next call of [`Self::feed`] begin.
    #[must_use]
    pub const fn at(&self) -> Offset {
        self.at
    }

    /// All entries before this offset are old.
    #[must_use]
    pub const fn old_end(&self) -> Offset {
        self.old_end
    }

    /// Whether all that was passed as future is still so at `now`. Otherwise scan anew.
    #[must_use]
    pub fn holds_at(&self, now: Duration) -> bool {
        is_future(self.lowest_future, now)
    }

    /// Passes the entries in `bytes` that are older than `age` at the time `now`, since 1970.
    /// Returns how many bytes the next call needs at least, or `None` at a young or damaged entry.
    pub fn feed(&mut self, mut bytes: &[u8], age: Duration, now: Duration) -> Option<usize> {
        let limit = now.saturating_sub(age);
        loop {
            if self.current.is_some_and(|time| time + VALID <= limit) {
                self.old_end = self.at;
            }
            let entry = match EntryRef::decode(self.at, bytes) {
                Ok(entry) => entry,
                Err(EntryError::Short { needed, .. }) => return Some(needed),
                Err(_) => return None,
            };
            let (kind, term) = (entry.prefix.kind, Some(entry.prefix.term));
            let mark = told_by(kind, entry.payload).filter(|it| it.marks_follow).map(|it| it.time);
            match mark.or_else(|| reading_of(kind, entry.payload)) {
                Some(time) if is_future(time, now) => {
                    (self.current, self.lowest_future) = (None, self.lowest_future.min(time));
                }
                Some(time) if time >= limit => return None,
                Some(time) if time >= self.highest_old => {
                    (self.current, self.highest_old, self.old_end) = (Some(time), time, self.at);
                }
                None if term == self.term => {}
                _ => self.current = None,
            }
            (self.at, self.term) = (entry.end(), term);
            bytes = &bytes[entry.len().as_usize()..];
        }
    }
}

fn is_future(time: Duration, now: Duration) -> bool {
    time >= now.saturating_add(AHEAD_MIN)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::entry::{Kind, Prefix, encode_into};
    use crate::marks::{READING, TIME, millis};
    use crate::{Sequence, WriterId, crc32c};

    const YEAR: u64 = 365 * 24;

    /// How many entries are ten hours old at the hour `now`. Each follows a mark or a reading.
    fn old_entries(times: &[(u8, u64)], now: u64) -> usize {
        let (mut log, mut ends) = (Vec::new(), Vec::new());
        for &(first_byte, hour) in times {
            let time = millis(Duration::from_hours(hour)).to_le_bytes();
            let control = [&[first_byte][..], &time].concat();
            for (kind, payload) in [(Kind::Control, &control[..]), (Kind::Data, b"entry")] {
                let prefix = Prefix {
                    kind,
                    last_of_batch: true,
                    payload_len: u32::try_from(payload.len()).unwrap(),
                    term: TermTag::new(1),
                    writer: WriterId::new(u64::from(kind == Kind::Data)),
                    sequence: Sequence::new(0),
                };
                let at = Offset::new(log.len() as u64);
                encode_into(&mut log, at, &prefix, payload, crc32c(payload));
            }
            ends.push(Offset::new(log.len() as u64));
        }
        let mut scan = AgeScan::new(Offset::ZERO);
        scan.feed(&log, Duration::from_hours(10), Duration::from_hours(now));
        ends.partition_point(|end| *end <= scan.old_end())
    }

    #[test]
    fn entries_behind_a_mark_in_the_future_age_by_the_readings() {
        let log = [(TIME, 100), (TIME, YEAR), (READING, 101), (TIME, YEAR), (READING, 105)];
        assert_eq!([109, 111, 112, 116].map(|now| old_entries(&log, now)), [0, 1, 3, 5]);
    }

    #[test]
    fn readings_of_a_clock_that_was_behind_make_no_entry_old() {
        let log = [(TIME, 100), (TIME, 200), (READING, 3)];
        assert_eq!([3, 150, 200, 209].map(|now| old_entries(&log, now)), [0, 1, 1, 1]);
        let ahead_before = [(TIME, YEAR), (READING, 200), (READING, 3)];
        assert_eq!([3, 200, 211].map(|now| old_entries(&ahead_before, now)), [0, 0, 2]);
    }
}
