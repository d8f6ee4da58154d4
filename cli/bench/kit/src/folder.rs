//! A temporary directory for a bench.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

/// Removed when dropped, with everything in it.
#[derive(Debug)]
pub struct Folder(PathBuf);

impl Folder {
    /// Creates a directory below `within`, which must exist.
    pub fn make(within: &Path) -> Result<Self, String> {
        // A process may need several.
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        let path = within.join(format!("loglog-bench-{}-{number}", std::process::id()));
        let failed = |error| format!("cannot make {}: {error} (--data says where)", path.display());
        // A server may change its working directory.
        let absolute = std::path::absolute(&path).map_err(failed)?;
        std::fs::create_dir(&path).map_err(failed)?;
        Ok(Self(absolute))
    }

    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        if let Err(error) = std::fs::remove_dir_all(&self.0) {
            let _ = writeln!(io::stderr(), "loglog: cannot remove {}: {error}", self.0.display());
        }
    }
}
