//! Errors of the operating system, with what was attempted. The operation that failed decides if
//! they are final (S2).

use std::io;
use std::path::{Path, PathBuf};

use rustix::io::Errno;

#[derive(Debug, thiserror::Error)]
#[error("cannot {what} {}: {source}", path.display())]
pub struct IoFailure {
    /// What was attempted, as a verb.
    pub what: &'static str,
    /// The file or directory.
    pub path: PathBuf,
    pub source: io::Error,
}

impl IoFailure {
    /// A file that a newer LogLog wrote. It is not damaged, so nothing may repair or cut it.
    #[must_use]
    pub fn newer(path: &Path, what: &str) -> Self {
        let message = format!("a newer LogLog wrote it ({what}): start that version again");
        let source = io::Error::new(io::ErrorKind::Unsupported, message);
        Self { what: "read", path: path.to_owned(), source }
    }

    /// Whether the disk is full, or the user's quota.
    #[must_use]
    pub fn is_disk_full(&self) -> bool {
        is_disk_full(&self.source)
    }

    /// Whether a file could not be opened for lack of a descriptor or of memory. Then the call has
    /// not touched the disk.
    #[must_use]
    pub fn is_refused_open(&self) -> bool {
        matches!(self.what, "open" | "create" | "list")
            && self.source.kind() == io::ErrorKind::OutOfMemory
            || is_out_of_descriptors(&self.source)
    }

    /// Whether space or a resource of the system is short, which may pass: the disk has not failed.
    #[must_use]
    pub fn is_shortage(&self) -> bool {
        is_shortage(&self.source)
    }
}

fn is_disk_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

/// Whether disk space, file descriptors or memory are short.
#[must_use]
pub fn is_shortage(error: &io::Error) -> bool {
    is_disk_full(error)
        || is_out_of_descriptors(error)
        || error.kind() == io::ErrorKind::OutOfMemory
}

/// Whether the process or the system has no file descriptor left.
pub(crate) fn is_out_of_descriptors(error: &io::Error) -> bool {
    [Errno::MFILE, Errno::NFILE]
        .iter()
        .any(|errno| error.raw_os_error() == Some(errno.raw_os_error()))
}

/// Adds to an error what was attempted, and on which path.
pub(crate) trait Meant<T> {
    fn meant(self, what: &'static str, path: &Path) -> Result<T, IoFailure>;
}

impl<T> Meant<T> for io::Result<T> {
    fn meant(self, what: &'static str, path: &Path) -> Result<T, IoFailure> {
        self.map_err(|source| IoFailure { what, path: path.to_owned(), source })
    }
}

/// A file length or position as an index into memory.
///
/// # Panics
/// If it is larger than the address space: callers bound it first.
pub(crate) fn to_usize(bytes: u64) -> usize {
    usize::try_from(bytes).expect("bounded by the caller")
}
