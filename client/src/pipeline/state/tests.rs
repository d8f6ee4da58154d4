//! Single decisions of the state. `sim.rs` tests them all together.

use std::time::Duration;

use bytes::Bytes;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::request::Append;
use loglog_proto::response::Appended;
use loglog_proto::{Length, Offset, Sequence, TermTag};

use super::*;

mod deadlines;
mod prefixes;

const LIMITS: LinkLimits = LinkLimits::of(4096, 1 << 20);
const KNOWN: Offset = Offset::new(500);

fn limits(entries_max: usize, timeout: Option<Duration>) -> PipelineOptions {
    PipelineOptions { entries_max, timeout, ..PipelineOptions::default() }
}

/// A state with a connection, and the time.
struct Bench {
    state: State<u32>,
    now: Duration,
    link: LinkId,
}

impl Bench {
    fn new() -> Self {
        Self::with(limits(1024, None))
    }

    fn with(options: PipelineOptions) -> Self {
        let mut bench = Self {
            state: State::new(options, AfterFailure::GoOn, 7),
            now: Duration::ZERO,
            link: LinkId(1),
        };
        bench.state.connected(bench.link, LIMITS, KNOWN);
        bench
    }

    fn append(&mut self, id: u32) {
        self.append_expecting(id, None);
    }

    fn append_expecting(&mut self, id: u32, expect_end: Option<Offset>) {
        let payload = Bytes::copy_from_slice(&id.to_le_bytes());
        let crc = loglog_proto::crc32c(&payload);
        self.state.append(Wish { token: id, payload, crc, expect_end, called: self.now });
    }

    fn sends(&mut self) -> Vec<Append> {
        let effects = self.state.advance(self.now);
        effects.sends.into_iter().map(|(_, append)| append).collect()
    }

    fn done(&mut self) -> Vec<(u32, Result<Appended, AppendError>)> {
        self.state.advance(self.now).done
    }

    fn acknowledge(&mut self, sequence: u64) {
        self.reply(sequence, Ok(place(sequence)));
    }

    fn refuse(&mut self, sequence: u64, refusal: Refusal) {
        self.reply(sequence, Err(refusal));
    }

    fn reply(&mut self, sequence: u64, reply: Result<Appended, Refusal>) {
        let generation = self.state.identity.generation;
        let attempt = Attempt { generation, sequence: Sequence::new(sequence) };
        self.state.reply(self.now, self.link, attempt, reply);
    }

    /// The log ends there, and has the last acknowledged entry or not.
    fn learn(&mut self, end: u64, has_last: bool) {
        let learnt = Learnt { end: Offset::new(end), has_last };
        self.state.learnt(self.now, self.link, Some(learnt));
    }

    /// Breaks the connection, and opens another one when asked.
    fn reconnect(&mut self) {
        self.state.disconnected(self.now, self.link);
        self.wait();
        assert!(self.state.advance(self.now).connect);
        self.link = LinkId(self.link.0 + 1);
        self.state.connected(self.link, LIMITS, Offset::new(9000));
    }

    /// Lets the time pass until the state wants to act.
    fn wait(&mut self) {
        self.now = self.now.max(self.state.wake_at().expect("it waits for something"));
    }
}

fn place(sequence: u64) -> Appended {
    let offset = Offset::new(sequence * 100);
    Appended { offset, end: offset + Length::new(36), term: TermTag::new(1) }
}

fn numbers(sends: &[Append]) -> Vec<(Option<u64>, u64)> {
    sends.iter().map(|append| (append.previous.map(Sequence::get), append.sequence.get())).collect()
}

fn outcome_unknown() -> Refusal {
    Refusal::new(Code::UnknownWriter, "")
}

#[test]
fn s28_each_append_names_the_one_before_it() {
    let mut bench = Bench::new();
    (0..3).for_each(|id| bench.append(id));
    assert_eq!(numbers(&bench.sends()), [(None, 1), (Some(1), 2), (Some(2), 3)]);
    bench.acknowledge(1);
    bench.append(3);
    assert_eq!(numbers(&bench.sends()), [(Some(3), 4)]);
}

#[test]
fn s29_every_append_carries_the_first_known_end_until_an_acknowledgement() {
    let mut bench = Bench::new();
    bench.append(0);
    bench.append(1);
    assert!(bench.sends().iter().all(|append| append.known_end == Some(KNOWN)));
    bench.reconnect();
    bench.append(2);
    let again = bench.sends();
    assert_eq!(numbers(&again), [(None, 1), (Some(1), 2), (Some(2), 3)]);
    assert!(again.iter().all(|append| append.known_end == Some(KNOWN)), "never a newer one");
    bench.acknowledge(1);
    bench.append(3);
    assert_eq!(bench.sends()[0].known_end, None);
}

