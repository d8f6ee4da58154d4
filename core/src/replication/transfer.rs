//! Transfers: log bytes that are copied from other nodes in parts (S34).
//!
//! A connection may break at any time, and a batch may have 16 MiB. So what came of a batch is
//! kept, and the next request asks for the rest, of the same peer or another: whoever holds a batch
//! of this term and index holds the same bytes.

use std::collections::BTreeMap;

use bytes::BytesMut;
use loglog_proto::limits::BATCH_BYTES_MAX;
use loglog_proto::peer::{Copied, Copy};
use loglog_proto::{Index, Length, LogId, Offset, RequestId, Term};

use crate::replication::chunk::Chunk;

/// Bytes of unfinished batches that are kept while nobody asks for the rest: those of two
/// of the largest.
const KEPT_BYTES_MAX: usize = 2 * BATCH_BYTES_MAX;

/// What came so far of the batches from one place in the log on.
#[derive(Clone, Debug)]
pub struct Transfer {
    first: Index,
    offset: Offset,
    /// The term of the batch that `bytes` are a part of.
    term: Term,
    bytes: BytesMut,
}

impl Transfer {
    /// Nothing yet of the batches from `first` on, which begins at `offset`.
    #[must_use]
    pub fn new(first: Index, offset: Offset) -> Self {
        Self { first, offset, term: Term::ZERO, bytes: BytesMut::new() }
    }

    /// Whether it is about the batches from that place on.
    #[must_use]
    pub fn begins_at(&self, first: Index, offset: Offset) -> bool {
        (self.first, self.offset) == (first, offset)
    }

    /// How far it has come.
    #[must_use]
    pub fn reached(&self) -> Offset {
        self.offset + Length::of(self.bytes.len())
    }

    /// Asks a peer that holds `last` for up to `limit` bytes of what is missing.
    #[must_use]
    pub fn request(&self, last: LogId, limit: u64) -> Copy {
        let Self { first, offset, .. } = *self;
        Copy { id: RequestId::new(1), first, last, offset, skip: self.bytes.len() as u64, limit }
    }

    /// Takes the answer to `request`. Returns whole batches once nothing of them is missing.
    ///
    /// # Errors
    /// What does not hold, in words. What came before is thrown away: it may be what is wrong.
    pub fn receive(&mut self, request: &Copy, copied: Copied) -> Result<Option<Copied>, String> {
        let term = copied.header.map_or(request.last.term, |header| header.term);
        let (came, rest) = (copied.bytes.len(), usize::try_from(copied.rest).unwrap_or(usize::MAX));
        let before = std::mem::take(&mut self.bytes);
        if request.skip != before.len() as u64 || (!before.is_empty() && term != self.term) {
            return Err(format!("batch {} is another one there", self.first));
        }
        if rest > 0
            && (came == 0
                || before.len().saturating_add(came).saturating_add(rest) > BATCH_BYTES_MAX)
        {
            return Err(format!("{came} bytes of batch {}, and {rest} to come", self.first));
        }
        if before.is_empty() && rest == 0 {
            return Ok(Some(copied));
        }
        (self.bytes, self.term) = (before, term);
        self.bytes.extend_from_slice(&copied.bytes);
        if rest > 0 {
            return Ok(None);
        }
        let bytes = std::mem::take(&mut self.bytes).freeze();
        Ok(Some(Copied { bytes, ..copied }))
    }

    /// As [`Transfer::receive`], for who copies a log: whole batches are checked, and the transfer
    /// goes on behind them.
    ///
    /// # Errors
    /// What does not hold, in words.
    pub fn receive_chunk(
        &mut self,
        request: &Copy,
        copied: Copied,
    ) -> Result<Option<Chunk>, String> {
        let Some(whole) = self.receive(request, copied)? else { return Ok(None) };
        let chunk = Chunk::check(request, whole)?;
        *self = Self::new(chunk.next, chunk.end());
        Ok(Some(chunk))
    }
}

/// Transfers of single batches that are under way, or were broken off.
#[derive(Debug, Default)]
pub struct Transfers(BTreeMap<LogId, Transfer>);

impl Transfers {
    /// Asks a peer that holds `batch`, which begins at `offset`, for up to `limit` bytes of what is
    /// missing of it.
    #[must_use]
    pub fn request(&self, batch: LogId, offset: Offset, limit: u64) -> Copy {
        match self.0.get(&batch).filter(|kept| kept.begins_at(batch.index, offset)) {
            Some(kept) => kept.request(batch, limit),
            None => Transfer::new(batch.index, offset).request(batch, limit),
        }
    }

    /// Whether a part of a batch has come.
    #[must_use]
    pub fn is_begun(&self, batch: LogId) -> bool {
        self.0.contains_key(&batch)
    }

