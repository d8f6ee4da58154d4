//! Socket calls that only Linux has. `other_unix.rs` has the same functions.

use std::fs::File;
use std::io::{self, IoSlice};
use std::os::fd::{AsFd, OwnedFd};
use std::time::Duration;

use nix::sys::resource::{UsageWho, getrusage};
use nix::{libc, setsockopt_impl, sockopt_impl};
use rustix::io::{Errno, retry_on_intr};
use rustix::net::{
    AddressFamily, SendAncillaryBuffer, SendFlags, SocketFlags, SocketType, sendmsg, socket_with,
    sockopt,
};

/// Unlike `writev`, which the standard library calls, this raises no SIGPIPE. That signal ends a
/// program whose `main` is not Rust's.
pub(crate) fn send_pieces(socket: impl AsFd, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
    let mut nothing_else = SendAncillaryBuffer::default();
    let send = || sendmsg(&socket, pieces, &mut nothing_else, SendFlags::NOSIGNAL);
    Ok(retry_on_intr(send)?)
}

/// As [`crate::SendHalf::try_send_file`].
pub(crate) fn send_file(
    socket: impl AsFd,
    file: &File,
    position: &mut u64,
    count: usize,
) -> io::Result<usize> {
    loop {
        match rustix::fs::sendfile(&socket, file, Some(position), count) {
            Err(Errno::INTR) => {}
            result => return Ok(result?),
        }
    }
}

/// Closes the connection if bytes on their way are not acknowledged for `patience`.
pub(crate) fn give_up_sending_after(socket: impl AsFd, patience: Duration) -> io::Result<()> {
    let millis = u32::try_from(patience.as_millis()).unwrap_or(u32::MAX);
    Ok(sockopt::set_tcp_user_timeout(socket, millis)?)
}

pub(crate) fn limit_unsent(socket: impl AsFd, bytes: u32) -> io::Result<()> {
    socket2::SockRef::from(&socket).set_tcp_notsent_lowat(bytes)
}

/// Blocks that the calling thread has read from a disk, and not found in the page cache.
#[must_use]
pub fn blocks_read() -> u64 {
    let usage = getrusage(UsageWho::RUSAGE_THREAD).ok();
    usage.and_then(|it| it.block_reads().try_into().ok()).unwrap_or(0)
}

/// Names the calling thread for tools such as `top`, if the system allows it.
pub fn name_thread(name: &std::ffi::CStr) {
    let _ = nix::sys::prctl::set_name(name);
}

/// A Unix socket that does not wait, not yet connected.
pub fn unix_socket() -> io::Result<OwnedFd> {
    let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
    Ok(socket_with(AddressFamily::UNIX, SocketType::STREAM, flags, None)?)
}

/// The number of this option in the kernel's `asm-generic/socket.h`. `libc` lacks it.
const SO_PASSRIGHTS: libc::c_int = 83;

sockopt_impl!(PassRights, SetOnly, libc::SOL_SOCKET, SO_PASSRIGHTS, bool);

/// Lets no client of this listening Unix socket send file descriptors. The thread that reads or
/// closes the connection would have to close them, and a lingering socket blocks it for minutes.
///
/// # Errors
/// Linux is older than 6.16.
pub fn refuse_descriptors(listener: impl AsFd) -> io::Result<()> {
    Ok(nix::sys::socket::setsockopt(&listener, PassRights, &false)?)
}
