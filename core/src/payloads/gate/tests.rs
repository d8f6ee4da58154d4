//! The gate, with messages of a leader and payloads that come in any order.

use bytes::Bytes;
use loglog_proto::entry::{Kind, OVERHEAD};
use loglog_proto::limits::INLINE_BYTES_MAX;
use loglog_proto::peer::{RaftEntry, RaftKind};
use loglog_proto::{Incarnation, NodeId, RaftId, Sequence, WriterId, crc32c};
use rand::SeedableRng;
use rand::rngs::StdRng;

use super::super::fingerprint::{Fingerprint, Key};
use super::*;

/// A log of term 1 with batches 1 to `last`, each 100 bytes, all ends known.
struct Log(u64);

impl Held for Log {
    fn term_of(&self, index: Index) -> Option<Term> {
        (index.get() <= self.0).then_some(Term::new(1))
    }
    fn end_of(&self, index: Index) -> Option<Offset> {
        (index.get() <= self.0).then(|| Offset::new(index.get() * 100))
    }
}

fn reference() -> Reference {
    Reference {
        writer: WriterId::new(7),
        sequence: Sequence::new(1),
        payload_len: 10,
        payload_crc: 3,
    }
}

fn append(term: u64, log_term: u64, index: u64, batches: &[u64]) -> RaftMessage {
    let id = |node| RaftId::new(NodeId::new(node).unwrap(), Incarnation::new(1).unwrap());
    let entry = |index: &u64| RaftEntry {
        log_id: LogId { term: Term::new(term), index: Index::new(*index) },
        content: Content::Data(vec![reference()], None).encode(),
        inline: Bytes::new(),
    };
    RaftMessage {
        kind: RaftKind::Append,
        from: id(1),
        to: id(2),
        term: Term::new(term),
        log_term: Term::new(log_term),
        index: Index::new(index),
        commit: Index::ZERO,
        commit_term: Term::ZERO,
        reject: false,
        reject_hint: Index::ZERO,
        context: Bytes::new(),
        entries: batches.iter().map(entry).collect(),
    }
}

fn entries() -> Vec<NewEntry> {
    let payload = Bytes::from_static(&[0; 10]);
    let it = reference();
    vec![NewEntry {
        kind: Kind::Data,
        writer: it.writer,
        sequence: it.sequence,
        payload,
        payload_crc: 3,
    }]
}

fn log_id(term: u64, index: u64) -> LogId {
    LogId { term: Term::new(term), index: Index::new(index) }
}

#[test]
fn small_messages_are_bounded_by_their_number() {
    let mut gate = Gate::new(Length::new(1 << 30));
    let taken = (1..100_000).take_while(|index| gate.push(append(1, 1, *index, &[index + 1])));
    assert_eq!(taken.count(), MESSAGES_MAX);
}

#[test]
fn s32_a_message_waits_for_all_its_payloads() {
    let (mut gate, log) = (Gate::new(Length::new(64 << 20)), Log(5));
    assert!(gate.push(append(2, 1, 5, &[6, 7])));
    let Pass::Wait(wants) = gate.pass(&log) else { panic!() };
    let places: Vec<_> =
        wants.iter().map(|want| (want.log_id.index.get(), want.offset.get())).collect();
    assert_eq!(places, [(6, 500), (7, 500 + 10 + OVERHEAD as u64)]);
    assert!(wants.iter().all(|want| !want.is_old), "its leader waits for it");
    assert!(matches!(gate.pass(&log), Pass::Wait(wants) if wants.is_empty()), "asked for once");
    gate.arrive(&wants[1], entries());
    assert!(matches!(gate.pass(&log), Pass::Wait(_)));
    gate.arrive(&wants[0], entries());
    assert!(matches!(gate.pass(&log), Pass::Step(message) if message.entries.len() == 2));
    assert_eq!(gate.take(log_id(2, 6)).map(|entries| entries.len()), Some(1));
    assert!(gate.take(log_id(2, 6)).is_none());
    assert!(matches!(gate.pass(&log), Pass::Empty));
}

