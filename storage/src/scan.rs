//! Reads the entries of one segment file. The caller judges what an invalid entry means.

use std::io;
use std::path::Path;

use loglog_proto::entry::{EntryError, EntryRef, PREFIX, Prefix, SUFFIX};
use loglog_proto::header::HEADER;
use loglog_proto::{Length, Offset};

use crate::blocks::resize;
use crate::error::{IoFailure, Meant, to_usize};
use crate::vfs::{VfsFile, is_unreadable, read_full_at, try_read_at};

const WINDOW: usize = 256 << 10;

/// The position of `offset` in a segment file with this base.
pub(crate) fn position(base: Offset, offset: Offset) -> u64 {
    (offset - base).get() + HEADER as u64
}

/// The end of the last byte in `from..len` that is not zero, or `from`.
pub(crate) fn used_end(
    file: &dyn VfsFile,
    path: &Path,
    from: u64,
    len: u64,
) -> Result<u64, IoFailure> {
    let mut used = from;
    let mut chunk = Vec::new();
    let mut at = from;
    while at < len {
        resize(&mut chunk, to_usize((len - at).min(WINDOW as u64)));
        let found = read_full_at(file, &mut chunk, at).meant("read", path)?;
        if let Some(last) = chunk[..found].iter().rposition(|byte| *byte != 0) {
            used = at + last as u64 + 1;
        }
        if found < chunk.len() {
            break;
        }
        at += found as u64;
    }
    Ok(used)
}

/// No valid entry reaches beyond this position, in a file of `len` bytes that has only zeros from
/// `used` on. The last entry may end with zeros, since its CRC may.
pub(crate) fn entries_end(used: u64, len: u64) -> u64 {
    len.min(used + SUFFIX as u64)
}

pub(crate) enum Step<'a> {
    /// A valid entry. The scanner has moved past it.
    Entry(EntryRef<'a>),
    /// An invalid entry. The scanner has not moved.
    Invalid(EntryError),
    /// The limit is reached.
    End,
}

/// Reads forwards from the begin of an entry to a limit.
pub(crate) struct Scanner<'f> {
    file: &'f dyn VfsFile,
    base: Offset,
    at: Offset,
    limit: Offset,
    window: Vec<u8>,
    /// Offset of the window's first byte.
    window_at: Offset,
    /// Bytes of the window that were read.
    filled: usize,
    /// Whether any read has failed so far.
    pub(crate) has_read_error: bool,
}

impl<'f> Scanner<'f> {
    /// Reads `file`, whose segment begins at `base`, from `from` to `limit`.
    pub(crate) fn new(file: &'f dyn VfsFile, base: Offset, from: Offset, limit: Offset) -> Self {
        Self {
            file,
            base,
            at: from,
            limit,
            window: Vec::new(),
            window_at: from,
            filled: 0,
            has_read_error: false,
        }
    }

    /// Offset of the next entry.
    pub(crate) fn at(&self) -> Offset {
        self.at
    }

    /// # Errors
    /// Those of reading the file.
    pub(crate) fn step(&mut self) -> io::Result<Step<'_>> {
        if self.at >= self.limit {
            return Ok(Step::End);
        }
        let prefix = match Prefix::decode(self.at, self.bytes(PREFIX)?) {
            Ok(prefix) => prefix,
            Err(error) => return Ok(Step::Invalid(error)),
        };
        let at = self.at;
        let len = prefix.entry_len().as_usize();
        self.bytes(len)?;
        let head = (at - self.window_at).as_usize();
        let there = &self.window[head..self.filled.min(head + len)];
        match EntryRef::decode(at, there) {
            Ok(entry) => {
                self.at = entry.end();
                Ok(Step::Entry(entry))
            }
            Err(error) => Ok(Step::Invalid(error)),
        }
    }

    /// At most `n` bytes from the next entry on; fewer before the limit or the file's end.
    fn bytes(&mut self, n: usize) -> io::Result<&[u8]> {
        let mut head = (self.at - self.window_at).as_usize();
        if self.filled - head < n {
            self.window.copy_within(head..self.filled, 0);
            self.filled -= head;
            self.window_at = self.at;
            head = 0;
            let left = to_usize((self.limit - self.at).get());
            let room = n.max(WINDOW).min(left);
            if self.window.len() < room {
                resize(&mut self.window, room);
            }
            let next = self.window_at + Length::of(self.filled);
            let into = &mut self.window[self.filled..room];
            let pos = position(self.base, next);
            self.filled += match try_read_at(self.file, into, pos) {
                Err(error) if is_unreadable(&error) => {
                    self.has_read_error = true;
                    read_full_at(self.file, into, pos)?
                }
                read => read?,
            };
        }
        Ok(&self.window[head..self.filled.min(head + n)])
    }
}
