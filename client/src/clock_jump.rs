//! Finds out whether a clock that ran ahead keeps a time from ending a restore, a cut or a read.
//!
//! Time marks never fall. So all entries after such a clock look newer than they are, and a search
//! by time answers too early. That only costs a reader time, but as an end it leaves entries out.

use std::fmt;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use loglog_platform::clock::unix_ms;
use loglog_proto::entry::Kind;
use loglog_proto::limits::READ_BYTES_MAX;
use loglog_proto::marks::{AHEAD_MIN, VALID, reading_of, told_by};
use loglog_proto::{Length, Offset, walk};

use crate::client::Client;
use crate::error::Error;
use crate::read::ReadOptions;

/// Why a time names no single offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockJump {
    /// The answer by the time marks.
    earliest: Offset,
    /// The answer by the clock readings, which logs below level 6 lack.
    by_readings: Option<Offset>,
    /// The end of the log, if that is known.
    end: Option<Offset>,
}

impl fmt::Display for ClockJump {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { earliest, by_readings, end } = self;
        write!(
            f,
            "the log's clock has run ahead, so entries from offset {earliest} on may be older than \
             their times say. "
        )?;
        match (by_readings, end) {
            (Some(at), _) => write!(f, "By the corrected clock, that time lies at offset {at}"),
            (_, Some(end)) => write!(f, "That time lies between there and the end, offset {end}"),
            (None, None) => write!(f, "That time lies between there and the end"),
        }
    }
}

/// Looks at the entries behind the offset that the time marks give for a time.
#[derive(Clone, Debug)]
pub struct JumpSearch {
    /// The time that is asked for, since 1970.
    time: Duration,
    earliest: Offset,
    /// Whether the last mark says that the entries behind it are older than `time`.
    is_older_by_marks: bool,
    /// The first mark that says `time` or later, and the newest one.
    marks: Option<(Duration, Duration)>,
    /// The longest step from one of these marks to the next.
    step_max: Duration,
    /// Whether a leader that knew the time has repeated the newest mark, since its clock was behind.
    is_repeated: bool,
    has_readings: bool,
    /// All before this offset is older than `time`, by a reading that contradicts the marks.
    by_readings: Option<Offset>,
    /// Whether the last reading says so of the entries that follow it.
    is_older: bool,
}

impl JumpSearch {
    /// So far behind its beginning a search goes. An early end must not cost reading the whole log.
    pub const BYTES_MAX: Length = Length::new(256 << 20);

    /// A search that begins with the entry at `found`, or at any earlier one.
    #[must_use]
    pub fn new(time: SystemTime, found: Offset) -> Self {
        Self {
            time: time.duration_since(UNIX_EPOCH).unwrap_or_default(),
            earliest: found,
            is_older_by_marks: false,
            marks: None,
            step_max: Duration::ZERO,
            is_repeated: false,
            has_readings: false,
            by_readings: None,
            is_older: false,
        }
    }

    /// Takes the next entry.
    pub fn note(&mut self, offset: Offset, kind: Kind, payload: &[u8]) {
        if let Some(reading) = reading_of(kind, payload).filter(|_| !self.is_older_by_marks) {
            let was_older = std::mem::replace(&mut self.is_older, reading + VALID < self.time);
            if was_older || self.is_older {
                self.by_readings = Some(offset);
            }
            self.has_readings = true;
        } else if let Some(told) = told_by(kind, payload).filter(|it| it.marks_follow) {
            if told.time < self.time {
                *self = Self::new(UNIX_EPOCH + self.time, offset);
                self.is_older_by_marks = told.time + VALID <= self.time;
                return;
            }
            let has_risen = self.marks.is_none_or(|(_, newest)| told.time > newest);
            let (first, newest) = self.marks.unwrap_or((told.time, told.time));
            self.is_older_by_marks = false;
            self.is_repeated |= kind == Kind::Noop && self.marks.is_some() && told.time == newest;
            self.step_max = self.step_max.max(told.time.saturating_sub(newest));
            self.marks = Some((first, newest.max(told.time)));
            // The clocks have caught up with the marks.
            if has_risen && std::mem::take(&mut self.is_older) {
                self.by_readings = Some(offset);
            }
        }
    }

    /// The result, once the entries up to `reached` are noted, in a log that ends at `end`.
    #[must_use]
    pub fn finish(&self, reached: Offset, end: Option<Offset>) -> Option<ClockJump> {
        self.verdict(Duration::from_millis(unix_ms()), reached, end)
    }

    fn verdict(&self, now: Duration, reached: Offset, end: Option<Offset>) -> Option<ClockJump> {
        let has_jumped = self.marks.is_some_and(|(first, newest)| {
            // A step of this length is the jump itself, which then lies behind the first mark.
            let lead = newest.saturating_sub(now);
            let is_ahead = first > now + VALID || (lead >= AHEAD_MIN && self.step_max < lead);
            // Clocks differ a little, too. That leaves no gap in the marks of a busy log.
            is_ahead || (self.is_repeated && !self.has_readings && first > self.time + VALID)
        });
        let by_readings =
            if self.is_older { end.filter(|end| reached >= *end) } else { self.by_readings };
        let jump = ClockJump { earliest: self.earliest, by_readings, end };
        (has_jumped || self.by_readings.is_some()).then_some(jump)
    }
}

