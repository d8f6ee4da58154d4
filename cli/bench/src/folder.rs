//! A temporary directory for a bench.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

use loglog_cli_common::exit::{Outcome, Stop};
use loglog_cli_common::tell;

/// Removed when dropped, with everything in it.
#[derive(Debug)]
pub(crate) struct Folder(PathBuf);

impl Folder {
    /// Creates a directory below `within`, which must exist.
    pub(crate) fn make(within: &Path) -> Outcome<Self> {
        // A process may need several.
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        let path = within.join(format!("loglog-bench-{}-{number}", std::process::id()));
        let failed = |error| {
            Stop::failed(format!("cannot make {}: {error} (--data says where)", path.display()))
        };
        std::fs::create_dir(&path).map_err(failed)?;
        Ok(Self(path))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        if let Err(error) = std::fs::remove_dir_all(&self.0) {
            tell!("loglog: cannot remove {}: {error}", self.0.display());
        }
    }
}
