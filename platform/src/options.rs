//! What the kernel is told about a connection: when it is dead, and how much it may hold.

use std::io;
use std::time::Duration;

use rustix::net::{Shutdown, shutdown, sockopt};
use tokio::net::TcpStream;

use crate::socket::{ReceiveHalf, SendHalf, Socket};
use crate::system;

/// How often an idle connection is probed, once it has been idle for half of its patience.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

impl ReceiveHalf {
    /// Closes the connection if the other side acknowledges nothing, not even a probe, for
    /// `patience`. Otherwise a network that drops packets would hold it for a quarter of an hour,
    /// or delay the next attempt for minutes after it works again.
    ///
    /// A process that is only stopped still acknowledges, until its window is full. This has no
    /// effect on a Unix socket.
    pub fn give_up_after(&self, patience: Duration) -> io::Result<()> {
        match self {
            Self::Tcp(half) | Self::Tls(half, _) => give_up_after(half.as_ref(), patience),
            Self::Unix(_) => Ok(()),
            Self::Simulated(half) => {
                half.0.give_up_after(patience);
                Ok(())
            }
        }
    }

    /// Lets the kernel hold only about so many bytes that it cannot send yet. Bytes in flight do
    /// not count, so a far line stays busy. For TCP, this has an effect only on Linux.
    pub fn limit_unsent(&self, bytes: u32) -> io::Result<()> {
        match self {
            Self::Tcp(half) | Self::Tls(half, _) => system::limit_unsent(half.as_ref(), bytes),
            Self::Unix(half) => {
                if sockopt::socket_send_buffer_size(half.as_ref())? > bytes as usize {
                    // Linux doubles it.
                    sockopt::set_socket_send_buffer_size(half.as_ref(), bytes as usize / 2)?;
                }
                Ok(())
            }
            Self::Simulated(_) => Ok(()),
        }
    }
}

impl Socket {
    /// As [`SendHalf::limit_buffers`].
    pub fn limit_buffers(&self, bytes: usize) -> io::Result<()> {
        self.send.limit_buffers(bytes)
    }

    /// Keeps the kernel's receive buffer at its first size, until
    /// [`SendHalf::release_receive_buffer`]. Packets behind a missing one would let it grow to
    /// megabytes. This has an effect only for TCP, from Linux 5.14 on.
    pub fn hold_receive_buffer(&self) {
        if let SendHalf::Tcp(half) | SendHalf::Tls(half, _) = &self.send {
            let _ = system::hold_receive_buffer(half.as_ref());
        }
    }

    /// As [`ReceiveHalf::limit_unsent`].
    pub fn limit_unsent(&self, bytes: u32) -> io::Result<()> {
        self.receive.limit_unsent(bytes)
    }
}

impl SendHalf {
    /// The memory that the kernel uses now for both directions, in bytes (TCP on Linux only).
    pub fn kernel_bytes(&self) -> io::Result<usize> {
        let (Self::Tcp(half) | Self::Tls(half, _)) = self else { return Ok(0) };
        system::kernel_bytes(half.as_ref())
    }

    /// The bytes that were received, or sent and acknowledged, so far (TCP on Linux only).
    pub fn passed_bytes(&self) -> io::Result<u64> {
        let (Self::Tcp(half) | Self::Tls(half, _)) = self else { return Ok(0) };
        system::passed_bytes(half.as_ref())
    }

    /// Fixes the kernel's buffer for each direction at `bytes` of memory. About half of that can be
    /// in flight, so long round trips get slow. This has an effect only for TCP.
    pub fn limit_buffers(&self, bytes: usize) -> io::Result<()> {
        let (Self::Tcp(half) | Self::Tls(half, _)) = self else { return Ok(()) };
        // Linux doubles it.
        sockopt::set_socket_recv_buffer_size(half.as_ref(), bytes / 2)?;
        Ok(sockopt::set_socket_send_buffer_size(half.as_ref(), bytes / 2)?)
    }

    /// Undoes [`Socket::hold_receive_buffer`], but not [`SendHalf::limit_buffers`].
    pub fn release_receive_buffer(&self) {
        if let Self::Tcp(half) | Self::Tls(half, _) = self {
            // It fails only where the buffer could not be held.
            let _ = system::release_receive_buffer(half.as_ref());
        }
    }

    /// Resets the connection and frees its buffers, though the socket stays open (TCP on Linux
    /// only). Whatever uses it next fails.
    pub fn reset(&self) -> io::Result<()> {
        let (Self::Tcp(half) | Self::Tls(half, _)) = self else { return Ok(()) };
        system::reset(half.as_ref())
    }

    /// Tells the other side that nothing more will come (TCP only).
    pub fn close(&self) -> io::Result<()> {
        let (Self::Tcp(half) | Self::Tls(half, _)) = self else { return Ok(()) };
        if let Self::Tls(_, session) = self {
            session.close(half.as_ref());
        }
        Ok(shutdown(half.as_ref(), Shutdown::Write)?)
    }

