//! The task that owns a socket. It sends all waiting requests in one write, and decodes everything
//! received before it delivers answers. When it ends, all callers get an error.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use loglog_proto::frame::split_all;
use loglog_proto::limits::FRAME_BYTES_MAX;
use loglog_proto::request::{Request, RequestBody};
use loglog_proto::response::Response;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::mpsc;
use tokio::task::yield_now;
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::hello::{HELLO_ID, RECEIVE_BYTES};
use super::outbox::{Outbox, payload_of};
use super::pending::{Command, Pending, Waiter};

/// No more requests are encoded while this much waits for the socket.
const OUTBOX_BYTES: usize = 1 << 20;
/// Bounds the requests that are encoded at once.
const COMMANDS: usize = 256;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Habits {
    /// If nothing arrives for twice as long while answers are due, the connection counts as lost.
    /// An answer to a large append may take longer.
    pub(crate) quiet: Duration,
    /// How long it polls for the answer to a single request without sleeping.
    pub(crate) busy_poll: Duration,
}

/// How fast the socket takes what is sent.
#[derive(Debug, Default)]
pub(super) struct Sending {
    /// Bytes that it has not taken yet.
    pub(super) unsent: AtomicUsize,
    /// For how long, in all, bytes had to wait for it; without those that still wait. Microseconds.
    busy: AtomicU64,
}

impl Sending {
    pub(super) fn busy(&self) -> Duration {
        Duration::from_micros(self.busy.load(Relaxed))
    }
}

pub(super) struct Task<R, W> {
    reader: R,
    writer: W,
    commands: mpsc::UnboundedReceiver<Command>,
    received: BytesMut,
    outbox: Outbox,
    pending: Pending,
    habits: Habits,
    /// It polls without sleeping until then.
    awake_until: Option<Instant>,
}

impl<R: AsyncRead + Unpin, W: AsyncWrite + Unpin> Task<R, W> {
    /// `received` may hold bytes that followed the welcome.
    pub(super) fn new(
        reader: R,
        writer: W,
        commands: mpsc::UnboundedReceiver<Command>,
        received: BytesMut,
        habits: Habits,
    ) -> Self {
        let (outbox, pending) = (Outbox::default(), Pending::new(HELLO_ID + 1));
        Self { reader, writer, commands, received, outbox, pending, habits, awake_until: None }
    }

    /// Runs until the socket breaks, the node is silent or breaks the protocol, or nobody has a
    /// handle any more.
    pub(super) async fn run(mut self, sending: Arc<Sending>) {
        let mut commands = Vec::with_capacity(COMMANDS);
        let mut silence = interval(self.habits.quiet);
        silence.set_missed_tick_behavior(MissedTickBehavior::Delay);
        silence.reset();
        let (mut heard, mut pinged) = (false, false);
        // When the node last gave a sign of life, or was first asked for one.
        let mut silent_since = Instant::now();
        let mut open = true;
        let mut busy_since: Option<Instant> = None;
        if self.receive().is_err() {
            return;
        }
        loop {
            tokio::select! {
                biased;
                count = self.commands.recv_many(&mut commands, COMMANDS), if open && self.outbox.len() < OUTBOX_BYTES => {
                    open = count > 0;
                    if self.pending.is_empty() {
                        silent_since = Instant::now();
                    }
                    commands.drain(..).for_each(|command| self.encode(command));
                    self.outbox.seal();
                }
                result = self.writer.write_buf(&mut self.outbox), if self.outbox.len() > 0 => {
                    if !matches!(result, Ok(1..)) {
                        break;
                    }
                    // A large append on a slow line: bytes still move, and answers may have to
                    // wait.
                    let rest = (self.outbox.len() > 0).then(Instant::now);
                    if rest.is_some() {
                        (heard, pinged) = (true, false);
                        silent_since = Instant::now();
                    }
                    if let Some(since) = std::mem::replace(&mut busy_since, rest) {
                        let took = u64::try_from(since.elapsed().as_micros()).unwrap_or(u64::MAX);
                        sending.busy.fetch_add(took, Relaxed);
                    }
                    let is_lone = !self.habits.busy_poll.is_zero() && self.pending.is_lone();
                    self.awake_until = is_lone.then(|| Instant::now() + self.habits.busy_poll);
                }
                result = self.reader.read_buf(&mut self.received) => {
                    if !matches!(result, Ok(1..)) || self.receive().is_err() {
                        break;
                    }
                    (heard, pinged) = (true, false);
                    silent_since = Instant::now();
                }
                () = yield_now(), if self.awake_until.is_some() => {
                    let awake = self.awake_until.filter(|until| Instant::now() < *until);
                    self.awake_until = awake.filter(|_| !self.pending.is_empty());
                }
                _ = silence.tick() => {
                    // A busy node still answers a request for its end. A dead one does not.
                    if !heard && !self.pending.is_empty() {
                        if !pinged {
                            pinged = true;
                            self.ping();
                        } else if silent_since.elapsed() >= self.pending.time_to_send() {
                            // Kernels and tunnels on the way may have taken a whole large append,
                            // and the question for the end waits behind it.
                            break;
                        }
                    }
                    heard = false;
                }
            }
            sending.unsent.store(self.outbox.len(), Relaxed);
            if !open && self.pending.is_empty() && self.outbox.len() == 0 {
                break;
            }
        }
        self.pending.flush();
    }

