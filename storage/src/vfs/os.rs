//! The file system of the operating system.
//!
//! It uses `fdatasync` for data, and `fsync` for directories and for lengths that shrink. Only a
//! call that a signal interrupted is repeated, never a failed write or sync (S2).

use std::ffi::{OsStr, OsString};
use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind};
use std::os::fd::BorrowedFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{DirBuilderExt, FileExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use rustix::fs::{AtFlags, Dir, DirEntry, FlockOperation, Mode, OFlags, StatVfs};
use rustix::io::Errno;

use super::locked::{LockedDir, LogFile, place, with_reserve};
use super::{DirLockGuard, OpenMode, Vfs, VfsFile, system};
use crate::names;

/// The log is private, and whoever can open the lock file can hold its lock.
const FILE_MODE: Mode = Mode::RUSR.union(Mode::WUSR);
const DIR_MODE: u32 = 0o700;
/// With fewer inodes left, the disk counts as full.
const INODES_MIN: u64 = 16;

#[derive(Debug, Default)]
pub struct OsVfs {
    /// Write blocks past the page cache if the file system can.
    is_direct: bool,
    /// One directory can be locked.
    locked: OnceLock<Arc<LockedDir>>,
}

#[derive(Debug)]
struct OsFile {
    file: LogFile,
    /// The same file, open for writes past the page cache.
    direct: Option<File>,
}

#[derive(Debug)]
struct OsLock {
    /// The locked file and the locked directory.
    held: [File; 2],
    /// The process that locked them: one that it forks has no say.
    owner: u32,
}

impl OsLock {
    fn new(held: [File; 2]) -> Self {
        Self { held, owner: std::process::id() }
    }
}

impl DirLockGuard for OsLock {}

impl Drop for OsLock {
    fn drop(&mut self) {
        // Closing the files is not enough: a child process has them open, too, until its exec.
        for file in self.held.iter().filter(|_| self.owner == std::process::id()) {
            let _ = rustix::fs::flock(file, FlockOperation::Unlock);
        }
    }
}

impl OsVfs {
    /// `is_direct`: write blocks past the page cache if the file system can.
    #[must_use]
    pub fn new(is_direct: bool) -> Self {
        Self { is_direct, locked: OnceLock::new() }
    }

    fn locked(&self) -> Option<&LockedDir> {
        self.locked.get().map(|dir| &**dir)
    }

    fn open_at(&self, path: &Path, flags: OFlags) -> io::Result<File> {
        open_at(place(self.locked(), path), flags)
    }

    fn space(&self, dir: &Path) -> io::Result<StatVfs> {
        match self.locked().and_then(|locked| locked.open(dir)) {
            Some(directory) => Ok(rustix::fs::fstatvfs(directory)?),
            None => Ok(rustix::fs::statvfs(dir)?),
        }
    }

    /// Replaces messages of the system that mislead.
    fn explained(&self, error: io::Error, path: &Path) -> io::Error {
        let left = path.parent().and_then(|dir| self.space(dir).ok());
        match left {
            Some(left)
                if error.kind() == ErrorKind::StorageFull
                    && left.f_files > 0
                    && left.f_favail == 0 =>
            {
                io::Error::new(error.kind(), "its file system has no inode left")
            }
            _ => error,
        }
    }

    /// Opens the file again for writes past the page cache, if the file system can.
    ///
    /// The log is written once and mostly read from memory. Copying it into the page cache takes
    /// longer than the disk does (`docs/performance.md`).
    fn direct(&self, path: &Path, file: &File) -> Option<File> {
        let flags = system::direct(file)?;
        self.open_at(path, OFlags::WRONLY | flags).ok()
    }
}

fn open_at((dir, name): (BorrowedFd<'_>, &Path), flags: OFlags) -> io::Result<File> {
    let open = || rustix::fs::openat(dir, name, flags | OFlags::CLOEXEC, FILE_MODE);
    Ok(rustix::io::retry_on_intr(open)?.into())
}

impl Vfs for OsVfs {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn VfsFile>> {
        let is_written = matches!(mode, OpenMode::ReadWrite | OpenMode::CreateNew);
        let access = match mode {
            OpenMode::Read | OpenMode::Serve => OFlags::RDONLY,
            OpenMode::ReadWrite => OFlags::RDWR,
            OpenMode::CreateNew => OFlags::RDWR | OFlags::CREATE | OFlags::EXCL,
        };
        // Otherwise opening a pipe would wait for its other end.
        let open = || self.open_at(path, access | OFlags::NONBLOCK);
        let file = match mode {
            OpenMode::Serve => open(),
            _ => with_reserve(self.locked(), open),
        };
        let file = file.map_err(|error| self.explained(error, path))?;
        let file = LogFile::new(file, self.locked.get().cloned());
        if !file.metadata()?.is_file() {
            return Err(io::Error::new(ErrorKind::InvalidInput, "not a regular file"));
        }
        let direct = if self.is_direct && is_written { self.direct(path, &file) } else { None };
        Ok(Arc::new(OsFile { file, direct }))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let ((from_dir, from), (to_dir, to)) =
            (place(self.locked(), from), place(self.locked(), to));
        Ok(rustix::fs::renameat(from_dir, from, to_dir, to)?)
    }

    fn link(&self, from: &Path, to: &Path) -> io::Result<()> {
        let (from_dir, from) = place(self.locked(), from);
        let (to_dir, to) = place(self.locked(), to);
        Ok(rustix::fs::linkat(from_dir, from, to_dir, to, AtFlags::empty())?)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        let (dir, name) = place(self.locked(), path);
        Ok(rustix::fs::unlinkat(dir, name, AtFlags::empty())?)
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<OsString>> {
        let open = || Ok(Dir::new(self.open_at(dir, OFlags::DIRECTORY)?)?);
        let name = |entry: rustix::io::Result<DirEntry>| {
            Ok(OsStr::from_bytes(entry?.file_name().to_bytes()).to_owned())
        };
        let mut names =
            with_reserve(self.locked(), open)?.map(name).collect::<io::Result<Vec<_>>>()?;
        names.retain(|name| name != "." && name != "..");
        names.sort();
        Ok(names)
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        let (dir, name) = place(self.locked(), path);
        match rustix::fs::statat(dir, name, AtFlags::empty()) {
            Ok(_) => Ok(true),
            Err(Errno::NOENT) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    fn create_dir_all(&self, dir: &Path) -> io::Result<()> {
        let mut missing: Vec<PathBuf> = Vec::new();
        let mut at = dir.to_owned();
        while !at.as_os_str().is_empty() && !at.try_exists()? {
            missing.push(at.clone());
            if !at.pop() {
                break;
            }
        }
        if let Some(parent) = dir.parent().filter(|_| !missing.is_empty()) {
            fs::create_dir_all(parent)?;
            // Another process may have created it meanwhile.
            match DirBuilder::new().mode(DIR_MODE).create(dir) {
                Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(error),
                _ => {}
            }
        }
        system::write_in_place(dir);
        for created in missing.iter().rev() {
            let parent = created.parent().filter(|p| !p.as_os_str().is_empty());
            self.sync_dir(parent.unwrap_or(Path::new(".")))?;
        }
        Ok(())
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        match self.locked().and_then(|locked| locked.open(dir)) {
            Some(directory) => directory.sync_all(),
            None => File::open(dir)?.sync_all(),
        }
    }

    fn make_private(&self, path: &Path) {
        if let Ok(file) = self.open_at(path, OFlags::RDONLY) {
            let _ = rustix::fs::fchmod(&file, FILE_MODE);
        }
    }

    fn free_bytes(&self, dir: &Path) -> io::Result<u64> {
        let space = self.space(dir)?;
        // If the next segment could not be made, a trim would wait behind it.
        let is_out_of_inodes = space.f_files > 0 && space.f_favail < INODES_MIN;
        Ok(if is_out_of_inodes { 0 } else { space.f_bavail.saturating_mul(space.f_frsize) })
    }

    fn try_lock_dir(&self, dir: &Path) -> io::Result<Box<dyn DirLockGuard>> {
        let locked = LockedDir::new(dir)?;
        let path = dir.join(names::LOCK);
        let file = open_at(place(Some(&locked), &path), OFlags::RDWR | OFlags::CREATE)?;
        // A copied file may be open to others. If we may not change it, the lock decides.
        let _ = rustix::fs::fchmod(&file, FILE_MODE);
        // The lock of the file holds across machines on a network file system. The lock of the
        // directory still holds if somebody removes the file.
        let lock = OsLock::new([file, open_at(place(Some(&locked), dir), OFlags::DIRECTORY)?]);
        for file in &lock.held {
            rustix::fs::flock(file, FlockOperation::NonBlockingLockExclusive)?;
        }
        // A second directory has neither an open file nor a reserve.
        let _ = self.locked.set(Arc::new(locked));
        Ok(Box::new(lock))
    }
}

impl VfsFile for OsFile {
    fn read_at(&self, into: &mut [u8], pos: u64) -> io::Result<usize> {
        loop {
            match self.file.read_at(into, pos) {
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                result => return result,
            }
        }
    }

    fn read_cached_at(&self, into: &mut [u8], pos: u64) -> bool {
        let cached = system::read_cached(&self.file, into, pos);
        cached.or_else(|| self.read_at(into, pos).ok()) == Some(into.len())
    }

    fn announce(&self, pos: u64, len: u64) {
        system::announce(&self.file, pos, len);
    }

    fn sweep(&self, pos: u64, len: u64) {
        system::sweep(&self.file, pos, len);
    }

    fn write_all_at(&self, bytes: &[u8], pos: u64) -> io::Result<()> {
        self.file.write_all_at(bytes, pos)
    }

    fn write_blocks_at(&self, blocks: &[u8], pos: u64) -> io::Result<()> {
        self.direct.as_ref().unwrap_or(&self.file).write_all_at(blocks, pos)
    }

    /// A disk with FUA writes just these blocks through its cache.
    fn overwrite_blocks_synced(&self, blocks: &[u8], pos: u64) -> io::Result<()> {
        let written = match &self.direct {
            Some(direct) => system::write_synced(direct, blocks, pos)?,
            None => 0,
        };
        if written < blocks.len() {
            self.write_blocks_at(&blocks[written..], pos + written as u64)?;
            self.sync_data()?;
        }
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn sync_all(&self) -> io::Result<()> {
        self.file.sync_all()
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }

    fn allocate(&self, pos: u64, len: u64) -> io::Result<()> {
        system::allocate(&self.file, pos, len)
    }

    fn forget_cached(&self) {
        system::forget_cached(&self.file);
    }

    fn birth(&self) -> io::Result<u64> {
        system::birth(&self.file)
    }

    fn os_file(&self) -> Option<&File> {
        Some(&self.file)
    }
}

#[cfg(test)]
mod tests {
    use std::fs::Permissions;
    use std::os::unix::fs::PermissionsExt;

    use super::*;
    use crate::blocks::{BLOCK, BlockBuffer};

    #[test]
    fn s07_only_the_owner_may_use_what_is_made() {
        let dir = tempfile::tempdir().unwrap();
        let (vfs, path) = (OsVfs::new(false), dir.path().join("above/log"));
        vfs.create_dir_all(&path).unwrap();
        fs::write(path.join("lock"), "").unwrap();
        fs::set_permissions(path.join("lock"), Permissions::from_mode(0o666)).unwrap();
        let _lock = vfs.try_lock_dir(&path).unwrap();
        vfs.open(&path.join("meta"), OpenMode::CreateNew).unwrap();
        for name in ["", "lock", "meta"] {
            let mode = fs::metadata(path.join(name)).unwrap().permissions().mode();
            assert_eq!(mode & 0o077, 0, "{name}: {mode:o}");
        }
    }

    #[test]
    fn s07_a_directory_has_one_owner_though_its_lock_file_is_removed() {
        let dir = tempfile::tempdir().unwrap();
        let lock = OsVfs::default().try_lock_dir(dir.path()).unwrap();
        fs::remove_file(dir.path().join("lock")).unwrap();
        let error = OsVfs::default().try_lock_dir(dir.path()).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::WouldBlock);
        drop(lock);
        OsVfs::default().try_lock_dir(dir.path()).unwrap();
    }

    #[test]
    fn a_directory_is_free_at_once_though_a_process_that_is_starting_has_its_lock_open() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(names::LOCK);
        let lock = OsLock::new([File::create(&path).unwrap(), File::open(dir.path()).unwrap()]);
        lock.held.iter().for_each(|file| file.lock().unwrap());
        let _inherited = lock.held.each_ref().map(|file| file.try_clone().unwrap());
        drop(lock);
        OsVfs::default().try_lock_dir(dir.path()).unwrap();
    }

    #[test]
    fn s07_a_forked_process_does_not_release_the_lock_of_its_parent() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(names::LOCK);
        let parent = OsLock::new([File::create(&path).unwrap(), File::open(dir.path()).unwrap()]);
        parent.held.iter().for_each(|file| file.lock().unwrap());
        let held = parent.held.each_ref().map(|file| file.try_clone().unwrap());
        drop(OsLock { held, owner: parent.owner + 1 });
        let error = OsVfs::default().try_lock_dir(dir.path()).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::WouldBlock);
    }

    #[test]
    fn s07_a_path_that_comes_to_mean_another_directory_leads_nobody_there() {
        let dir = tempfile::tempdir().unwrap();
        let (ours, foreign, path) =
            (dir.path().join("ours"), dir.path().join("foreign"), dir.path().join("log"));
        for place in [&ours, &foreign] {
            fs::create_dir(place).unwrap();
            fs::write(place.join("kept"), place.as_os_str().as_bytes()).unwrap();
            fs::write(place.join("old"), "").unwrap();
        }
        std::os::unix::fs::symlink(&ours, &path).unwrap();
        let vfs = OsVfs::new(false);
        let _lock = vfs.try_lock_dir(&path).unwrap();
        fs::remove_file(&path).unwrap();
        std::os::unix::fs::symlink(&foreign, &path).unwrap();

        vfs.open(&path.join("new"), OpenMode::CreateNew).unwrap();
        vfs.rename(&path.join("new"), &path.join("renamed")).unwrap();
        vfs.remove(&path.join("old")).unwrap();
        assert!(
            vfs.exists(&path.join("renamed")).unwrap() && !vfs.exists(&path.join("old")).unwrap()
        );
        assert_eq!(vfs.list(&path).unwrap(), ["kept", "lock", "renamed"]);
        let mut kept = vec![0; ours.as_os_str().len()];
        super::super::read_exact_at(
            &*vfs.open(&path.join("kept"), OpenMode::Read).unwrap(),
            &mut kept,
            0,
        )
        .unwrap();
        assert_eq!(kept, ours.as_os_str().as_bytes());
        assert_eq!(
            OsVfs::default().list(&foreign).unwrap(),
            ["kept", "old"],
            "the other one is as it was"
        );
    }

    #[test]
    fn a_pipe_is_refused_and_not_waited_for() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("pipe");
        #[cfg(target_os = "linux")]
        {
            use rustix::fs::{CWD, FileType, Mode, mknodat};
            mknodat(CWD, &path, FileType::Fifo, Mode::RUSR | Mode::WUSR, 0).unwrap();
        }
        // macOS has no such call in rustix.
        #[cfg(not(target_os = "linux"))]
        assert!(std::process::Command::new("mkfifo").arg(&path).status().unwrap().success());
        for mode in [OpenMode::Read, OpenMode::Serve, OpenMode::ReadWrite] {
            let error = OsVfs::default().open(&path, mode).unwrap_err();
            assert_eq!(error.to_string(), "not a regular file");
        }
    }

    #[test]
    fn blocks_are_there_for_who_reads_and_whatever_was_written_another_way() {
        // Next to the sources, since the temporary directory may be in memory.
        let dir = tempfile::tempdir_in(env!("CARGO_MANIFEST_DIR")).unwrap();
        for is_direct in [true, false] {
            let vfs = OsVfs::new(is_direct);
            let path = dir.path().join(is_direct.to_string());
            let file = vfs.open(&path, OpenMode::CreateNew).unwrap();
            let reader = vfs.open(&path, OpenMode::Read).unwrap();
            let mut expected = Vec::new();
            for round in 1..20u8 {
                // First what the last block already holds, then more.
                let from = expected.len() - expected.len() % BLOCK;
                let added = vec![round; 1000 * usize::from(round)];
                expected.extend(added);
                let mut buffer = BlockBuffer::default();
                buffer.empty_for(expected.len() - from);
                buffer.memory().extend_from_slice(&expected[from..]);
                buffer.fill_block();
                file.overwrite_blocks_synced(buffer.bytes(), from as u64).unwrap();
                if round % 3 == 0 {
                    file.write_all_at(b"another way", 5).unwrap();
                    expected[5..16].copy_from_slice(b"another way");
                }
                let mut found = vec![0; expected.len()];
                super::super::read_exact_at(&*reader, &mut found, 0).unwrap();
                assert!(found == expected, "round {round}");
            }
        }
    }
}
