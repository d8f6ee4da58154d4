//! Shares one thread fairly among thousands of actors that work for clients.
//!
//! tokio runs tasks in the order in which they were woken. Beside 10,000 busy connections, each
//! step of an append, and each heartbeat, would wait for all of them. So these actors together get
//! one [`SLICE_US`] between two turns of the thread's other tasks. The rest wait here. The kinds of
//! [`Load`] take turns, within each the owners do, and within each of these its actors.
//!
//! Keeps:  while a slice is enough for all, nobody waits and tokio's order stands. An actor waits
//!         for one round of those that are like it, whatever others do.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, VecDeque};
use std::future::poll_fn;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker, ready};

use tokio::sync::Notify;
use tokio::task::yield_now;

use crate::runtime::clock::now_us;
use crate::runtime::stats::lock;

/// Long enough for some hundred appends, which then share a sync. An append takes five steps, and
/// each may wait for a slice or two.
pub(crate) const SLICE_US: u64 = 5_000;
/// After so long an actor takes no more work in one turn.
pub(crate) const SHORT_TURN_US: u64 = 100;
/// What a light turn is expected to take: a `recv` or a `send`, and one request.
const LIGHT_TURN_US: u64 = 20;
/// A turn cannot be interrupted, and may take much longer than expected: to encrypt 4 MiB takes
/// 4 ms. An owner whose turns have taken so long gets no more in this slice.
const OWNER_SLICE_US: u64 = SLICE_US * 3 / 2;
/// So many actors of one owner are served in a row. With one, a machine with a few connections
/// would wait for several rounds of a crowd that has an address for each. With 32, a round of 64
/// addresses took seconds when their flood began. A long turn counts as several.
const OWNER_TURNS: u64 = 8;
/// An actor counts as a flood for so many turns, including the one that took many requests. They
/// cover its light turns between two batches, for credit and for answers.
const FLOOD_TURNS: u8 = 8;

/// The actors of one thread that wait for their turn.
#[derive(Debug, Default)]
pub struct FairQueue {
    state: Mutex<State>,
    slice_is_over: Notify,
}

#[derive(Debug, Default)]
struct State {
    /// Of the present slice.
    used_us: u64,
    /// What each owner's turns of [`SHORT_TURN_US`] or more have taken of it.
    owners_us: HashMap<u64, u64>,
    waiting: usize,
    /// Whether an actor was called in vain in the last slice, and in this one. In the slice after
    /// that, no other actor runs before it.
    has_deferred: [bool; 2],
    /// Numbers the waits in the order in which they began.
    waits: u64,
    /// One for each [`Load`].
    rings: [Ring; 3],
}

/// How an actor used a turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Load {
    Light,
    /// It took all of [`SHORT_TURN_US`], as for a large payload.
    Long,
    /// It gave way, or has taken many small requests lately.
    Flood,
}

#[derive(Debug, Default)]
struct Ring {
    /// The owners that have actors here. The first is served next.
    order: VecDeque<u64>,
    /// Turns that the first owner has had in a row; a long one counts as several.
    served: u64,
    waiters: HashMap<u64, VecDeque<Waiter>>,
}

#[derive(Debug)]
struct Waiter {
    number: u64,
    expected_us: u64,
    is_waiting: Arc<AtomicBool>,
    waker: Waker,
}

/// One actor's membership in a [`FairQueue`].
#[derive(Debug)]
pub(crate) struct FairShare {
    queue: Arc<FairQueue>,
    owner: u64,
    /// Of its last two turns. The lighter one counts, since the system may interrupt any turn.
    loads: [Load; 2],
    /// Turns for which it counts as a flood, whatever they take.
    flood_turns: u8,
    /// The longer one is expected of the next turn: an error then only shortens a slice.
    turns_us: [u64; 2],
    /// Set from the moment it has to wait until it runs; false once it was called.
    is_waiting: Option<Arc<AtomicBool>>,
    /// Numbers its last wait. It keeps this position if it is woken but may not run.
    number: u64,
}

