//! Replaces damaged bytes of a segment with another node's copy (S10).
//!
//! ```text
//!     open ─► Corrupt { gap } ─► ask a peer for those batches ─► repair ─► open again
//!
//!     our file  ──────────▓▓▓▓▓▓▓▓▓─────────        kept aside, synced
//!     the copy            █████████                 checked
//!     new file  ──────────█████████─────────        temporary name, sync, rename, sync (S4)
//! ```
//!
//! The caller decides which peer to believe. The next [`DataDir::open`] checks the result.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use loglog_proto::Offset;
use loglog_proto::header::{HEADER, SegmentHeader};
use loglog_proto::limits::BATCH_BYTES_MAX;
use loglog_proto::walk::whole_batches;

use crate::blocks::resize;
use crate::dir::DataDir;
use crate::error::{IoFailure, Meant, to_usize};
use crate::names::{self, Name};
use crate::recovery::segment::read_header;
use crate::scan::position;
use crate::vfs::{
    OpenMode, Vfs, VfsFile, check_readable, is_unreadable, read_exact_at, read_full_at,
    remove_if_there,
};

const CHUNK: u64 = 1 << 20;

#[derive(Debug, thiserror::Error)]
pub enum RepairError {
    /// The bytes received are not complete batches of that segment.
    #[error("the copy is refused: {detail}")]
    Invalid { detail: String },
    /// A call failed. After a full disk the repair may be tried again; all else is final (S2).
    #[error(transparent)]
    Failed(#[from] IoFailure),
}

/// A replacement that has begun. If it is dropped, our file stays as it was.
#[derive(Debug)]
pub struct Repair {
    vfs: Arc<dyn Vfs>,
    dir: PathBuf,
    header: SegmentHeader,
    from: Offset,
    end: Offset,
    temporary: PathBuf,
    new: Arc<dyn VfsFile>,
    ours: Option<(Arc<dyn VfsFile>, u64)>,
    gives_up_unreadable_bytes: bool,
}

impl DataDir {
    /// Begins to replace the bytes from `from` on in the segment with this header. The header is
    /// the peer's, since ours may be damaged, too. To be called after [`DataDir::open`] has
    /// refused, and before it is called again.
    ///
    /// # Errors
    /// [`RepairError`]; our file is still there.
    pub fn repair(&self, header: SegmentHeader, from: Offset) -> Result<Repair, RepairError> {
        Repair::begin(self, header, from, &names::spare(0))
    }
}

impl Repair {
    pub(crate) fn begin(
        dir: &DataDir,
        header: SegmentHeader,
        from: Offset,
        temporary: &str,
    ) -> Result<Self, RepairError> {
        let (vfs, dir) = (Arc::clone(dir.vfs()), dir.path().to_owned());
        if from < header.base_offset {
            return Err(invalid(format!("{from} lies before the segment")));
        }
        let path = dir.join(names::segment(header.base_offset));
        let ours = match vfs.open(&path, OpenMode::Read) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            opened => {
                let file = opened.meant("open", &path)?;
                let len = file.len().meant("ask the length of", &path)?;
                Some((file, len))
            }
        };
        let len = ours.as_ref().map_or(0, |(_, len)| *len);
        if len.max(HEADER as u64) < position(header.base_offset, from) {
            return Err(invalid(format!("it begins at {from}, behind the end of what is there")));
        }
        let temporary = dir.join(temporary);
        remove_if_there(&*vfs, &temporary)?;
        let new = vfs.open(&temporary, OpenMode::CreateNew).meant("create", &temporary)?;
        new.write_all_at(&header.encode(), 0).meant("write", &temporary)?;
        Ok(Self {
            vfs,
            dir,
            header,
            from,
            end: from,
            temporary,
            new,
            ours,
            gives_up_unreadable_bytes: false,
        })
    }

    #[must_use]
    pub const fn header(&self) -> SegmentHeader {
        self.header
    }

    /// The end of the copy.
    #[must_use]
    pub const fn end(&self) -> Offset {
        self.end
    }

    /// Adds complete batches of the peer's copy, and returns their number.
    ///
    /// # Errors
    /// [`RepairError::Invalid`]: these bytes are ignored, and those before are kept.
    pub fn append(&mut self, bytes: &[u8]) -> Result<u64, RepairError> {
        let whole = whole_batches(self.end, bytes, self.header.term, u64::MAX);
        if let Some(stop) = whole.stop {
            return Err(invalid(stop.to_string()));
        }
        if (whole.end - self.end).as_usize() != bytes.len() {
            return Err(invalid("it does not end with a batch".to_owned()));
        }
        let at = position(self.header.base_offset, self.end);
        self.new.write_all_at(bytes, at).meant("write", &self.temporary)?;
        self.end = whole.end;
        Ok(whole.count)
    }

