//! Request reader: turns a socket into batches of requests.
//!
//! Keeps:  memory for what is received is taken before it is received. Nothing is read on while the
//!         client does not take its answers, or its appends wait for credit.
//! Never:  answers.
//!
//! Rare waits are boxed, since each idle connection holds the largest state of this future.

use std::future::poll_fn;
use std::io;
use std::mem::MaybeUninit;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::{Poll, ready};
use std::time::Duration;

use bytes::BytesMut;
use futures_util::poll;
use loglog_platform::ReceiveHalf;
use loglog_proto::RequestId;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::frame::{FrameError, LENGTH, id_of_begun, split};
use loglog_proto::limits::FRAME_BYTES_MAX;
use loglog_proto::request::{Request, RequestBody};
use tokio::io::{AsyncRead, AsyncReadExt, ReadBuf};
use tokio::sync::watch;
use tokio::time::timeout;

use super::admission::{Admission, Batch, is_append};
use super::awake::Awake;
use crate::budget::OWN_BYTES;
use crate::budget::buffers::{Buffer, Buffers, Known, STREAM_BYTES};
use crate::budget::credits::{Credits, PART_COST};

/// The largest frame before the hello, bytes.
const HELLO_BYTES_MAX: usize = OWN_BYTES;
/// A batch is closed at this many payload bytes or requests. Other connections are served before
/// the next one if it holds so many, or [`ANSWERS_OF_TURN`] that are answered at once, or one whose
/// answer is long.
pub(super) const BATCH_BYTES: usize = 1 << 20;
pub(super) const BATCH_REQUESTS: usize = 4096;
/// The most requests in a batch without a shared buffer. Decoded requests take ten times their
/// bytes, and no budget counts them while they wait for credit.
const OWN_REQUESTS: usize = 32;
const ANSWERS_AT_ONCE: usize = 64;
/// From so many of these on, a batch ends its connection's turn.
const ANSWERS_OF_TURN: usize = 16;
/// An order or a check counts as so many answers, since it passes through other actors.
const ORDER_WEIGHT: usize = 4;
/// Space for no more requests is reserved ahead, since one small frame may precede a large one.
const RESERVED_MAX: usize = 1024;

/// A frame that has begun, and of which nothing comes for so long, is given up with its connection.
const SILENCE: Duration = Duration::from_secs(30);

/// The receiving side of a connection.
pub(crate) struct RequestReader {
    socket: ReceiveHalf,
    /// What has come and was not read as requests yet.
    received: BytesMut,
    /// What `received` lies in, where that is more than [`OWN_BYTES`].
    buffer: Option<Buffer>,
    buffers: Buffers,
    known: Known,
    /// It changes at the hello, if the client has a name.
    owner: Arc<AtomicU64>,
    admission: Admission,
    /// True while the client does not take its answers.
    is_choked: watch::Receiver<bool>,
    awake: Arc<Awake>,
    /// Until a hello is accepted, only small frames are taken. A hello ends its batch, so it is
    /// answered before the next frame is looked at.
    is_greeted: Arc<AtomicBool>,
    /// The last read filled the room there was.
    is_filled: bool,
    /// Many requests come at a time.
    is_stream: bool,
    /// Bytes still to come of a request that was given up.
    to_skip: usize,
    is_done: bool,
}

impl RequestReader {
    pub(crate) fn new(
        socket: ReceiveHalf,
        (credits, buffers): (Credits, Buffers),
        is_choked: watch::Receiver<bool>,
        awake: Arc<Awake>,
        owner: Arc<AtomicU64>,
        is_greeted: Arc<AtomicBool>,
    ) -> Self {
        Self {
            socket,
            received: BytesMut::new(),
            buffer: None,
            buffers,
            known: Known::default(),
            owner,
            admission: Admission::new(credits),
            is_choked,
            awake,
            is_greeted,
            is_filled: false,
            is_stream: false,
            to_skip: 0,
            is_done: false,
        }
    }

    /// The next requests; `None` when the client has closed its side.
    pub(crate) async fn next(&mut self) -> Option<io::Result<Batch>> {
        loop {
            if let Some(waited) = self.admission.waited().await {
                return Some(Ok(waited));
            }
            if self.is_done {
                return None;
            }
            if *self.is_choked.borrow() {
                let rest = self.rest();
                // The connection ends with its actor, and then nobody polls this.
                let free = self.is_choked.wait_for(|choked| !choked);
                if Box::pin(in_time(free, self.buffer.as_ref(), rest)).await.is_none() {
                    if self.received.len() < OWN_BYTES {
                        self.keep_little();
                        continue;
                    }
                    if rest > 0 {
                        return Some(Ok(self.give_up()));
                    }
                    let message = "the client does not read its answers, and others need the \
                        memory of its request";
                    return Some(Err(io::Error::new(io::ErrorKind::TimedOut, message)));
                }
            }
            if let Some(batch) = self.take_requests() {
                self.is_done = batch.last.is_some();
                match self.admission.admit(batch) {
                    Some(batch) => return Some(Ok(batch)),
                    None => continue,
                }
            }
            match self.receive().await {
                Ok(Some(0)) => return None,
                Ok(Some(_)) => {}
                Ok(None) if self.received.len() < OWN_BYTES => self.keep_little(),
                Ok(None) => return Some(Ok(self.give_up())),
                Err(error) => return Some(Err(error)),
            }
        }
    }