impl FairQueue {
    /// A share for one more actor. The actors of one `owner` together get as many turns as
    /// another's.
    pub(crate) fn share(self: &Arc<Self>, owner: u64) -> FairShare {
        FairShare {
            queue: Arc::clone(self),
            owner,
            loads: [Load::Light; 2],
            flood_turns: 0,
            turns_us: [0; 2],
            is_waiting: None,
            number: 0,
        }
    }

    /// Polls `work`, which is no actor, in the turns of `owner`.
    pub async fn in_turns<T>(self: &Arc<Self>, owner: u64, work: impl Future<Output = T>) -> T {
        let (mut share, mut work) = (self.share(owner), pin!(work));
        poll_fn(|task| {
            ready!(share.poll_turn(task));
            let began = now_us();
            let polled = work.as_mut().poll(task);
            share.used(now_us().saturating_sub(began), false);
            polled
        })
        .await
    }

    /// Begins one slice after the other. It must run on the actors' thread, and never ends.
    pub async fn run(self: Arc<Self>) {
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

    /// Calls enough to fill a slice; each kind of load gets at least a third of one. Returns
    /// whether others still wait.
    fn begin_slice(&self) -> bool {
        let mut state = lock(&self.state);
        state.used_us = 0;
        state.owners_us.clear();
        state.has_deferred = [state.has_deferred[1], false];
        let mut expected_us = [0; 3];
        while let Some(load) =
            (0..3).filter(|it| !state.rings[*it].order.is_empty()).min_by_key(|it| expected_us[*it])
            && (expected_us.iter().sum::<u64>() < SLICE_US || expected_us[load] < SLICE_US / 3)
            && let Some(waiter) = state.rings[load].pop()
        {
            state.waiting -= 1;
            expected_us[load] += waiter.expected_us;
            waiter.is_waiting.store(false, Relaxed);
            waiter.waker.wake();
        }
        state.waiting > 0
    }
}

impl Ring {
    /// The queue of an owner, to which one is added.
    fn of(&mut self, owner: u64) -> &mut VecDeque<Waiter> {
        let waiters = self.waiters.entry(owner).or_default();
        if waiters.is_empty() {
            self.order.push_back(owner);
        }
        waiters
    }

    fn pop(&mut self) -> Option<Waiter> {
        let owner = *self.order.front()?;
        let Entry::Occupied(mut waiters) = self.waiters.entry(owner) else { return None };
        let waiter = waiters.get_mut().pop_front()?;
        self.served += (waiter.expected_us / SHORT_TURN_US).max(1);
        if waiters.get().is_empty() {
            waiters.remove();
            self.order.pop_front();
            self.served = 0;
        } else if self.served >= OWNER_TURNS {
            self.order.rotate_left(1);
            self.served = 0;
        }
        Some(waiter)
    }
}

impl FairShare {
    /// Ready if the actor may have a turn now. [`FairShare::used`] must follow the turn.
    pub(crate) fn poll_turn(&mut self, task: &Context<'_>) -> Poll<()> {
        if self.is_waiting.as_ref().is_some_and(|it| it.load(Relaxed)) {
            return Poll::Pending;
        }
        let was_called = self.is_waiting.take().is_some();
        let mut state = lock(&self.queue.state);
        let may_run = match was_called {
            true => state.owners_us.get(&self.owner).is_none_or(|used| *used < OWNER_SLICE_US),
            false => state.used_us < SLICE_US && state.waiting == 0 && !state.has_deferred[0],
        };
        if may_run {
            return Poll::Ready(());
        }
        let is_waiting = Arc::clone(self.is_waiting.insert(Arc::new(AtomicBool::new(true))));
        let load = self.load();
        state.waiting += 1;
        if state.waiting == 1 {
            self.queue.slice_is_over.notify_one();
        }
        if was_called {
            state.has_deferred[1] = true;
        } else {
            state.waits += 1;
            self.number = state.waits;
        }
        let expected_us = match load {
            Load::Light => LIGHT_TURN_US,
            Load::Long | Load::Flood => SHORT_TURN_US,
        };
        let expected_us = expected_us.max(self.turns_us[0]).max(self.turns_us[1]);
        let waker = task.waker().clone();
        let waiter = Waiter { number: self.number, expected_us, is_waiting, waker };
        let waiters = state.rings[load as usize].of(self.owner);
        waiters.insert(waiters.partition_point(|it| it.number < self.number), waiter);
        Poll::Pending
    }

