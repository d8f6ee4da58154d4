//! Remembers which payloads a connection has uploaded, even after the upload buffer has lost them.
//!
//! An append names an upload only by its CRC, which another client can match. So an append without
//! a payload is refused if its connection's upload is gone (docs/reference/protocol.md#upload).

use loglog_proto::request::Upload;
use loglog_proto::{Sequence, WriterId};

/// Writers share this many slots. Most connections have one writer, and sharing a slot only makes
/// a client upload again.
const SLOTS: usize = 8;

/// The highest sequence that a connection has uploaded, for each group of writers.
#[derive(Clone, Copy, Debug, Default)]
pub struct OwnUploads([Option<Sequence>; SLOTS]);

impl OwnUploads {
    /// Notes an upload, whether or not the node takes it: another client can fill the buffer.
    pub fn note(&mut self, upload: &Upload) {
        let highest = &mut self.0[slot_of(upload.writer)];
        *highest = upload.last().max(*highest);
    }

    /// Notes a request that was refused before it was looked at. It may have been any upload.
    pub const fn note_unknown(&mut self) {
        self.0 = [Some(Sequence::new(u64::MAX)); SLOTS];
    }

    /// True for every payload that the connection has uploaded, and for some others.
    #[must_use]
    pub fn may_include(&self, writer: WriterId, sequence: Sequence) -> bool {
        Some(sequence) <= self.0[slot_of(writer)]
    }
}

fn slot_of(writer: WriterId) -> usize {
    usize::from(writer.get().to_le_bytes()[0]) % SLOTS
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn s31_no_upload_is_forgotten(keys in prop::collection::vec((1..40u64, 0..99u64), 1..30)) {
            let keys = keys.iter().map(|(id, at)| (WriterId::new(*id), Sequence::new(*at)));
            let mut own = OwnUploads::default();
            for (writer, sequence) in keys.clone() {
                own.note(&Upload::one(writer, sequence, Bytes::new()));
            }
            for (writer, sequence) in keys {
                prop_assert!(own.may_include(writer, sequence));
                prop_assert!(!own.may_include(writer, Sequence::new(99)));
            }
        }
    }
}
