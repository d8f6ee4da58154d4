//! Keeps the store up to date with the log, and lets requests wait for that.

use std::collections::HashSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use hyper::StatusCode;
use loglog_client::{AppendError, Client, Entry, Error, Offset, Trouble};
use loglog_gateway::blocks::{INLINE_BYTES_MAX, ReadError};
use loglog_gateway::cleaner::{Cleaner, Purpose, STREAMS};
use loglog_gateway::setting::ARCHIVE;
use loglog_gateway::{APPLY_TIMEOUT, Feed, Outcomes, Progress, WaitLists, blocking};
use loglog_ingress::Owner;
use loglog_ingress::console::Caller;
use loglog_platform::machine;
use loglog_proto::entry::PREFIX;
use loglog_proto::marks::millis;
use parking_lot::Mutex;
use slog::{Logger, warn};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::access::Permit;
use crate::appender::{Appender, HOLD_MAX};
use crate::chunks::is_sound;
use crate::command::{Action, Command, Create, Fork, RequestKey};
use crate::connections::Direction;
use crate::error::{GatewayError, StoreError};
use crate::fetch::{FetchError, Fetcher, ForkBase};
use crate::notices::tell_deletion;
use crate::old_gateways::{OldGateways, Unmarked};
use crate::options::Options;
use crate::reply::Failure;
use crate::rules::Outcome;
use crate::store::Store;
use crate::subjects::{Outdated, SwitchStep};
use crate::uploads::Uploads;
use crate::{upgrade, upkeep};

/// A gateway that was killed applies the entries of this time again.
pub(crate) const SYNC_INTERVAL: Duration = Duration::from_secs(1);
/// How long a read waits for the renewal of its stream. It goes on if the log takes no appends.
const TOUCH_WAIT: Duration = Duration::from_millis(400);
/// Each save of the cursor adds an entry to the log.
const CURSOR_INTERVAL: Duration = Duration::from_secs(10);

pub(crate) struct Gateway {
    /// A service's client.
    pub(crate) log: Client,
    pub(crate) logger: Logger,
    /// Whether its callers need not say who they are.
    pub(crate) admits_all: bool,
    appender: Appender,
    pub(crate) store: Arc<Store>,
    pub(crate) cleaner: Cleaner,
    pub(crate) fetcher: Fetcher,
    /// The end of the last entry in the store. No entry is applied while this is locked.
    pub(crate) position: tokio::sync::Mutex<Offset>,
    /// Locked while damage is mended.
    pub(crate) mending: tokio::sync::Mutex<()>,
    pub(crate) progress: Arc<Progress>,
    /// The store's last sync has all commands before this offset.
    saved: watch::Sender<Offset>,
    outcomes: Outcomes<RequestKey, Outcome>,
    /// By the id of their stream.
    pub(crate) readers: WaitLists,
    pub(crate) uploads: Arc<Uploads>,
    /// Streams whose time to live is being renewed.
    touched: Mutex<HashSet<u64>>,
    is_stopping: AtomicBool,
    has_history: AtomicBool,
    old_gateways: Mutex<OldGateways>,
    pub(crate) outdated: Mutex<Outdated>,
    /// Whether the log has switched, or is known not to for now. No write is taken before.
    pub(crate) is_settled: watch::Sender<bool>,
    pub(crate) switch_trouble: Mutex<Option<String>>,
    cursor_trouble: Mutex<Option<String>>,
}

pub(crate) fn now_ms() -> u64 {
    millis(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default())
}

/// A new request for the stream at `path`.
pub(crate) fn command(path: &str, action: Action) -> Command {
    let now_ms = now_ms();
    Command {
        request: (now_ms, rand::random()),
        now_ms,
        path: path.to_owned(),
        pieces: 0,
        action,
        expected: None,
        author: None,
    }
}

fn note_deletion(
    logger: &Logger,
    path: &str,
    caller: &Caller,
    submitted: &Result<(Outcome, Offset), Failure>,
) {
    match submitted {
        Ok((Outcome::Refused(_), _)) => {}
        Ok((_, at)) => tell_deletion(logger, path, caller, Ok(*at)),
        Err(failure) => tell_deletion(logger, path, caller, Err(failure.to_string())),
    }
}

