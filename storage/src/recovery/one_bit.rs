//! Finds the one flipped bit that makes an entry invalid, if there is one (S9).
//!
//! The result is never used to correct an entry. Another fault looks like one flipped bit by
//! chance: with a probability of 2^-32 for each bit of the payload.

use loglog_proto::Offset;
use loglog_proto::entry::{PREFIX, Prefix, SUFFIX};

/// CRC-32C, bits reversed (RFC 3720, B.4).
const POLYNOMIAL: u32 = 0x82F6_3B78;
/// The prefix begins with the length and the kind.
pub(super) const FIRST_WORD: usize = 4;

/// The position of the byte in which one flipped bit explains why `entry` is invalid at `offset`.
/// The first word is taken to be right, since it decides where the entry ends.
pub(super) fn flipped_byte(offset: Offset, entry: &[u8]) -> Option<usize> {
    let (head, rest) = entry.split_first_chunk::<PREFIX>()?;
    let (payload, suffix) = rest.split_last_chunk::<SUFFIX>()?;
    let (prefix, crc) = (Prefix::decode(offset, head).ok()?, loglog_proto::crc32c(payload));
    let difference = |prefix: Prefix, crc| {
        u64::from_le_bytes(prefix.suffix(offset, crc)) ^ u64::from_le_bytes(*suffix)
    };
    let found = difference(prefix, crc);
    if found.is_power_of_two() {
        return Some(entry.len() - SUFFIX + found.trailing_zeros() as usize / 8);
    }
    // The suffix is the length, then the checksum. Nothing else is checked unless it was written.
    let checksum = |difference: u64| u32::try_from(difference >> 32).unwrap_or_default();
    if found.trailing_zeros() < 32 {
        return None;
    }
    let in_prefix = (8 * FIRST_WORD..8 * PREFIX).find(|bit| {
        let mut head = *head;
        head[bit / 8] ^= 1 << (bit % 8);
        Prefix::decode(offset, &head).is_ok_and(|prefix| difference(prefix, crc) == 0)
    });
    if let Some(bit) = in_prefix {
        return Some(bit / 8);
    }
    // A CRC is linear. The payload's last bit changes it by the polynomial, and each bit before
    // that by one more step of the division.
    let mut change = checksum(found ^ difference(prefix, crc ^ POLYNOMIAL));
    let from_end = (0..8 * payload.len()).find(|_| {
        let next = (change >> 1) ^ ((change & 1) * POLYNOMIAL);
        std::mem::replace(&mut change, next) == checksum(found)
    })?;
    Some(PREFIX + payload.len() - 1 - from_end / 8)
}