    fn load(&self) -> Load {
        if self.flood_turns > 0 { Load::Flood } else { self.loads[0].min(self.loads[1]) }
    }

    /// The actor has taken many small requests at once. True if it did not count as a flood yet.
    pub(crate) const fn note_flood(&mut self) -> bool {
        std::mem::replace(&mut self.flood_turns, FLOOD_TURNS) == 0
    }

    /// The actor's turn is over, and took so many microseconds.
    pub(crate) fn used(&mut self, took_us: u64, gave_way: bool) {
        let load = match () {
            () if gave_way => Load::Flood,
            () if took_us >= SHORT_TURN_US => Load::Long,
            () => Load::Light,
        };
        self.loads = [self.loads[1], load];
        self.flood_turns = self.flood_turns.saturating_sub(1);
        self.turns_us = [self.turns_us[1], took_us];
        let mut state = lock(&self.queue.state);
        state.used_us += took_us;
        if took_us >= SHORT_TURN_US {
            *state.owners_us.entry(self.owner).or_default() += took_us;
        }
        if state.used_us >= SLICE_US {
            self.queue.slice_is_over.notify_one();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::rc::Rc;

    use super::*;

    const ACTORS: u64 = 4000;

    /// What an actor does in each turn.
    #[derive(Clone, Copy)]
    struct Work {
        cost_us: u64,
        gives_way: bool,
    }

    const LIGHT: Work = Work { cost_us: 20, gives_way: false };
    const LONG: Work = Work { cost_us: 100, gives_way: false };
    const FLOOD: Work = Work { cost_us: 100, gives_way: true };

    /// A queue with its own time, which passes only in turns.
    #[derive(Default)]
    struct Stage {
        queue: Arc<FairQueue>,
        now_us: Cell<u64>,
    }

    impl Stage {
        /// With [`ACTORS`] that always have work, of the owners from 1 to `owners`.
        async fn crowded(owners: u64, work: Work) -> Rc<Self> {
            let stage = Rc::<Self>::default();
            actix_rt::spawn(Arc::clone(&stage.queue).run());
            for actor in 0..ACTORS {
                let (stage, mut share) = (Rc::clone(&stage), stage.queue.share(1 + actor % owners));
                actix_rt::spawn(async move {
                    loop {
                        stage.turn(&mut share, work).await;
                    }
                });
            }
            while stage.now_us.get() < 3 * ACTORS * work.cost_us {
                yield_now().await;
            }
            stage
        }

        /// Returns how long the actor waited.
        async fn turn(&self, share: &mut FairShare, work: Work) -> u64 {
            let began = self.now_us.get();
            poll_fn(|task| share.poll_turn(task)).await;
            let waited = self.now_us.replace(self.now_us.get() + work.cost_us) - began;
            share.used(work.cost_us, work.gives_way);
            yield_now().await;
            waited
        }

        /// The longest wait in ten turns of another actor.
        async fn longest_wait(self: Rc<Self>, owner: u64, work: Work) -> u64 {
            let waits = async move {
                let (mut share, mut longest) = (self.queue.share(owner), 0);
                for _ in 0..10 {
                    longest = longest.max(self.turn(&mut share, work).await);
                }
                longest
            };
            actix_rt::spawn(waits).await.unwrap()
        }
    }

    #[actix::test]
    async fn another_owner_waits_for_a_few_slices_and_not_for_the_crowd() {
        for (theirs, ours) in [(FLOOD, FLOOD), (LIGHT, FLOOD), (LIGHT, LIGHT)] {
            let waited = Stage::crowded(1, theirs).await.longest_wait(0, ours).await;
            assert!(waited <= 4 * SLICE_US, "{waited} µs");
        }
    }

    /// Found by an adversary: beside 200 readers of 4 MiB with TLS, a slice took 200 ms.
    #[actix::test]
    async fn an_owner_whose_turns_take_long_gets_few_in_a_slice() {
        let heavy = Work { cost_us: 4000, gives_way: false };
        for ours in [LIGHT, LONG] {
            let waited = Stage::crowded(1, heavy).await.longest_wait(0, ours).await;
            assert!(waited <= 4 * OWNER_SLICE_US, "{waited} µs");
        }
    }

    /// Found by an adversary: each slice had a long turn of each of 50 owners.
    #[actix::test]
    async fn many_owners_whose_turns_take_long_make_no_slice_long() {
        let heavy = Work { cost_us: 4000, gives_way: false };
        let waited = Stage::crowded(ACTORS, heavy).await.longest_wait(0, LIGHT).await;
        assert!(waited <= 4 * SLICE_US, "{waited} µs");
    }

    /// Found by an adversary: actors that were called in vain lost their order, and most starved.
    #[actix::test]
    async fn the_long_turns_of_one_owner_go_round() {
        let (stage, heavy) = (Rc::<Stage>::default(), Work { cost_us: 4000, gives_way: false });
        actix_rt::spawn(Arc::clone(&stage.queue).run());
        let actors = (0..32).map(|_| Rc::clone(&stage).longest_wait(1, heavy));
        let waited = futures_util::future::join_all(actors).await;
        assert!(waited.iter().all(|it| *it <= 2 * 32 * heavy.cost_us), "{waited:?}");
    }

    #[actix::test]
    async fn lighter_work_passes_a_flood_of_its_own_owner_or_of_many() {
        for (owners, ours) in [(1, LIGHT), (1, LONG), (ACTORS, LIGHT)] {
            let waited = Stage::crowded(owners, FLOOD).await.longest_wait(1, ours).await;
            assert!(waited <= 4 * SLICE_US, "{waited} µs");
        }
    }

    /// Found by an adversary: floods had light turns in between, and reads waited 2 s for them.
    #[test]
    fn a_flood_stays_one_over_some_light_turns() {
        let queue = Arc::<FairQueue>::default();
        let mut share = queue.share(1);
        assert!(share.note_flood() && !share.note_flood());
        let loads = [(); FLOOD_TURNS as usize].map(|()| {
            share.used(LIGHT_TURN_US, false);
            share.load()
        });
        assert_eq!(loads[FLOOD_TURNS as usize - 2..], [Load::Flood, Load::Light]);
    }

    #[actix::test]
    async fn no_actor_waits_for_more_than_one_round() {
        for (owners, theirs, owner, ours) in [(ACTORS, LIGHT, 1, LONG), (1, FLOOD, 1, FLOOD)] {
            let waited = Stage::crowded(owners, theirs).await.longest_wait(owner, ours).await;
            assert!(waited <= ACTORS * theirs.cost_us + 4 * SLICE_US, "{waited} µs");
        }
    }

    #[actix::test]
    async fn other_tasks_wait_for_two_slices_at_most() {
        let stage = Stage::crowded(1, FLOOD).await;
        let neighbour = async move {
            for _ in 0..100 {
                let began = stage.now_us.get();
                yield_now().await;
                assert!(stage.now_us.get() - began <= 2 * SLICE_US);
            }
        };
        actix_rt::spawn(neighbour).await.unwrap();
    }
}
