//! A socket and its requests. It sends all waiting requests in one write, and decodes everything
//! received before it delivers answers. When it is dropped, all callers get an error.

use std::mem::MaybeUninit;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use loglog_proto::frame::split_all;
use loglog_proto::limits::FRAME_BYTES_MAX;
use loglog_proto::request::{Append, Request, RequestBody};
use loglog_proto::response::Response;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::hello::{HELLO_ID, RECEIVE_BYTES};
use super::outbox::{Outbox, payload_of};
use super::pending::{Command, Pending, ReplySink, Waiter};
use crate::pipeline::state::Attempt;

/// No more requests are encoded while this much waits for the socket.
const OUTBOX_BYTES: usize = 1 << 20;
/// Bounds the requests that are encoded at once.
const COMMANDS: usize = 256;
/// A connection keeps no buffer for answers until so many bytes come at once. With many
/// connections, their buffers would not stay in the processor's cache.
const SMALL_READ_BYTES: usize = 1024;

/// The socket broke, the node is silent or broke the protocol, or nobody has a handle any more.
pub(super) struct WireEnded;

#[derive(Debug)]
pub(super) struct Wire<R, W> {
    reader: R,
    writer: W,
    commands: mpsc::UnboundedReceiver<Command>,
    has_handles: bool,
    received: BytesMut,
    keeps_buffer: bool,
    outbox: Outbox,
    pending: Pending,
    busy_poll: Duration,
    /// It is polled without sleeping until then.
    awake_until: Option<Instant>,
    /// Whether the node gave a sign of life since the last check.
    heard: bool,
    pinged: bool,
    /// When the node last gave a sign of life, or was first asked for one.
    silent_since: Instant,
    busy_since: Option<Instant>,
    busy: Duration,
}

impl<R: AsyncRead + Unpin, W: AsyncWrite + Unpin> Wire<R, W> {
    /// `received` may hold bytes that followed the welcome.
    pub(super) fn new(
        reader: R,
        writer: W,
        commands: mpsc::UnboundedReceiver<Command>,
        received: &[u8],
        busy_poll: Duration,
    ) -> Self {
        Self {
            reader,
            writer,
            commands,
            has_handles: true,
            received: received.into(),
            keeps_buffer: false,
            outbox: Outbox::default(),
            pending: Pending::new(HELLO_ID + 1),
            busy_poll,
            awake_until: None,
            heard: false,
            pinged: false,
            silent_since: Instant::now(),
            busy_since: None,
            busy: Duration::ZERO,
        }
    }

    /// Bytes that the socket has not taken yet.
    pub(super) fn unsent(&self) -> usize {
        self.outbox.len()
    }

    /// For how long, in all, bytes had to wait for the socket; without those that still wait.
    pub(super) const fn busy(&self) -> Duration {
        self.busy
    }

    /// Whether it should be polled without sleeping.
    pub(super) fn is_awake(&self, now: Instant) -> bool {
        self.awake_until.is_some_and(|until| now < until) && !self.pending.is_empty()
    }

    /// Whether nobody has a handle, and nothing is left to do.
    pub(super) fn is_finished(&self) -> bool {
        !self.has_handles && self.pending.is_empty() && self.unsent() == 0
    }

    /// Whether all is written, and no other pipeline is likely to add to the next write.
    pub(super) fn is_free_for(&self, sink: &ReplySink) -> bool {
        self.unsent() == 0 && self.pending.last_answered(sink)
    }

    /// Encodes the requests that wait, and returns their number. `taken` is an empty buffer.
    pub(super) fn take_commands(
        &mut self,
        task: &mut Context<'_>,
        now: Instant,
        taken: &mut Vec<Command>,
    ) -> usize {
        let mut all = 0;
        while self.has_handles
            && self.unsent() < OUTBOX_BYTES
            && let Poll::Ready(count) = self.commands.poll_recv_many(task, taken, COMMANDS)
        {
            self.has_handles = count > 0;
            all += count;
            for command in taken.drain(..) {
                match command {
                    Command::Ask { body, reply } => self.ask(now, body, Waiter::Ask(reply)),
                    Command::Appends { appends, sink } => self.append(now, appends, sink),
                }
            }
            self.outbox.seal();
        }
        all
    }

    fn ask(&mut self, now: Instant, body: RequestBody, waiter: Waiter) {
        self.expect_answer(now);
        let id = self.pending.add(waiter, payload_of(&body).map_or(0, Bytes::len));
        self.outbox.push(&Request { id, body });
    }

