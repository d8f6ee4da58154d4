//! Encodes the batches of a write group into the buffer that is written.
//!
//! The buffer begins with what the file's last block already holds, and ends with zeros, since only
//! whole blocks are written.

use loglog_proto::entry::{OVERHEAD, Prefix, encode_into};
use loglog_proto::{Length, Offset};

use crate::blocks::BlockBuffer;
use crate::error::to_usize;
use crate::writer::batch::{NewBatch, NewEntry};

pub(crate) fn entry_bytes(entry: &NewEntry) -> Length {
    Length::of(entry.payload.len() + OVERHEAD)
}

pub(crate) fn batch_bytes(batch: &NewBatch) -> Length {
    Length::of(batch.entries.iter().map(|entry| entry.payload.len() + OVERHEAD).sum())
}

/// Encodes `batches`, which take `bytes`, after `head`, the used part of the block in which they
/// begin. Returns the offset after them.
pub(crate) fn fill(
    buffer: &mut BlockBuffer,
    head: &[u8],
    batches: &[NewBatch],
    bytes: Length,
) -> Offset {
    buffer.empty_for(head.len() + to_usize(bytes.get()));
    let out = buffer.memory();
    out.extend_from_slice(head);
    let mut end = Offset::ZERO;
    for batch in batches {
        let mut at = batch.offset;
        for (e, entry) in batch.entries.iter().enumerate() {
            let payload = &entry.payload;
            debug_assert_eq!(
                loglog_proto::crc32c(payload),
                entry.payload_crc,
                "a payload arrives with its CRC"
            );
            let prefix = Prefix {
                kind: entry.kind,
                last_of_batch: e + 1 == batch.entries.len(),
                payload_len: u32::try_from(payload.len()).expect("payload length within its limit"),
                term: batch.log_id.term.tag(),
                writer: entry.writer,
                sequence: entry.sequence,
            };
            encode_into(out, at, &prefix, payload, entry.payload_crc);
            at += entry_bytes(entry);
        }
        end = at;
    }
    end
}
