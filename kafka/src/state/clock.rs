//! How old entries are, by the log's time marks. It also knows that of trimmed entries.

use super::table::{Stored, Table};
use crate::state::command::TimeMark;

/// An entry was appended within this time after its time mark.
const MARK_INTERVAL_MS: u64 = 60_000;
/// A busy log has many more time marks than are worth a row.
const STEP_MS_MIN: u64 = 30_000;
/// Old rows are thinned out until their distance is this part of their age. Ten years then take
/// fewer than two thousand rows.
const STEPS_PER_AGE: u64 = 64;

/// Offsets of entries, by their time marks.
pub(crate) struct Clock(Table<u64, u64>);

impl Default for Clock {
    fn default() -> Self {
        Self(Table::new(b'C'))
    }
}

impl Clock {
    pub(super) fn table(&mut self) -> &mut dyn Stored {
        &mut self.0
    }

    /// Never ahead of the log's time, and usually up to a minute behind.
    pub(crate) fn now_ms(&self) -> u64 {
        self.0.last_key_value().map_or(0, |(time, _)| *time)
    }

    /// All entries before the returned offset are at least so old.
    pub(crate) fn older_than(&self, age_ms: u64) -> u64 {
        let time = self.now_ms().checked_sub(age_ms.saturating_add(MARK_INTERVAL_MS));
        time.and_then(|time| self.0.range(..=time).next_back()).map_or(0, |(_, offset)| *offset)
    }

    /// All entries before the returned offset were appended before this time.
    pub(crate) fn offset_before(&self, unix_ms: u64) -> u64 {
        self.0.range(..unix_ms).next_back().map_or(0, |(_, offset)| *offset)
    }

    /// The last known time before the entry at this offset was appended.
    pub(crate) fn time_of(&self, at: u64) -> Option<u64> {
        self.0.iter().rev().find(|(_, offset)| **offset <= at).map(|(time, _)| *time)
    }

    pub(super) fn note(&mut self, TimeMark { offset, unix_ms }: TimeMark) {
        if unix_ms < self.now_ms().saturating_add(STEP_MS_MIN) {
            return;
        }
        self.0.insert(unix_ms, offset);
        let times: Vec<u64> = self.0.keys().copied().collect();
        let mut before = times[0];
        for &[time, after] in times[1..].array_windows() {
            if after - before <= (unix_ms - after) / STEPS_PER_AGE {
                self.0.remove(&time);
            } else {
                before = time;
            }
        }
    }
}
