//! Appends commands, applies the log, and saves the result.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::{Duration, UNIX_EPOCH};

use bytes::Bytes;
use futures_util::FutureExt as _;
use loglog_client::{AppendError, Client, Offset, Pipeline, PipelineOptions, Ticket, Trouble};
use loglog_gateway::blocks::{Cache, Recent, Row};
use loglog_gateway::cleaner::{Cleaner, KAFKA, Purpose};
use loglog_gateway::{Feed, LastEntry, Outcomes, Progress, StoreError, WaitLists, contained};
use loglog_platform::machine;
use loglog_proto::marks::millis;
use parking_lot::{Mutex, MutexGuard};
use redb::Durability;
use slog::Logger;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tokio::time::{Instant, timeout, timeout_at};

use crate::cleaning::is_sound;
use crate::command::{Command, Tenure, TimeMark};
use crate::error::{Code, GatewayError, Refusal, Verdict};
use crate::options::Options;
use crate::presence::Presence;
use crate::replays::Replays;
use crate::replica::{Content, Replica};
use crate::rounds::Round;
use crate::slices::Pace;
use crate::state::Outcome;
use crate::state::topics::PartitionId;
use crate::store::{Store, StoreResult, View};
use crate::timers::Timers;
use crate::upgrade;

/// How long a request waits for the log, unless it is a Produce. It is enough for an election.
pub(crate) const LOG_WAIT: Duration = Duration::from_secs(10);
/// How long the pipeline tries a command while the log stands still. Clients wait as long by
/// default, and after that nobody wants the command any more.
const APPEND_WAIT: Duration = Duration::from_secs(30);
/// The bytes of commands that the log has not answered. A larger one waits until it is alone.
const SPACE_BYTES: u32 = 32 << 20;
/// What a command takes of that beside its bytes.
const COMMAND_COST: usize = 256;
/// A gateway that was killed applies the entries of this time again.
const SYNC_INTERVAL: Duration = Duration::from_secs(1);
/// The same from version 2 on. Most loose rows lie in blocks by then, and never reach the store.
const SYNC_INTERVAL_WITH_BLOCKS: Duration = Duration::from_secs(30);
/// So many unsaved rows, by their memory, are saved at once.
const UNSAVED_BYTES: usize = 2 << 20;
/// With so many, apply waits for the store.
const UNSAVED_BYTES_MAX: usize = 16 << 20;
/// So many changed rows of the state are saved at once, since a save has them all in memory.
const UNSAVED_ROWS: usize = 50_000;
/// A save encodes rows under the lock, and asks after so many whether its turn is over.
const SLICE_ROWS: usize = 50;
/// After so many slices it takes the rest at once, so that it ends however fast rows change.
const SLICES_MAX: usize = 100_000;

pub(crate) struct Gateway {
    pub(crate) log: Client,
    pub(crate) logger: Logger,
    pub(crate) store: Store,
    pub(crate) progress: Arc<Progress>,
    pub(crate) cleaner: Cleaner,
    pub(crate) blocks: Cache<Arc<[Row]>>,
    pub(crate) replays: Replays,
    pub(crate) recent: Recent,
    /// One for each thread with sockets.
    pub(crate) rounds: Box<[Round]>,
    pub(crate) presence: Presence,
    pub(crate) timers: Timers,
    /// By [`crate::replica::Watched`].
    pub(crate) watchers: WaitLists,
    /// What kept topics take in this store. It depends on compaction, so apply cannot limit it.
    pub(crate) kept_bytes: AtomicU64,
    /// Why checkpoints of version 1 or the switch need attention, if they do.
    pub(crate) trouble: Mutex<Option<String>>,
    /// The nodes take its appends also when their disks are full.
    urgent: Client,
    replica: Mutex<Replica>,
    /// No entry is applied while a test has locked it.
    #[cfg(test)]
    applying: tokio::sync::Mutex<()>,
    /// Locked during a save. False after one has failed, since a later one would lack its changes.
    can_save: Mutex<bool>,
    save_is_due: Notify,
    /// It has no limit of its own, so that an append never waits: `space` is taken before.
    pipeline: Pipeline,
    space: Arc<Semaphore>,
    in_flight: mpsc::UnboundedSender<InFlight>,
    outcomes: Outcomes<u64, Verdict<Outcome>>,
    /// The requests of this gateway's `Mark` commands, and who waits for their snapshots.
    marks: Mutex<Vec<(u64, oneshot::Sender<Snapshot>)>>,
    failures: mpsc::Sender<StoreError>,
}