    /// Holds the little that has come of a request in the connection's own memory. It may lack
    /// the request's length, or the id under which the client waits for an answer: a refusal
    /// would reach nobody.
    fn keep_little(&mut self) {
        (self.received, self.buffer) = (BytesMut::from(&self.received[..]), None);
    }

    /// Refuses the request that has begun, and holds nothing for what is still to come of it.
    fn give_up(&mut self) -> Batch {
        self.to_skip = self.rest();
        if let Some(buffer) = &self.buffer {
            self.known.has_seen(buffer);
        }
        let id = id_of_begun(&self.received.split_off(LENGTH).freeze());
        (self.received, self.buffer) = (BytesMut::new(), None);
        let message =
            "this request arrived too slowly while others waited for its memory: send it again";
        let refusal = Refusal::new(Code::Busy, message);
        Batch { refused: vec![(id.unwrap_or(RequestId::new(0)), refusal)], ..Batch::default() }
    }

    /// Reads once, when there is something to be read. `None`: what has begun is in the
    /// way of others.
    async fn receive(&mut self) -> io::Result<Option<usize>> {
        if !self.wait().await? {
            return Ok(None);
        }
        if self.to_skip > 0 {
            let read = self.receive_few(self.to_skip.min(OWN_BYTES)).await?;
            self.received.clear();
            self.to_skip -= read;
            return Ok(Some(read));
        }
        if !self.make_room().await {
            return Ok(None);
        }
        let had = self.received.len();
        let (room, read) = if self.buffer.is_some() {
            let room = self.received.capacity() - had;
            (room, self.socket.read_buf(&mut self.received).await?)
        } else {
            let room = OWN_BYTES - had;
            (room, self.receive_few(room).await?)
        };
        self.is_filled = read == room;
        self.is_stream &= had > 0 || read > OWN_BYTES;
        if let Some(buffer) = &self.buffer {
            buffer.add(read);
        }
        Ok(Some(read))
    }

    /// Receives a few bytes by way of the stack: a connection that waits for them holds no memory.
    async fn receive_few(&mut self, most: usize) -> io::Result<usize> {
        poll_fn(|task| {
            let mut few = [const { MaybeUninit::uninit() }; OWN_BYTES];
            let mut few = ReadBuf::uninit(&mut few[..most]);
            ready!(Pin::new(&mut self.socket).poll_read(task, &mut few))?;
            self.received.extend_from_slice(few.filled());
            Poll::Ready(Ok(few.filled().len()))
        })
        .await
    }

