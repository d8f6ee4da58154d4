//! What stands for Linux's own file system calls (`linux.rs`) on macOS: slower, and as safe.
//!
//! `fsync` does not empty the disk's cache there. The standard library's `sync_data` and `sync_all`
//! do: they call `F_FULLFSYNC`.

use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;

use rustix::fs::OFlags;
use rustix::io::{FdFlags, dup2, fcntl_setfd};

use crate::blocks::{ZEROS_MAX, zeros};
use crate::error::to_usize;

/// All writes go through the page cache.
pub(super) fn direct(_: &File) -> Option<OFlags> {
    None
}

/// There is no such call, so nothing is written.
pub(super) fn write_synced(_: &File, _: &[u8], _: u64) -> io::Result<usize> {
    Ok(0)
}

/// Writes zeros behind the file's end. `F_PREALLOCATE` would count from the end of the space that
/// the file already has, and each call would take more than it needs.
pub(super) fn allocate(file: &File, pos: u64, len: u64) -> io::Result<()> {
    let (before, wanted) = (file.metadata()?.len(), pos + len);
    let mut end = before;
    while end < wanted {
        let count = to_usize((wanted - end).min(ZEROS_MAX as u64));
        if let Err(error) = file.write_all_at(zeros(count), end) {
            file.set_len(before)?;
            return Err(error);
        }
        end += count as u64;
    }
    Ok(())
}

/// No call tells whether a read would wait.
pub(super) fn read_cached(_: &File, _: &mut [u8], _: u64) -> Option<usize> {
    None
}

pub(super) fn announce(_: &File, _: u64, _: u64) {}

pub(super) fn sweep(_: &File, _: u64, _: u64) {}

/// No call does this for one file.
pub(super) fn forget_cached(_: &File) {}

/// The file's number: copies can have the creation time of the original here, and APFS gives no
/// number twice.
pub(super) fn birth(file: &File) -> io::Result<u64> {
    Ok(file.metadata()?.ino())
}

/// No file system of macOS has this switch.
pub(super) fn write_in_place(_: &Path) {}

/// Closes what `descriptor` stood for, and has it stand for `file`, in one step. A process that
/// starts at this moment may inherit it: an open directory without a lock.
pub(super) fn replace(descriptor: &mut OwnedFd, file: &File) -> io::Result<()> {
    dup2(file, descriptor)?;
    Ok(fcntl_setfd(descriptor, FdFlags::CLOEXEC)?)
}
