//! Sockets between simulated machines, with the interface of tokio's.

use std::fmt::{self, Debug};
use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::io::{AsyncRead, ReadBuf};
use tokio::sync::Mutex;
use tokio::sync::mpsc::UnboundedReceiver;

/// Incoming connections of a simulated machine.
#[derive(Clone)]
pub struct SimulatedListener {
    pub address: SocketAddr,
    /// Connections that nobody has accepted yet.
    pub arriving: Arc<Mutex<UnboundedReceiver<Arc<dyn SimulatedSocket>>>>,
}

/// One end of a connection between simulated machines. It does not block. Dropping it closes it.
pub trait SimulatedSocket: Debug + Send + Sync {
    fn peer_addr(&self) -> SocketAddr;

    /// Reads what has arrived, or nothing at the end. Wakes `task` when there is something.
    fn poll_read(&self, task: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>>;

    /// Ready when there is something to read, or at the end.
    fn poll_readable(&self, task: &mut Context<'_>) -> Poll<()>;

    /// Takes as many bytes as there is space for. `WouldBlock` means that there is none; after any
    /// other error the connection is broken.
    fn try_write(&self, bytes: &[u8]) -> io::Result<usize>;

    /// Ready when there is space, or when the connection is broken.
    fn poll_writable(&self, task: &mut Context<'_>) -> Poll<()>;

    /// Nothing more will be written.
    fn shutdown(&self);

    /// Breaks the connection if the other side acknowledges nothing for so long.
    fn give_up_after(&self, patience: Duration);
}

#[derive(Debug)]
pub struct SimulatedReceiveHalf(pub(crate) Arc<dyn SimulatedSocket>);

/// Dropping it tells the other side that nothing more will come.
#[derive(Debug)]
pub struct SimulatedSendHalf(pub(crate) Arc<dyn SimulatedSocket>);

impl AsyncRead for SimulatedReceiveHalf {
    fn poll_read(
        self: Pin<&mut Self>,
        task: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.0.poll_read(task, into)
    }
}

impl SimulatedSendHalf {
    pub(crate) fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        self.0.try_write(bytes)
    }

    pub(crate) fn try_write_vectored(&self, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
        let mut sent = 0;
        for piece in pieces.iter().filter(|piece| !piece.is_empty()) {
            match self.0.try_write(piece) {
                Ok(some) if some < piece.len() => return Ok(sent + some),
                Ok(all) => sent += all,
                Err(_) if sent > 0 => return Ok(sent),
                Err(error) => return Err(error),
            }
        }
        Ok(sent)
    }
}

impl Drop for SimulatedSendHalf {
    fn drop(&mut self) {
        self.0.shutdown();
    }
}

impl fmt::Debug for SimulatedListener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("SimulatedListener").field(&self.address).finish()
    }
}