    /// Waits until there is something to be read. False: what has begun is in the way of others.
    async fn wait(&mut self) -> io::Result<bool> {
        let rest = self.rest();
        let Self { socket, awake, .. } = self;
        let mut readable = pin!(awake.wait_for(poll_fn(|task| socket.poll_readable(task))));
        if let Poll::Ready(readable) = poll!(readable.as_mut()) {
            return readable.map(|()| true);
        }
        if self.received.is_empty() {
            (self.received, self.buffer) = (BytesMut::new(), None);
            return readable.await.map(|()| true);
        }
        let more = Box::pin(timeout(SILENCE, in_time(readable, self.buffer.as_ref(), rest)));
        let more = more.await.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))?;
        more.transpose().map(|more| more.is_some())
    }

    /// Reserves memory for the next bytes. False: the partly received frame is evicted, since
    /// other connections need its memory.
    async fn make_room(&mut self) -> bool {
        let (has, frame) = (self.received.len(), self.frame_bytes());
        let room = self.received.capacity() - has;
        let is_enough = match &self.buffer {
            None => frame <= OWN_BYTES && !self.is_stream,
            Some(buffer) if buffer.is_stream() => {
                let is_enough = has + room >= frame && room >= STREAM_BYTES / 4;
                is_enough
                    || (frame <= STREAM_BYTES && self.received.try_reclaim(STREAM_BYTES - has))
            }
            Some(_) => room > 0,
        };
        if is_enough {
            return true;
        }
        self.known.owner = self.owner.load(Ordering::Relaxed);
        let wants_stream = self.is_stream && frame <= STREAM_BYTES;
        let stream = wants_stream.then(|| self.buffers.stream(self.known.owner)).flatten();
        let buffer = match stream {
            None if frame <= OWN_BYTES && self.buffer.is_none() => return true,
            None if frame <= OWN_BYTES => None,
            None => {
                let held = self.buffer.as_ref();
                let larger = Box::pin(self.buffers.frame((has, frame), held, self.known));
                let Some(larger) = larger.await else { return false };
                Some(larger)
            }
            stream => stream,
        };
        let mut larger = BytesMut::with_capacity(buffer.as_ref().map_or(has, Buffer::bytes));
        larger.extend_from_slice(&self.received);
        (self.received, self.buffer) = (larger, buffer);
        true
    }

    /// How long the frame is that has begun, its length included, as far as that is known.
    fn frame_bytes(&self) -> usize {
        let length =
            self.received.first_chunk::<LENGTH>().map_or(0, |head| u32::from_be_bytes(*head));
        LENGTH + length as usize
    }

    /// How much of it is still to come.
    fn rest(&self) -> usize {
        self.frame_bytes().saturating_sub(self.received.len())
    }

    /// What has come of whole requests, if anything.
    fn take_requests(&mut self) -> Option<Batch> {
        let mut batch = Batch::default();
        let (mut bytes, mut answers) = (0, 0);
        let most = if self.buffer.is_some() { BATCH_REQUESTS } else { OWN_REQUESTS };
        let is_greeted = self.is_greeted.load(Ordering::Relaxed);
        let max = if is_greeted { FRAME_BYTES_MAX } else { HELLO_BYTES_MAX };
        while bytes < BATCH_BYTES && batch.requests.len() < most && answers < ANSWERS_AT_ONCE {
            let whole = self.frame_bytes();
            if self.received.len() < whole && whole <= LENGTH + max {
                break;
            }
            let frame = match split(&mut self.received, max) {
                Ok(Some(frame)) => frame,
                Ok(None) => break,
                Err(error) => {
                    let message = format!(
                        "{error}; the connection is closed, since the next request cannot be \
                            found"
                    );
                    batch.last = Some(Refusal::new(Code::TooLarge, message));
                    break;
                }
            };
            if bytes == 0 {
                // Most frames of one read have the same size.
                let expected = 1 + self.received.len() / whole;
                batch.requests.reserve_exact(expected.min(most).min(RESERVED_MAX));
            }
            bytes += whole;
            let request = Request::decode(&frame);
            if !request.as_ref().is_ok_and(|request| is_append(&request.body)) {
                answers += match &request {
                    Ok(Request {
                        body: RequestBody::Hello { .. } | RequestBody::Status, ..
                    }) => ANSWERS_AT_ONCE,
                    Ok(Request {
                        body: RequestBody::Manage(_) | RequestBody::Check { .. },
                        ..
                    }) => ORDER_WEIGHT,
                    _ => 1,
                };
                batch.bytes_beside += if self.buffer.is_none() { frame.len() } else { 0 };
            }
            match request {
                Ok(request) => {
                    if let RequestBody::Upload(upload) = &request.body {
                        bytes += upload.parts.len() * PART_COST;
                    }
                    self.known.has_sent(frame.len());
                    batch.requests.push(request);
                }
                Err(error) => batch.refused.push(refusal(&error)),
            }
        }
        let is_empty = batch.is_empty();
        if self.buffer.is_none() && self.is_filled && is_greeted {
            self.is_stream |= !is_empty || self.admission.is_busy();
        }
        if is_empty {
            return None;
        }
        batch.held.buffer = self.buffer.as_ref().map(Buffer::paid);
        batch.is_flood = batch.requests.len() + batch.refused.len() >= OWN_REQUESTS;
        batch.is_full = answers >= ANSWERS_OF_TURN || batch.requests.len() >= BATCH_REQUESTS;
        if let Some(buffer) = &self.buffer {
            self.known.has_seen(buffer);
            buffer.begin();
        }
        Some(batch)
    }
}

/// Waits for something while `rest` bytes of a frame are still to come. `None`: the frame is in the
/// way of others.
async fn in_time<T>(
    event: impl Future<Output = T>,
    buffer: Option<&Buffer>,
    rest: usize,
) -> Option<T> {
    match buffer {
        Some(buffer) => buffer.wait(rest, event).await,
        None => Some(event.await),
    }
}

/// What a client is told whose frame is no request.
fn refusal(error: &FrameError) -> (RequestId, Refusal) {
    let (id, code) = match error {
        FrameError::Malformed { id, .. } => (*id, Code::BadRequest),
        FrameError::Payload { id, .. } => (Some(*id), Code::TooLarge),
        FrameError::TooLarge { .. } => (None, Code::TooLarge),
    };
    (id.unwrap_or(RequestId::new(0)), Refusal::new(code, error.to_string()))
}

#[cfg(test)]
#[path = "reader_test.rs"]
mod tests;
