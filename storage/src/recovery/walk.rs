//! Reads the batches of segments, one segment after the other. A batch counts only with its last
//! entry. The mark must be the end of a batch with the right index.

use bytes::Bytes;
use loglog_proto::entry::{EntryRef, Kind};
use loglog_proto::limits::{BATCH_BYTES_MAX, BATCH_ENTRIES_MAX};
use loglog_proto::{Index, LogId, Offset, Sequence, WriterId};

use super::segment::Found;
use crate::error::{IoFailure, Meant};
use crate::meta::Mark;
use crate::scan::{Scanner, Step};
use crate::vfs::VfsFile;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveredBatch {
    pub log_id: LogId,
    pub offset: Offset,
    pub end: Offset,
    pub entries: Vec<RecoveredEntry>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveredEntry {
    pub kind: Kind,
    pub writer: WriterId,
    pub sequence: Sequence,
    pub offset: Offset,
    pub payload_len: u32,
    pub payload_crc: u32,
    /// Empty for data, which stays on the disk.
    pub payload: Bytes,
}

impl RecoveredBatch {
    #[must_use]
    pub fn mark(&self) -> Mark {
        Mark { index: self.log_id.index, offset: self.end }
    }
}

/// Where the valid batches end, and why.
#[derive(Clone, Debug)]
pub(crate) struct Stop {
    /// The invalid entry, or the end of the file within a batch.
    pub(crate) at: Offset,
    /// The entry itself is valid, but it does not belong here.
    pub(crate) is_valid: bool,
    /// A read of this segment has failed so far.
    pub(crate) has_read_error: bool,
    pub(crate) detail: String,
}

#[derive(Debug)]
pub(crate) struct Walker {
    mark: Mark,
    pub(crate) next: Index,
    /// The end of the last complete batch.
    pub(crate) end: Offset,
    /// Number of complete batches.
    pub(crate) batches: u64,
    pub(crate) entries: u64,
    /// Batches above the mark.
    pub(crate) tail: Vec<RecoveredBatch>,
    /// Control batches up to the mark.
    pub(crate) controls: Vec<RecoveredBatch>,
}

impl Walker {
    pub(crate) fn new(mark: Mark, first: Index) -> Self {
        Self {
            mark,
            next: first,
            end: Offset::ZERO,
            batches: 0,
            entries: 0,
            tail: Vec::new(),
            controls: Vec::new(),
        }
    }

    /// Reads all of `segment`, which begins with batch `next`. Returns `None` if it has complete
    /// batches to its last byte.
    pub(crate) fn walk(
        &mut self,
        file: &dyn VfsFile,
        segment: &Found,
    ) -> Result<Option<Stop>, IoFailure> {
        let base = segment.header.base_offset;
        let mut scanner = Scanner::new(file, base, base, segment.end);
        let mut batch: Vec<RecoveredEntry> = Vec::new();
        self.end = base;
        let (at, is_valid, detail) = loop {
            match scanner.step().meant("read", &segment.path)? {
                Step::Entry(entry) => {
                    let at = entry.offset;
                    if let Err(detail) = fits(&entry, self.end, &batch, segment) {
                        break (at, true, detail);
                    }
                    let (end, is_last) = (entry.end(), entry.prefix.last_of_batch);
                    batch.push(recovered(&entry));
                    if is_last
                        && let Err(detail) = self.close(segment, std::mem::take(&mut batch), end)
                    {
                        break (at, true, detail);
                    }
                }
                Step::Invalid(error) => break (scanner.at(), false, error.to_string()),
                Step::End if batch.is_empty() => return Ok(None),
                Step::End => {
                    break (scanner.at(), false, "the file ends within a batch".to_owned());
                }
            }
        };
        Ok(Some(Stop { at, is_valid, has_read_error: scanner.has_read_error, detail }))
    }

    fn close(
        &mut self,
        segment: &Found,
        entries: Vec<RecoveredEntry>,
        end: Offset,
    ) -> Result<(), String> {
        let log_id = LogId { term: segment.header.term, index: self.next };
        let count = entries.len() as u64;
        let batch = RecoveredBatch { log_id, offset: self.end, end, entries };
        let Mark { index, offset } = self.mark;
        if batch.offset < offset && offset < end {
            return Err(format!("the mark {offset} lies within batch {log_id}"));
        }
        if (end == offset) != (log_id.index == index) {
            return Err(format!(
                "batch {log_id} ends at {end}; the mark says that batch {index} ends at {offset}"
            ));
        }
        if end > offset {
            self.tail.push(batch);
        } else if batch.entries.iter().any(|entry| entry.kind == Kind::Control) {
            self.controls.push(batch);
        }
        self.end = end;
        self.next = self.next.next();
        self.batches += 1;
        self.entries += count;
        Ok(())
    }
}

/// Why a valid entry cannot lie at this place in this segment.
fn fits(
    entry: &EntryRef<'_>,
    from: Offset,
    before: &[RecoveredEntry],
    segment: &Found,
) -> Result<(), String> {
    let at = entry.offset;
    let (term, expected) = (entry.prefix.term, segment.header.term.tag());
    if term != expected {
        return Err(format!(
            "entry at offset {at} has term {term} in a segment of term {expected}"
        ));
    }
    if entry.prefix.kind != Kind::Data && !(before.is_empty() && entry.prefix.last_of_batch) {
        return Err(format!("entry at offset {at} is Raft's own but no batch of its own"));
    }
    if before.len() >= BATCH_ENTRIES_MAX || (entry.end() - from).get() > BATCH_BYTES_MAX as u64 {
        return Err(format!("entry at offset {at} makes its batch too large"));
    }
    Ok(())
}

fn recovered(entry: &EntryRef<'_>) -> RecoveredEntry {
    let payload = match entry.prefix.kind {
        Kind::Data => Bytes::new(),
        Kind::Noop | Kind::Control => Bytes::copy_from_slice(entry.payload),
    };
    RecoveredEntry {
        kind: entry.prefix.kind,
        writer: entry.prefix.writer,
        sequence: entry.prefix.sequence,
        offset: entry.offset,
        payload_len: entry.prefix.payload_len,
        payload_crc: entry.payload_crc,
        payload,
    }
}
