//! Names: cursors and named writers are linearizable (S46).
//!
//! Each cursor is a register of its own. The check goes through its requests in time, and keeps
//! every state that some order of them can have reached. An answer leaves only the states that
//! explain it. The states stay few if positions are seldom used twice, and few of the saves that
//! are in flight together are ever read.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use loglog_proto::{Offset, WriterId};

use super::violation::Violation;
use crate::history::{Author, CursorAction, CursorOutcome, CursorRequest, History, Tick};

/// Where a cursor stands, and which of the requests in flight have taken effect.
type State = (Option<Offset>, BTreeSet<usize>);

/// Of two events at one tick the invocation comes first, so that they count as concurrent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    Invoked,
    Answered,
}

pub(super) fn check(history: &History, found: &mut Vec<Violation>) {
    let mut cursors: BTreeMap<&str, Vec<&CursorRequest>> = BTreeMap::new();
    for request in &history.cursors {
        cursors.entry(&request.name).or_default().push(request);
    }
    found.extend(cursors.into_values().filter_map(check_cursor));
    check_writers(history, found);
}

/// How many answers there are to judge.
pub(super) fn answers(history: &History) -> u64 {
    (history.cursors.iter().filter_map(answer).count() + history.writers.len()) as u64
}

const fn answer(request: &CursorRequest) -> Option<(Tick, Option<Offset>)> {
    match request.outcome {
        CursorOutcome::Done { at, position } => Some((at, position)),
        CursorOutcome::Refused | CursorOutcome::Unknown => None,
    }
}

/// The first answer that no order explains.
fn check_cursor(mut requests: Vec<&CursorRequest>) -> Option<Violation> {
    let reads = requests.iter().filter(|it| !overwrites(it.action));
    let read: BTreeSet<Offset> = reads.filter_map(|it| answer(it)?.1).collect();
    // A position that nobody has read explains no answer.
    requests.retain(|it| match (it.outcome, it.action) {
        (CursorOutcome::Done { .. }, _) | (CursorOutcome::Unknown, CursorAction::Release) => true,
        (CursorOutcome::Unknown, CursorAction::Save(to) | CursorAction::Open(to)) => {
            read.contains(&to)
        }
        (CursorOutcome::Refused, _) | (_, CursorAction::Look) => false,
    });
    // In the order of their answers, and those without one last.
    requests.sort_by_key(|it| answer(it).map_or(u64::MAX, |(at, _)| at.get()));
    let mut events = Vec::new();
    for (number, request) in requests.iter().enumerate() {
        events.push((request.invoked, Event::Invoked, number));
        events.extend(answer(request).map(|(at, _)| (at, Event::Answered, number)));
    }
    events.sort_unstable();
    let (mut states, mut in_flight) = (BTreeSet::from([State::default()]), BTreeSet::new());
    for (at, event, number) in events {
        if event == Event::Invoked {
            in_flight.insert(number);
            continue;
        }
        let next = take_effect(&states, number, &in_flight, &requests, &read);
        if next.is_empty() {
            let CursorRequest { name, action, invoked, .. } = requests[number].clone();
            let told = answer(requests[number])?.1;
            let possible: BTreeSet<_> = states.into_iter().map(|(position, _)| position).collect();
            let possible = possible.into_iter().collect();
            let completed = at;
            return Some(Violation::StaleCursor {
                name,
                action,
                invoked,
                completed,
                told,
                possible,
            });
        }
        states = next;
        in_flight.remove(&number);
    }
    None
}

