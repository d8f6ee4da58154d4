//! The bytes of a pack. Source: docs/reference/protocol.md#packs.

use std::ops::Range;

use bytes::BufMut;
use loglog_proto::limits::PAYLOAD_BYTES_MAX;
use loglog_proto::{crc32c, crc32c_append};

use super::{Compression, PackError, PackOptions};

const MAGIC: [u8; 3] = *b"LPk";
const HEADER_1: usize = 8;
const CHECKSUMS: u8 = 1;
const LZ4: u8 = 2;
const PADDED_SUMS: u8 = 4;
/// Seven bits each, which is more than [`PAYLOAD_BYTES_MAX`] needs.
const VARINT_BYTES_MAX: usize = 4;

/// Length of a checksum.
pub(super) const SUM: usize = 4;

/// Length of the longer header.
pub(super) const HEADER_2: usize = 12;

/// The largest pack without compression: what an entry holds. So incompressible events can be
/// stored as they are, and a reader needs no more memory for a pack than for the largest entry.
pub(super) const PACK_BYTES_MAX: usize = PAYLOAD_BYTES_MAX;

const _: () = assert!(PACK_BYTES_MAX < 1 << (7 * VARINT_BYTES_MAX));
// The length field has 24 bits.
const _: () = assert!(PACK_BYTES_MAX < 1 << 24);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Header {
    pub(super) events: u32,
    pub(super) options: PackOptions,
    /// Length of the body before compression.
    pub(super) length: usize,
    /// Whether the checksums went through [`padded`].
    pub(super) has_padded_sums: bool,
}

impl Header {
    /// Length of the header. Only packs with options need version 2.
    pub(super) fn bytes(options: PackOptions) -> usize {
        if options == PackOptions::default() { HEADER_1 } else { HEADER_2 }
    }

    pub(super) fn encode(&self, mut out: impl BufMut) {
        let flags = if self.options.checksums { CHECKSUMS } else { 0 }
            | if self.has_padded_sums { PADDED_SUMS } else { 0 }
            | match self.options.compression {
                Compression::None => 0,
                Compression::Lz4 => LZ4,
            };
        out.put_slice(&MAGIC);
        out.put_u8(if flags == 0 { 1 } else { 2 });
        out.put_u32_le(self.events);
        if flags != 0 {
            out.put_uint_le(self.length as u64, 3);
            out.put_u8(flags);
        }
    }

    /// The header and its length.
    pub(super) fn decode(payload: &[u8]) -> Result<(Self, usize), PackError> {
        let Some(head) = payload.first_chunk::<HEADER_1>().filter(|head| head[..3] == MAGIC) else {
            return Err(PackError::NotAPack);
        };
        let (version, events) = (head[3], u32::from_le_bytes([head[4], head[5], head[6], head[7]]));
        let (bytes, length, flags) = match version {
            1 => (HEADER_1, payload.len() - HEADER_1, 0),
            2 => {
                let Some(head) = payload.first_chunk::<HEADER_2>() else {
                    return Err(PackError::Short { expected: HEADER_2, found: payload.len() });
                };
                let length = u32::from_le_bytes([head[8], head[9], head[10], 0]) as usize;
                (HEADER_2, length, head[11])
            }
            found => return Err(PackError::Version { found }),
        };
        let has_padded_sums = flags & PADDED_SUMS != 0;
        if flags & !(CHECKSUMS | LZ4 | PADDED_SUMS) != 0
            || has_padded_sums && flags & CHECKSUMS == 0
        {
            return Err(PackError::Flags { found: flags });
        }
        let compression = if flags & LZ4 == 0 { Compression::None } else { Compression::Lz4 };
        let options = PackOptions { compression, checksums: flags & CHECKSUMS != 0 };
        Ok((Self { events, options, length, has_padded_sums }, bytes))
    }
}

/// The event in `body` whose length begins at `at`; `None` if it is invalid.
pub(super) fn event_at(body: &[u8], at: usize) -> Option<Range<usize>> {
    let (length, digits) = read_varint(body.get(at..)?)?;
    let event = at + digits..at + digits + length;
    (event.end <= body.len()).then_some(event)
}

/// Length in the body of an event of `length` bytes.
pub(super) fn event_bytes(length: usize) -> usize {
    length.saturating_add(varint(length).1)
}

pub(super) fn encode_event(event: &[u8], mut out: impl BufMut) {
    let (varint, digits) = varint(event.len());
    out.put_slice(&varint[..digits]);
    out.put_slice(event);
}

pub(super) fn sum(number: u32, event: &[u8]) -> u32 {
    crc32c_append(crc32c(&number.to_le_bytes()), event)
}

/// Continues a checksum over four zero bytes. A CRC right behind its event would cancel that event
/// in the payload's CRC, so all such packs of one length would pass for repeats of each other.
pub(super) fn padded(sum: u32) -> u32 {
    crc32c_append(sum, &[0; SUM])
}

#[expect(clippy::cast_possible_truncation, reason = "takes seven bits at a time")]
const fn varint(mut value: usize) -> ([u8; 10], usize) {
    let (mut bytes, mut digits) = ([0; 10], 0);
    loop {
        let digit = value as u8 & 0x7f;
        value >>= 7;
        bytes[digits] = digit | if value > 0 { 0x80 } else { 0 };
        digits += 1;
        if value == 0 {
            return (bytes, digits);
        }
    }
}

/// The value and its length.
fn read_varint(bytes: &[u8]) -> Option<(usize, usize)> {
    let mut value = 0;
    for (at, byte) in bytes.iter().enumerate().take(VARINT_BYTES_MAX) {
        value |= usize::from(byte & 0x7f) << (7 * at);
        if byte & 0x80 == 0 {
            // A zero last byte would be a second way to write the same value.
            return (at == 0 || *byte != 0).then_some((value, at + 1));
        }
    }
    None
}
