//! Files that may change while they are used.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use crate::text;

/// How often files are checked for changes. A check costs a few system calls, and a right that was
/// taken away should end soon.
pub const LOOK_INTERVAL: Duration = Duration::from_secs(2);

/// A file that has not changed for so long is complete.
const SETTLED_AFTER: Duration = Duration::from_secs(1);

/// Limits a token's file. The head of an HTTP request has no room for more.
const TOKEN_FILE_BYTES_MAX: usize = 64 << 10;

/// Kubernetes mounts secrets read-only and as root's, so neither `chmod` nor `chown` works there.
const IN_KUBERNETES: &str = "in Kubernetes, give the volume `defaultMode: 0440` (288 in JSON), and \
    the pod a `securityContext.fsGroup`";

/// Why a file cannot be used. The words do not quote the file, which may be secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{path}: {why}")]
pub struct FileError {
    pub path: PathBuf,
    pub why: String,
}

/// What was read from a file, or from some files of a folder, and is read again when they change.
#[derive(Debug)]
pub struct Watched<T> {
    path: PathBuf,
    /// The files of the folder. Empty if the path is the file.
    files: &'static [&'static str],
    read: fn(&Path) -> Result<T, FileError>,
    state: Mutex<State<T>>,
}

#[derive(Debug)]
struct State<T> {
    content: Arc<T>,
    looked: Instant,
    stamps: Vec<Option<Stamp>>,
}

/// Time of the last change, length and number of a file.
type Stamp = (SystemTime, u64, u64);

impl FileError {
    pub fn new(path: &Path, why: impl Into<String>) -> Self {
        Self { path: path.to_owned(), why: why.into() }
    }

    pub(crate) fn unread(path: &Path, error: &io::Error) -> Self {
        if error.kind() == io::ErrorKind::PermissionDenied {
            let why = format!("{error}: let this program's user read it ({IN_KUBERNETES})");
            return Self::new(path, why);
        }
        Self::new(path, error.to_string())
    }
}

impl<T> Watched<T> {
    /// # Errors
    /// Which file is at fault, and why.
    pub fn open(
        path: &Path,
        files: &'static [&'static str],
        read: fn(&Path) -> Result<T, FileError>,
    ) -> Result<Self, FileError> {
        let (stamps, content) = (stamps(path, files), Arc::new(read(path)?));
        let state = State { content, looked: Instant::now(), stamps };
        Ok(Self { path: path.to_owned(), files, read, state: Mutex::new(state) })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The newest content that held together. Touches no file.
    pub fn current(&self) -> Arc<T> {
        Arc::clone(&self.lock().content)
    }

    /// The same, after a look at the files if one is due.
    pub fn renewed(&self) -> Arc<T> {
        let is_due = self.lock().looked.elapsed() >= LOOK_INTERVAL;
        if is_due && self.has_changed() {
            // After an error the old content stays.
            let _ = self.reload(|_| Ok(()));
        }
        self.current()
    }

    /// Whether the files differ from those that were read, and nobody writes them any more. Half a
    /// file may look like a whole one.
    pub fn has_changed(&self) -> bool {
        let stamps = stamps(&self.path, self.files);
        let mut state = self.lock();
        state.looked = Instant::now();
        // A file from another machine may have a time in the future.
        let is_settled = |(modified, ..): &Stamp| {
            modified.elapsed().unwrap_or_else(|ahead| ahead.duration()) >= SETTLED_AFTER
        };
        stamps != state.stamps && stamps.iter().flatten().all(is_settled)
    }

    /// Reads the files now, and uses their content if `check` accepts it.
    ///
    /// # Errors
    /// Why the old content stays.
    pub fn reload(&self, check: impl FnOnce(&T) -> Result<(), String>) -> Result<(), FileError> {
        let before = stamps(&self.path, self.files);
        let read = (self.read)(&self.path)?;
        check(&read).map_err(|why| FileError::new(&self.path, why))?;
        if stamps(&self.path, self.files) == before {
            let mut state = self.lock();
            state.content = Arc::new(read);
            state.stamps = before;
        }
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, State<T>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn stamps(path: &Path, files: &[&str]) -> Vec<Option<Stamp>> {
    let stamp = |path: &Path| {
        let found = fs::metadata(path).ok()?;
        Some((found.modified().ok()?, found.len(), found.ino()))
    };
    if files.is_empty() {
        return vec![stamp(path)];
    }
    files.iter().map(|name| stamp(&path.join(name))).collect()
}

/// The text of a file that only its owner may read, and that has at most `bytes_max` bytes.
///
/// # Errors
/// It cannot be read, or others may read it, too.
pub fn read_private(path: &Path, bytes_max: usize) -> Result<String, FileError> {
    check_private(path)?;
    text::read(path, bytes_max).map_err(|error| FileError::unread(path, &error))
}

/// The token in a file, without the blanks and line ends around it.
///
/// # Errors
/// Those of [`read_private`].
pub fn read_token(path: &Path) -> Result<String, FileError> {
    Ok(read_private(path, TOKEN_FILE_BYTES_MAX)?.trim().to_owned())
}

/// Refuses a file that others may read. Root's may be readable by its group, as secrets often are.
///
/// # Errors
/// Says which command ends that.
pub(crate) fn check_private(path: &Path) -> Result<(), FileError> {
    let found = fs::metadata(path).map_err(|error| FileError::unread(path, &error))?;
    let allowed = if found.uid() == 0 { 0o640 } else { 0o600 };
    if found.mode() & 0o077 & !allowed != 0 {
        let file = quoted(path);
        let why = format!("others may read or change it: chmod 600 {file} ({IN_KUBERNETES})");
        return Err(FileError::new(path, why));
    }
    Ok(())
}

/// A path as one word of a shell's command.
pub(crate) fn quoted(path: &Path) -> String {
    let path = path.display().to_string();
    if path.chars().all(|it| it.is_alphanumeric() || "/._-".contains(it)) {
        return path;
    }
    format!("'{}'", path.replace('\'', r"'\''"))
}
