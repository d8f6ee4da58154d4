//! Room: the memory for frames of one size, who holds it and who waits for it.
//!
//! **The slowest frame gives way.** A frame may take any time as long as no other one waits. If one
//! does, frames that need more than twice as long lose their place, the slowest first. So a client
//! on a thin line holds up nobody. A third of the memory stays with slow frames all the same:
//! otherwise they would never finish beside many fast ones.
//!
//! **The owner that holds the most gives way** to a frame of another owner, however fast its own
//! frames seem to come. It keeps at least as much as the other one then has.
//!
//! **A reserve is kept for owners that hold little.** A whole frame cannot give way, and its append
//! may wait for long. The reserve is no separate memory: what is taken of it returns first.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::{Notify, oneshot};
use tokio::time::{Instant, timeout};

use super::growth::{Growth, LONG};
use super::queue::{Need, Origin, Queue, Turn};

/// How often the first frame that waits looks whether others have stopped, and how often each frame
/// behind it looks whether it is the first now.
const LOOK: Duration = Duration::from_millis(20);
const LOOK_BEHIND: Duration = Duration::from_millis(250);
/// The least time between two scans of all frames when memory is freed. Thousands of answers may
/// free memory in one turn.
const LOOK_AFTER_RETURN: Duration = Duration::from_millis(5);

/// No frame is evicted for its owner's share so soon. On a fast line the largest one arrives.
const EVICTION_GRACE: Duration = Duration::from_millis(100);

/// A frame that waits for a larger buffer may lose the one that it has after this time: otherwise
/// such frames would fill the small ones.
const HELD_WHILE_WAITING: Duration = Duration::from_millis(250);

/// An owner may use the reserve for one frame, or up to one in so many of its bytes.
const RESERVE_SHARE: usize = 8;

#[derive(Debug)]
pub(super) struct Room(Mutex<State>);

#[derive(Debug)]
struct State {
    /// With what is left of the reserve.
    free: usize,
    /// Without the reserve.
    total: usize,
    reserve: usize,
    /// The bytes of each owner that has some.
    paid: BTreeMap<u64, usize>,
    /// Numbers frames; later ones are greater.
    next: u64,
    arriving: BTreeMap<u64, Arc<Pulse>>,
    waiting: Queue,
    /// When all frames were looked at last.
    looked: Option<Instant>,
}

/// Bytes of a room; they return when it is dropped.
#[derive(Debug)]
pub struct Payment {
    room: Arc<Room>,
    bytes: usize,
    owner: u64,
}

/// A frame that is being received into some of a room.
#[derive(Debug)]
pub(super) struct Arrival {
    room: Arc<Room>,
    number: u64,
    pulse: Arc<Pulse>,
}

/// What other frames see of an [`Arrival`].
#[derive(Debug)]
struct Pulse {
    bytes: usize,
    owner: u64,
    began: Instant,
    progress: Mutex<Progress>,
    gives_way: Notify,
}

#[derive(Debug, Default)]
struct Progress {
    growth: Growth,
    waits: Option<Wait>,
    /// How long the client was waited for since its last bytes came.
    waited: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Wait {
    since: Instant,
    what: For,
    is_told: bool,
}

/// What a frame waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum For {
    /// Its client, which still has to send so many bytes.
    Client(usize),
    /// A larger buffer.
    Room,
}

