//! When an append is given up.

use super::*;

#[test]
fn a_log_that_is_slow_is_not_a_silent_one() {
    let timeout = Duration::from_secs(30);
    let mut bench = Bench::with(limits(1024, Some(timeout)));
    (0..100).for_each(|id| bench.append(id));
    // One every 20 s: the last one waits for more than half an hour.
    bench.sends();
    for sequence in 1..100 {
        bench.now += Duration::from_secs(20);
        bench.acknowledge(sequence);
        assert!(bench.done().iter().all(|(_, outcome)| outcome.is_ok()), "{:?}", bench.now);
    }
    bench.now += timeout;
    assert!(matches!(bench.done()[..], [(_, Err(AppendError::TimedOut { .. }))]), "nothing moved");
}

#[test]
fn an_append_behind_others_is_given_up_for_silence_and_not_for_their_bytes() {
    let timeout = Duration::from_secs(30);
    let mut bench = Bench::with(limits(10, Some(timeout)));
    bench.append(0);
    for _ in 0..10 {
        bench.now += timeout;
        bench.state.was_busy(bench.now, timeout);
        assert!(bench.done().is_empty(), "{:?}", bench.now);
    }
    // A node that takes the same again and again is none that answers.
    bench.now += timeout;
    bench.state.was_busy(bench.now, Duration::from_millis(10));
    assert!(bench.done().is_empty());
    bench.now += Duration::from_millis(10);
    assert!(matches!(bench.done()[..], [(_, Err(AppendError::TimedOut { .. }))]));
}

#[test]
fn who_was_stopped_looks_for_the_answer_before_giving_up_and_only_once() {
    let timeout = Duration::from_secs(30);
    let mut bench = Bench::with(limits(10, Some(timeout)));
    bench.append(0);
    bench.now = timeout;
    for is_given_up in [false, true] {
        bench.state.resumed(bench.now);
        assert_eq!(!bench.done().is_empty(), is_given_up);
        bench.now += GRACE;
    }
}

#[test]
fn a_large_append_is_given_the_time_that_a_slow_line_needs() {
    let timeout = Duration::from_secs(30);
    let mut state = State::new(limits(10, Some(timeout)), AfterFailure::GoOn, 1);
    let payload = Bytes::from(vec![0; 16 << 20]);
    state.append(Wish { token: 0, payload, crc: 0, expect_end: None, called: Duration::ZERO });
    assert!(state.advance(Duration::from_secs(285)).done.is_empty());
    assert_eq!(state.advance(Duration::from_secs(286)).done.len(), 1);
}

#[test]
fn a_deadline_before_anything_was_sent_is_definite() {
    let timeout = Duration::from_secs(1);
    let mut state = State::new(limits(10, Some(timeout)), AfterFailure::GoOn, 1);
    let payload = Bytes::new();
    state.append(Wish { token: 0, payload, crc: 0, expect_end: None, called: Duration::ZERO });
    assert!(state.advance(Duration::ZERO).connect);
    state.connect_failed(Duration::ZERO, "nobody listens");
    let (_, outcome) = state.advance(timeout).done.remove(0);
    let error = outcome.unwrap_err();
    assert!(!error.may_have_happened() && error.to_string().contains("nobody listens"), "{error}");
}

/// Regression: it sent its backlog under the forgotten writer for ever.
#[test]
fn s28_a_forgotten_writer_is_replaced_even_if_its_backlog_is_never_answered() {
    let mut bench = Bench::new();
    (0..3).for_each(|id| bench.append(id));
    let old = bench.sends()[0].writer;
    bench.refuse(1, outcome_unknown());
    bench.now += DRAIN_MAX;
    assert_eq!(bench.state.advance(bench.now).leave, Some(None));
    bench.reconnect();
    assert!(bench.state.advance(bench.now).learn);
    bench.learn(8000, true);
    let sends = bench.sends();
    assert_eq!(numbers(&sends), [(None, 1), (Some(1), 2), (Some(2), 3)]);
    assert!(sends.iter().all(|append| append.writer != old));
}

/// Regression: an append behind a forged CRC was written, and then sent under a new writer.
#[test]
fn s28_a_shared_writer_waits_for_all_answers_and_is_kept_without_them() {
    let mut bench = Bench::new();
    (0..3).for_each(|id| bench.append(id));
    let old = bench.sends()[0].writer;
    bench.refuse(1, Refusal::sequence_taken(Sequence::new(1)));
    bench.now += DRAIN_MAX;
    bench.refuse(2, Refusal::out_of_order(Some(Sequence::new(1))));
    assert_eq!(bench.state.advance(bench.now).leave, None);
    bench.now += DRAIN_MAX;
    bench.state.was_busy(bench.now, DRAIN_MAX);
    assert_eq!(bench.state.advance(bench.now).leave, None);
    bench.reconnect();
    assert_eq!(bench.sends().iter().map(|append| append.writer).collect::<Vec<_>>(), [old; 3]);
}
