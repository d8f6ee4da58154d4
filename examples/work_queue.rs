//! A work queue: producers add jobs, workers claim them through the log, one worker dies, and each
//! job is done once.
//!
//! ```sh
//! cargo run --example work_queue                      # three nodes in this program
//! cargo run --example work_queue 127.0.0.1:19194      # or nodes that run already
//! ```
//!
//! The first claim of a job in the log counts, so a job has one holder at a time, and it is
//! recorded as done once. But it may be _executed_ twice, if a worker executes it and dies before
//! it says so. So make jobs repeatable, or send the claim's offset along and refuse lower ones.

mod common;

use std::collections::{BTreeMap, HashMap};
use std::io::{self, Read, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use common::{Failure, Logs};
use loglog::{ApplyError, Client, Entry, Offset, Replica, ReplicaOptions, StateMachine};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

/// How long a worker may be silent about a job before another one takes it.
const PATIENCE: Duration = Duration::from_millis(300);

/// The text of a job, and the claim that counts.
type Job = (String, Option<Offset>);

/// The state: jobs by the offsets of their entries.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Queue {
    open: BTreeMap<Offset, Job>,
    /// How often each job was recorded as done.
    done: BTreeMap<Offset, u32>,
}

/// Entries are lines: `queue job TEXT`, `queue claim JOB BEFORE` and `queue done JOB CLAIM`.
/// `BEFORE` is the claim that this one replaces, or 0.
impl StateMachine for Queue {
    fn apply(&mut self, entry: &Entry) -> Result<(), ApplyError> {
        let Ok(text) = std::str::from_utf8(&entry.payload) else { return Ok(()) };
        let Some(line) = text.strip_prefix("queue ") else { return Ok(()) };
        if let Some(text) = line.strip_prefix("job ") {
            self.open.insert(entry.offset, (text.to_owned(), None));
            return Ok(());
        }
        // What makes no sense is skipped: an error would stop every worker for good.
        let [verb, job, claim] = line.split(' ').collect::<Vec<_>>()[..] else { return Ok(()) };
        let (Ok(job), Ok(claim)) = (job.parse(), claim.parse()) else { return Ok(()) };
        // The job is done already.
        let Some((_, claimed)) = self.open.get_mut(&job) else { return Ok(()) };
        match verb {
            // Only the first claim that replaces the last one counts.
            "claim" if claimed.unwrap_or(Offset::ZERO) == claim => *claimed = Some(entry.offset),
            // Only the holder may say so, and not a worker that was replaced.
            "done" if *claimed == Some(claim) => {
                self.open.remove(&job);
                *self.done.entry(job).or_default() += 1;
            }
            _ => {}
        }
        Ok(())
    }

    // A queue that lives long takes snapshots, as `key_value` does.
    fn snapshot(&self, to: &mut dyn Write) -> io::Result<()> {
        Ok(serde_json::to_writer(to, &(&self.open, &self.done))?)
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        (self.open, self.done) = serde_json::from_reader(from)?;
        Ok(())
    }
}

/// Claims and executes jobs for ever, or dies during its first one.
async fn work(
    number: usize,
    log: Client,
    dies: bool,
    executed: Arc<AtomicU64>,
) -> Result<(), Failure> {
    let mut replica = Replica::open(log, Queue::default(), ReplicaOptions::default()).await?;
    // When this worker saw each claim, by its own clock.
    let mut seen: HashMap<Offset, Instant> = HashMap::new();
    loop {
        replica.catch_up().await?;
        let is_free = |(_, (_, claim)): &(Offset, Job)| {
            claim.is_none_or(|claim| {
                seen.entry(claim).or_insert_with(Instant::now).elapsed() > PATIENCE
            })
        };
        let mut free: Vec<_> = replica.state().open.clone().into_iter().filter(is_free).collect();
        if free.is_empty() {
            // Wait for an entry, or until a worker has been silent for too long.
            if let Ok(next) = timeout(PATIENCE / 3, replica.next()).await {
                next?;
            }
            continue;
        }
        // Each worker tries another job, so that fewer claims fail.
        let (job, (text, before)) = free.swap_remove(number % free.len());
        let before = before.unwrap_or(Offset::ZERO);
        let claim = replica.log().append(format!("queue claim {job} {before}")).await?;
        replica.catch_up_to(claim.end).await?;
        let Some((_, Some(counts))) = replica.state().open.get(&job) else { continue };
        if *counts != claim.offset {
            continue; // Another's claim came first.
        }
        let why = if before == Offset::ZERO {
            ""
        } else {
            ", because its worker was silent for too long"
        };
        println!("worker {number}: {text} (claim {}{why})", claim.offset);
        executed.fetch_add(1, Ordering::Relaxed);
        if dies {
            println!("worker {number} dies during its job");
            return Ok(());
        }
        tokio::time::sleep(Duration::from_millis(10)).await; // The work.
        replica.log().append(format!("queue done {job} {}", claim.offset)).await?;
    }
}

/// Adds jobs. Once acknowledged, they are in the queue whatever happens.
async fn produce(name: &str, log: Client, count: u32) -> Result<Vec<Offset>, Failure> {
    let mut jobs = Vec::new();
    for number in 1..=count {
        jobs.push(log.append(format!("queue job {name}'s job {number}")).await?.offset);
    }
    Ok(jobs)
}

#[tokio::main]
async fn main() -> Result<(), Failure> {
    let logs = Logs::open().await?;
    let [one, two, three] = logs.clients.clone();

    let executed = Arc::new(AtomicU64::new(0));
    // The worker that will die begins alone.
    let (some, more, ()) = tokio::try_join!(
        produce("anna", one.clone(), 6),
        produce("bert", two.clone(), 6),
        work(1, two.clone(), true, executed.clone()),
    )?;
    let jobs = [some, more].concat();
    let mut workers = JoinSet::new();
    for (number, log) in [(2, two), (3, three)] {
        workers.spawn(work(number, log, false, executed.clone()));
    }

    // This replica watches, and stops the others when all jobs are done.
    let mut replica = Replica::open(one, Queue::default(), ReplicaOptions::default()).await?;
    while !jobs.iter().all(|job| replica.state().done.contains_key(job)) {
        tokio::select! {
            applied = replica.next() => drop(applied?),
            // This is an error, since workers never end otherwise.
            Some(ended) = workers.join_next() => ended??,
        }
    }
    workers.shutdown().await;
    let done: u32 = jobs.iter().map(|job| replica.state().done[job]).sum();
    println!(
        "{} jobs, executed {} times, recorded as done {done} times",
        jobs.len(),
        executed.load(Ordering::Relaxed)
    );
    assert_eq!(done as usize, jobs.len());

    logs.close().await?;
    println!("done");
    Ok(())
}
