//! Appends to the log and cuts its end. Nothing else writes to segments in use.
//!
//! ```text
//!     batches ─► a group: one segment, at most G ─► reserve space ─► encode ─► write ─► sync
//!                                                        │
//!                                                        └─ no space: Shortage, nothing written
//! ```
//!
//! Everything before `end` is durable, and at most one write group is not yet synced (S3). A
//! segment file depends on the log alone (S35): it is created with its first batch, and cut to its
//! exact length when the next one is created. After a failure nothing more is written (S2).

mod active;
mod ahead;
pub(crate) mod batch;
mod cut;
pub(crate) mod lengths;

use std::sync::Arc;

use loglog_proto::header::{HEADER, SegmentHeader};
use loglog_proto::{ClusterId, Length, LogId, Offset, Term};

use crate::blocks::{BlockBuffer, blocks_to};
use crate::error::{IoFailure, Meant, to_usize};
use crate::frame::{self, batch_bytes};
use crate::limits::SegmentLimits;
use crate::names;
use crate::scan::position;
use crate::shared::{Segment, Shared};

pub(crate) use self::active::Active;
pub use self::ahead::{Encoder, Encoding};
use self::batch::check;
pub use self::batch::{Durable, NewBatch, NewEntry, WriteError};
pub(crate) use self::cut::cut_file;

/// How far ahead space is reserved if no zeros are prepared.
const RESERVE_AHEAD: u64 = 8 << 20;
/// Groups up to this size are written over zeros, which is faster.
const SMALL_GROUP: u64 = 64 << 10;
/// If no zeros are prepared, at least so many are written at once.
const ZEROS_AHEAD: u64 = 256 << 10;
/// Up to 1 MiB, they last for so many groups. Each new stretch costs a journal commit.
const GROUPS_AHEAD: u64 = 128;

enum StepError {
    Short(IoFailure),
    Failed(IoFailure),
}

impl From<IoFailure> for StepError {
    fn from(failure: IoFailure) -> Self {
        Self::Failed(failure)
    }
}

/// While space is reserved, a shortage is not a failure.
fn preparing(failure: IoFailure) -> StepError {
    if failure.is_shortage() { StepError::Short(failure) } else { StepError::Failed(failure) }
}

#[derive(Debug)]
pub struct LogWriter {
    shared: Arc<Shared>,
    cluster: ClusterId,
    /// The last segment; `None` while the log is empty.
    active: Option<Active>,
    limits: SegmentLimits,
    last: LogId,
    end: Offset,
    /// Nothing before the mark is ever cut.
    floor: Offset,
    buffer: BlockBuffer,
    /// Of the next write.
    offered: Option<Arc<Encoding>>,
    /// G, which is smaller in tests.
    group_bytes_max: Length,
    /// The offset up to which the log fits, by the last successful query for free space.
    fits_until: u64,
    poison: Option<String>,
}

pub(crate) struct WriterStart {
    pub(crate) shared: Arc<Shared>,
    pub(crate) cluster: ClusterId,
    pub(crate) active: Option<Active>,
    pub(crate) segment_bytes_max: Length,
    pub(crate) floor: Offset,
    pub(crate) group_bytes_max: Length,
}

impl LogWriter {
    pub(crate) fn new(start: WriterStart) -> Self {
        let (last, end) = start.shared.durable();
        assert!(start.floor <= end, "the mark lies within the log");
        Self {
            shared: start.shared,
            cluster: start.cluster,
            active: start.active,
            limits: SegmentLimits::new(start.segment_bytes_max),
            last,
            end,
            floor: start.floor,
            buffer: BlockBuffer::default(),
            offered: None,
            group_bytes_max: start.group_bytes_max,
            fits_until: u64::MAX,
            poison: None,
        }
    }

    /// Where the next batch begins. Everything before it is durable.
    #[must_use]
    pub fn end(&self) -> Offset {
        self.end
    }

    #[must_use]
    pub fn last(&self) -> LogId {
        self.last
    }

    #[must_use]
    pub fn durable(&self) -> Durable {
        Durable { last: self.last, end: self.end }
    }

    /// From now on nothing before `floor`, a committed offset, may be cut.
    pub fn set_floor(&mut self, floor: Offset) {
        assert!(floor <= self.end, "what is committed here is durable here");
        self.floor = self.floor.max(floor);
    }

    /// Segments that begin at `from` or later are full at `limit` bytes (S35). `from` is the end
    /// of the control entry that says so. To be called for each such entry when it is written,
    /// and after recovery for those in [`crate::Recovered::controls`] and
    /// [`crate::Recovered::tail`], in order.
    pub fn change_segment_limit(&mut self, from: Offset, limit: Length) {
        self.limits.change(from, limit);
        self.prepare_for(self.end);
    }

