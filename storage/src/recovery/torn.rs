//! Tells an unfinished write at the end of the log from damage (S9).
//!
//! At most one write group is unsynced (S3), and it is written where only zeros were. So an entry
//! that a power cut interrupted still has zeros: whole sectors, or the end or begin of a page. An
//! invalid entry without such zeros was written in full and has changed since. Clients choose
//! the content of payloads. So entries in there never prove damage, and zeros in there do not hide
//! a flipped bit.

use std::path::Path;

use loglog_proto::entry::{EntryRef, OVERHEAD, PREFIX, Prefix, SUFFIX};
use loglog_proto::header::HEADER;
use loglog_proto::limits::ENTRY_BYTES_MAX;
use loglog_proto::{Length, Offset, TermTag};

use super::one_bit::{FIRST_WORD, flipped_byte};
use super::walk::Stop;
use crate::blocks::{BLOCK, SECTOR, blocks_to, resize};
use crate::error::{IoFailure, Meant, to_usize};
use crate::scan::position;
use crate::vfs::{VfsFile, is_unreadable, read_full_at, try_read_at};
use crate::writer::lengths::LENGTH_BYTES;

/// Bytes read at once.
const CHUNK: u64 = 1 << 20;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// A power cut interrupted this write. Nothing of it was acknowledged.
    Unfinished,
    /// A power cut can have left this, but damage is more likely. It may have been acknowledged.
    Doubtful,
    /// The entry lacks one bit, among zeros. It may have flipped, or never have been written.
    LacksOneBit,
    /// The entry is valid now. Either a running node has written it since, or a read was wrong.
    Changed,
    /// No power cut leaves this, for this reason.
    Damaged(String),
}

/// The file of a segment of `term` that begins at `base`. From position `used` on it
/// has only zeros.
pub(crate) struct SegmentEnd<'a> {
    pub(crate) file: &'a dyn VfsFile,
    pub(crate) path: &'a Path,
    pub(crate) base: Offset,
    pub(crate) term: TermTag,
    pub(crate) used: u64,
}

