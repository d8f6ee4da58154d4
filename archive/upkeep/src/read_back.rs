//! Reads an archive's objects back slowly, so that damage shows before somebody needs them.

use std::collections::BTreeMap;
use std::time::Duration;

use loglog_archive::{Archive, ArchiveError};
use loglog_client::Offset;
use loglog_platform::clock::unix_ms;
use loglog_proto::crc32c;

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
}

/// Whether the moment of the segment at `base` lies behind `from_ms`, and up to `to_ms`.
fn is_due(base: Offset, period_ms: u64, from_ms: u64, to_ms: u64) -> bool {
    let moment = (u128::from(crc32c(&base.get().to_le_bytes())) * u128::from(period_ms)) >> 32;
    let turn = |ms: u64| (u128::from(ms) + moment) / u128::from(period_ms);
    turn(from_ms) < turn(to_ms)
}

impl ReadBack {
    pub fn new(period: Option<Duration>) -> Self {
        Self { period, done_ms: unix_ms(), failures: BTreeMap::new() }
    }

    /// Reads the segments that are due, and those that were damaged. Returns what is damaged now.
    pub async fn round(&mut self, archive: &Archive) -> Result<Vec<ArchiveError>, ArchiveError> {
        let (noted, bases, now) =
            (archive.noted_damage().await?, archive.sealed_bases(), unix_ms());
        let period_ms = self.period.and_then(|it| u64::try_from(it.as_millis()).ok());
        let is_due = |base| period_ms.is_some_and(|it| is_due(base, it, self.done_ms, now));
        let (mut damage, mut sound) = (Vec::new(), noted.clone());
        let mut failures = BTreeMap::new();
        let is_doubted = |base| noted.contains(&base) || self.failures.contains_key(&base);
        for base in bases.into_iter().filter(|it| is_due(*it) || is_doubted(*it)) {
            match archive.read_back(base).await {
                Err(error @ ArchiveError::Damaged { .. }) => {
                    damage.push(error);
                    sound.retain(|it| *it != base);
                    if !noted.contains(&base) {
                        archive.note_damage(base, true).await?;
                    }
                }
                Err(error) if error.is_retryable() => {
                    // This ends the round if the whole store fails.
                    archive.noted_damage().await?;
                    let count = self.failures.get(&base).map_or(1, |it| it.saturating_add(1));
                    failures.insert(base, count);
                    damage
                        .extend((count >= FAILURES_TOLD || noted.contains(&base)).then_some(error));
                    sound.retain(|it| *it != base);
                }
                // A cold object cannot be read, and the listing tells of a lost one.
                Ok(_) | Err(_) => {}
            }
        }
        for base in sound {
            archive.note_damage(base, false).await?;
        }
        (self.done_ms, self.failures) = (now, failures);
        Ok(damage)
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
}
