//! The batches of a block in the form that consumers get.

use std::ops::Range;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use loglog_gateway::blocks::{Bodies, Cache, Place};
use tokio::sync::OnceCell;

use crate::state::records;

/// By the offsets of their blocks. Who finds one that is being read waits for that read.
pub(crate) type Replays = Cache<Arc<OnceCell<Prepared>>>;

pub(crate) struct Prepared {
    /// One after the other, each with its offset.
    bytes: Bytes,
    batches: Vec<Place>,
}

impl Prepared {
    pub(crate) fn of(Bodies { bytes, places }: Bodies) -> Self {
        // This copies only what the node or another read still shares.
        let (mut bytes, mut begin) = (BytesMut::from(bytes), 0);
        for &Place { base, end, .. } in &places {
            if let Some(head) = bytes[begin..end].first_chunk_mut() {
                *head = records::head(base, end - begin);
            }
            begin = end;
        }
        Self { bytes: bytes.freeze(), batches: places }
    }

    pub(crate) const fn bytes(&self) -> usize {
        self.bytes.len()
    }

    /// The first batches with `offsets`, up to `bytes_max` unless it `must_take` one. Also returns
    /// whether that limit has left one out.
    pub(crate) fn slice(
        &self,
        offsets: &Range<i64>,
        bytes_max: usize,
        must_take: bool,
    ) -> (Bytes, bool) {
        let end_of = |count: usize| count.checked_sub(1).map_or(0, |last| self.batches[last].end);
        let first = self.batches.partition_point(|it| it.last < offsets.start);
        let wanted = self.batches[first..].partition_point(|it| it.base < offsets.end);
        let begin = end_of(first);
        let fitting = self.batches[first..].partition_point(|it| it.end - begin <= bytes_max);
        let count = fitting.max(must_take.into()).min(wanted);
        (self.bytes.slice(begin..end_of(first + count)), count < wanted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slice_has_the_batches_with_the_offsets_as_far_as_they_fit() {
        let places = [(10, 100), (20, 200), (30, 300)];
        let places = places.map(|(base, end)| Place { base, last: base + 4, end }).into();
        let prepared = Prepared::of(Bodies { bytes: vec![7; 300].into(), places });
        let bases = |offsets, bytes_max, must_take| {
            let (bytes, is_full) = prepared.slice(&offsets, bytes_max, must_take);
            (bytes.chunks(100).map(|batch| batch[7]).collect::<Vec<_>>(), is_full)
        };
        assert_eq!(bases(0..99, 300, false), (vec![10, 20, 30], false));
        assert_eq!(bases(14..30, 300, false), (vec![10, 20], false));
        assert_eq!(bases(15..99, 199, false), (vec![20], true));
        assert_eq!(bases(15..99, 99, false), (vec![], true));
        assert_eq!(bases(15..99, 99, true), (vec![20], true));
        assert_eq!(bases(15..20, 300, true), (vec![], false));
        assert_eq!(bases(35..99, 300, true), (vec![], false));
    }
}