impl SegmentEnd<'_> {
    /// Judges the first invalid entry. `group_bytes_max` is G; without it, what lies after the
    /// entry does not matter.
    pub(crate) fn judge(
        &self,
        stop: &Stop,
        group_bytes_max: Option<Length>,
    ) -> Result<Verdict, IoFailure> {
        if stop.is_valid {
            return Ok(Verdict::Damaged(stop.detail.clone()));
        }
        let unreadable =
            || Verdict::Damaged(format!("{}; the disk failed to read it", stop.detail));
        let remains = match self.remains(stop.at) {
            // Zeros in the rest of its payload would make it look unfinished.
            Err(failure) if is_unreadable(&failure.source) => return Ok(unreadable()),
            remains => remains?,
        };
        if EntryRef::decode(stop.at, &remains.bytes).is_ok() {
            return Ok(if stop.has_read_error { unreadable() } else { Verdict::Changed });
        }
        let Some(lack) = remains.lack() else {
            let detail =
                format!("{}; all of it was written, so this is no unfinished write", stop.detail);
            return Ok(Verdict::Damaged(detail));
        };
        // A write group that contains this entry ends before here.
        let beyond = group_bytes_max.map(|group| stop.at + remains.len_max() + group);
        if let Some(beyond) = beyond
            && let Some(valid) = self.valid_entry(beyond)?
        {
            let detail = format!(
                "{}, but a valid entry lies at {valid}, more than a write group beyond",
                stop.detail
            );
            return Ok(Verdict::Damaged(detail));
        }
        match self.flipped_byte(&remains)? {
            Some(byte) if remains.may_lack(byte) && self.valid_entry(stop.at)?.is_none() => {
                return Ok(Verdict::LacksOneBit);
            }
            Some(byte) => {
                let at = stop.at + Length::of(byte);
                let detail = format!("{}; one bit has flipped, at offset {at}", stop.detail);
                return Ok(Verdict::Damaged(detail));
            }
            None => {}
        }
        Ok(match lack {
            Lack::Sector if !remains.is_whole_but_for_its_length() => Verdict::Unfinished,
            Lack::Sector | Lack::Part => Verdict::Doubtful,
        })
    }

    /// The position of the byte in which flipping one bit would make the entry valid.
    fn flipped_byte(&self, remains: &Remains) -> Result<Option<usize>, IoFailure> {
        let Remains { offset, len, bytes, .. } = remains;
        for bit in 0..8 * FIRST_WORD {
            let mut head = bytes[..PREFIX].to_vec();
            head[bit / 8] ^= 1 << (bit % 8);
            if let Ok(prefix) = Prefix::decode(*offset, &head)
                && self.is_entry(*offset, &prefix)?
            {
                return Ok(Some(bit / 8));
            }
        }
        Ok(flipped_byte(*offset, &bytes[..*len]))
    }

    /// The bytes of the entry at `offset` and of its last page. Beyond the end of the file
    /// they are zeros.
    fn remains(&self, offset: Offset) -> Result<Remains, IoFailure> {
        let at = position(self.base, offset);
        let mut head = [0; PREFIX];
        try_read_at(self.file, &mut head, at).meant("read", self.path)?;
        let prefix = Prefix::decode(offset, &head).ok();
        let len = prefix.map_or(PREFIX, |prefix| prefix.entry_len().as_usize());
        let mut bytes = vec![0; to_usize(blocks_to(at + len as u64) - at)];
        try_read_at(self.file, &mut bytes[PREFIX..], at + PREFIX as u64)
            .meant("read", self.path)?;
        bytes[..PREFIX].copy_from_slice(&head);
        Ok(Remains { offset, at, prefix, len, bytes })
    }

    /// Offset of the first valid entry at or after `from`. It may begin at any byte.
    pub(crate) fn valid_entry(&self, from: Offset) -> Result<Option<Offset>, IoFailure> {
        let mut window = Vec::new();
        let mut at = position(self.base, from);
        while at + PREFIX as u64 <= self.used {
            resize(&mut window, to_usize((self.used - at).min(CHUNK)));
            let found = read_full_at(self.file, &mut window, at).meant("read", self.path)?;
            if found < PREFIX {
                break;
            }
            for head in 0..=found - PREFIX {
                let pos = at + head as u64;
                let offset = self.base + Length::new(pos - HEADER as u64);
                let Ok(prefix) = Prefix::decode(offset, &window[head..]) else { continue };
                if prefix.term == self.term && self.is_entry(offset, &prefix)? {
                    return Ok(Some(offset));
                }
            }
            at += (found - PREFIX) as u64 + 1;
        }
        Ok(None)
    }

    /// Whether a complete entry with this prefix lies at `offset`. The cheap test comes first.
    fn is_entry(&self, offset: Offset, prefix: &Prefix) -> Result<bool, IoFailure> {
        let pos = position(self.base, offset);
        let len = prefix.entry_len();
        let mut suffix = [0; SUFFIX];
        let behind = pos + len.get() - SUFFIX as u64;
        let found = read_full_at(self.file, &mut suffix, behind).meant("read", self.path)?;
        if found < SUFFIX || suffix[..4] != prefix.payload_len.to_le_bytes() {
            return Ok(false);
        }
        let mut bytes = vec![0; len.as_usize()];
        let found = read_full_at(self.file, &mut bytes, pos).meant("read", self.path)?;
        bytes[..PREFIX].copy_from_slice(&prefix.encode());
        Ok(EntryRef::decode(offset, &bytes[..found]).is_ok())
    }
}

/// What the power cut may have kept from the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Lack {
    /// At least one sector, or the entry's part of its first one.
    Sector,
    /// Some bytes at the begin or end of a page.
    Part,
}