    fn encode(&mut self, command: Command) {
        match command {
            Command::Ask { body, reply } => {
                let payload = payload_of(&body).map_or(0, Bytes::len);
                let id = self.pending.add(Waiter::Ask(reply), payload);
                self.outbox.push(&Request { id, body });
            }
            Command::Appends { appends, sink } => {
                self.pending.add_run(appends, sink, |request| self.outbox.push(&request));
            }
        }
    }

    fn ping(&mut self) {
        let id = self.pending.add(Waiter::Ping, 0);
        self.outbox.push(&Request { id, body: RequestBody::End { linearizable: false } });
        self.outbox.seal();
    }

    /// Decodes and delivers all complete frames.
    fn receive(&mut self) -> Result<(), String> {
        // The codec would copy each response once more.
        while let Some(frames) =
            split_all(&mut self.received, FRAME_BYTES_MAX).map_err(|error| error.to_string())?
        {
            for response in Response::decode_all(&frames) {
                self.pending.deliver(response.map_err(|error| error.to_string())?)?;
            }
        }
        self.pending.flush();
        self.received.reserve(RECEIVE_BYTES);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use loglog_proto::request::Append;
    use loglog_proto::response::{Appended, ResponseBody};
    use loglog_proto::{Offset, Sequence, TermTag, WriterId};
    use tokio::io::{AsyncReadExt as _, DuplexStream, duplex, split};
    use tokio::time::sleep;

    use super::*;
    use crate::connection::ReplySink;
    use crate::pipeline::state::{Attempt, LinkId};

    /// An append of `len` bytes through a tunnel that takes all of it at once. Returns the other
    /// end of the tunnel, and where the answer comes: none, if the connection is given up.
    fn append(len: usize) -> (DuplexStream, mpsc::UnboundedReceiver<crate::connection::Replies>) {
        let (socket, tunnel) = duplex(64 << 20);
        let (reader, writer) = split(socket);
        let (commands, receiver) = mpsc::unbounded_channel();
        let (to, replies) = mpsc::unbounded_channel();
        let append = Append {
            writer: WriterId::new(1),
            previous: None,
            previous_crc: None,
            sequence: Sequence::new(1),
            known_end: None,
            expect_end: None,
            is_legacy: false,
            crc: None,
            payload: Some(Bytes::from(vec![7; len])),
        };
        let attempt = Attempt { generation: 0, sequence: append.sequence };
        let sink = ReplySink { link: LinkId(1), to };
        let sent = commands.send(Command::Appends { appends: vec![(attempt, append)], sink });
        assert!(sent.is_ok());
        let habits = Habits { quiet: Duration::from_secs(5), busy_poll: Duration::ZERO };
        let task = Task::new(reader, writer, receiver, BytesMut::new(), habits);
        tokio::spawn(async move {
            // Whoever has a connection keeps it open.
            let _commands = commands;
            task.run(Arc::default()).await;
        });
        (tunnel, replies)
    }

    #[tokio::test(start_paused = true)]
    async fn a_large_append_through_a_tunnel_is_waited_for() {
        let (mut tunnel, mut replies) = append(4 << 20);
        // At 100 kB/s.
        sleep(Duration::from_secs(42)).await;
        let place = Appended { offset: Offset::new(0), end: Offset::new(9), term: TermTag::new(1) };
        let mut answer = BytesMut::new();
        let id = loglog_proto::RequestId::new(HELLO_ID + 1);
        Response { id, body: ResponseBody::Appended(place) }.encode(&mut answer);
        tunnel.write_all(&answer).await.unwrap();
        let answered = replies.recv().await.expect("the connection was not given up");
        assert!(matches!(answered.replies[..], [(_, Ok(found))] if found == place));
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_that_answers_nothing_is_given_up() {
        for (len, least, most) in [(1000, 5, 15), (4 << 20, 64, 75)] {
            let began = Instant::now();
            let (mut tunnel, mut replies) = append(len);
            assert!(replies.recv().await.is_none());
            let took = began.elapsed().as_secs();
            assert!((least..=most).contains(&took), "{len} bytes: {took} s");
            let mut sent = Vec::new();
            tunnel.read_to_end(&mut sent).await.unwrap();
            assert!(sent.len() > len, "all of it was sent, once");
        }
    }
}