impl Gateway {
    /// For a store that `log` continues at `applied`.
    pub(crate) fn new(
        log: &Client,
        store: Arc<Store>,
        applied: Offset,
        options: &Options,
        logger: Logger,
    ) -> Result<Arc<Self>, StoreError> {
        let (state, service) = (store.state()?, log.as_service());
        let progress = Progress::new(service.clone(), applied);
        Ok(Arc::new(Self {
            cleaner: Cleaner::new(
                STREAMS,
                service.clone(),
                Arc::clone(&progress),
                is_sound,
                options.cleaner_unit,
            ),
            appender: Appender::new(log.clone(), Arc::clone(&progress.own)),
            progress,
            log: service,
            logger,
            admits_all: options.access.is_none() && options.serve_tls.is_none(),
            store,
            fetcher: Fetcher::default(),
            position: state.end().into(),
            mending: ().into(),
            saved: watch::Sender::new(applied),
            outcomes: Outcomes::default(),
            readers: WaitLists::default(),
            uploads: Arc::default(),
            touched: Mutex::default(),
            is_stopping: AtomicBool::new(false),
            has_history: AtomicBool::new(state.last.is_some()),
            old_gateways: Mutex::default(),
            outdated: Mutex::default(),
            is_settled: watch::Sender::new(false),
            switch_trouble: Mutex::default(),
            cursor_trouble: Mutex::default(),
        }))
    }

    /// Tells the operator of a trouble.
    pub(crate) fn tell(&self, text: &str) {
        warn!(self.logger, "{}", text);
    }

    /// Whether the log may have had streams before the switch, and so a released gateway.
    pub(crate) fn may_have_older_peers(&self) -> bool {
        self.has_history.load(SeqCst)
    }

    /// Whether a gateway has written lately that would skip a command with a condition.
    pub(crate) fn forbids_conditions(&self) -> bool {
        self.old_gateways.lock().forbids_conditions(now_ms())
    }

    fn note_unmarked(&self, at: Offset, sent_ms: u64) {
        let Some(is_applied) = self.store.switched(|it| Some(it.head.takes_unmarked)) else {
            return;
        };
        let warning = self.old_gateways.lock().note(Unmarked { at, sent_ms, is_applied }, now_ms());
        warning.iter().for_each(|it| self.tell(it));
    }

    /// Why an operator must look.
    pub(crate) fn troubles(&self) -> Vec<Trouble> {
        let [cursor, switch] =
            [&self.cursor_trouble, &self.switch_trouble].map(|it| it.lock().clone());
        let old = self.old_gateways.lock().warning(now_ms());
        let own = [
            self.loss(),
            cursor.map(|why| Trouble::warning("cursor_refused", "streams", why, "")),
            switch.map(|why| Trouble::warning("switch_blocked", "streams", why, "")),
            old.map(|why| Trouble::warning("old_gateway_writes", "streams", why, "")),
        ];
        let outdated = self.outdated.lock().troubles.clone();
        own.into_iter().flatten().chain(outdated).chain(self.cleaner.troubles()).collect()
    }

    /// The id of a stream that needs bytes before the log's start.
    pub(crate) fn lost_stream(&self) -> Option<u64> {
        self.cleaner.report().lost.filter(|_| !self.log.has_archive()).map(|it| it.topic)
    }

    /// Everybody may read health, so it names the stream only if everybody may read that, too.
    fn loss(&self) -> Option<Trouble> {
        let id = self.lost_stream()?;
        let path = self.store.read(|view| view.stream(id)).ok()??.path;
        let which =
            if self.admits_all { &path } else { "a stream, which `loglog streams list` marks," };
        let problem = format!("{which} has lost data to a trim while its hold was released");
        let cure = format!("delete it, or name the log's archive in {ARCHIVE}");
        Some(Trouble::error("stream_data_lost", "streams", problem, cure))
    }

    /// Waits until the streams have their hold, or are known to get none.
    pub(crate) async fn settled(&self) {
        // The gateway has the sender.
        let _ = self.is_settled.subscribe().wait_for(|it| *it).await;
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
        let store = Arc::clone(&self.store);
        blocking(move || work(&store)).await
    }