/// What [`Gateway::run`] takes its work from.
pub(crate) struct Inboxes {
    /// [`SPACE_BYTES`] limits it.
    in_flight: mpsc::UnboundedReceiver<InFlight>,
    failures: mpsc::Receiver<StoreError>,
}

struct InFlight {
    request: u64,
    payload: Bytes,
    ticket: Ticket,
    _space: Space,
}

/// The right to append so many bytes without waiting.
pub(crate) type Space = OwnedSemaphorePermit;

/// A command that has its place in the order of this gateway's commands.
pub(crate) struct Submitted(oneshot::Receiver<Verdict<Outcome>>);

/// A view of the store, and the state that belongs to it.
pub(crate) struct Snapshot {
    pub(crate) view: View,
    /// The offset of the last entry that it has.
    pub(crate) at: u64,
    /// No command that it lacks lies before this offset.
    pub(crate) end: Offset,
    /// In version 1: the partitions of kept topics, and their starts.
    pub(crate) kept: Vec<(PartitionId, i64)>,
}

pub(crate) fn timed_out() -> Refusal {
    let why = "the log does not answer in time: see `loglog status`. A change may still be made";
    Refusal::new(Code::RequestTimedOut, why)
}

impl Submitted {
    pub(crate) async fn outcome(self) -> Verdict<Outcome> {
        self.0.await.map_err(|_| timed_out())?
    }
}

impl Gateway {
    pub(crate) fn new(
        log: Client,
        logger: Logger,
        presence: Presence,
        (store, replica): (Store, Replica),
        options: &Options,
        threads: usize,
    ) -> (Arc<Self>, Inboxes) {
        let (in_flight, failures) = (mpsc::unbounded_channel(), mpsc::channel(1));
        let progress = Progress::new(log.clone(), replica.end());
        let unlimited = PipelineOptions::default().bytes_max(usize::MAX);
        let gateway = Self {
            cleaner: Cleaner::new(
                KAFKA,
                log.clone(),
                Arc::clone(&progress),
                is_sound,
                options.cleaner_unit,
            ),
            progress,
            blocks: Cache::default(),
            replays: Cache::default(),
            recent: Recent::default(),
            rounds: std::iter::repeat_with(Round::default).take(threads).collect(),
            urgent: log.as_urgent_service(),
            pipeline: log.pipeline(unlimited.timeout(Some(APPEND_WAIT))),
            space: Arc::new(Semaphore::new(SPACE_BYTES as usize)),
            log,
            logger,
            store,
            presence,
            timers: Timers::new(options.group_delay),
            watchers: WaitLists::default(),
            kept_bytes: AtomicU64::new(0),
            trouble: Mutex::default(),
            replica: Mutex::new(replica),
            #[cfg(test)]
            applying: tokio::sync::Mutex::default(),
            can_save: Mutex::new(true),
            save_is_due: Notify::new(),
            in_flight: in_flight.0,
            outcomes: Outcomes::default(),
            marks: Mutex::default(),
            failures: failures.0,
        };
        (Arc::new(gateway), Inboxes { in_flight: in_flight.1, failures: failures.1 })
    }

    /// Applies and saves until that fails.
    pub(crate) async fn run(self: Arc<Self>, mut inboxes: Inboxes) -> GatewayError {
        tokio::select! {
            biased;
            Some(error) = inboxes.failures.recv() => error.into(),
            Err(error) = self.settle(inboxes.in_flight) => error,
            Err(error) = self.follow() => error,
            never = self.keep_saving() => match never {},
        }
    }

