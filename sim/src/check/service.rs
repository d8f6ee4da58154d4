//! Checks a [`Service`]. Its watching replicas are real ones, which write snapshots and trim often.

use std::error::Error;
use std::fmt::{self, Debug};
use std::io::{self, Read, Write};
use std::rc::Rc;
use std::time::Duration;

use loglog_client::service::untyped::{Command, Feed, Link, SavedState, Step};
use loglog_client::{
    ApplyError, Entry, Length, Sequence, Service, ServiceError, ServiceOptions, StateMachine,
    TermTag, WriterId,
};
use tokio::time::{sleep, timeout};

use super::place::{ProgramHost, connect, draw_clock_error, draw_time};
use super::replica::LIFE;
use super::states::{Origin, States};
use super::{Check, Host, check};

/// A few commands.
const SNAPSHOT_EVERY: Length = Length::new(1 << 10);

/// A service, the programs that use it, and what must hold. [`ServiceCheck::run`] runs it.
#[must_use = "nothing is checked until it runs"]
pub struct ServiceCheck<S>(Check<ByEntries<S>>);

/// Checks the service with this `name`, whose first state `first` makes. The programs open it as
/// they do in production.
pub fn check_service<S>(
    name: &str,
    first: impl Fn() -> S + Send + Sync + 'static,
) -> ServiceCheck<S>
where
    S: Service + PartialEq + Debug,
{
    let mut check = check(move || ByEntries(first()));
    check.0.service = Some((name.to_owned(), S::VERSION));
    ServiceCheck(check)
}

impl<S: Service + PartialEq + Debug> ServiceCheck<S> {
    /// As [`Check::program`].
    pub fn program<F>(self, program: impl Fn(Host) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<(), Box<dyn Error>>> + 'static,
    {
        Self(self.0.program(program))
    }

    /// Must hold for the state of every replica after every command.
    pub fn invariant(
        self,
        name: impl Into<String>,
        holds: impl Fn(&S) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self(self.0.invariant(name, move |state| holds(&state.0)))
    }

    /// As [`Check::run`].
    ///
    /// # Panics
    /// A seed fails. The text says how, and how to run this seed again.
    #[track_caller]
    pub fn run(self, seeds: impl IntoIterator<Item = u64>) {
        self.0.run(seeds);
    }

    /// As [`Check::try_run`].
    ///
    /// # Errors
    /// What failed, and how to run this seed again.
    pub fn try_run(self, seeds: impl IntoIterator<Item = u64>) -> Result<(), String> {
        self.0.try_run(seeds)
    }
}

/// A service as a state machine whose entries are single commands.
#[derive(PartialEq)]
struct ByEntries<S>(S);

impl<S: Debug> Debug for ByEntries<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<S: Service> StateMachine for ByEntries<S> {
    fn apply(&mut self, entry: &Entry) -> Result<(), ApplyError> {
        self.0.apply(rmp_serde::from_slice(&entry.payload)?).map(drop)
    }

    fn snapshot(&self, to: &mut dyn Write) -> io::Result<()> {
        self.0.snapshot(to)
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        S::restore(from).map(|state| self.0 = state)
    }
}

/// Runs a replica again and again, until nothing fails any more.
pub(super) async fn supervise<S>(place: Rc<ProgramHost>, states: Rc<States<S>>, number: u32)
where
    S: StateMachine + PartialEq + Debug + 'static,
{
    let mut chance = place.world.chance(&format!("replica {number}"));
    loop {
        let machine = place.machine();
        machine.set_clock_error(draw_clock_error(&mut chance));
        let own = Rc::clone(&states);
        let mut process = machine.run(async move { watch(&own, number, false).await });
        loop {
            match timeout(draw_time(&mut chance, LIFE), &mut process).await {
                // Both a failure and a panic end the simulation.
                Ok(ended) => {
                    ended.and_then(Result::err).into_iter().for_each(|why| states.fail(why));
                    return std::future::pending().await;
                }
                Err(_) if place.is_calm.get() => {}
                Err(_) => break,
            }
        }
        place.retire(&machine).await;
    }
}

/// Runs a new replica, for ever unless it `ends_when_ready`.
pub(super) async fn watch<S>(
    states: &States<S>,
    number: u32,
    ends_when_ready: bool,
) -> Result<(), String>
where
    S: StateMachine + PartialEq + Debug + 'static,
{
    let (name, version) = states.plan.service.as_ref().expect("the plan is that of a service");
    let version = *version;
    let first = save(&(states.plan.new)()).map_err(|why| format!("snapshot fails: {why}"))?;
    let log = connect(Duration::from_secs(1)).await;
    let options = ServiceOptions::default().snapshot_every(SNAPSHOT_EVERY).trim(true);
    loop {
        let running = async {
            let (link, feed) = Link::open(&log, name, version, first.clone(), options).await?;
            tokio::select! {
                biased;
                why = follow(states, feed, number) => Err(why),
                ready = link.ready(), if ends_when_ready => ready,
            }
        };
        match running.await {
            Err(why) if why.is_retryable() => sleep(Duration::from_millis(100)).await,
            ended => return ended.map_err(|why| format!("replica {number} cannot go on: {why}")),
        }
    }
}

fn save(state: &impl StateMachine) -> Result<SavedState, String> {
    let mut saved = SavedState::default();
    state.snapshot(&mut saved).map(|()| saved).map_err(|why| why.to_string())
}

async fn follow<S>(states: &States<S>, mut feed: Feed<()>, number: u32) -> ServiceError
where
    S: StateMachine + PartialEq + Debug + 'static,
{
    let (mut state, mut origin) = ((states.plan.new)(), Origin { number, from: String::new() });
    loop {
        match feed.next().await {
            Ok(Step::Restore(at, mut saved)) => {
                origin.from = format!("a snapshot at {at}");
                if let Err(why) = state.restore(&mut saved) {
                    return ServiceError::Restore { at, why: why.to_string() };
                }
            }
            Ok(Step::Apply(commands)) => {
                for command in commands {
                    let entry = as_entry(&command);
                    if let Err(why) = state.apply(&entry) {
                        return ServiceError::Apply { at: command.at, why: why.to_string() };
                    }
                    states.compare(&readable(entry), &state, &origin);
                }
            }
            Ok(Step::Snapshot) => feed.save(None).finish(save(&state)),
            // The check compares whole states after every command.
            Ok(Step::Digest) => feed.compare(None),
            Ok(Step::Migrate(..)) => feed.migrate(Err("a check runs only one version".to_owned())),
            Ok(Step::Reveal) => {}
            Err(why) => return why,
        }
    }
}

/// Its `end` lies within the real entry, and no other command has the same.
fn as_entry(command: &Command<()>) -> Entry {
    Entry {
        offset: command.at,
        end: command.at + Length::new(u64::from(command.number) + 1),
        term: TermTag::new(1),
        writer: WriterId::NONE,
        sequence: Sequence::new(0),
        time: None,
        payload: command.bytes.clone(),
    }
}

/// Gives a report text in place of MessagePack, without the quotes that it would escape.
fn readable(entry: Entry) -> Entry {
    match rmp_serde::from_slice::<serde_json::Value>(&entry.payload) {
        Ok(value) => Entry { payload: value.to_string().replace('"', "").into(), ..entry },
        Err(_) => entry,
    }
}
