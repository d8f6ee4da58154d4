//! Keeps the store up to date with the log, and lets requests wait for that.

use std::collections::{HashMap, HashSet};
use std::convert::Infallible;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures_util::{FutureExt as _, StreamExt as _};
use hyper::StatusCode;
use loglog_client::{Client, Entry, Error, Length, Offset};
use loglog_proto::marks::millis;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::command::{Action, Command, RequestKey};
use crate::connections::{Connection, Direction};
use crate::error::{GatewayError, StoreError};
use crate::options::Options;
use crate::reply::Failure;
use crate::rules::Outcome;
use crate::store::{LastEntry, Store};
use crate::upkeep;

/// A gateway that was killed applies the entries of this time again.
pub(crate) const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);
/// Bytes of the log in one transaction: its first request waits for its last.
const TRANSACTION_BYTES: Length = Length::new(256 << 10);
/// How long a request waits for the store, as long as the client tries an append.
const APPLY_TIMEOUT: Duration = Duration::from_secs(30);
/// Longer than an entry usually takes from the log into the store.
const APPLY_DELAY: Duration = Duration::from_millis(5);
/// How long a read waits for the renewal of its stream. It goes on if the log takes no appends.
const TOUCH_WAIT: Duration = Duration::from_millis(400);
/// Each save of the cursor adds an entry to the log.
const CURSOR_INTERVAL: Duration = Duration::from_secs(10);
/// Streams share so many lists of waiting readers, which need no cleaning up.
const WAIT_LISTS: u16 = u16::MAX;

pub(crate) struct Gateway {
    pub(crate) log: Client,
    pub(crate) store: Store,
    /// The end of the last entry in the store. No entry is applied while this is locked.
    pub(crate) position: tokio::sync::Mutex<Offset>,
    /// Locked while damage is mended.
    pub(crate) mending: tokio::sync::Mutex<()>,
    /// The store has all commands before this offset.
    applied: watch::Sender<Offset>,
    /// The same for its last checkpoint.
    saved: watch::Sender<Offset>,
    waiting: Mutex<HashMap<RequestKey, oneshot::Sender<Outcome>>>,
    readers: Vec<Notify>,
    /// Requests that wait for the end of the log.
    askers: Mutex<Vec<oneshot::Sender<Result<Offset, Failure>>>>,
    is_asked: Notify,
    /// The furthest end for which a request has waited.
    wanted: watch::Sender<Offset>,
    /// Streams whose time to live is being renewed.
    touched: Mutex<HashSet<u64>>,
    hasher: RandomState,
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
    pub(crate) async fn open(log: Client, options: &Options) -> Result<Arc<Self>, GatewayError> {
        let store = Store::open(&options.data)?;
        let state = store.state()?;
        let last = state.last_entry();
        // Terms are random, so no other log has this one at this offset.
        if let Some(LastEntry { offset, end, term }) = last {
            match log.entries(offset..end).next().await {
                Some(Ok(entry)) if (entry.end, entry.term) == (end, term) => {}
                Some(Err(Error::Trimmed { .. })) => {}
                Some(Ok(_) | Err(Error::NotAnEntry { .. })) | None => {
                    return Err(GatewayError::OtherLog);
                }
                Some(Err(error)) => return Err(error.into()),
            }
        }
        let applied = match last {
            Some(last) => last.end,
            None if options.no_streams_trimmed => log.known_ends().await?.start,
            None => Offset::ZERO,
        };
        log.read(applied, Length::new(1)).await?;
        if let Some(name) = &options.cursor {
            log.set_cursor(name, applied).await?;
        }
        Ok(Arc::new(Self {
            log,
            store,
            position: state.end().into(),
            mending: ().into(),
            applied: watch::Sender::new(applied),
            saved: watch::Sender::new(applied),
            waiting: Mutex::default(),
            readers: (0..WAIT_LISTS).map(|_| Notify::new()).collect(),
            askers: Mutex::default(),
            is_asked: Notify::new(),
            wanted: watch::Sender::new(applied),
            touched: Mutex::default(),
            hasher: RandomState::new(),
        }))
    }