impl Room {
    pub(super) fn new(total: usize, reserve: usize) -> Arc<Self> {
        let (paid, arriving, waiting) = (BTreeMap::new(), BTreeMap::new(), Queue::default());
        let free = total + reserve;
        let state = State { free, total, reserve, paid, next: 0, arriving, waiting, looked: None };
        Arc::new(Self(Mutex::new(state)))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether so many bytes can be had at once.
    pub(super) fn has(&self, bytes: usize) -> bool {
        let state = self.lock();
        bytes <= state.unreserved() && state.waiting.is_empty()
    }

    fn payment(self: &Arc<Self>, bytes: usize, owner: u64) -> Payment {
        Payment { room: Arc::clone(self), bytes, owner }
    }

    /// Takes `bytes` if they are free for `owner`. If not, tells frames that have stopped to give
    /// way: a later call may succeed.
    pub(super) fn try_pay(self: &Arc<Self>, bytes: usize, owner: u64) -> Option<Payment> {
        let mut state = self.lock();
        if bytes <= state.unreserved() || bytes <= state.free && state.has_little(owner, bytes) {
            state.charge(bytes, owner);
            return Some(self.payment(bytes, owner));
        }
        state.make_way(std::iter::once((bytes, Duration::ZERO)), Instant::now());
        None
    }

    /// Takes `bytes` for a frame that needs `time` until it is whole. Waits for them if need be:
    /// frames that begin to wait up to `later` after it may go first.
    pub(super) async fn pay(
        self: &Arc<Self>,
        bytes: usize,
        time: Duration,
        later: Duration,
        origin: Origin,
    ) -> Payment {
        let (grant, mut granted) = oneshot::channel();
        let turn = {
            let mut state = self.lock();
            if state.take(bytes, origin.owner) {
                return self.payment(bytes, origin.owner);
            }
            let number = state.number();
            let turn = state.waiting.push(origin, Need { bytes, time, later, grant }, number);
            state.serve_from_reserve();
            turn
        };
        let mut waiting = Waiting { room: self, origin, turn, bytes, is_over: false };
        loop {
            let look = {
                let mut state = self.lock();
                let is_first = state.waiting.is_first(turn);
                if is_first {
                    state.serve(Duration::ZERO);
                }
                if is_first { LOOK } else { LOOK_BEHIND }
            };
            if timeout(look, &mut granted).await.is_ok() {
                waiting.is_over = true;
                return self.payment(bytes, origin.owner);
            }
        }
    }

    /// A frame is received into `bytes` of this room.
    pub(super) fn arrive(self: &Arc<Self>, bytes: usize, growth: Growth, owner: u64) -> Arrival {
        let progress = Mutex::new(Progress { growth, ..Progress::default() });
        let pulse = Arc::new(Pulse {
            bytes,
            owner,
            began: Instant::now(),
            progress,
            gives_way: Notify::new(),
        });
        let mut state = self.lock();
        let number = state.number();
        state.arriving.insert(number, Arc::clone(&pulse));
        Arrival { room: Arc::clone(self), number, pulse }
    }
}

impl State {
    const fn number(&mut self) -> u64 {
        self.next += 1;
        self.next
    }

    const fn unreserved(&self) -> usize {
        self.free.saturating_sub(self.reserve)
    }

    fn take(&mut self, bytes: usize, owner: u64) -> bool {
        let is_there = bytes <= self.unreserved() && self.waiting.is_empty();
        if is_there {
            self.charge(bytes, owner);
        }
        is_there
    }

    fn charge(&mut self, bytes: usize, owner: u64) {
        self.free -= bytes;
        *self.paid.entry(owner).or_default() += bytes;
    }

    fn refund(&mut self, bytes: usize, owner: u64) {
        self.free += bytes;
        if let Entry::Occupied(mut paid) = self.paid.entry(owner) {
            *paid.get_mut() -= bytes;
            if *paid.get() == 0 {
                paid.remove();
            }
        }
    }

    /// Serves the first frame that `may` be served, if it needs no more than `free` bytes.
    fn serve_first(&mut self, free: usize, may: impl Fn(&Self, u64, usize) -> bool) -> bool {
        let first =
            self.waiting.firsts().find(|(origin, need)| may(self, origin.owner, need.bytes));
        let Some((origin, _)) = first.filter(|(_, need)| need.bytes <= free) else { return false };
        let Some(need) = self.waiting.pop(origin) else { return false };
        self.charge(need.bytes, origin.owner);
        // Whoever waits removes itself before it goes.
        let _ = need.grant.send(());
        true
    }

