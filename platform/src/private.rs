//! Makes files and folders for users' data, which no other user of the machine may read.

use std::fs::{self, DirBuilder, File, OpenOptions, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::Path;

/// The permissions of the group and of all others.
const OTHERS: u32 = 0o077;

/// Options for writing. A file that they create has the mode 600.
#[must_use]
pub fn file() -> OpenOptions {
    let mut options = File::options();
    options.write(true).mode(0o600);
    options
}

/// A builder whose folders have the mode 700.
#[must_use]
pub fn folder() -> DirBuilder {
    let mut builder = DirBuilder::new();
    builder.mode(0o700);
    builder
}

/// Creates a file anew. An old one goes first, since others may have opened it.
///
/// # Errors
/// The file cannot be removed or created.
pub fn replace(path: &Path) -> io::Result<File> {
    if path.is_file() {
        fs::remove_file(path)?;
    }
    file().create(true).truncate(true).open(path)
}

/// Takes a file or folder of ours away from other users, if it exists. A failure is ignored, since
/// some file systems have no modes.
pub fn restrict(path: &Path) {
    if let Ok(found) = fs::metadata(path)
        && (found.is_file() || found.is_dir())
        && let mode = found.permissions().mode()
        && mode & OTHERS != 0
    {
        let _ = fs::set_permissions(path, Permissions::from_mode(mode & !OTHERS));
    }
}
