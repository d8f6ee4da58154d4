//! The callers' side of a replica, whatever its types: proposals, and waits for its progress.

use std::fmt;
use std::future::pending;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use bytes::Bytes;
use loglog_proto::Offset;
use tokio::sync::{mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;

use super::error::{ProposeError, ServiceError};
use super::feed::{Feed, Notice};
use super::format::{COMMAND_BYTES_MAX, hold_name};
use super::keeper;
use super::options::ServiceOptions;
use super::proposals::{self, Proposals};
use super::saved::SavedState;
use crate::client::Client;
use crate::error::Error;
use crate::patience::timeout;

/// Waits for the log's end.
type Asker = oneshot::Sender<Result<Offset, Error>>;

/// What the callers, the feed and the tasks of one replica share. `O` is the output of `apply`.
pub(super) struct Shared<O> {
    pub(super) log: Client,
    pub(super) hold: String,
    /// A random number, by which this replica knows its own entries.
    pub(super) replica: u64,
    pub(super) options: ServiceOptions,
    pub(super) proposals: Proposals<O>,
    /// The state has all commands before this offset.
    pub(super) applied: watch::Sender<Offset>,
    /// Counts the changes of the state.
    pub(super) version: watch::Sender<u64>,
    notices: mpsc::UnboundedSender<Notice>,
    /// With the offset of the snapshot that has met it.
    trouble: Mutex<Option<(Offset, String)>>,
    failure: OnceLock<ServiceError>,
    has_stopped: CancellationToken,
}

impl<O> Shared<O> {
    pub(super) fn tell(&self, notice: Notice) {
        // Without its feed the replica has stopped.
        drop(self.notices.send(notice));
    }

    pub(super) fn set_trouble(&self, at: Offset, trouble: Option<String>) {
        *self.trouble.lock().unwrap_or_else(PoisonError::into_inner) = trouble.map(|why| (at, why));
    }

    /// The writer of a later snapshot knows better.
    pub(super) fn end_trouble_before(&self, at: Offset) {
        self.trouble.lock().unwrap_or_else(PoisonError::into_inner).take_if(|it| it.0 < at);
    }

    /// Stops the replica. Every call gets the first reason from now on.
    pub(super) fn stop(&self, why: ServiceError) {
        self.failure.get_or_init(|| why);
        self.has_stopped.cancel();
    }

    pub(super) fn check(&self) -> Result<(), ServiceError> {
        self.failure.get().cloned().map_or(Ok(()), Err)
    }

    pub(super) async fn stopped(&self) -> ServiceError {
        self.has_stopped.cancelled().await;
        self.check().expect_err("the reason is set first")
    }

    pub(super) async fn unless_stopped<T>(
        &self,
        work: impl Future<Output = Result<T, ServiceError>>,
    ) -> Result<T, ServiceError> {
        self.check()?;
        tokio::select! {
            biased;
            result = work => result,
            why = self.stopped() => Err(why),
        }
    }
}

/// A handle of a replica. The replica stops when the last clone is dropped.
pub struct Link<O>(Arc<Owner<O>>);

struct Owner<O> {
    shared: Arc<Shared<O>>,
    askers: mpsc::UnboundedSender<Asker>,
}

impl<O> Drop for Owner<O> {
    fn drop(&mut self) {
        self.shared.stop(ServiceError::Closed);
    }
}

impl<O> Clone for Link<O> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<O> fmt::Debug for Link<O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Shared { hold, applied, .. } = &*self.0.shared;
        f.debug_struct("Link").field("hold", hold).field("applied", &*applied.borrow()).finish()
    }
}

