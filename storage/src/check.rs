//! Reads one segment of a log in use, as recovery would, when a client has reported damage.
//!
//! Damage counts only if two readings find it: the first may have come from a bad page of memory.
//! So the cached pages are dropped in between. Bytes that are not yet committed are not looked at,
//! since the writer may still change them.

use std::path::PathBuf;

use loglog_proto::header::SegmentHeader;
use loglog_proto::{Index, LogId, Offset};

use crate::error::{IoFailure, Meant};
use crate::meta::Mark;
use crate::reader::{LogReader, ReadError};
use crate::recovery::segment::{Found, read_header};
use crate::recovery::walk::Walker;
use crate::shared::Segment;
use crate::vfs::OpenMode;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SegmentCheck {
    pub header: SegmentHeader,
    pub path: PathBuf,
    /// The segment's first damaged batch.
    pub damage: Option<DamagedBatch>,
    /// Damage that only the first reading found: memory is at fault, not the disk.
    pub misread: Option<DamagedBatch>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DamagedBatch {
    /// Term and index, counted from the segment's header.
    pub log_id: LogId,
    pub offset: Offset,
    pub detail: String,
}

impl LogReader {
    /// Reads the committed part of the segment that holds `offset`, and checks every batch of it.
    ///
    /// # Errors
    /// [`ReadError`]; `BeyondEnd` if nothing committed lies at `offset`.
    pub fn check(&self, offset: Offset, committed: Offset) -> Result<SegmentCheck, ReadError> {
        let segment = self.holding(offset, committed)?;
        let end = segment.end.min(committed);
        // Readers may have been given bytes that are wrong in memory. From now on they get those of
        // the disk.
        self.forget_tail();
        // Opened by name, as recovery would, and not by the readers' handle.
        let first = self.look(&segment, end)?;
        let second = match &first {
            Some(_) => self.look(&segment, end)?,
            None => None,
        };
        let misread = first.filter(|_| second.is_none());
        Ok(SegmentCheck { header: segment.header, path: segment.path, damage: second, misread })
    }

    /// The first damaged batch before `end`.
    fn look(&self, segment: &Segment, end: Offset) -> Result<Option<DamagedBatch>, ReadError> {
        self.read_through(segment, end).map_err(|failure| match self.is_trimmed(segment) {
            Some(start) => ReadError::Trimmed { start },
            None => failure.into(),
        })
    }

    /// The log's start, if the segment was trimmed since the table was read.
    fn is_trimmed(&self, segment: &Segment) -> Option<Offset> {
        Some(self.start()).filter(|start| segment.header.base_offset < *start)
    }

    fn read_through(
        &self,
        segment: &Segment,
        end: Offset,
    ) -> Result<Option<DamagedBatch>, IoFailure> {
        let Segment { header, path, .. } = segment;
        let (len, found) = read_header(self.vfs(), path)?;
        let damaged = |index: Index, offset: Offset, detail: String| {
            Some(DamagedBatch { log_id: LogId { term: header.term, index }, offset, detail })
        };
        let unlike = match found {
            Ok(found) if found == *header => None,
            Ok(_) => Some("its header is another segment's".to_owned()),
            Err(detail) => Some(detail),
        };
        if let Some(detail) = unlike {
            return Ok(damaged(header.base_index, header.base_offset, detail));
        }
        let file = self.vfs().open(path, OpenMode::Read).meant("open", path)?;
        let mut walker = Walker::new(Mark::NEVER, header.base_index);
        let stop = walker.walk(&*file, &Found { path: path.clone(), header: *header, len, end })?;
        if stop.is_some() {
            // The next reading comes from the disk.
            file.forget_cached();
        }
        Ok(stop.and_then(|stop| damaged(walker.next, walker.end, stop.detail)))
    }
}
