//! Runs: small batches that are copied from a peer in one round trip (S34).
//!
//! With a round trip for each, a far node might never catch up. Adjacent batches share a request,
//! and all requests of a run are sent at once.

use bytes::Bytes;
use loglog_proto::RequestId;
use loglog_proto::peer::{Copied, Copy};

use super::Want;
use crate::replication::chunk::payloads;

/// A run may always have so many bytes. Smaller answers say nothing about a link's speed, so its
/// window would never grow.
const BYTES_MIN: u64 = 32 << 10;
/// Requests of a run. They must fit into the socket's buffers, since no answer is read before all
/// are written.
const REQUESTS_MAX: usize = 256;

/// Counts the leading batches that form one run of up to `bytes`, or 32 KiB if that is more. The
/// first batch always counts.
pub fn length<'a>(mut wants: impl Iterator<Item = &'a Want>, bytes: u64) -> usize {
    let Some(mut previous) = wants.next() else { return 0 };
    let mut total = previous.log_len.get();
    let mut requests = 1;
    let fits = |want: &&'a Want| {
        total += want.log_len.get();
        requests += usize::from(!are_adjacent(std::mem::replace(&mut previous, want), want));
        total <= bytes.max(BYTES_MIN) && requests <= REQUESTS_MAX
    };
    1 + wants.take_while(fits).count()
}

/// The requests for all batches of a run, in their order.
pub fn requests(run: &[Want]) -> impl Iterator<Item = Copy> {
    run.chunk_by(are_adjacent).map(|adjacent| {
        let (first, last) = (&adjacent[0], &adjacent[adjacent.len() - 1]);
        let (offset, limit) = (first.offset, (last.end() - first.offset).get());
        let (first, last) = (first.log_id.index, last.log_id);
        Copy { id: RequestId::new(1), first, last, offset, skip: 0, limit }
    })
}

/// The missing payloads of the first batches of a run, from the answers to its first requests. An
/// answer ends with its segment.
///
/// # Errors
/// In words: the first batch is not there, or an answer has other bytes than are wanted.
pub fn receive(run: &[Want], answers: &[Copied]) -> Result<Vec<Vec<Bytes>>, String> {
    let of = |(want, Copied { offset, bytes, .. }): (&Want, &Copied)| {
        let begin = usize::try_from(want.offset.get().checked_sub(offset.get())?).ok()?;
        let batch = bytes.get(begin..)?.get(..want.log_len.as_usize())?;
        Some(payloads(want, &bytes.slice_ref(batch)))
    };
    let asked = run.chunk_by(are_adjacent).zip(answers);
    let pairs = asked.flat_map(|(wants, answer)| wants.iter().map(move |want| (want, answer)));
    let found: Vec<_> = pairs.map_while(of).collect::<Result<_, _>>()?;
    Some(found).filter(|it| !it.is_empty()).ok_or_else(|| "the first batch is not whole".to_owned())
}

fn are_adjacent(one: &Want, next: &Want) -> bool {
    one.log_id.term == next.log_id.term && one.end() == next.offset
}

#[cfg(test)]
mod tests {
    use loglog_proto::entry::{Kind, OVERHEAD, Prefix, encode_into};
    use loglog_proto::{Index, Length, LogId, Offset, Sequence, Term, TermTag, WriterId};

    use super::*;

    fn want(term: u64, offset: u64, bytes: u64) -> Want {
        Want {
            log_id: LogId { term: Term::new(term), index: Index::new(offset) },
            offset: Offset::new(offset),
            log_len: Length::new(bytes),
            references: Vec::new(),
            fingerprint: None,
            covered: Vec::new(),
            is_old: true,
        }
    }

    /// Regression: batches with wide gaps between them formed no runs.
    #[test]
    fn a_run_ends_at_its_bytes_or_its_requests_however_wide_its_gaps_are() {
        let row = |step: u64| (0..1000).map(|at| want(2, at * step, 4000)).collect::<Vec<_>>();
        let lengths = |step| [1000, 128_000, 1 << 30].map(|bytes| length(row(step).iter(), bytes));
        assert_eq!(lengths(4000), [8, 32, 1000]);
        assert_eq!(lengths(1 << 20), [8, 32, 256]);
        assert_eq!(length([want(2, 0, 1 << 20)].iter(), 128_000), 1);
    }

    #[test]
    fn only_adjacent_batches_of_one_term_share_a_request() {
        let run = [want(2, 0, 10), want(2, 10, 10), want(2, 21, 9), want(3, 30, 5)];
        let asked: Vec<_> = requests(&run).map(|it| (it.offset.get(), it.limit)).collect();
        assert_eq!(asked, [(0, 20), (21, 9), (30, 5)]);
    }

    /// An answer with so many batches of one empty entry each.
    fn empty_batches(offset: u64, count: usize) -> Copied {
        let prefix = Prefix {
            kind: Kind::Data,
            last_of_batch: true,
            payload_len: 0,
            term: TermTag::new(2),
            writer: WriterId::new(7),
            sequence: Sequence::new(1),
        };
        let (offset, mut bytes) = (Offset::new(offset), Vec::new());
        for _ in 0..count {
            let at = offset + Length::of(bytes.len());
            encode_into(&mut bytes, at, &prefix, &[], 0);
        }
        Copied { id: RequestId::new(1), header: None, offset, rest: 0, bytes: bytes.into() }
    }

    #[test]
    fn a_run_is_received_up_to_a_refusal_or_the_end_of_a_segment() {
        let size = OVERHEAD as u64;
        let run = [0, 1000, 1000 + size, 2000].map(|offset| want(2, offset, size));
        let received = |counts: &[usize]| {
            let answer = |(offset, count): (u64, &usize)| empty_batches(offset, *count);
            let answers: Vec<_> = [0, 1000, 2000].into_iter().zip(counts).map(answer).collect();
            receive(&run, &answers).map(|batches| batches.len())
        };
        assert_eq!(received(&[1, 2, 1]), Ok(4));
        assert_eq!(received(&[1, 2]), Ok(3), "the third request was refused");
        assert_eq!(received(&[1, 1, 1]), Ok(2), "nothing counts behind a short answer");
    }

    #[test]
    fn an_answer_for_another_place_or_with_other_bytes_is_an_error() {
        for (offset, bytes) in [(0, 0), (0, 50), (0, 200), (150, 100), (u64::MAX, 100)] {
            let (offset, bytes) = (Offset::new(offset), vec![1; bytes].into());
            let answer = Copied { id: RequestId::new(1), header: None, offset, rest: 0, bytes };
            assert!(receive(&[want(2, 100, 100)], &[answer]).is_err());
        }
    }
}
