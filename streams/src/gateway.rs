//! Keeps the store up to date with the log, and lets requests wait for that.

use std::collections::HashSet;
use std::convert::Infallible;
use std::io::{Write as _, stderr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures_util::StreamExt as _;
use hyper::StatusCode;
use loglog_client::{Client, Entry, Offset};
use loglog_gateway::{
    APPLY_TIMEOUT, LastEntry, Outcomes, Progress, WaitLists, ready_entries, resume_at,
};
use loglog_proto::marks::millis;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::appender::Appender;
use crate::command::{Action, Command, RequestKey};
use crate::connections::{Connection, Direction};
use crate::error::{GatewayError, StoreError};
use crate::options::Options;
use crate::reply::Failure;
use crate::rules::Outcome;
use crate::store::Store;
use crate::upkeep;

/// A gateway that was killed applies the entries of this time again.
pub(crate) const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);
/// How long a read waits for the renewal of its stream. It goes on if the log takes no appends.
const TOUCH_WAIT: Duration = Duration::from_millis(400);
/// Each save of the cursor adds an entry to the log.
const CURSOR_INTERVAL: Duration = Duration::from_secs(10);
/// The wait before another attempt to reach a node at the start.
const START_RETRY_WAIT: Duration = Duration::from_millis(200);
/// How often a gateway says that it still waits for one.
const REMINDER_INTERVAL: Duration = Duration::from_secs(60);

pub(crate) struct Gateway {
    pub(crate) log: Client,
    appender: Appender,
    pub(crate) store: Store,
    /// The end of the last entry in the store. No entry is applied while this is locked.
    pub(crate) position: tokio::sync::Mutex<Offset>,
    /// Locked while damage is mended.
    pub(crate) mending: tokio::sync::Mutex<()>,
    pub(crate) progress: Arc<Progress>,
    /// The store's last checkpoint has all commands before this offset.
    saved: watch::Sender<Offset>,
    outcomes: Outcomes<RequestKey, Outcome>,
    /// By the id of their stream.
    pub(crate) readers: WaitLists,
    /// Streams whose time to live is being renewed.
    touched: Mutex<HashSet<u64>>,
    is_stopping: AtomicBool,
}

pub(crate) fn now_ms() -> u64 {
    millis(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default())
}

/// A new request for the stream at `path`.
pub(crate) fn command(path: &str, action: Action) -> Command {
    let now_ms = now_ms();
    Command { request: (now_ms, rand::random()), now_ms, path: path.to_owned(), pieces: 0, action }
}

impl Gateway {
    /// Waits until a node answers, and checks that the log continues `store`.
    pub(crate) async fn open(
        log: Client,
        store: Store,
        options: &Options,
    ) -> Result<Arc<Self>, GatewayError> {
        let state = store.state()?;
        let mut told_at = None::<Instant>;
        let applied = loop {
            match Self::find_start(&log, state.last_entry(), options).await {
                Err(GatewayError::Log(error)) if error.is_retryable() => {
                    if told_at.is_none_or(|at| at.elapsed() >= REMINDER_INTERVAL) {
                        let _ = writeln!(stderr(), "loglog-streams: waiting for the log: {error}");
                        told_at = Some(Instant::now());
                    }
                    sleep(START_RETRY_WAIT).await;
                }
                found => break found?,
            }
        };
        Ok(Arc::new(Self {
            progress: Progress::new(log.clone(), applied),
            appender: Appender::new(log.clone()),
            log,
            store,
            position: state.end().into(),
            mending: ().into(),
            saved: watch::Sender::new(applied),
            outcomes: Outcomes::default(),
            readers: WaitLists::default(),
            touched: Mutex::default(),
            is_stopping: AtomicBool::new(false),
        }))
    }

    /// The offset from which the log is to be applied. The cursor is set to it.
    async fn find_start(
        log: &Client,
        last: Option<LastEntry>,
        options: &Options,
    ) -> Result<Offset, GatewayError> {
        // Unlike a request, this fails at once if no node answers.
        log.welcome().await?;
        // This also refuses the archive of another log.
        let start = log.known_ends().await?.start;
        if let Some(last) = last {
            last.check(log).await?;
        }
        let applied = match last {
            Some(last) => last.end,
            None if options.no_streams_trimmed => start,
            None => Offset::ZERO,
        };
        let applied = resume_at(log, applied).await?;
        if let Some(name) = &options.cursor {
            log.set_cursor(name, applied).await?;
        }
        Ok(applied)
    }

    /// Ends all live reads, also later ones, as soon as they have sent what they hold.
    pub(crate) fn end_live_reads(&self) {
        self.is_stopping.store(true, SeqCst);
        self.readers.notify_all();
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.is_stopping.load(SeqCst)
    }