    /// Whether our file has bytes beyond the copy that the disk cannot read now.
    #[must_use]
    pub fn is_short_of_unreadable_bytes(&self) -> bool {
        let from = position(self.header.base_offset, self.end);
        self.ours.as_ref().is_some_and(|(ours, len)| check_readable(&**ours, from..*len).is_err())
    }

    /// Lets [`Repair::finish`] put damage in the place of such bytes, though the disk may read them
    /// later.
    pub const fn give_up_unreadable_bytes(&mut self) {
        self.gives_up_unreadable_bytes = true;
    }

    /// Replaces our file with the new one, durably. Returns the files that are kept aside: our old
    /// one if it held anything else, and any that began within the new one.
    ///
    /// # Errors
    /// Those of a failed call, or [`RepairError::Invalid`] if the disk cannot read what is to stay.
    pub fn finish(self) -> Result<Vec<PathBuf>, RepairError> {
        let Self { vfs, dir, header, from, end, temporary, new, ours, .. } = &self;
        let base = header.base_offset;
        if let Some((ours, len)) = ours {
            // These parts were just read, so an error here may pass.
            let keep = |range| {
                copy(&**ours, &**new, range, temporary).map_err(|failure| {
                    if is_unreadable(&failure.source) {
                        invalid(failure.to_string())
                    } else {
                        failure.into()
                    }
                })
            };
            keep(HEADER as u64..position(base, *from).min(*len))?;
            let rest = position(base, *end).min(*len)..*len;
            match is_sealed_at(&**vfs, dir, header, *end)? {
                true => {}
                false if self.gives_up_unreadable_bytes => {
                    salvage(&**ours, &**new, rest, temporary)?;
                }
                false => keep(rest)?,
            }
        }
        let mut aside = Vec::from_iter(self.sync()?);
        // Done before the rename: after a crash in between, these files count as damage and are
        // repaired again.
        for (stale, path) in segments_within(&**vfs, dir, base, *end)? {
            let to = free_name(&**vfs, dir, stale)?;
            vfs.rename(&path, &to).meant("rename to", &to)?;
            aside.push(to);
        }
        self.put_in_place()?;
        Ok(aside)
    }

    /// Syncs the new file. Ours is kept aside if it held anything else.
    pub(crate) fn sync(&self) -> Result<Option<PathBuf>, IoFailure> {
        let Self { vfs, dir, header, temporary, new, ours, .. } = self;
        let aside = match ours {
            Some((ours, len)) if is_more_there(&**ours, &**new, *len, temporary)? => {
                keep_aside(&**vfs, dir, &**ours, *len, header.base_offset)?
            }
            _ => None,
        };
        new.sync_all().meant("sync", temporary)?;
        Ok(aside)
    }

    /// Replaces our file with the new one, which is synced.
    pub(crate) fn put_in_place(&self) -> Result<(), IoFailure> {
        let Self { vfs, dir, temporary, .. } = self;
        let path = dir.join(names::segment(self.header.base_offset));
        vfs.rename(temporary, &path).meant("rename to", &path)?;
        vfs.sync_dir(dir).meant("sync", dir)
    }

    /// Adds batches of our own file up to `limit`, as far as they hold, and returns their number.
    pub(crate) fn append_ours(&mut self, limit: Offset) -> Result<u64, RepairError> {
        let Some((ours, _)) = self.ours.clone() else { return Ok(0) };
        let (mut bytes, mut count) = (Vec::new(), 0);
        let mut at_once = CHUNK;
        while self.end < limit {
            resize(&mut bytes, to_usize((limit - self.end).get().min(at_once)));
            let pos = position(self.header.base_offset, self.end);
            let read = read_full_at(&*ours, &mut bytes, pos).meant("read for", &self.temporary)?;
            let whole = whole_batches(self.end, &bytes[..read], self.header.term, u64::MAX);
            if whole.count > 0 {
                count += self.append(&bytes[..(whole.end - self.end).as_usize()])?;
                at_once = CHUNK;
            } else if whole.stop.is_none() && at_once < BATCH_BYTES_MAX as u64 {
                at_once = BATCH_BYTES_MAX as u64;
            } else {
                break;
            }
        }
        Ok(count)
    }

    /// Removes the new file, unless it was put in place.
    pub(crate) fn discard(&self) {
        // If that fails, the next start removes it.
        let _ = remove_if_there(&*self.vfs, &self.temporary);
    }
}

pub(crate) fn invalid(detail: String) -> RepairError {
    RepairError::Invalid { detail }
}