#[test]
fn s29_without_an_end_nothing_is_sent_until_one_is_learnt() {
    let mut bench = Bench::new();
    bench.state.identity.known_end = None;
    bench.append(0);
    let effects = bench.state.advance(bench.now);
    assert!(effects.learn && effects.sends.is_empty());
    bench.learn(77, true);
    assert_eq!(bench.sends()[0].known_end, Some(Offset::new(77)));
}

#[test]
fn s27_a_late_acknowledgement_on_a_lost_link_is_true_and_a_late_refusal_is_nothing() {
    let mut bench = Bench::new();
    bench.append(0);
    bench.append(1);
    assert_eq!(bench.sends().len(), 2);
    bench.reconnect();
    assert_eq!(bench.sends().len(), 2);
    let attempt = |number| Attempt { generation: 0, sequence: Sequence::new(number) };
    bench.state.reply(bench.now, LinkId(1), attempt(1), Ok(place(1)));
    bench.state.reply(bench.now, LinkId(1), attempt(2), Err(Refusal::new(Code::TooLarge, "")));
    assert_eq!(bench.done(), [(0, Ok(place(1)))]);
    bench.acknowledge(2);
    assert_eq!(bench.done(), [(1, Ok(place(2)))]);
}

#[test]
fn s28_what_follows_a_conflict_skips_it() {
    let mut bench = Bench::new();
    bench.append(0);
    bench.append_expecting(1, Some(Offset::new(1)));
    bench.append(2);
    assert_eq!(bench.sends().len(), 3);
    bench.acknowledge(1);
    bench.refuse(2, Refusal::conflict(Offset::new(1), Offset::new(700)));
    assert!(bench.sends().is_empty(), "the third's answer is awaited");
    bench.refuse(3, Refusal::out_of_order(Some(Sequence::new(1))));
    assert_eq!(numbers(&bench.sends()), [(Some(1), 3)], "at once, and past the refused one");
}

#[test]
fn conflicts_in_a_row_do_not_hold_up_the_next_append() {
    let mut bench = Bench::new();
    for id in 0..50 {
        bench.append_expecting(id, Some(Offset::new(1)));
        assert_eq!(bench.sends().len(), 1, "append {id} goes out at once");
        bench.refuse(u64::from(id) + 1, Refusal::conflict(Offset::new(1), Offset::new(700)));
        assert_eq!(bench.done().len(), 1);
    }
}

#[test]
fn a_conflict_is_definite_unless_a_loose_try_may_yet_meet_the_expected_end() {
    let expected = Offset::new(1000);
    for (is_loose, end, definite) in [(false, 900, true), (true, 1036, true), (true, 900, false)] {
        let mut bench = Bench::new();
        bench.append_expecting(0, Some(expected));
        assert_eq!(bench.sends().len(), 1);
        if is_loose {
            bench.reconnect();
            assert_eq!(bench.sends().len(), 1);
        }
        bench.refuse(1, Refusal::conflict(expected, Offset::new(end)));
        let (_, outcome) = bench.done().remove(0);
        let error = outcome.unwrap_err();
        assert_eq!(matches!(error, AppendError::Conflict { .. }), definite, "{error:?}");
        assert_eq!(error.may_have_happened(), !definite, "{error:?}");
    }
}

#[test]
fn an_append_that_was_given_up_and_written_all_the_same_is_found_out() {
    let timeout = Duration::from_secs(1);
    let mut bench = Bench::with(limits(10, Some(timeout)));
    bench.append(0);
    assert_eq!(bench.sends().len(), 1);
    bench.now += timeout / 2;
    bench.append(1);
    assert_eq!(numbers(&bench.sends()), [(Some(1), 2)]);
    bench.reconnect();
    assert_eq!(bench.sends().len(), 2);
    bench.now = timeout;
    let (id, outcome) = bench.done().remove(0);
    assert!(id == 0 && outcome.unwrap_err().may_have_happened());
    bench.reconnect();
    assert_eq!(numbers(&bench.sends()), [(None, 2)], "as if the first were not in the log");
    bench.refuse(2, Refusal::out_of_order(Some(Sequence::new(1))));
    assert_eq!(numbers(&bench.sends()), [(Some(1), 2)], "it is");
}