    /// Applies the log to the store, for ever.
    pub(crate) async fn follow(self: &Arc<Self>) -> Result<Infallible, GatewayError> {
        let mut end = *self.saved.borrow();
        let mut feed = Feed::new(self.log.clone(), Arc::clone(&self.progress.own), end);
        let (mut sync_at, mut has_garbage) = (Instant::now(), true);
        loop {
            let until = if has_garbage { Instant::now() } else { sync_at };
            let entries = timeout_at(until, feed.next()).await;
            let entries = entries.unwrap_or(Ok(Vec::new()))?;
            end = entries.last().map_or(end, |last| last.end);
            if has_garbage || !entries.is_empty() {
                has_garbage = self.apply_all(entries).await?;
            }
            if Instant::now() >= sync_at {
                if end > *self.saved.borrow() {
                    self.with_store(Store::sync).await?;
                    self.saved.send_replace(end);
                }
                sync_at = Instant::now() + SYNC_INTERVAL;
            }
        }
    }

    /// Returns whether the store has garbage left. A fork begins a transaction of its own, since
    /// its source may have to be read from the log first.
    async fn apply_all(self: &Arc<Self>, entries: Vec<Entry>) -> Result<bool, GatewayError> {
        let (mut batch, mut fork_base) = (Vec::new(), ForkBase::default());
        for entry in entries {
            self.cleaner.note(&entry);
            if let Some((command, data)) = Command::decode(&entry.payload) {
                self.has_history.store(true, SeqCst);
                if !entry.is_service() && command.expected.is_none() && command.author.is_none() {
                    self.note_unmarked(entry.offset, command.now_ms);
                }
                if matches!(command.action, Action::Piece) {
                    self.uploads.note_piece(command.request);
                }
                if data.len() > INLINE_BYTES_MAX {
                    let within = PREFIX + entry.payload.len() - data.len();
                    self.fetcher.note_body(entry.offset.get() + within as u64, data);
                }
                if let Action::Create(Create { fork: Some(fork), .. }) = &command.action
                    && !(entry.is_service() && SwitchStep::of(&command).is_some())
                {
                    if !batch.is_empty() {
                        self.apply(std::mem::take(&mut batch), fork_base).await?;
                    }
                    fork_base = self.read_for_fork(&entry, fork).await?;
                }
            } else if upgrade::switch_of(&entry).is_some() {
                self.old_gateways.lock().note_switch(now_ms());
            }
            batch.push(entry);
        }
        Ok(self.apply(batch, fork_base).await?)
    }

    /// To pass over a command would make this gateway disagree with the others, so it insists.
    async fn read_for_fork(
        self: &Arc<Self>,
        entry: &Entry,
        fork: &Fork,
    ) -> Result<ForkBase, GatewayError> {
        let counts = self.store.switched(|it| Some(it.head.takes_unmarked || entry.is_service()));
        let mut is_told = false;
        while counts == Some(true) {
            match self.fork_base(Owner::SERVER, fork).await {
                Ok(base) => return Ok(base),
                Err(FetchError::Store(error)) => return Err(error.into()),
                Err(FetchError::Log(ReadError::Log(error @ Error::Trimmed { .. }))) => {
                    return Err(error.into());
                }
                Err(error) if !std::mem::replace(&mut is_told, true) => {
                    warn!(self.logger, "the fork at offset {} waits: {}", entry.offset, error);
                }
                Err(_) => {}
            }
            sleep(SYNC_INTERVAL).await;
        }
        Ok(ForkBase::default())
    }

