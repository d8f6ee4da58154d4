//! The downloads of all readers of an archive. They run in parallel, and ahead of whoever reads in
//! order. Their bytes are kept for a while, since the readers of partitions need the same ones.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use loglog_platform::machine;
use loglog_proto::entry::OVERHEAD;
use loglog_proto::{Length, Offset};
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep};

use crate::archive::Archive;
use crate::error::ArchiveError;
use crate::scan::READ_BYTES;

/// A download takes a slot for each [`SLOT_BYTES`], rounded, and at least one.
const SLOTS: usize = 64;
const SLOT_BYTES: u64 = 1 << 20;
/// Nothing is read ahead of a run while so many downloads have not ended.
const PENDING_MAX: usize = 16;
/// What the readers of an archive share. A replay from a distant store reads over 100 MiB ahead.
pub(crate) const KEPT_BYTES_MAX: usize = 256 << 20;
/// Downloads expire, so that an idle reader holds no memory, and sees an object that was repaired.
const KEPT_FOR: Duration = Duration::from_secs(60);
/// A download is sized to take one to four times as long, so that only silence makes a client give
/// up, and not a slow link.
pub(crate) const STEP: Duration = Duration::from_secs(2);
/// The most bytes of a download, on a link that is slow or not known yet.
const STEP_BYTES_MIN: u64 = 64 << 10;
/// The least bytes of a download, unless its object ends or another download begins sooner.
const BYTES_MIN: u64 = 16 << 10;
/// Downloads that lie no further apart form a run. Entries' headers lie between their payloads.
const RUN_GAP: Length = Length::new(4 << 10);
/// This part of a run is read ahead, so that little is wasted where the run ends.
const AHEAD_PARTS: u64 = 4;
/// No more is read ahead than so many downloads of the largest size.
const AHEAD_STEPS: u64 = 4;

/// The objects of an archive, or those of a test.
pub(crate) trait Objects: Send + Sync + 'static {
    /// How far one download from `offset` on can reach, if that is known.
    fn end_around(&self, offset: Offset) -> Option<Offset>;

    /// At most `limit` bytes, from one object.
    fn bytes(
        &self,
        offset: Offset,
        limit: Length,
    ) -> impl Future<Output = Result<Bytes, ArchiveError>> + Send;
}

impl Objects for Archive {
    fn end_around(&self, offset: Offset) -> Option<Offset> {
        self.reach_of_read(offset)
    }

    async fn bytes(&self, offset: Offset, limit: Length) -> Result<Bytes, ArchiveError> {
        Ok(self.read(offset, limit).await?.1)
    }
}

/// The result of a download, once it has one.
type Outcome = watch::Receiver<Option<Result<Bytes, ArchiveError>>>;

pub(crate) struct Cache<O> {
    objects: O,
    slots: Semaphore,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// By their starts. They do not overlap.
    downloads: BTreeMap<Offset, Download>,
    /// How many of them have not ended.
    pending: usize,
    kept_bytes: usize,
    kept_bytes_max: usize,
    /// The most bytes of a download, by the speed of the link.
    step_bytes: u64,
    /// Counts the reads.
    turn: u64,
}

struct Download {
    end: Offset,
    run_start: Offset,
    /// Whether no read had asked for it.
    is_ahead: bool,
    /// The last read that has wanted it.
    turn: u64,
    /// Its size, and when it ended.
    kept: Option<(usize, Instant)>,
    outcome: Outcome,
}

impl State {
    fn around(&mut self, offset: Offset) -> Option<(Offset, &mut Download)> {
        let (start, last) = self.downloads.range_mut(..=offset).next_back()?;
        (offset < last.end).then_some((*start, last))
    }

    /// Where the run begins that a download at `offset` belongs to.
    fn run_start(&self, offset: Offset) -> Offset {
        let before = self.downloads.range(..=offset).next_back().map(|(_, it)| it);
        before.filter(|it| offset <= it.end + RUN_GAP).map_or(offset, |it| it.run_start)
    }

    fn remove(&mut self, start: Offset) {
        let kept = self.downloads.remove(&start).and_then(|it| it.kept);
        self.kept_bytes -= kept.map_or(0, |(bytes, _)| bytes);
    }

    /// A download has brought so many `bytes`, or has failed.
    fn finish(&mut self, start: Offset, bytes: Option<usize>, took: Duration) {
        self.pending -= 1;
        let size = bytes.unwrap_or(0) as u64;
        self.step_bytes = match took {
            took if took < STEP && size > 0 => self.step_bytes.max(size * 4),
            took if took < STEP * 4 => self.step_bytes.min(size),
            _ => self.step_bytes.min(size / 4),
        };
        let Some((bytes, download)) = bytes.zip(self.downloads.get_mut(&start)) else {
            return self.remove(start);
        };
        download.kept = Some((bytes, Instant::now()));
        self.kept_bytes += bytes;
        while self.kept_bytes > self.kept_bytes_max {
            let kept = self.downloads.iter().filter(|(_, it)| it.kept.is_some());
            let (start, _) = kept.min_by_key(|(_, it)| it.turn).expect("they have these bytes");
            self.remove(*start);
        }
    }