#[test]
fn s28_a_forgotten_writer_with_nothing_unknown_is_replaced() {
    let mut bench = Bench::new();
    let old = bench.state.identity.writer;
    bench.append(0);
    bench.append(1);
    assert_eq!(bench.sends().len(), 2);
    bench.refuse(1, outcome_unknown());
    bench.refuse(2, outcome_unknown());
    bench.wait_or_not();
    let effects = bench.state.advance(bench.now);
    assert!(effects.learn && effects.sends.is_empty(), "the end known before was too old");
    bench.state.heard_end(Offset::new(3));
    bench.learn(8000, true);
    let sends = bench.sends();
    assert_eq!(numbers(&sends), [(None, 1), (Some(1), 2)]);
    assert!(
        sends
            .iter()
            .all(|append| append.writer != old && append.known_end == Some(Offset::new(8000)))
    );
}

#[test]
fn appends_fail_once_if_the_log_was_put_back_from_a_copy() {
    for after_failure in [AfterFailure::Stop, AfterFailure::GoOn] {
        for refusal in [outcome_unknown(), Refusal::out_of_order(None)] {
            let mut bench = Bench::new();
            bench.state.after_failure = after_failure;
            bench.append(0);
            bench.sends();
            bench.acknowledge(1);
            assert_eq!(bench.done().len(), 1);
            bench.append(1);
            bench.append(2);
            loop {
                let effects = bench.state.advance(bench.now);
                if effects.learn {
                    break;
                }
                for (_, append) in effects.sends {
                    bench.refuse(append.sequence.get(), refusal.clone());
                }
                bench.wait_or_not();
            }
            bench.learn(8, false);
            let sends = bench.state.advance(bench.now);
            let lost = AppendError::OtherHistory { offset: place(1).offset };
            assert_eq!(sends.done[0], (1, Err(lost)));
            let is_stopped = after_failure == AfterFailure::Stop;
            assert_eq!(
                (sends.done.len(), sends.sends.len()),
                if is_stopped { (2, 0) } else { (1, 1) }
            );
        }
    }
}

/// Regression: a pipeline asked a node for the end for ever that did not lead any more.
#[test]
fn a_pipeline_that_is_not_told_the_end_looks_for_another_leader() {
    let mut bench = Bench::new();
    bench.state.identity.known_end = None;
    bench.append(0);
    let has_left = (0..100).any(|_| {
        let effects = bench.state.advance(bench.now);
        if effects.learn {
            bench.state.learnt(bench.now, bench.link, None);
        } else {
            bench.wait_or_not();
        }
        effects.leave.is_some()
    });
    assert!(has_left && bench.now < Duration::from_secs(1), "{:?}", bench.now);
}

#[test]
fn s28_a_forgotten_writer_leaves_unknown_what_may_have_been_written() {
    let mut bench = Bench::new();
    bench.append(0);
    assert_eq!(bench.sends().len(), 1);
    bench.reconnect();
    bench.append(1);
    assert_eq!(bench.sends().len(), 2);
    bench.refuse(1, outcome_unknown());
    bench.refuse(2, outcome_unknown());
    bench.wait_or_not();
    let effects = bench.state.advance(bench.now);
    assert!(
        matches!(&effects.done[..], [(0, Err(AppendError::UnknownOutcome { .. }))]),
        "{:?}",
        effects.done
    );
    bench.wait();
    assert!(
        bench.state.advance(bench.now).learn,
        "the second was never written: it goes on under a new name"
    );
}

#[test]
fn s28_a_writer_whose_id_another_client_uses_is_replaced_in_order() {
    let mut bench = Bench::new();
    let old = bench.state.identity.writer;
    (0..3).for_each(|id| bench.append(id));
    let sends = bench.sends();
    let named: Vec<Option<u32>> = sends.iter().map(|append| append.previous_crc).collect();
    assert_eq!(named, [None, sends[0].crc, sends[1].crc]);
    bench.acknowledge(1);
    for sequence in [2, 3] {
        bench.refuse(sequence, Refusal::sequence_taken(Sequence::new(2)));
    }
    bench.wait_or_not();
    assert_eq!(bench.done(), [(0, Ok(place(1)))]);
    bench.learn(8000, true);
    let sends = bench.sends();
    assert_eq!(numbers(&sends), [(None, 1), (Some(1), 2)]);
    assert!(sends.iter().all(|append| append.writer != old));
}

