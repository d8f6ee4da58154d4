//! Reads the segments of an archive and checks every byte, for checks and restores.

use std::ops::Range;

use bytes::Bytes;
use loglog_proto::entry::{EntryError, EntryRef};
use loglog_proto::header::SegmentHeader;
use loglog_proto::limits::BATCH_BYTES_MAX;
use loglog_proto::walk::{BatchError, whole_batches};
use loglog_proto::{Index, Length, Offset};

use crate::archive::Archive;
use crate::error::ArchiveError;
use crate::object::{Form, Object};

/// Bytes that are asked for at a time: enough that the delay of a request matters little.
pub(crate) const READ_BYTES: Length = Length::new(4 << 20);

/// What has been read of a segment.
#[derive(Clone, Copy, Debug)]
pub struct Scanned {
    /// Its header in the archive.
    pub header: SegmentHeader,
    /// The end of the last entry.
    pub end: Offset,
    /// The index of the batch after the last complete one.
    pub next_index: Index,
    /// The number of entries, with those of the cluster itself.
    pub entries: u64,
}

/// Reads one segment from its base on.
#[derive(Debug)]
pub struct SegmentScan {
    archive: Archive,
    end: Offset,
    scanned: Scanned,
}

impl Archive {
    /// Begins to read the entries that lie in `range`, which starts at the base of a segment and
    /// ends in it.
    ///
    /// # Errors
    /// [`ArchiveError`] if its header cannot be read.
    pub async fn scan(&self, range: Range<Offset>) -> Result<SegmentScan, ArchiveError> {
        let read = |object: Object| async move {
            self.require_whole(&object, range.start)?;
            self.header(&object).await
        };
        let header = self.with_object(range.start, read).await?;
        let scanned =
            Scanned { header, end: range.start, next_index: header.base_index, entries: 0 };
        Ok(SegmentScan { archive: self.clone(), end: range.end, scanned })
    }

    /// Checks that a segment continues the one before it (S11).
    ///
    /// # Errors
    /// [`ArchiveError::Damaged`] if it does not.
    pub fn check_chain(&self, before: &Scanned, next: &SegmentHeader) -> Result<(), ArchiveError> {
        let base = next.base_offset;
        if (base, next.base_index, next.previous_term)
            == (before.end, before.next_index, before.header.term)
        {
            return Ok(());
        }
        let object = Object { base, from: base, to: base, form: Form::Sealed };
        Err(self.damaged(&object, "it does not continue the segment before it"))
    }

    /// Checks each part by itself, since a scan skips those whose bytes another object has.
    pub async fn check_parts(&self) -> Vec<ArchiveError> {
        let objects = self.contents().objects().to_vec();
        let mut errors = Vec::new();
        for part in objects.iter().filter(|object| !object.is_sealed()) {
            match self.check_part(part).await {
                Ok(()) | Err(ArchiveError::Gone { .. }) => {}
                // The others would each wait for the store in vain.
                Err(error) if error.is_retryable() => return [errors, vec![error]].concat(),
                Err(error) => errors.push(error),
            }
        }
        errors
    }

    async fn check_part(&self, part: &Object) -> Result<(), ArchiveError> {
        let header = self.header(part).await?;
        let (owner, mut at) = (self.owner_of(part), part.from);
        // The name may claim any size, so each read is only as long as the longest batch.
        while at < part.to {
            let to = part.to.min(at + Length::of(BATCH_BYTES_MAX));
            let bytes = owner.store.read(part, part.position(at)..part.position(to)).await?;
            let whole = whole_batches(at, &bytes, header.term, u64::MAX);
            match whole.stop {
                Some(error) => return Err(self.damaged(part, error)),
                None if whole.end == at => return Err(self.damaged(part, "it is cut short")),
                None => at = whole.end,
            }
        }
        Ok(())
    }
}

impl SegmentScan {
    /// What has been read so far.
    #[must_use]
    pub const fn scanned(&self) -> Scanned {
        self.scanned
    }

    /// The next whole entries, as raw bytes of the log. `None` at the end.
    ///
    /// # Errors
    /// [`ArchiveError`]. If it can be retried, the next call continues at the same place.
    pub async fn next(&mut self) -> Result<Option<Bytes>, ArchiveError> {
        let (begin, mut limit) = (self.scanned.end, READ_BYTES);
        while self.scanned.end == begin && begin < self.end {
            let (object, bytes) = self.archive.read(begin, limit).await?;
            self.archive.require_whole(&object, begin)?;
            limit = self.walk(&object, &bytes)?;
            if self.scanned.end > begin {
                return Ok(Some(bytes.slice(..(self.scanned.end - begin).as_usize())));
            }
        }
        Ok(None)
    }

    /// Passes the whole entries in `bytes`. Returns how many bytes the next one needs.
    fn walk(&mut self, object: &Object, mut bytes: &[u8]) -> Result<Length, ArchiveError> {
        let (archive, scanned) = (&self.archive, &mut self.scanned);
        while scanned.end < self.end.min(object.to) {
            let entry = match EntryRef::decode(scanned.end, bytes) {
                Ok(entry) => entry,
                Err(EntryError::Short { at, needed, .. })
                    if at + Length::of(needed) <= object.to =>
                {
                    return Ok(Length::of(needed));
                }
                Err(error) => return Err(archive.damaged(object, error)),
            };
            let (expected, found) = (scanned.header.term.tag(), entry.prefix.term);
            if expected != found {
                let at = entry.offset;
                return Err(archive.damaged(object, BatchError::Term { at, expected, found }));
            }
            if entry.end() > self.end {
                self.end = scanned.end;
                break;
            }
            if entry.prefix.last_of_batch {
                scanned.next_index = scanned.next_index.next();
            } else if entry.end() == object.to {
                return Err(archive.damaged(object, "it is cut short"));
            }
            scanned.entries += 1;
            scanned.end = entry.end();
            bytes = &bytes[entry.len().as_usize()..];
        }
        Ok(READ_BYTES)
    }
}