impl Client {
    /// Whether entries behind `found` may be older than `time`, for which a search has given that
    /// offset. It passes holes, and ends where the log cannot be read.
    ///
    /// # Errors
    /// [`Error`] if no node answers.
    #[doc(hidden)]
    pub async fn clock_jump(
        &self,
        time: SystemTime,
        found: Offset,
    ) -> Result<Option<ClockJump>, Error> {
        let (mut search, end) = (JumpSearch::new(time, found), self.known_ends().await?.end);
        // The bytes from `at` on have no whole entry yet.
        let (mut at, mut bytes) = (found, Vec::new());
        'reading: while let next = at + Length::of(bytes.len())
            && next < end.min(found + JumpSearch::BYTES_MAX)
        {
            let read = ReadOptions::at(next).limit(Length::of(READ_BYTES_MAX)).min_end(end);
            match self.read_with(read).await {
                Ok(data) if !data.bytes.is_empty() => bytes.extend_from_slice(&data.bytes),
                Err(Error::Trimmed { start, .. }) if start > next => {
                    (at, bytes) = (start, Vec::new())
                }
                Err(error) if error.is_retryable() => return Err(error),
                // Damage behind the end may be the very reason for that end.
                Ok(_) | Err(_) => break,
            }
            let mut entries = walk::Entries::new(at, &bytes);
            while let Some(entry) = entries.next_entry().transpose() {
                let Ok(entry) = entry else { break 'reading };
                search.note(entry.offset, entry.prefix.kind, entry.payload);
            }
            (at, bytes) = (entries.at(), entries.rest().to_vec());
        }
        Ok(search.finish(at, Some(end)))
    }
}

#[cfg(test)]
mod tests {
    use loglog_proto::marks::{READING, TIME, Told};

    use super::*;

    const END: u64 = 99;

    /// Times are minutes.
    #[derive(Clone, Copy)]
    enum Says {
        Mark(u64),
        Opens(u64),
        Reading(u64),
    }
    use Says::{Mark, Opens, Reading};

    /// The answers by marks and by readings, as positions in `log`, if the time is in doubt.
    fn jump(log: &[Says], time: u64, now: u64) -> Option<(u64, Option<u64>)> {
        let mut search = JumpSearch::new(UNIX_EPOCH + Duration::from_mins(time), Offset::ZERO);
        let control = |first, time: u64| [&[first][..], &(time * 60_000).to_le_bytes()].concat();
        for (at, says) in (0..).zip(log) {
            let (kind, payload) = match *says {
                Mark(time) => (Kind::Control, control(TIME, time)),
                Reading(time) => (Kind::Control, control(READING, time)),
                Opens(time) => {
                    let told = Told { time: Duration::from_mins(time), marks_follow: true };
                    (Kind::Noop, told.noop().to_vec())
                }
            };
            search.note(Offset::new(at), kind, &payload);
        }
        let end = Offset::new(END);
        let jump = search.verdict(Duration::from_mins(now), end, Some(end))?;
        Some((jump.earliest.get(), jump.by_readings.map(Offset::get)))
    }

    #[test]
    fn right_clocks_leave_no_doubt_whatever_the_pauses() {
        let log = [Mark(10), Opens(9000), Mark(9001), Mark(9001), Opens(9500)];
        for time in [5, 11, 8000, 9001, 9200, 20_000] {
            assert_eq!(jump(&log, time, 9500), None, "{time}");
        }
    }

    #[test]
    fn readings_name_the_offset_also_after_the_clocks_have_caught_up() {
        let log = [Mark(10), Opens(9000), Opens(9000), Reading(20), Reading(30), Mark(9001)];
        for now in [40, 20_000] {
            assert_eq!(jump(&log[..5], 25, now), Some((0, Some(4))));
            assert_eq!(jump(&log[..5], 35, now), Some((0, Some(END))));
        }
        assert_eq!(jump(&log, 8000, 20_000), Some((0, Some(5))));
        assert_eq!(jump(&log, 9001, 20_000), None);
    }

    #[test]
    fn without_readings_a_mark_in_the_future_or_a_repeated_one_shows_the_jump() {
        assert_eq!(jump(&[Mark(10), Mark(9000)], 25, 40), Some((0, None)));
        assert_eq!(jump(&[Mark(10), Opens(9000), Opens(9000)], 25, 20_000), Some((0, None)));
        let ahead_for_long = [Mark(10), Mark(30), Mark(50), Mark(70), Mark(90), Mark(110)];
        assert_eq!(jump(&ahead_for_long, 25, 40), Some((0, None)));
    }

    #[test]
    fn a_time_before_the_jump_is_in_no_doubt() {
        let log = [Mark(10), Mark(20), Opens(9000), Opens(9000), Reading(30)];
        assert_eq!(jump(&log, 15, 40), None);
    }
}