/// Whether the next segment begins at `end`. Then whatever our file has after `end` was never part
/// of the log.
fn is_sealed_at(
    vfs: &dyn Vfs,
    dir: &Path,
    header: &SegmentHeader,
    end: Offset,
) -> Result<bool, IoFailure> {
    let path = dir.join(names::segment(end));
    if end == header.base_offset || !vfs.exists(&path).meant("look for", &path)? {
        return Ok(false);
    }
    let (_, next) = read_header(vfs, &path)?;
    Ok(next.is_ok_and(|next| next.base_offset == end && next.previous_term == header.term))
}

/// Segment files that begin after `base` and before `end`.
fn segments_within(
    vfs: &dyn Vfs,
    dir: &Path,
    base: Offset,
    end: Offset,
) -> Result<Vec<(Offset, PathBuf)>, IoFailure> {
    let mut found = Vec::new();
    for name in vfs.list(dir).meant("list", dir)? {
        if let Name::Segment(at) = Name::of(&name)
            && base < at
            && at < end
        {
            found.push((at, dir.join(&name)));
        }
    }
    Ok(found)
}

/// Whether `ours` has bytes that its replacement lacks; zeros do not count. Otherwise repeated
/// repairs would fill the disk with copies of one file.
fn is_more_there(
    ours: &dyn VfsFile,
    new: &dyn VfsFile,
    len: u64,
    path: &Path,
) -> Result<bool, IoFailure> {
    let (mut old, mut at) = (Vec::new(), 0);
    while at < len {
        resize(&mut old, to_usize((len - at).min(CHUNK)));
        let mut replacement = vec![0; old.len()];
        match read_exact_at(ours, &mut old, at) {
            Err(error) if is_unreadable(&error) => return Ok(true),
            read => read.meant("read for", path)?,
        }
        read_full_at(new, &mut replacement, at).meant("read", path)?;
        if old.iter().zip(&replacement).any(|(old, new)| *old != 0 && old != new) {
            return Ok(true);
        }
        at += old.len() as u64;
    }
    Ok(false)
}

/// Copies the damaged file to a side file, durably. If the disk cannot read all of it now, the file
/// itself is kept under that name (S7), unless it was trimmed meanwhile.
fn keep_aside(
    vfs: &dyn Vfs,
    dir: &Path,
    ours: &dyn VfsFile,
    len: u64,
    base: Offset,
) -> Result<Option<PathBuf>, IoFailure> {
    let (path, side) = loop {
        let path = free_name(vfs, dir, base)?;
        match vfs.open(&path, OpenMode::CreateNew) {
            // A recovery has outrun a repair of the running log, and took the name.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            created => break (path.clone(), created.meant("create", &path)?),
        }
    };
    if let Err(failure) = copy(ours, &*side, 0..len, &path) {
        // On a full disk each try would leave another part, and nothing reads these.
        let _ = vfs.remove(&path);
        if !is_unreadable(&failure.source) {
            return Err(failure);
        }
        match vfs.link(&dir.join(names::segment(base)), &path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            linked => linked.meant("link to", &path)?,
        }
    } else {
        side.sync_all().meant("sync", &path)?;
    }
    vfs.sync_dir(dir).meant("sync", dir)?;
    Ok(Some(path))
}

fn free_name(vfs: &dyn Vfs, dir: &Path, base: Offset) -> Result<PathBuf, IoFailure> {
    let mut number = 0;
    loop {
        let path = dir.join(names::lost(base, number));
        if !vfs.exists(&path).meant("look for", &path)? {
            return Ok(path);
        }
        number += 1;
    }
}

/// Copies a range to the same position of another file.
pub(crate) fn copy(
    from: &dyn VfsFile,
    to: &dyn VfsFile,
    range: std::ops::Range<u64>,
    path: &Path,
) -> Result<(), IoFailure> {
    copy_by(|into, at| read_exact_at(from, into, at), to, range, path)
}

/// As [`copy`], but what cannot be read comes as damage.
fn salvage(
    from: &dyn VfsFile,
    to: &dyn VfsFile,
    range: std::ops::Range<u64>,
    path: &Path,
) -> Result<(), IoFailure> {
    copy_by(|into, at| read_full_at(from, into, at).map(drop), to, range, path)
}

fn copy_by(
    read: impl Fn(&mut [u8], u64) -> io::Result<()>,
    to: &dyn VfsFile,
    range: std::ops::Range<u64>,
    path: &Path,
) -> Result<(), IoFailure> {
    let mut chunk = Vec::new();
    let mut at = range.start;
    while at < range.end {
        resize(&mut chunk, to_usize((range.end - at).min(CHUNK)));
        read(&mut chunk, at).meant("read for", path)?;
        to.write_all_at(&chunk, at).meant("write", path)?;
        at += chunk.len() as u64;
    }
    Ok(())
}
