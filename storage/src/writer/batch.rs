//! Batches to write, and the outcome.

use bytes::Bytes;
use loglog_proto::entry::Kind;
use loglog_proto::limits::{BATCH_BYTES_MAX, BATCH_ENTRIES_MAX, PAYLOAD_BYTES_MAX};
use loglog_proto::seal::is_seal;
use loglog_proto::{Length, LogId, Offset, Sequence, Term, WriterId};

use crate::error::IoFailure;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewEntry {
    pub kind: Kind,
    /// [`WriterId::NONE`] unless the entry is data.
    pub writer: WriterId,
    pub sequence: Sequence,
    /// At most [`PAYLOAD_BYTES_MAX`].
    pub payload: Bytes,
    /// CRC-32C of the payload, checked when the payload arrived (S31).
    pub payload_crc: u32,
}

#[derive(Clone, Debug)]
pub struct NewBatch {
    /// The index follows that of the batch before.
    pub log_id: LogId,
    /// The end of the batch before.
    pub offset: Offset,
    /// At least one. A noop or control entry is alone.
    pub entries: Vec<NewEntry>,
}

impl NewBatch {
    pub(super) fn is_seal(&self) -> bool {
        self.entries.first().is_some_and(|entry| is_seal(entry.kind, &entry.payload))
    }
}

/// How far the log is synced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Durable {
    pub last: LogId,
    pub end: Offset,
}

#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// The disk is full, or another resource is short, while space was reserved. This is not a
    /// failed write (S2). Nothing after `durable` was written, and it may be tried again.
    #[error("{failure}")]
    Shortage { failure: IoFailure, durable: Durable },
    /// A write, sync, rename or unlink failed. Final: the writer refuses everything from
    /// now on (S2).
    #[error(transparent)]
    Failed(#[from] IoFailure),
    #[error("the log is closed since an earlier failure: {reason}")]
    Poisoned { reason: String },
}

/// Checks that a batch continues the log and respects the format.
pub(super) fn check(batch: &NewBatch, bytes: Length, last: LogId, end: Offset) {
    let LogId { term, index } = batch.log_id;
    assert_eq!(index, last.index.next(), "batches follow each other without a gap");
    assert!(term >= last.term, "terms never sink: {term} after {}", last.term);
    assert!(term > Term::ZERO, "a batch has a term");
    assert_eq!(batch.offset, end, "a batch begins where the one before it ends");
    assert!(!batch.entries.is_empty(), "a batch has entries");
    assert!(
        batch.entries.len() <= BATCH_ENTRIES_MAX,
        "a batch has at most {BATCH_ENTRIES_MAX} entries"
    );
    assert!(bytes.get() <= BATCH_BYTES_MAX as u64, "a batch has at most {BATCH_BYTES_MAX} bytes");
    for entry in &batch.entries {
        assert!(entry.payload.len() <= PAYLOAD_BYTES_MAX, "payload length within its limit");
        assert!(
            entry.kind == Kind::Data || batch.entries.len() == 1,
            "Raft's own entries are batches of their own"
        );
    }
}