    /// Returns whether the store has garbage left.
    async fn apply(
        self: &Arc<Self>,
        entries: Vec<Entry>,
        fork_base: ForkBase,
    ) -> Result<bool, StoreError> {
        let (entries, mut mended) = (Arc::new(entries), None);
        let applied = loop {
            let (mut position, batch) = (self.position.lock().await, Arc::clone(&entries));
            let is_new = entries.first().is_none_or(|first| *position <= first.offset);
            assert!(is_new, "an entry is applied twice");
            match self.with_store(move |store| store.apply(&batch, fork_base)).await {
                Ok(applied) => {
                    *position = entries.last().map_or(*position, |last| last.end);
                    self.progress.advance(*position);
                    break applied;
                }
                // To pass over a command would make this gateway disagree with the others.
                Err(StoreError::Damaged(damage))
                    if mended != Some(damage) && !self.store.is_switched() =>
                {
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
                sleep(SYNC_INTERVAL).await;
            }
        }
    }

    /// Keeps the cursor with this name at the store's last sync, for ever.
    pub(crate) async fn keep_cursor(&self, name: Option<&str>) -> Infallible {
        let Some(name) = name else { return std::future::pending().await };
        let mut held = *self.saved.borrow();
        loop {
            sleep(CURSOR_INTERVAL).await;
            let saved = *self.saved.borrow();
            if saved == held {
                continue;
            }
            let trouble = match self.log.set_cursor(name, saved).await {
                Err(error) if error.is_retryable() => continue,
                Err(error) => Some(format!("the nodes refuse the cursor {name}: {error}")),
                Ok(_) => None,
            };
            held = if trouble.is_none() { saved } else { held };
            let before = std::mem::replace(&mut *self.cursor_trouble.lock(), trouble.clone());
            trouble.iter().filter(|_| trouble != before).for_each(|why| self.tell(why));
        }
    }

    /// Whether the command frees space while the nodes may take no other.
    fn is_urgent(&self, command: &Command) -> bool {
        matches!(command.action, Action::Delete | Action::Tick)
            && !self.cleaner.may_write(Purpose::Data)
    }

    async fn append(&self, command: &Command, data: &[u8]) -> Result<Offset, AppendError> {
        match self.is_urgent(command) {
            true => self.appender.append_urgent(command.encode(data)).await,
            false => self.appender.append(command.encode(data), self.store.is_switched()).await,
        }
    }

    /// Appends a command to the log, and waits until the store has carried it out. Also returns the
    /// offset of its entry.
    async fn submit(&self, command: &Command, data: &[u8]) -> Result<(Outcome, Offset), Failure> {
        let outcome = self.outcomes.expect(command.request);
        let at = self.append(command, data).await?;
        let late = "this gateway lags, so the outcome is unknown: check before you retry";
        let outcome = self.progress.unless_ended(timeout(APPLY_TIMEOUT, outcome.get())).await;
        let outcome = outcome.ok().and_then(Result::ok).flatten();
        Ok((outcome.ok_or_else(|| Failure::new(StatusCode::GATEWAY_TIMEOUT, late))?, at))
    }

    /// Appends a command whose outcome is not needed.
    pub(crate) async fn append_unawaited(&self, command: &Command) -> Result<(), AppendError> {
        self.append(command, &[]).await.map(drop)
    }

    /// Submits a client's command, which counts for the client's address until it is carried out.
    pub(crate) async fn submit_for(
        self: &Arc<Self>,
        permit: &Permit,
        command: &Command,
        data: Vec<u8>,
    ) -> Result<Outcome, Failure> {
        let deleter =
            matches!(command.action, Action::Delete).then(|| permit.caller()).transpose()?;
        let bytes = command.work_bytes() + data.len() as u64;
        let credit = permit.connection.credit(Direction::ToLog, bytes).await?;
        let until = Instant::now() + HOLD_MAX;
        if !self.is_urgent(command) {
            self.appender.admit().await?;
        }
        let late = |_| Failure::unavailable("this gateway still reads the log: try again");
        let settled = self.progress.unless_ended(timeout_at(until, self.settled())).await;
        settled.map_err(Failure::unavailable)?.map_err(late)?;
        if !data.is_empty() {
            let loose_memory = || self.store.sequences(|it| it.loose_memory());
            let may_wait = || Instant::now() < until && !self.is_stopping();
            self.cleaner.admit(loose_memory, may_wait).await.map_err(Failure::unavailable)?;
        }
        let (gateway, command) =
            (Arc::clone(self), Command { now_ms: now_ms(), ..command.clone() });
        // The command goes on if its client hangs up, and its pieces are freed only after it.
        let is_long = command.pieces > 0 || matches!(command.action, Action::Piece);
        let upload = is_long.then(|| self.uploads.open(command.request));
        let submitted = machine::spawn(async move {
            let _held = (credit, upload);
            let submitted = gateway.submit(&command, &data).await;
            if let Some(caller) = deleter {
                note_deletion(&gateway.logger, &command.path, &caller, &submitted);
            }
            submitted.map(|(outcome, _)| outcome)
        });
        submitted.await.map_err(|error| Failure::new(StatusCode::GATEWAY_TIMEOUT, error))?
    }

    /// Renews a stream's time to live, unless that is under way or done. It is the gateway's own
    /// work, since other readers rely on it: no client's credit, turns or hanging up delays it.
    pub(crate) async fn touch(self: &Arc<Self>, id: u64) {
        let Ok(Some(stream)) = self.store.read(|view| view.stream(id)) else { return };
        if stream.deadline(now_ms()) > stream.expires_ms && self.touched.lock().insert(id) {
            let gateway = Arc::clone(self);
            let touching = machine::spawn(async move {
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
