//! A work queue with retries and dead letters. One worker dies, and one job always fails.
//!
//! ```sh
//! cargo run --example work_queue                      # three nodes in this program
//! cargo run --example work_queue 127.0.0.1:19194      # or nodes that run already
//! ```
//!
//! A job has one worker at a time, and is recorded as done once. But it runs again if its worker
//! dies before it says so. So make jobs idempotent. `work_queue.py` is the same in Python.

mod common;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, SystemTime};

use common::{Failure, Logs};
use loglog::{ApplyError, Client, Replicated, Service};
use serde::{Deserialize, Serialize};

/// How long a worker has a job. It must exceed the longest job plus the difference of the clocks.
const CLAIM_TIME: Duration = Duration::from_secs(1);
const ATTEMPTS_MAX: u32 = 3;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Job {
    id: u64,
    task: String,
    attempts: u32,
}

#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Queue {
    open: BTreeMap<u64, Job>,
    /// From when on each open job may be taken. A claim moves its job to a later time.
    due: BTreeSet<(Duration, u64)>,
    dead: Vec<Job>,
    added: u64,
    done: u64,
}

/// `apply` must not read a clock, so the commands bring the time.
#[derive(Serialize, Deserialize)]
pub(crate) enum Command {
    Add(String),
    /// Ends the job that is `done`, and takes the next. One that has failed is retried when its
    /// claim expires.
    Next {
        done: Option<u64>,
        now: Duration,
    },
}

impl Service for Queue {
    type Command = Command;
    type Output = Option<Job>;

    fn apply(&mut self, command: Command) -> Result<Option<Job>, ApplyError> {
        match command {
            Command::Add(task) => {
                self.added += 1;
                self.open.insert(self.added, Job { id: self.added, task, attempts: 0 });
                self.due.insert((Duration::ZERO, self.added));
                Ok(None)
            }
            Command::Next { done, now } => {
                self.done += u64::from(done.and_then(|id| self.open.remove(&id)).is_some());
                Ok(self.take(now))
            }
        }
    }
}

impl Queue {
    fn has_due(&self, now: Duration) -> bool {
        self.due.first().is_some_and(|(due, _)| *due <= now)
    }

    fn take(&mut self, now: Duration) -> Option<Job> {
        while self.has_due(now) {
            let (_, id) = self.due.pop_first()?;
            match self.open.get_mut(&id) {
                Some(job) if job.attempts < ATTEMPTS_MAX => {
                    job.attempts += 1;
                    self.due.insert((now + CLAIM_TIME, id));
                    return Some(job.clone());
                }
                _ => self.dead.extend(self.open.remove(&id)),
            }
        }
        None
    }
}

fn now() -> Duration {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default()
}

/// Runs jobs for ever, or dies during its first one.
async fn work(number: u32, log: &Client, dies: bool) -> Result<(), Failure> {
    let (queue, mut done) = (Replicated::open(log, "jobs", Queue::default()).await?, None);
    loop {
        let Some(job) = queue.propose(Command::Next { done: done.take(), now: now() }).await?
        else {
            // A claim expires without a command, so the wait begins anew now and then.
            let wait = || queue.wait_until(|queue| queue.has_due(now()));
            while tokio::time::timeout(CLAIM_TIME / 4, wait()).await.is_err() {}
            continue;
        };
        println!("worker {number}: {}, attempt {}", job.task, job.attempts);
        if dies {
            println!("worker {number} dies during its job");
            return Ok(());
        }
        done = (job.task != "divide by zero").then_some(job.id);
    }
}

#[tokio::main]
async fn main() -> Result<(), Failure> {
    let logs = Logs::open().await?;
    let [one, two, three] = &logs.clients;
    let queue = Replicated::open(one, "jobs", Queue::default()).await?;
    let (done, dead) = queue.read(|queue| (queue.done, queue.dead.len())).await?;
    for task in (1..=11).map(|it| format!("resize picture {it}")).chain(["divide by zero".into()]) {
        queue.propose(Command::Add(task)).await?;
    }
    work(1, one, true).await?;
    tokio::select! {
        ended = work(2, two, false) => ended?,
        ended = work(3, three, false) => ended?,
        emptied = queue.wait_until(|queue| queue.open.is_empty()) => emptied?,
    }
    queue.read_local(|it| {
        println!("{} done, dead letters: {:?}", it.done - done, &it.dead[dead..])
    })?;
    logs.close().await?;
    println!("done");
    Ok(())
}
