//! Shares one thread among thousands of tasks that work for clients.
//!
//! tokio runs tasks in the order in which they were woken. Beside 10,000 busy connections, each
//! heartbeat would wait for all of them. So these tasks together get one slice of time between two
//! turns of the thread's other tasks. While a slice is enough for all, nobody waits here.
//! Otherwise the owners divide each slice equally, and each owner's tasks run in order.

use std::collections::{BTreeMap, HashMap};
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};

use loglog_platform::clock::now_us;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::yield_now;

use crate::Owner;
use crate::limits::{LIGHT_TURN_US, SHORT_SLICE_US, SLICE_US};

/// The tasks of one thread that wait for their turn.
#[derive(Debug)]
pub struct Scheduler {
    state: Mutex<State>,
    slice_is_over: Notify,
}

#[derive(Debug, Default)]
struct State {
    slice_min_us: u64,
    /// The length of the present slice, when it began, and how much of it is used.
    slice_us: u64,
    began_us: u64,
    used_us: u64,
    /// The owners that have waiting tasks. The first has gone longest without a turn.
    ring: BTreeMap<u64, Owner>,
    queues: HashMap<Owner, OwnerQueue>,
    /// Numbers both the waits and the positions in the ring.
    counter: u64,
}

#[derive(Debug, Default)]
struct OwnerQueue {
    position: u64,
    tasks: BTreeMap<u64, Waker>,
    /// Tasks up to this number were woken for the present slice.
    called: u64,
    /// What is left of the owner's part of that slice.
    left_us: u64,
}

/// One task's turns at a [`Scheduler`].
#[derive(Debug)]
pub struct Turns {
    scheduler: Arc<Scheduler>,
    owner: Owner,
    /// Its number in its owner's queue, while it waits.
    waits_as: Option<u64>,
}

/// For a thread that has little else to do.
impl Default for Scheduler {
    fn default() -> Self {
        Self::new(SLICE_US)
    }
}

impl Scheduler {
    /// For a thread whose other tasks work for clients, too, in short steps. A slice is as long as
    /// these took before it, so that each side gets about half of the thread.
    #[must_use]
    pub fn sharing_its_thread() -> Self {
        Self::new(SHORT_SLICE_US)
    }

    fn new(slice_min_us: u64) -> Self {
        let state = State { slice_min_us, slice_us: slice_min_us, ..State::default() };
        Self { state: Mutex::new(state), slice_is_over: Notify::new() }
    }

    /// Turns for one more task of `owner`.
    #[must_use]
    pub fn turns(self: &Arc<Self>, owner: Owner) -> Turns {
        Turns { scheduler: Arc::clone(self), owner, waits_as: None }
    }

    /// Polls `work` in the turns of `owner`. It must hold no lock while it waits, since its next
    /// turn may come a whole round later.
    pub async fn in_turns<T>(self: &Arc<Self>, owner: Owner, work: impl Future<Output = T>) -> T {
        let (mut turns, mut work) = (self.turns(owner), pin!(work));
        poll_fn(|task| {
            ready!(turns.poll_turn(task));
            let began = now_us();
            let polled = work.as_mut().poll(task);
            turns.used(now_us().saturating_sub(began));
            polled
        })
        .await
    }

    /// Begins one slice after the other. It must run on the tasks' thread, and never ends.
    pub async fn run(self: Arc<Self>) {
        loop {
            self.slice_is_over.notified().await;
            loop {
                // Behind every task that is ready, and behind a look at the sockets.
                yield_now().await;
                if !self.state.lock().begin_slice(now_us()) {
                    break;
                }
            }
        }
    }
}

impl State {
    /// Wakes the tasks that are next. Those for which no time is left keep their position.
    /// Returns whether any task waits.
    fn begin_slice(&mut self, now_us: u64) -> bool {
        let others_us = now_us.saturating_sub(self.began_us + self.used_us);
        self.slice_us = others_us.clamp(self.slice_min_us, SLICE_US);
        (self.began_us, self.used_us) = (now_us, 0);
        let tasks = usize::try_from(self.slice_us / LIGHT_TURN_US).expect("a slice is short");
        let owners = self.ring.len().min(tasks);
        for owner in self.ring.values().take(owners) {
            let queue = self.queues.get_mut(owner).expect("an owner in the ring has a queue");
            queue.left_us = self.slice_us / owners as u64;
            for (number, task) in queue.tasks.iter().take(tasks / owners) {
                queue.called = *number;
                task.wake_by_ref();
            }
        }
        owners > 0
    }

    fn enqueue(&mut self, owner: Owner, task: &Waker) -> u64 {
        self.counter += 1;
        let queue = self.queues.entry(owner).or_insert_with(|| {
            self.ring.insert(self.counter, owner);
            OwnerQueue { position: self.counter, ..OwnerQueue::default() }
        });
        queue.tasks.insert(self.counter, task.clone());
        self.counter
    }

    /// Ends a wait, and moves its owner to the end of the ring.
    fn dequeue(&mut self, owner: Owner, number: u64) {
        let queue = self.queues.get_mut(&owner).expect("a waiting task is in a queue");
        queue.tasks.remove(&number);
        self.ring.remove(&queue.position);
        if queue.tasks.is_empty() {
            self.queues.remove(&owner);
        } else {
            self.counter += 1;
            queue.position = self.counter;
            self.ring.insert(self.counter, owner);
        }
    }
}

