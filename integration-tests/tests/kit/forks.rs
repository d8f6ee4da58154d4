//! What the tests in `forks` share.

use std::fs;
use std::path::Path;
use std::time::Duration;

pub(crate) const DEADLINE: Duration = Duration::from_secs(30);

/// Copies a directory, file by file, as `cp -r` does.
pub(crate) fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for file in fs::read_dir(from).unwrap() {
        let file = file.unwrap();
        fs::copy(file.path(), to.join(file.file_name())).unwrap();
    }
}
