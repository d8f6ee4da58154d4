//! Recovery of a directory that was copied file by file while its node ran.
//!
//! Tools copy files in the order of their names, `meta` last. So the mark and the last change
//! of members may lie beyond the end of the copied log. In a node's own directory that would
//! be damage (S9).

use super::context::Recovery;
use super::error::OpenError;
use super::survey::Chain;
use super::torn::{SegmentEnd, Verdict};
use super::walk::Walker;
use crate::error::Meant;
use crate::meta::{Mark, MetaState};
use crate::scan::{position, used_end};
use crate::vfs::OpenMode;

/// If a copy ends before one of them for that reason, recovery uses the begin of the last segment
/// as the mark: everything before it was complete.
pub(super) fn accept_its_end(
    recovery: &mut Recovery<'_>,
    state: &MetaState,
    chain: &Chain,
) -> Result<(), OpenError> {
    let Some(last) = chain.kept.last().filter(|_| chain.broken.is_none()) else { return Ok(()) };
    let base = last.header.base_offset;
    let file = recovery.vfs.open(&last.path, OpenMode::Read).meant("open", &last.path)?;
    let mut walker = Walker::new(Mark::NEVER, last.header.base_index);
    let stop = walker.walk(&*file, last)?;
    let is_whole = walker.end >= recovery.mark.offset && walker.next > recovery.applied;
    if is_whole || walker.end == state.start.offset {
        return Ok(());
    }
    if let Some(stop) = stop {
        let at = position(base, walker.end);
        let used = used_end(&*file, &last.path, at, last.len)?;
        let tail =
            SegmentEnd { file: &*file, path: &last.path, base, term: last.header.term.tag(), used };
        if used > at && matches!(tail.judge(&stop, None)?, Verdict::Damaged(_) | Verdict::Changed) {
            return Ok(());
        }
    }
    recovery.report.copied_before = Some(recovery.mark);
    let sealed = Mark { index: last.header.base_index.previous(), offset: base };
    recovery.mark = recovery.mark.min(sealed);
    recovery.applied = recovery.applied.min(walker.next.previous());
    Ok(())
}
