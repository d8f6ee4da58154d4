//! Makes a data directory from segments that come from elsewhere, such as an archive.
//!
//! `meta` is written last, so no node takes an interrupted restore for a log.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use loglog_proto::Length;
use loglog_proto::header::{HEADER, SegmentHeader};

use crate::backup::{self, BackupError};
use crate::blocks::{BLOCK, BlockBuffer, blocks_to};
use crate::error::{IoFailure, Meant};
use crate::meta::{Mark, Meta, MetaState};
use crate::names::{self, Name};
use crate::vfs::{DirLockGuard, OpenMode, Vfs, VfsFile};

/// A directory that is being filled. The caller checks the bytes that it writes.
#[derive(Debug)]
pub struct Restore {
    vfs: Arc<dyn Vfs>,
    dir: PathBuf,
    _lock: Box<dyn DirLockGuard>,
}

impl Restore {
    /// Takes a directory without a log, which is made if it does not exist.
    pub fn begin(vfs: Arc<dyn Vfs>, dir: &Path) -> Result<Self, BackupError> {
        backup::begin(&*vfs, dir)?;
        let lock = vfs.try_lock_dir(dir).meant("lock", dir)?;
        Ok(Self { vfs, dir: dir.to_owned(), _lock: lock })
    }

    /// Begins the file of a segment with about `length` bytes of entries.
    pub fn segment(
        &self,
        header: &SegmentHeader,
        length: Length,
    ) -> Result<RestoredSegment, IoFailure> {
        let path = self.dir.join(names::segment(header.base_offset));
        let file = self.vfs.open(&path, OpenMode::CreateNew).meant("create", &path)?;
        let reserved = file.allocate(0, blocks_to(HEADER as u64 + length.get()));
        reserved.meant("reserve space for", &path)?;
        let rest = header.encode().to_vec();
        Ok(RestoredSegment { file, path, written: 0, rest, buffer: BlockBuffer::default() })
    }

    /// Makes the finished segments a log that is committed up to `mark`.
    pub fn finish(&self, state: &MetaState, mark: Mark) -> Result<(), BackupError> {
        self.vfs.sync_dir(&self.dir).meant("sync", &self.dir)?;
        let formed = Meta::form(&*self.vfs, &self.dir, state, mark);
        formed.map_err(|error| BackupError::of_meta(&self.dir, error))
    }

    /// Removes what was written, so that the directory can take another attempt.
    pub fn abandon(&self) -> Result<(), IoFailure> {
        let names = self.vfs.list(&self.dir).meant("list", &self.dir)?;
        let ours = names.iter().filter(|name| Name::of(name) != Name::Foreign);
        ours.map(|name| self.dir.join(name))
            .try_for_each(|path| self.vfs.remove(&path).meant("remove", &path))
    }
}

/// A segment file that is written from its beginning to its end, past the page cache.
#[derive(Debug)]
pub struct RestoredSegment {
    file: Arc<dyn VfsFile>,
    path: PathBuf,
    written: u64,
    /// Less than a block, which follows what is written.
    rest: Vec<u8>,
    buffer: BlockBuffer,
}

impl RestoredSegment {
    pub fn append(&mut self, entries: &[u8]) -> Result<(), IoFailure> {
        // Rounded up, so that the buffer is not made anew for a few bytes more.
        self.buffer.empty_for(entries.len().next_power_of_two() + BLOCK);
        self.buffer.memory().append(&mut self.rest);
        self.buffer.memory().extend_from_slice(entries);
        let bytes = self.buffer.bytes();
        let (blocks, rest) = bytes.split_at(bytes.len() - bytes.len() % BLOCK);
        self.file.write_blocks_at(blocks, self.written).meant("write", &self.path)?;
        self.written += blocks.len() as u64;
        self.rest.extend_from_slice(rest);
        Ok(())
    }

    /// Makes the file durable.
    pub fn finish(self) -> Result<(), IoFailure> {
        self.file.write_all_at(&self.rest, self.written).meant("write", &self.path)?;
        self.file.set_len(self.written + self.rest.len() as u64).meant("cut", &self.path)?;
        self.file.sync_all().meant("sync", &self.path)
    }
}
