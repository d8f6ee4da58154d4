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
use loglog::service::Context;
use loglog::{ApplyError, Client, Replicated, Timed, TimedService};
use serde::{Deserialize, Serialize};

/// How long a worker has a job. It must exceed the longest job.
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
    /// The open jobs that no worker has.
    ready: BTreeSet<u64>,
    /// The others, by the time at which their claims expire.
    claims: BTreeSet<(SystemTime, u64)>,
    dead: Vec<Job>,
    added: u64,
    done: u64,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Command {
    Add(String),
    /// Ends the job that is `done`, and takes the next. One that has failed is retried when its
    /// claim expires.
    Next {
        done: Option<u64>,
    },
}

impl TimedService for Queue {
    type Command = Command;
    type Output = Option<Job>;

    fn apply(&mut self, command: Command, context: &Context) -> Result<Option<Job>, ApplyError> {
        match command {
            Command::Add(task) => {
                self.added += 1;
                self.open.insert(self.added, Job { id: self.added, task, attempts: 0 });
                self.ready.insert(self.added);
                Ok(None)
            }
            Command::Next { done } => {
                if let Some(job) = done.and_then(|id| self.open.remove(&id)) {
                    self.ready.remove(&job.id);
                    self.done += 1;
                }
                Ok(self.take(context.time))
            }
        }
    }

    fn wake_at(&self) -> Option<SystemTime> {
        self.claims.first().map(|(end, _)| *end)
    }

    fn wake(&mut self, context: &Context) -> Result<(), ApplyError> {
        for (_, id) in self.claims.extract_if(..=(context.time, u64::MAX), |_| true) {
            match self.open.get(&id) {
                Some(job) if job.attempts < ATTEMPTS_MAX => drop(self.ready.insert(id)),
                _ => self.dead.extend(self.open.remove(&id)),
            }
        }
        Ok(())
    }
}

impl Queue {
    fn take(&mut self, now: SystemTime) -> Option<Job> {
        let job = self.open.get_mut(&self.ready.pop_first()?)?;
        job.attempts += 1;
        self.claims.insert((now + CLAIM_TIME, job.id));
        Some(job.clone())
    }
}

/// Runs jobs for ever, or dies during its first one.
async fn work(number: u32, log: &Client, dies: bool) -> Result<(), Failure> {
    let (queue, mut done) = (Replicated::open(log, "jobs", Timed(Queue::default())).await?, None);
    loop {
        let Some(job) = queue.propose(Command::Next { done: done.take() }).await? else {
            queue.wait_until(|queue| !queue.ready.is_empty()).await?;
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
    let queue = Replicated::open(one, "jobs", Timed(Queue::default())).await?;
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
