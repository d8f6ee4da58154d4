//! The end of the log in memory, for readers that keep up.
//!
//! ```text
//!     buffer of a synced group ─► newest ─► … ─► oldest ─► back to the writer, for another group
//!                                      └─► readers
//! ```
//!
//! It holds only synced bytes, without a gap, up to the end of the log. The caller knows how much
//! of it is committed. Small groups are copied, and their buffer goes back at once.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use loglog_proto::{Length, Offset};

use crate::blocks::{BLOCK, BlockBuffer};
use crate::error::to_usize;

/// A smaller buffer is not kept for another group.
const WORTH_KEEPING: usize = 128 << 10;

/// A smaller group is copied, so that the writer keeps its buffer. Buffers of ever different sizes
/// cannot be used again, and the kernel takes longer to clear new pages than a copy takes.
const COPIED_BELOW: usize = 64 << 10;
/// Bytes of a piece that gathers such groups. With its alignment it takes 64 KiB.
const GATHERED_BYTES: usize = (64 << 10) - BLOCK;

/// Readers share a buffer if they need at least this part of it. Less is copied.
const SHARED_FROM: usize = 2;

#[derive(Debug)]
struct Piece {
    offset: Offset,
    /// Where the group begins in the buffer.
    from: usize,
    len: usize,
    memory: Arc<BlockBuffer>,
}

/// A part of a piece that a reader needs.
struct Part {
    memory: Arc<BlockBuffer>,
    from: usize,
    len: usize,
}

impl AsRef<[u8]> for Part {
    fn as_ref(&self) -> &[u8] {
        &self.memory.bytes()[self.from..self.from + self.len]
    }
}

#[derive(Debug)]
pub(crate) struct Tail {
    pieces: VecDeque<Piece>,
    capacity: usize,
    capacity_max: usize,
}

impl Piece {
    fn end(&self) -> Offset {
        self.offset + Length::of(self.len)
    }

    /// Appends as many bytes as fit, unless a reader shares the buffer. Returns the rest.
    fn extend<'a>(&mut self, bytes: &'a [u8]) -> &'a [u8] {
        let end = self.from + self.len;
        let count = Arc::get_mut(&mut self.memory).map_or(0, |it| it.put_at(end, bytes));
        self.len += count;
        &bytes[count..]
    }
}

impl Tail {
    /// `capacity_max` bounds the memory.
    pub(crate) const fn new(capacity_max: usize) -> Self {
        Self { pieces: VecDeque::new(), capacity: 0, capacity_max }
    }

    /// Adds a synced group: the `len` bytes of `memory` after its first `from`, which lie at
    /// `offset`. Returns a buffer that is no longer needed.
    pub(crate) fn push(
        &mut self,
        offset: Offset,
        memory: BlockBuffer,
        from: usize,
        len: usize,
    ) -> Option<BlockBuffer> {
        if self.pieces.back().is_some_and(|piece| piece.end() != offset) {
            self.clear();
        }
        if len >= COPIED_BELOW {
            return self.add(Piece { offset, from, len, memory: Arc::new(memory) });
        }
        let bytes = &memory.bytes()[from..from + len];
        let rest = self.pieces.back_mut().map_or(bytes, |last| last.extend(bytes));
        let mut offset = offset + Length::of(len - rest.len());
        let piece_bytes = (self.capacity_max / 4).clamp(1, GATHERED_BYTES).next_multiple_of(BLOCK);
        for bytes in rest.chunks(piece_bytes) {
            let mut gathered = BlockBuffer::default();
            gathered.empty_for(piece_bytes);
            gathered.memory().extend_from_slice(bytes);
            self.add(Piece { offset, from: 0, len: bytes.len(), memory: Arc::new(gathered) });
            offset += Length::of(bytes.len());
        }
        Some(memory)
    }

