//! One entry, as it lies on disk and travels to readers.
//!
//! ```text
//!     at   0        4      8        16         24        end-8     end-4
//!          ┌────────┬──────┬────────┬──────────┬─────────┬─────────┬───────┐
//!          │len,kind│ term │ writer │ sequence │ payload │ length  │ CRC   │
//!          │ u32    │ u32  │ u64    │ u64      │ 0…16MiB │ u32     │ u32   │
//!          └────────┴──────┴────────┴──────────┴─────────┴─────────┴───────┘
//! ```
//!
//! All integers are little-endian. The first u32 holds the payload length in its low 24 bits, the
//! kind in bits 24 to 30 and the flag *last of batch* in bit 31. The CRC-32C runs over the entry's
//! offset in the log (u64), the prefix, the CRC-32C of the payload (u32) and the length (u32). This
//! CRC of a CRC makes one pass over the payload enough. All-zero bytes are never an entry, since
//! kind 0 is invalid.
//!
//! Source: docs/reference/protocol.md#entries.

use crate::ids::{Sequence, WriterId};
use crate::position::{Length, Offset, TermTag};

/// The largest payload of an entry: what its 24-bit length can express.
pub const PAYLOAD_BYTES_MAX: usize = (1 << 24) - 1;

/// Bytes before the payload.
pub const PREFIX: usize = 24;
/// Bytes behind the payload.
pub const SUFFIX: usize = 8;
/// Bytes around the payload.
pub const OVERHEAD: usize = PREFIX + SUFFIX;

const LENGTH_MASK: u32 = 0x00ff_ffff;
const LAST_OF_BATCH: u8 = 0x80;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Kind {
    /// A client's entry.
    Data,
    /// Opens a term. Its payload is the leader's wall clock, milliseconds since 1970 as a
    /// u64, or empty.
    Noop,
    /// A change of members, or a trim.
    Control,
}

impl Kind {
    const fn code(self) -> u8 {
        match self {
            Self::Data => 1,
            Self::Noop => 2,
            Self::Control => 3,
        }
    }

    const fn from_code(code: u8) -> Option<Self> {
        match code {
            1 => Some(Self::Data),
            2 => Some(Self::Noop),
            3 => Some(Self::Control),
            _ => None,
        }
    }
}

/// The fields in front of a payload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Prefix {
    pub kind: Kind,
    pub last_of_batch: bool,
    /// At most [`PAYLOAD_BYTES_MAX`].
    pub payload_len: u32,
    pub term: TermTag,
    /// [`WriterId::NONE`] unless the entry is data.
    pub writer: WriterId,
    pub sequence: Sequence,
}

/// Why bytes are not an entry.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EntryError {
    #[error("entry at offset {at} is cut short: {needed} bytes needed, {found} there")]
    Short {
        at: Offset,
        /// Needed bytes from `at` on.
        needed: usize,
        found: usize,
    },
    #[error("no entry at offset {at}: kind {code}")]
    Kind {
        at: Offset,
        /// 0 where nothing was ever written.
        code: u8,
    },
    #[error("entry at offset {at} says length {before} before its payload and {behind} behind it")]
    LengthMismatch { at: Offset, before: u32, behind: u32 },
    #[error("entry at offset {at} has CRC {found:08x}, its bytes give {expected:08x}")]
    Crc {
        at: Offset,
        /// The CRC that the bytes have.
        expected: u32,
        /// The CRC that the entry contains.
        found: u32,
    },
}

impl Prefix {
    /// Length of the whole entry.
    #[must_use]
    pub const fn entry_len(&self) -> Length {
        Length::new(self.payload_len as u64 + OVERHEAD as u64)
    }

    /// The bytes before the payload.
    ///
    /// # Panics
    /// If `payload_len` is over the limit, which the code that received the payload must check.
    #[must_use]
    pub fn encode(&self) -> [u8; PREFIX] {
        assert!(self.payload_len as usize <= PAYLOAD_BYTES_MAX, "payload length within its limit");
        let flag = if self.last_of_batch { LAST_OF_BATCH } else { 0 };
        let head = self.payload_len | u32::from(self.kind.code() | flag) << 24;
        let mut bytes = [0; PREFIX];
        bytes[0..4].copy_from_slice(&head.to_le_bytes());
        bytes[4..8].copy_from_slice(&self.term.get().to_le_bytes());
        bytes[8..16].copy_from_slice(&self.writer.get().to_le_bytes());
        bytes[16..24].copy_from_slice(&self.sequence.get().to_le_bytes());
        bytes
    }

