//! The lock of the data directory, and a reserve of file descriptors for it.
//!
//! Files are opened relative to the open directory, since its path may later lead to another one: a
//! link is changed, a disk is mounted over it, or the program changes its working directory.
//!
//! Clients may use up all descriptors of the process. So those of the log's own files are kept when
//! the files are closed, and the next file uses them: a new segment can always be created.

use std::fs::File;
use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use rustix::fs::CWD;
use rustix::io::fcntl_dupfd_cloexec;

use super::system;
use crate::error::is_out_of_descriptors;

/// Recovery opens at most this many files at a time.
const RESERVED: usize = 8;

#[derive(Debug)]
pub(super) struct LockedDir {
    path: PathBuf,
    /// Kept open: a sync that failed for want of a descriptor would be final (S2).
    directory: File,
    reserve: Mutex<Vec<OwnedFd>>,
}

impl LockedDir {
    pub(super) fn new(path: &Path) -> io::Result<Self> {
        let (path, directory) = (path.to_owned(), File::open(path)?);
        let reserve = (0..RESERVED).map(|_| Ok(fcntl_dupfd_cloexec(&directory, 0)?));
        let reserve = Mutex::new(reserve.collect::<io::Result<_>>()?);
        Ok(Self { path, directory, reserve })
    }

    /// The directory's open file, if `path` is this directory.
    pub(super) fn open(&self, path: &Path) -> Option<&File> {
        (self.path == path).then_some(&self.directory)
    }

    /// `path` relative to this directory, if it is this directory or lies in it.
    fn place<'a>(&self, path: &'a Path) -> Option<(BorrowedFd<'_>, &'a Path)> {
        let name = path.strip_prefix(&self.path).ok()?;
        let name = if name == Path::new("") { Path::new(".") } else { name };
        Some((self.directory.as_fd(), name))
    }

    fn reserve(&self) -> MutexGuard<'_, Vec<OwnedFd>> {
        self.reserve.lock()
    }

    /// Keeps the descriptor of a file that is closed, unless the reserve is full. No other thread
    /// can take it in between.
    fn keep(&self, file: File) {
        let mut reserve = self.reserve();
        let mut descriptor = OwnedFd::from(file);
        if reserve.len() < RESERVED && system::replace(&mut descriptor, &self.directory).is_ok() {
            reserve.push(descriptor);
        }
    }
}

/// Where a system call finds `path`: in the locked directory, or from the working directory.
pub(super) fn place<'a, 'b>(
    dir: Option<&'a LockedDir>,
    path: &'b Path,
) -> (BorrowedFd<'a>, &'b Path) {
    dir.and_then(|dir| dir.place(path)).unwrap_or((CWD, path))
}

/// Calls `open`. If there is no descriptor left, it frees one of the reserve and tries again.
pub(super) fn with_reserve<T>(
    dir: Option<&LockedDir>,
    open: impl Fn() -> io::Result<T>,
) -> io::Result<T> {
    loop {
        match open() {
            // Another thread may take the freed descriptor: then it frees the next one.
            Err(error) if is_out_of_descriptors(&error) => {
                let given = dir.and_then(|dir| dir.reserve().pop());
                if given.is_none() {
                    return Err(error);
                }
            }
            opened => return opened,
        }
    }
}

/// An open file whose descriptor returns to the reserve.
#[derive(Debug)]
pub(super) struct LogFile {
    file: Option<File>,
    dir: Option<Arc<LockedDir>>,
}

impl LogFile {
    pub(super) fn new(file: File, dir: Option<Arc<LockedDir>>) -> Self {
        Self { file: Some(file), dir }
    }
}

impl std::ops::Deref for LogFile {
    type Target = File;

    fn deref(&self) -> &File {
        self.file.as_ref().expect("only dropping takes it")
    }
}

impl Drop for LogFile {
    fn drop(&mut self) {
        if let (Some(file), Some(dir)) = (self.file.take(), &self.dir) {
            dir.keep(file);
        }
    }
}