    fn add(&mut self, piece: Piece) -> Option<BlockBuffer> {
        if piece.memory.capacity() > self.capacity_max {
            self.clear();
            return Arc::into_inner(piece.memory);
        }
        self.capacity += piece.memory.capacity();
        let mut free = None;
        while self.capacity > self.capacity_max
            && let Some(oldest) = self.pieces.pop_front()
        {
            self.capacity -= oldest.memory.capacity();
            let unused = Arc::into_inner(oldest.memory).filter(|it| it.capacity() >= WORTH_KEEPING);
            free = unused.or(free);
        }
        self.pieces.push_back(piece);
        free
    }

    /// Forgets everything, since the log was cut.
    pub(crate) fn clear(&mut self) {
        self.pieces.clear();
        self.capacity = 0;
    }

    /// The `len` bytes at `offset`; `None` if they are not all here.
    pub(crate) fn find(&self, offset: Offset, len: usize) -> Option<Found> {
        let at = self.pieces.partition_point(|piece| piece.offset <= offset).checked_sub(1)?;
        self.pieces.back().filter(|last| offset + Length::of(len) <= last.end())?;
        let (mut skipped, mut left) = (to_usize((offset - self.pieces[at].offset).get()), len);
        let mut parts = Vec::new();
        for piece in self.pieces.range(at..) {
            let len = (piece.len - skipped).min(left);
            parts.push(Part { memory: Arc::clone(&piece.memory), from: piece.from + skipped, len });
            left -= len;
            if left == 0 {
                break;
            }
            skipped = 0;
        }
        Some(Found { parts, len })
    }
}

pub(crate) struct Found {
    parts: Vec<Part>,
    len: usize,
}

