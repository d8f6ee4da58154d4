//! Cuts an append message into small ones, for a link that breaks before a large one is through.
//!
//! A frame that is cut off is sent again from its first byte. A copy resumes where it stopped.

use loglog_proto::LogId;
use loglog_proto::peer::{RaftEntry, RaftMessage};

/// A quarter of a second at 1 Mbit/s.
const PIECE_BYTES: usize = 32 << 10;

/// Messages that together bring the batches of `message`. A batch that is too large for one leaves
/// its small payloads behind, and the peer copies it.
pub(super) fn cut(mut message: RaftMessage) -> Vec<RaftMessage> {
    let size = |entry: &RaftEntry| entry.content.len() + entry.inline.len();
    let entries = std::mem::take(&mut message.entries);
    let (mut pieces, mut piece, mut bytes) = (Vec::new(), message.clone(), 0);
    for mut entry in entries {
        if size(&entry) > PIECE_BYTES {
            entry.inline.clear();
        }
        if let Some(last) = piece.entries.last().filter(|_| bytes + size(&entry) > PIECE_BYTES) {
            let LogId { term: log_term, index } = last.log_id;
            let next = RaftMessage { log_term, index, ..message.clone() };
            pieces.push(std::mem::replace(&mut piece, next));
            bytes = 0;
        }
        bytes += size(&entry);
        piece.entries.push(entry);
    }
    pieces.push(piece);
    pieces
}

#[cfg(test)]
mod tests {
    use loglog_proto::{Incarnation, Index, NodeId, RaftId, Term};

    use super::*;
    use crate::consensus::messages;

    #[test]
    fn pieces_follow_each_other_and_a_large_batch_leaves_its_payloads_behind() {
        let id = RaftId::new(NodeId::new(1).unwrap(), Incarnation::new(1).unwrap());
        let entry = |(index, inline): (u64, usize)| RaftEntry {
            log_id: LogId { term: Term::new(index), index: Index::new(index) },
            content: vec![0; 100].into(),
            inline: vec![0; inline].into(),
        };
        let entries = (1..).zip([20_000, 20_000, 500_000, 10_000, 10_000]).map(entry).collect();
        let message = RaftMessage { entries, ..messages::snapshot_failed(id, id, Term::new(9)) };
        let shape = |piece: &RaftMessage| {
            let inline: Vec<_> = piece.entries.iter().map(|it| it.inline.len()).collect();
            (piece.index.get(), piece.log_term.get(), inline)
        };
        assert_eq!(
            cut(message).iter().map(shape).collect::<Vec<_>>(),
            [(0, 0, vec![20_000]), (1, 1, vec![20_000, 0, 10_000]), (4, 4, vec![10_000])]
        );
    }
}
