//! What the kernel is told about a connection: when it is dead, and how much it may hold.

use std::io;
use std::time::Duration;

use rustix::net::sockopt;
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
    /// As [`ReceiveHalf::limit_unsent`].
    pub fn limit_unsent(&self, bytes: u32) -> io::Result<()> {
        self.receive.limit_unsent(bytes)
    }
}

impl SendHalf {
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

    /// Regression: 9,000 such clients held 1.9 GB.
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
    async fn the_kernel_holds_little_for_a_client_that_does_not_read() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (receive, send) = Socket::from(listener.accept().await.unwrap().0).into_split();
        receive.limit_unsent(16 << 10).unwrap();
        send.writable().await.unwrap();
        let taken: usize = std::iter::from_fn(|| send.try_write(&[0; 4096]).ok()).sum();
        let received = sockopt::socket_recv_buffer_size(&client).unwrap();
        assert!(taken <= received + (128 << 10), "{taken} bytes");
        assert!(!send.try_drain().unwrap());
    }
}
