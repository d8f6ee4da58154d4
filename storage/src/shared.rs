//! What writer, keeper and readers share until the next recovery. The table lists only durable
//! bytes, and there is no I/O while it is locked.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use loglog_proto::header::SegmentHeader;
use loglog_proto::{Index, LogId, Offset, Term};
use parking_lot::{Mutex, MutexGuard, RwLock, RwLockReadGuard, RwLockWriteGuard};

use crate::error::{IoFailure, is_out_of_descriptors};
use crate::meta::state::LogStart;
use crate::names;
use crate::spare::Spare;
use crate::tail::Tail;
use crate::vfs::{OpenMode, Vfs, VfsFile};

/// Bounds the file descriptors of readers.
const HANDLES_MAX: usize = 64;

#[derive(Clone, Debug)]
pub(crate) struct Segment {
    /// Distinguishes files that had the same base offset one after the other.
    pub(crate) id: u64,
    pub(crate) header: SegmentHeader,
    /// The end of its last durable batch.
    pub(crate) end: Offset,
    pub(crate) path: PathBuf,
}

/// All segments, in order.
#[derive(Debug)]
pub(crate) struct Table {
    pub(crate) start: LogStart,
    pub(crate) segments: VecDeque<Segment>,
    /// The last durable batch.
    pub(crate) last: LogId,
}

impl Table {
    pub(crate) fn end(&self) -> Offset {
        self.segments.back().map_or(self.start.offset, |segment| segment.end)
    }

    /// The segment that holds the byte at `offset`.
    pub(crate) fn holding(&self, offset: Offset) -> Option<&Segment> {
        let after = self.segments.partition_point(|segment| segment.header.base_offset <= offset);
        self.segments.get(after.checked_sub(1)?).filter(|segment| offset < segment.end)
    }

    /// The segment that holds the byte at `offset`, and its last batch, if something behind it is
    /// committed. Then no truncation makes it the active one again: nothing writes to it.
    pub(crate) fn finished(&self, offset: Offset, committed: Offset) -> Option<(&Segment, LogId)> {
        let segment = self.holding(offset)?;
        let next = self.segments.iter().find(|next| next.header.base_offset == segment.end)?;
        let last = LogId { term: segment.header.term, index: next.header.base_index.previous() };
        (segment.end < committed).then_some((segment, last))
    }

    /// The segment that holds the batch `index`.
    pub(crate) fn of_index(&self, index: Index) -> Option<&Segment> {
        let after = self.segments.partition_point(|segment| segment.header.base_index <= index);
        (index <= self.last.index).then(|| self.segments.get(after.checked_sub(1)?)).flatten()
    }

    pub(crate) fn term_at(&self, index: Index) -> Option<Term> {
        if index == self.start.index.previous() {
            return Some(self.start.previous_term);
        }
        self.of_index(index).map(|segment| segment.header.term)
    }
}

/// A lock guard for the spare file. On drop it updates `spare_reserved`.
pub(crate) struct SpareSlot<'a> {
    pub(crate) spare: MutexGuard<'a, Option<Spare>>,
    reserved: &'a AtomicU64,
}

impl Drop for SpareSlot<'_> {
    fn drop(&mut self) {
        let reserved = self.spare.as_ref().map_or(0, |spare| spare.reserved);
        self.reserved.store(reserved, Ordering::Relaxed);
    }
}

#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) vfs: Arc<dyn Vfs>,
    pub(crate) dir: PathBuf,
    table: RwLock<Table>,
    spare: Mutex<Option<Spare>>,
    /// The bytes reserved in the spare when it was last unlocked.
    spare_reserved: AtomicU64,
    tail: Mutex<Tail>,
    handles: Mutex<VecDeque<(u64, Arc<dyn VfsFile>)>>,
    next_id: AtomicU64,
    /// The size limit of the next segment: the keeper prepares that much.
    segment_bytes: AtomicU64,
    /// The start that is synced in `meta`. Nothing from here on may be deleted.
    saved_start: AtomicU64,
}

