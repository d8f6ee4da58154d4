//! Reads one segment: where it is damaged, or where an unfinished write ends it (S9).

use std::path::PathBuf;

use loglog_proto::header::SegmentHeader;
use loglog_proto::limits::BATCH_BYTES_MAX;
use loglog_proto::{Index, LogId, Offset};

use super::context::Recovery;
use super::cut;
use super::error::OpenError;
use super::segment::Found;
use super::torn::{SegmentEnd, Verdict};
use super::walk::{Stop, Walker};
use crate::error::Meant;
use crate::meta::Meta;
use crate::names::Name;
use crate::scan::{position, used_end};
use crate::vfs::{OpenMode, VfsFile, check_readable, read_full_at};

/// Damage that no power cut explains, or a segment that does not fit.
pub(super) struct Damage {
    pub(super) path: PathBuf,
    /// Where the log ends if it is cut here.
    pub(super) cut: Offset,
    pub(super) batch: Option<LogId>,
    pub(super) detail: String,
}

impl Recovery<'_> {
    /// What is wrong, or that the disk cannot read it now, which may pass.
    pub(super) fn explain(&self, damage: &Damage) -> String {
        match self.read_error(damage) {
            None => damage.detail.clone(),
            Some(error) => {
                format!("the disk cannot read it ({error}). Check the disk, and start again")
            }
        }
    }

    /// Why the disk cannot read the damaged batch now.
    pub(super) fn read_error(&self, damage: &Damage) -> Option<std::io::Error> {
        let Damage { path, cut, .. } = damage;
        let Name::Segment(base) = Name::of(path.file_name()?) else { return None };
        let file = self.vfs.open(path, OpenMode::Read).ok()?;
        let from = if *cut > base { position(base, *cut) } else { 0 };
        check_readable(&*file, from..from + BATCH_BYTES_MAX as u64).err()
    }

    /// Reads one segment and sets its `end`. Cuts an unfinished write if it is the last one.
    /// Returns its damage.
    pub(super) fn walk_segment(
        &mut self,
        walker: &mut Walker,
        segment: &mut Found,
        meta: &mut Meta,
        is_last: bool,
    ) -> Result<Option<Damage>, OpenError> {
        self.report.segments_scanned += 1;
        let batch = |walker: &Walker| Some(LogId { term: segment.header.term, index: walker.next });
        if segment.header.base_index != walker.next {
            let (claimed, counted) = (segment.header.base_index, walker.next);
            let detail = format!(
                "its header says that it begins with batch {claimed}; it is batch {counted}"
            );
            let (path, cut) = (segment.path.clone(), segment.header.base_offset);
            segment.end = cut;
            return Ok(Some(Damage { path, cut, batch: batch(walker), detail }));
        }
        let file =
            self.vfs.open(&segment.path, OpenMode::ReadWrite).meant("open", &segment.path)?;
        if is_last {
            // The length may be that of a cut that never reached the disk.
            file.sync_all().meant("sync", &segment.path)?;
        }
        let stop = walker.walk(&*file, segment)?;
        segment.end = walker.end;
        let Some(stop) = stop else { return Ok(None) };
        let damage = |detail: String| Damage {
            path: segment.path.clone(),
            cut: segment.end,
            batch: batch(walker),
            detail,
        };
        if walker.next <= self.applied {
            return Ok(Some(damage(format!(
                "below a change of members that was applied: {}",
                stop.detail
            ))));
        }
        if segment.end < self.mark.offset {
            return Ok(Some(damage(format!("below the mark: {}", stop.detail))));
        }
        if !is_last {
            let detail = format!("a later segment shows that this one was synced: {}", stop.detail);
            return Ok(Some(damage(detail)));
        }
        self.judge(&*file, segment, walker.next, meta, &stop).map(|proof| proof.map(damage))
    }

    /// Cuts the invalid end of the last segment, or returns why it is damage.
    fn judge(
        &mut self,
        file: &dyn VfsFile,
        segment: &Found,
        next: Index,
        meta: &mut Meta,
        stop: &Stop,
    ) -> Result<Option<String>, OpenError> {
        if let Some(known) = self.options.known.filter(|known| segment.end < known.durable) {
            // There was no power cut since, so it cannot be an unfinished write.
            return Ok(Some(format!(
                "{}, below {}, up to which it was synced",
                stop.detail, known.durable
            )));
        }
        let cut = position(segment.header.base_offset, segment.end);
        let used = used_end(file, &segment.path, cut, segment.len)?;
        if used == cut {
            return Ok(None);
        }
        let SegmentHeader { base_offset: base, term, .. } = segment.header;
        let tail = SegmentEnd { file, path: &segment.path, base, term: term.tag(), used };
        // A copy was made while the log was written: any part of its end may be zeros.
        let group = (!meta.is_fresh_copy()).then_some(self.group_bytes_max);
        match tail.judge(stop, group)? {
            Verdict::Damaged(detail) => return Ok(Some(detail)),
            Verdict::Changed => {
                let advice = "a second read found it valid. Test disk and memory, and start again";
                return Ok(Some(format!("{}; {advice}", stop.detail)));
            }
            Verdict::Doubtful => self.report.may_have_been_acknowledged = true,
            Verdict::LacksOneBit => {
                self.report.may_have_been_acknowledged = true;
                if !meta.state().membership.is_alone() {
                    meta.distrust()?;
                }
            }
            Verdict::Unfinished => {}
        }
        match cut::copy_aside(self, file, segment, next, used, read_full_at) {
            Ok(aside) => self.report.side_files.push(aside),
            // The node must start, or nobody can trim its log. These bytes were never acknowledged.
            Err(error) if error.is_disk_full() && !self.report.may_have_been_acknowledged => {}
            Err(error) => return Err(error.into()),
        }
        self.report.torn_at = Some(segment.end);
        self.report.torn_bytes += used - cut;
        if segment.end > segment.header.base_offset {
            crate::writer::cut_file(file, &segment.path, cut, used, self.group_bytes_max)?;
        }
        Ok(None)
    }
}
