//! The bytes on disk and on the wire: ids, positions, entries, segment headers, messages, limits
//! and error codes. No I/O and no clocks.

pub mod certificates;
pub mod check;
pub mod codec;
pub mod entry;
pub mod error;
pub mod frame;
pub mod header;
pub mod ids;
pub mod limits;
pub mod manage;
pub mod marks;
pub mod peer;
pub mod position;
pub mod request;
pub mod response;
pub mod since;
pub mod versions;
pub mod walk;
pub mod window;

pub use ids::{ClusterId, Incarnation, NodeId, RaftId, RequestId, Sequence, WriterId};
pub use position::{Index, Length, LogId, Offset, Term, TermTag};

/// CRC-32C (Castagnoli, RFC 3720 appendix B.4), the only checksum of format and protocol.
#[must_use]
pub fn crc32c(bytes: &[u8]) -> u32 {
    crc32c::crc32c(bytes)
}

/// The CRC-32C of bytes with the CRC `crc`, followed by `bytes`.
#[must_use]
pub fn crc32c_append(crc: u32, bytes: &[u8]) -> u32 {
    crc32c::crc32c_append(crc, bytes)
}

#[cfg(test)]
mod messages_test;