    /// Whether all bytes are sent, and all but a last packet acknowledged (TCP on Linux only).
    /// After this call, the socket is writable only when that is so.
    pub fn try_drain(&self) -> io::Result<bool> {
        let (Self::Tcp(half) | Self::Tls(half, _)) = self else { return Ok(true) };
        if !cfg!(target_os = "linux") {
            return Ok(true);
        }
        system::limit_unsent(half.as_ref(), 1)?;
        sockopt::set_socket_send_buffer_size(half.as_ref(), 1)?;
        self.is_writable()
    }

    /// Undoes [`reset_on_close`] if `is_affordable` says so, given the bytes that the kernel would
    /// keep. This has an effect only for TCP.
    pub fn linger_if(&self, is_affordable: impl FnOnce(usize) -> bool) -> io::Result<()> {
        let (Self::Tcp(half) | Self::Tls(half, _)) = self else { return Ok(()) };
        if is_affordable(self.kernel_bytes()?) {
            sockopt::set_socket_linger(half.as_ref(), None)?;
        }
        Ok(())
    }
}

/// Makes closing reset the connections of this listener. Otherwise the kernel keeps a closed socket
/// and its bytes for minutes, if the other side stops answering.
pub fn reset_on_close(listener: &std::net::TcpListener) -> io::Result<()> {
    Ok(sockopt::set_socket_linger(listener, Some(Duration::ZERO))?)
}

fn give_up_after(socket: &TcpStream, patience: Duration) -> io::Result<()> {
    // The kernel counts these in whole seconds.
    sockopt::set_tcp_keepidle(socket, (patience / 2).max(PROBE_INTERVAL))?;
    sockopt::set_tcp_keepintvl(socket, PROBE_INTERVAL)?;
    let probes = u32::try_from((patience / 2).as_secs().clamp(1, 100)).unwrap_or(1);
    sockopt::set_tcp_keepcnt(socket, probes)?;
    sockopt::set_socket_keepalive(socket, true)?;
    system::give_up_sending_after(socket, patience)
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_kernel_holds_little_that_was_not_read() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let _client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let socket = Socket::from(listener.accept().await.unwrap().0);
        socket.limit_buffers(32 << 10).unwrap();
        let ReceiveHalf::Tcp(half) = &socket.receive else { panic!("no TCP") };
        assert_eq!(sockopt::socket_recv_buffer_size(half.as_ref()), Ok(32 << 10));
        assert!(system::tcp_bytes().is_some());
    }

    /// Found by an adversary: 9,000 such clients held 1.9 GB.
    #[tokio::test]
    async fn the_kernel_holds_little_for_a_unix_client_that_does_not_read() {
        let (ours, _client) = tokio::net::UnixStream::pair().unwrap();
        let (receive, send) = Socket::from(ours).into_split();
        receive.limit_unsent(16 << 10).unwrap();
        send.writable().await.unwrap();
        let taken: usize = std::iter::from_fn(|| send.try_write(&[0; 1 << 16]).ok()).sum();
        assert!((1..=32 << 10).contains(&taken), "{taken} bytes");
    }

    #[tokio::test]
    async fn a_held_receive_buffer_grows_only_once_it_is_released() {
        use nix::{libc, setsockopt_impl, sockopt_impl};
        sockopt_impl!(LowWater, SetOnly, libc::SOL_SOCKET, libc::SO_RCVLOWAT, usize);
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        if system::hold_receive_buffer(&client).is_err() {
            return println!("skipped: needs Linux 5.14");
        }
        // A low-water mark grows the buffer at once, unless that is held.
        let grown = |socket: &TcpStream| {
            nix::sys::socket::setsockopt(socket, LowWater, &(1 << 20)).unwrap();
            sockopt::socket_recv_buffer_size(socket).unwrap()
        };
        assert!(grown(&client) < 1 << 20);
        system::release_receive_buffer(&client).unwrap();
        assert!(grown(&client) >= 1 << 20);
    }

    #[tokio::test]
    async fn the_kernel_holds_little_for_a_client_that_does_not_read() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let listener = listener.into_std().unwrap();
        reset_on_close(&listener).unwrap();
        let listener = tokio::net::TcpListener::from_std(listener).unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (receive, send) = Socket::from(listener.accept().await.unwrap().0).into_split();
        receive.limit_unsent(16 << 10).unwrap();
        send.writable().await.unwrap();
        let taken: usize = std::iter::from_fn(|| send.try_write(&[0; 4096]).ok()).sum();
        let received = sockopt::socket_recv_buffer_size(&client).unwrap();
        assert!(taken <= received + (128 << 10), "{taken} bytes");
        assert!(!send.try_drain().unwrap());
        send.linger_if(|bytes| bytes < 4096).unwrap();
        drop((receive, send));
        let end = tokio::io::copy(&mut { client }, &mut tokio::io::sink()).await;
        assert_eq!(end.unwrap_err().kind(), io::ErrorKind::ConnectionReset);
    }
}