/// Regression: after a restore from a backup, clients that kept running repeated one append for
/// ever.
#[test]
fn s28_a_writer_whose_entries_the_log_has_lost_is_replaced() {
    for last in [Some(Sequence::new(1)), None] {
        for is_loose in [false, true] {
            let mut bench = Bench::new();
            let old = bench.state.identity.writer;
            (0..2).for_each(|id| bench.append(id));
            bench.sends();
            (1..3).for_each(|sequence| bench.acknowledge(sequence));
            bench.append(2);
            bench.append(3);
            assert_eq!(numbers(&bench.sends()), [(Some(2), 3), (Some(3), 4)]);
            bench.refuse(3, Refusal::out_of_order(last));
            bench.refuse(4, Refusal::out_of_order(last));
            if is_loose {
                assert_eq!(
                    bench.sends().len(),
                    2,
                    "the answer may be older than the last acknowledgement"
                );
                bench.reconnect();
            }
            assert_eq!(numbers(&bench.sends()), [(Some(2), 3), (Some(3), 4)]);
            bench.refuse(3, Refusal::out_of_order(last));
            bench.refuse(4, Refusal::out_of_order(last));
            let done = bench.done();
            assert_eq!(done.len(), if is_loose { 2 } else { 0 }, "{done:?}");
            assert!(
                done.iter().all(|(_, outcome)| outcome.as_ref().unwrap_err().may_have_happened())
            );
            bench.append(4);
            let mut refused = 0;
            let sends = loop {
                bench.wait_or_not();
                let effects = bench.state.advance(bench.now);
                if effects.learn {
                    bench.learn(8000, true);
                }
                let sends: Vec<Append> =
                    effects.sends.into_iter().map(|(_, append)| append).collect();
                if sends.first().is_some_and(|append| append.writer != old) {
                    break sends;
                }
                for append in sends {
                    bench.refuse(append.sequence.get(), Refusal::out_of_order(last));
                    refused += 1;
                }
            };
            assert_eq!(sends.len(), if is_loose { 1 } else { 3 }, "{sends:?}");
            assert!(refused <= 1, "{refused}");
        }
    }
}

#[test]
fn a_retryable_refusal_waits_longer_each_time() {
    let mut bench = Bench::new();
    bench.append(0);
    let mut waits = Vec::new();
    for _ in 0..9 {
        assert_eq!(numbers(&bench.sends()), [(None, 1)]);
        bench.refuse(1, Refusal::new(Code::Busy, ""));
        assert!(bench.sends().is_empty());
        let began = bench.now;
        bench.wait();
        waits.push(bench.now - began);
    }
    assert!(
        waits[0] <= Duration::from_millis(10) && waits[8] >= Duration::from_millis(500),
        "{waits:?}"
    );
}

#[test]
fn a_node_that_does_not_lead_is_left() {
    let mut bench = Bench::new();
    bench.append(0);
    assert_eq!(bench.sends().len(), 1);
    bench.refuse(1, Refusal::not_leader(Some("h:1".into())));
    let effects = bench.state.advance(bench.now);
    assert_eq!(effects.leave, Some(Some("h:1".to_owned())));
    bench.wait();
    assert!(bench.state.advance(bench.now).connect);
}

#[test]
fn a_link_that_answers_only_some_is_left_after_a_while() {
    let mut bench = Bench::new();
    bench.append(0);
    bench.append(1);
    assert_eq!(bench.sends().len(), 2);
    bench.refuse(1, Refusal::new(Code::Busy, ""));
    assert!(bench.state.advance(bench.now).leave.is_none());
    bench.wait();
    assert_eq!(bench.state.advance(bench.now).leave, Some(None));
    bench.now += Duration::from_secs(1);
    assert!(bench.state.advance(bench.now).connect);
}

#[test]
fn the_window_and_the_nodes_limits_bound_what_is_out() {
    let mut bench = Bench::with(limits(3, None));
    (0..5).for_each(|id| bench.append(id));
    assert_eq!(bench.sends().len(), 3);
    bench.acknowledge(2);
    assert!(bench.sends().is_empty(), "the oldest is not answered");
    bench.acknowledge(1);
    assert_eq!(numbers(&bench.sends()), [(Some(3), 4), (Some(4), 5)]);

    let mut state = State::new(limits(9, None), AfterFailure::GoOn, 1);
    state.connected(LinkId(1), LinkLimits::of(9, 10), KNOWN);
    for token in 0..3 {
        let payload = Bytes::from_static(b"12345678");
        state.append(Wish { token, payload, crc: 0, expect_end: None, called: Duration::ZERO });
    }
    assert_eq!(
        state.advance(Duration::ZERO).sends.len(),
        1,
        "one always, more within the node's limit"
    );
}

impl Bench {
    fn wait_or_not(&mut self) {
        if let Some(at) = self.state.wake_at() {
            self.now = self.now.max(at);
        }
    }
}
