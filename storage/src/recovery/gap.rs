//! Describes damaged or missing batches, so that other nodes can be asked for them (S10).
//!
//! ```text
//!     ───────────────────▓▓▓▓▓▓▓▓▓▓▓──────────        ▓ damaged or missing
//!      terms         first, offset   until
//! ```

use std::path::Path;

use loglog_proto::header::{HEADER, SegmentHeader};
use loglog_proto::{Length, LogId, Offset, TermTag};

use super::context::Recovery;
use super::damage::Damage;
use super::error::{Gap, Until};
use super::sound::Kept;
use super::survey::Chain;
use crate::error::{IoFailure, Meant};
use crate::meta::MetaState;
use crate::names;
use crate::scan::{Scanner, Step, entries_end, used_end};
use crate::vfs::OpenMode;

/// Describes the gap after the part of the log that is kept.
pub(super) fn describe(
    recovery: &Recovery<'_>,
    state: &MetaState,
    chain: &Chain,
    kept: &Kept,
    damage: &Damage,
) -> Result<Gap, IoFailure> {
    let (first, offset) = (kept.last.index.next(), kept.end);
    let rest =
        chain.rest.iter().filter_map(|file| file.segment(state)).map(|segment| segment.header);
    let headers: Vec<SegmentHeader> =
        chain.kept.iter().map(|segment| segment.header).chain(rest).collect();
    let before = kept
        .segments
        .last()
        .filter(|before| before.path == damage.path)
        .map(|before| before.header);
    let continues = |next: &SegmentHeader| {
        (next.base_offset, next.base_index, next.previous_term) == (offset, first, kept.last.term)
    };
    let excess = before.filter(|_| headers.iter().any(continues));
    let mut behind =
        headers.iter().filter(|next| next.base_offset > offset && next.base_index > first);
    let until = behind.next().map(|next| Until {
        last: LogId { term: next.previous_term, index: next.base_index.previous() },
        offset: next.base_offset,
    });
    // Otherwise a header is damaged, or a file is missing and `exists` is false.
    let path = match damage.batch {
        Some(_) => damage.path.clone(),
        None => recovery.dir.join(names::segment(offset)),
    };
    let (mut term, mut used) = (damage.batch.map(|batch| batch.term.tag()), offset);
    if recovery.vfs.exists(&path).meant("look for", &path)? {
        let base = before.map_or(offset, |before| before.base_offset);
        let found = look(recovery, &path, base)?;
        used = used.max(found.0);
        term = term.or(found.1.filter(|_| base == offset));
    }
    let mut terms = vec![(state.start.index.previous(), state.start.previous_term)];
    for segment in &kept.segments {
        if terms.last().is_none_or(|(_, term)| *term != segment.header.term) {
            terms.push((segment.header.base_index, segment.header.term));
        }
    }
    let is_unreadable = recovery.read_error(damage).is_some();
    Ok(Gap { first, offset, term, until, excess, used, mark: recovery.mark, terms, is_unreadable })
}

/// The end of what the segment's file holds, and the term of its first entry if that is sound.
fn look(
    recovery: &Recovery<'_>,
    path: &Path,
    base: Offset,
) -> Result<(Offset, Option<TermTag>), IoFailure> {
    let file = recovery.vfs.open(path, OpenMode::Read).meant("open", path)?;
    let len = file.len().meant("ask the length of", path)?;
    let used = used_end(&*file, path, HEADER as u64, len)?;
    let end = base + Length::new(used.saturating_sub(HEADER as u64));
    let limit = base + Length::new(entries_end(used, len).saturating_sub(HEADER as u64));
    let term = match Scanner::new(&*file, base, base, limit).step().meant("read", path)? {
        Step::Entry(entry) => Some(entry.prefix.term),
        Step::Invalid(_) | Step::End => None,
    };
    Ok((end, term))
}
