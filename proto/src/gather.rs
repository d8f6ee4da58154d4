//! A read of many ranges in one request. Source: docs/reference/protocol.md#gather.

use std::ops::Range;

use crate::limits::{GATHERED_RANGES_MAX, POSITION_MAX};
use crate::position::Offset;
use crate::request::Read;

/// Bytes of a range on the wire: its start, and its length.
const RANGE_BYTES: usize = 12;

/// Asks for the committed bytes of `ranges`, one after the other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gather {
    /// 1 to [`GATHERED_RANGES_MAX`], in any order. None is empty, or has 4 GiB.
    pub ranges: Vec<Range<Offset>>,
    /// The most bytes wanted.
    pub limit: u64,
    /// How long to wait until the node has committed all of them.
    pub wait_ms: u64,
    /// Whether much of what lies between them will be read, too.
    pub is_dense: bool,
}

impl Gather {
    /// A read that waits, runs and is refused just when this one does.
    #[must_use]
    pub fn as_read(&self) -> Read {
        let offset = self.ranges.iter().map(|it| it.start).min().unwrap_or_default();
        let min_end = self.ranges.iter().map(|it| it.end).max();
        Read { offset, limit: self.limit.min(self.bytes()), wait_ms: self.wait_ms, min_end }
    }

    /// Of all its ranges.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.ranges.iter().map(length).fold(0, u64::saturating_add)
    }

    pub(crate) fn has_valid_ranges(&self) -> bool {
        let is_valid = |it: &Range<Offset>| {
            it.end.get() <= POSITION_MAX && (1..=u32::MAX.into()).contains(&length(it))
        };
        (1..=GATHERED_RANGES_MAX).contains(&self.ranges.len()) && self.ranges.iter().all(is_valid)
    }

    pub(crate) fn encode_ranges(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(self.ranges.len() * RANGE_BYTES);
        for range in &self.ranges {
            bytes.extend(range.start.get().to_be_bytes());
            bytes.extend(u32::try_from(length(range)).unwrap_or(0).to_be_bytes());
        }
        bytes
    }

    /// `None` unless the bytes are whole ranges.
    pub(crate) fn decode_ranges(bytes: &[u8]) -> Option<Vec<Range<Offset>>> {
        let (ranges, []) = bytes.as_chunks::<RANGE_BYTES>() else { return None };
        let decode = |&[start @ .., a, b, c, d]: &[u8; RANGE_BYTES]| {
            let start = u64::from_be_bytes(start);
            let end = start.checked_add(u32::from_be_bytes([a, b, c, d]).into())?;
            Some(Offset::new(start)..Offset::new(end))
        };
        ranges.iter().map(decode).collect()
    }
}

fn length(range: &Range<Offset>) -> u64 {
    range.end.get().saturating_sub(range.start.get())
}
