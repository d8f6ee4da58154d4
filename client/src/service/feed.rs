//! Turns the log into the steps that keep one state up to date: restore, apply, snapshot.
//!
//! Its owner has the state, and carries out each step before it asks for the next. So no code of
//! the user runs below the feed, which Python needs.

use std::collections::VecDeque;
use std::fmt;
use std::future::poll_fn;
use std::io::{self, Read, Write};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use loglog_proto::response::Appended;
use loglog_proto::service::{FIRST_SEQUENCE, marked};
use loglog_proto::{Offset, TermTag, WriterId};
use tokio::sync::mpsc;
use tokio::time::{Instant, Sleep, sleep, sleep_until};

use super::error::ServiceError;
use super::format::{BatchId, FIRST_SNAPSHOT, Record};
use super::keeper::{self, Job, Loaded, Wisher};
use super::link::Shared;
use super::proposals::Caller;
use super::saved::SavedState;
use super::turns::Turns;
use crate::backoff;
use crate::checkpoint::{Named, Owners, PIECE};
use crate::client::Client;
use crate::error::Error;
use crate::pack::Events;
use crate::read::Entry;
use crate::state_machine::{ApplyError, Replica, ReplicaError, ReplicaOptions, StateMachine};

/// A step takes no further entry beyond so many entries or commands. Readers wait for no more.
const STEP_MAX: usize = 512;

/// What the owner of the state must do next.
#[derive(Debug)]
pub enum Step<O> {
    /// Replace the state by the snapshot that lies at this offset.
    Restore(Offset, SavedState),
    /// Apply these in order.
    Apply(Vec<Command<O>>),
    /// Give the state's bytes to [`Feed::save`].
    Snapshot,
}

/// A committed command.
pub struct Command<O> {
    /// The offset of its entry.
    pub at: Offset,
    /// Its number in that entry.
    pub number: u32,
    /// As they were proposed.
    pub bytes: Bytes,
    caller: Option<Caller<O>>,
}

impl<O> Command<O> {
    /// Gives the output to the proposer, if that waits at this replica.
    pub fn answer(&mut self, output: O) {
        if let Some(caller) = self.caller.take() {
            caller.answer(output);
        }
    }
}

impl<O> fmt::Debug for Command<O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Command({}:{})", self.at, self.number)
    }
}

/// What callers and tasks tell the feed.
pub(super) enum Notice {
    Committed { batch: u64, appended: Appended, payload: Bytes },
    Wish { only_if_overdue: bool, answer: Wisher },
    Saved,
}

/// The state of the [`Replica`] that reads the log and checks its history. The real one lies with
/// the feed's owner.
#[derive(Debug)]
struct Elsewhere;

impl StateMachine for Elsewhere {
    fn apply(&mut self, _: &Entry) -> Result<(), ApplyError> {
        Ok(())
    }

    fn snapshot(&self, _: &mut dyn Write) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn restore(&mut self, _: &mut dyn Read) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

/// The steps of one replica. Dropping it stops the replica.
pub struct Feed<O> {
    shared: Arc<Shared<O>>,
    notices: mpsc::UnboundedReceiver<Notice>,
    jobs: mpsc::UnboundedSender<Job>,
    /// `None` before the first snapshot is loaded, and after a trim has passed it.
    reader: Option<Replica<Client, Elsewhere>>,
    /// The steps so far have all commands before this offset.
    at: Offset,
    has_changed: bool,
    /// Own entries that were applied at their acknowledgement, and that the reader has yet to pass.
    unread: VecDeque<(Offset, TermTag)>,
    /// The ends and numbers of own batches that are committed, and lie beyond `at`.
    committed: VecDeque<(Offset, u64)>,
    /// The service had a hold before this offset. So it is another one if it is created later.
    existed_at: Option<Offset>,
    owners: Owners,
    turns: Turns,
    claim_timer: Option<Pin<Box<Sleep>>>,
    has_turn: bool,
    wishers: Vec<Wisher>,
    is_saving: bool,
}

impl<O> fmt::Debug for Feed<O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Feed").field("at", &self.at).finish_non_exhaustive()
    }
}

impl<O> Drop for Feed<O> {
    fn drop(&mut self) {
        self.stop(ServiceError::Closed);
    }
}

impl<O> Feed<O> {
    pub(super) fn new(
        shared: Arc<Shared<O>>,
        notices: mpsc::UnboundedReceiver<Notice>,
        jobs: mpsc::UnboundedSender<Job>,
    ) -> Self {
        Self {
            turns: Turns::new(shared.options.snapshot_every, 0),
            shared,
            notices,
            jobs,
            reader: None,
            at: Offset::ZERO,
            has_changed: false,
            unread: VecDeque::new(),
            committed: VecDeque::new(),
            existed_at: None,
            owners: Owners::since(Offset::ZERO),
            claim_timer: None,
            has_turn: false,
            wishers: Vec::new(),
            is_saving: false,
        }
    }