impl<O: Send + 'static> Link<O> {
    /// Creates the service with the state `first`, unless it exists. Somebody must then carry out
    /// the feed's steps, while the opener waits for [`Link::ready`].
    ///
    /// # Errors
    /// The name is invalid, or the log fails.
    pub async fn open(
        log: &Client,
        name: &str,
        first: SavedState,
        options: ServiceOptions,
    ) -> Result<(Self, Feed<O>), ServiceError> {
        let (log, hold) = (log.as_service(), hold_name(name)?);
        let runtime = log.hub().runtime().clone();
        runtime.within(keeper::create(&log, &hold, first)).await?;
        let (notices, noticed) = mpsc::unbounded_channel();
        let ((askers, asked), (jobs, given)) =
            (mpsc::unbounded_channel(), mpsc::unbounded_channel());
        let shared = Arc::new(Shared {
            log,
            hold,
            replica: rand::random(),
            options,
            proposals: Proposals::new(),
            applied: watch::Sender::new(Offset::ZERO),
            version: watch::Sender::new(0),
            notices,
            trouble: Mutex::default(),
            failure: OnceLock::new(),
            has_stopped: CancellationToken::new(),
        });
        let own = Arc::clone(&shared);
        runtime.spawn(async move {
            tokio::select! {
                biased;
                _ = own.stopped() => {}
                () = proposals::send(&own) => {}
                () = ask_for_ends(&own, asked) => {}
                () = keeper::run(&own, given) => {}
            }
        });
        let feed = Feed::new(Arc::clone(&shared), noticed, jobs);
        Ok((Self(Arc::new(Owner { shared, askers })), feed))
    }

    /// Waits until the replica has caught up, however long its replay takes.
    ///
    /// # Errors
    /// The replica has stopped, or the log does not tell its end.
    pub async fn ready(&self) -> Result<(), ServiceError> {
        self.0.shared.unless_stopped(self.reach_end()).await?;
        // Programs that end soon would otherwise never finish a snapshot. A failure is trouble.
        let _ = self.wish_snapshot(true).await;
        self.check()
    }

    /// Appends an encoded command, and returns what was given to its [`Command::answer`].
    ///
    /// # Errors
    /// [`ProposeError`].
    ///
    /// [`Command::answer`]: super::feed::Command::answer
    pub async fn propose(&self, command: Bytes) -> Result<O, ProposeError> {
        self.check().map_err(ProposeError::never)?;
        if command.len() > COMMAND_BYTES_MAX {
            return Err(ProposeError::never(ServiceError::TooLarge { length: command.len() }));
        }
        let mut proposal = self.0.shared.proposals.add(command);
        let answer = async {
            let answer = proposal.answer().await;
            answer.ok_or_else(|| self.check().err().unwrap_or(ServiceError::OutputLost))
        };
        self.in_time(answer).await.unwrap_or_else(|cause| Err(proposal.give_up(cause)))
    }

    /// Waits until the state has every command that was committed before this call.
    ///
    /// # Errors
    /// The replica has stopped, or that took too long.
    pub async fn catch_up(&self) -> Result<(), ServiceError> {
        self.in_time(self.reach_end()).await
    }

    /// Grows with each change of the state.
    #[must_use]
    pub fn version(&self) -> u64 {
        *self.0.shared.version.borrow()
    }

    /// Waits until [`Link::version`] is above `version`.
    ///
    /// # Errors
    /// The replica has stopped.
    pub async fn changed_since(&self, version: u64) -> Result<(), ServiceError> {
        let mut now = self.0.shared.version.subscribe();
        let changed = async {
            now.wait_for(|now| *now > version).await.map(drop).map_err(|_| ServiceError::Closed)
        };
        self.0.shared.unless_stopped(changed).await
    }

    /// Has a snapshot of the newest state written, and returns the offset that it covers.
    ///
    /// # Errors
    /// [`ServiceError`].
    pub async fn snapshot(&self) -> Result<Offset, ServiceError> {
        self.catch_up().await?;
        self.wish_snapshot(false).await
    }

    /// Why the last snapshot or its trim has failed, if this replica has tried it.
    #[must_use]
    pub fn trouble(&self) -> Option<String> {
        let trouble = self.0.shared.trouble.lock().unwrap_or_else(PoisonError::into_inner);
        trouble.as_ref().map(|(_, why)| why.clone())
    }

    /// # Errors
    /// Why the replica has stopped, if it has.
    pub fn check(&self) -> Result<(), ServiceError> {
        self.0.shared.check()
    }

    /// Waits until the replica stops.
    pub async fn stopped(&self) -> ServiceError {
        self.0.shared.stopped().await
    }

    /// Stops the replica, unless it has stopped for another reason.
    pub fn stop(&self, why: ServiceError) {
        self.0.shared.stop(why);
    }

    async fn wish_snapshot(&self, only_if_overdue: bool) -> Result<Offset, ServiceError> {
        let (answer, answered) = oneshot::channel();
        self.0.shared.tell(Notice::Wish { only_if_overdue, answer });
        self.0.shared.unless_stopped(async { or_stop(answered).await }).await
    }

    async fn reach_end(&self) -> Result<(), ServiceError> {
        let (asker, end) = oneshot::channel();
        drop(self.0.askers.send(asker));
        let end = or_stop(end).await?;
        let mut applied = self.0.shared.applied.subscribe();
        applied.wait_for(|at| *at >= end).await.map(drop).map_err(|_| ServiceError::Closed)
    }

    async fn in_time<T>(
        &self,
        work: impl Future<Output = Result<T, ServiceError>>,
    ) -> Result<T, ServiceError> {
        let shared = &self.0.shared;
        let work = shared.unless_stopped(work);
        let Some(after) = shared.options.timeout else { return work.await };
        let limited = shared.log.hub().runtime().within(timeout(after, work));
        limited.await.unwrap_or(Err(ServiceError::TimedOut { after }))
    }
}

/// Answers are dropped only while the replica stops, and its reason says more.
async fn or_stop<T>(answer: oneshot::Receiver<T>) -> T {
    match answer.await {
        Ok(answer) => answer,
        Err(_) => pending().await,
    }
}

/// One question to the leader serves all reads that came before it.
async fn ask_for_ends<O>(shared: &Shared<O>, mut asked: mpsc::UnboundedReceiver<Asker>) {
    let mut askers = Vec::new();
    while asked.recv_many(&mut askers, usize::MAX).await > 0 {
        // What was applied before the question was committed before it.
        let applied = *shared.applied.borrow();
        match shared.log.end().await {
            Ok(end) if end < applied => shared.stop(Error::OtherHistory { offset: applied }.into()),
            end => askers.drain(..).for_each(|asker| drop(asker.send(end.clone()))),
        }
    }
}
