//! Passes one pipeline's payloads to the upload lanes. A payload is uploaded when its append is
//! first sent, and never again.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use loglog_proto::Sequence;
use loglog_proto::limits::INLINE_BYTES_MAX;
use loglog_proto::request::Append;
use tokio::sync::watch;

use super::chunk::{CHUNK_BYTES, Chunk};
use super::task::Lanes;
use crate::pipeline::state::Attempt;

/// The most bytes that wait for one node, whatever the pipeline's budget.
const LANE_BYTES_MAX: usize = 16 << 20;

#[derive(Debug)]
pub(crate) struct Feed {
    lanes: watch::Receiver<Lanes>,
    ids: Arc<AtomicU64>,
    /// The most bytes that may wait for one node.
    limit: usize,
    /// The number of the pipeline's writer.
    generation: u32,
    uploaded: u64,
    /// Whether any payload was large enough. Until then the lanes are left alone.
    is_used: bool,
    /// Every append of this writer with a lower sequence has its outcome.
    settled_below: Arc<AtomicU64>,
}

/// New chunks that the lanes do not have yet.
pub(crate) struct Cut(Vec<Arc<Chunk>>);

fn payload_len(append: &Append) -> usize {
    append.payload.as_ref().map_or(0, bytes::Bytes::len)
}

/// Smaller payloads travel in the leader's messages.
fn is_for_uploads(append: &Append) -> bool {
    payload_len(append) > INLINE_BYTES_MAX
}

impl Feed {
    pub(super) fn new(lanes: watch::Receiver<Lanes>, ids: Arc<AtomicU64>, budget: usize) -> Self {
        // All payloads in flight may be waiting for a lane. If a lane has less space, the nodes
        // fetch the rest from each other.
        let limit = budget.min(LANE_BYTES_MAX);
        Self {
            lanes,
            ids,
            limit,
            generation: 0,
            uploaded: 0,
            is_used: false,
            settled_below: Arc::default(),
        }
    }

    /// Makes chunks of the payloads that are sent for the first time.
    pub(crate) fn cut(&mut self, sends: &[(Attempt, Append)]) -> Cut {
        let mut chunks = Vec::new();
        let Some((Attempt { generation, .. }, _)) = sends.first() else { return Cut(chunks) };
        if *generation != self.generation {
            // Nothing more is appended under the old writer.
            self.settled_below.store(u64::MAX, Ordering::Relaxed);
            (self.generation, self.uploaded, self.settled_below) = (*generation, 0, Arc::default());
        }
        let new = sends.partition_point(|(attempt, _)| attempt.sequence.get() <= self.uploaded);
        let Some((newest, _)) = sends[new..].last() else { return Cut(chunks) };
        self.uploaded = newest.sequence.get();
        self.is_used = self.is_used || sends.iter().any(|(_, append)| is_for_uploads(append));
        if !self.is_used || !self.lanes.borrow().iter().any(|lane| lane.takes()) {
            return Cut(chunks);
        }
        let most = CHUNK_BYTES.min(self.limit);
        let mut rest = &sends[new..];
        while let Some(at) = rest.iter().position(|(_, append)| is_for_uploads(append)) {
            rest = &rest[at..];
            let (mut bytes, first) = (0, rest[0].1.sequence.get());
            let fits = rest.iter().zip(first..).take_while(|((_, append), sequence)| {
                bytes += payload_len(append) + size_of::<Append>();
                bytes <= most && append.sequence.get() == *sequence && is_for_uploads(append)
            });
            let (chunk, others) = rest.split_at(fits.count().max(1));
            let appends = chunk.iter().map(|(_, append)| append);
            chunks.push(Arc::new(Chunk::encode(appends, &self.ids, &self.settled_below)));
            rest = others;
        }
        Cut(chunks)
    }

    /// Offers chunks to all lanes. Lanes without space skip them.
    pub(crate) fn offer(&self, Cut(chunks): Cut) {
        if !chunks.is_empty() {
            for lane in self.lanes.borrow().iter() {
                lane.offer(&chunks, self.limit);
            }
        }
    }

    /// `oldest` is the first append without an outcome, of the pipeline's writer
    /// with number `generation`.
    pub(crate) fn settle(&self, generation: u32, oldest: Option<Sequence>) {
        let below = match oldest {
            Some(oldest) if generation == self.generation => oldest.get(),
            _ => self.uploaded + 1,
        };
        if self.is_used && self.settled_below.swap(below, Ordering::Relaxed) != below {
            self.lanes.borrow().iter().for_each(|lane| lane.let_go());
        }
    }
}

impl Drop for Feed {
    fn drop(&mut self) {
        self.settled_below.store(u64::MAX, Ordering::Relaxed);
        self.lanes.borrow().iter().for_each(|lane| lane.let_go());
    }
}