    /// Whether an owner would hold little with so many bytes more, or has none yet.
    fn has_little(&self, owner: u64, bytes: usize) -> bool {
        self.paid.get(&owner).is_none_or(|paid| paid + bytes <= self.reserve / RESERVE_SHARE)
    }

    fn serve_from_reserve(&mut self) {
        while self.reserve > 0 && self.serve_first(self.free, Self::has_little) {}
    }

    /// Gives what is free to those that wait, in their order, and has others make way for the rest,
    /// unless that was done within `pause`.
    fn serve(&mut self, pause: Duration) {
        while self.serve_first(self.unreserved(), |_, _, _| true) {}
        self.serve_from_reserve();
        if !self.waiting.is_empty() && self.looked.is_none_or(|at| at.elapsed() >= pause) {
            let now = *self.looked.insert(Instant::now());
            self.make_way(self.waiting.all().map(|need| (need.bytes, need.time)), now);
            self.even_out(now);
        }
    }

    /// Tells frames of the owner that holds the most to give way to the first frame of an owner
    /// that holds much less. The newest go first, since they lose the least.
    fn even_out(&self, now: Instant) {
        let (mut coming, mut held) = (self.unreserved(), BTreeMap::<u64, usize>::new());
        for pulse in self.arriving.values() {
            match pulse.left(now) {
                Left::Told => coming += pulse.bytes,
                Left::Time(_) | Left::Unknown => {
                    *held.entry(pulse.owner).or_default() += pulse.bytes
                }
            }
        }
        let Some((&owner, &most)) = held.iter().max_by_key(|(_, held)| **held) else { return };
        let mut most = most;
        let with = |origin: Origin, need: &Need| held.get(&origin.owner).unwrap_or(&0) + need.bytes;
        let mut others = self.waiting.firsts().map(|(origin, need)| (with(origin, need), need));
        let Some((kept, need)) = others.find(|(with, _)| *with < most) else { return };
        let is_held = |it: &&Arc<Pulse>| it.owner == owner && !matches!(it.left(now), Left::Told);
        for pulse in self.arriving.values().rev().filter(is_held) {
            if coming >= need.bytes || most - pulse.bytes < kept {
                return;
            }
            if now >= pulse.began + EVICTION_GRACE && matches!(pulse.left(now), Left::Time(_)) {
                pulse.tell();
                coming += pulse.bytes;
            }
            // Also if it stays for now: an older frame in its place might never arrive whole.
            most -= pulse.bytes;
        }
    }