impl Turns {
    /// Ready if the task may have a turn now. [`Turns::used`] must follow the turn.
    pub fn poll_turn(&mut self, task: &Context<'_>) -> Poll<()> {
        let mut state = self.scheduler.state.lock();
        let has_time = state.used_us < state.slice_us;
        let Some(number) = self.waits_as else {
            if state.ring.is_empty() {
                if has_time {
                    return Poll::Ready(());
                }
                self.scheduler.slice_is_over.notify_one();
            }
            self.waits_as = Some(state.enqueue(self.owner, task.waker()));
            return Poll::Pending;
        };
        let queue = &state.queues[&self.owner];
        if !(has_time && number <= queue.called && queue.left_us > 0) {
            return Poll::Pending;
        }
        state.dequeue(self.owner, number);
        self.waits_as = None;
        Poll::Ready(())
    }

    /// The task's turn is over, and took so many microseconds.
    pub fn used(&mut self, took_us: u64) {
        let mut state = self.scheduler.state.lock();
        // A simulated clock stands still during a turn. Its slices end all the same.
        let took_us = took_us.max(1);
        state.used_us += took_us;
        if let Some(queue) = state.queues.get_mut(&self.owner) {
            queue.left_us = queue.left_us.saturating_sub(took_us);
        }
    }
}

impl Drop for Turns {
    fn drop(&mut self) {
        if let Some(number) = self.waits_as {
            self.scheduler.state.lock().dequeue(self.owner, number);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

    use tokio::task::JoinSet;

    use super::*;
    use crate::owner::numbered;

    /// Tasks that always have work, and how much time they have had together.
    struct Crowd {
        scheduler: Arc<Scheduler>,
        tasks: JoinSet<()>,
    }

    impl Crowd {
        fn new() -> Self {
            let (scheduler, mut tasks) = (Arc::<Scheduler>::default(), JoinSet::new());
            tasks.spawn(Arc::clone(&scheduler).run());
            Self { scheduler, tasks }
        }

        fn add(&mut self, owner: usize, turn_us: u64, total_us: &Arc<AtomicU64>) {
            let (mut turns, total_us) = (self.scheduler.turns(numbered(owner)), total_us.clone());
            self.tasks.spawn(poll_fn(move |task| {
                loop {
                    ready!(turns.poll_turn(task));
                    total_us.fetch_add(turn_us, Relaxed);
                    turns.used(turn_us);
                }
            }));
        }
    }

    async fn until(total_us: &AtomicU64, slices: u64) {
        for _ in 0..100_000 * slices {
            if total_us.load(Relaxed) >= slices * SLICE_US {
                return;
            }
            yield_now().await;
        }
        panic!("no task runs");
    }

    #[tokio::test]
    async fn another_owner_waits_for_a_slice_or_two_and_not_for_the_crowd() {
        for turn_us in [20, 4000] {
            let (mut crowd, total_us) = (Crowd::new(), Arc::default());
            (0..2000).for_each(|_| crowd.add(1, turn_us, &total_us));
            until(&total_us, 10).await;
            let scheduler = Arc::clone(&crowd.scheduler);
            let waited = tokio::spawn(async move {
                let before = total_us.load(Relaxed);
                scheduler.in_turns(numbered(2), async { total_us.load(Relaxed) - before }).await
            });
            let waited = waited.await.unwrap();
            assert!(waited <= 2 * (SLICE_US + turn_us), "{waited} µs");
        }
    }

    #[test]
    fn on_a_shared_thread_a_slice_is_as_long_as_the_other_tasks_took() {
        let mut state = Scheduler::sharing_its_thread().state.into_inner();
        let slices = [1, 1000, 100_000].map(|others_us| {
            state.used_us = state.slice_us;
            state.begin_slice(state.began_us + state.used_us + others_us);
            state.slice_us
        });
        assert_eq!(slices, [SHORT_SLICE_US, 1000, SLICE_US]);
    }

    #[tokio::test]
    async fn owners_get_equal_time_however_many_tasks_they_have() {
        let (mut crowd, many, few) = (Crowd::new(), Arc::default(), Arc::default());
        (0..1000).for_each(|_| crowd.add(1, 500, &many));
        (0..60).for_each(|_| crowd.add(2, 50, &few));
        until(&many, 100).await;
        let percent = 100 * few.load(Relaxed) / many.load(Relaxed);
        assert!((80..=120).contains(&percent), "{percent} %");
    }

    #[tokio::test]
    async fn every_task_gets_a_turn_and_those_that_end_leave_nothing() {
        let mut crowd = Crowd::new();
        let totals: Vec<Arc<AtomicU64>> = (0..900).map(|_| Arc::default()).collect();
        totals.iter().enumerate().for_each(|(at, total)| crowd.add(at % 300, 100, total));
        until(&totals[899], 1).await;
        assert!(totals.iter().all(|it| it.load(Relaxed) >= SLICE_US / 2));
        crowd.tasks.shutdown().await;
        let state = crowd.scheduler.state.lock();
        assert!(state.ring.is_empty() && state.queues.is_empty());
    }
}
