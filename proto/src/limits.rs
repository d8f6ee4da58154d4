//! Limits of format and protocol. Every size that a peer or a file claims is checked against one
//! of them first.

use crate::entry::OVERHEAD;
pub use crate::entry::PAYLOAD_BYTES_MAX;
use crate::position::Length;

/// The largest entry with prefix and suffix.
pub const ENTRY_BYTES_MAX: usize = PAYLOAD_BYTES_MAX + OVERHEAD;

/// A batch is closed before it exceeds this, unless a single entry does.
pub const BATCH_BYTES: usize = 1 << 20;

/// The largest batch: one entry of any size, or many up to [`BATCH_BYTES`].
pub const BATCH_BYTES_MAX: usize = ENTRY_BYTES_MAX;

pub const BATCH_ENTRIES_MAX: usize = 16_384;

/// The largest payload that travels in the leader's messages to followers. Clients upload
/// larger ones only. If two nodes differ in this limit, a batch with a payload between the two
/// limits is copied as a whole.
pub const INLINE_BYTES_MAX: usize = 2048;

/// The most bytes that may be written and not yet synced, unless one batch alone is larger: G in
/// docs/internals/safety.md (S3). A constant of the format, since recovery tells an unfinished
/// write from damage by it (S9).
pub const WRITE_GROUP_BYTES_MAX: Length = Length::new(4 << 20);

/// The largest frame on a client connection, without its length: the largest payload and the
/// fields around it.
pub const FRAME_BYTES_MAX: usize = PAYLOAD_BYTES_MAX + 1024;

/// The largest offset, index or count that a header or `meta` may claim. No log gets there, and
/// sums of two do not overflow.
pub const POSITION_MAX: u64 = 1 << 62;

/// The most bytes that one read returns. The welcome tells it to clients.
pub const READ_BYTES_MAX: usize = 4 << 20;

/// The most ranges of one [gather](crate::gather).
pub const GATHERED_RANGES_MAX: usize = 256;

pub const READ_WAIT_MS_MAX: u64 = 60_000;

/// How many of a writer's last sequences a node remembers (S27), and so how many appends a writer
/// may have in flight.
pub const WRITER_SEQUENCES_MAX: usize = 4096;

/// A writer is forgotten this many log bytes after its last entry (S27). All nodes of a cluster
/// must agree on it.
pub const WRITER_MEMORY: Length = Length::new(256 << 20);

/// How many names the log remembers, and how long each may be, in bytes.
pub const NAMES_MAX: usize = 4096;
/// So many of them may have a hold. Each service lists all holds several times a second.
pub const HOLDS_MAX: usize = 256;
pub const NAME_BYTES_MAX: usize = 128;

const _: () = assert!(BATCH_BYTES <= BATCH_BYTES_MAX);
