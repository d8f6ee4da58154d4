use loglog_proto::{ClusterId, Incarnation, NodeId};
use raft::Storage;

use super::*;
use crate::log::batch::MESSAGE_BATCHES_MAX;

/// A log that starts at index 5 (term 2 before it), applied up to index 7, with term 3 from
/// index 6 on.
fn store() -> LogStore {
    let meta = MetaState {
        cluster: ClusterId::new(1).unwrap(),
        node: NodeId::new(1).unwrap(),
        incarnation: Incarnation::new(1).unwrap(),
        term: Term::new(3),
        vote: None,
        membership: Membership {
            index: Index::new(1),
            level: 1,
            voters: Vec::new(),
            learners: Vec::new(),
        },
        start: LogStart {
            offset: Offset::new(100),
            index: Index::new(5),
            previous_term: Term::new(2),
        },
        trimmed: Default::default(),
        segment_bytes_max: Length::new(1 << 20),
    };
    let applied = LogId { term: Term::new(3), index: Index::new(7) };
    let terms = vec![(Index::new(6), Term::new(3))];
    LogStore::new(Foundation {
        meta: &meta,
        commit: applied.index,
        applied,
        applied_end: Offset::new(400),
        terms,
        message_batches_max: MESSAGE_BATCHES_MAX,
    })
}

fn push(store: &mut LogStore, term: u64, length: u64) -> Offset {
    let index = store.last().index.get() + 1;
    store.push(Entry { index, term, ..Entry::default() }, Length::new(length))
}

#[test]
fn terms_are_known_from_the_batch_before_the_first_on() {
    let mut store = store();
    push(&mut store, 4, 100);
    let terms: Vec<Option<u64>> =
        (3..10).map(|at| store.term_of(Index::new(at)).map(Term::get)).collect();
    assert_eq!(terms, [None, Some(2), Some(2), Some(3), Some(3), Some(4), None]);
    assert_eq!((store.first_index().unwrap(), store.last_index().unwrap()), (5, 8));
}

#[test]
fn no_message_gets_more_batches_than_a_peer_hears() {
    let mut store = store();
    for _ in 0..2 * MESSAGE_BATCHES_MAX {
        push(&mut store, 3, 33);
    }
    let high = store.last_index().unwrap() + 1;
    let entries = store.entries(8, high, 1 << 20, GetEntriesContext::empty(false)).unwrap();
    assert_eq!(entries.len(), MESSAGE_BATCHES_MAX);
    // What is not synced yet comes on top, bounded in bytes: references alone have more than 32
    // an entry.
    const { assert!(MESSAGE_BATCHES_MAX + (1 << 20) / 40 <= loglog_proto::peer::RAFT_ENTRIES_MAX) };
}

#[test]
fn s17_the_size_that_counts_is_that_of_the_log() {
    let mut store = store();
    for _ in 0..3 {
        push(&mut store, 3, 1000);
    }
    let taken =
        |max: u64| store.entries(8, 11, max, GetEntriesContext::empty(false)).unwrap().len();
    assert_eq!([taken(0), taken(1000), taken(1999), taken(2000), taken(u64::MAX)], [1, 1, 1, 2, 3]);
}

#[test]
fn what_is_released_keeps_its_term_and_its_end() {
    let mut store = store();
    assert_eq!(push(&mut store, 3, 50), Offset::new(400));
    push(&mut store, 3, 50);
    store.release(Index::new(8));
    assert_eq!(store.end_of(Index::new(8)), Some(Offset::new(450)));
    assert_eq!((store.end_of(Index::new(7)), store.end()), (None, Offset::new(500)));
    assert_eq!(store.term_of(Index::new(7)), Some(Term::new(3)));
    assert!(store.entries(8, 10, None, GetEntriesContext::empty(false)).is_err());
    assert!(store.take_wanted().is_empty(), "s17: only for those who can wait");
    assert!(store.entries(8, 10, None, GetEntriesContext::empty(true)).is_err());
    assert_eq!(store.take_wanted()[0].0, Index::new(8));
    assert!(store.entries(8, 10, None, GetEntriesContext::empty(true)).is_err());
    assert!(store.take_wanted().is_empty(), "it is being read");
    store.end_reading(Index::new(8));
    store.set_read(vec![Entry { index: 8, term: 3, ..Entry::default() }]);
    assert_eq!(store.entries(8, 10, None, GetEntriesContext::empty(true)).unwrap().len(), 1);
    assert_eq!(store.entries(9, 10, None, GetEntriesContext::empty(false)).unwrap().len(), 1);
}

#[test]
#[should_panic(expected = "contiguous")]
fn a_gap_is_a_broken_promise() {
    store().push(Entry { index: 9, term: 3, ..Entry::default() }, Length::new(1));
}

#[test]
fn s40_trimmed_batches_keep_their_terms_from_level_2_on() {
    for (level, terms) in [(1, [None; 5]), (2, [None, Some(2), Some(2), Some(3), Some(3)])] {
        let mut store = store();
        store.membership.level = level;
        for index in [7, 8].map(Index::new) {
            let offset = Offset::new(50 * index.get());
            store.trim(LogStart { offset, index, previous_term: Term::new(3) });
        }
        let term_of = |index| store.trimmed.term_of(Index::new(index)).map(Term::get);
        assert_eq!(([3, 4, 5, 6, 7].map(term_of), term_of(8)), (terms, None));
    }
}
