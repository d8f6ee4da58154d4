//! File system calls that only Linux has. `other_unix.rs` has the same functions.

use std::fs::File;
use std::io::{self, IoSlice};
use std::os::fd::OwnedFd;
use std::path::Path;

use rustix::fs::{Advice, AtFlags, FallocateFlags, IFlags, OFlags, StatxFlags};
use rustix::io::{DupFlags, Errno, ReadWriteFlags};

use crate::blocks::BLOCK;

/// How to open the file again for writes past the page cache; `None` if the file system cannot, or
/// needs larger blocks than ours.
pub(super) fn direct(file: &File) -> Option<OFlags> {
    let asked = rustix::fs::statx(file, "", AtFlags::EMPTY_PATH, StatxFlags::DIOALIGN).ok()?;
    let aligns = [asked.stx_dio_mem_align, asked.stx_dio_offset_align];
    let fits = |align: u32| align > 0 && BLOCK.is_multiple_of(align as usize);
    let is_known = asked.stx_mask & StatxFlags::DIOALIGN.bits() != 0;
    (is_known && aligns.into_iter().all(fits)).then_some(OFlags::DIRECT)
}

/// Writes and syncs in one call. Returns how much was written: 0 if there is no such call.
pub(super) fn write_synced(file: &File, blocks: &[u8], pos: u64) -> io::Result<usize> {
    loop {
        match rustix::io::pwritev2(file, &[IoSlice::new(blocks)], pos, ReadWriteFlags::DSYNC) {
            Err(Errno::INTR) => {}
            // The file system has no such write, and nothing was written.
            Err(Errno::OPNOTSUPP) => return Ok(0),
            written => return Ok(written?),
        }
    }
}

/// As [`super::VfsFile::allocate`].
pub(super) fn allocate(file: &File, pos: u64, len: u64) -> io::Result<()> {
    loop {
        match rustix::fs::fallocate(file, FallocateFlags::empty(), pos, len) {
            Ok(()) | Err(Errno::OPNOTSUPP | Errno::NOSYS | Errno::INVAL) => return Ok(()),
            Err(Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
    }
}

/// How many bytes it has read without a wait. `None` if the file system cannot do that.
pub(super) fn read_cached(file: &File, into: &mut [u8], pos: u64) -> Option<usize> {
    match rustix::io::preadv2(file, &mut [io::IoSliceMut::new(into)], pos, ReadWriteFlags::NOWAIT) {
        Err(Errno::AGAIN) => Some(0),
        read => read.ok(),
    }
}

/// As [`super::VfsFile::announce`].
pub(super) fn announce(file: &File, pos: u64, len: u64) {
    let _ = rustix::fs::fadvise(file, pos, std::num::NonZeroU64::new(len), Advice::WillNeed);
}

/// As [`super::VfsFile::sweep`]. Unlike an announcement, this has the kernel read ahead, and into
/// large pages.
pub(super) fn sweep(file: &File, mut pos: u64, len: u64) {
    if let (Ok(null), Ok(len)) = (File::options().write(true).open("/dev/null"), len.try_into()) {
        let _ = rustix::fs::sendfile(null, file, Some(&mut pos), len);
    }
}

/// As [`super::VfsFile::forget_cached`].
pub(super) fn forget_cached(file: &File) {
    // A hint only: if it is ignored, the second reading sees what the first one saw.
    let _ = rustix::fs::fadvise(file, 0, None, Advice::DontNeed);
}

/// As [`super::VfsFile::birth`].
pub(super) fn birth(file: &File) -> io::Result<u64> {
    let wanted = StatxFlags::BTIME | StatxFlags::INO;
    let asked = match rustix::fs::statx(file, "", AtFlags::EMPTY_PATH, wanted) {
        // An old kernel or a sandbox lacks the call.
        Err(Errno::NOSYS | Errno::PERM) => return Ok(0),
        asked => asked?,
    };
    if asked.stx_mask & StatxFlags::BTIME.bits() == 0 {
        return Ok(asked.stx_ino);
    }
    let seconds = u64::try_from(asked.stx_btime.tv_sec).unwrap_or_default();
    Ok(seconds.saturating_mul(1_000_000_000).saturating_add(asked.stx_btime.tv_nsec.into()))
}

/// On btrfs, has files that are created in `dir` from now on overwritten in place. Otherwise each
/// block is written to a new one, and a full disk ends the node (S37), though all space is
/// reserved. The log has checksums of its own.
pub(super) fn write_in_place(dir: &Path) {
    const BTRFS: i64 = 0x9123_683e;
    let Ok(dir) = File::open(dir) else { return };
    if rustix::fs::fstatfs(&dir).is_ok_and(|it| it.f_type == BTRFS)
        && let Ok(flags) = rustix::fs::ioctl_getflags(&dir)
        && !flags.contains(IFlags::NOCOW)
    {
        // Without it, only a full disk is worse.
        let _ = rustix::fs::ioctl_setflags(&dir, flags | IFlags::NOCOW);
    }
}

/// Closes what `descriptor` stood for, and has it stand for `file`, in one step.
pub(super) fn replace(descriptor: &mut OwnedFd, file: &File) -> io::Result<()> {
    Ok(rustix::io::dup3(file, descriptor, DupFlags::CLOEXEC)?)
}