    /// Notes that the last step is done, and waits for the next. It must not be cancelled.
    ///
    /// # Errors
    /// Why the replica has stopped.
    pub async fn next(&mut self) -> Result<Step<O>, ServiceError> {
        let shared = Arc::clone(&self.shared);
        let step = shared.log.hub().runtime().within(shared.unless_stopped(self.step())).await;
        step.inspect_err(|why| shared.stop(why.clone()))
    }

    /// Ends a [`Step::Snapshot`]. The bytes go into the log in the background.
    pub fn save(&mut self, state: Result<SavedState, String>) {
        let (owners, wishers) = (self.owners.clone(), std::mem::take(&mut self.wishers));
        (self.has_turn, self.is_saving) = (false, true);
        drop(self.jobs.send(Job::Save { at: self.at, state, owners, wishers }));
    }

    /// Stops the replica. If a step fails, call this before the step is dropped, and before anybody
    /// can read the state.
    pub fn stop(&self, why: ServiceError) {
        self.shared.stop(why);
    }

    async fn step(&mut self) -> Result<Step<O>, ServiceError> {
        loop {
            self.publish();
            if self.reader.is_none() {
                match self.start_reading().await? {
                    Some(restore) => return Ok(restore),
                    None => continue,
                }
            }
            if !self.is_saving && (self.has_turn || !self.wishers.is_empty()) {
                return Ok(Step::Snapshot);
            }
            let mut commands = Vec::new();
            let polled = poll_fn(|context| self.poll_round(context, &mut commands)).await;
            // The callers of `commands` must find the reason when these are dropped.
            polled.inspect_err(|why| self.stop(why.clone()))?;
            if !commands.is_empty() {
                self.has_changed = true;
                return Ok(Step::Apply(commands));
            }
        }
    }

    fn publish(&mut self) {
        let (shared, at) = (&self.shared, self.at);
        shared.applied.send_if_modified(|applied| std::mem::replace(applied, at) != at);
        if std::mem::take(&mut self.has_changed) {
            shared.version.send_modify(|version| *version += 1);
        }
        // A batch that still has callers now was skipped by a snapshot.
        while let Some((_, batch)) = self.committed.pop_front_if(|(end, _)| *end <= at) {
            drop(shared.proposals.take_committed(batch));
        }
    }

    /// Begins at the newest snapshot, unless the state is at least as new. Only the first start
    /// gives up during an outage, since somebody waits for that.
    async fn start_reading(&mut self) -> Result<Option<Step<O>>, ServiceError> {
        let mut failures = 0;
        loop {
            match self.try_start().await {
                // Another replica has written a newer snapshot meanwhile.
                Err(ServiceError::Log(Error::Trimmed { .. })) => {}
                Err(error) if error.is_retryable() && self.at > Offset::ZERO => {}
                started => return started,
            }
            let pause = backoff::wait(failures, &mut rand::rng());
            failures += 1;
            sleep(pause).await;
        }
    }

    async fn try_start(&mut self) -> Result<Option<Step<O>>, ServiceError> {
        let Shared { log, hold, options, .. } = &*self.shared;
        let found = keeper::find(log, hold).await?;
        let is_newer = found.at > self.at;
        let loaded = if is_newer { Some(keeper::load(log, hold, found).await?) } else { None };
        let at = self.at.max(found.at);
        let reader = Replica::restore(log.clone(), Elsewhere, ReplicaOptions::default().at(at));
        self.reader = Some(reader.await.map_err(|error| log_error(error, at))?);
        (self.at, self.owners) = (at, Owners::since(at));
        self.unread.clear();
        let Some(Loaded { state, is_first }) = loaded else { return Ok(None) };
        self.turns = Turns::new(options.snapshot_every, state.unread() as u64);
        (self.existed_at, self.has_changed) = ((!is_first).then_some(at), true);
        Ok(Some(Step::Restore(found.first, state)))
    }

