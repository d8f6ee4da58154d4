//! Checks a state machine: programs that use it run in simulated time while nodes, networks and the
//! programs themselves fail, and replicas of it are compared after each entry.
//!
//! ```text
//!     programs ─► log of three nodes ─► replicas ─► equal? invariants? ─► at rest in the end?
//!        ▲               ▲                 ▲
//!        └────────────── faults ───────────┘
//! ```
//!
//! Source: docs/simulation.md, which says how to write such a test.

mod place;
mod plan;
mod program;
mod replica;
mod report;
mod seed;
mod service;
mod states;

use std::error::Error;
use std::fmt::Debug;
use std::sync::Arc;
use std::thread;

use loglog_client::StateMachine;
use parking_lot::Mutex;

pub use self::plan::Host;
use self::plan::{Invariant, Plan};
use self::report::{SEED_VARIABLE, Total};
pub use self::service::{ServiceCheck, check_service};

/// A state machine, the programs that use it, and what must hold. [`Check::run`] runs it.
#[must_use = "nothing is checked until it runs"]
pub struct Check<S>(Plan<S>);

/// Checks the state machine that `new` makes, such as `Bank::default`.
pub fn check<S>(new: impl Fn() -> S + Send + Sync + 'static) -> Check<S>
where
    S: StateMachine + PartialEq + Debug + 'static,
{
    Check(Plan { new: Box::new(new), programs: Vec::new(), invariants: Vec::new(), service: None })
}

impl<S> Check<S>
where
    S: StateMachine + PartialEq + Debug + 'static,
{
    /// Runs `program` on three machines. It is killed at any moment and started again, also when it
    /// has returned. An error ends it as a crash does. Once nothing fails any more, it must
    /// return `Ok`.
    pub fn program<F>(mut self, program: impl Fn(Host) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<(), Box<dyn Error>>> + 'static,
    {
        self.0.programs.push(Arc::new(move |host| Box::pin(program(host))));
        self
    }

    /// Must hold for the state of every replica after every entry.
    pub fn invariant(
        mut self,
        name: impl Into<String>,
        holds: impl Fn(&S) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.0.invariants.push(Invariant { name: name.into(), holds: Box::new(holds) });
        self
    }

    /// Runs each seed, several at a time. If the environment has `LOGLOG_SEED`, only that one.
    ///
    /// # Panics
    /// A seed fails. The text says how, and how to run this seed again.
    #[track_caller]
    pub fn run(self, seeds: impl IntoIterator<Item = u64>) {
        if let Err(why) = self.try_run(seeds) {
            panic!("{why}");
        }
    }

    /// As [`Check::run`], for programs that go on after a failure.
    ///
    /// # Errors
    /// What failed, and how to run this seed again.
    pub fn try_run(self, seeds: impl IntoIterator<Item = u64>) -> Result<(), String> {
        let only = seed_to_repeat()?;
        let seeds = only.map_or_else(|| seeds.into_iter().collect(), |seed| vec![seed]);
        let (plan, seeds) = (Arc::new(self.0), Mutex::new(seeds.into_iter()));
        let (failed, total) = (Mutex::new(None), Mutex::new(Total::default()));
        let work = || {
            while failed.lock().is_none()
                && let Some(seed) = next(&seeds)
            {
                let story = seed::run(&plan, seed);
                total.lock().add(&story);
                if story.failure.is_some() || only.is_some() {
                    failed.lock().get_or_insert(story);
                }
            }
        };
        let threads = thread::available_parallelism().map_or(1, usize::from);
        thread::scope(|scope| (0..threads).for_each(|_| drop(scope.spawn(work))));
        let (story, total) = (failed.lock().take(), total.lock());
        println!("{total}");
        match story {
            Some(story) if story.failure.is_some() => Err(story.describe(only.is_some())),
            _ if total.entries == 0 => {
                Err("nothing was checked: the programs have appended no entry".to_owned())
            }
            Some(story) => {
                println!("{}", story.describe(true));
                Ok(())
            }
            None => Ok(()),
        }
    }
}

/// The seed that the environment names.
fn seed_to_repeat() -> Result<Option<u64>, String> {
    let Ok(text) = std::env::var(SEED_VARIABLE) else { return Ok(None) };
    let seed = text.parse().map_err(|_| format!("{SEED_VARIABLE} is a number, not '{text}'"))?;
    Ok(Some(seed))
}

fn next(seeds: &Mutex<impl Iterator<Item = u64>>) -> Option<u64> {
    seeds.lock().next()
}
