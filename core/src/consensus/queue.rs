//! Queue: appends that wait to be decided, in an order that is fair to their writers.
//!
//! The appends of one writer keep their order. Writers take turns of [`TURN_BYTES`], so that small
//! appends do not wait behind many large ones of others.
//!
//! Source: deficit round robin (Shreedhar and Varghese, SIGCOMM 1995).

use std::collections::{HashMap, VecDeque};

use loglog_proto::WriterId;
use loglog_proto::entry::OVERHEAD;

use crate::append::Append;

/// What a writer may append in one turn. For a larger append it saves several turns.
const TURN_BYTES: u64 = 1 << 20;

/// Appends, each with its token.
#[derive(Debug)]
pub(super) struct Queue<T> {
    /// Those of the writer whose turn it is.
    current: WriterAppends<T>,
    others: HashMap<WriterId, WriterAppends<T>>,
    /// The order in which the others are next.
    turns: VecDeque<WriterId>,
    len: usize,
}

#[derive(Debug)]
struct WriterAppends<T> {
    writer: WriterId,
    appends: VecDeque<(T, Append)>,
    /// Bytes that it may still append in this turn.
    credit: u64,
}

impl<T> WriterAppends<T> {
    const fn new(writer: WriterId) -> Self {
        Self { writer, appends: VecDeque::new(), credit: TURN_BYTES }
    }
}

impl<T> Queue<T> {
    pub(super) fn new() -> Self {
        let current = WriterAppends::new(WriterId::NONE);
        Self { current, others: HashMap::new(), turns: VecDeque::new(), len: 0 }
    }

    pub(super) const fn len(&self) -> usize {
        self.len
    }

    pub(super) fn push(&mut self, token: T, append: Append) {
        let writer = append.writer;
        // A writer without appends has lost its turn, if others wait.
        let has_turn = !self.current.appends.is_empty() || self.turns.is_empty();
        let own = if has_turn && writer == self.current.writer {
            &mut self.current
        } else {
            self.others.entry(writer).or_insert_with(|| {
                self.turns.push_back(writer);
                WriterAppends::new(writer)
            })
        };
        own.appends.push_back((token, append));
        self.len += 1;
    }

    /// The append that is next.
    #[inline]
    pub(super) fn next(&mut self) -> Option<&Append> {
        if !self.is_current() {
            self.pass_turn();
        }
        self.current.appends.front().map(|(_, append)| append)
    }

    /// Finds the writer whose turn it is, if any has appends.
    fn pass_turn(&mut self) {
        while !self.is_current()
            && let Some(next) = self.turns.pop_front()
        {
            let next = self.others.remove(&next).expect("a writer with a turn has appends");
            let mut last = std::mem::replace(&mut self.current, next);
            if !last.appends.is_empty() {
                last.credit += TURN_BYTES;
                self.turns.push_back(last.writer);
                self.others.insert(last.writer, last);
            }
        }
    }

    /// How many appends fit `bytes` of the log, if all are like the next one.
    pub(super) fn expected_in(&mut self, bytes: usize) -> usize {
        let each = self.next().map_or(0, |next| next.payload.len()) + OVERHEAD;
        self.len.min(bytes.div_ceil(each))
    }

    /// Whether the next append is one of the writer whose turn it is.
    fn is_current(&self) -> bool {
        self.current.appends.front().is_some_and(|(_, append)| {
            self.turns.is_empty() || append.entry_len().get() <= self.current.credit
        })
    }

    /// Takes the next append.
    pub(super) fn pop(&mut self) -> Option<(T, Append)> {
        let length = self.next()?.entry_len();
        self.current.credit = self.current.credit.saturating_sub(length.get());
        self.len -= 1;
        self.current.appends.pop_front()
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use loglog_proto::Sequence;

    use super::*;

    fn append(writer: u64, sequence: u64, bytes: usize) -> Append {
        Append {
            writer: WriterId::new(writer),
            previous: None,
            previous_crc: None,
            sequence: Sequence::new(sequence),
            known_end: None,
            expect_end: None,
            payload: Bytes::from(vec![0; bytes]),
            payload_crc: 0,
        }
    }

    /// Takes so many appends. Returns the writer and sequence of each.
    fn take(queue: &mut Queue<()>, count: usize) -> Vec<(u64, u64)> {
        let taken = std::iter::from_fn(|| queue.pop()).take(count);
        taken.map(|(_, it)| (it.writer.get(), it.sequence.get())).collect()
    }

    #[test]
    fn a_small_append_does_not_wait_behind_many_large_ones_of_another_writer() {
        let mut queue = Queue::new();
        (0..100).for_each(|sequence| queue.push((), append(1, sequence, 1 << 20)));
        assert_eq!(take(&mut queue, 10).last(), Some(&(1, 9)));
        queue.push((), append(2, 0, 100));
        queue.push((), append(2, 1, 100));
        assert_eq!(take(&mut queue, 3), [(2, 0), (2, 1), (1, 10)]);
        assert_eq!(take(&mut queue, 1000).len(), 89, "nothing is lost");
        assert!(queue.len() == 0 && queue.others.is_empty(), "nothing is kept");
    }

    #[test]
    fn a_large_append_waits_for_a_few_turns_of_the_others() {
        let mut queue = Queue::new();
        (2..100).for_each(|writer| queue.push((), append(writer, 0, 100)));
        queue.push((), append(1, 0, 16 << 20));
        let mut passed = 0;
        while let [(writer, sequence)] = take(&mut queue, 1)[..]
            && writer != 1
        {
            queue.push((), append(writer, sequence + 1, 100));
            passed += 1;
        }
        assert!((1..=98 * 18).contains(&passed), "{passed}");
    }

    #[test]
    fn a_writer_keeps_its_order() {
        let mut queue = Queue::new();
        let sizes = [10, 3 << 20, 100, 1 << 20, 10];
        for (sequence, bytes) in (0..).zip(sizes) {
            (1..=3).for_each(|writer| queue.push((), append(writer, sequence, bytes)));
        }
        let taken = take(&mut queue, 15);
        for writer in 1..=3 {
            let own = taken.iter().filter(|it| it.0 == writer).map(|it| it.1);
            assert_eq!(own.collect::<Vec<_>>(), [0, 1, 2, 3, 4]);
        }
    }
}
