//! Limits the work on files that connections have in flight, and shares it among their owners.
//!
//! tokio queues wake-ups from other threads apart, and a busy thread takes only one of them after
//! every 30 of its own. So all jobs share one task, which one wake-up serves. Otherwise a busy
//! thread would finish 300 reads a second, and the report of a sync would wait behind them.

use std::sync::{Arc, OnceLock};

use futures_util::future::BoxFuture;
use futures_util::{StreamExt as _, stream};
use loglog_runtime::thread::spawn_here;
use loglog_runtime::workers::{self, Panicked};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::{Mutex, Semaphore, oneshot};
use tokio::task::unconstrained;

use crate::budget::owners::ByOwner;

/// Jobs in flight. A disk gains little from more.
const JOBS_MAX: usize = 32;
/// Those of one owner, which leave the rest to others.
const OWNER_JOBS_MAX: usize = 8;

/// Lets `ALL` jobs run at a time, and `OWN` of them for one owner.
#[derive(Debug)]
pub(crate) struct DiskTurns<const ALL: usize = JOBS_MAX, const OWN: usize = OWNER_JOBS_MAX> {
    all: Arc<Semaphore>,
    owners: ByOwner<OwnerTurns<OWN>>,
    /// Feeds the task that runs all jobs. It starts on the thread of the first job.
    jobs: OnceLock<UnboundedSender<Job>>,
}

/// Runs one search of the log at a time, since each may read a whole segment.
pub(crate) type SearchTurns = DiskTurns<1, 1>;

#[derive(Debug)]
struct OwnerTurns<const OWN: usize> {
    jobs: Arc<Semaphore>,
    /// Only one job waits among those of other owners, so an owner gains nothing by many.
    waiting: Mutex<()>,
}

impl<const OWN: usize> Default for OwnerTurns<OWN> {
    fn default() -> Self {
        Self { jobs: Semaphore::new(OWN).into(), waiting: Mutex::default() }
    }
}

/// Waits for a turn apart from its connection, and ends with it. The connection may itself wait in
/// the fair queue, and must hold no turn then.
type Job = BoxFuture<'static, ()>;

impl<const ALL: usize, const OWN: usize> Default for DiskTurns<ALL, OWN> {
    fn default() -> Self {
        Self { all: Semaphore::new(ALL).into(), owners: ByOwner::default(), jobs: OnceLock::new() }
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
        let in_turn = async move {
            let of_owner = Arc::clone(&own.jobs).acquire_owned().await;
            let waiting = own.waiting.lock().await;
            let permits = (of_owner, all.acquire_owned().await);
            drop(waiting);
            workers::run_in_turn((permits, own), work).await
        };
        let (mut tell, told) = oneshot::channel();
        let job = async move {
            tokio::select! {
                biased;
                () = unconstrained(tell.closed()) => {}
                outcome = in_turn => drop(tell.send(outcome)),
            }
        };
        // If the task has ended, the job is dropped, and `told` says so.
        let _ = self.jobs.get_or_init(start_task).send(Box::pin(job));
        async { told.await.unwrap_or_else(|_| Err(Panicked("the node is stopping".to_owned()))) }
    }
}

/// Jobs are taken, and dropped ones end, outside tokio's budget for a task. Otherwise clients that
/// ask and hang up could add them faster than they go.
fn start_task() -> UnboundedSender<Job> {
    let (jobs, queue) = unbounded_channel::<Job>();
    let queue = stream::unfold(queue, async |mut queue| {
        unconstrained(queue.recv()).await.map(|job| (job, queue))
    });
    spawn_here(queue.for_each_concurrent(None, |job| job));
    jobs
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

    /// Found by an adversary: a read waited for eight jobs of each of 200 addresses.
    #[actix::test]
    async fn a_job_waits_for_one_job_of_each_other_owner() {
        let (turns, done) = (DiskTurns::<1, 8>::default(), Arc::new(AtomicUsize::new(0)));
        let job = |owner| {
            let done = Arc::clone(&done);
            turns.run(owner, move || done.fetch_add(1, SeqCst))
        };
        let taken = turns.all.acquire().await.unwrap();
        let crowd: Vec<_> = (0..12).map(|it| job(it % 3)).collect();
        let last = job(3);
        // All these jobs wait before this task ends.
        actix_rt::spawn(async {}).await.unwrap();
        drop(taken);
        assert_eq!(last.await.unwrap(), 3);
        join_all(crowd).await;
    }

    /// Found by an adversary: they piled up without bound, and others waited behind them.
    #[actix::test]
    async fn all_dropped_jobs_end_in_one_turn() {
        let (turns, held) = (SearchTurns::default(), Arc::new(()));
        for _ in 0..10_000 {
            let held = Arc::clone(&held);
            drop(turns.run(1, move || drop(held)));
        }
        actix_rt::spawn(async {}).await.unwrap();
        assert_eq!(Arc::strong_count(&held), 1);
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
        // The dropped job ends before this task.
        actix_rt::spawn(async {}).await.unwrap();
        assert_eq!(turns.all.available_permits(), JOBS_MAX - 1);
        assert_eq!(turns.owners.of(1).jobs.available_permits(), OWNER_JOBS_MAX - 1);
        drop(disk);
        drop(turns.all.acquire_many(u32::try_from(JOBS_MAX).unwrap()).await);
    }
}