    /// As [`Transfer::receive`].
    ///
    /// # Errors
    /// As [`Transfer::receive`].
    pub fn receive(&mut self, request: &Copy, copied: Copied) -> Result<Option<Copied>, String> {
        let kept = self
            .0
            .remove(&request.last)
            .filter(|kept| kept.begins_at(request.first, request.offset));
        let mut transfer = kept.unwrap_or_else(|| Transfer::new(request.first, request.offset));
        let whole = transfer.receive(request, copied)?;
        if whole.is_none() {
            self.0.insert(request.last, transfer);
        }
        while self.0.values().map(|kept| kept.bytes.len()).sum::<usize>() > KEPT_BYTES_MAX {
            // Of the oldest term first: what another leader ordered may never be wanted again.
            self.0.pop_first();
        }
        Ok(whole)
    }

    /// Lets go of what came of batches up to `committed`: no more of them will be asked for.
    pub fn forget(&mut self, committed: Index) {
        self.0.retain(|batch, _| batch.index > committed);
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    const WHOLE: &[u8] = b"0123456789";

    fn batch(term: u64, index: u64) -> LogId {
        LogId { term: Term::new(term), index: Index::new(index) }
    }

    /// What a peer answers that holds the batch, in no segment yet.
    fn answer(copy: &Copy) -> Copied {
        let start = usize::try_from(copy.skip).unwrap();
        let end = WHOLE.len().min(start + usize::try_from(copy.limit).unwrap());
        let rest = (WHOLE.len() - end) as u64;
        let bytes = Bytes::from_static(&WHOLE[start..end]);
        Copied { id: copy.id, header: None, offset: copy.offset, rest, bytes }
    }

    #[test]
    fn s34_a_transfer_goes_on_where_it_was_broken_off() {
        let mut transfers = Transfers::default();
        let (wanted, offset) = (batch(3, 9), Offset::new(100));
        let mut skips = Vec::new();
        // Every second answer is lost; the sizes change.
        for (at, limit) in [4, 9, 3, 1, 1, 7].into_iter().enumerate() {
            let request = transfers.request(wanted, offset, limit);
            skips.push(request.skip);
            if at % 2 == 0 {
                let whole = transfers.receive(&request, answer(&request)).unwrap();
                assert_eq!(whole, None, "there is more to come");
            }
        }
        assert_eq!(skips, [0, 4, 4, 7, 7, 8]);
        let request = transfers.request(wanted, offset, 100);
        let whole = transfers.receive(&request, answer(&request)).unwrap().unwrap();
        assert_eq!((&whole.bytes[..], whole.offset, whole.rest), (WHOLE, offset, 0));
        assert!(transfers.0.is_empty());
    }

    #[test]
    fn s34_parts_of_different_batches_are_never_joined() {
        let mut transfer = Transfer::new(Index::new(9), Offset::new(100));
        let begin = transfer.request(batch(3, 9), 4);
        assert_eq!(transfer.receive(&begin, answer(&begin)), Ok(None));
        let of_another_term = transfer.request(batch(4, 9), 4);
        assert!(transfer.receive(&of_another_term, answer(&of_another_term)).is_err());
        assert_eq!(transfer.request(batch(4, 9), 4).skip, 0, "it begins anew");
        assert_eq!(transfer.receive(&begin, answer(&begin)), Ok(None));
        assert!(transfer.receive(&begin, answer(&begin)).is_err(), "the same part twice");
    }

    #[test]
    fn a_peer_cannot_send_more_than_a_batch_or_nothing_for_ever() {
        let mut transfer = Transfer::new(Index::new(9), Offset::new(100));
        let begin = transfer.request(batch(3, 9), 4);
        for (bytes, rest) in [
            (Bytes::new(), 1),
            (Bytes::from_static(b"a"), BATCH_BYTES_MAX as u64),
            (Bytes::new(), u64::MAX),
        ] {
            assert!(transfer.receive(&begin, Copied { bytes, rest, ..answer(&begin) }).is_err());
        }
    }

    #[test]
    fn what_is_kept_is_bounded_and_let_go_of_once_it_is_committed() {
        let mut transfers = Transfers::default();
        let large = Bytes::from(vec![0; BATCH_BYTES_MAX - 1]);
        for term in 1..=5 {
            let request = transfers.request(batch(term, 9), Offset::new(100), 1);
            let part = Copied { rest: 1, bytes: large.clone(), ..answer(&request) };
            assert_eq!(transfers.receive(&request, part), Ok(None));
        }
        assert_eq!(transfers.0.keys().copied().collect::<Vec<_>>(), [batch(4, 9), batch(5, 9)]);
        transfers.forget(Index::new(8));
        assert_eq!(transfers.0.len(), 2);
        transfers.forget(Index::new(9));
        assert!(transfers.0.is_empty());
    }
}
