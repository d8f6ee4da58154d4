//! How far a gateway has applied the log, and how a request waits until that is the log's end.

use std::sync::Arc;
use std::time::Duration;

use loglog_client::{Client, Error, Offset};
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot, watch};
use tokio::time::{sleep, timeout};

use crate::OwnEntries;

/// How long a request waits for the store, as long as the client tries an append.
pub const APPLY_TIMEOUT: Duration = Duration::from_secs(30);
/// Longer than an entry usually takes from the log into the store.
const APPLY_DELAY: Duration = Duration::from_millis(5);
/// That wait doubles up to this while the store makes no progress.
const APPLY_DELAY_MAX: Duration = Duration::from_secs(1);

/// Why a gateway has not reached the end of the log.
#[derive(Debug, thiserror::Error)]
pub enum Behind {
    #[error("{0}")]
    NoEnd(String),
    #[error("this gateway lags: try again")]
    Lags,
    #[error("this gateway opens its store again: try again")]
    Ended,
}

pub struct Progress {
    log: Client,
    /// What the gateway has appended, and its feed need not read.
    pub own: Arc<OwnEntries>,
    /// The store has all commands before this offset.
    applied: watch::Sender<Offset>,
    /// Requests that wait for the end of the log.
    askers: Mutex<Vec<oneshot::Sender<Result<Offset, Behind>>>>,
    is_asked: Notify,
    /// The furthest end for which a request has waited.
    wanted: watch::Sender<Offset>,
    has_ended: watch::Sender<bool>,
}

/// Ends all waits when it is dropped. Requests outlive a gateway that replaces its store.
struct Running(Arc<Progress>);

impl Drop for Running {
    fn drop(&mut self) {
        self.0.has_ended.send_replace(true);
    }
}

impl Progress {
    /// [`Self::run`] must run beside its users.
    pub fn new(log: Client, applied: Offset) -> Arc<Self> {
        Arc::new(Self {
            log,
            own: Arc::default(),
            applied: watch::Sender::new(applied),
            askers: Mutex::default(),
            is_asked: Notify::new(),
            wanted: watch::Sender::new(applied),
            has_ended: watch::Sender::new(false),
        })
    }

    pub fn applied(&self) -> Offset {
        *self.applied.borrow()
    }

    pub fn advance(&self, to: Offset) {
        self.applied.send_modify(|applied| *applied = to.max(*applied));
    }

    /// Serves [`Self::catch_up`]. Once the future is dropped, every wait fails.
    pub fn run(self: Arc<Self>) -> impl Future<Output = ()> {
        let running = Running(self);
        async move {
            tokio::join!(running.0.ask_for_ends(), running.0.skip_own_entries());
        }
    }

    /// The result of `wait`, unless [`Self::run`] ends before.
    pub async fn unless_ended<T>(&self, wait: impl Future<Output = T>) -> Result<T, Behind> {
        let mut has_ended = self.has_ended.subscribe();
        tokio::select! {
            biased;
            result = wait => Ok(result),
            _ = has_ended.wait_for(|it| *it) => Err(Behind::Ended),
        }
    }

    /// Asks the log for its end, for ever. One question serves all requests that came before it, so
    /// that no request waits behind the questions of a crowd.
    async fn ask_for_ends(&self) {
        loop {
            self.is_asked.notified().await;
            let askers = std::mem::take(&mut *self.askers.lock());
            // What was applied before the question was committed before it.
            let applied = self.applied();
            let end = self.log.end().await.and_then(|end| match end < applied {
                true => Err(Error::OtherHistory { offset: applied }),
                false => Ok(end),
            });
            for asker in askers {
                // Its client may have gone.
                drop(asker.send(end.as_ref().copied().map_err(|it| Behind::NoEnd(it.to_string()))));
            }
        }
    }

    /// Waits until the store has everything that any gateway has acknowledged before this call.
    pub async fn catch_up(&self) -> Result<(), Behind> {
        let (asker, end) = oneshot::channel();
        self.askers.lock().push(asker);
        self.is_asked.notify_one();
        self.reach(self.unless_ended(end).await?.map_err(|_| Behind::Lags)??).await
    }

    /// Waits until the store has all commands before `end`, which is committed.
    pub async fn reach(&self, end: Offset) -> Result<(), Behind> {
        self.wanted.send_if_modified(|wanted| std::mem::replace(wanted, end.max(*wanted)) < end);
        let mut applied = self.applied.subscribe();
        let reached = timeout(APPLY_TIMEOUT, applied.wait_for(|applied| *applied >= end));
        self.unless_ended(reached).await?.map(drop).map_err(|_| Behind::Lags)
    }

    /// Passes entries of the cluster itself at the end of the log, for ever, since `follow` does
    /// not return these. It looks once for all requests: each look may read a large entry.
    async fn skip_own_entries(&self) {
        let (mut wanted, mut delay) = (self.wanted.subscribe(), APPLY_DELAY);
        while let Ok(end) = wanted.wait_for(|end| *end > self.applied()).await.map(|end| *end) {
            let from = self.applied();
            sleep(delay).await;
            if from == self.applied() && self.log.entries(from..end).next().await.is_none() {
                self.advance(end);
            }
            let is_stuck = from == self.applied();
            delay = if is_stuck { (delay * 2).min(APPLY_DELAY_MAX) } else { APPLY_DELAY };
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use loglog_client::MemoryLog;

    use super::*;

    #[tokio::test]
    async fn waits_fail_at_once_when_the_gateway_has_ended() {
        let progress = Progress::new(MemoryLog::new().client().clone(), Offset::ZERO);
        let running = Arc::clone(&progress).run();
        let mut waiting = Box::pin(progress.catch_up());
        assert!((&mut waiting).now_or_never().is_none());
        drop(running);
        for wait in [waiting.boxed(), progress.reach(Offset::new(1)).boxed()] {
            assert!(matches!(wait.now_or_never(), Some(Err(Behind::Ended))));
        }
    }
}