/// The states after the request `answered` has taken effect, and any others in flight before it.
fn take_effect(
    states: &BTreeSet<State>,
    answered: usize,
    in_flight: &BTreeSet<usize>,
    requests: &[&CursorRequest],
    read: &BTreeSet<Offset>,
) -> BTreeSet<State> {
    // A leader that wakes answers dozens of saves at once. One that nobody has read takes effect
    // unseen, just before another write, or else at its answer. So their orders are not tried.
    let is_unread = |number: &usize| match requests[*number].action {
        CursorAction::Save(to) => !read.contains(&to),
        _ => false,
    };
    let (mut reached, mut seen) = (BTreeSet::new(), BTreeSet::new());
    let mut open: Vec<State> = states.iter().cloned().collect();
    while let Some((position, mut done)) = open.pop() {
        // A request that changes nothing loses no order by taking effect as soon as it can.
        let only_reads = |number: &usize| {
            let request = requests[*number];
            !overwrites(request.action)
                && answer(request).is_some_and(|(_, told)| told == position)
                && after(request.action, position) == position
                && Some(request.action) != position.map(CursorAction::Open)
        };
        done.extend(in_flight.iter().copied().filter(only_reads));
        if !seen.insert((position, done.clone())) {
            continue;
        }
        if done.remove(&answered) {
            reached.insert((position, done));
            continue;
        }
        // Equal requests can take each other's place, so only the one that is due first is tried.
        let mut tried = Vec::new();
        for number in in_flight.difference(&done).copied() {
            let request = requests[number];
            let next = after(request.action, position);
            let fits = answer(request).map_or(next != position, |(_, told)| told == next);
            let can_wait = number != answered && is_unread(&number);
            if !fits || can_wait || tried.contains(&request.action) {
                continue;
            }
            tried.push(request.action);
            let mut now_done = done.clone();
            now_done.insert(number);
            if overwrites(request.action) {
                now_done.extend(in_flight.iter().copied().filter(is_unread));
            }
            open.push((next, now_done));
        }
    }
    reached
}

/// Whether the outcome is the same wherever the cursor stood.
const fn overwrites(action: CursorAction) -> bool {
    matches!(action, CursorAction::Save(_) | CursorAction::Release)
}

fn after(action: CursorAction, position: Option<Offset>) -> Option<Offset> {
    match action {
        CursorAction::Save(to) => Some(to),
        CursorAction::Open(start) => position.or(Some(start)),
        CursorAction::Release => None,
        CursorAction::Look => position,
    }
}

/// A name keeps its writer, whose last sequence was sent, and covers all that was known before.
fn check_writers(history: &History, found: &mut Vec<Violation>) {
    let (mut ids, mut sent) = (HashMap::new(), HashMap::new());
    let mut known: Vec<(Tick, WriterId, u64)> = Vec::new();
    for operation in &history.operations {
        if let Author::Wire { writer, sequence } = operation.author {
            sent.insert((writer, sequence.get()), operation.invoked);
            known.extend(operation.acknowledged().map(|(at, _)| (at, writer, sequence.get())));
        }
    }
    known.extend(history.writers.iter().filter_map(|it| Some((it.completed, it.id, it.last?))));
    known.sort_unstable_by_key(|(at, ..)| *at);
    let mut answers: Vec<_> = history.writers.iter().collect();
    answers.sort_by_key(|it| it.invoked);
    let (mut known, mut newest) = (known.into_iter().peekable(), HashMap::new());
    for seen in answers {
        let (name, invoked, completed) = (|| seen.name.clone(), seen.invoked, seen.completed);
        while let Some((_, writer, sequence)) = known.next_if(|(at, ..)| *at < invoked) {
            let newest = newest.entry(writer).or_insert(sequence);
            *newest = sequence.max(*newest);
        }
        let first: WriterId = *ids.entry(&seen.name).or_insert(seen.id);
        if first != seen.id {
            let (one, other) = (first.get(), seen.id.get());
            found.push(Violation::WriterChanged { name: name(), one, other });
        }
        if let Some(known) = newest.get(&seen.id).copied().filter(|it| Some(*it) > seen.last) {
            found.push(Violation::StaleWriter { name: name(), invoked, last: seen.last, known });
        }
        if let Some(last) = seen.last
            && sent.get(&(seen.id, last)).is_none_or(|sent| *sent > completed)
        {
            found.push(Violation::WriterAhead { name: name(), completed, last });
        }
    }
}

#[cfg(test)]
mod tests {
    use loglog_proto::response::Appended;
    use loglog_proto::{Sequence, TermTag};

    use super::*;
    use crate::history::CursorAction::{Look, Release};
    use crate::history::{Answer, WriterSeen};

    fn save(to: u64) -> CursorAction {
        CursorAction::Save(Offset::new(to))
    }

    fn open(start: u64) -> CursorAction {
        CursorAction::Open(Offset::new(start))
    }

    fn unknown(action: CursorAction, invoked: u64) -> CursorRequest {
        let (name, invoked) = ("reader".to_owned(), Tick::new(invoked));
        CursorRequest { name, action, invoked, outcome: CursorOutcome::Unknown }
    }

    fn done(action: CursorAction, (invoked, at): (u64, u64), told: Option<u64>) -> CursorRequest {
        let outcome = CursorOutcome::Done { at: Tick::new(at), position: told.map(Offset::new) };
        CursorRequest { outcome, ..unknown(action, invoked) }
    }