    /// Takes what has arrived. It is ready if anything has changed.
    fn poll_round(
        &mut self,
        context: &mut Context<'_>,
        commands: &mut Vec<Command<O>>,
    ) -> Poll<Result<(), ServiceError>> {
        let (before, mut is_ready) = (self.at, false);
        while let Poll::Ready(Some(notice)) = self.notices.poll_recv(context) {
            is_ready = true;
            self.take_notice(notice, commands)?;
        }
        for _ in 0..STEP_MAX {
            let Some(reader) = self.reader.as_mut().filter(|_| commands.len() < STEP_MAX) else {
                break;
            };
            // `next` may be cancelled, and continues where it was.
            let Poll::Ready(read) = pin!(reader.next()).poll(context) else {
                self.at = self.at.max(reader.read_to());
                break;
            };
            is_ready = true;
            match read.map_err(|error| log_error(error, self.at)) {
                Ok(entry) => self.take_entry(&entry, commands)?,
                Err(Error::Trimmed { .. }) => self.reader = None,
                Err(error) => return Poll::Ready(Err(error.into())),
            }
        }
        self.poll_claim(context);
        if is_ready || self.at > before { Poll::Ready(Ok(())) } else { Poll::Pending }
    }

    fn take_notice(
        &mut self,
        notice: Notice,
        commands: &mut Vec<Command<O>>,
    ) -> Result<(), ServiceError> {
        match notice {
            // Nothing lies before this entry, so its callers need not wait until it is read back.
            Notice::Committed { appended: Appended { offset, end, term }, payload, .. }
                if offset == self.at =>
            {
                let (writer, sequence) = (marked(WriterId::NONE), FIRST_SEQUENCE);
                let entry = Entry { offset, end, term, writer, sequence, time: None, payload };
                if let Some(Record::Commands(id, events)) = Record::of(&entry, &self.shared.hold)? {
                    self.take_commands(offset, id, events, commands);
                }
                self.unread.push_back((offset, term));
                self.at = end;
            }
            Notice::Committed { batch, appended, .. } => {
                self.committed.push_back((appended.end, batch));
            }
            Notice::Wish { only_if_overdue: true, answer } if !self.turns.is_overdue() => {
                drop(answer.send(Ok(self.at)));
            }
            Notice::Wish { answer, .. } => self.wishers.push(answer),
            Notice::Saved => self.is_saving = false,
        }
        Ok(())
    }

    fn take_entry(
        &mut self,
        entry: &Entry,
        commands: &mut Vec<Command<O>>,
    ) -> Result<(), ServiceError> {
        self.owners.note(entry, &self.shared.hold);
        if Named::of(entry).is_none_or(|it| it.kind != PIECE) {
            self.turns.note_entry(entry.end - entry.offset);
        }
        if let Some(applied) = self.unread.pop_front() {
            let is_same = applied == (entry.offset, entry.term);
            return is_same.then_some(()).ok_or(Error::OtherHistory { offset: self.at }.into());
        }
        match Record::of(entry, &self.shared.hold)? {
            Some(Record::Commands(id, events)) => {
                self.take_commands(entry.offset, id, events, commands);
            }
            Some(Record::Claim { replica, after }) => {
                let counts = self.turns.note_claim(entry.offset, after);
                self.has_turn |= counts && replica == self.shared.replica;
            }
            Some(Record::Piece(piece)) => {
                let creates = piece.position == 0 && piece.data.starts_with(&FIRST_SNAPSHOT);
                if creates && self.existed_at.is_some_and(|at| at < piece.of.at) {
                    return Err(ServiceError::Deleted);
                }
                self.turns.note_piece(entry.offset, &piece);
                if piece.is_last {
                    self.shared.end_trouble_before(piece.of.at);
                }
            }
            None => {}
        }
        self.at = entry.end;
        Ok(())
    }

    fn take_commands(&mut self, at: Offset, id: BatchId, events: Events, to: &mut Vec<Command<O>>) {
        self.existed_at.get_or_insert(at);
        let is_own = id.replica == self.shared.replica;
        let callers = is_own.then(|| self.shared.proposals.take_committed(id.number));
        let mut callers = callers.into_iter().flatten();
        to.extend(events.map(|(position, bytes)| Command {
            at,
            number: position.number,
            bytes,
            caller: callers.next(),
        }));
    }

    fn poll_claim(&mut self, context: &mut Context<'_>) {
        while let Some(due) = self.turns.claim_at().filter(|_| !self.is_saving && !self.has_turn) {
            if due > Instant::now() {
                let timer = self.claim_timer.get_or_insert_with(|| Box::pin(sleep_until(due)));
                timer.as_mut().reset(due);
                if timer.as_mut().poll(context).is_pending() {
                    return;
                }
            }
            drop(self.jobs.send(Job::Claim { after: self.turns.claim() }));
        }
    }
}

/// A replica without a file, whose `apply` never fails, has only the log's errors.
fn log_error(error: ReplicaError, offset: Offset) -> Error {
    match error {
        ReplicaError::Log(error) => error,
        ReplicaError::Trimmed { at, start } => Error::Trimmed { offset: at, start },
        _ => Error::OtherHistory { offset },
    }
}