/// The remains of an invalid entry.
struct Remains {
    offset: Offset,
    /// Position in the file.
    at: u64,
    prefix: Option<Prefix>,
    /// Length according to its prefix, or that of the prefix if it makes no sense.
    len: usize,
    /// From the entry's begin to the end of its last page.
    bytes: Vec<u8>,
}

impl Remains {
    fn lack(&self) -> Option<Lack> {
        let is_zero = |bytes: &[u8]| bytes.iter().all(|byte| *byte == 0);
        // The first bytes of a length may have been synced before the rest of their sector (S3).
        let is_lost = |sector: &[u8]| is_zero(&sector[..sector.len() - LENGTH_BYTES]);
        if self.parts(SECTOR).any(|(_, sector)| sector.len() >= PREFIX && is_lost(sector)) {
            return Some(Lack::Sector);
        }
        let lacks_bytes = |(begin, page): (usize, &[u8])| {
            let used = page.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
            let is_end_missing = begin + used < self.len.min(begin + page.len());
            is_end_missing || (begin > 0 && page[0] == 0)
        };
        (self.lacks_its_begin() || self.parts(BLOCK).any(lacks_bytes)).then_some(Lack::Part)
    }

    /// Whether only zeros lie between this byte and an edge of its sector, or the entry's begin.
    fn may_lack(&self, byte: usize) -> bool {
        let is_zero = |bytes: &[u8]| bytes.iter().all(|byte| *byte == 0);
        let sector = self.parts(SECTOR).take_while(|(begin, _)| *begin <= byte).last();
        sector.is_some_and(|(begin, sector)| {
            is_zero(&sector[..=byte - begin]) || is_zero(&sector[byte - begin..])
        })
    }

    /// Whether its first bytes may be missing: it may be the first entry of its group and begin
    /// within a page. The kind is never zero, so zeros there are missing bytes.
    fn lacks_its_begin(&self) -> bool {
        match self.prefix {
            None => self.bytes[..4] == [0; 4],
            Some(_) => self.bytes[0] == 0 && !self.is_length_repeated(),
        }
    }

    fn is_length_repeated(&self) -> bool {
        let behind = self.len - SUFFIX;
        let length = |prefix: Prefix| prefix.payload_len.to_le_bytes();
        self.prefix
            .map(length)
            .is_some_and(|it| it != [0; 4] && it == self.bytes[behind..behind + 4])
    }

    fn len_max(&self) -> Length {
        let is_known = self.prefix.is_some() && !self.lacks_its_begin();
        Length::of(if is_known { self.len } else { ENTRY_BYTES_MAX })
    }

    /// Whether the entry is valid with another length than it says. Then only its length is
    /// damaged; otherwise it would look like a long entry whose end was never written.
    fn is_whole_but_for_its_length(&self) -> bool {
        let Some(prefix) = self.prefix else { return false };
        let (mut crc, mut summed) = (0, PREFIX);
        (OVERHEAD..=self.bytes.len()).any(|end| {
            let suffix = &self.bytes[end - SUFFIX..end];
            let Ok(payload_len) = u32::try_from(end - OVERHEAD) else { return false };
            if suffix[..4] != payload_len.to_le_bytes() {
                return false;
            }
            crc = loglog_proto::crc32c_append(crc, &self.bytes[summed..end - SUFFIX]);
            summed = end - SUFFIX;
            Prefix { payload_len, ..prefix }.suffix(self.offset, crc) == suffix
        })
    }

    /// The entry in pieces of the file's sectors or pages, each with its position. The last piece
    /// continues after the entry.
    fn parts(&self, size: usize) -> impl Iterator<Item = (usize, &[u8])> {
        let first = size - to_usize(self.at % size as u64);
        let begins = std::iter::once(0).chain((first..self.len).step_by(size));
        begins.map(move |begin| {
            let end = if begin == 0 { first } else { begin + size };
            (begin, &self.bytes[begin..end])
        })
    }
}