    fn expire(&mut self, start: Offset) {
        let kept = self.downloads.get(&start).and_then(|it| it.kept);
        if kept.is_some_and(|(_, since)| since.elapsed() >= KEPT_FOR) {
            self.remove(start);
        }
    }
}

impl<O: Objects> Cache<O> {
    pub(crate) fn new(objects: O, kept_bytes_max: usize) -> Arc<Self> {
        let state = Mutex::new(State { kept_bytes_max, ..State::default() });
        Arc::new(Self { objects, slots: Semaphore::new(SLOTS), state })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Some bytes from `offset` on, for a reader that wants `limit`. If this is dropped, its
    /// downloads go on, so that the next attempt finds them.
    pub(crate) async fn read(
        self: &Arc<Self>,
        offset: Offset,
        limit: Length,
    ) -> Result<Bytes, ArchiveError> {
        if let Some((start, mut outcome)) = self.want(offset, limit)
            && let Ok(ended) = outcome.wait_for(Option::is_some).await.map(|it| it.clone())
            // A download that was begun ahead may have met expired bytes before the wanted ones.
            && !(start < offset && matches!(ended, Some(Err(ArchiveError::Expired { .. }))))
            && let Some(bytes) = ended.transpose()?
        {
            // Callers expect the prefix or suffix of an entry in one piece.
            let (skipped, needed) = (offset - start, limit.min(Length::of(OVERHEAD)));
            if skipped + needed <= Length::of(bytes.len()) {
                return Ok(bytes.slice(skipped.as_usize()..));
            }
        }
        self.objects.bytes(offset, limit.clamp(Length::new(1), Length::new(BYTES_MIN))).await
    }

    /// Drops the finished downloads that have a byte of `range`.
    pub(crate) fn forget(&self, range: &Range<Offset>) {
        let state = &mut *self.state();
        let before = state.downloads.range(..range.end).rev();
        let within = before.take_while(|(_, it)| it.end > range.start);
        let kept: Vec<_> = within.filter(|(_, it)| it.kept.is_some()).map(|it| *it.0).collect();
        for start in kept {
            state.remove(start);
        }
    }

    /// Begins the downloads that a read lacks. Returns the one with its first byte, and its start.
    fn want(self: &Arc<Self>, offset: Offset, limit: Length) -> Option<(Offset, Outcome)> {
        let state = &mut *self.state();
        state.turn += 1;
        let (turn, step) = (state.turn, state.step_bytes.clamp(STEP_BYTES_MIN, READ_BYTES.get()));
        let needed_end = offset + Length::new(limit.get().clamp(1, step));
        let run = (offset - state.run_start(offset)).get();
        // Whoever has asked for these bytes before knows best what comes next.
        let was_asked_for = state.around(offset).is_some_and(|(_, it)| !it.is_ahead);
        let ahead = if was_asked_for { 0 } else { (run / AHEAD_PARTS).min(AHEAD_STEPS * step) };
        let mut at = offset;
        while at < needed_end + Length::new(ahead) {
            if let Some((_, known)) = state.around(at) {
                (known.turn, at) = (turn, known.end);
                continue;
            }
            let is_due = at < needed_end || state.pending < PENDING_MAX;
            let Some(object_end) = self.objects.end_around(at).filter(|_| is_due) else { break };
            let size = needed_end.get().saturating_sub(at.get()).max(ahead / 2);
            let next = state.downloads.range(at..).next().map_or(object_end, |(start, _)| *start);
            let end = (at + Length::new(size.clamp(BYTES_MIN, step))).min(object_end).min(next);
            let (run_start, outcome) = (state.run_start(at), self.begin(at, end - at));
            let is_ahead = at >= needed_end;
            state
                .downloads
                .insert(at, Download { end, run_start, is_ahead, turn, kept: None, outcome });
            (state.pending, at) = (state.pending + 1, end);
        }
        state.around(offset).map(|(start, it)| (start, it.outcome.clone()))
    }

    fn begin(self: &Arc<Self>, start: Offset, length: Length) -> Outcome {
        let (cache, (done, outcome)) = (Arc::clone(self), watch::channel(None));
        machine::spawn(async move {
            let slots = u32::try_from((length.get() + SLOT_BYTES / 2) / SLOT_BYTES);
            let slot = cache.slots.acquire_many(slots.map_or(1, |it| it.max(1))).await;
            let began = Instant::now();
            let bytes = cache.objects.bytes(start, length).await;
            cache.state().finish(start, bytes.as_ref().ok().map(Bytes::len), began.elapsed());
            done.send_replace(Some(bytes));
            let weak = Arc::downgrade(&cache);
            // During the sleep, neither the sender nor the cache may keep the bytes in memory.
            drop((slot, done));
            drop(cache);
            sleep(KEPT_FOR).await;
            weak.upgrade().inspect(|it| it.state().expire(start));
        });
        outcome
    }
}

#[cfg(test)]
mod tests;