#[test]
fn s32_messages_behind_the_head_want_their_payloads_too() {
    let (mut gate, log) = (Gate::new(Length::new(64 << 20)), Log(5));
    assert!(gate.push(append(2, 1, 5, &[6])));
    assert!(gate.push(append(2, 2, 6, &[7, 8])));
    assert!(gate.push(append(2, 2, 99, &[100])));
    let length = 10 + OVERHEAD as u64;
    let Pass::Wait(wants) = gate.pass(&log) else { panic!() };
    let places: Vec<_> =
        wants.iter().map(|want| (want.log_id.index.get(), want.offset.get())).collect();
    assert_eq!(
        places,
        [(6, 500), (7, 500 + length), (8, 500 + 2 * length)],
        "not where the place is unknown"
    );
    assert!(gate.push(append(2, 2, 8, &[9])));
    for want in wants[1..].iter().rev() {
        gate.arrive(want, entries());
    }
    assert!(matches!(gate.pass(&log), Pass::Wait(_)), "first in, first out");
    gate.arrive(&wants[0], entries());
    assert!(matches!(gate.pass(&log), Pass::Step(message) if message.entries.len() == 1));
}

#[test]
fn what_brings_nothing_but_a_later_commit_takes_no_place() {
    let (mut gate, log) = (Gate::new(Length::new(64 << 20)), Log(5));
    assert!(gate.push(append(2, 1, 5, &[6])));
    for commit in 5..1000 {
        assert!(gate.push(RaftMessage { commit: Index::new(commit), ..append(2, 2, 6, &[]) }));
    }
    let queued: Vec<u64> = gate.queue.iter().map(|it| it.message.commit.get()).collect();
    assert_eq!(queued, [0, 999]);
    assert!(matches!(gate.pass(&log), Pass::Wait(wants) if wants.len() == 1));
}

#[test]
fn what_was_committed_before_it_was_sent_is_old() {
    let (mut gate, log) = (Gate::new(Length::new(64 << 20)), Log(5));
    let mut message = append(2, 1, 5, &[6, 7]);
    message.commit = Index::new(6);
    assert!(gate.push(message));
    let Pass::Wait(wants) = gate.pass(&log) else { panic!() };
    assert_eq!(wants.iter().map(|want| want.is_old).collect::<Vec<_>>(), [true, false]);
}

#[test]
fn s32_what_is_held_already_needs_no_bytes() {
    let (mut gate, log) = (Gate::new(Length::new(64 << 20)), Log(5));
    let mut message = append(1, 1, 3, &[4, 5]);
    message.term = Term::new(2);
    assert!(gate.push(message));
    assert!(matches!(gate.pass(&log), Pass::Step(_)));
}

#[test]
fn s32_a_mismatch_is_stepped_without_entries() {
    let (mut gate, log) = (Gate::new(Length::new(64 << 20)), Log(5));
    assert!(gate.push(append(2, 2, 5, &[6])));
    assert!(gate.push(append(2, 2, 9, &[10])));
    for _ in 0..2 {
        assert!(matches!(gate.pass(&log), Pass::Step(message) if message.entries.is_empty()));
    }
}

#[test]
fn s32_a_new_leader_empties_the_gate_and_an_old_one_is_not_heard() {
    let (mut gate, log) = (Gate::new(Length::new(64 << 20)), Log(5));
    assert!(gate.push(append(2, 1, 5, &[6])));
    assert!(gate.push(append(3, 1, 5, &[6])));
    assert!(!gate.push(append(2, 1, 5, &[6])));
    let Pass::Wait(wants) = gate.pass(&log) else { panic!() };
    assert_eq!(wants[0].log_id, log_id(3, 6));
    gate.arrive(&Want { log_id: log_id(2, 6), ..wants[0].clone() }, entries());
    assert!(matches!(gate.pass(&log), Pass::Wait(_)), "another leader's payloads do not count");
}

/// A batch of a small payload, a large one and a small one, and its entries.
fn mixed(inline: Bytes) -> (RaftMessage, Vec<NewEntry>) {
    batch_of(&[10, INLINE_BYTES_MAX + 1, 20], inline)
}

fn batch_of(lengths: &[usize], inline: Bytes) -> (RaftMessage, Vec<NewEntry>) {
    let entries = lengths.iter().zip(1..).map(|(length, sequence)| {
        let payload = Bytes::from(vec![1; *length]);
        let (payload_len, payload_crc) = (u32::try_from(*length).unwrap(), crc32c(&payload));
        let sequence = Sequence::new(sequence);
        Reference { sequence, payload_len, payload_crc, ..reference() }.entry(payload)
    });
    let entries: Vec<NewEntry> = entries.collect();
    let references = entries.iter().map(|it| Reference {
        writer: it.writer,
        sequence: it.sequence,
        payload_len: u32::try_from(it.payload.len()).unwrap(),
        payload_crc: it.payload_crc,
    });
    let mut message = append(2, 1, 5, &[6]);
    let key = Key::draw(&mut StdRng::seed_from_u64(1));
    let fingerprint = Fingerprint::of(key, entries.iter().map(|it| &it.payload[..]));
    message.entries[0].content = Content::Data(references.collect(), Some(fingerprint)).encode();
    message.entries[0].inline = inline;
    (message, entries)
}