    /// Encodes appends.
    pub(super) fn append(
        &mut self,
        now: Instant,
        appends: Vec<(Attempt, Append)>,
        sink: ReplySink,
    ) {
        self.expect_answer(now);
        self.pending.add_run(appends, sink, |request| self.outbox.push(&request));
    }

    fn expect_answer(&mut self, now: Instant) {
        if self.pending.is_empty() {
            self.silent_since = now;
        }
    }

    /// Writes once, and returns whether the socket took anything.
    pub(super) fn write(&mut self, task: &mut Context<'_>) -> Result<bool, WireEnded> {
        let written = match self.outbox.chunk() {
            [] => return Ok(false),
            // This costs less than a vectored write.
            all if all.len() == self.outbox.len() => {
                let written = Pin::new(&mut self.writer).poll_write(task, all);
                written.map(|result| result.inspect(|count| self.outbox.advance(*count)))
            }
            _ => pin!(self.writer.write_buf(&mut self.outbox)).poll(task),
        };
        if !has_moved(written)? {
            return Ok(false);
        }
        // A large append on a slow line: bytes still move, and answers may have to wait.
        let rest = (self.unsent() > 0).then(Instant::now);
        if let Some(now) = rest {
            self.note_life(now);
        }
        if let Some(since) = std::mem::replace(&mut self.busy_since, rest) {
            self.busy += since.elapsed();
        }
        let is_lone = !self.busy_poll.is_zero() && self.pending.is_lone();
        self.awake_until = is_lone.then(|| Instant::now() + self.busy_poll);
        Ok(true)
    }

    /// Reads once, and returns whether anything came. If not, the socket will wake `task` and no
    /// other. `reader` is the pipeline of that task, if it has one.
    pub(super) fn read(
        &mut self,
        task: &mut Context<'_>,
        now: Instant,
        reader: Option<&ReplySink>,
    ) -> Result<bool, WireEnded> {
        let has_read = has_moved(self.poll_receive(task))?;
        if has_read {
            self.note_life(now);
            let decoded = self.decode();
            self.pending.flush(reader);
            decoded?;
        }
        Ok(has_read)
    }

    fn poll_receive(&mut self, task: &mut Context<'_>) -> Poll<std::io::Result<usize>> {
        if self.keeps_buffer {
            return pin!(self.reader.read_buf(&mut self.received)).poll(task);
        }
        let mut space = [MaybeUninit::uninit(); SMALL_READ_BYTES];
        let mut space = ReadBuf::uninit(&mut space);
        ready!(Pin::new(&mut self.reader).poll_read(task, &mut space))?;
        self.received.extend_from_slice(space.filled());
        self.keeps_buffer = space.remaining() == 0;
        Poll::Ready(Ok(space.filled().len()))
    }

    /// Decodes and delivers all complete frames.
    pub(super) fn decode(&mut self) -> Result<(), WireEnded> {
        // The codec would copy each response once more.
        while !self.received.is_empty()
            && let Some(frames) =
                split_all(&mut self.received, FRAME_BYTES_MAX).map_err(|_| WireEnded)?
        {
            for response in Response::decode_all(&frames) {
                self.pending.deliver(response.map_err(|_| WireEnded)?).map_err(|_| WireEnded)?;
            }
        }
        if self.keeps_buffer {
            self.received.reserve(RECEIVE_BYTES);
        } else if self.received.is_empty() {
            self.received = BytesMut::new();
        }
        Ok(())
    }

    fn note_life(&mut self, now: Instant) {
        (self.heard, self.pinged, self.silent_since) = (true, false, now);
    }

    /// Call it at intervals. A busy node still answers a request for its end. A dead one does not.
    pub(super) fn check_life(&mut self, now: Instant) -> Result<(), WireEnded> {
        if !std::mem::take(&mut self.heard) && !self.pending.is_empty() {
            if !self.pinged {
                self.pinged = true;
                self.ask(now, RequestBody::End { linearizable: false }, Waiter::Ping);
            } else if now - self.silent_since >= self.pending.time_to_send() {
                // Kernels and tunnels on the way may have taken a whole large append, and the
                // question for the end waits behind it.
                return Err(WireEnded);
            }
        }
        Ok(())
    }
}

fn has_moved(bytes: Poll<std::io::Result<usize>>) -> Result<bool, WireEnded> {
    match bytes {
        Poll::Ready(Ok(1..)) => Ok(true),
        Poll::Ready(_) => Err(WireEnded),
        Poll::Pending => Ok(false),
    }
}