    /// The bytes after the payload, for an entry at `at` whose payload has
    /// the CRC-32C `payload_crc`.
    #[must_use]
    pub fn suffix(&self, at: Offset, payload_crc: u32) -> [u8; SUFFIX] {
        let length = self.payload_len.to_le_bytes();
        let crc = frame_crc(at, &self.encode(), payload_crc, &length);
        let mut bytes = [0; SUFFIX];
        bytes[0..4].copy_from_slice(&length);
        bytes[4..8].copy_from_slice(&crc.to_le_bytes());
        bytes
    }

    /// Reads the prefix of an entry at `at` from the beginning of `bytes`.
    ///
    /// # Errors
    /// [`EntryError::Short`] or [`EntryError::Kind`]. The checksum is not checked.
    pub fn decode(at: Offset, bytes: &[u8]) -> Result<Self, EntryError> {
        let Some(bytes) = bytes.first_chunk::<PREFIX>() else {
            return Err(EntryError::Short { at, needed: PREFIX, found: bytes.len() });
        };
        let code = bytes[3] & !LAST_OF_BATCH;
        let kind = Kind::from_code(code).ok_or(EntryError::Kind { at, code })?;
        Ok(Self {
            kind,
            last_of_batch: bytes[3] & LAST_OF_BATCH != 0,
            payload_len: le_u32(bytes, 0) & LENGTH_MASK,
            term: TermTag::new(le_u32(bytes, 4)),
            writer: WriterId::new(le_u64(bytes, 8)),
            sequence: Sequence::new(le_u64(bytes, 16)),
        })
    }
}

/// An entry in a buffer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EntryRef<'a> {
    pub offset: Offset,
    pub prefix: Prefix,
    pub payload: &'a [u8],
    /// The payload's CRC-32C, or 0 after [`EntryRef::decode_unchecked`].
    pub payload_crc: u32,
}

impl<'a> EntryRef<'a> {
    /// Reads and checks the entry at the beginning of `bytes`, which lies at `at` in the log.
    pub fn decode(at: Offset, bytes: &'a [u8]) -> Result<Self, EntryError> {
        let mut entry = Self::decode_unchecked(at, bytes)?;
        let payload_crc = crate::crc32c(entry.payload);
        let end = PREFIX + entry.payload.len();
        let expected = frame_crc(at, &bytes[..PREFIX], payload_crc, &bytes[end..end + 4]);
        let found = le_u32(bytes, end + 4);
        if expected != found {
            return Err(EntryError::Crc { at, expected, found });
        }
        entry.payload_crc = payload_crc;
        Ok(entry)
    }

    /// As [`EntryRef::decode`], but without checking the checksum.
    ///
    /// # Errors
    /// [`EntryError`], except [`EntryError::Crc`].
    pub fn decode_unchecked(at: Offset, bytes: &'a [u8]) -> Result<Self, EntryError> {
        let prefix = Prefix::decode(at, bytes)?;
        let needed = prefix.entry_len().as_usize();
        if bytes.len() < needed {
            return Err(EntryError::Short { at, needed, found: bytes.len() });
        }
        let end = needed - SUFFIX;
        let behind = le_u32(bytes, end);
        if behind != prefix.payload_len {
            return Err(EntryError::LengthMismatch { at, before: prefix.payload_len, behind });
        }
        Ok(Self { offset: at, prefix, payload: &bytes[PREFIX..end], payload_crc: 0 })
    }

    /// Length of the whole entry.
    #[must_use]
    pub const fn len(&self) -> Length {
        self.prefix.entry_len()
    }

    #[must_use]
    pub fn end(&self) -> Offset {
        self.offset + self.len()
    }
}

/// Length of the entry that ends with `suffix`, so that a reader can go backwards. `None` if no
/// entry has this length.
#[must_use]
pub fn len_from_suffix(suffix: &[u8; SUFFIX]) -> Option<Length> {
    let payload = le_u32(suffix, 0) as usize;
    (payload <= PAYLOAD_BYTES_MAX).then(|| Length::of(payload + OVERHEAD))
}

/// Appends a whole entry to `out`. It will lie at `at` in the log.
pub fn encode_into(
    out: &mut Vec<u8>,
    at: Offset,
    prefix: &Prefix,
    payload: &[u8],
    payload_crc: u32,
) {
    debug_assert_eq!(prefix.payload_len as usize, payload.len());
    out.extend_from_slice(&prefix.encode());
    out.extend_from_slice(payload);
    out.extend_from_slice(&prefix.suffix(at, payload_crc));
}

