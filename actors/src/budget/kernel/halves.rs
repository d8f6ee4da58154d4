//! The halves of a socket that pay for the kernel's buffers as they are used.

use std::fs::File;
use std::io::{self, IoSlice};
use std::ops::Deref;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use loglog_platform::{ReceiveHalf, SendHalf, Socket};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::buffers::KernelBuffers;
use crate::runtime::stats::lock;

/// The receiving side of a connection that pays for its buffers.
#[derive(Debug)]
pub struct MeteredReceiveHalf {
    pub(super) half: ReceiveHalf,
    buffers: Arc<KernelBuffers>,
}

/// Its sending side. If this is dropped while the client owes acknowledgements, the connection is
/// reset: nobody would pay for these bytes any more.
#[derive(Debug)]
pub struct MeteredSendHalf {
    half: SendHalf,
    buffers: Arc<KernelBuffers>,
}

impl KernelBuffers {
    /// Joins them with the connection that they were opened for.
    #[must_use]
    pub fn meter(self, socket: Socket) -> (MeteredReceiveHalf, MeteredSendHalf) {
        let (receive, send) = socket.into_split();
        let buffers = Arc::new(self);
        let receive = MeteredReceiveHalf { half: receive, buffers: Arc::clone(&buffers) };
        (receive, MeteredSendHalf { half: send, buffers })
    }
}

impl MeteredReceiveHalf {
    pub(crate) fn poll_readable(&self, task: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.half.poll_readable(task)
    }
}

impl AsyncRead for MeteredReceiveHalf {
    fn poll_read(
        self: Pin<&mut Self>,
        task: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Self { half, buffers } = self.get_mut();
        ready!(Pin::new(&mut *half).poll_read(task, into))?;
        Poll::Ready(lock(&buffers.receive).pay(half))
    }
}

impl MeteredSendHalf {
    fn pay(&self, bytes: usize) -> io::Result<()> {
        lock(&self.buffers.send).pay(&self.half, bytes)
    }

    /// As [`SendHalf::try_write`].
    pub(crate) fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        self.pay(bytes.len())?;
        self.half.try_write(bytes)
    }

    /// As [`SendHalf::try_write_vectored`].
    pub(crate) fn try_write_vectored(&self, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
        self.pay(total(pieces))?;
        self.half.try_write_vectored(pieces)
    }

    /// As [`SendHalf::try_send_file`].
    pub(crate) fn try_send_file(
        &self,
        file: &File,
        position: &mut u64,
        count: usize,
    ) -> io::Result<usize> {
        self.pay(count)?;
        self.half.try_send_file(file, position, count)
    }
}

fn total(pieces: &[IoSlice<'_>]) -> usize {
    pieces.iter().map(|piece| piece.len()).sum()
}

impl Deref for MeteredSendHalf {
    type Target = SendHalf;

    fn deref(&self) -> &SendHalf {
        &self.half
    }
}

impl AsyncWrite for MeteredSendHalf {
    fn poll_write(
        self: Pin<&mut Self>,
        task: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.half.poll_send(task, || self.try_write(bytes))
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        task: &mut Context<'_>,
        pieces: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.half.poll_send(task, || self.try_write_vectored(pieces))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().half).poll_flush(task)
    }

    /// Waits for the client's acknowledgements first. Afterwards the kernel would not tell.
    fn poll_shutdown(self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<io::Result<()>> {
        let half = &mut self.get_mut().half;
        let arrived = || half.has_arrived()?.then_some(0).ok_or(io::ErrorKind::WouldBlock.into());
        ready!(half.poll_send(task, arrived))?;
        Pin::new(half).poll_shutdown(task)
    }
}

impl Drop for MeteredSendHalf {
    fn drop(&mut self) {
        // The client may be gone.
        let _ = self.half.reset_unless_arrived();
    }
}