    pub(crate) fn replica(&self) -> MutexGuard<'_, Replica> {
        self.replica.lock()
    }

    /// Whether clients' data is refused for lack of space.
    pub(crate) fn is_full(&self) -> bool {
        !self.cleaner.may_write(Purpose::Data)
    }

    /// Whether the command must pass although the nodes may take no other. It names the state that
    /// it changes, so it needs no tenure.
    pub(crate) fn is_urgent(&self, command: &Command) -> bool {
        use Command::{DeleteRecords, DeleteTopic, SetConfig};
        matches!(command, DeleteTopic { .. } | DeleteRecords { .. } | SetConfig { .. })
            && self.is_full()
    }

    /// As [`Presence::admit`], unless the command is urgent.
    pub(crate) fn admit(&self, command: &Command) -> Verdict<Option<Tenure>> {
        if self.is_urgent(command) { Ok(None) } else { self.presence.admit() }
    }

    /// Why an operator must look at the checkpoints or the nodes' disks.
    pub(crate) fn troubles(&self) -> Vec<Trouble> {
        let own = self.trouble.lock().clone();
        let own = own.map(|why| Trouble::warning("checkpoint_failing", "topics", why, ""));
        own.into_iter().chain(self.cleaner.troubles()).collect()
    }

    /// Waits until this gateway has all that any gateway has acknowledged before this call.
    pub(crate) async fn catch_up(&self) -> Verdict {
        timeout(LOG_WAIT, self.progress.catch_up())
            .await
            .ok()
            .and_then(Result::ok)
            .ok_or_else(timed_out)
    }

    /// Never says no from an old state: after a refusal it catches up, and looks again.
    pub(crate) async fn look<T>(&self, look: impl Fn(&Replica) -> Verdict<T>) -> Verdict<T> {
        if let Ok(found) = look(&self.replica()) {
            return Ok(found);
        }
        self.catch_up().await?;
        look(&self.replica())
    }

    fn encode(
        &self,
        tenure: Option<Tenure>,
        request: u64,
        command: &Command,
        data: &[Bytes],
    ) -> Bytes {
        let version = self.replica().state.version();
        command.encode_within(version, tenure, request, data)
    }

    /// Waits until the pipeline has space for a command of so many bytes.
    pub(crate) async fn take_space(&self, bytes: usize, until: Instant) -> Verdict<Space> {
        let cost = u32::try_from(bytes + COMMAND_COST).unwrap_or(u32::MAX).min(SPACE_BYTES);
        if let Ok(space) = Arc::clone(&self.space).try_acquire_many_owned(cost) {
            return Ok(space);
        }
        let waiting = timeout_at(until, Arc::clone(&self.space).acquire_many_owned(cost));
        Box::pin(waiting).await.ok().and_then(Result::ok).ok_or_else(timed_out)
    }

    fn append_encoded(&self, _space: Space, request: u64, payload: Bytes) -> Verdict<Submitted> {
        let outcome = self.outcomes.expect_detached(request);
        let ticket = self.pipeline.append(payload.clone()).now_or_never();
        let sent = match ticket.expect("the pipeline has no limit") {
            Ok(ticket) => self
                .in_flight
                .send(InFlight { request, payload, ticket, _space })
                .map_err(|_| timed_out()),
            Err(error @ AppendError::TooLarge { .. }) => {
                Err(Refusal::new(Code::MessageTooLarge, error))
            }
            Err(_) => Err(timed_out()),
        };
        sent.inspect_err(|refusal| self.outcomes.deliver(request, Err(refusal.clone())))?;
        Ok(Submitted(outcome))
    }

    /// Appends a command for which `space` was taken.
    pub(crate) fn append(
        &self,
        space: Space,
        tenure: Option<Tenure>,
        command: &Command,
        data: &[Bytes],
    ) -> Verdict<Submitted> {
        let request = rand::random();
        self.append_encoded(space, request, self.encode(tenure, request, command, data))
    }

    /// Appends a command, and waits until it is applied.
    pub(crate) async fn submit(&self, command: Command) -> Verdict<Outcome> {
        self.submit_within(self.admit(&command)?, command).await
    }

    /// The same for a command that was admitted in this `tenure`.
    pub(crate) async fn submit_within(
        &self,
        tenure: Option<Tenure>,
        command: Command,
    ) -> Verdict<Outcome> {
        upgrade::check_understood(&command, self.replica().state.version())?;
        if self.is_urgent(&command) {
            let submitting = timeout(LOG_WAIT, self.submit_by(&self.urgent, command, &[]));
            let submitted = Box::pin(submitting).await.map_err(|_| timed_out())?;
            return submitted.map_err(|error| Refusal::new(Code::RequestTimedOut, error))?;
        }
        let request = rand::random();
        let payload = self.encode(tenure, request, &command, &[]);
        let until = Instant::now() + LOG_WAIT;
        let space = self.take_space(payload.len(), until).await?;
        let submitted = self.append_encoded(space, request, payload)?;
        timeout_at(until, submitted.outcome()).await.map_err(|_| timed_out())?
    }

    /// The same for a command that must not wait behind those of clients.
    pub(crate) async fn submit_apart(
        &self,
        command: Command,
        data: &[Bytes],
    ) -> Result<Verdict<Outcome>, AppendError> {
        // A gateway must be able to start on full disks, or nobody could delete anything.
        let log = if self.presence.tenure().is_none() { &self.urgent } else { &self.log };
        let submitted = self.submit_by(log, command, data).await?;
        self.presence.note_answer();
        Ok(submitted)
    }

    async fn submit_by(
        &self,
        log: &Client,
        command: Command,
        data: &[Bytes],
    ) -> Result<Verdict<Outcome>, AppendError> {
        let request = rand::random();
        let (payload, outcome) =
            (self.encode(None, request, &command, data), self.outcomes.expect(request));
        self.progress.own.keep(log.append(payload.clone()), payload, true).await?;
        Ok(outcome.get().await.unwrap_or_else(|| Err(timed_out())))
    }

    /// Appends a `Mark`, and returns the store as it is at that entry.
    pub(crate) async fn mark(&self) -> Verdict<Snapshot> {
        let (request, (waiter, snapshot)) = (rand::random(), oneshot::channel());
        self.marks.lock().retain(|(_, waiter)| !waiter.is_closed());
        self.marks.lock().push((request, waiter));
        let appended = self.log.append(self.encode(None, request, &Command::Mark, &[])).await;
        appended.map_err(|error| Refusal::new(Code::RequestTimedOut, error))?;
        snapshot.await.map_err(|_| timed_out())
    }

    /// Takes the log's answers, and gives the entries to the feed.
    async fn settle(
        &self,
        mut in_flight: mpsc::UnboundedReceiver<InFlight>,
    ) -> Result<(), GatewayError> {
        while let Some(InFlight { request, payload, ticket, _space }) = in_flight.recv().await {
            match self.progress.own.keep(ticket, payload, true).await {
                Ok(_) => self.presence.note_answer(),
                Err(AppendError::OtherHistory { .. }) => return Err(GatewayError::OtherLog),
                Err(error) => {
                    let mut code = Code::NotEnoughReplicas;
                    if error.may_have_happened() {
                        code = Code::RequestTimedOut;
                        self.presence.note_doubt();
                    }
                    self.outcomes.deliver(request, Err(Refusal::new(code, &error)));
                    if !matches!(error, AppendError::Skipped { .. }) {
                        // It returns the same error, and lets the pipeline take appends again.
                        let _ = self.pipeline.flush().await;
                    }
                }
            }
        }
        Ok(())
    }

    async fn follow(self: &Arc<Self>) -> Result<Infallible, GatewayError> {
        let own = Arc::clone(&self.progress.own);
        let mut feed = Feed::new(self.log.clone(), own, self.progress.applied());
        loop {
            let entries = feed.next().await?;
            #[cfg(test)]
            let _applying = self.applying.lock().await;
            for entry in entries {
                let (offset, end, term, time) = (entry.offset, entry.end, entry.term, entry.time);
                self.cleaner.note(&entry);
                if let Some(time) = time.and_then(|it| it.duration_since(UNIX_EPOCH).ok()) {
                    self.presence
                        .note_time(TimeMark { offset: offset.get(), unix_ms: millis(time) });
                }
                self.recent.note(&entry);
                let request = self.apply(LastEntry { offset, end, term }, Content::of(&entry))?;
                let mark = self.marks.lock().extract_if(.., |it| Some(it.0) == request).next();
                if let Some((_, waiter)) = mark
                    && let Ok(snapshot) = self.snapshot().await
                {
                    drop(waiter.send(snapshot));
                }
            }
            if self.replica().unsaved_bytes() >= UNSAVED_BYTES_MAX {
                // Its failure ends the gateway.
                let _ = self.save(Durability::None).await;
            }
        }
    }

    /// Returns the entry's request, unless it is foreign.
    fn apply(&self, entry: LastEntry, content: Content<'_>) -> Result<Option<u64>, GatewayError> {
        let mut replica = self.replica();
        assert!(replica.end() <= entry.offset, "an entry is applied twice");
        let applied = replica.apply(entry, content, |it| self.watchers.of(it).notify_waiters())?;
        self.progress.advance(entry.end);
        if replica.unsaved_bytes() >= UNSAVED_BYTES || replica.state.unsaved_rows() >= UNSAVED_ROWS
        {
            self.save_is_due.notify_one();
        }
        let Some((request, outcome)) = applied else { return Ok(None) };
        if let Ok(Outcome { leaver: Some((id, address)), .. }) = &outcome {
            self.presence.note_drain(*id, address.clone());
        }
        self.outcomes.deliver(request, outcome);
        Ok(Some(request))
    }

    /// Runs `work` on a thread that may wait for the disk. Its error ends [`Self::run`].
    pub(crate) async fn with_store<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> StoreResult<T> + Send + 'static,
    ) -> Verdict<T> {
        let gateway = Arc::clone(self);
        // The thread reports the error, since the caller may be gone by then.
        let work =
            move || contained(|| work(&gateway)).map_err(|it| drop(gateway.failures.try_send(it)));
        let done = machine::blocking(work).await.and_then(Result::ok);
        Ok(done.ok_or(Code::KafkaStorageError)?)
    }

    /// Afterwards the store has all that was applied before this call.
    pub(crate) async fn save(self: &Arc<Self>, durability: Durability) -> Verdict {
        self.save_and_look(durability, |_, _| (), |_, ()| Ok(())).await
    }

    /// `note` sees the replica as it is saved, and `look` sees no later save. Apply goes on
    /// meanwhile, since a store can take seconds for this save and for the one before it.
    async fn save_and_look<N: 'static, T: Send + 'static>(
        self: &Arc<Self>,
        durability: Durability,
        note: fn(&Self, &Replica) -> N,
        look: fn(&Store, N) -> StoreResult<T>,
    ) -> Verdict<T> {
        let seen = self.with_store(move |gateway| {
            let mut can_save = gateway.can_save.lock();
            if !std::mem::take(&mut *can_save) {
                return Ok(None);
            }
            let (mut replica, mut taken) = (gateway.replica(), Vec::new());
            let mut pace = Pace::begin();
            for _ in 0..SLICES_MAX {
                if replica.take_slice(&mut taken, SLICE_ROWS) {
                    break;
                }
                pace.keep_blocking(&mut replica);
            }
            let (changes, noted) = (replica.take_changes(taken), note(gateway, &replica));
            drop(replica);
            if !changes.state.is_empty() || matches!(durability, Durability::Immediate) {
                gateway.store.write(&changes, durability)?;
                gateway.replica().note_saved(&changes);
            }
            *can_save = true;
            look(&gateway.store, noted).map(Some)
        });
        Ok(seen.await?.ok_or(Code::KafkaStorageError)?)
    }

    async fn keep_saving(self: &Arc<Self>) -> Infallible {
        // A failure ends the gateway.
        loop {
            let has_blocks = self.replica().state.version() > 1;
            let sync_at =
                Instant::now() + if has_blocks { SYNC_INTERVAL_WITH_BLOCKS } else { SYNC_INTERVAL };
            while Instant::now() < sync_at
                && timeout_at(sync_at, self.save_is_due.notified()).await.is_ok()
            {
                let _ = self.save(Durability::None).await;
            }
            let _ = self.save(Durability::Immediate).await;
        }
    }

    #[cfg(test)]
    pub(crate) async fn stop_applying(&self) -> impl Drop {
        self.applying.lock().await
    }

    /// It has all that was applied before this call.
    pub(crate) async fn snapshot(self: &Arc<Self>) -> Verdict<Snapshot> {
        let note = |gateway: &Self, replica: &Replica| {
            let partitions = replica.state.topics.partitions().iter();
            let kept = partitions.filter(|(_, it)| it.is_kept && replica.state.version() == 1);
            let at = replica.last_entry().map_or(0, |last| last.offset.get());
            // Apply moves the progress under the lock of the replica.
            (at, gateway.progress.applied(), kept.map(|(id, it)| (*id, it.start)).collect())
        };
        let look =
            |store: &Store, (at, end, kept)| Ok(Snapshot { view: store.view()?, at, end, kept });
        self.save_and_look(Durability::None, note, look).await
    }
}