    /// Judges requests that follow a save of 1, which was answered at tick 2.
    fn passes(requests: &[CursorRequest]) -> bool {
        let first = done(save(1), (1, 2), Some(1));
        check_cursor(requests.iter().chain([&first]).collect()).is_none()
    }

    #[test]
    fn an_answer_may_be_old_only_while_the_save_is_in_flight() {
        let saved = || done(save(2), (3, 10), Some(2));
        assert!(passes(&[saved(), done(Look, (10, 11), Some(1))]));
        assert!(!passes(&[saved(), done(Look, (11, 12), Some(1))]));
        assert!(!passes(&[saved(), done(open(9), (11, 12), Some(1))]));
        assert!(!passes(&[saved(), done(Look, (4, 5), Some(2)), done(Look, (6, 7), Some(1))]));
        assert!(!passes(&[done(Look, (3, 4), None)]));
    }

    #[test]
    fn any_of_many_saves_in_flight_may_be_the_last_but_no_earlier_one() {
        let judge = |told| {
            let saves = (2..60).map(|to| done(save(to), (3, 10 + to), Some(to)));
            let releases = (0..20).map(|at| done(Release, (3, 20 + at), None));
            let look = done(Look, (100, 101), told);
            passes(&saves.chain(releases).chain([look]).collect::<Vec<_>>())
        };
        assert_eq!([Some(2), Some(59), None, Some(1)].map(judge), [true, true, true, false]);
    }

    #[test]
    fn only_one_of_two_opens_creates_a_cursor() {
        let both = |one, other| {
            let released = done(Release, (3, 4), None);
            passes(&[
                released,
                done(open(7), (5, 9), Some(one)),
                done(open(8), (5, 9), Some(other)),
            ])
        };
        assert_eq!([both(7, 7), both(8, 8), both(7, 8), both(1, 1)], [true, true, false, false]);
        assert!(!passes(&[done(open(7), (3, 4), Some(7))]), "it has moved a cursor");
        let (released, created) = (done(Release, (4, 5), None), done(open(1), (3, 9), Some(1)));
        assert!(passes(&[released, created, done(Look, (10, 11), Some(1))]));
    }

    #[test]
    fn a_request_without_an_answer_takes_effect_late_or_never_but_only_once() {
        let (lost, saved) = (|| unknown(save(2), 3), || done(save(3), (6, 7), Some(3)));
        let look = |at, told| done(Look, (at, at + 1), Some(told));
        assert!(passes(&[lost(), look(4, 1), saved(), look(8, 2)]));
        assert!(!passes(&[lost(), look(4, 2), saved(), look(8, 2)]));
        let refused = CursorRequest { outcome: CursorOutcome::Refused, ..lost() };
        assert!(!passes(&[refused, look(4, 2)]));
        let gone = |at| done(Look, (at, at + 1), None);
        assert!(!passes(&[unknown(Release, 3), gone(4), saved(), gone(8)]));
        assert!(passes(&[unknown(Release, 3), unknown(Release, 3), gone(4), saved(), gone(8)]));
    }

    #[test]
    fn a_named_writer_keeps_its_id_and_tells_its_newest_sequence() {
        let judge = |id, last| {
            let (mut history, mut found) = (History::new(), Vec::new());
            let author = Author::Wire { writer: WriterId::new(7), sequence: Sequence::new(5) };
            let op = history.invoke(author, None, Tick::new(3));
            let attempt = history.sent(op, None, Tick::new(3));
            let place = Appended { offset: Offset::ZERO, end: Offset::ZERO, term: TermTag::new(1) };
            history.answered(op, attempt, Answer::Acknowledged(place), Tick::new(4));
            for (at, id, last) in [(1, 7, None), (5, id, last)] {
                let (name, id, at) = ("rows".to_owned(), WriterId::new(id), Tick::new(at));
                history.writers.push(WriterSeen { name, id, last, invoked: at, completed: at });
            }
            check(&history, &mut found);
            found
        };
        assert_eq!(judge(7, Some(5)), []);
        assert!(matches!(judge(7, None)[..], [Violation::StaleWriter { known: 5, .. }]));
        assert!(matches!(judge(7, Some(6))[..], [Violation::WriterAhead { last: 6, .. }]));
        assert!(matches!(judge(8, None)[..], [Violation::WriterChanged { .. }]));
    }
}
