//! Shares one thread fairly among thousands of actors that work for clients.
//!
//! tokio runs tasks in the order in which they were woken. Beside 10,000 busy connections, each
//! step of an append, and each heartbeat, would wait for all of them. So these actors together get
//! one [`SLICE_US`] between two turns of the thread's other tasks. The rest wait here, as in fair
//! queueing (Demers, Keshav and Shenker, 1989): an actor waits in proportion to what its last turn
//! took, times the number of its owner's actors that wait.
//!
//! Keeps:  while a slice is enough for all, nobody waits and tokio's order stands.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};

use tokio::sync::Notify;
use tokio::task::yield_now;

use crate::runtime::stats::lock;

/// Long enough for some hundred appends, which then share a sync. An append takes five steps, and
/// each may wait for a slice or two.
pub(crate) const SLICE_US: u64 = 5_000;
/// What a turn counts for at least: about one `recv` or `send`.
const COST_MIN_US: u64 = 5;
/// After so long an actor takes no more work in one turn. No turn counts for more, since the system
/// may have interrupted it.
pub(crate) const SHORT_TURN_US: u64 = 100;
/// An actor that gave way in its last two turns waits so many times longer. It has a backlog
/// anyway, whereas the client of another waits for this very turn.
const BACKLOG_FACTOR: u64 = 32;

/// The actors of one thread that wait for their turn.
#[derive(Debug, Default)]
pub(crate) struct FairQueue {
    state: Mutex<State>,
    slice_is_over: Notify,
}

#[derive(Debug, Default)]
struct State {
    /// Of the present slice.
    used_us: u64,
    /// New ranks count from here. It advances with the work of actors that have waited, but not
    /// beyond their ranks: neither a crowd that is early nor one that is late holds up a newcomer.
    rank: u64,
    arrivals: u64,
    waiting: BTreeMap<Position, Waiter>,
    /// How many actors of each owner wait.
    owners: HashMap<u64, u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    rank: u64,
    arrival: u64,
}

#[derive(Debug)]
struct Waiter {
    owner: u64,
    cost_us: u64,
    waker: Waker,
}

/// One actor's membership in a [`FairQueue`].
#[derive(Debug)]
pub(crate) struct FairShare {
    queue: Arc<FairQueue>,
    owner: u64,
    /// What its last turn took.
    cost_us: u64,
    /// Turns in a row in which it gave way.
    gave_way: u8,
    /// Set from the moment it has to wait until it runs. It is called once it is out of the queue.
    position: Option<Position>,
}

impl FairQueue {
    /// A share for one more actor. The actors of one `owner` together get as much as another's.
    pub(crate) fn share(self: &Arc<Self>, owner: u64) -> FairShare {
        FairShare {
            queue: Arc::clone(self),
            owner,
            cost_us: COST_MIN_US,
            gave_way: 0,
            position: None,
        }
    }

    /// Begins one slice after the other. It must run on the actors' thread, and never ends.
    pub(crate) async fn run(self: Arc<Self>) {
        loop {
            self.slice_is_over.notified().await;
            loop {
                // Behind every task that is ready, and behind a look at the sockets.
                yield_now().await;
                if !self.begin_slice() {
                    break;
                }
            }
        }
    }

    /// Calls as many as will fill a slice. Returns whether others still wait.
    fn begin_slice(&self) -> bool {
        let mut state = lock(&self.state);
        state.used_us = 0;
        let mut expected_us = 0;
        while expected_us < SLICE_US
            && let Some((&first, _)) = state.waiting.first_key_value()
            && let Some(waiter) = state.remove(first)
        {
            expected_us += waiter.cost_us;
            waiter.waker.wake();
        }
        !state.waiting.is_empty()
    }
}

impl State {
    fn remove(&mut self, position: Position) -> Option<Waiter> {
        let waiter = self.waiting.remove(&position)?;
        match self.owners.get_mut(&waiter.owner) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(self.owners.remove(&waiter.owner)),
        }
        Some(waiter)
    }
}

impl FairShare {
    /// Ready if the actor may have a turn now. [`FairShare::used`] must follow the turn.
    pub(crate) fn poll_turn(&mut self, task: &Context<'_>) -> Poll<()> {
        let mut state = lock(&self.queue.state);
        let has_time = state.used_us < SLICE_US;
        match self.position {
            None if has_time && state.waiting.is_empty() => return Poll::Ready(()),
            Some(position) if state.waiting.contains_key(&position) => return Poll::Pending,
            Some(position) if has_time => {
                state.rank = position.rank.clamp(state.rank, state.rank + self.cost_us);
                self.position = None;
                return Poll::Ready(());
            }
            // One that was called in vain keeps its position.
            _ => {}
        }
        let (owner, cost_us) = (self.owner, self.cost_us);
        let count = *state.owners.entry(owner).and_modify(|count| *count += 1).or_insert(1);
        state.arrivals += 1;
        let wait = cost_us * count * if self.gave_way >= 2 { BACKLOG_FACTOR } else { 1 };
        let new = Position { rank: state.rank + wait, arrival: state.arrivals };
        let waiter = Waiter { owner, cost_us, waker: task.waker().clone() };
        state.waiting.insert(*self.position.get_or_insert(new), waiter);
        Poll::Pending
    }

