//! Reads an archive's objects back slowly, so that damage shows before somebody needs them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use loglog_archive::{Archive, ArchiveError};
use loglog_client::{Client, Offset};
use loglog_platform::clock::unix_ms;
use loglog_proto::crc32c;

use crate::needs::of_checkpoint;

/// An object that fails so many rounds counts as damaged.
const FAILURES_TOLD: u32 = 3;

/// Each segment has its own moment in every period, which follows from its base. So a new leader
/// goes on where the old one has stopped, and needs no record of that.
pub struct ReadBack {
    period: Option<Duration>,
    /// The moments up to this time since 1970 are done.
    done_ms: u64,
    /// The segments whose last reads have failed although the store answered, and how often.
    failures: BTreeMap<Offset, u32>,
    /// The segments that were cold at their last read.
    cold: BTreeSet<Offset>,
}

/// How the read of one segment has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reading {
    Sound,
    Damaged,
    Cold,
    /// The store answers, but this read has failed.
    Failed,
    /// It has expired, or it is lost, which the listing tells.
    Missing,
}

/// What is known against one segment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Doubt {
    /// Whether the archive has a note that it is damaged.
    is_noted: bool,
    /// How many reads in a row have failed.
    failures: u32,
}

impl Reading {
    fn of<T>(outcome: &Result<T, ArchiveError>) -> Self {
        match outcome {
            Ok(_) => Self::Sound,
            Err(ArchiveError::Damaged { .. }) => Self::Damaged,
            Err(ArchiveError::Cold { .. }) => Self::Cold,
            Err(ArchiveError::Expired { .. } | ArchiveError::Hole { .. }) => Self::Missing,
            Err(_) => Self::Failed,
        }
    }
}

impl Doubt {
    fn after(self, reading: Reading) -> Self {
        let after = match reading {
            Reading::Sound | Reading::Missing => Self::default(),
            Reading::Damaged => Self { is_noted: true, failures: 0 },
            Reading::Cold => Self { failures: 0, ..self },
            Reading::Failed => Self { failures: self.failures.saturating_add(1), ..self },
        };
        let is_unread = matches!(reading, Reading::Cold | Reading::Failed);
        assert!(!is_unread || after.is_noted == self.is_noted, "only a read changes a note");
        after
    }

    const fn is_damage(self) -> bool {
        self.is_noted || self.failures >= FAILURES_TOLD
    }
}

/// The bases of the `segments` that are `cold`, and have a `needed` byte before the nodes' `start`.
fn cold_and_needed(
    cold: &BTreeSet<Offset>,
    segments: &[Range<Offset>],
    needed: &[Range<Offset>],
    start: Offset,
) -> BTreeSet<Offset> {
    let mut found = BTreeSet::new();
    for range in needed.iter().map(|it| it.start..it.end.min(start)).filter(|it| !it.is_empty()) {
        let later = &segments[segments.partition_point(|it| it.end <= range.start)..];
        let bases = later.iter().map(|it| it.start).take_while(|base| *base < range.end);
        found.extend(bases.filter(|base| cold.contains(base)));
    }
    found
}

/// Whether the moment of the segment at `base` lies behind `from_ms`, and up to `to_ms`.
fn is_due(base: Offset, period_ms: u64, from_ms: u64, to_ms: u64) -> bool {
    let moment = (u128::from(crc32c(&base.get().to_le_bytes())) * u128::from(period_ms)) >> 32;
    let turn = |ms: u64| (u128::from(ms) + moment) / u128::from(period_ms);
    turn(from_ms) < turn(to_ms)
}

impl ReadBack {
    pub fn new(period: Option<Duration>) -> Self {
        Self { period, done_ms: unix_ms(), failures: BTreeMap::new(), cold: BTreeSet::new() }
    }

