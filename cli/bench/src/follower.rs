//! A reader that waits at the end of the log: a socket and two numbers. A complete client would
//! cost this process far more than it costs the node, and hide that. It ignores the bytes that it
//! reads.

use std::cell::RefCell;
use std::io;
use std::rc::Rc;
use std::time::Instant;

use loglog_bench_kit::quantiles::Latencies;
use loglog_proto::limits::READ_WAIT_MS_MAX;
use loglog_proto::{Length, Offset};
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpStream;
use tokio::sync::Notify;

use crate::wire::{self, Head};

/// More than one small entry and its header.
const BUFFER: usize = 64 << 10;

/// Shared by all followers.
#[derive(Debug)]
pub(crate) struct Crowd {
    buffer: RefCell<Box<[u8]>>,
    round: RefCell<Round>,
    /// Notified when the last follower has the entry, or when one has failed.
    pub(crate) done: Notify,
}

/// An append, and the followers that still wait for it.
#[derive(Debug)]
pub(crate) struct Round {
    pub(crate) began: Instant,
    /// The end of the new entry.
    pub(crate) end: Offset,
    pub(crate) left: usize,
    pub(crate) times: Latencies,
    /// The time of the slowest follower in each round.
    pub(crate) last: Latencies,
    pub(crate) failed: Option<String>,
}

#[derive(Debug)]
pub(crate) struct Follower {
    socket: TcpStream,
    at: Offset,
    /// The beginning of an incomplete answer.
    partial: Vec<u8>,
}

impl Crowd {
    pub(crate) fn new() -> Rc<Self> {
        let round = Round {
            began: Instant::now(),
            end: Offset::ZERO,
            left: 0,
            times: Latencies::default(),
            last: Latencies::default(),
            failed: None,
        };
        let (buffer, round) = (RefCell::new(vec![0; BUFFER].into()), RefCell::new(round));
        Rc::new(Self { buffer, round, done: Notify::new() })
    }

    pub(crate) fn round(&self) -> std::cell::RefMut<'_, Round> {
        self.round.borrow_mut()
    }

    /// A follower has read from `before` up to `at`.
    fn has(&self, before: Offset, at: Offset) {
        let mut round = self.round();
        if before < round.end && at >= round.end {
            let took = round.began.elapsed();
            round.times.record(took);
            round.left = round.left.saturating_sub(1);
            if round.left == 0 {
                round.last.record(took);
                self.done.notify_one();
            }
        }
    }

    fn fail(&self, error: &io::Error) {
        self.round().failed.get_or_insert(format!("a follower lost its connection: {error}"));
        self.done.notify_one();
    }
}

impl Follower {
    /// Connects to the node and waits at `at`.
    pub(crate) async fn open(address: &str, at: Offset, crowd: &Crowd) -> io::Result<Self> {
        let socket = TcpStream::connect(address).await?;
        socket.set_nodelay(true)?;
        let mut follower = Self { socket, at, partial: Vec::new() };
        follower.socket.write_all(&wire::hello()).await?;
        match follower.next(crowd).await? {
            Head::Welcome(_) => {}
            Head::Data { .. } => return Err(io::Error::other("a read's answer to a hello")),
        }
        follower.ask().await?;
        Ok(follower)
    }

    /// Follows until the connection is lost, and then tells the crowd.
    pub(crate) async fn follow(mut self, crowd: Rc<Crowd>) {
        loop {
            if let Err(error) = self.step(&crowd).await {
                return crowd.fail(&error);
            }
        }
    }

    async fn step(&mut self, crowd: &Crowd) -> io::Result<()> {
        let Head::Data { body, .. } = self.next(crowd).await? else {
            return Err(io::Error::other("a second welcome"));
        };
        let before = self.at;
        self.at += Length::of(body);
        crowd.has(before, self.at);
        self.ask().await
    }

    async fn ask(&mut self) -> io::Result<()> {
        let frame = wire::read(1, self.at, 1 << 20, READ_WAIT_MS_MAX);
        self.socket.write_all(&frame).await
    }

    /// Receives a complete answer and keeps only its header.
    async fn next(&mut self, crowd: &Crowd) -> io::Result<Head> {
        loop {
            self.socket.readable().await?;
            let mut buffer = crowd.buffer.borrow_mut();
            let received = match self.socket.try_read(&mut buffer) {
                Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
                Ok(received) => &buffer[..received],
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => continue,
                Err(error) => return Err(error),
            };
            let bytes = if self.partial.is_empty() {
                received
            } else {
                self.partial.extend_from_slice(received);
                &self.partial
            };
            let whole = match wire::head(bytes).map_err(io::Error::other)? {
                Some(head @ Head::Welcome(length)) => Some((head, length)),
                Some(head @ Head::Data { head: front, body, .. }) => Some((head, front + body)),
                None => None,
            };
            match whole.filter(|(_, length)| bytes.len() >= *length) {
                // Only one request is open at a time, so nothing follows its answer.
                Some((head, _)) => {
                    self.partial = Vec::new();
                    return Ok(head);
                }
                None if self.partial.is_empty() => self.partial = received.to_vec(),
                None => {}
            }
        }
    }
}