    /// Tells frames to give way to those that wait. `waiting` has the bytes that each of these
    /// needs, and the time until it is whole. No frame is told if that would not free enough.
    fn make_way(&self, waiting: impl Iterator<Item = (usize, Duration)>, now: Instant) {
        let (mut coming, mut slow, mut slower) = (self.unreserved(), 0, Vec::new());
        // Whether all owners that wait hold much already.
        let are_all_large = self.reserve > 0
            && !self.waiting.is_empty()
            && !self.waiting.firsts().any(|(it, need)| self.has_little(it.owner, need.bytes));
        // Evicting an owner's only frame, or a frame of an owner that holds little, might only
        // refill the reserve, which large owners cannot use. But if the frame's own owner waits,
        // the frame may be what keeps this owner out of the reserve.
        let is_spared = |it: &Pulse| {
            are_all_large
                && (self.has_little(it.owner, 0) || self.paid.get(&it.owner) == Some(&it.bytes))
                && !self.waiting.has_owner(it.owner)
        };
        for pulse in self.arriving.values() {
            match pulse.left(now) {
                Left::Told => coming += pulse.bytes,
                Left::Time(Duration::MAX) => slower.push((Duration::MAX, pulse)),
                Left::Time(left) if left > LONG => {
                    slow += pulse.bytes;
                    slower.extend((!is_spared(pulse)).then_some((left, pulse)));
                }
                Left::Time(_) | Left::Unknown => {}
            }
        }
        // The last one goes first. Of those that need equally long, that is the newest.
        slower.sort_by_key(|(left, _)| *left);
        for (bytes, time) in waiting {
            let mut told = Vec::new();
            while coming < bytes {
                let Some((left, pulse)) = slower.pop() else { return };
                slow -= if left < Duration::MAX { pulse.bytes } else { 0 };
                let is_kept = left < Duration::MAX && time <= LONG && slow < self.total / 3;
                if is_kept || left / 2 <= time {
                    return;
                }
                coming += pulse.bytes;
                told.push(pulse);
            }
            coming -= bytes;
            told.into_iter().for_each(|pulse| pulse.tell());
        }
    }
}

/// For how long a frame will hold its memory.
enum Left {
    Time(Duration),
    /// It is not waited for just now.
    Unknown,
    /// It has been told to give way.
    Told,
}

impl Pulse {
    fn lock(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn left(&self, now: Instant) -> Left {
        let progress = self.lock();
        let Some(Wait { since, what, is_told }) = progress.waits else { return Left::Unknown };
        let waited = now.saturating_duration_since(since);
        match what {
            _ if is_told => Left::Told,
            For::Client(rest) => {
                Left::Time(progress.growth.time_for(rest, progress.waited + waited))
            }
            For::Room if waited >= HELD_WHILE_WAITING => Left::Time(Duration::MAX),
            For::Room => Left::Unknown,
        }
    }

    fn tell(&self) {
        if let Some(wait) = &mut self.lock().waits {
            wait.is_told = true;
        }
        self.gives_way.notify_waiters();
    }
}

impl Arrival {
    pub(super) fn growth(&self) -> Growth {
        self.pulse.lock().growth
    }

    /// The frame is over. Returns what it has shown of the next one.
    pub(super) fn ended(&self) -> Growth {
        let progress = self.pulse.lock();
        let mut growth = progress.growth;
        growth.add(0, progress.waited);
        growth.of_next()
    }

    /// Bytes of the frame have come.
    pub(super) fn add(&self, bytes: usize) {
        let mut progress = self.pulse.lock();
        let waited = std::mem::take(&mut progress.waited);
        progress.growth.add(bytes, waited);
    }

    /// The next frame begins in the same buffer.
    pub(super) fn begin(&self) {
        let growth = self.ended();
        *self.pulse.lock() = Progress { growth, ..Progress::default() };
    }

    /// Waits for something that the frame needs. `None`: it is to give way to others.
    pub(super) async fn wait<T>(&self, what: For, event: impl Future<Output = T>) -> Option<T> {
        let told = self.pulse.gives_way.notified();
        let since = Instant::now();
        self.pulse.lock().waits = Some(Wait { since, what, is_told: false });
        let come = tokio::select! {
            biased;
            come = event => Some(come),
            () = told => None,
        };
        let mut progress = self.pulse.lock();
        progress.waits = None;
        if what != For::Room {
            progress.waited += since.elapsed();
        }
        come
    }
}

impl Drop for Arrival {
    fn drop(&mut self) {
        self.room.lock().arriving.remove(&self.number);
    }
}

impl Drop for Payment {
    fn drop(&mut self) {
        let mut state = self.room.lock();
        state.refund(self.bytes, self.owner);
        state.serve(LOOK_AFTER_RETURN);
    }
}

/// A frame that waits for memory. If it gives up, it is removed from the queue.
struct Waiting<'a> {
    room: &'a Room,
    origin: Origin,
    turn: Turn,
    bytes: usize,
    is_over: bool,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        if self.is_over {
            return;
        }
        let mut state = self.room.lock();
        if state.waiting.remove(self.origin, self.turn).is_none() {
            // It was served in this moment.
            state.refund(self.bytes, self.origin.owner);
        }
        state.serve(LOOK_AFTER_RETURN);
    }
}

#[cfg(test)]
#[path = "room_test.rs"]
mod tests;
