//! Times: the leader's clock in the log, so that readers find what was appended since a moment.
//!
//! Keeps:  times never fall, even if a leader's clock does. An entry lies at most [`MARK_EVERY`]
//!         and the batch that reached it behind a mark, and was proposed less than [`VALID`] after
//!         it, unless its leader did not know the time yet and said so when it opened its term.
//!
//! Source: docs/reference/format.md#time-marks.

use std::ops::Range;
use std::time::Duration;

use loglog_proto::Offset;
use loglog_proto::entry::Kind;
use loglog_proto::marks::{MARK_EVERY, READING_MIN, VALID, reading_of, told_by};
use loglog_proto::seal::{clients_end, is_seal};

/// The newest time in the log, and the newest seal.
#[derive(Clone, Copy, Debug, Default)]
pub struct Times {
    /// What the leader's clock said, since 1970.
    newest: Duration,
    /// What the last mark or clock reading says.
    last: Duration,
    /// Where the last time stands, unless that was truncated or no marks follow it.
    at: Option<Offset>,
    /// Where the last seal stands, unless that was truncated.
    sealed_at: Offset,
    /// Where the last client's entry before that seal ends.
    sealed_end: Offset,
}

impl Times {
    /// An entry that no client wrote was added to the log at `offset`.
    pub fn note(&mut self, offset: Offset, kind: Kind, payload: &[u8]) {
        if let Some(told) = told_by(kind, payload) {
            let at = told.marks_follow.then_some(offset);
            (self.newest, self.at) = (told.time.max(self.newest), at);
            self.last = told.time;
        } else if let Some(time) = reading_of(kind, payload) {
            self.last = time;
        } else if is_seal(kind, payload) {
            // The last mark may be trimmed before the entries that follow.
            self.at = None;
            self.sealed_at = offset;
            self.sealed_end = clients_end(kind, payload).unwrap_or(offset);
        }
    }

    /// What was added to the log from `end` on is gone.
    pub(crate) fn roll_back(&mut self, end: Offset) {
        self.at = self.at.filter(|at| *at < end);
        if self.sealed_at >= end {
            (self.sealed_at, self.sealed_end) = (Offset::ZERO, Offset::ZERO);
        }
    }

    /// From the end of a client's entry to the last seal. Empty unless that seal is late.
    pub(crate) const fn before_seal(&self) -> Range<Offset> {
        self.sealed_end..self.sealed_at
    }

    /// What a mark says that is written now.
    pub(crate) fn now(&self, clock: Duration) -> Duration {
        clock.max(self.newest)
    }

    /// Whether a mark has to stand before the next append, which begins at `end`.
    pub(crate) fn is_due(&self, clock: Duration, end: Offset) -> bool {
        self.now(clock) - self.newest >= VALID || self.at.is_none_or(|at| end >= at + MARK_EVERY)
    }

    /// Whether a clock reading has to stand before the next append, although no mark is due.
    pub(crate) fn is_reading_due(&self, clock: Duration) -> bool {
        clock >= READING_MIN && clock.abs_diff(self.last) >= VALID
    }
}

#[cfg(test)]
mod tests {
    use loglog_proto::marks::Told;

    use super::*;

    #[test]
    fn a_mark_is_due_after_a_minute_or_a_mebibyte_and_times_never_fall() {
        let seconds = Duration::from_secs;
        let told = |time, marks_follow| Told { time: seconds(time), marks_follow }.noop();
        let mut times = Times::default();
        assert!(times.is_due(seconds(1000), Offset::ZERO), "nothing tells the time yet");
        times.note(Offset::new(40), Kind::Noop, &told(1000, true));
        assert!(!times.is_due(seconds(1059), Offset::new(80)));
        assert!(times.is_due(seconds(1060), Offset::new(80)));
        assert!(times.is_due(seconds(1001), Offset::new(40) + MARK_EVERY));
        assert!(!times.is_due(seconds(3), Offset::new(80)), "a clock that was put back");
        assert_eq!(times.now(seconds(3)), seconds(1000));
        times.note(Offset::new(80), Kind::Noop, &told(3, true));
        assert_eq!(times.now(seconds(4)), seconds(1000));
        times.roll_back(Offset::new(80));
        assert!(times.is_due(seconds(1001), Offset::new(80)), "the last mark is gone");
        times.note(Offset::new(80), Kind::Noop, &told(1000, false));
        assert!(times.is_due(seconds(1001), Offset::new(120)), "its leader did not know the time");
    }
}
