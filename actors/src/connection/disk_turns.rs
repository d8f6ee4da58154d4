//! Limits the work on files that connections have in flight, and shares it among their owners.
//!
//! tokio queues wake-ups from other threads apart, and a busy thread takes only one of them after
//! every 30 of its own. Behind thousands of finished reads, the segment writer's report of a sync
//! would wait for seconds.

use std::sync::Arc;

use tokio::sync::Semaphore;
use tokio::task::JoinHandle;

use crate::budget::owners::ByOwner;
use crate::runtime::workers::{self, Panicked};

/// Jobs in flight. A disk gains little from more.
const JOBS_MAX: usize = 32;
/// Those of one owner, which leave the rest to others.
const OWNER_JOBS_MAX: usize = 8;

#[derive(Debug)]
pub(crate) struct DiskTurns {
    all: Semaphore,
    owners: ByOwner<OwnerTurns>,
}

#[derive(Debug)]
struct OwnerTurns(Semaphore);

impl Default for OwnerTurns {
    fn default() -> Self {
        Self(Semaphore::new(OWNER_JOBS_MAX))
    }
}

/// Ends a job's wait when its connection ends.
struct Job<T>(JoinHandle<T>);

impl Default for DiskTurns {
    fn default() -> Self {
        Self { all: Semaphore::new(JOBS_MAX), owners: ByOwner::default() }
    }
}

impl DiskTurns {
    /// Whether so few jobs are in flight that no owner can be waiting for a turn.
    pub(super) fn are_free(&self) -> bool {
        JOBS_MAX - self.all.available_permits() < OWNER_JOBS_MAX
    }

    /// Runs `work` on a thread that may block, when it is the owner's turn.
    pub(super) fn run<T: Send + 'static, W: FnOnce() -> T + Send + 'static>(
        self: &Arc<Self>,
        owner: u64,
        work: W,
    ) -> impl Future<Output = Result<T, Panicked>> + use<T, W> {
        let (turns, own) = (Arc::clone(self), self.owners.of(owner));
        // A task of its own: the connection may wait for its turn, and must hold no permit then.
        let mut job = Job(actix_rt::spawn(async move {
            let _permits = (own.0.acquire().await, turns.all.acquire().await);
            workers::run(work).await
        }));
        async move { job.outcome().await }
    }
}

impl<T> Job<Result<T, Panicked>> {
    async fn outcome(&mut self) -> Result<T, Panicked> {
        (&mut self.0).await.unwrap_or_else(|error| Err(Panicked(error.to_string())))
    }
}

impl<T> Drop for Job<T> {
    fn drop(&mut self) {
        self.0.abort();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::RwLock;
    use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

    use futures_util::future::join_all;

    use super::*;

    #[actix::test]
    #[expect(clippy::await_holding_lock, reason = "the lock stands for a disk that hangs")]
    async fn an_owner_with_many_jobs_has_few_in_flight_and_holds_up_no_other() {
        let turns = Arc::<DiskTurns>::default();
        let (disk, begun) = (Arc::new(RwLock::new(())), Arc::new(AtomicUsize::new(0)));
        let hang = disk.write().unwrap();
        let job = |_| {
            let (disk, begun) = (Arc::clone(&disk), Arc::clone(&begun));
            turns.run(1, move || {
                begun.fetch_add(1, SeqCst);
                drop(disk.read());
            })
        };
        let many: Vec<_> = (0..100).map(job).collect();
        assert_eq!(turns.run(2, || 7).await.unwrap(), 7);
        assert!(begun.load(SeqCst) <= OWNER_JOBS_MAX);
        drop(hang);
        join_all(many).await;
        assert_eq!(begun.load(SeqCst), 100);
    }
}
