//! Workers: threads for what blocks, such as reading files.
//!
//! The first one is made when a node starts, and never ends. So there is always one to queue for,
//! also where the system allows no further thread; tokio's `spawn_blocking` panics there. All nodes
//! of a process share them. Simulated machines do such work by themselves.

use std::collections::VecDeque;
use std::io;
use std::time::Duration;

use loglog_platform::machine::{self, BlockingWork};
use nix::sys::signal::{SigSet, Signal};
use parking_lot::{Condvar, Mutex};
use tokio::sync::oneshot;

use crate::catch::catch;

/// Slow clients keep a worker each while a file is sent to them.
const WORKERS_MAX: usize = 512;
/// A worker without work ends after so long; the first one does not.
const IDLE_MAX: Duration = Duration::from_secs(10);

/// The work panicked.
#[derive(Clone, Debug, thiserror::Error)]
#[error("it panicked: {0}")]
pub struct Panicked(pub String);

impl From<Panicked> for io::Error {
    fn from(error: Panicked) -> Self {
        Self::other(error)
    }
}

struct Workers {
    most: usize,
    queue: Mutex<JobQueue>,
    has_work: Condvar,
}

struct JobQueue {
    jobs: VecDeque<BlockingWork>,
    workers: usize,
    idle: usize,
}

static WORKERS: Workers = Workers::new(WORKERS_MAX);

/// Makes the worker that never ends, unless it is there.
///
/// # Errors
/// The system allows no further thread.
pub fn start() -> io::Result<()> {
    let mut queue = WORKERS.queue.lock();
    if queue.workers == 0 && machine::here().is_none() { WORKERS.add(&mut queue) } else { Ok(()) }
}

/// Runs `work` in a worker, at once or when one is free; also if the answer is not waited for.
pub fn run<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = Result<T, Panicked>> + Send {
    WORKERS.run(work)
}

/// As [`run`], for work that is limited by a `turn`. That lasts until the work has ended and its
/// result is taken or dropped. So a client gains no turn by hanging up.
pub async fn run_in_turn<T: Send + 'static>(
    turn: impl Send + 'static,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Panicked> {
    run(move || (work(), turn)).await.map(|(result, _)| result)
}

impl Workers {
    const fn new(most: usize) -> Self {
        let queue = JobQueue { jobs: VecDeque::new(), workers: 0, idle: 0 };
        Self { most, queue: Mutex::new(queue), has_work: Condvar::new() }
    }

    fn run<T: Send + 'static>(
        &'static self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = Result<T, Panicked>> + Send {
        let (tell, told) = oneshot::channel();
        let job = Box::new(move || {
            // Nobody may wait for it any more.
            let _ = tell.send(catch(work));
        });
        match machine::here() {
            Some(machine) => machine.run_blocking(job),
            None => self.push(job),
        }
        async {
            match told.await {
                Ok(result) => result.map_err(|panic| Panicked(panic.text)),
                Err(_) => Err(Panicked("its result could not be told".to_owned())),
            }
        }
    }

    fn push(&'static self, job: BlockingWork) {
        let mut queue = self.queue.lock();
        // Without a free worker, those that there are take the jobs one by one.
        if queue.idle <= queue.jobs.len() && queue.workers < self.most {
            let _ = self.add(&mut queue);
        }
        queue.jobs.push_back(job);
        self.has_work.notify_one();
    }

    fn add(&'static self, queue: &mut JobQueue) -> io::Result<()> {
        let is_first = queue.workers == 0;
        let work = move || self.work(is_first);
        std::thread::Builder::new().name("loglog-worker".to_owned()).spawn(work)?;
        queue.workers += 1;
        Ok(())
    }

    fn work(&self, is_first: bool) {
        // `sendfile` to a closed connection raises it, and it ends a program whose `main` is not
        // Rust's. Where it is blocked, the call only fails.
        let _ = SigSet::from(Signal::SIGPIPE).thread_block();
        let mut queue = self.queue.lock();
        loop {
            if let Some(job) = queue.jobs.pop_front() {
                drop(queue);
                // What the job caught is told; a result that panics when it is dropped is not worth
                // a worker.
                let _ = catch(job);
                queue = self.queue.lock();
                continue;
            }
            queue.idle += 1;
            let waited = self.has_work.wait_for(&mut queue, IDLE_MAX);
            queue.idle -= 1;
            if waited.timed_out() && queue.jobs.is_empty() && !is_first {
                queue.workers -= 1;
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[actix::test]
    async fn work_is_done_beside_other_work_and_a_panic_is_told() {
        start().unwrap();
        let (go, wait) = std::sync::mpsc::channel::<()>();
        let held = run(move || wait.recv());
        assert_eq!(run(|| 7).await.unwrap(), 7);
        let panicked = run(|| panic!("no")).await.unwrap_err();
        assert_eq!(panicked.to_string(), "it panicked: no");
        let mask = run(SigSet::thread_get_mask).await.unwrap().unwrap();
        assert!(mask.contains(Signal::SIGPIPE), "a closed connection must not end the program");
        go.send(()).unwrap();
        held.await.unwrap().unwrap();
    }

    #[actix::test]
    async fn one_worker_does_all_where_there_can_be_no_other() {
        static ONE: Workers = Workers::new(1);
        let results: Vec<_> = (0..100).map(|number| ONE.run(move || number)).collect();
        for (number, result) in results.into_iter().enumerate() {
            assert_eq!(result.await.unwrap(), number);
        }
        assert_eq!(ONE.queue.lock().workers, 1);
    }
}