fn frame_crc(at: Offset, prefix: &[u8], payload_crc: u32, length: &[u8]) -> u32 {
    let mut covered = [0; 8 + PREFIX + 4 + 4];
    covered[..8].copy_from_slice(&at.get().to_le_bytes());
    covered[8..8 + PREFIX].copy_from_slice(prefix);
    covered[8 + PREFIX..12 + PREFIX].copy_from_slice(&payload_crc.to_le_bytes());
    covered[12 + PREFIX..].copy_from_slice(length);
    crate::crc32c(&covered)
}

fn le_u32(bytes: &[u8], at: usize) -> u32 {
    let mut field = [0; 4];
    field.copy_from_slice(&bytes[at..at + 4]);
    u32::from_le_bytes(field)
}

fn le_u64(bytes: &[u8], at: usize) -> u64 {
    let mut field = [0; 8];
    field.copy_from_slice(&bytes[at..at + 8]);
    u64::from_le_bytes(field)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn example() -> (Offset, Prefix, &'static [u8]) {
        let prefix = Prefix {
            kind: Kind::Data,
            last_of_batch: true,
            payload_len: 5,
            term: TermTag::new(7),
            writer: WriterId::new(0x1122_3344_5566_7788),
            sequence: Sequence::new(9),
        };
        (Offset::new(4096), prefix, b"hello")
    }

    fn encoded(at: Offset, prefix: &Prefix, payload: &[u8]) -> Vec<u8> {
        let mut out = Vec::new();
        encode_into(&mut out, at, prefix, payload, crate::crc32c(payload));
        out
    }

    #[test]
    fn golden_bytes() {
        let (at, prefix, payload) = example();
        let hex: String =
            encoded(at, &prefix, payload).iter().map(|b| format!("{b:02x}")).collect();
        assert_eq!(
            hex,
            concat!(
                "05000081",
                "07000000",
                "8877665544332211",
                "0900000000000000",
                "68656c6c6f",
                "05000000",
                "b759c52a"
            )
        );
    }

    #[test]
    fn zeros_are_no_entry() {
        let error = EntryRef::decode(Offset::ZERO, &[0; 64]).unwrap_err();
        assert_eq!(error, EntryError::Kind { at: Offset::ZERO, code: 0 });
    }

    #[test]
    fn an_entry_is_valid_only_at_its_own_offset() {
        let (at, prefix, payload) = example();
        let bytes = encoded(at, &prefix, payload);
        assert!(EntryRef::decode(at, &bytes).is_ok());
        assert!(matches!(EntryRef::decode(Offset::new(0), &bytes), Err(EntryError::Crc { .. })));
    }

    proptest! {
        #[test]
        fn every_entry_comes_back(
            at in any::<u64>(), code in 1u8..=3, last in any::<bool>(), term in any::<u32>(),
            writer in any::<u64>(), sequence in any::<u64>(), payload in proptest::collection::vec(any::<u8>(), 0..300),
        ) {
            let at = Offset::new(at);
            let prefix = Prefix {
                kind: Kind::from_code(code).unwrap(), last_of_batch: last,
                payload_len: u32::try_from(payload.len()).unwrap(), term: TermTag::new(term),
                writer: WriterId::new(writer), sequence: Sequence::new(sequence),
            };
            let bytes = encoded(at, &prefix, &payload);
            let entry = EntryRef::decode(at, &bytes).unwrap();
            prop_assert_eq!(entry.prefix, prefix);
            prop_assert_eq!(entry.payload, &payload[..]);
            let suffix = bytes.last_chunk::<SUFFIX>().unwrap();
            prop_assert_eq!(len_from_suffix(suffix), Some(Length::of(bytes.len())));
        }

        #[test]
        fn arbitrary_bytes_never_panic(at in any::<u64>(), bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = EntryRef::decode(Offset::new(at), &bytes);
        }

        #[test]
        fn one_flipped_bit_is_noticed(bit in 0usize..(37 * 8)) {
            let (at, prefix, payload) = example();
            let mut bytes = encoded(at, &prefix, payload);
            bytes[bit / 8] ^= 1 << (bit % 8);
            prop_assert!(EntryRef::decode(at, &bytes).is_err());
        }
    }
}