impl Shared {
    pub(crate) fn new(
        vfs: Arc<dyn Vfs>,
        dir: PathBuf,
        mut table: Table,
        (segment_bytes, tail_bytes): (u64, usize),
    ) -> Self {
        let mut next_id = 0;
        for segment in &mut table.segments {
            segment.id = next_id;
            next_id += 1;
        }
        let saved_start = AtomicU64::new(table.start.offset.get());
        Self {
            vfs,
            dir,
            table: RwLock::new(table),
            spare: Mutex::new(None),
            spare_reserved: AtomicU64::new(0),
            tail: Mutex::new(Tail::new(tail_bytes)),
            handles: Mutex::new(VecDeque::new()),
            next_id: AtomicU64::new(next_id),
            segment_bytes: AtomicU64::new(segment_bytes),
            saved_start,
        }
    }

    pub(crate) fn table(&self) -> RwLockReadGuard<'_, Table> {
        self.table.read()
    }

    pub(crate) fn table_mut(&self) -> RwLockWriteGuard<'_, Table> {
        self.table.write()
    }

    pub(crate) fn spare(&self) -> SpareSlot<'_> {
        let spare = self.spare.lock();
        SpareSlot { spare, reserved: &self.spare_reserved }
    }

    pub(crate) fn create_spare(&self) -> Result<Spare, IoFailure> {
        Spare::create(&*self.vfs, self.dir.join(names::spare(self.fresh_id())))
    }

    pub(crate) fn tail(&self) -> MutexGuard<'_, Tail> {
        self.tail.lock()
    }

    /// Bytes reserved in the spare file. It does not wait for the keeper.
    pub(crate) fn spare_reserved(&self) -> u64 {
        self.spare_reserved.load(Ordering::Relaxed)
    }

    /// The last durable batch and its end.
    pub(crate) fn durable(&self) -> (LogId, Offset) {
        let table = self.table();
        (table.last, table.end())
    }

    /// A number that no other segment or temporary file has until the next recovery.
    pub(crate) fn fresh_id(&self) -> u64 {
        self.next_id.fetch_add(1, Ordering::Relaxed)
    }

    pub(crate) fn segment_bytes(&self) -> u64 {
        self.segment_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn set_segment_bytes(&self, bytes: u64) {
        self.segment_bytes.store(bytes, Ordering::Relaxed);
    }

    pub(crate) fn saved_start(&self) -> Offset {
        Offset::new(self.saved_start.load(Ordering::Acquire))
    }

    pub(crate) fn note_saved_start(&self, start: Offset) {
        self.saved_start.fetch_max(start.get(), Ordering::Release);
    }

    /// The segment's file, which stays open for the next reader.
    pub(crate) fn open_to_read(&self, segment: &Segment) -> std::io::Result<Arc<dyn VfsFile>> {
        let mut handles = self.handles.lock();
        if let Some(at) = handles.iter().position(|(id, _)| *id == segment.id) {
            let file = Arc::clone(&handles[at].1);
            if at + 1 < handles.len() {
                let entry = handles.remove(at);
                handles.extend(entry);
            }
            return Ok(file);
        }
        let file = match self.vfs.open(&segment.path, OpenMode::Serve) {
            Err(error) if is_out_of_descriptors(&error) && !handles.is_empty() => {
                handles.clear();
                self.vfs.open(&segment.path, OpenMode::Serve)?
            }
            opened => opened?,
        };
        if handles.len() == HANDLES_MAX {
            handles.pop_front();
        }
        handles.push_back((segment.id, Arc::clone(&file)));
        Ok(file)
    }

    /// Closes the readers' file of a deleted segment, once its last reader is done.
    pub(crate) fn forget(&self, id: u64) {
        self.handles.lock().retain(|(held, _)| *held != id);
    }
}
