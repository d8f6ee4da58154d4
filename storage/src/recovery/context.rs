//! What the steps of a recovery share.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use loglog_proto::header::SegmentHeader;
use loglog_proto::{Index, Length, Offset};

use super::error::OpenError;
use super::options::OpenOptions;
use super::report::RecoveryReport;
use crate::meta::{Mark, Meta};
use crate::vfs::Vfs;

/// One recovery of a directory.
pub(super) struct Recovery<'a> {
    pub(super) vfs: &'a dyn Vfs,
    pub(super) dir: &'a Path,
    pub(super) options: OpenOptions,
    pub(super) group_bytes_max: Length,
    pub(super) mark: Mark,
    /// The last applied change of members: committed, whatever the mark says (S12).
    pub(super) applied: Index,
    pub(super) report: RecoveryReport,
    /// Headers in which a bit has flipped, as they should be.
    pub(super) flipped: Vec<(PathBuf, SegmentHeader)>,
    /// The bases of the segments whose headers have yet to be migrated.
    pub(super) legacy: BTreeSet<Offset>,
}

impl Recovery<'_> {
    /// Raises the mark to the log's start, since what was trimmed was committed, and to what this
    /// process itself has returned as committed.
    pub(super) fn raise_mark(&mut self, meta: &mut Meta) -> Result<(), OpenError> {
        let start = meta.state().start.mark();
        for mark in
            [Some(start), self.options.known.map(|known| known.committed)].into_iter().flatten()
        {
            if meta.mark().index < mark.index {
                meta.save_mark(mark)?;
                meta.sync()?;
            }
        }
        self.mark = meta.mark();
        Ok(())
    }
}
