//! Finds out what keeps dead space in the log, and how soon that fills the disks.

use std::time::Duration;

use loglog_client::{Holds, Length, Offset, Trouble};
use tokio::time::Instant;

use super::Purpose;
use super::plan::{Facts, Plan};
use super::sizes::Sizes;

pub(super) const NOT_FREED: &str = "space cannot be freed";
pub(super) const TRIMS_REFUSED: &str = "trims_refused";
/// The codes of the troubles that pin dead bytes.
pub(crate) const PINS: [&str; 4] =
    ["entry_stops_trims", "cursor_stops_trims", "hold_stops_trims", TRIMS_REFUSED];

/// If the log's start has not moved for so long, on large disks, nobody is about to move it. It is
/// more than another gateway waits before it takes over.
const STALL: Duration = Duration::from_secs(30);
const STALL_MIN: Duration = Duration::from_secs(5);
/// The log's growth is measured over once to twice this time.
const GROWTH_WINDOW: Duration = Duration::from_secs(600);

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

#[derive(Default)]
pub(super) struct Obstacles {
    /// The log's start, and since when it lies there.
    start: Option<(Offset, Instant)>,
    /// The last round.
    watched_at: Option<Instant>,
    /// Since when the log is too long.
    exceeded_since: Option<Instant>,
    /// Since when producers have next to no room, and the most live bytes since then.
    cramped: Option<(Instant, u64)>,
    /// The log's end at two earlier times, the older one first.
    ends: Option<[(Offset, Instant); 2]>,
}

/// Whether a round of copies or a checkpoint does not fit.
pub(super) fn is_stuck(Facts { sizes, holds, saved, .. }: &Facts, plan: &Plan) -> bool {
    let checkpoint = saved.map_or(0, |it| it.bytes);
    let needed = plan.budget.left_by(Purpose::Freeing).saturating_add(checkpoint);
    holds.free_bytes < sizes.round().max(needed)
}

impl Obstacles {
    /// To be called in each round.
    pub(super) fn watch(&mut self, holds: &Holds, plan: &Plan) {
        let now = Instant::now();
        // While the log was out of reach, nobody could move anything.
        if self.watched_at.replace(now).is_some_and(|at| now - at >= STALL_MIN / 2) {
            self.start = None;
        }
        self.start = self.start.filter(|it| it.0 == holds.start).or(Some((holds.start, now)));
        let length = holds.end.get().saturating_sub(plan.front.get());
        let is_exceeded = plan.has_gain && plan.pace.is_exceeded_by(length);
        self.exceeded_since = is_exceeded.then(|| self.exceeded_since.unwrap_or(now));
        let [older, newer] = self.ends.get_or_insert([(holds.end, now); 2]);
        if now - newer.1 >= GROWTH_WINDOW {
            *older = std::mem::replace(newer, (holds.end, now));
        }
    }

    /// Whether writes stop unless live data goes. To be called in each round.
    pub(super) fn needs_purge(&mut self, Facts { holds, sizes, .. }: &Facts, plan: &Plan) -> bool {
        if !plan.pace.is_cramped(plan.budget.room(holds.end)) {
            self.cramped = None;
            return false;
        }
        // After a purge the cleaner gets time to free that space, before more is purged.
        self.cramped.take_if(|(_, live)| plan.all_live.saturating_add(sizes.step()) <= *live);
        let (since, live) = self.cramped.unwrap_or((Instant::now(), 0));
        self.cramped = Some((since, live.max(plan.all_live)));
        plan.budget.is_low_with(plan.all_live) || self.has_stalled(since, *sizes)
    }

    /// Whether nothing was trimmed for long, counted from `since` at the earliest.
    pub(super) fn has_stalled(&self, since: Instant, sizes: Sizes) -> bool {
        let since = self.start.map_or(since, |(_, at)| at.max(since));
        since.elapsed() >= sizes.scaled(STALL).max(STALL_MIN)
    }

    /// What keeps dead space in the log, if that is much. `of_trims` is what has stopped the trims.
    pub(super) fn all(
        &self,
        facts: &Facts,
        plan: &Plan,
        of_trims: Option<&Trouble>,
    ) -> Vec<Trouble> {
        let Facts { sizes, holds, held, .. } = facts;
        let no_room = is_stuck(facts, plan).then(|| {
            Trouble::error(
                "no_room_to_clean",
                "disks",
                "moving live data needs more space beyond data.free_min on the nodes",
                "add space. Deleting helps only with the data that lies first in the log",
            )
        });
        let is_ahead = plan.hold >= holds.start + Length::new(sizes.ahead());
        let waits = is_ahead && self.exceeded_since.is_some_and(|at| self.has_stalled(at, *sizes));
        let other = holds.holds.first().filter(|it| it.name != held.name && waits).map(|it| {
            let problem = format!(
                "{:?} holds the log from offset {} on, and has not moved its data",
                it.name, it.hold
            );
            let cure = "start that service, or see its health";
            Trouble::warning("hold_stops_trims", &it.name, problem, cure)
        });
        let is_low = plan.budget.is_low(holds.end);
        let matters = is_low || plan.dead > sizes.dead();
        // The nodes' retention frees the space where the cleaner may not.
        let is_kept = holds.retention_start > Offset::ZERO && !is_low;
        let of_trims = of_trims.filter(|_| !is_kept).cloned();
        let mut pins: Vec<_> = of_trims.into_iter().chain(other).filter(|_| matters).collect();
        if let Some(span) = self.full_within(holds.end, plan.budget.room(holds.end)) {
            let forecast = format!(". At the present rate, the disks are full within {span}");
            pins.iter_mut().for_each(|it| it.problem += &forecast);
        }
        let mut all: Vec<_> = no_room.into_iter().chain(pins).collect();
        all.iter_mut().for_each(|it| it.problem = format!("{NOT_FREED}: {}", it.problem));
        all
    }

    /// `None` if no `room` is left, or if it lasts for over a year.
    fn full_within(&self, end: Offset, room: u64) -> Option<&'static str> {
        let [(before, at), _] = self.ends.filter(|_| room > 0)?;
        let grown = end.get().saturating_sub(before.get());
        let seconds = at.elapsed().as_secs_f64() * room as f64 / grown as f64;
        SPANS.iter().find(|(max, _)| seconds <= *max as f64).map(|(_, words)| *words)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_time_until_the_disks_are_full_follows_the_recent_growth() {
        let (mut obstacles, mut holds) = (Obstacles::default(), Holds::default());
        let mut after = async |minutes, bytes_per_minute| {
            for _ in 0..minutes {
                obstacles.watch(&holds, &Plan::default());
                tokio::time::advance(Duration::from_secs(60)).await;
                holds.end += Length::new(bytes_per_minute);
            }
            obstacles.full_within(holds.end, 100_000)
        };
        assert_eq!(after(600, 0).await, None);
        assert_eq!(after(21, 1000).await, Some("three hours"));
        assert_eq!(after(21, 10).await, Some("a week"));
    }
}