    /// Space for new entries: what the disk has, and what is already reserved.
    ///
    /// If the query fails, this returns the last result minus the bytes written since, or nearly
    /// `u64::MAX` before the first. Returning 0 would end the holds of cursors (S43).
    pub fn available(&mut self) -> u64 {
        if let Ok(free) = self.shared.vfs.free_bytes(&self.shared.dir) {
            let ahead = self.active.as_ref().map_or(0, |active| {
                active.reserved.saturating_sub(position(active.header.base_offset, self.end))
            });
            let reserved = ahead + self.shared.spare_reserved();
            self.fits_until = free.saturating_add(reserved).saturating_add(self.end.get());
        }
        self.fits_until.saturating_sub(self.end.get())
    }

    #[must_use]
    pub fn encoder(&self) -> Encoder {
        Encoder::new(Arc::clone(&self.shared))
    }

    /// The next write uses this encoding, if it is that of its batches.
    pub fn offer(&mut self, encoding: Arc<Encoding>) {
        self.offered = Some(encoding);
    }

    /// Writes `batches`, which continue the log. On return all are durable. This does
    /// not commit them.
    ///
    /// Consecutive batches of one segment, up to G bytes, are one write group with one write and
    /// one sync. Lengths that a lost sector would leave valid take one more of each (S3).
    ///
    /// # Errors
    /// [`WriteError::Shortage`] says how far it got, and the rest may be tried again. All others
    /// are final.
    ///
    /// # Panics
    /// If a batch does not continue the one before, or breaks a limit of the format.
    pub fn write(&mut self, batches: &[NewBatch]) -> Result<Durable, WriteError> {
        self.alive()?;
        let mut rest = batches;
        while let Some(first) = rest.first() {
            let base = self.segment_for(first.log_id.term).filter(|_| !first.is_seal());
            let (count, bytes) = self.run(rest, base.unwrap_or(self.end));
            let (run, behind) = rest.split_at(count);
            match self.write_run(run, bytes, base.is_none()) {
                Ok(()) => {}
                Err(StepError::Short(failure)) => {
                    return Err(WriteError::Shortage { failure, durable: self.durable() });
                }
                Err(StepError::Failed(failure)) => return Err(self.poisoned_by(failure)),
            }
            rest = behind;
        }
        Ok(self.durable())
    }

    /// Base of the segment that takes a batch of `term`; `None` if the batch opens a new one.
    fn segment_for(&self, term: Term) -> Option<Offset> {
        let header = &self.active.as_ref()?.header;
        let base = header.base_offset;
        (header.term == term && self.end - base < self.limits.at(base)).then_some(base)
    }

    /// How many of `batches` make one write group in the segment with this base, and their bytes.
    fn run(&self, batches: &[NewBatch], base: Offset) -> (usize, Length) {
        let limit = self.limits.at(base);
        let term = batches[0].log_id.term;
        let (mut end, mut last, mut count) = (self.end, self.last, 0);
        for batch in batches {
            let bytes = batch_bytes(batch);
            check(batch, bytes, last, end);
            let opens = end - base >= limit || batch.log_id.term != term || batch.is_seal();
            if count > 0 && (opens || end + bytes - self.end > self.group_bytes_max) {
                break;
            }
            end += bytes;
            last = batch.log_id;
            count += 1;
        }
        (count, end - self.end)
    }

    fn write_run(&mut self, run: &[NewBatch], bytes: Length, opens: bool) -> Result<(), StepError> {
        if opens {
            let header = SegmentHeader {
                cluster: self.cluster,
                base_offset: self.end,
                base_index: run[0].log_id.index,
                term: run[0].log_id.term,
                previous_term: self.last.term,
            };
            self.roll(header, bytes)?;
        } else {
            self.make_room(bytes)?;
        }
        let active = self.active.as_mut().expect("a segment is open");
        let (mut buffer, head) = (std::mem::take(&mut self.buffer), active.head.len());
        let end = self.end + bytes;
        if !self.offered.take().is_some_and(|it| it.finish(&mut buffer, &active.head, run)) {
            let framed = frame::fill(&mut buffer, &active.head, run, bytes);
            assert_eq!(framed, end, "the group was framed as it was measured");
        }
        let at = position(active.header.base_offset, self.end);
        if let Some(mut first) = lengths::to_sync_first(buffer.bytes(), head, run) {
            active.write(&mut first, at)?;
        }
        active.write(&mut buffer, at)?;
        let begin = self.end;
        self.end = end;
        self.last = run[run.len() - 1].log_id;
        let mut table = self.shared.table_mut();
        table.last = self.last;
        table.segments.back_mut().expect("a segment is open").end = end;
        drop(table);
        let free = self.shared.tail().push(begin, buffer, head, to_usize(bytes.get()));
        self.buffer = free.unwrap_or_default();
        Ok(())
    }

