//! The first 64 bytes of a segment file.
//!
//! ```text
//!     at   0       magic
//!          4       version
//!          8       cluster id
//!          16      base offset
//!          24      base index
//!          32      term
//!          40      previous term
//!          48      zeros
//!          60      CRC
//! ```
//!
//! All integers are little-endian. The CRC-32C runs over the first 60 bytes. A header depends on
//! the log alone, so all nodes have the same one (S35). Source:
//! docs/reference/format.md#segment-file.

use crate::ids::ClusterId;
use crate::limits::POSITION_MAX;
use crate::position::{Index, Offset, Term};

/// Bytes of a header. The first entry follows at once.
pub const HEADER: usize = 64;
pub const MAGIC: [u8; 4] = *b"LgLg";
pub const VERSION: u32 = 1;

const CRC_AT: usize = HEADER - 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentHeader {
    pub cluster: ClusterId,
    /// Offset of the first entry.
    pub base_offset: Offset,
    /// Index of the first batch.
    pub base_index: Index,
    /// Term of all batches in the segment: a new term opens a new segment.
    pub term: Term,
    /// Term of the batch before the first.
    pub previous_term: Term,
}

/// Why bytes are not a segment header.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HeaderError {
    #[error("segment header is cut short: {found} of {HEADER} bytes")]
    Short { found: usize },
    #[error("no segment file: it begins with {found:02x?}")]
    Magic { found: [u8; 4] },
    #[error("segment format version {found}; this program reads version {VERSION}")]
    Version { found: u32 },
    #[error("segment header has CRC {found:08x}, its bytes give {expected:08x}")]
    Crc {
        /// The CRC that the bytes have.
        expected: u32,
        /// The CRC that the header contains.
        found: u32,
    },
    #[error("segment header has cluster id 0")]
    Cluster,
    /// Larger than any log can become.
    #[error("segment header has position {found}, which no log reaches")]
    Position { found: u64 },
}

impl SegmentHeader {
    #[must_use]
    pub fn encode(&self) -> [u8; HEADER] {
        let mut bytes = [0; HEADER];
        bytes[0..4].copy_from_slice(&MAGIC);
        bytes[4..8].copy_from_slice(&VERSION.to_le_bytes());
        bytes[8..16].copy_from_slice(&self.cluster.get().to_le_bytes());
        bytes[16..24].copy_from_slice(&self.base_offset.get().to_le_bytes());
        bytes[24..32].copy_from_slice(&self.base_index.get().to_le_bytes());
        bytes[32..40].copy_from_slice(&self.term.get().to_le_bytes());
        bytes[40..48].copy_from_slice(&self.previous_term.get().to_le_bytes());
        let crc = crate::crc32c(&bytes[..CRC_AT]);
        bytes[CRC_AT..].copy_from_slice(&crc.to_le_bytes());
        bytes
    }

    /// Reads and checks the header at the beginning of `bytes`.
    pub fn decode(bytes: &[u8]) -> Result<Self, HeaderError> {
        let Some(bytes) = bytes.first_chunk::<HEADER>() else {
            return Err(HeaderError::Short { found: bytes.len() });
        };
        let magic = [bytes[0], bytes[1], bytes[2], bytes[3]];
        if magic != MAGIC {
            return Err(HeaderError::Magic { found: magic });
        }
        let u32_at = |at: usize| {
            let mut field = [0; 4];
            field.copy_from_slice(&bytes[at..at + 4]);
            u32::from_le_bytes(field)
        };
        let u64_at = |at: usize| {
            let mut field = [0; 8];
            field.copy_from_slice(&bytes[at..at + 8]);
            u64::from_le_bytes(field)
        };
        let (expected, found) = (crate::crc32c(&bytes[..CRC_AT]), u32_at(CRC_AT));
        if expected != found {
            return Err(HeaderError::Crc { expected, found });
        }
        if u32_at(4) != VERSION {
            return Err(HeaderError::Version { found: u32_at(4) });
        }
        if let Some(found) =
            [u64_at(16), u64_at(24)].into_iter().find(|found| *found > POSITION_MAX)
        {
            return Err(HeaderError::Position { found });
        }
        Ok(Self {
            cluster: ClusterId::new(u64_at(8)).ok_or(HeaderError::Cluster)?,
            base_offset: Offset::new(u64_at(16)),
            base_index: Index::new(u64_at(24)),
            term: Term::new(u64_at(32)),
            previous_term: Term::new(u64_at(40)),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn example() -> SegmentHeader {
        SegmentHeader {
            cluster: ClusterId::new(0xabcd).unwrap(),
            base_offset: Offset::new(0x1000),
            base_index: Index::new(2),
            term: Term::new(3),
            previous_term: Term::new(1),
        }
    }

    #[test]
    fn golden_bytes() {
        let hex: String = example().encode().iter().map(|b| format!("{b:02x}")).collect();
        assert_eq!(
            hex,
            concat!(
                "4c674c67",
                "01000000",
                "cdab000000000000",
                "0010000000000000",
                "0200000000000000",
                "0300000000000000",
                "0100000000000000",
                "000000000000000000000000",
                "c4aa4c03"
            )
        );
    }

    #[test]
    fn another_version_is_named() {
        let mut bytes = example().encode();
        bytes[4] = 2;
        let crc = crate::crc32c(&bytes[..CRC_AT]);
        bytes[CRC_AT..].copy_from_slice(&crc.to_le_bytes());
        assert_eq!(SegmentHeader::decode(&bytes), Err(HeaderError::Version { found: 2 }));
    }

    #[test]
    fn a_position_that_no_log_reaches_is_refused() {
        for (offset, index) in [(POSITION_MAX + 1, 2), (0, u64::MAX)] {
            let header = SegmentHeader {
                base_offset: Offset::new(offset),
                base_index: Index::new(index),
                ..example()
            };
            let found = offset.max(index);
            assert_eq!(
                SegmentHeader::decode(&header.encode()),
                Err(HeaderError::Position { found })
            );
        }
    }

    proptest! {
        #[test]
        fn every_header_comes_back(
            cluster in 1u64.., offset in 0..=POSITION_MAX, index in 0..=POSITION_MAX, term in any::<u64>(), previous in any::<u64>(),
        ) {
            let header = SegmentHeader {
                cluster: ClusterId::new(cluster).unwrap(), base_offset: Offset::new(offset),
                base_index: Index::new(index), term: Term::new(term), previous_term: Term::new(previous),
            };
            prop_assert_eq!(SegmentHeader::decode(&header.encode()), Ok(header));
        }

        #[test]
        fn one_flipped_bit_is_noticed(bit in 0usize..HEADER * 8) {
            let mut bytes = example().encode();
            bytes[bit / 8] ^= 1 << (bit % 8);
            prop_assert!(SegmentHeader::decode(&bytes).is_err());
        }
    }
}
