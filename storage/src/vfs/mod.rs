//! What the log needs of a file system.
//!
//! ```text
//!     log ─► Vfs, VfsFile ─┬─► OsVfs    the real one
//!                          └─► SimVfs   in memory: power cuts, crashes, faults
//! ```
//!
//! Bytes are durable once `sync_data` or `sync_all` has returned, names once `sync_dir` has.
//! Nothing retries a failed sync (S2).

#[cfg(target_os = "linux")]
mod linux;
mod locked;
mod os;
#[cfg(not(target_os = "linux"))]
mod other_unix;
mod sim;

use std::ffi::OsString;
use std::fmt;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

#[cfg(target_os = "linux")]
use linux as system;
pub use os::OsVfs;
#[cfg(not(target_os = "linux"))]
use other_unix as system;
use rustix::io::Errno;
pub use sim::{Fault, OpKind, SimCounts, SimVfs, Survival};

use crate::blocks::BLOCK;
use crate::error::{IoFailure, Meant, to_usize};

/// Stands for bytes that the disk cannot read. A run of them is never valid. It is not zero, since
/// zeros may be an unfinished write (S9).
const UNREADABLE: u8 = 0xff;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenMode {
    /// An existing file, to read.
    Read,
    /// An existing file, to read for a client. If file descriptors are short, the log's own
    /// files come first.
    Serve,
    /// An existing file, to read and write.
    ReadWrite,
    /// A file that must not exist yet, to read and write.
    CreateNew,
}

/// Dropping it releases the directory.
pub trait DirLockGuard: Send + Sync + fmt::Debug {}

/// All errors are those of the operating system.
pub trait Vfs: Send + Sync + fmt::Debug {
    /// Opens a file. The name of a new one is durable after [`Vfs::sync_dir`].
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn VfsFile>>;

    /// Renames a file within its directory and replaces, atomically, any file with the new name.
    /// Durable after [`Vfs::sync_dir`].
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Gives a file a second name in its directory, which must be free. Durable after
    /// [`Vfs::sync_dir`].
    fn link(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Removes a name. The file stays readable where it is open. Durable after [`Vfs::sync_dir`].
    fn remove(&self, path: &Path) -> io::Result<()>;

    /// The names in a directory, sorted.
    fn list(&self, dir: &Path) -> io::Result<Vec<OsString>>;

    fn exists(&self, path: &Path) -> io::Result<bool>;

    /// Creates a directory and its parents, durably.
    fn create_dir_all(&self, dir: &Path) -> io::Result<()>;

    /// Makes all names of a directory durable. A failure is final (S2).
    fn sync_dir(&self, dir: &Path) -> io::Result<()>;

    /// Lets only its owner use a file, if the file system has owners and allows it.
    fn make_private(&self, _path: &Path) {}

    /// Bytes that can still be written in a directory.
    fn free_bytes(&self, dir: &Path) -> io::Result<u64>;

    /// Takes the directory without waiting, or fails with `WouldBlock` if it is in use.
    fn try_lock_dir(&self, dir: &Path) -> io::Result<Box<dyn DirLockGuard>>;
}

/// An open file. It can be shared, since every call names its position. All errors are those of
/// the operating system.
#[expect(clippy::len_without_is_empty, reason = "it asks the file system")]
pub trait VfsFile: Send + Sync + fmt::Debug {
    /// Reads some bytes at `pos`; 0 at the end of the file.
    fn read_at(&self, into: &mut [u8], pos: u64) -> io::Result<usize>;

    /// Fills `into` if that needs no wait for the disk, as far as the system tells. After `false`
    /// it may hold anything.
    fn read_cached_at(&self, into: &mut [u8], pos: u64) -> bool {
        self.read_at(into, pos).is_ok_and(|read| read == into.len())
    }

    /// Has the disk begin to read these bytes. A hint only.
    fn announce(&self, _pos: u64, _len: u64) {}

    /// Brings these bytes into the page cache as a sequential read does, and copies none. A hint only.
    fn sweep(&self, _pos: u64, _len: u64) {}

    /// Writes all of `bytes` at `pos`. Nothing is durable yet. A failure is final, and any part may
    /// have been written (S2).
    fn write_all_at(&self, bytes: &[u8], pos: u64) -> io::Result<()>;

    /// As [`VfsFile::write_all_at`], for whole blocks with an aligned address and position. It may
    /// bypass the page cache.
    fn write_blocks_at(&self, blocks: &[u8], pos: u64) -> io::Result<()> {
        self.write_all_at(blocks, pos)
    }

    /// Writes blocks and makes them durable in one call, if the system has one. They must have been
    /// written and synced before. Other writes to the file do not become durable.
    fn overwrite_blocks_synced(&self, blocks: &[u8], pos: u64) -> io::Result<()> {
        self.write_blocks_at(blocks, pos)?;
        self.sync_data()
    }