    /// Reads the segments that are due, and those that were damaged. Returns what is damaged now.
    pub async fn round(&mut self, archive: &Archive) -> Result<Vec<ArchiveError>, ArchiveError> {
        let (noted, bases, now) =
            (archive.noted_damage().await?, archive.sealed_bases(), unix_ms());
        let period_ms = self.period.and_then(|it| u64::try_from(it.as_millis()).ok());
        let is_due = |base| period_ms.is_some_and(|it| is_due(base, it, self.done_ms, now));
        let is_doubted = |base| noted.contains(&base) || self.failures.contains_key(&base);
        let due: Vec<_> =
            bases.iter().copied().filter(|it| is_due(*it) || is_doubted(*it)).collect();
        let (mut damage, mut failures) = (Vec::new(), BTreeMap::new());
        for base in due {
            let outcome = archive.read_back(base).await;
            let reading = Reading::of(&outcome);
            if reading == Reading::Failed {
                // This ends the round if the whole store fails.
                archive.noted_damage().await?;
            }
            let count = self.failures.get(&base).copied().unwrap_or(0);
            let before = Doubt { is_noted: noted.contains(&base), failures: count };
            let doubt = before.after(reading);
            // A store that takes no note must not hide the damage, so the next round tries again.
            let is_unsaved = doubt.is_noted != before.is_noted
                && archive.note_damage(base, doubt.is_noted).await.is_err();
            if doubt.failures > 0 || is_unsaved {
                failures.insert(base, doubt.failures);
            }
            if reading == Reading::Cold {
                self.cold.insert(base);
            } else {
                self.cold.remove(&base);
            }
            if doubt.is_damage() {
                damage.extend(outcome.err());
            }
        }
        for base in noted.iter().filter(|it| bases.binary_search(it).is_err()) {
            // A note of a segment that is gone does no harm until the next round.
            let _ = archive.note_damage(*base, false).await;
        }
        self.cold.retain(|it| bases.binary_search(it).is_ok());
        (self.done_ms, self.failures) = (now, failures);
        Ok(damage)
    }

    /// The error of a cold object with data of topics or streams that the nodes no longer have.
    /// Other objects may be cold, since only a restore needs them.
    ///
    /// # Errors
    /// The nodes do not answer.
    pub async fn cold_data(
        &mut self,
        archive: &Archive,
        log: &Client,
    ) -> Result<Option<ArchiveError>, ArchiveError> {
        if self.cold.is_empty() {
            return Ok(None);
        }
        let (start, mut needed) = (log.without_archive().ends().await?.start, Vec::new());
        for hold in log.holds().await?.holds {
            let needs = of_checkpoint(log, &hold.name, hold.cursor).await?;
            needed.extend(needs.into_iter().flatten().flat_map(|it| it.at_most));
        }
        let mut segments = [archive.segments(), archive.thinned()].concat();
        segments.sort_unstable_by_key(|it| it.start);
        for base in cold_and_needed(&self.cold, &segments, &needed, start) {
            match archive.read_back(base).await {
                Err(error @ ArchiveError::Cold { .. }) => return Ok(Some(error)),
                Err(error) if error.is_retryable() => return Err(error),
                // The next round judges it.
                Err(_) => _ = self.failures.entry(base).or_default(),
                Ok(_) => {}
            }
            self.cold.remove(&base);
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tier_8_each_segment_is_read_once_in_a_period_and_the_reads_are_spread_over_it() {
        let bases: Vec<_> = (0..1000).map(|it| Offset::new(it << 26)).collect();
        let due = |step: u64| {
            let (from, to) = (777 + step * 100, 877 + step * 100);
            bases.iter().copied().filter(move |it| is_due(*it, 1000, from, to))
        };
        assert!((0..10).all(|step| (50..150).contains(&due(step).count())));
        let mut all: Vec<_> = (0..10).flat_map(due).collect();
        all.sort_unstable();
        assert_eq!(all, bases);
    }

    #[test]
    fn tier_8_only_a_sound_read_clears_damage() {
        let damaged = Doubt::default().after(Reading::Damaged);
        for reading in [Reading::Damaged, Reading::Cold, Reading::Failed] {
            assert!(damaged.after(reading).is_damage(), "{reading:?}");
        }
        assert!(!damaged.after(Reading::Sound).is_damage());
        assert!(!Doubt::default().after(Reading::Cold).is_damage());
    }

    #[test]
    fn tier_8_an_object_that_fails_three_reads_in_a_row_counts_as_damaged() {
        let twice = Doubt::default().after(Reading::Failed).after(Reading::Failed);
        assert!(!twice.is_damage() && twice.after(Reading::Failed).is_damage());
        assert!(!twice.after(Reading::Sound).after(Reading::Failed).is_damage());
    }

    #[test]
    fn tier_8_a_cold_object_is_a_trouble_if_it_has_data_that_the_nodes_lack() {
        let at = Offset::new;
        let segments: Vec<_> = (0..5).map(|it| at(it * 10)..at(it * 10 + 10)).collect();
        let (cold, needed) = ([0, 20, 30, 40].map(at).into(), [at(10)..at(21), at(39)..at(45)]);
        assert_eq!(cold_and_needed(&cold, &segments, &needed, at(40)), [20, 30].map(at).into());
    }
}
