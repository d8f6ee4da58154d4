//! Background work on segment files: it prepares the next one and removes trimmed ones.
//!
//! A file is deleted only once `meta` says, durably, that the log begins after it (S36). The keeper
//! never touches the active segment (S4).

use std::sync::Arc;

use loglog_proto::Offset;
use loglog_proto::header::HEADER;

use crate::blocks::{ZEROS_MAX, blocks_to, zeros};
use crate::error::{IoFailure, Meant, to_usize};
use crate::meta::LogStart;
use crate::shared::Shared;

/// Zeros written and synced in one step.
const STEP: u64 = ZEROS_MAX as u64;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Prepared {
    /// The next file is complete.
    Done,
    /// Call again to continue.
    More,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TrimReport {
    /// Number of removed files.
    pub segments: usize,
    /// Removed bytes of the log.
    pub bytes: u64,
    /// The new start of the log.
    pub start: Offset,
}

#[derive(Debug, thiserror::Error)]
pub enum KeeperError {
    /// The disk is full, or another resource is short: nothing is prepared for now.
    #[error("{0}")]
    Shortage(IoFailure),
    /// A write, sync or unlink failed. Final (S2).
    #[error(transparent)]
    Failed(#[from] IoFailure),
    #[error("the keeper is closed since an earlier failure: {reason}")]
    Poisoned { reason: String },
}

#[derive(Debug)]
pub struct SegmentKeeper {
    pub(crate) shared: Arc<Shared>,
    poison: Option<String>,
}

impl SegmentKeeper {
    pub(crate) fn new(shared: Arc<Shared>) -> Self {
        Self { shared, poison: None }
    }

    /// Writes and syncs the next MiB of zeros of the next segment's file. To be called when the
    /// disk is idle, since the writer may have to wait for it.
    ///
    /// # Errors
    /// [`KeeperError::Shortage`] is harmless; others are final.
    pub fn prepare_step(&mut self) -> Result<Prepared, KeeperError> {
        self.alive()?;
        match self.step() {
            Ok(prepared) => Ok(prepared),
            Err(failure) if failure.is_shortage() => Err(KeeperError::Shortage(failure)),
            Err(failure) => Err(self.poisoned_by(failure)),
        }
    }

    /// How much of the next segment's file is prepared.
    #[must_use]
    pub fn spare_bytes(&self) -> u64 {
        self.shared.spare_reserved()
    }

    fn step(&mut self) -> Result<Prepared, IoFailure> {
        let mut slot = self.shared.spare();
        let wanted = blocks_to(HEADER as u64 + self.shared.segment_bytes());
        let spare = match &mut *slot.spare {
            Some(spare) => spare,
            none => none.insert(self.shared.create_spare()?),
        };
        let left = wanted.saturating_sub(spare.written);
        if left == 0 {
            return Ok(Prepared::Done);
        }
        let n = left.min(STEP);
        // Reserved first, so that a full disk fails here and not in the write.
        spare.reserve(spare.written + n, spare.written + n)?;
        spare
            .file
            .write_blocks_at(zeros(to_usize(n)), spare.written)
            .meant("write zeros to", &spare.path)?;
        spare.file.sync_data().meant("sync", &spare.path)?;
        spare.written += n;
        Ok(if n == left { Prepared::Done } else { Prepared::More })
    }

    /// Deletes all segments before `start`, which must be the base of a segment that stays. The
    /// caller has saved `start` and the mark in `meta`, synced (S36).
    ///
    /// # Errors
    /// All are final.
    ///
    /// # Panics
    /// If `meta` does not hold `start` yet, or if it is not the base of a segment.
    pub fn trim(&mut self, start: LogStart) -> Result<TrimReport, KeeperError> {
        self.alive()?;
        assert!(
            start.offset <= self.shared.saved_start(),
            "meta says first, synced, what will be gone"
        );
        let gone = {
            let mut table = self.shared.table_mut();
            if start.offset <= table.start.offset {
                return Ok(TrimReport { start: table.start.offset, ..TrimReport::default() });
            }
            let first =
                table.segments.partition_point(|segment| segment.header.base_offset < start.offset);
            let header = table.segments.get(first).expect("the last segment stays").header;
            assert_eq!(header.base_offset, start.offset, "a trim names a segment's base");
            assert_eq!(header.base_index, start.index, "a trim names a segment's first index");
            assert_eq!(header.previous_term, start.previous_term, "a trim names the term before");
            let kept = table.segments.split_off(first);
            table.start = start;
            std::mem::replace(&mut table.segments, kept)
        };
        let mut report = TrimReport { start: start.offset, ..TrimReport::default() };
        for segment in gone {
            let removed = self.shared.vfs.remove(&segment.path).meant("remove", &segment.path);
            removed.map_err(|failure| self.poisoned_by(failure))?;
            self.shared.forget(segment.id);
            report.segments += 1;
            report.bytes += (segment.end - segment.header.base_offset).get();
        }
        let synced = self.shared.vfs.sync_dir(&self.shared.dir).meant("sync", &self.shared.dir);
        synced.map_err(|failure| self.poisoned_by(failure))?;
        Ok(report)
    }

    pub(crate) fn alive(&self) -> Result<(), KeeperError> {
        match &self.poison {
            Some(reason) => Err(KeeperError::Poisoned { reason: reason.clone() }),
            None => Ok(()),
        }
    }

    pub(crate) fn poisoned_by(&mut self, failure: IoFailure) -> KeeperError {
        self.poison.get_or_insert_with(|| failure.to_string());
        failure.into()
    }
}
