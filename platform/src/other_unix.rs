//! What stands for Linux's own socket calls (`linux.rs`) on macOS.

use std::fs::File;
use std::io::{self, IoSlice};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::fs::FileExt;
use std::time::Duration;

use rustix::io::{FdFlags, fcntl_setfd, ioctl_fionbio, retry_on_intr};
use rustix::net::{
    AddressFamily, SendAncillaryBuffer, SendFlags, SocketType, sendmsg, socket, sockopt,
};

/// Bytes of a file that are read at a time, to be sent.
const CHUNK: usize = 64 << 10;

/// Raises no SIGPIPE. That is a setting of the socket here, and a listener's connections need not
/// have it.
pub(crate) fn send_pieces(socket: impl AsFd, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
    sockopt::set_socket_nosigpipe(&socket, true)?;
    let mut nothing_else = SendAncillaryBuffer::default();
    let send = || sendmsg(&socket, pieces, &mut nothing_else, SendFlags::empty());
    Ok(retry_on_intr(send)?)
}

/// As [`crate::SendHalf::try_send_file`], with the bytes read and sent by two calls.
pub(crate) fn send_file(
    socket: impl AsFd,
    file: &File,
    position: &mut u64,
    count: usize,
) -> io::Result<usize> {
    let mut chunk = vec![0; count.min(CHUNK)];
    let read = file.read_at(&mut chunk, *position)?;
    if read == 0 {
        return Ok(0);
    }
    let sent = send_pieces(socket, &[IoSlice::new(&chunk[..read])])?;
    *position += sent as u64;
    Ok(sent)
}

/// Bytes on their way have the system's own limit, some minutes: `rustix` cannot set it.
pub(crate) fn give_up_sending_after(_: impl AsFd, _: Duration) -> io::Result<()> {
    Ok(())
}

/// `socket2` can set this only on Linux.
pub(crate) fn limit_unsent(_: impl AsFd, _: u32) -> io::Result<()> {
    Ok(())
}

/// Only Linux counts these for each thread.
#[must_use]
pub fn blocks_read() -> u64 {
    0
}

/// The thread keeps the name with which it was started.
pub const fn name_thread(_: &std::ffi::CStr) {}

/// A Unix socket that does not wait, not yet connected.
pub fn unix_socket() -> io::Result<OwnedFd> {
    let socket = socket(AddressFamily::UNIX, SocketType::STREAM, None)?;
    fcntl_setfd(&socket, FdFlags::CLOEXEC)?;
    ioctl_fionbio(&socket, true)?;
    Ok(socket)
}

/// Always fails: only Linux can refuse file descriptors from clients.
pub fn refuse_descriptors(_: impl AsFd) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
