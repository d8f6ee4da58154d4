//! Who works on a socket: the connection's task, or for a few small appends the pipeline's task.
//!
//! A socket wakes only the task that last tried to read it. So a pipeline that has read goes on
//! reading, for all callers, until it wakes the connection's task. That task reads whenever it is
//! woken. It alone waits for a full socket, for other requests, and for signs of life.

use std::fmt;
use std::future::poll_fn;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::task::AtomicWaker;
use loglog_platform::{ReceiveHalf, SendHalf};
use loglog_proto::request::Append;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::mpsc;
use tokio::task::yield_now;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval};

use super::outbox::VECTORED_FROM;
use super::pending::{Command, ReplySink};
use super::wire::{Wire, WireEnded};
use crate::pipeline::state::Attempt;

/// More appends than this are worth a wake-up of the connection's task, which may have a thread of
/// its own.
const SHORTCUT_APPENDS_MAX: usize = 16;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Habits {
    /// If nothing arrives for twice as long while answers are due, the connection counts as lost.
    /// An answer to a large append may take longer.
    pub(crate) quiet: Duration,
    /// How long it polls for the answer to a single request without sleeping.
    pub(crate) busy_poll: Duration,
}

pub(super) struct SharedWire<R = ReceiveHalf, W = SendHalf> {
    /// `None` once it has ended. Only the connection's task ever waits for this lock.
    wire: Mutex<Option<Wire<R, W>>>,
    task: AtomicWaker,
    /// Commands that are not encoded yet, and that a shortcut must not overtake.
    queued: AtomicUsize,
    unsent: AtomicUsize,
    busy_us: AtomicU64,
}

/// Shows no payloads: users log their clients.
impl<R, W> fmt::Debug for SharedWire<R, W> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SharedWire").field("unsent", &self.unsent).finish_non_exhaustive()
    }
}

impl<R, W> SharedWire<R, W> {
    /// Sends a command to the connection's task. If that has ended, the caller gets an error.
    pub(super) fn queue(&self, commands: &mpsc::UnboundedSender<Command>, command: Command) {
        self.queued.fetch_add(1, Relaxed);
        drop(commands.send(command));
    }

    /// As [`Wire::unsent`].
    pub(super) fn unsent(&self) -> usize {
        self.unsent.load(Relaxed)
    }

    /// As [`Wire::busy`].
    pub(super) fn busy(&self) -> Duration {
        Duration::from_micros(self.busy_us.load(Relaxed))
    }

    /// `None` if the wire has ended, or ends now.
    fn with<T>(&self, work: impl FnOnce(&mut Wire<R, W>) -> Result<T, WireEnded>) -> Option<T> {
        let mut wire = self.wire.lock().ok()?;
        work(wire.as_mut()?).inspect_err(|_| *wire = None).ok()
    }

    /// Also `None` if another task has the wire.
    fn try_with<T>(&self, work: impl FnOnce(&mut Wire<R, W>) -> Result<T, WireEnded>) -> Option<T> {
        let mut wire = self.wire.try_lock().ok()?;
        work(wire.as_mut()?).inspect_err(|_| *wire = None).ok()
    }
}

/// The connection's task. Dropping it closes the connection, also if its runtime ends.
pub(super) struct Task<R, W> {
    shared: Arc<SharedWire<R, W>>,
    checks: Interval,
    commands: Vec<Command>,
}

/// What the connection's task does after a round.
enum AfterRound {
    Repeat,
    Yield,
    Sleep,
}

impl<R: AsyncRead + Unpin, W: AsyncWrite + Unpin> Task<R, W> {
    /// See [`Habits::quiet`].
    pub(super) fn new(wire: Wire<R, W>, quiet: Duration) -> (Self, Arc<SharedWire<R, W>>) {
        let shared = Arc::new(SharedWire {
            wire: Mutex::new(Some(wire)),
            task: AtomicWaker::new(),
            queued: AtomicUsize::new(0),
            unsent: AtomicUsize::new(0),
            busy_us: AtomicU64::new(0),
        });
        let mut checks = interval(quiet);
        checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        checks.reset();
        (Self { shared: Arc::clone(&shared), checks, commands: Vec::new() }, shared)
    }

