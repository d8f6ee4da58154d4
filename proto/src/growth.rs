//! Estimates from the log's recent growth how soon the disks are full.

use std::time::Duration;

use crate::position::Offset;

/// The growth is measured over once to twice this time.
const WINDOW: Duration = Duration::from_secs(600);

const HOUR: u64 = 3600;
const DAY: u64 = 24 * HOUR;
/// Few steps, since each new text of a trouble is logged, and is a new series of a metric.
const SPANS: [(u64, &str); 12] = [
    (60, "a minute"),
    (600, "ten minutes"),
    (HOUR, "an hour"),
    (3 * HOUR, "three hours"),
    (8 * HOUR, "eight hours"),
    (DAY, "a day"),
    (3 * DAY, "three days"),
    (7 * DAY, "a week"),
    (14 * DAY, "two weeks"),
    (30 * DAY, "a month"),
    (91 * DAY, "three months"),
    (365 * DAY, "a year"),
];

/// Times are those of any steady clock.
#[derive(Clone, Copy, Debug, Default)]
pub struct Growth {
    /// The log's end at two earlier times, the older one first.
    ends: Option<[(Offset, Duration); 2]>,
}

impl Growth {
    /// The log has this `end` at the time `now`.
    pub fn note(&mut self, end: Offset, now: Duration) {
        let [older, newer] = self.ends.get_or_insert([(end, now); 2]);
        if now.saturating_sub(newer.1) >= WINDOW {
            *older = std::mem::replace(newer, (end, now));
        }
    }

    /// A sentence to append to a trouble. It is empty if no `room` is left, or if these bytes last
    /// for over a year.
    #[must_use]
    pub fn forecast(&self, end: Offset, now: Duration, room: u64) -> String {
        let Some([(before, at), _]) = self.ends.filter(|_| room > 0) else { return String::new() };
        let grown = u128::from(end.get().saturating_sub(before.get()));
        let millis = now.saturating_sub(at).as_millis().saturating_mul(room.into());
        let millis = millis.checked_div(grown).unwrap_or(u128::MAX);
        let span = SPANS.iter().find(|(max, _)| millis <= u128::from(*max) * 1000);
        span.map(|(_, span)| format!(". At the present rate, the disks are full within {span}"))
            .unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Length;

    #[test]
    fn the_time_until_the_disks_are_full_follows_the_recent_growth() {
        let (mut growth, mut end, mut now) = (Growth::default(), Offset::ZERO, Duration::ZERO);
        let mut after = |minutes, bytes_per_minute| {
            for _ in 0..minutes {
                growth.note(end, now);
                now += Duration::from_secs(60);
                end += Length::new(bytes_per_minute);
            }
            growth.forecast(end, now, 100_000)
        };
        assert_eq!(after(600, 0), "");
        assert!(after(21, 1000).ends_with("within three hours"));
        assert!(after(21, 10).ends_with("within a week"));
    }
}
