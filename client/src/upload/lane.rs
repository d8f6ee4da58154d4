//! The uploads that wait for one node. A lane has bounded space, skips what does not fit, and drops
//! payloads whose appends have their outcome. Nothing ever waits for a lane.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::Notify;

use super::chunk::Chunk;
use crate::members::Member;

/// A shorter queue is not searched for chunks that can be dropped.
const SEARCH_FROM: usize = 64 << 10;

/// The largest chunk that a slow line gets.
pub(super) const SLOW_BYTES_MAX: usize = 64 << 10;
/// How long a line counts as slow.
const SLOW_FOR: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(super) struct Lane {
    member: Member,
    queue: Mutex<LaneQueue>,
    /// Bytes in `queue`, readable without its lock.
    queued: AtomicUsize,
    /// Bytes that the task has taken and not yet written.
    unwritten: AtomicUsize,
    wake: Notify,
}

#[derive(Debug)]
struct LaneQueue {
    chunks: VecDeque<Arc<Chunk>>,
    /// False during the pause after a failed or lost connection.
    open: bool,
    /// The queue is searched when it has so many bytes.
    search_at: usize,
    /// When the line was last too slow for a large payload.
    slow_since: Option<Instant>,
    counts: Counts,
}

/// What became of uploads.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Counts {
    pub(crate) taken: u64,
    pub(crate) skipped: u64,
    pub(crate) connections: u64,
    /// The most bytes held at once.
    pub(crate) held_max: usize,
    #[cfg(test)]
    pub(crate) held: usize,
}

impl Lane {
    pub(super) fn new(member: Member) -> Self {
        let chunks = VecDeque::new();
        let (search_at, slow_since, counts) = (SEARCH_FROM, None, Counts::default());
        let queue = LaneQueue { chunks, open: true, search_at, slow_since, counts };
        let (queued, unwritten) = (AtomicUsize::new(0), AtomicUsize::new(0));
        Self { member, queue: Mutex::new(queue), queued, unwritten, wake: Notify::new() }
    }

    pub(super) fn member(&self) -> &Member {
        &self.member
    }

    /// Whether it may take any chunks now.
    pub(super) fn takes(&self) -> bool {
        self.lock().open
    }

    /// Takes the chunks that fit and skips the others.
    pub(super) fn offer(&self, chunks: &[Arc<Chunk>], limit: usize) {
        let mut queue = self.lock();
        let mut wake = false;
        queue.slow_since.take_if(|since| since.elapsed() > SLOW_FOR);
        let bytes_max = if queue.slow_since.is_some() { SLOW_BYTES_MAX } else { usize::MAX };
        for chunk in chunks {
            let may_be_taken = queue.open && chunk.bytes() <= bytes_max;
            if may_be_taken && !self.has_room(chunk, limit) {
                self.search(&mut queue);
            }
            let taken = may_be_taken && self.has_room(chunk, limit);
            let count = if taken { &mut queue.counts.taken } else { &mut queue.counts.skipped };
            *count += chunk.payloads();
            if taken {
                self.queued.fetch_add(chunk.bytes(), Ordering::Relaxed);
                queue.chunks.push_back(chunk.clone());
                wake = true;
            }
        }
        queue.counts.held_max = queue.counts.held_max.max(self.held());
        drop(queue);
        if wake {
            self.wake.notify_one();
        }
    }

    /// Drops chunks that are no longer needed: always at the front, elsewhere if the queue
    /// is long enough.
    pub(super) fn let_go(&self) {
        if self.queued.load(Ordering::Relaxed) == 0 {
            return;
        }
        let mut queue = self.lock();
        while let Some(chunk) = queue.chunks.pop_front_if(|chunk| chunk.is_settled()) {
            self.queued.fetch_sub(chunk.bytes(), Ordering::Relaxed);
        }
        if self.queued.load(Ordering::Relaxed) >= queue.search_at {
            self.search(&mut queue);
        }
    }

    /// Takes about `room` bytes of chunks that are still needed.
    pub(super) fn take(&self, room: usize, into: &mut Vec<Arc<Chunk>>) {
        if self.queued.load(Ordering::Relaxed) == 0 {
            return;
        }
        let (mut queue, mut taken) = (self.lock(), 0);
        while taken < room
            && let Some(chunk) = queue.chunks.pop_front()
        {
            self.queued.fetch_sub(chunk.bytes(), Ordering::Relaxed);
            if !chunk.is_settled() {
                taken += chunk.bytes();
                self.unwritten.fetch_add(chunk.bytes(), Ordering::Relaxed);
                into.push(chunk);
            }
        }
    }

    /// The task holds so many bytes.
    pub(super) fn set_unwritten(&self, bytes: usize) {
        self.unwritten.store(bytes, Ordering::Relaxed);
    }

    /// Waits until there may be new chunks.
    pub(super) async fn offered(&self) {
        self.wake.notified().await;
    }

    /// Reopens the lane and waits for a chunk.
    pub(super) async fn reopen_and_wait(&self) {
        self.lock().open = true;
        while self.queued.load(Ordering::Relaxed) == 0 {
            self.offered().await;
        }
    }

    /// The node is connected.
    pub(super) fn opened(&self) {
        self.lock().counts.connections += 1;
    }

    /// The node is not connected. It will fetch what it misses.
    pub(super) fn closed(&self) {
        let mut queue = self.lock();
        queue.open = false;
        queue.chunks = VecDeque::new();
        queue.search_at = SEARCH_FROM;
        self.queued.store(0, Ordering::Relaxed);
        self.set_unwritten(0);
    }

    /// A large payload took too long, so the nodes fetch such payloads from each other for a while.
    pub(super) fn note_slow(&self) {
        self.lock().slow_since = Some(Instant::now());
    }

    /// Bytes that wait for the node.
    pub(super) fn held(&self) -> usize {
        self.queued.load(Ordering::Relaxed) + self.unwritten.load(Ordering::Relaxed)
    }

    #[cfg(test)]
    pub(super) fn counts(&self) -> Counts {
        Counts { held: self.held(), ..self.lock().counts }
    }

    fn has_room(&self, chunk: &Chunk, limit: usize) -> bool {
        let held = self.held();
        held == 0 || held + chunk.bytes() <= limit
    }

    fn search(&self, queue: &mut LaneQueue) {
        queue.chunks.retain(|chunk| !chunk.is_settled());
        let bytes = queue.chunks.iter().map(|chunk| chunk.bytes()).sum();
        self.queued.store(bytes, Ordering::Relaxed);
        queue.search_at = SEARCH_FROM.max(2 * bytes);
    }

    fn lock(&self) -> MutexGuard<'_, LaneQueue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