    /// The actor's turn is over, and took so many microseconds.
    pub(crate) fn used(&mut self, took_us: u64, gave_way: bool) {
        self.gave_way = if gave_way { self.gave_way.saturating_add(1) } else { 0 };
        self.cost_us = took_us.clamp(COST_MIN_US, SHORT_TURN_US);
        let mut state = lock(&self.queue.state);
        state.used_us += took_us;
        if state.used_us >= SLICE_US {
            self.queue.slice_is_over.notify_one();
        }
    }
}

impl Drop for FairShare {
    fn drop(&mut self) {
        if let Some(position) = self.position {
            lock(&self.queue.state).remove(position);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::future::poll_fn;
    use std::rc::Rc;

    use super::*;

    /// A queue with its own time, which passes only in turns.
    struct Stage {
        queue: Arc<FairQueue>,
        now_us: Rc<Cell<u64>>,
    }

    impl Stage {
        /// With 2,000 actors of owner 1 that always have `cost_us` of work.
        async fn flooded(cost_us: u64) -> Rc<Self> {
            let stage = Rc::new(Self { queue: Arc::default(), now_us: Rc::default() });
            actix_rt::spawn(Arc::clone(&stage.queue).run());
            for _ in 0..2000 {
                let (stage, mut share) = (Rc::clone(&stage), stage.queue.share(1));
                actix_rt::spawn(async move {
                    loop {
                        stage.turn(&mut share, cost_us, true).await;
                    }
                });
            }
            while stage.now_us.get() < 3 * 2000 * cost_us {
                yield_now().await;
            }
            stage
        }

        /// Returns how long the actor waited.
        async fn turn(&self, share: &mut FairShare, cost_us: u64, has_backlog: bool) -> u64 {
            let began = self.now_us.get();
            poll_fn(|task| share.poll_turn(task)).await;
            let waited = self.now_us.replace(self.now_us.get() + cost_us) - began;
            share.used(cost_us, has_backlog);
            yield_now().await;
            waited
        }

        /// The longest wait in 20 turns of another actor.
        async fn longest_wait(self: Rc<Self>, owner: u64, cost_us: u64, has_backlog: bool) -> u64 {
            let waits = async move {
                let (mut share, mut longest) = (self.queue.share(owner), 0);
                for _ in 0..20 {
                    longest = longest.max(self.turn(&mut share, cost_us, has_backlog).await);
                }
                longest
            };
            actix_rt::spawn(waits).await.unwrap()
        }
    }

    #[actix::test]
    async fn another_owner_waits_for_a_few_slices_and_not_for_the_flood() {
        let waited = Stage::flooded(100).await.longest_wait(2, 1000, true).await;
        assert!(waited <= 4 * SLICE_US, "{waited} µs; a round of the flood takes 200,000");
    }

    #[actix::test]
    async fn an_actor_without_a_backlog_passes_the_others_of_its_owner() {
        let waited = Stage::flooded(100).await.longest_wait(1, 100, false).await;
        assert!(waited <= 4 * SLICE_US, "{waited} µs; a round of the flood takes 200,000");
    }

    #[actix::test]
    async fn an_actor_with_a_backlog_gets_its_share() {
        let waited = Stage::flooded(100).await.longest_wait(1, 100, true).await;
        assert!((100_000..500_000).contains(&waited), "{waited} µs");
    }

    #[actix::test]
    async fn other_tasks_wait_for_one_slice() {
        let stage = Stage::flooded(100).await;
        let neighbour = async move {
            for _ in 0..100 {
                let began = stage.now_us.get();
                yield_now().await;
                assert!(stage.now_us.get() - began <= SLICE_US + 100);
            }
        };
        actix_rt::spawn(neighbour).await.unwrap();
    }

    #[test]
    fn an_actor_that_ends_while_it_waits_leaves_nothing_behind() {
        let queue = Arc::<FairQueue>::default();
        let task = Context::from_waker(Waker::noop());
        let mut share = queue.share(1);
        assert!(share.poll_turn(&task).is_ready());
        share.used(SLICE_US, false);
        assert!(share.poll_turn(&task).is_pending());
        drop(share);
        let state = lock(&queue.state);
        assert!(state.waiting.is_empty() && state.owners.is_empty());
    }
}
