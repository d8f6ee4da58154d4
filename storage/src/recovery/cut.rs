//! How recovery keeps bytes aside and rewrites them. A side file is durable before its bytes are
//! cut from the log (S7).

use std::io;
use std::path::{Path, PathBuf};

use loglog_proto::header::{HEADER, SegmentHeader};
use loglog_proto::{Index, Length, Offset};

use super::context::Recovery;
use super::segment::Found;
use crate::blocks::resize;
use crate::error::{IoFailure, Meant, to_usize};
use crate::names;
use crate::scan::{entries_end, position};
use crate::vfs::{OpenMode, VfsFile, read_exact_at};

/// Bytes copied at once.
const CHUNK: u64 = 1 << 20;

/// Copies what follows the segment's last whole batch into a side file, durably. That is a segment
/// file, too, which begins with batch `next`. From position `used` on there are only zeros.
pub(super) fn copy_aside(
    recovery: &Recovery<'_>,
    file: &dyn VfsFile,
    segment: &Found,
    next: Index,
    used: u64,
    read: fn(&dyn VfsFile, &mut [u8], u64) -> io::Result<usize>,
) -> Result<PathBuf, IoFailure> {
    let to = entries_end(used, segment.len);
    let header = SegmentHeader { base_offset: segment.end, base_index: next, ..segment.header };
    let from = position(segment.header.base_offset, segment.end);
    let path = free_name(recovery, |number| names::torn(segment.end, number))?;
    let side = recovery.vfs.open(&path, OpenMode::CreateNew).meant("create", &path)?;
    let copy = || {
        side.write_all_at(&header.encode(), 0).meant("write", &path)?;
        let (mut at, mut chunk) = (from, Vec::new());
        while at < to {
            resize(&mut chunk, to_usize((to - at).min(CHUNK)));
            read(file, &mut chunk, at).meant("read", &segment.path)?;
            side.write_all_at(&chunk, HEADER as u64 + at - from).meant("write", &path)?;
            at += chunk.len() as u64;
        }
        side.sync_all().meant("sync", &path)
    };
    // On a full disk each start would leave another part.
    copy().inspect_err(|_| drop(recovery.vfs.remove(&path)))?;
    recovery.vfs.sync_dir(recovery.dir).meant("sync", recovery.dir)?;
    Ok(path)
}

/// Renames a segment's file to a side file, durably.
pub(super) fn rename_aside(
    recovery: &mut Recovery<'_>,
    base: Offset,
    path: &Path,
) -> Result<(), IoFailure> {
    let aside = free_name(recovery, |number| names::lost(base, number))?;
    recovery.vfs.rename(path, &aside).meant("rename to", &aside)?;
    recovery.vfs.sync_dir(recovery.dir).meant("sync", recovery.dir)?;
    recovery.report.side_files.push(aside);
    Ok(())
}

/// Puts a new file in the place of the segment's, with what lies before position `cut`. The old one
/// is kept aside as it is: what the disk cannot read now, it may read later.
pub(super) fn replace(
    recovery: &mut Recovery<'_>,
    file: &dyn VfsFile,
    segment: &Found,
    cut: u64,
) -> Result<(), IoFailure> {
    let temporary = recovery.dir.join(names::spare(0));
    let new = recovery.vfs.open(&temporary, OpenMode::CreateNew).meant("create", &temporary)?;
    let (mut at, mut chunk) = (0, Vec::new());
    while at < cut {
        resize(&mut chunk, to_usize((cut - at).min(CHUNK)));
        read_exact_at(file, &mut chunk, at).meant("read", &segment.path)?;
        new.write_all_at(&chunk, at).meant("write", &temporary)?;
        at += chunk.len() as u64;
    }
    new.sync_all().meant("sync", &temporary)?;
    // Linked, not renamed: a crash in between must leave the segment in its place.
    let aside = free_name(recovery, |number| names::lost(segment.header.base_offset, number))?;
    recovery.vfs.link(&segment.path, &aside).meant("link to", &aside)?;
    recovery.vfs.sync_dir(recovery.dir).meant("sync", recovery.dir)?;
    recovery.report.side_files.push(aside);
    recovery.vfs.rename(&temporary, &segment.path).meant("rename to", &segment.path)?;
    recovery.vfs.sync_dir(recovery.dir).meant("sync", recovery.dir)
}

fn free_name(recovery: &Recovery<'_>, name: impl Fn(u32) -> String) -> Result<PathBuf, IoFailure> {
    let mut number = 0;
    loop {
        let path = recovery.dir.join(name(number));
        if !recovery.vfs.exists(&path).meant("look for", &path)? {
            return Ok(path);
        }
        number += 1;
    }
}

/// Writes the segment's bytes from `from` to its end again, one write group at a time, then syncs
/// them and the length.
pub(super) fn rewrite(
    file: &dyn VfsFile,
    segment: &Found,
    from: Offset,
    group_bytes_max: Length,
) -> Result<u64, IoFailure> {
    let base = segment.header.base_offset;
    let path = &segment.path;
    let mut chunk = Vec::new();
    let (mut at, mut unsynced, mut rewritten) = (from, 0, 0);
    while at < segment.end {
        resize(
            &mut chunk,
            to_usize((segment.end - at).get().min(CHUNK).min(group_bytes_max.get())),
        );
        read_exact_at(file, &mut chunk, position(base, at)).meant("read", path)?;
        if unsynced + chunk.len() as u64 > group_bytes_max.get() {
            file.sync_data().meant("sync", path)?;
            unsynced = 0;
        }
        file.write_all_at(&chunk, position(base, at)).meant("rewrite", path)?;
        unsynced += chunk.len() as u64;
        rewritten += chunk.len() as u64;
        at += Length::of(chunk.len());
    }
    file.sync_all().meant("sync", path)?;
    Ok(rewritten)
}
