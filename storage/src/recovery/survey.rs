//! Finds the segments by their names and headers, and accepts each only if it continues the
//! one before (S11).

use std::collections::VecDeque;
use std::path::PathBuf;

use loglog_proto::Offset;

use super::context::Recovery;
use super::cut;
use super::error::OpenError;
use super::segment::{Found, SegmentFile, accept};
use crate::error::Meant;
use crate::meta::MetaState;
use crate::names::Name;
use crate::vfs::{OpenMode, remove_if_there};

/// A segment that was accepted.
/// The first segment that was not accepted, and why.
#[derive(Clone, Debug)]
pub(crate) struct Broken {
    pub(crate) path: PathBuf,
    pub(crate) offset: Offset,
    pub(crate) detail: String,
}

/// All segments from the start on.
pub(crate) struct Chain {
    pub(crate) kept: Vec<Found>,
    pub(crate) broken: Option<Broken>,
    /// The segment that was not accepted, and those after it.
    pub(crate) rest: Vec<SegmentFile>,
}

/// The files with names of segments, by what they are to the log.
#[derive(Default)]
pub(crate) struct Sorted {
    /// The log, as far as it is not damaged.
    pub(crate) log: Vec<SegmentFile>,
    /// They begin before the start. A segment begins there (S36), so they hold nothing of the log,
    /// however long they are.
    pub(crate) trimmed: Vec<SegmentFile>,
    /// The log continues without them. Tools that copy a directory twice to the same place
    /// leave such files.
    pub(crate) strays: Vec<SegmentFile>,
}

/// Sorts files that are ordered by their base.
pub(crate) fn sort(state: &MetaState, files: Vec<SegmentFile>) -> Sorted {
    let mut sorted = Sorted::default();
    let mut files = VecDeque::from(files);
    while let Some(file) = files.pop_front() {
        if file.base < state.start.offset {
            sorted.trimmed.push(file);
            continue;
        }
        let segment = file.segment(state);
        let continues = |next: &SegmentFile| {
            next.header
                .as_ref()
                .is_ok_and(|it| accept(state, segment.as_ref(), next.base, it).is_ok())
        };
        let next = files
            .iter()
            .take_while(|next| next.base <= file.end())
            .position(|next| next.base == file.end());
        if let Some(next) = next.filter(|next| segment.is_some() && continues(&files[*next])) {
            sorted.strays.extend(files.drain(..next));
        }
        sorted.log.push(file);
    }
    // A file after the last segment proves that there was more only if its header is valid, or if
    // it lies exactly where the log would continue.
    while let [.., before, last] = &sorted.log[..]
        && last.segment(state).is_none()
        && last.base != before.end()
    {
        sorted.strays.extend(sorted.log.pop());
    }
    sorted
}

/// The files with names of segments, ordered by their base. Removes temporary files.
pub(super) fn files(recovery: &mut Recovery<'_>) -> Result<Vec<SegmentFile>, OpenError> {
    let (vfs, dir) = (recovery.vfs, recovery.dir);
    let mut files = Vec::new();
    for name in vfs.list(dir).meant("list", dir)? {
        let path = dir.join(&name);
        match Name::of(&name) {
            Name::Segment(base) => {
                let file = SegmentFile::read(vfs, base, path)?;
                if let SegmentFile { header: Ok(header), has_flipped: true, .. } = &file {
                    recovery.flipped.push((file.path.clone(), *header));
                }
                if file.is_legacy {
                    recovery.legacy.insert(base);
                }
                files.push(file);
            }
            Name::Temporary | Name::Install(_) => {
                // A repair or a snapshot that this recovery has outrun may remove it, too.
                remove_if_there(vfs, &path)?;
                recovery.report.temporary_files_removed += 1;
            }
            Name::Lock | Name::Meta | Name::Note | Name::Side | Name::Foreign => {}
        }
    }
    files.sort_by_key(|file| file.base);
    Ok(files)
}

/// Removes what was trimmed, keeps strays aside, and writes headers again in which a bit has
/// flipped, once the log has opened.
pub(super) fn tidy(
    recovery: &mut Recovery<'_>,
    trimmed: &[SegmentFile],
    strays: &[SegmentFile],
) -> Result<(), OpenError> {
    for (path, header) in std::mem::take(&mut recovery.flipped) {
        if !recovery.vfs.exists(&path).meant("look for", &path)? {
            // It held nothing.
            continue;
        }
        let file = recovery.vfs.open(&path, OpenMode::ReadWrite).meant("open", &path)?;
        file.write_all_at(&header.encode(), 0).meant("write", &path)?;
        file.sync_all().meant("sync", &path)?;
        recovery.report.headers_corrected += 1;
    }
    for SegmentFile { path, .. } in trimmed {
        recovery.vfs.remove(path).meant("remove", path)?;
        recovery.report.trimmed_segments_removed += 1;
    }
    if !trimmed.is_empty() {
        recovery.vfs.sync_dir(recovery.dir).meant("sync", recovery.dir)?;
    }
    for SegmentFile { base, path, .. } in strays {
        cut::rename_aside(recovery, *base, path)?;
        recovery.report.strays += 1;
    }
    Ok(())
}

/// Connects the headers, from the start on.
pub(super) fn link(state: &MetaState, files: Vec<SegmentFile>) -> Chain {
    let mut chain = Chain { kept: Vec::new(), broken: None, rest: Vec::new() };
    for file in files {
        if chain.broken.is_some() {
            chain.rest.push(file);
            continue;
        }
        let accepted = file.header.clone().and_then(|header| {
            accept(state, chain.kept.last(), file.base, &header)?;
            Ok(header)
        });
        match accepted {
            Ok(header) => {
                let end = file.end();
                chain.kept.push(Found { path: file.path, header, len: file.len, end });
            }
            Err(detail) => {
                chain.broken = Some(Broken { path: file.path.clone(), offset: file.base, detail });
                chain.rest.push(file);
            }
        }
    }
    chain
}