    /// Reserves space for `bytes` more in the active segment.
    fn make_room(&mut self, bytes: Length) -> Result<(), StepError> {
        let active = self.active.as_mut().expect("a segment is open");
        let base = active.header.base_offset;
        let needed = blocks_to(position(base, self.end + bytes));
        let full = blocks_to(HEADER as u64 + self.limits.at(base).get());
        let wanted = (needed + RESERVE_AHEAD).min(full);
        let mut reserved = active.reserve(needed, wanted);
        if reserved.as_ref().is_err_and(IoFailure::is_disk_full)
            && let mut slot = self.shared.spare()
            && let Some(spare) = &*slot.spare
        {
            // `available` counts the spare's space, and this group may contain a trim (S37).
            self.shared.vfs.remove(&spare.path).meant("remove", &spare.path).map_err(preparing)?;
            *slot.spare = None;
            reserved = active.reserve(needed, wanted);
        }
        reserved.map_err(preparing)?;
        // Many small groups will follow. On blocks that were never written, each would cost an
        // extra journal commit.
        if bytes.get() <= SMALL_GROUP {
            let ahead = ZEROS_AHEAD.max(GROUPS_AHEAD * bytes.get());
            active.write_zeros(needed, ahead).map_err(preparing)?
        }
        Ok(())
    }

    /// Opens the segment that `header` describes, with space for `bytes`, and seals the one before
    /// (S4). Until the directory is synced, the log ends where it did.
    fn roll(&mut self, header: SegmentHeader, bytes: Length) -> Result<(), StepError> {
        // The slot stays locked, or the keeper could create a second spare in the last free space.
        let shared = Arc::clone(&self.shared);
        let mut slot = shared.spare();
        let mut spare = match slot.spare.take() {
            Some(spare) => spare,
            None => self.shared.create_spare().map_err(preparing)?,
        };
        let needed = blocks_to(HEADER as u64 + bytes.get());
        let full = blocks_to(HEADER as u64 + self.limits.at(header.base_offset).get());
        let wanted = (needed + RESERVE_AHEAD).min(full);
        let mut reserved = spare.reserve(needed, wanted);
        if reserved.as_ref().is_err_and(IoFailure::is_shortage) {
            // On a full disk a new term needs a segment before anything can be trimmed.
            let freed = self.cut_to_length()?;
            reserved = spare.reserve(needed, wanted.min(freed));
        }
        if let Err(failure) = reserved {
            *slot.spare = Some(spare);
            return Err(preparing(failure));
        }
        self.buffer.empty_for(HEADER);
        self.buffer.memory().extend_from_slice(&header.encode());
        self.buffer.fill_block();
        let written = spare.file.write_blocks_at(self.buffer.bytes(), 0);
        let written = written.meant("write the header of", &spare.path);
        if let Err(failure) = written {
            let error = preparing(failure);
            if matches!(error, StepError::Short(_)) {
                *slot.spare = Some(spare);
            }
            return Err(error);
        }
        spare.file.sync_data().meant("sync", &spare.path)?;
        self.seal()?;
        let path = self.shared.dir.join(names::segment(header.base_offset));
        self.shared.vfs.rename(&spare.path, &path).meant("rename to", &path)?;
        self.shared.vfs.sync_dir(&self.shared.dir).meant("sync", &self.shared.dir)?;
        let id = self.shared.fresh_id();
        let segment = Segment { id, header, end: header.base_offset, path: path.clone() };
        self.shared.table_mut().segments.push_back(segment);
        let (file, reserved, written) = (spare.file, spare.reserved, spare.written);
        let head = header.encode().to_vec();
        self.active =
            Some(Active { file, path, header, reserved, written, zeros_from: None, head });
        self.settle_limits();
        self.prepare_for(header.base_offset);
        Ok(())
    }

    /// Cuts the active segment to its exact length, durably. It never changes again.
    fn seal(&mut self) -> Result<(), StepError> {
        self.cut_to_length()?;
        if let Some(active) = &self.active {
            active.file.sync_all().meant("sync", &active.path)?;
        }
        Ok(())
    }

    /// Frees what is reserved in the active segment after its last entry. Returns the bytes freed.
    fn cut_to_length(&mut self) -> Result<u64, IoFailure> {
        let Some(active) = &mut self.active else { return Ok(0) };
        let exact = position(active.header.base_offset, self.end);
        let freed = active.reserved.saturating_sub(exact);
        if freed > 0 {
            active.file.set_len(exact).meant("cut to its length", &active.path)?;
            (active.reserved, active.written) = (exact, blocks_to(exact));
        }
        Ok(freed)
    }

    /// No cut can reach a segment before the one with the mark, so older limits are
    /// no longer needed.
    fn settle_limits(&mut self) {
        let table = self.shared.table();
        let after =
            table.segments.partition_point(|segment| segment.header.base_offset <= self.floor);
        if let Some(at) = after.checked_sub(1) {
            self.limits.settle(table.segments[at].header.base_offset);
        }
    }

    /// Tells the keeper how large the next segment will be.
    fn prepare_for(&self, base: Offset) {
        self.shared.set_segment_bytes(self.limits.at(base.max(self.end)).get());
    }

    fn alive(&self) -> Result<(), WriteError> {
        match &self.poison {
            Some(reason) => Err(WriteError::Poisoned { reason: reason.clone() }),
            None => Ok(()),
        }
    }

    fn poisoned_by(&mut self, failure: IoFailure) -> WriteError {
        self.poison.get_or_insert_with(|| failure.to_string());
        failure.into()
    }
}
