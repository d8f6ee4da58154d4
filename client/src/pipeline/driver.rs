//! The task that runs a pipeline. It tells the state what happens, and carries out what
//! the state decides.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use loglog_proto::Offset;
use loglog_proto::response::Appended;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::{Instant, Sleep, sleep_until};

use super::inbox::{Inbox, Mail};
use super::learn;
use super::options::PipelineOptions;
use super::silence::Silence;
use super::state::{Effects, Learnt, LinkId, LinkLimits, State, Wish};
use crate::append_error::AppendError;
use crate::connection::{Appender, Connection, Reply, ReplySink};
use crate::error::Error;
use crate::hub::{Hub, Route};
use crate::patience::Clock;
use crate::upload::Feed;

/// Bounds the memory for commands that is kept after a burst: a full window of appends.
const COMMANDS_KEPT: usize = loglog_proto::limits::WRITER_SEQUENCES_MAX;
/// The wait of a timer that is not needed.
const FAR: Duration = Duration::from_secs(3600);

#[derive(Debug)]
pub(super) enum Command {
    Append {
        completion: Completion,
        payload: Bytes,
        crc: u32,
        expect_end: Option<Offset>,
        /// `None`: about now. To read the clock for each append would take longer than the rest
        /// of the call.
        called: Option<Instant>,
    },
    Flush(oneshot::Sender<Option<Failure>>),
    /// A caller of `flush` has heard of the failure with this number.
    Heard(u64),
    /// The pipeline was dropped.
    Finish,
}

/// The error of an append, and how many appends came before it.
pub(super) type Failure = (u64, AppendError);

/// Where the outcome of an append goes, and what it returns to the budget.
#[derive(Debug)]
pub(super) struct Completion {
    pub(super) to: oneshot::Sender<Result<Appended, AppendError>>,
    pub(super) cost: u32,
}

/// A completion, and how many appends came before it.
#[derive(Debug)]
pub(super) struct Token {
    completion: Completion,
    ordinal: u64,
}

pub(super) struct Driver {
    hub: Arc<Hub>,
    state: State<Token>,
    feed: Feed,
    budget: Arc<Semaphore>,
    inbox: Arc<Inbox>,
    /// Makes the next turn poll the rare events. A new one is not polled before this is woken.
    events: Waker,
    is_finishing: bool,
    link: Option<OpenLink>,
    links: u64,
    /// The part of [`Connection::busy`] that the state knows of.
    busy: Duration,
    /// A connection that was given up, and the leader's address if it is known.
    left: Option<(Connection, Option<String>)>,
    connecting: Option<BoxFuture<'static, Result<Connection, Error>>>,
    learning: Option<BoxFuture<'static, (LinkId, Option<Learnt>)>>,
    silence: Silence,
    /// A search for another leader among the other nodes.
    asking: Option<BoxFuture<'static, Option<Connection>>>,
    flushes: Flushes,
    clock: Clock,
    refresh_at: Instant,
}

/// The connection that takes the appends.
struct OpenLink {
    id: LinkId,
    appender: Appender,
    closed: BoxFuture<'static, ()>,
}

/// Callers of `flush`.
#[derive(Default)]
struct Flushes {
    /// Number of appends so far.
    taken: u64,
    /// Each with the number of appends that must have their outcome first.
    waiting: VecDeque<(u64, oneshot::Sender<Option<Failure>>)>,
    /// The first that no caller has heard of.
    failure: Option<Failure>,
}

impl Driver {
    pub(super) fn new(
        hub: Arc<Hub>,
        options: PipelineOptions,
        state: State<Token>,
        budget: Arc<Semaphore>,
        inbox: Arc<Inbox>,
    ) -> Self {
        Self {
            feed: hub.uploads().feed(options.bytes_max),
            hub,
            state,
            budget,
            events: Arc::clone(&inbox).into(),
            inbox,
            is_finishing: false,
            link: None,
            links: 0,
            busy: Duration::ZERO,
            left: None,
            connecting: None,
            learning: None,
            silence: Silence::default(),
            asking: None,
            flushes: Flushes::default(),
            clock: Clock::start(),
            refresh_at: Instant::now(),
        }
    }

