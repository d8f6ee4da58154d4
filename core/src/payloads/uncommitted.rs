//! Large payloads of uncommitted batches, kept in case another leader cuts these batches.
//!
//! The client then repeats its append, and this node has the payload as if it were uploaded. So
//! each change of leader adds a holder. Otherwise the copy would begin anew each time, and never
//! end on a link that is slower than leaders change.

use std::collections::VecDeque;

use loglog_proto::limits::PAYLOAD_BYTES_MAX;
use loglog_proto::request::{Part, Upload};
use loglog_proto::{Index, LogId};
use loglog_storage::NewEntry;

/// Smaller payloads cross a link of 1 Mbit/s within two seconds.
const PAYLOAD_BYTES_MIN: usize = 256 << 10;
/// Limits all kept payloads together. The first ones are kept, since all others wait for them.
const KEPT_BYTES_MAX: usize = PAYLOAD_BYTES_MAX;

/// A payload in the shape of an upload, and the batch that had it.
#[derive(Clone, Debug)]
pub struct LoggedPayload {
    pub(super) batch: LogId,
    pub(super) upload: Upload,
}

#[derive(Debug, Default)]
pub(crate) struct UncommittedPayloads {
    /// In the order of the log.
    kept: VecDeque<LoggedPayload>,
}

impl UncommittedPayloads {
    /// The log has a new last batch.
    pub(crate) fn push(&mut self, batch: LogId, entries: &[NewEntry]) {
        for entry in entries.iter().filter(|it| it.payload.len() >= PAYLOAD_BYTES_MIN) {
            let NewEntry { writer, sequence, payload_crc: crc, .. } = *entry;
            let bytes: usize = self.kept.iter().map(|it| it.upload.payloads.len()).sum();
            if bytes + entry.payload.len() <= KEPT_BYTES_MAX
                && let Ok(length) = u32::try_from(entry.payload.len())
            {
                let (parts, payloads) = (vec![Part { length, crc }], entry.payload.clone());
                let upload = Upload { writer, sequence, parts, payloads };
                self.kept.push_back(LoggedPayload { batch, upload });
            }
        }
    }

    pub(crate) fn commit(&mut self, last: Index) {
        self.kept.retain(|it| it.batch.index > last);
    }

    /// The batches from `first` on are cut. Returns their payloads.
    pub(crate) fn cut(&mut self, first: Index) -> impl Iterator<Item = LoggedPayload> {
        let stay = self.kept.partition_point(|it| it.batch.index < first);
        self.kept.drain(stay..)
    }
}

#[cfg(test)]
mod tests {
    use loglog_proto::entry::Kind;
    use loglog_proto::{Sequence, Term, WriterId};

    use super::*;

    #[test]
    fn only_large_uncommitted_payloads_within_the_limit_outlive_a_cut() {
        let mut payloads = UncommittedPayloads::default();
        for (number, bytes) in (1..).zip([1 << 20, 1 << 20, 1000, 1 << 20, 15 << 20, 2 << 20]) {
            let (writer, sequence) = (WriterId::NONE, Sequence::new(number));
            let payload = vec![0; bytes].into();
            let entry = NewEntry { kind: Kind::Data, writer, sequence, payload, payload_crc: 0 };
            payloads.push(LogId { term: Term::new(1), index: Index::new(number) }, &[entry]);
        }
        payloads.commit(Index::new(1));
        let mut cut = |first| -> Vec<u64> {
            payloads.cut(Index::new(first)).map(|it| it.upload.sequence.get()).collect()
        };
        assert_eq!(cut(3), [4, 6]);
        assert_eq!(cut(1), [2]);
    }
}
