//! Keeps a power cut from shortening an entry into another valid one (S3).
//!
//! An entry's length may begin in the last bytes of a sector. If only that sector is lost, the
//! length reads smaller. A payload can hold a suffix for that length, and behind it any entries: a
//! trim, for example. So the first bytes of such a length are synced before their write group.
//!
//! Tears inside a sector or during a truncation remain unguarded.

use loglog_proto::Offset;
use loglog_proto::entry::{EntryRef, OVERHEAD, PREFIX};

use super::batch::NewBatch;
use crate::blocks::{BlockBuffer, SECTOR, resize};
use crate::frame::entry_bytes;

/// The size of an entry's length field (little-endian). The kind follows it and is never zero.
pub(crate) const LENGTH_BYTES: usize = 3;

/// Returns the blocks to sync before `group`: its first `head` bytes, then zeros, with the first
/// bytes of each length that could tear. `group` begins at a block, and holds the encoded `batches`
/// behind its head. `None` for nearly all payloads that were not crafted.
pub(super) fn to_sync_first(
    group: &[u8],
    head: usize,
    batches: &[NewBatch],
) -> Option<BlockBuffer> {
    let mut first: Option<BlockBuffer> = None;
    let (mut at, mut offset) = (head, batches.first()?.offset);
    for len in batches.iter().flat_map(|batch| &batch.entries).map(entry_bytes) {
        let entry = &group[at..at + len.as_usize()];
        let in_first_sector = SECTOR - at % SECTOR;
        if in_first_sector <= LENGTH_BYTES && may_shorten(entry, offset, in_first_sector) {
            let buffer = first.get_or_insert_with(|| with_head(group, head));
            let zeros = at - buffer.bytes().len();
            let memory = buffer.memory();
            resize(memory, memory.len() + zeros);
            memory.extend_from_slice(&entry[..in_first_sector]);
        }
        (at, offset) = (at + len.as_usize(), offset + len);
    }
    first
}

fn with_head(group: &[u8], head: usize) -> BlockBuffer {
    let mut buffer = BlockBuffer::default();
    buffer.empty_for(group.len());
    buffer.memory().extend_from_slice(&group[..head]);
    buffer
}

/// Whether `entry` may pass for a shorter one if its first `lost` bytes are zeros.
fn may_shorten(entry: &[u8], offset: Offset, lost: usize) -> bool {
    let payload_len = entry.len() - OVERHEAD;
    match payload_len >> (8 * lost) << (8 * lost) {
        shorter if shorter == payload_len => false,
        // Many payloads begin with zeros, so the CRC decides.
        0 => {
            let mut empty = entry[..OVERHEAD].to_vec();
            empty[..lost].fill(0);
            EntryRef::decode(offset, &empty).is_ok()
        }
        // The CRC cannot decide: it may fit only once further sectors are lost.
        shorter => entry[PREFIX + shorter..][..4] == (shorter as u64).to_le_bytes()[..4],
    }
}