    pub(crate) fn applied(&self) -> Offset {
        *self.applied.borrow()
    }

    /// Notified when the stream with this id has changed, and sometimes when another has.
    pub(crate) fn readers(&self, id: u64) -> &Notify {
        let list = self.hasher.hash_one(id) % u64::from(WAIT_LISTS);
        &self.readers[usize::try_from(list).expect("it has 16 bits")]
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
            let mut next = timeout_at(until, follow.next()).await.ok().flatten();
            let (began, mut entries) = (end, Vec::new());
            while let Some(entry) = next.transpose()? {
                end = entry.end;
                entries.push(entry);
                let has_space = end - began < TRANSACTION_BYTES;
                next = has_space.then(|| follow.next().now_or_never()).flatten().flatten();
            }
            if has_garbage || !entries.is_empty() {
                has_garbage = self.apply(entries).await?;
                self.advance(end);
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
        applied.changed.iter().for_each(|id| self.readers(*id).notify_waiters());
        let mut waiting = self.waiting.lock();
        for (request, outcome) in applied.outcomes {
            // Its client may have gone.
            if let Some(waiter) = waiting.remove(&request) {
                drop(waiter.send(outcome));
            }
        }
        Ok(applied.has_garbage)
    }

    fn advance(&self, to: Offset) {
        self.applied.send_modify(|applied| *applied = to.max(*applied));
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
        struct Registration<'a>(&'a Gateway, RequestKey);
        impl Drop for Registration<'_> {
            fn drop(&mut self) {
                self.0.waiting.lock().remove(&self.1);
            }
        }
        let (waiter, outcome) = oneshot::channel();
        self.waiting.lock().insert(command.request, waiter);
        let _registration = Registration(self, command.request);
        self.log.append(command.encode(data)).await?;
        let late = "this gateway lags, so the outcome is unknown: check before you retry";
        let outcome = timeout(APPLY_TIMEOUT, outcome).await.ok().and_then(Result::ok);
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

    /// Asks the log for its end, for ever. One question serves all requests that came before it, so
    /// that no request waits behind the questions of a crowd.
    pub(crate) async fn ask_for_ends(self: Arc<Self>) {
        loop {
            self.is_asked.notified().await;
            let askers = std::mem::take(&mut *self.askers.lock());
            let end = self.log.end().await;
            if let Ok(end) = end {
                self.wanted.send_modify(|wanted| *wanted = end.max(*wanted));
            }
            for asker in askers {
                // Its client may have gone.
                drop(asker.send(end.as_ref().copied().map_err(Failure::unavailable)));
            }
        }
    }

    /// Waits until the store has everything that any gateway has acknowledged before this call.
    pub(crate) async fn catch_up(&self) -> Result<(), Failure> {
        let (asker, end) = oneshot::channel();
        self.askers.lock().push(asker);
        self.is_asked.notify_one();
        let end = end.await.map_err(Failure::unavailable)??;
        let mut applied = self.applied.subscribe();
        let reached = timeout(APPLY_TIMEOUT, applied.wait_for(|applied| *applied >= end)).await;
        reached.map(drop).map_err(|_| Failure::unavailable("this gateway lags: try again"))
    }

    /// Passes entries of the cluster itself at the end of the log, for ever, since `follow` does
    /// not return these. It looks once for all requests: each look may read a large entry.
    pub(crate) async fn skip_own_entries(self: Arc<Self>) {
        let (mut wanted, mut delay) = (self.wanted.subscribe(), APPLY_DELAY);
        while let Ok(end) = wanted.wait_for(|end| *end > self.applied()).await.map(|end| *end) {
            let from = self.applied();
            sleep(delay).await;
            if from == self.applied() && self.log.entries(from..end).next().await.is_none() {
                self.advance(end);
            }
            let is_stuck = from == self.applied();
            delay = if is_stuck { (delay * 2).min(CHECKPOINT_INTERVAL) } else { APPLY_DELAY };
        }
    }
}
