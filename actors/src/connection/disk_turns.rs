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

/// Lets `ALL` jobs run at a time, and `OWN` of them for one owner.
#[derive(Debug)]
pub(crate) struct DiskTurns<const ALL: usize = JOBS_MAX, const OWN: usize = OWNER_JOBS_MAX> {
    all: Arc<Semaphore>,
    owners: ByOwner<OwnerTurns<OWN>>,
}

/// Runs one search of the log at a time, since each may read a whole segment.
pub(crate) type SearchTurns = DiskTurns<1, 1>;

#[derive(Debug)]
struct OwnerTurns<const OWN: usize>(Arc<Semaphore>);

impl<const OWN: usize> Default for OwnerTurns<OWN> {
    fn default() -> Self {
        Self(Semaphore::new(OWN).into())
    }
}

/// Waits for a turn in a task of its own, which ends with its connection. The connection may itself
/// wait in the fair queue, and must hold no turn then.
struct Job<T>(JoinHandle<T>);

impl<const ALL: usize, const OWN: usize> Default for DiskTurns<ALL, OWN> {
    fn default() -> Self {
        Self { all: Semaphore::new(ALL).into(), owners: ByOwner::default() }
    }
}

impl<const ALL: usize, const OWN: usize> DiskTurns<ALL, OWN> {
    /// Whether so few jobs are in flight that no owner can be waiting for a turn.
    pub(super) fn are_free(&self) -> bool {
        ALL - self.all.available_permits() < OWN
    }

    /// Runs `work` on a thread that may block, when it is the owner's turn.
    pub(super) fn run<T: Send + 'static, W: FnOnce() -> T + Send + 'static>(
        &self,
        owner: u64,
        work: W,
    ) -> impl Future<Output = Result<T, Panicked>> + use<T, W, ALL, OWN> {
        let (all, own) = (Arc::clone(&self.all), self.owners.of(owner));
        let mut job = Job(actix_rt::spawn(async move {
            let permits = (Arc::clone(&own.0).acquire_owned().await, all.acquire_owned().await);
            workers::run_in_turn((permits, own), work).await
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
        let turns = <DiskTurns>::default();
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

    /// Found by an adversary, who hung up after each read and so took all workers.
    #[actix::test]
    async fn a_job_keeps_its_turn_after_its_client_has_gone() {
        let turns = <DiskTurns>::default();
        let (begin, begun) = tokio::sync::oneshot::channel();
        let (disk, answer) = std::sync::mpsc::channel::<()>();
        let job = turns.run(1, move || (begin.send(()), answer.recv()));
        begun.await.unwrap();
        drop(job);
        // The aborted task ends before this one.
        actix_rt::spawn(async {}).await.unwrap();
        assert_eq!(turns.all.available_permits(), JOBS_MAX - 1);
        assert_eq!(turns.owners.of(1).0.available_permits(), OWNER_JOBS_MAX - 1);
        drop(disk);
        drop(turns.all.acquire_many(u32::try_from(JOBS_MAX).unwrap()).await);
    }
}
