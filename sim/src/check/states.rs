//! The states of all replicas: compared with each other, with their own snapshots, and with the
//! invariants, after each entry.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;

use loglog_client::{Entry, Offset, StateMachine};
use tokio::sync::Notify;

use super::plan::Plan;
use super::report::{Events, difference, shorten};

/// A replica as reports name it.
#[derive(Clone, Debug)]
pub(super) struct Origin {
    pub(super) number: u32,
    /// Where its state came from when it was started.
    pub(super) from: String,
}

impl std::fmt::Display for Origin {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "replica {}, started from {}", self.number, self.from)
    }
}

pub(super) struct States<S> {
    pub(super) plan: Arc<Plan<S>>,
    pub(super) events: Events,
    /// After each entry, the state of the replica that was first there.
    known: RefCell<BTreeMap<Offset, (S, Origin)>>,
    failure: RefCell<Option<String>>,
    has_failed: Notify,
    pub(super) applied: Cell<u64>,
    /// The log begins after the newest known state, so no replica can go on.
    pub(super) are_cut_off: Cell<bool>,
    /// How far each replica has come.
    places: RefCell<BTreeMap<u32, Offset>>,
}

impl<S> States<S>
where
    S: StateMachine + PartialEq + Debug + 'static,
{
    pub(super) fn new(plan: Arc<Plan<S>>, events: Events) -> Self {
        Self {
            plan,
            events,
            known: RefCell::default(),
            failure: RefCell::default(),
            has_failed: Notify::new(),
            applied: Cell::new(0),
            are_cut_off: Cell::new(false),
            places: RefCell::default(),
        }
    }

    /// The first failure is what the run comes to.
    pub(super) fn fail(&self, why: String) {
        self.failure.borrow_mut().get_or_insert(why);
        self.has_failed.notify_one();
    }

    /// Returns once something has failed.
    pub(super) async fn failed(&self) -> String {
        loop {
            if let Some(why) = self.failure.borrow_mut().take() {
                return why;
            }
            self.has_failed.notified().await;
        }
    }

    /// Behind the last entry that any replica has applied.
    pub(super) fn end(&self) -> Offset {
        self.known.borrow().last_key_value().map_or(Offset::ZERO, |(at, _)| *at)
    }

    /// A snapshot of the newest state, and the offset up to which it goes.
    pub(super) fn newest(&self) -> Option<(Offset, Vec<u8>)> {
        let known = self.known.borrow();
        let (at, (state, _)) = known.last_key_value()?;
        let mut bytes = Vec::new();
        state.snapshot(&mut bytes).ok()?;
        Some((*at, bytes))
    }

    /// A replica is started with the state before `at`.
    pub(super) fn start(&self, replica: u32, at: Offset) {
        self.places.borrow_mut().insert(replica, at);
    }

    pub(super) fn are_all_at(&self, end: Offset) -> bool {
        self.places.borrow().values().all(|at| *at == end)
    }

    /// A replica has applied `entry`.
    pub(super) fn compare(&self, entry: &Entry, state: &S, origin: &Origin) {
        self.applied.set(self.applied.get() + 1);
        self.start(origin.number, entry.end);
        if let Err(why) = self.judge(entry, state, origin) {
            self.fail(why);
        }
    }

    fn judge(&self, entry: &Entry, state: &S, origin: &Origin) -> Result<(), String> {
        let after = format!("after the entry at {}, {}", entry.offset, shorten(&entry.payload));
        let mut known = self.known.borrow_mut();
        if let Some((other, first)) = known.get(&entry.end) {
            if other != state {
                return Err(format!(
                    "two replicas differ {after}\n  - {first}\n  + {origin}\n{}",
                    difference(other, state)
                ));
            }
        } else {
            self.events.tell(&format!("entry at {}: {}", entry.offset, shorten(&entry.payload)));
            let mut copy = (self.plan.new)();
            let mut bytes = Vec::new();
            state
                .snapshot(&mut bytes)
                .map_err(|error| format!("snapshot fails {after}: {error}"))?;
            copy.restore(&mut bytes.as_slice())
                .map_err(|error| format!("restore fails {after}: {error}"))?;
            if copy != *state {
                return Err(format!(
                    "the snapshot does not hold the whole state {after}\n  - the state\n  + what \
                     was restored from its snapshot\n{}",
                    difference(state, &copy)
                ));
            }
            known.insert(entry.end, (copy, origin.clone()));
        }
        let broken = self.plan.invariants.iter().find(|invariant| !(invariant.holds)(state));
        broken.map_or(Ok(()), |invariant| {
            Err(format!("broken: {} {after}\n  {origin}\n{state:#?}", invariant.name))
        })
    }
}
