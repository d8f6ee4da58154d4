//! Notices that this process is the child of a fork, whoever has made it.
//!
//! Python's own hooks miss the forks of C code, such as uWSGI's. Asking for the process id would
//! cost each append several system calls.

#![expect(unsafe_code, reason = "only the C library and the kernel know of every fork")]

use std::io;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

/// The generation of this process. A fork sets it to zero in the child.
static CURRENT: OnceLock<&AtomicU32> = OnceLock::new();

/// A number that differs from that of every ancestor of this process, and is never zero.
pub(crate) fn generation() -> u32 {
    static NEXT: AtomicU32 = AtomicU32::new(1);
    let current = CURRENT.get().expect("the import has called `watch`");
    if current.load(Relaxed) == 0 {
        // If two threads get here, the first one decides.
        let _ = current.compare_exchange(0, NEXT.fetch_add(1, Relaxed), Relaxed, Relaxed);
    }
    current.load(Relaxed)
}

/// Begins to notice forks.
pub(crate) fn watch() -> io::Result<()> {
    extern "C" fn in_child() {
        if let Some(current) = CURRENT.get() {
            current.store(0, Relaxed);
        }
    }
    let word = wiped_on_fork()?;
    CURRENT.get_or_init(|| word);
    // SAFETY: the handler only uses atomics, and Python never unloads an extension.
    match unsafe { libc::pthread_atfork(None, None, Some(in_child)) } {
        0 => Ok(()),
        code => Err(io::Error::from_raw_os_error(code)),
    }
}

/// A word that Linux 4.14 and later clear in a child, also if the fork bypasses the C library's
/// handlers. Elsewhere it is an ordinary word.
fn wiped_on_fork() -> io::Result<&'static AtomicU32> {
    let size = size_of::<AtomicU32>();
    let (access, kind) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_PRIVATE | libc::MAP_ANON);
    // SAFETY: a new anonymous page is aligned and zeroed. Nothing else uses or unmaps it.
    unsafe {
        let page = libc::mmap(std::ptr::null_mut(), size, access, kind, -1, 0);
        if page == libc::MAP_FAILED {
            return Err(io::Error::last_os_error());
        }
        #[cfg(target_os = "linux")]
        libc::madvise(page, size, libc::MADV_WIPEONFORK);
        Ok(AtomicU32::from_ptr(page.cast()))
    }
}
