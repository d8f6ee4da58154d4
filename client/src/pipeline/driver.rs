//! The task that runs a pipeline. It tells the state what happens, and carries out what
//! the state decides.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use loglog_proto::Offset;
use loglog_proto::response::Appended;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::time::{Instant, Sleep, sleep_until};

use super::learn;
use super::options::PipelineOptions;
use super::silence::Silence;
use super::state::{AfterFailure, Effects, Learnt, LinkId, LinkLimits, State, Wish};
use crate::append_error::AppendError;
use crate::connection::{Connection, Replies, ReplySink};
use crate::error::Error;
use crate::hub::{Hub, Route};
use crate::patience::Clock;
use crate::upload::Feed;

/// Bounds the commands taken at once.
const COMMANDS: usize = 1024;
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
struct Token {
    completion: Completion,
    ordinal: u64,
}

pub(super) struct Driver {
    hub: Arc<Hub>,
    state: State<Token>,
    feed: Feed,
    budget: Arc<Semaphore>,
    commands: mpsc::UnboundedReceiver<Command>,
    replies_to: mpsc::UnboundedSender<Replies>,
    replies: mpsc::UnboundedReceiver<Replies>,
    link: Option<(LinkId, Connection)>,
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
        after_failure: AfterFailure,
        budget: Arc<Semaphore>,
        commands: mpsc::UnboundedReceiver<Command>,
    ) -> Self {
        let (replies_to, replies) = mpsc::unbounded_channel();
        Self {
            feed: hub.uploads().feed(options.bytes_max),
            hub,
            state: State::new(options, after_failure, rand::random()),
            budget,
            commands,
            replies_to,
            replies,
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
        }
    }

    /// Runs until the pipeline is dropped and every append has its outcome.
    pub(super) async fn run(mut self) {
        let (mut commands, mut replies) = (Vec::with_capacity(COMMANDS), Vec::new());
        let mut open = true;
        let timer = sleep_until(Instant::now() + FAR);
        tokio::pin!(timer);
        while open || !self.state.is_idle() {
            self.clock.sleep_until(timer.deadline());
            tokio::select! {
                biased;
                _ = self.replies.recv_many(&mut replies, COMMANDS) => self.take_replies(&mut replies),
                count = self.commands.recv_many(&mut commands, COMMANDS), if open => {
                    open = count > 0;
                    let now = self.clock.now();
                    commands.drain(..).for_each(|command| self.take_command(command, now));
                }
                () = closed(self.link.as_ref()) => self.lost(),
                opened = pending_or(&mut self.connecting) => self.opened(opened),
                (link, learnt) = pending_or(&mut self.learning) => {
                    self.learning = None;
                    self.state.learnt(self.clock.now(), link, learnt);
                }
                successor = pending_or(&mut self.asking) => self.asked(successor),
                () = &mut timer => timer.as_mut().reset(Instant::now() + FAR),
            }
            self.tell_busy();
            let now = self.clock.now();
            if self.clock.has_stopped() {
                self.state.resumed(now);
            }
            let effects = self.state.advance(now);
            self.carry_out(effects);
            let ask_at = self.listen();
            self.set(timer.as_mut(), ask_at);
        }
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
            Command::Heard(number) => {
                if self.flushes.failure.take_if(|failure| failure.0 == number).is_some() {
                    self.state.go_on();
                }
            }
        }
    }

    fn take_replies(&mut self, replies: &mut Vec<Replies>) {
        self.silence.end();
        let now = self.clock.now();
        for Replies { link, replies } in replies.drain(..) {
            let appended = replies.iter().filter_map(|(_, reply)| reply.as_ref().ok());
            if let Some(end) = appended.map(|appended| appended.end).max() {
                self.hub.heard_end(end);
            }
            self.state.expect_replies(replies.len());
            for (attempt, reply) in replies {
                self.state.reply(now, link, attempt, reply);
            }
        }
    }

    fn opened(&mut self, opened: Result<Connection, Error>) {
        self.connecting = None;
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
                self.link = Some((id, connection));
            }
            Err(Error::Ended) => self.state.abandon(self.clock.now()),
            Err(error) => self.state.connect_failed(self.clock.now(), &error.to_string()),
        }
    }

    fn lost(&mut self) {
        // Answers that arrived before the connection was lost still count.
        let mut replies = Vec::new();
        while let Ok(more) = self.replies.try_recv() {
            replies.push(more);
        }
        self.take_replies(&mut replies);
        self.tell_busy();
        if let Some((link, _)) = self.link.take() {
            self.state.disconnected(self.clock.now(), link);
        }
    }

    /// Tells the state for how long the connection was busy sending, also for other pipelines: in
    /// that time no append could be answered.
    fn tell_busy(&mut self) {
        let Some((_, connection)) = &self.link else { return };
        let busy = connection.busy();
        let more = busy.saturating_sub(std::mem::replace(&mut self.busy, busy));
        if !more.is_zero() {
            self.state.was_busy(self.clock.now(), more);
        }
    }

    fn carry_out(&mut self, effects: Effects<Token>) {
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
        if let Some((link, connection)) = self.link.as_ref() {
            if !sends.is_empty() {
                self.hub.refresh(connection);
                let uploads = self.feed.cut(&sends);
                connection.append(sends, ReplySink { link: *link, to: self.replies_to.clone() });
                self.feed.offer(uploads);
            }
            if learn {
                let last = self.state.last_written();
                let learning = learn::learn(*link, connection.clone(), self.hub.clone(), last);
                self.learning = Some(learning.boxed());
            }
        }
        if let Some(leader) = leave
            && let Some((_, connection)) = self.link.take()
        {
            self.left = Some((connection, leader));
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
        }
    }

    /// If the node has been silent for long, asks the others who leads. Returns when
    /// to check again.
    fn listen(&mut self) -> Option<Instant> {
        let Some((_, connection)) = self.link.as_ref().filter(|_| !self.state.is_idle()) else {
            self.silence.end();
            return None;
        };
        let now = Instant::now();
        if self.silence.ask_at(now) <= now {
            self.silence.asked(now);
            if self.asking.is_none() && self.hub.has_choice() {
                let (hub, silent) = (self.hub.clone(), connection.clone());
                self.asking = Some(async move { hub.successor(&silent).await }.boxed());
            }
        }
        Some(self.silence.ask_at(now))
    }

    /// Handles the answer. If this node has answered meanwhile, it will say itself
    /// whether it leads.
    fn asked(&mut self, successor: Option<Connection>) {
        self.asking = None;
        if let (Some(successor), Some((_, connection)), true) =
            (successor, &self.link, self.silence.lasts())
        {
            self.hub.leave(connection, None);
            self.hub.found_leader(&successor);
            self.lost();
        }
    }

    /// Sets the timer if it would fire too late. Firing too early costs less than setting
    /// it each time.
    fn set(&self, timer: std::pin::Pin<&mut Sleep>, ask_at: Option<Instant>) {
        let wake_at = self.state.wake_at().map(|wake_at| self.clock.when(wake_at));
        if let Some(wake_at) = wake_at.into_iter().chain(ask_at).min()
            && wake_at < timer.deadline()
        {
            timer.reset(wake_at);
        }
    }
}

impl Drop for Driver {
    /// Its runtime may have ended: whoever waits for space would wait for ever.
    fn drop(&mut self) {
        self.budget.close();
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

async fn closed(link: Option<&(LinkId, Connection)>) {
    match link {
        Some((_, connection)) => connection.closed().await,
        None => std::future::pending().await,
    }
}

async fn pending_or<T>(future: &mut Option<BoxFuture<'static, T>>) -> T {
    match future {
        Some(future) => future.await,
        None => std::future::pending().await,
    }
}