    /// Runs until the pipeline is dropped and every append has its outcome.
    pub(super) async fn run(mut self) {
        let mut timer = pin!(sleep_until(Instant::now() + FAR));
        let mut mail = Mail::default();
        self.events.wake_by_ref();
        poll_fn(|task| {
            self.turn(task, &mut mail, timer.as_mut());
            if self.is_finishing && self.state.is_idle() { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }

    /// Handles what has happened. Whatever happens meanwhile wakes the task again.
    fn turn(&mut self, task: &mut Context<'_>, mail: &mut Mail, mut timer: Pin<&mut Sleep>) {
        self.clock.sleep_until(timer.deadline());
        let now = self.clock.now();
        if let Some(link) = &mut self.link {
            link.appender.receive(task, self.clock.last_read());
        }
        self.inbox.take(mail, task.waker());
        if !mail.replies.is_empty() {
            self.take_replies(std::mem::take(&mut mail.replies), now);
            if mail.has_event {
                // If the connection has closed, a refusal may have named the leader first.
                self.advance(task, now);
            }
        }
        if !mail.commands.is_empty() {
            mail.commands.drain(..).for_each(|command| self.take_command(command, now));
            mail.commands.shrink_to(COMMANDS_KEPT);
        }
        if std::mem::take(&mut mail.has_event) {
            self.take_event(timer.as_mut(), now);
        }
        self.advance(task, now);
        let ask_at = self.listen();
        self.set(timer, ask_at);
    }

    fn advance(&mut self, task: &mut Context<'_>, now: Duration) {
        self.tell_busy(now);
        if self.clock.has_stopped() {
            self.state.resumed(now);
        }
        let effects = self.state.advance(now);
        self.carry_out(task, effects);
    }

    /// Handles one rare event, if any is ready. The next turn then looks for another.
    #[cold]
    fn take_event(&mut self, mut timer: Pin<&mut Sleep>, now: Duration) {
        let events = &mut Context::from_waker(&self.events);
        if self.link.as_mut().is_some_and(|link| link.closed.poll_unpin(events).is_ready()) {
            self.lost(now);
        } else if let Some(opened) = take_ready(&mut self.connecting, events) {
            self.opened(opened, now);
        } else if let Some((link, learnt)) = take_ready(&mut self.learning, events) {
            self.state.learnt(now, link, learnt);
        } else if let Some(successor) = take_ready(&mut self.asking, events) {
            self.asked(successor, now);
        } else if timer.as_mut().poll(events).is_ready() {
            timer.reset(self.clock.last_read() + FAR);
        } else {
            return;
        }
        self.events.wake_by_ref();
    }

    fn take_command(&mut self, command: Command, now: Duration) {
        match command {
            Command::Append { completion, payload, crc, expect_end, called } => {
                let token = Token { completion, ordinal: self.flushes.taken };
                self.flushes.taken += 1;
                let called = called.map_or(now, |called| self.clock.at(called));
                self.state.heard_end(self.hub.end());
                self.state.append(Wish { token, payload, crc, expect_end, called });
            }
            Command::Flush(to) => self.flushes.waiting.push_back((self.flushes.taken, to)),
            Command::Finish => self.is_finishing = true,
            Command::Heard(number) => {
                if self.flushes.failure.take_if(|failure| failure.0 == number).is_some() {
                    self.state.go_on();
                }
            }
        }
    }

    fn take_replies(&mut self, replies: Vec<Reply>, now: Duration) {
        self.silence.end();
        let appended = replies.iter().filter_map(|(.., reply)| reply.as_ref().ok());
        if let Some(end) = appended.map(|appended| appended.end).max() {
            self.hub.heard_end(end);
        }
        self.state.expect_replies(replies.len());
        for (link, attempt, reply) in replies {
            self.state.reply(now, link, attempt, reply);
        }
    }

    fn opened(&mut self, opened: Result<Connection, Error>, now: Duration) {
        match opened {
            Ok(connection) => {
                self.links += 1;
                let id = LinkId(self.links);
                let limits = &connection.welcome().limits;
                let at_most = |limit: u64| usize::try_from(limit).unwrap_or(usize::MAX);
                let limits = LinkLimits {
                    appends_max: at_most(limits.writer_appends_max),
                    bytes_max: at_most(limits.connection_bytes_max),
                    writer_prefix: connection.welcome().writer_prefix,
                };
                self.state.connected(id, limits, self.hub.end());
                self.hub.uploads().append_through(connection.welcome().node);
                self.silence.end();
                self.busy = connection.busy();
                let sink = ReplySink { link: id, to: Arc::clone(&self.inbox) };
                let appender = Appender::new(connection.clone(), sink);
                let closed = async move { connection.closed().await }.boxed();
                self.link = Some(OpenLink { id, appender, closed });
            }
            Err(Error::Ended) => self.state.abandon(now),
            Err(error) => self.state.connect_failed(now, &error.to_string()),
        }
    }

    fn lost(&mut self, now: Duration) {
        // Answers that arrived before the connection was lost still count.
        self.take_replies(self.inbox.take_replies(), now);
        self.tell_busy(now);
        if let Some(link) = self.link.take() {
            self.state.disconnected(now, link.id);
        }
    }

    /// Tells the state for how long the connection was busy sending, also for other pipelines: in
    /// that time no append could be answered.
    fn tell_busy(&mut self, now: Duration) {
        let Some(link) = &self.link else { return };
        let busy = link.appender.busy();
        let more = busy.saturating_sub(std::mem::replace(&mut self.busy, busy));
        if !more.is_zero() {
            self.state.was_busy(now, more);
        }
    }

    fn carry_out(&mut self, task: &mut Context<'_>, effects: Effects<Token>) {
        let Effects { done, sends, connect, learn, leave } = effects;
        let mut room = 0;
        for (Token { completion, ordinal }, outcome) in done {
            room += completion.cost as usize;
            if let (Err(error), None) = (&outcome, &self.flushes.failure) {
                self.flushes.failure = Some((ordinal, error.clone()));
            }
            // The caller may have dropped the ticket.
            let _ = completion.to.send(outcome);
        }
        self.budget.add_permits(room);
        let (generation, oldest) = self.state.oldest();
        self.feed.settle(generation, oldest);
        self.flushes.wake(self.state.front().map(|token| token.ordinal));
        if let Some(OpenLink { id, appender, .. }) = &mut self.link {
            if !sends.is_empty() {
                let now = self.clock.last_read();
                if self.refresh_at <= now {
                    self.hub.refresh(appender.connection());
                    self.refresh_at = self.hub.next_refresh();
                }
                let uploads = self.feed.cut(&sends);
                appender.send(task, now, sends);
                self.feed.offer(uploads);
            }
            if learn {
                let (connection, last) = (appender.connection().clone(), self.state.last_written());
                self.learning = Some(learn::learn(*id, connection, self.hub.clone(), last).boxed());
                self.events.wake_by_ref();
            }
        }
        if let Some(leader) = leave
            && let Some(link) = self.link.take()
        {
            self.left = Some((link.appender.connection().clone(), leader));
        }
        if connect {
            let (hub, left) = (self.hub.clone(), self.left.take());
            let connect = async move {
                if let Some((connection, leader)) = left {
                    hub.leave(&connection, leader.as_deref());
                }
                hub.connection(Route::Leader).await
            };
            self.connecting = Some(connect.boxed());
            self.events.wake_by_ref();
        }
    }

    /// If the node has been silent for long, asks the others who leads. Returns when
    /// to check again.
    fn listen(&mut self) -> Option<Instant> {
        let Some(link) = self.link.as_ref().filter(|_| !self.state.is_idle()) else {
            self.silence.end();
            return None;
        };
        let now = self.clock.last_read();
        let ask_at = self.silence.ask_at(now);
        if now < ask_at {
            return Some(ask_at);
        }
        self.silence.asked(now);
        if self.asking.is_none() && self.hub.has_choice() {
            let (hub, silent) = (self.hub.clone(), link.appender.connection().clone());
            self.asking = Some(async move { hub.successor(&silent).await }.boxed());
            self.events.wake_by_ref();
        }
        Some(self.silence.ask_at(now))
    }

    /// Handles the answer. If this node has answered meanwhile, it will say itself
    /// whether it leads.
    fn asked(&mut self, successor: Option<Connection>, now: Duration) {
        if let (Some(successor), Some(link), true) = (successor, &self.link, self.silence.lasts()) {
            self.hub.leave(link.appender.connection(), None);
            self.hub.found_leader(&successor);
            self.lost(now);
        }
    }

    /// Sets the timer if it would fire too late. Firing too early costs less than setting
    /// it each time.
    fn set(&self, timer: Pin<&mut Sleep>, ask_at: Option<Instant>) {
        let wake_at = self.state.wake_at().map(|wake_at| self.clock.when(wake_at));
        if let Some(wake_at) = wake_at.into_iter().chain(ask_at).min()
            && wake_at < timer.deadline()
        {
            timer.reset(wake_at);
            // Tokio does not promise that a timer keeps its waker.
            self.events.wake_by_ref();
        }
    }
}

impl Drop for Driver {
    /// Its runtime may have ended: whoever waits for space would wait for ever.
    fn drop(&mut self) {
        self.budget.close();
        self.inbox.close();
    }
}

impl Flushes {
    /// `oldest` is the oldest append without an outcome.
    fn wake(&mut self, oldest: Option<u64>) {
        let done = oldest.unwrap_or(self.taken);
        while let Some((_, to)) = self.waiting.pop_front_if(|(until, _)| *until <= done) {
            // Kept until the caller has heard of it, who may have given up waiting.
            let _ = to.send(self.failure.clone());
        }
    }
}

/// Polls a future, if there is one, and removes it once it is ready.
fn take_ready<T>(future: &mut Option<BoxFuture<'static, T>>, task: &mut Context<'_>) -> Option<T> {
    let Poll::Ready(output) = future.as_mut()?.poll_unpin(task) else { return None };
    *future = None;
    Some(output)
}
