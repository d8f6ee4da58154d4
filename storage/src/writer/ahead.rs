//! Encodes a large write group on another thread, while the disk writes the group before it.
//!
//! This touches no file, so only one group is unsynced all the same (S3). The encoder has to guess
//! where in its block the group begins. If a new segment makes that wrong, the writer encodes anew.

use std::sync::Arc;

use loglog_proto::Length;
use parking_lot::Mutex;

use super::batch::NewBatch;
use crate::blocks::{BLOCK, BlockBuffer, zeros};
use crate::error::to_usize;
use crate::frame::{self, batch_bytes};
use crate::scan::position;
use crate::shared::Shared;

/// A smaller group is encoded in less time than it takes to wake a thread.
const BYTES_MIN: Length = Length::new(256 << 10);
/// Limits the second buffer, which stays in memory.
const BYTES_MAX: Length = Length::new(4 << 20);

/// Begins encodings for one [`LogWriter`](super::LogWriter), from any thread.
#[derive(Clone, Debug)]
pub struct Encoder {
    shared: Arc<Shared>,
    /// Memory that the writer does not need. Fresh pages would cost more than the encoding.
    free: Arc<Mutex<BlockBuffer>>,
}

/// The encoding of one group.
#[derive(Debug)]
pub struct Encoding {
    encoder: Encoder,
    batches: Arc<[NewBatch]>,
    bytes: Length,
    stage: Mutex<Stage>,
}

#[derive(Debug)]
enum Stage {
    Waiting,
    /// The group, behind zeros for the used part of its first block.
    Done(BlockBuffer),
    /// The writer has come to this group.
    Over,
}

impl Encoder {
    pub(super) fn new(shared: Arc<Shared>) -> Self {
        Self { shared, free: Arc::default() }
    }

    /// `None` if the batches are too small or too large.
    #[must_use]
    pub fn begin(&self, batches: &Arc<[NewBatch]>) -> Option<Arc<Encoding>> {
        let bytes = batches.iter().map(batch_bytes).fold(Length::ZERO, |sum, it| sum + it);
        (BYTES_MIN..=BYTES_MAX).contains(&bytes).then(|| {
            let (batches, stage) = (Arc::clone(batches), Mutex::new(Stage::Waiting));
            Arc::new(Encoding { encoder: self.clone(), batches, bytes, stage })
        })
    }
}

impl Encoding {
    /// Does the work, unless the writer was quicker.
    pub fn run(&self) {
        let offset = self.batches[0].offset;
        let base = self.encoder.shared.table().segments.back().map(|it| it.header.base_offset);
        let Some(base) = base.filter(|base| *base <= offset) else { return };
        let head = zeros(to_usize(position(base, offset) % BLOCK as u64));
        let mut stage = self.stage.lock();
        if matches!(*stage, Stage::Waiting) {
            let mut buffer = std::mem::take(&mut *self.encoder.free.lock());
            frame::fill(&mut buffer, head, &self.batches, self.bytes);
            *stage = Stage::Done(buffer);
        }
    }

    /// Replaces `buffer` with what [`frame::fill`] would make of `head` and `run`. False if that is
    /// not what was encoded. It waits for an encoding that has begun.
    pub(super) fn finish(&self, buffer: &mut BlockBuffer, head: &[u8], run: &[NewBatch]) -> bool {
        let Stage::Done(mut other) = std::mem::replace(&mut *self.stage.lock(), Stage::Over) else {
            return false;
        };
        let fits = std::ptr::eq(run, &*self.batches)
            && other.bytes().len() == head.len() + self.bytes.as_usize();
        if fits {
            other.overwrite_start(head);
            std::mem::swap(buffer, &mut other);
        }
        if other.capacity() < 2 * BYTES_MAX.as_usize() {
            *self.encoder.free.lock() = other;
        }
        fits
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::Vfs;
    use crate::tests::kit::{Chain, D, open};
    use crate::vfs::SimVfs;

    /// The files of a log with several segments, if each group is encoded so many groups ahead.
    fn files(ahead: Option<usize>) -> Vec<Vec<u8>> {
        let sim = SimVfs::new();
        let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
        let (_dir, mut log) = open(&vfs, Path::new(D), 1_000_000);
        let mut chain = Chain::new();
        let groups = [1, 1, 1, 1, 1, 1, 2, 2, 2].map(|term| -> Arc<[_]> {
            Arc::new([chain.next(term, &[150_001, 7]), chain.next(term, &[150_000])])
        });
        let encodings = groups.each_ref().map(|it| log.writer.encoder().begin(it).unwrap());
        for (at, group) in groups.iter().enumerate() {
            if let Some(encoding) = ahead.and_then(|ahead| encodings.get(at + ahead)) {
                encoding.run();
            }
            log.writer.offer(Arc::clone(&encodings[at]));
            log.writer.write(group).unwrap();
        }
        log.reader.segments().iter().map(|it| sim.contents(&it.path).unwrap()).collect()
    }

    #[test]
    fn s35_the_files_are_the_same_whoever_encodes_and_whenever() {
        let plain = files(None);
        assert_eq!(plain.len(), 3);
        assert!((0..3).all(|ahead| files(Some(ahead)) == plain));
    }

    #[test]
    fn an_encoding_serves_a_group_that_continues_its_segment() {
        let vfs: Arc<dyn Vfs> = Arc::new(SimVfs::new());
        let (_dir, mut log) = open(&vfs, Path::new(D), 1 << 20);
        let mut chain = Chain::new();
        log.writer.write(&[chain.next(1, &[5000])]).unwrap();
        let group: Arc<[_]> = Arc::new([chain.next(1, &[300_000])]);
        let encoding = log.writer.encoder().begin(&group).unwrap();
        encoding.run();
        let head = &log.writer.active.as_ref().unwrap().head;
        assert!(encoding.finish(&mut BlockBuffer::default(), head, &group));
    }
}
