//! Deletes the objects that others have replaced.
//!
//! A restore pins first and lists then, while expiry states first and looks for pins then. So the
//! restore sees each statement that costs it an object.

use std::collections::HashMap;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use loglog_proto::Offset;

use super::Wanted;
use super::plan::{self, Replaced};
use crate::archive::Archive;
use crate::contents::Contents;
use crate::error::ArchiveError;
use crate::notes::Note;
use crate::object::Object;

/// A round repeats the failed deletions of so many segments. Each may cost a download.
const REPEATS_MAX: usize = 32;

pub(super) struct Sweep<'a> {
    pub(super) archive: &'a Archive,
    pub(super) wanted: &'a Wanted,
    pub(super) at_once: usize,
    /// Only the last sweep of a round repeats deletions that have failed.
    pub(super) is_last: bool,
}

impl Sweep<'_> {
    /// Returns why an object has stayed, if one has, and counts these in `undeleted`.
    ///
    /// # Errors
    /// The store cannot be listed, or does not show what was written to it.
    pub(super) async fn run(
        &self,
        undeleted: &mut HashMap<Object, u32>,
    ) -> Result<Option<ArchiveError>, ArchiveError> {
        let expected = plan::replaced(&self.archive.contents());
        undeleted.retain(|object, _| expected.binary_search_by_key(object, |it| it.object).is_ok());
        let Some(first) = expected.first() else { return Ok(None) };
        let before = self.list(first.object.base).await?;
        let pins = plan::pins(&self.archive.store.notes().await?, self.wanted.now);
        let after = self.list(first.object.base).await?;
        if plan::has_lost_writes(&expected, &before) || plan::has_lost_writes(&expected, &after) {
            let why = "the listing lacks objects that were there, or were just written".to_owned();
            let object = format!("{}/", self.archive.store.url);
            return Err(ArchiveError::Store { action: "list", object, why });
        }
        let deletions = plan::deletions(self.wanted, &before, &pins, &after);
        let failures = |object: &Object| undeleted.get(object).copied().unwrap_or(0);
        let repeats_max = if self.is_last { REPEATS_MAX } else { 0 };
        let segments = plan::in_turn(&deletions, failures, repeats_max);
        let each: Vec<_> = segments.into_iter().map(|it| self.delete_segment(it)).collect();
        let failed: Vec<_> = stream::iter(each).buffered(self.at_once).concat().await;
        for (object, _) in &failed {
            *undeleted.entry(*object).or_default() += 1;
        }
        Ok(failed.into_iter().next().map(|(_, error)| error))
    }

    async fn list(&self, base: Offset) -> Result<Contents, ArchiveError> {
        let mut listed = Contents::default();
        listed.update(Offset::ZERO, self.archive.store.list(base).await?);
        Ok(listed)
    }

    /// The objects of one segment go in turn, since one may be needed to make another again.
    /// Returns those that have stayed.
    async fn delete_segment(&self, replaced: &[Replaced]) -> Vec<(Object, ArchiveError)> {
        let mut failed = Vec::new();
        for it in replaced {
            if let Err(error) = self.delete(it).await {
                failed.push((it.object, error));
            }
        }
        failed
    }

    async fn delete(&self, Replaced { object, by }: &Replaced) -> Result<(), ArchiveError> {
        let archive = self.archive;
        // The old object goes only once the store is known to have the new one without damage.
        if !by.is_gone() {
            match archive.stretches(by).await {
                Err(ArchiveError::Gone { .. }) => return Ok(()),
                // A later round makes it again, from the object that is still there.
                Err(error @ ArchiveError::Damaged { .. })
                    if archive.read_back(object.base).await.is_ok() =>
                {
                    archive.store.delete(by).await?;
                    archive.contents().remove(by);
                    return Err(error);
                }
                checked => drop(checked?),
            }
        }
        archive.store.delete(object).await?;
        archive.contents().remove(object);
        Ok(())
    }
}

/// Returns why one of them has stayed, if one has.
pub(super) async fn delete_ended_pins(
    archive: &Archive,
    notes: &[Note],
    now: Duration,
) -> Option<ArchiveError> {
    let mut failure = None;
    for note in notes {
        if matches!(note, Note::Pin { until, .. } if *until <= now) {
            failure = failure.or(archive.store.delete_note(note).await.err());
        }
    }
    failure
}
