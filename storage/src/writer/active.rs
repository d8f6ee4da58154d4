//! The file of the last segment. Entries are written in whole blocks, so the used part of the last
//! block is written again, unchanged.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use loglog_proto::Offset;
use loglog_proto::header::SegmentHeader;

use crate::blocks::{BLOCK, BlockBuffer, ZEROS_MAX, block_of, blocks_to, zeros};
use crate::error::{IoFailure, Meant, to_usize};
use crate::scan::position;
use crate::spare;
use crate::vfs::{OpenMode, Vfs, VfsFile, read_exact_at};

#[derive(Debug)]
pub(crate) struct Active {
    pub(crate) file: Arc<dyn VfsFile>,
    pub(crate) path: PathBuf,
    pub(crate) header: SegmentHeader,
    /// Reserved bytes from the begin of the file, at least those in use.
    pub(crate) reserved: u64,
    /// Blocks up to here have been written, if only with zeros.
    pub(crate) written: u64,
    /// Where the newest zeros begin, until a synced write has filled the blocks before them.
    pub(crate) zeros_from: Option<u64>,
    /// The used part of the file's last block.
    pub(crate) head: Vec<u8>,
}

impl Active {
    /// Opens the file of a segment that ends at `end`.
    pub(crate) fn open(
        vfs: &dyn Vfs,
        path: PathBuf,
        header: SegmentHeader,
        end: Offset,
    ) -> Result<Self, IoFailure> {
        let file = vfs.open(&path, OpenMode::ReadWrite).meant("open", &path)?;
        let reserved = file.len().meant("ask the length of", &path)?;
        let at = position(header.base_offset, end);
        let (written, head) = (blocks_to(at), Vec::new());
        let mut active = Self { file, path, header, reserved, written, zeros_from: None, head };
        active.read_head(at)?;
        Ok(active)
    }

    /// Reads the used part of the block before `at`, where the log ends.
    pub(crate) fn read_head(&mut self, at: u64) -> Result<(), IoFailure> {
        let from = block_of(at);
        self.head.resize(to_usize(at - from), 0);
        read_exact_at(&*self.file, &mut self.head, from).meant("read", &self.path)
    }

    /// Reserves the first `wanted` bytes, or at least `needed`.
    pub(crate) fn reserve(&mut self, needed: u64, wanted: u64) -> Result<(), IoFailure> {
        let reserved = spare::reserve(&*self.file, self.reserved, needed, wanted);
        self.reserved = reserved.meant("reserve space in", &self.path)?;
        Ok(())
    }

    /// Writes zeros after `needed` into reserved blocks that were never written, at most `count`.
    /// The next write syncs them.
    pub(crate) fn write_zeros(&mut self, needed: u64, count: u64) -> Result<(), IoFailure> {
        if needed <= self.written {
            return Ok(());
        }
        let until = block_of((needed + count.min(ZEROS_MAX as u64)).min(self.reserved));
        if until > needed {
            let zeros = zeros(to_usize(until - needed));
            self.file.write_blocks_at(zeros, needed).meant("write zeros to", &self.path)?;
            (self.written, self.zeros_from) = (until, Some(needed));
        }
        Ok(())
    }

    /// Writes and syncs the bytes of `buffer`, which begin with the head. The rest of them
    /// belongs at `at`.
    pub(crate) fn write(&mut self, buffer: &mut BlockBuffer, at: u64) -> Result<(), IoFailure> {
        let (from, len) = (block_of(at), buffer.bytes().len());
        buffer.fill_block();
        self.write_and_sync(buffer.bytes(), from).meant("write to, or sync,", &self.path)?;
        self.head.clear();
        self.head.extend_from_slice(&buffer.bytes()[len - len % BLOCK..len]);
        self.written = self.written.max(from + buffer.bytes().len() as u64);
        Ok(())
    }

    /// Blocks that are written for the first time also change the file's map of extents. Some
    /// kernels have not synced that in a synced write, so it gets a sync of its own (S1).
    fn write_and_sync(&mut self, blocks: &[u8], pos: u64) -> io::Result<()> {
        let end = pos + blocks.len() as u64;
        if end <= self.written && self.zeros_from.is_none() {
            return self.file.overwrite_blocks_synced(blocks, pos);
        }
        self.file.write_blocks_at(blocks, pos)?;
        self.zeros_from.take_if(|from| *from <= end);
        self.file.sync_data()
    }
}