    /// Runs `work` on a thread that may wait for the disk.
    pub(crate) async fn with_store<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Store) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let gateway = Arc::clone(self);
        let done = tokio::task::spawn_blocking(move || work(&gateway.store)).await;
        done.map_err(std::io::Error::other)?
    }

    /// Applies the log to the store, for ever.
    pub(crate) async fn follow(self: &Arc<Self>) -> Result<Infallible, GatewayError> {
        let mut end = *self.saved.borrow();
        let mut follow = self.log.follow(end).fuse();
        let (mut checkpoint_at, mut has_garbage) = (Instant::now(), true);
        loop {
            let until = if has_garbage { Instant::now() } else { checkpoint_at };
            let entries = timeout_at(until, ready_entries(&mut follow)).await;
            let entries = entries.unwrap_or(Ok(Vec::new()))?;
            end = entries.last().map_or(end, |last| last.end);
            if has_garbage || !entries.is_empty() {
                has_garbage = self.apply(entries).await?;
                self.progress.advance(end);
            }
            if Instant::now() >= checkpoint_at {
                if end > *self.saved.borrow() {
                    self.with_store(Store::checkpoint).await?;
                    self.saved.send_replace(end);
                }
                checkpoint_at = Instant::now() + CHECKPOINT_INTERVAL;
            }
        }
    }

    /// Returns whether the store has garbage left.
    async fn apply(self: &Arc<Self>, entries: Vec<Entry>) -> Result<bool, StoreError> {
        let (entries, mut mended) = (Arc::new(entries), None);
        let applied = loop {
            let (mut position, batch) = (self.position.lock().await, Arc::clone(&entries));
            match self.with_store(move |store| store.apply(&batch)).await {
                Ok(applied) => {
                    *position = entries.last().map_or(*position, |last| last.end);
                    break applied;
                }
                // To pass over a command would make this gateway disagree with the others.
                Err(StoreError::Damaged(damage)) if mended != Some(damage) => {
                    drop(position);
                    // If this fails, the next attempt meets the same damage.
                    let _ = upkeep::mend(self).await;
                    mended = Some(damage);
                }
                Err(error) => return Err(error),
            }
        };
        applied.changed.iter().for_each(|id| self.readers.of(*id).notify_waiters());
        for (request, outcome) in applied.outcomes {
            self.outcomes.deliver(request, outcome);
        }
        Ok(applied.has_garbage)
    }

    /// Has expired streams deleted, for ever.
    pub(crate) async fn expire(&self) -> Result<Infallible, GatewayError> {
        loop {
            let has_due = match self.store.has_due(now_ms()) {
                // It is mended, or shown in health.
                Err(StoreError::Damaged(_)) => false,
                has_due => has_due?,
            };
            // Only a store that is up to date knows what is due.
            let has_ticked = has_due
                && self.catch_up().await.is_ok()
                && self.submit(&command("", Action::Tick), &[]).await.is_ok();
            if !has_ticked {
                sleep(CHECKPOINT_INTERVAL).await;
            }
        }
    }

    /// Keeps the cursor with this name at the last checkpoint, for ever.
    pub(crate) async fn hold(&self, name: Option<&str>) -> Infallible {
        let Some(name) = name else { return std::future::pending().await };
        let mut held = *self.saved.borrow();
        loop {
            sleep(CURSOR_INTERVAL).await;
            let saved = *self.saved.borrow();
            if saved != held && self.log.set_cursor(name, saved).await.is_ok() {
                held = saved;
            }
        }
    }

    /// Appends a command to the log, and waits until the store has carried it out.
    async fn submit(&self, command: &Command, data: &[u8]) -> Result<Outcome, Failure> {
        let outcome = self.outcomes.expect(command.request);
        self.appender.append(command.encode(data)).await?;
        let late = "this gateway lags, so the outcome is unknown: check before you retry";
        let outcome = timeout(APPLY_TIMEOUT, outcome.get()).await.ok().flatten();
        outcome.ok_or_else(|| Failure::new(StatusCode::GATEWAY_TIMEOUT, late))
    }

    /// Submits a client's command, which counts for the client's address until it is carried out.
    pub(crate) async fn submit_for(
        self: &Arc<Self>,
        connection: &Connection,
        command: &Command,
        data: Vec<u8>,
    ) -> Result<Outcome, Failure> {
        let bytes = command.work_bytes() + data.len() as u64;
        let credit = connection.credit(Direction::ToLog, bytes).await?;
        self.appender.admit().await?;
        let (gateway, command) =
            (Arc::clone(self), Command { now_ms: now_ms(), ..command.clone() });
        let submitted = tokio::spawn(async move {
            let _credit = credit;
            gateway.submit(&command, &data).await
        });
        submitted.await.map_err(|error| Failure::new(StatusCode::GATEWAY_TIMEOUT, error))?
    }

    /// Renews a stream's time to live, unless that is under way or done. It is the gateway's own
    /// work, since other readers rely on it: no client's credit, turns or hanging up delays it.
    pub(crate) async fn touch(self: &Arc<Self>, id: u64) {
        let Ok(Some(stream)) = self.store.read(|view| view.stream(id)) else { return };
        if stream.deadline(now_ms()) > stream.expires_ms && self.touched.lock().insert(id) {
            let gateway = Arc::clone(self);
            let touching = tokio::spawn(async move {
                // If it fails, the next read tries again.
                let _ = gateway.submit(&command(&stream.path, Action::Touch), &[]).await;
                gateway.touched.lock().remove(&id);
            });
            let _ = timeout(TOUCH_WAIT, touching).await;
        }
    }

    /// Waits until the store has everything that any gateway has acknowledged before this call.
    pub(crate) async fn catch_up(&self) -> Result<(), Failure> {
        self.progress.catch_up().await.map_err(Failure::unavailable)
    }
}