    /// Runs until the wire has ended.
    pub(super) async fn run(mut self) {
        self.shared.with(Wire::decode);
        while poll_fn(|task| self.poll(task)).await.is_ok() {
            yield_now().await;
        }
    }

    /// Works until nothing moves. It is ready if the task must not sleep then.
    fn poll(&mut self, task: &mut Context<'_>) -> Poll<Result<(), WireEnded>> {
        self.shared.task.register(task.waker());
        loop {
            match self.round(task).ok_or(WireEnded)? {
                AfterRound::Repeat => {}
                AfterRound::Yield => return Poll::Ready(Ok(())),
                AfterRound::Sleep => return Poll::Pending,
            }
        }
    }

    fn round(&mut self, task: &mut Context<'_>) -> Option<AfterRound> {
        let Self { shared, checks, commands } = self;
        shared.with(|wire| {
            let now = Instant::now();
            shared.queued.fetch_sub(wire.take_commands(task, now, commands), Relaxed);
            let has_written = wire.write(task)?;
            shared.unsent.store(wire.unsent(), Relaxed);
            shared.busy_us.store(wire.busy().as_micros().try_into().unwrap_or(u64::MAX), Relaxed);
            if wire.is_finished() {
                Err(WireEnded)
            } else if has_written || wire.read(task, now, None)? {
                Ok(AfterRound::Repeat)
            } else if checks.poll_tick(task).is_ready() {
                wire.check_life(now).map(|()| AfterRound::Repeat)
            } else if wire.is_awake(now) {
                Ok(AfterRound::Yield)
            } else {
                Ok(AfterRound::Sleep)
            }
        })
    }
}

impl<R, W> Drop for Task<R, W> {
    fn drop(&mut self) {
        self.shared.wire.lock().unwrap_or_else(PoisonError::into_inner).take();
    }
}

/// Lets a pipeline's task write and read the socket, while the connection's task sleeps.
pub(super) struct Shortcut<R = ReceiveHalf, W = SendHalf> {
    shared: Arc<SharedWire<R, W>>,
    /// Whether the socket may wake the pipeline's task.
    reads: bool,
}

impl<R: AsyncRead + Unpin, W: AsyncWrite + Unpin> Shortcut<R, W> {
    pub(super) const fn new(shared: Arc<SharedWire<R, W>>) -> Self {
        Self { shared, reads: false }
    }

    pub(super) fn busy(&self) -> Duration {
        self.shared.busy()
    }

    /// Takes all appends or none, and returns whether it took them.
    pub(super) fn try_send(
        &mut self,
        task: &mut Context<'_>,
        now: Instant,
        appends: &mut Vec<(Attempt, Append)>,
        sink: &ReplySink,
    ) -> bool {
        let mut payloads = appends.iter().filter_map(|(_, append)| append.payload.as_ref());
        let is_little =
            appends.len() <= SHORTCUT_APPENDS_MAX && payloads.all(|it| it.len() < VECTORED_FROM);
        let send = |wire: &mut Wire<R, W>| {
            if self.shared.queued.load(Relaxed) > 0 || !wire.is_free_for(sink) {
                return Ok(false);
            }
            wire.append(now, std::mem::take(appends), sink.clone());
            wire.write(task)?;
            Ok(wire.unsent() == 0 && !wire.is_awake(now))
        };
        let is_done = is_little && self.shared.try_with(send) == Some(true);
        let has_taken = appends.is_empty();
        if is_done {
            self.reads = true;
        } else if has_taken || self.reads {
            self.hand_back();
        }
        has_taken
    }

    /// Delivers the answers that have arrived. Those for `sink` wake nobody.
    pub(super) fn receive(&mut self, task: &mut Context<'_>, now: Instant, sink: &ReplySink) {
        // The second read normally only registers the task. If it brings more, a long answer to
        // somebody else may be arriving.
        let has_more = |wire: &mut Wire<R, W>| {
            Ok(wire.read(task, now, Some(sink))? && wire.read(task, now, Some(sink))?)
        };
        if self.reads && self.shared.try_with(has_more) != Some(false) {
            self.hand_back();
        }
    }

    fn hand_back(&mut self) {
        self.reads = false;
        self.shared.task.wake();
    }
}

impl<R, W> Drop for Shortcut<R, W> {
    fn drop(&mut self) {
        self.shared.task.wake();
    }
}