    /// Makes written bytes durable, and a length that has grown, but not one that has shrunk. A
    /// failure is final: the bytes may be lost (S2).
    fn sync_data(&self) -> io::Result<()>;

    /// As [`VfsFile::sync_data`], and also for a length that has shrunk.
    fn sync_all(&self) -> io::Result<()>;

    fn len(&self) -> io::Result<u64>;

    /// Cuts the file, or extends it with zeros.
    fn set_len(&self, len: u64) -> io::Result<()>;

    /// Reserves space, so that a later write there cannot fail for want of it, and extends the file
    /// with zeros if needed. Does nothing if the file system cannot reserve. After `StorageFull`
    /// the content is unchanged.
    fn allocate(&self, pos: u64, len: u64) -> io::Result<()>;

    /// Drops cached pages that are on the disk already, so that the next read asks the disk.
    /// A hint only.
    fn forget_cached(&self) {}

    /// When the file was created, in the file system's own unit. A copy has another value, a
    /// renamed file has not. Where no creation times are kept, it is the file's number, which a
    /// copy may get again once the original is removed.
    fn birth(&self) -> io::Result<u64> {
        Ok(0)
    }

    /// The file of the operating system, for calls like `sendfile`.
    fn os_file(&self) -> Option<&File> {
        None
    }
}

/// Removes a file that may be gone already.
pub(crate) fn remove_if_there(vfs: &dyn Vfs, path: &Path) -> Result<(), IoFailure> {
    match vfs.remove(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.meant("remove", path),
    }
}

/// Reads until `into` is full or the file ends. Returns the number of bytes.
///
/// For callers that check the bytes: what the disk cannot read is damage (S10), and is
/// returned as [`UNREADABLE`].
pub(crate) fn read_full_at(file: &dyn VfsFile, into: &mut [u8], pos: u64) -> io::Result<usize> {
    read_until_full(into, |rest, filled| {
        let at = pos + filled;
        match file.read_at(rest, at) {
            Err(error) if is_unreadable(&error) => {
                let block = BLOCK - to_usize(at % BLOCK as u64);
                let len = block.min(rest.len());
                read_block(file, &mut rest[..len], at)
            }
            read => read,
        }
    })
}

/// Reads within one block.
fn read_block(file: &dyn VfsFile, into: &mut [u8], at: u64) -> io::Result<usize> {
    match file.read_at(into, at) {
        Err(error) if is_unreadable(&error) => {
            let there = to_usize(file.len()?.saturating_sub(at).min(into.len() as u64));
            into[..there].fill(UNREADABLE);
            Ok(there)
        }
        read => read,
    }
}

/// Fails if the disk cannot read all of `range` now. It may later, so nothing there is given up.
pub(crate) fn check_readable(file: &dyn VfsFile, range: Range<u64>) -> io::Result<()> {
    let (mut at, mut chunk) = (range.start, vec![0; 1 << 20]);
    while at < range.end {
        let len = to_usize((range.end - at).min(chunk.len() as u64));
        match file.read_at(&mut chunk[..len], at)? {
            0 => break,
            read => at += read as u64,
        }
    }
    Ok(())
}

/// Whether the disk failed to read. That is damage (S10), though it may pass.
#[must_use]
pub fn is_unreadable(error: &io::Error) -> bool {
    error.raw_os_error() == Some(Errno::IO.raw_os_error())
}

/// Reads until `into` is full or the file ends, and fails if the disk cannot read a part of that.
pub(crate) fn try_read_at(file: &dyn VfsFile, into: &mut [u8], pos: u64) -> io::Result<usize> {
    read_until_full(into, |rest, filled| file.read_at(rest, pos + filled))
}

/// Fills `into`, or fails. For callers that use the bytes unchecked.
pub(crate) fn read_exact_at(file: &dyn VfsFile, into: &mut [u8], pos: u64) -> io::Result<()> {
    let wanted = into.len();
    let found = try_read_at(file, into, pos)?;
    if found == wanted {
        return Ok(());
    }
    let what = format!("{wanted} bytes wanted at position {pos}, {found} there");
    Err(io::Error::new(io::ErrorKind::UnexpectedEof, what))
}

/// Calls `read` with the rest of `into` and the number of bytes before it, until `into` is full or
/// nothing more comes.
fn read_until_full(
    into: &mut [u8],
    mut read: impl FnMut(&mut [u8], u64) -> io::Result<usize>,
) -> io::Result<usize> {
    let mut filled = 0;
    while filled < into.len() {
        match read(&mut into[filled..], filled as u64)? {
            0 => break,
            n => filled += n,
        }
    }
    Ok(filled)
}