impl Found {
    /// The bytes; `None` if more than `copied_max` would have to be copied. Call it without a lock
    /// on the tail.
    pub(crate) fn bytes(mut self, copied_max: usize) -> Option<Bytes> {
        // A small shared part would keep the whole buffer in memory for as long as a slow client
        // needs.
        let is_one = self.parts.len() == 1;
        let is_shared =
            |part: &mut Part| is_one && part.len >= part.memory.capacity() / SHARED_FROM;
        if let Some(part) = self.parts.pop_if(is_shared) {
            return Some(Bytes::from_owner(part));
        }
        if self.len > copied_max {
            return None;
        }
        let mut bytes = Vec::with_capacity(self.len);
        self.parts.iter().for_each(|part| bytes.extend_from_slice(part.as_ref()));
        Some(bytes.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAX: usize = 32 << 20;

    /// A group at `offset`, whose bytes depend on their place.
    fn group(tail: &mut Tail, offset: u64, len: usize, head: usize) -> Option<BlockBuffer> {
        let mut buffer = BlockBuffer::default();
        buffer.empty_for(head + len);
        buffer.memory().extend(std::iter::repeat_n(0xff, head));
        buffer.memory().extend((offset..).take(len).map(|at| at.to_le_bytes()[0]));
        buffer.fill_block();
        tail.push(Offset::new(offset), buffer, head, len)
    }

    fn read(tail: &Tail, offset: u64, len: usize, copied_max: usize) -> Option<Bytes> {
        tail.find(Offset::new(offset), len)?.bytes(copied_max)
    }

    fn is_here(tail: &Tail, offset: u64, len: usize) -> bool {
        let Some(bytes) = read(tail, offset, len, 1000) else { return false };
        assert_eq!(bytes.len(), len);
        assert!(bytes.iter().zip(offset..).all(|(byte, at)| *byte == at.to_le_bytes()[0]));
        true
    }

    #[test]
    fn what_is_here_is_read_whole_and_nothing_else() {
        let mut tail = Tail::new(MAX);
        assert!(!is_here(&tail, 0, 1));
        for (offset, len) in [(1000, 10), (1010, 100), (1110, 100_000), (101_110, 5)] {
            group(&mut tail, offset, len, 7);
        }
        for (offset, len) in
            [(1000, 10), (1005, 50), (1000, 1000), (1110, 100_000), (101_109, 6), (101_114, 1)]
        {
            assert!(is_here(&tail, offset, len), "{len} at {offset}");
        }
        for (offset, len) in [(999, 2), (101_110, 6), (101_115, 1), (1005, 2000), (101_109, 7)] {
            assert!(!is_here(&tail, offset, len), "{len} at {offset}");
        }
    }

    #[test]
    fn a_small_part_does_not_keep_its_buffer() {
        let mut tail = Tail::new(MAX);
        group(&mut tail, 0, 1 << 20, 0);
        let held = [read(&tail, 5, 1000, 1000), read(&tail, 5, 3 << 18, 1000)];
        assert_eq!(held.map(|it| it.map(|bytes| bytes.len())), [Some(1000), Some(3 << 18)]);
        let _small = read(&tail, 5, 1000, 1000);
        assert_eq!(Arc::strong_count(&tail.pieces[0].memory), 1);
        let _large = read(&tail, 5, 3 << 18, 1000);
        assert_eq!(Arc::strong_count(&tail.pieces[0].memory), 2);
        assert!(read(&tail, 5, 1001, 1000).is_none(), "too much to copy here");
    }

    #[test]
    fn small_groups_behind_large_ones_do_not_take_their_buffers() {
        let (mut tail, mut buffer, mut at) = (Tail::new(MAX), BlockBuffer::default(), 0);
        for len in std::iter::repeat_n(4 << 20, 20).chain(std::iter::repeat_n(200, 10_000)) {
            buffer.empty_for(len);
            buffer.memory().extend(std::iter::repeat_n(1, len));
            buffer = tail.push(Offset::new(at), buffer, 0, len).unwrap_or_default();
            at += len as u64;
        }
        assert!(tail.pieces.len() < 50 && tail.pieces[0].offset < Offset::new(80 << 20));
    }

    #[test]
    fn a_small_group_changes_nothing_that_a_reader_holds() {
        let mut tail = Tail::new(MAX);
        group(&mut tail, 0, 10_000, 7);
        group(&mut tail, 10_000, 10, 7);
        let held = tail.find(Offset::new(9990), 20).unwrap();
        group(&mut tail, 10_010, 10, 7);
        assert_eq!((tail.pieces.len(), held.bytes(20)), (2, read(&tail, 9990, 20, 20)));
        assert!(is_here(&tail, 9990, 30));
    }

    #[test]
    fn groups_of_any_small_size_fill_pieces_of_one_size() {
        let (mut tail, mut end) = (Tail::new(MAX), 0);
        for len in [10, 50_000, 65_001, 11_000, GATHERED_BYTES] {
            assert!(group(&mut tail, end as u64, len, 7).is_some(), "the writer keeps its buffer");
            end += len;
        }
        assert_eq!(tail.capacity, end.div_ceil(GATHERED_BYTES) * (GATHERED_BYTES + BLOCK));
        assert!((0..end - 1000).step_by(999).all(|at| is_here(&tail, at as u64, 1000)));
    }

    #[test]
    fn a_gap_forgets_what_was_before() {
        let mut tail = Tail::new(MAX);
        group(&mut tail, 0, 10, 0);
        group(&mut tail, 11, 10, 0);
        assert!(!is_here(&tail, 5, 5));
        assert!(is_here(&tail, 11, 10));
    }

    #[test]
    fn memory_is_bounded_and_goes_back() {
        let (mut tail, len) = (Tail::new(MAX), 1 << 20);
        let mut back = 0;
        for number in 0..100 {
            back += usize::from(group(&mut tail, number * len as u64, len, 0).is_some());
            assert!(tail.capacity <= MAX);
        }
        assert!(back > 60, "{back}");
        assert!(!is_here(&tail, 0, 1));
        assert!(is_here(&tail, 99 * len as u64, len));
        // A buffer with readers is not reused.
        let held = read(&tail, 80 * len as u64, len, 0).unwrap();
        for number in 100..200 {
            group(&mut tail, number * len as u64, len, 0);
        }
        assert!(held.iter().zip(80 * len as u64..).all(|(byte, at)| *byte == at.to_le_bytes()[0]));
        // A group above the limit is not kept, and neither is anything before it, since it no
        // longer ends where the log does.
        assert!(group(&mut tail, 200 * len as u64, MAX, 0).is_some());
        assert!(!is_here(&tail, 199 * len as u64, 1));
    }
}
