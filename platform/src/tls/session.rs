//! One TLS session, which the two halves of a connection share.

use std::cell::RefCell;
use std::fs::File;
use std::io::{self, BufRead, IoSlice, Read, Write};
use std::os::unix::fs::FileExt as _;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};

use rustls::Connection;
use tokio::io::{Interest, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::task::coop;

use super::certificate::Certificate;
use super::error::refused;
use super::records::{Counted, Records};
use crate::system::send_pieces;

/// Others on a thread have their turn after so many reads that complete no record.
const READS_AT_ONCE: usize = 16;
/// They also have it after so many records, since a record costs the same time however small it is.
const RECORDS_AT_ONCE: usize = 256;
/// The steps that tokio gives a task in one turn.
const TASK_BUDGET: usize = 128;

/// Limits [`State::debt`] to 32 records without data, since each key update costs much time.
const DEBT_MAX: usize = 32 * RECORD_BYTES;
/// Limits [`State::waste`]. An unfinished record takes less.
const WASTE_MAX: usize = 24 << 10;
/// So many bytes for the caller make up for one byte of waste.
const BYTES_PER_WASTE: usize = 64;
/// What a record may add: header, content type and tag (RFC 8446 §5.2), and twice the padding that
/// Java gives each record.
const RECORD_OVERHEAD: usize = 22 + 2 * 16;

/// The most plain bytes in one TLS record (RFC 8446 §5.1).
const RECORD_BYTES: usize = 16 << 10;
/// Bytes for one system call. A call for each record would cost more than its encryption.
pub(super) const BURST_BYTES: usize = 8 * RECORD_BYTES;

/// Sessions of this process that may hold an unsent burst, 32 MiB in all. Further ones send a
/// record at a time, so that thousands of clients that read nothing hold little memory.
static BURSTS: Semaphore = Semaphore::const_new(256);

/// File data starts at this offset in the buffer. rustls copies it to 5 bytes after the start of a
/// page, and from a page-aligned source that copy is 30 times slower on some of AMD's processors.
const SKEW: usize = 2048;

thread_local! {
    /// Holds bytes only within one call, so an idle session needs no buffer of this size.
    static SCRATCH: RefCell<Vec<u8>> = RefCell::new(vec![0; SKEW + BURST_BYTES]);
}

/// What an [`io::Error`] holds if the session has met the limit on records without data.
#[derive(Debug, thiserror::Error)]
#[error("the other side sends too many TLS key updates, empty records or padding")]
pub struct NoData;

/// What both halves of an encrypted connection work with.
#[derive(Debug)]
pub struct Session {
    state: Mutex<State>,
    certificate: Option<Certificate>,
}

#[derive(Debug)]
struct State {
    tls: Connection,
    /// Bytes of the caller's stream that are encrypted, and that the socket has not taken whole.
    /// The caller still has them and offers them again: they count as sent once they are.
    offered: usize,
    burst: Option<SemaphorePermit<'static>>,
    arriving: Records,
    /// Each record without data adds [`RECORD_BYTES`], and each byte of data takes one off.
    debt: usize,
    /// Received bytes that gave the caller no data so far, such as padding.
    waste: usize,
    /// Records that the caller got since others last had their turn.
    records: usize,
}

impl Session {
    pub(super) fn new(
        tls: Connection,
        mut arriving: Records,
        certificate: Option<Certificate>,
    ) -> Self {
        // Those of the handshake are no debt.
        arriving.take();
        let state = State { tls, offered: 0, burst: None, arriving, debt: 0, waste: 0, records: 0 };
        Self { state: Mutex::new(state), certificate }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Ready when there are bytes for the caller, or at the end.
    pub(crate) fn poll_readable(
        &self,
        tcp: &TcpStream,
        task: &mut Context<'_>,
    ) -> Poll<io::Result<()>> {
        self.poll_read(tcp, task, &mut ReadBuf::new(&mut []))
    }

    pub(crate) fn poll_read(
        &self,
        tcp: &TcpStream,
        task: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        // As tokio's own sockets do: a stream that never ends must not keep the thread.
        let step = ready!(coop::poll_proceed(task));
        let mut state = self.lock();
        let before = into.filled().len();
        let reads = if state.records < RECORDS_AT_ONCE { READS_AT_ONCE } else { 0 };
        for _ in 0..reads {
            let received = match state.hand_over(into)? {
                Left::Nothing => state.receive_into(tcp, into),
                Left::BytesOrEnd => Ok(()),
            };
            if state.hand_over(into)? == Left::BytesOrEnd || into.filled().len() > before {
                // An error comes again at the next read, or the end does.
                step.made_progress();
                return Poll::Ready(Ok(()));
            }
            match received {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    ready!(tcp.poll_read_ready(task))?;
                }
                received => received?,
            }
        }
        // Others on this thread have their turn. One `Pending` would not do: the caller may poll
        // again at once. So the task's whole budget is used up.
        state.records = 0;
        step.made_progress();
        for _ in 0..TASK_BUDGET {
            ready!(coop::poll_proceed(task)).made_progress();
        }
        task.waker().wake_by_ref();
        Poll::Pending
    }

    /// Sends as much of a stream's next bytes as possible now. After `WouldBlock` the same bytes
    /// must be offered again, as the next bytes of a stream are.
    pub(crate) fn try_write(&self, tcp: &TcpStream, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
        self.lock().offer(pieces, &mut Wire::Task(tcp))
    }

    /// Sends bytes of a file, from a thread that may wait for the disk.
    pub(crate) fn send_file(
        &self,
        tcp: &TcpStream,
        file: &File,
        position: u64,
        count: usize,
    ) -> io::Result<usize> {
        SCRATCH.with_borrow_mut(|scratch| {
            let piece = &mut scratch[SKEW..][..count.min(BURST_BYTES)];
            let read = file.read_at(piece, position)?;
            self.lock().offer(&[IoSlice::new(&piece[..read])], &mut Wire::Thread(tcp))
        })
    }

    /// Sends a key update (RFC 8446 §4.6.3) before the next bytes.
    #[cfg(test)]
    pub(super) fn update_keys(&self) {
        self.lock().tls.refresh_traffic_keys().unwrap();
    }

    pub(crate) fn speaks(&self, protocol: &[u8]) -> bool {
        self.lock().tls.alpn_protocol() == Some(protocol)
    }

    pub(crate) const fn certificate(&self) -> Option<&Certificate> {
        self.certificate.as_ref()
    }

    /// Says that nothing more will come. The other side also takes the end of the connection for
    /// that, so it does no harm if the socket takes nothing now.
    pub(crate) fn close(&self, tcp: &TcpStream) {
        let tls = &mut self.lock().tls;
        tls.send_close_notify();
        let _ = send(tls, &mut Wire::Task(tcp));
    }
}

/// What a session still has for the caller.
#[derive(PartialEq, Eq)]
enum Left {
    Nothing,
    BytesOrEnd,
}

impl State {
    /// Gives the caller as much of what is decrypted as it takes.
    fn hand_over(&mut self, into: &mut ReadBuf<'_>) -> io::Result<Left> {
        self.debt = self.debt.saturating_add(self.arriving.take() * RECORD_BYTES);
        let mut reader = self.tls.reader();
        loop {
            let bytes = match reader.fill_buf() {
                Ok(bytes) => bytes,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    return Ok(Left::Nothing);
                }
                // Frames say how long they are, so an end without `close_notify` hides nothing.
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => &[],
                Err(error) => return Err(error),
            };
            let count = bytes.len().min(into.remaining());
            if count == 0 {
                return Ok(Left::BytesOrEnd);
            }
            into.put_slice(&bytes[..count]);
            // rustls gives one record at a time.
            let ended = usize::from(count == bytes.len());
            let useful = count + count / BYTES_PER_WASTE + ended * RECORD_OVERHEAD;
            (self.waste, self.records) = (self.waste.saturating_sub(useful), self.records + ended);
            self.debt = self.debt.saturating_sub(count + ended * RECORD_BYTES);
            reader.consume(count);
        }
    }

    /// As [`receive`], with one system call for many records. It receives no more than the caller
    /// takes, so at most the record that had begun is left over, and rustls has space for that.
    fn receive_into(&mut self, tcp: &TcpStream, into: &mut ReadBuf<'_>) -> io::Result<()> {
        // These report what was wrong behind the bytes of the last call.
        decrypt(&mut self.tls, tcp)?;
        self.check_waste(Left::Nothing)?;
        if into.remaining() < RECORD_BYTES {
            self.waste += receive(&mut self.tls, tcp, &mut self.arriving)?;
            return Ok(());
        }
        SCRATCH.with_borrow_mut(|scratch| {
            let received = tcp.try_read(&mut scratch[..into.remaining().min(BURST_BYTES)])?;
            let mut rest = &scratch[..received];
            loop {
                let taken = self.tls.read_tls(&mut Counted(&mut rest, &mut self.arriving))?;
                decrypt(&mut self.tls, tcp)?;
                self.waste += taken;
                let left = self.hand_over(into)?;
                self.check_waste(left)?;
                if rest.is_empty() || taken == 0 {
                    return Ok(());
                }
            }
        })
    }

    /// Once this has failed it fails for good, since the rest of what was received is dropped.
    fn check_waste(&mut self, left: Left) -> io::Result<()> {
        // Records that wait for the caller are part of the debt still.
        if self.waste <= WASTE_MAX && (self.debt <= DEBT_MAX || left == Left::BytesOrEnd) {
            return Ok(());
        }
        self.waste = usize::MAX;
        Err(io::Error::new(io::ErrorKind::InvalidData, NoData))
    }

    fn offer(&mut self, pieces: &[IoSlice<'_>], wire: &mut Wire<'_>) -> io::Result<usize> {
        send(&mut self.tls, wire)?;
        if self.offered == 0 {
            if pieces.iter().map(|piece| piece.len()).sum::<usize>() > RECORD_BYTES {
                self.burst = BURSTS.try_acquire().ok();
            }
            let limit = if self.burst.is_some() { BURST_BYTES } else { RECORD_BYTES };
            self.tls.set_buffer_limit(Some(limit));
            self.offered = self.tls.writer().write_vectored(pieces)?;
            send(&mut self.tls, wire)?;
        }
        self.burst = None;
        Ok(std::mem::take(&mut self.offered))
    }
}

/// Receives once, and decrypts what is complete. Returns the number of bytes, 0 at the end.
pub(super) fn receive(
    tls: &mut Connection,
    tcp: &TcpStream,
    records: &mut Records,
) -> io::Result<usize> {
    let received = tls.read_tls(&mut Counted(Wire::Task(tcp), records))?;
    decrypt(tls, tcp).map(|()| received)
}

fn decrypt(tls: &mut Connection, tcp: &TcpStream) -> io::Result<()> {
    tls.process_new_packets().map(drop).map_err(|error| {
        // The alert that says why.
        let _ = send(tls, &mut Wire::Task(tcp));
        refused(&error)
    })
}

/// Sends all that is encrypted, or fails with `WouldBlock`.
pub(super) fn send(tls: &mut Connection, wire: &mut Wire<'_>) -> io::Result<()> {
    while tls.wants_write() {
        if tls.write_tls(wire)? == 0 {
            return Err(io::ErrorKind::WriteZero.into());
        }
    }
    Ok(())
}

/// What a socket takes or gives without waiting.
pub(super) enum Wire<'a> {
    /// For a task of its runtime, which is woken after `WouldBlock`.
    Task(&'a TcpStream),
    /// For another thread, which asks the operating system when to go on.
    Thread(&'a TcpStream),
}

impl Read for Wire<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let (Self::Task(tcp) | Self::Thread(tcp)) = self;
        tcp.try_read(into)
    }
}

impl Write for Wire<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.write_vectored(&[IoSlice::new(bytes)])
    }

    fn write_vectored(&mut self, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
        match *self {
            Self::Task(tcp) => tcp.try_io(Interest::WRITABLE, || send_pieces(tcp, pieces)),
            Self::Thread(tcp) => send_pieces(tcp, pieces),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
