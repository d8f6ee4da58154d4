//! Limits the work on files that connections have in flight, and shares it among their owners.
//!
//! tokio queues wake-ups from other threads apart, and a busy thread takes only one of them after
//! every 30 of its own. So all jobs share one task, which one wake-up serves. Otherwise a busy
//! thread would finish 300 reads a second, and the report of a sync would wait behind them.

use std::sync::OnceLock;
use std::time::{Duration, Instant};

use futures_util::future::BoxFuture;
use futures_util::{StreamExt as _, stream};
use loglog_ingress::{LimitCounter, Owner, Quota};
use loglog_platform::{blocks_read, machine};
use loglog_runtime::thread::spawn_here;
use loglog_runtime::workers::{self, Panicked};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;
use tokio::task::unconstrained;

use crate::view::LogView;

/// A read that took twice as long has waited for its client, or for a disk that hung.
const REST_MAX: Duration = Duration::from_millis(5);

/// Runs jobs within a quota.
#[derive(Debug)]
pub(crate) struct DiskJobs {
    quota: Quota,
    max: usize,
    /// Feeds the task that runs all jobs. It starts on the thread of the first job.
    jobs: OnceLock<UnboundedSender<Job>>,
}

/// Waits for the quota apart from its connection, and ends with it. The connection may itself wait
/// at the scheduler, and must hold no permit then.
type Job = BoxFuture<'static, ()>;

impl DiskJobs {
    /// Lets `max` jobs run at a time.
    pub(crate) fn new(max: usize) -> Self {
        Self { quota: Quota::new(max), max, jobs: OnceLock::new() }
    }

    /// Counts each job that has to wait.
    pub(super) fn count_in(&self, counter: LimitCounter) {
        self.quota.count_in(counter);
    }

    /// Whether so few jobs are in flight that none can be waiting.
    pub(super) fn are_free(&self) -> bool {
        self.quota.held() < self.max / 2
    }

    /// Runs `work` on a thread that may block, when it is the owner's turn.
    pub(super) fn run<T: Send + 'static, W: FnOnce() -> T + Send + 'static>(
        &self,
        owner: Owner,
        work: W,
    ) -> impl Future<Output = Result<T, Panicked>> + use<T, W> {
        let quota = self.quota.clone();
        let in_turn = async move { workers::run_in_turn(quota.take(owner, 1).await, work).await };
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

/// Does `read`. If that has used the disk while the log grew, it rests half as long. A reader
/// would otherwise keep the disk's queue full, and every sync would wait in it.
pub(super) fn share_disk<T>(view: &LogView, read: impl FnOnce() -> T) -> T {
    let (blocks, end, began) = (blocks_read(), view.committed(), Instant::now());
    let result = read();
    if view.committed() > end && blocks_read() > blocks && machine::here().is_none() {
        std::thread::sleep((began.elapsed() / 2).min(REST_MAX));
    }
    result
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
    use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
    use std::sync::{Arc, RwLock};

    use futures_util::future::join_all;

    use super::*;

    #[actix::test]
    #[expect(clippy::await_holding_lock, reason = "the lock stands for a disk that hangs")]
    async fn an_owner_with_many_jobs_has_few_in_flight_and_holds_up_no_other() {
        let turns = DiskJobs::new(16);
        let (disk, begun) = (Arc::new(RwLock::new(())), Arc::new(AtomicUsize::new(0)));
        let hang = disk.write().unwrap();
        let job = |_| {
            let (disk, begun) = (Arc::clone(&disk), Arc::clone(&begun));
            turns.run(Owner::name("a"), move || {
                begun.fetch_add(1, SeqCst);
                drop(disk.read());
            })
        };
        let many: Vec<_> = (0..100).map(job).collect();
        assert_eq!(turns.run(Owner::name("b"), || 7).await.unwrap(), 7);
        assert!(begun.load(SeqCst) <= 8);
        drop(hang);
        join_all(many).await;
        assert_eq!(begun.load(SeqCst), 100);
    }

    #[actix::test]
    async fn a_job_waits_for_one_job_of_each_other_owner() {
        let (turns, done) = (DiskJobs::new(1), Arc::new(AtomicUsize::new(0)));
        let job = |owner: u8| {
            let done = Arc::clone(&done);
            turns.run(Owner::name(&owner.to_string()), move || done.fetch_add(1, SeqCst))
        };
        let taken = turns.quota.take(Owner::SERVER, 1).await;
        let crowd: Vec<_> = (0..12).map(|it| job(it % 3)).collect();
        let last = job(3);
        // All these jobs wait before this task ends.
        actix_rt::spawn(async {}).await.unwrap();
        drop(taken);
        assert_eq!(last.await.unwrap(), 3);
        join_all(crowd).await;
    }

    #[actix::test]
    async fn all_dropped_jobs_end_in_one_turn() {
        let (turns, held) = (DiskJobs::new(1), Arc::new(()));
        for _ in 0..10_000 {
            let held = Arc::clone(&held);
            drop(turns.run(Owner::name("a"), move || drop(held)));
        }
        actix_rt::spawn(async {}).await.unwrap();
        assert_eq!(Arc::strong_count(&held), 1);
    }

    #[actix::test]
    async fn a_job_keeps_its_turn_after_its_client_has_gone() {
        let turns = DiskJobs::new(16);
        let (begin, begun) = tokio::sync::oneshot::channel();
        let (disk, answer) = std::sync::mpsc::channel::<()>();
        let job = turns.run(Owner::name("a"), move || (begin.send(()), answer.recv()));
        begun.await.unwrap();
        drop(job);
        // The dropped job ends before this task.
        actix_rt::spawn(async {}).await.unwrap();
        assert_eq!(turns.quota.held(), 1);
        drop(disk);
        turns.quota.take(Owner::SERVER, 16).await;
    }
}