fn sequences(references: &[Reference]) -> Vec<u64> {
    references.iter().map(|it| it.sequence.get()).collect()
}

#[test]
fn s32_what_came_inline_is_not_wanted() {
    let (mut gate, log) = (Gate::new(Length::new(64 << 20)), Log(5));
    let (message, entries) = mixed(Bytes::from_static(&[1; 30]));
    assert!(gate.push(message));
    let Pass::Wait(wants) = gate.pass(&log) else { panic!() };
    assert_eq!(sequences(&wants[0].references), [2]);
    assert_eq!(wants[0].log_len, Length::of(30 + INLINE_BYTES_MAX + 1 + 3 * OVERHEAD));
    assert_eq!(sequences(&gate.take_inline()), [1, 3]);
    gate.arrive(&wants[0], vec![entries[1].clone()]);
    assert!(matches!(gate.pass(&log), Pass::Step(_)));
    assert_eq!(gate.take(log_id(2, 6)), Some(entries));
}

#[test]
fn s32_what_all_came_inline_does_not_wait() {
    let (mut gate, log) = (Gate::new(Length::new(64 << 20)), Log(5));
    let reference = Reference { payload_crc: crc32c(&[0; 10]), ..reference() };
    let mut message = append(2, 1, 5, &[6]);
    message.entries[0].content = Content::Data(vec![reference], None).encode();
    // First without, as a leader does that has it on its disk only; then the same with.
    assert!(gate.push(message.clone()));
    assert!(matches!(gate.pass(&log), Pass::Wait(wants) if wants.len() == 1));
    message.entries[0].inline = Bytes::from_static(&[0; 10]);
    assert!(gate.push(message));
    assert!(matches!(gate.pass(&log), Pass::Wait(wants) if wants.is_empty()));
    assert!(gate.overdue().is_none());
    assert!(matches!(gate.pass(&log), Pass::Step(_)));
    assert_eq!(gate.take(log_id(2, 6)), Some(vec![reference.entry(Bytes::from_static(&[0; 10]))]));
    assert_eq!(sequences(&gate.take_inline()), [1]);
}

#[test]
fn s31_other_bytes_than_the_leaders_do_not_count_though_they_came_inline() {
    let (mut gate, log) = (Gate::new(Length::new(64 << 20)), Log(5));
    let (message, entries) = mixed(Bytes::from_static(&[2; 30]));
    assert!(gate.push(message));
    let Pass::Wait(wants) = gate.pass(&log) else { panic!() };
    assert_eq!(sequences(&wants[0].references), [1, 2, 3]);
    // What would have been missing otherwise.
    let less = Want { references: wants[0].references[1..2].to_vec(), ..wants[0].clone() };
    gate.arrive(&less, vec![entries[1].clone()]);
    assert!(matches!(gate.pass(&log), Pass::Wait(_)));
    gate.arrive(&wants[0], entries.clone());
    assert!(matches!(gate.pass(&log), Pass::Step(_)));
    assert_eq!(gate.take(log_id(2, 6)), Some(entries));
}

/// Regression: older versions take payloads above 512 bytes from uploads.
#[test]
fn s31_the_fingerprint_covers_uploads_and_the_larger_of_what_came_inline() {
    let (mut gate, log) = (Gate::new(Length::new(64 << 20)), Log(5));
    let lengths = [600, 10, 3000, 700, 800, 4000, 5000, 900];
    let (message, entries) = batch_of(&lengths, vec![1; 3010].into());
    assert!(gate.push(message));
    let Pass::Wait(wants) = gate.pass(&log) else { panic!() };
    let mut uploaded = [2, 5, 6].map(|at| entries[at].payload.clone());
    assert!(wants[0].is_of_leader(&uploaded));
    assert!(!Want { covered: Vec::new(), ..wants[0].clone() }.is_of_leader(&uploaded));
    uploaded[1] = vec![2; 4000].into();
    assert!(!wants[0].is_of_leader(&uploaded));
}
