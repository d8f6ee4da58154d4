//! Runs: small batches that are copied from a peer with one request (S34).
//!
//! With a request for each, a far node would get only a few batches in a round trip, and might
//! never catch up.

use bytes::Bytes;
use loglog_proto::peer::{Copied, Copy};
use loglog_proto::{Length, RequestId};

use super::Want;
use crate::chunk::payloads;

/// A run may always have so many bytes. Smaller answers say nothing about a line's speed, so its
/// window would never grow.
const BYTES_MIN: u64 = 32 << 10;
/// A gap between two batches is copied in vain, so it may be at most a quarter of the run's limit.
const GAP_SHARE: u64 = 4;

/// Counts the leading batches that form one run of up to `bytes`, or 32 KiB if that is more. The
/// first batch always counts.
pub fn length<'a>(mut wants: impl Iterator<Item = &'a Want>, bytes: u64) -> usize {
    let Some(first) = wants.next() else { return 0 };
    let (gap, bytes) = (Length::new(bytes / GAP_SHARE), Length::new(bytes.max(BYTES_MIN)));
    let mut end = first.end();
    let follows = |want: &&Want| {
        let begins = std::mem::replace(&mut end, want.end());
        want.log_id.term == first.log_id.term
            && (begins..=begins + gap).contains(&want.offset)
            && want.end() <= first.offset + bytes
    };
    1 + wants.take_while(follows).count()
}

/// The request for all batches from `first` to `last`.
#[must_use]
pub fn request(first: &Want, last: &Want) -> Copy {
    let (offset, limit) = (first.offset, (last.end() - first.offset).get());
    let (first, last) = (first.log_id.index, last.log_id);
    Copy { id: RequestId::new(1), first, last, offset, skip: 0, limit }
}

/// The missing payloads of the first batches of a run. An answer ends with its segment.
///
/// # Errors
/// In words: the answer lacks the first batch, or has other bytes than are wanted.
pub fn receive(run: &[Want], answer: &Copied) -> Result<Vec<Vec<Bytes>>, String> {
    let Copied { offset, bytes, .. } = answer;
    let of = |want: &Want| {
        let begin = usize::try_from(want.offset.get().checked_sub(offset.get())?).ok()?;
        let batch = bytes.get(begin..)?.get(..want.log_len.as_usize())?;
        Some(payloads(want, &bytes.slice_ref(batch)))
    };
    let found: Vec<_> = run.iter().map_while(of).collect::<Result<_, _>>()?;
    Some(found).filter(|it| !it.is_empty()).ok_or_else(|| format!("no whole batch at {offset}"))
}

#[cfg(test)]
mod tests {
    use loglog_proto::{Index, LogId, Offset, Term};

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

    #[test]
    fn a_run_ends_at_its_limit_at_a_large_gap_and_with_its_term() {
        let row: Vec<Want> = (0..100).map(|at| want(2, at * 4000, 4000)).collect();
        assert_eq!([1000, 128_000].map(|bytes| length(row.iter(), bytes)), [8, 32]);
        for (next, count) in [
            (want(2, 36_000, 9), 2),
            (want(2, 36_001, 9), 1),
            (want(2, 3999, 9), 1),
            (want(3, 4000, 9), 1),
        ] {
            assert_eq!(length([&row[0], &next].into_iter(), 128_000), count);
        }
        assert_eq!(length([want(2, 0, 1 << 20)].iter(), 128_000), 1);
    }

    #[test]
    fn an_answer_for_another_place_or_with_other_bytes_is_an_error() {
        for (offset, bytes) in [(0, 0), (0, 50), (0, 200), (150, 100), (u64::MAX, 100)] {
            let (offset, bytes) = (Offset::new(offset), vec![1; bytes].into());
            let answer = Copied { id: RequestId::new(1), header: None, offset, rest: 0, bytes };
            assert!(receive(&[want(2, 100, 100)], &answer).is_err());
        }
    }
}
