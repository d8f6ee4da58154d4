//! What a node knows when it starts.

use std::time::Duration;

use loglog_proto::marks::Told;
use loglog_proto::peer::{RaftEntry, RaftKind, RaftMessage};

use super::*;
use crate::consensus::tests::elections::{batch, follower, message};
use crate::log::batch::Content;
use crate::log::control::Control;

#[test]
fn s14_a_sole_voter_leads_once_its_vote_is_to_be_saved() {
    let mut shell = Shell::new();
    shell.turn();
    assert_eq!(shell.consensus.status().role, Role::Leader);
    assert_eq!((shell.meta.term.round(), shell.meta.vote.map(RaftId::node)), (1, NodeId::new(1)));
    let noop = &shell.unsynced[0].batches[0];
    assert_eq!(
        (noop.log_id.index, noop.offset, noop.entries[0].kind),
        (Index::new(2), Offset::ZERO, Kind::Noop)
    );
    assert_eq!(&noop.entries[0].payload[..], &1234u64.to_le_bytes());
}

/// raft-rs panics if a node becomes the leader with a batch that is not synced.
#[test]
fn a_follower_that_is_left_as_the_sole_voter_leads_once_its_log_is_synced() {
    let mut shell = follower();
    let Membership { level, voters, .. } = shell.meta.membership.clone();
    let members =
        |count| Control::Members { level, voters: voters[..count].into(), learners: vec![] };
    for (index, control) in (2..).zip([members(2), members(1), Control::Time(Duration::ZERO)]) {
        shell.settle();
        let before = batch(if index == 2 { 1 } else { 5 }, index - 1);
        let content = Content::Control(control.encode()).encode();
        let entries = vec![RaftEntry { log_id: batch(5, index), content, inline: Bytes::new() }];
        let append = RaftMessage { entries, ..message(RaftKind::Append, 2, 5, before, before) };
        shell.consensus.step(1, append).unwrap();
        shell.turn();
    }
    assert_eq!((shell.meta.membership.voters.len(), shell.unsynced.len()), (1, 1));
    shell.consensus.step(1, message(RaftKind::TimeoutNow, 2, 5, batch(5, 4), batch(5, 3))).unwrap();
    shell.consensus.tick();
    shell.settle();
    assert_eq!(shell.consensus.status().role, Role::Follower);
    shell.consensus.tick();
    shell.settle();
    assert_eq!(shell.consensus.status().role, Role::Leader);
}

#[test]
fn s27_after_a_restart_a_repeat_is_still_recognised() {
    let mut shell = Shell::new();
    shell.settle();
    shell.append(1, 7, None, 1);
    shell.settle();
    let first = shell.appended(1).unwrap();
    for mark in [shell.mark, Mark { index: Index::new(1), offset: Offset::ZERO }] {
        let mut again = Shell::recover(shell.meta.clone(), mark, shell.written.clone());
        again.append(2, 7, None, 1);
        again.append(3, 7, Some(1), 2);
        again.settle();
        assert_eq!(again.appended(2), Some(first));
        assert!(again.appended(3).unwrap().offset > first.end, "behind the new term's noop");
        assert_eq!(again.consensus.status().term.round(), 2);
    }
}

#[test]
fn s12_a_start_trusts_the_mark_and_commits_the_rest_anew() {
    let mut shell = Shell::new();
    shell.settle();
    shell.append(1, 7, None, 1);
    shell.settle();
    let genesis = Mark { index: Index::new(1), offset: Offset::ZERO };
    for mark in [genesis, shell.mark] {
        let mut again = Shell::recover(shell.meta.clone(), mark, shell.written.clone());
        let committed = again.consensus.status().committed;
        assert_eq!(
            (committed.index, committed.offset),
            (mark.index, mark.offset),
            "no more than the mark is certain"
        );
        again.turn();
        assert_eq!(
            again.consensus.status().committed,
            committed,
            "before the new term's noop is synced"
        );
        again.settle();
        assert_eq!(again.consensus.status().committed.offset, again.synced_end());
    }
}

#[test]
fn s12_s16_a_change_of_members_behind_the_mark_is_told_before_anything_is_answered() {
    let mut shell = Shell::new();
    shell.settle();
    shell.append(1, 7, None, 1);
    shell.settle();
    // Saved with its index, as such a change is, and then the node died.
    let mut meta = shell.meta.clone();
    meta.membership.index = shell.mark.index;
    let genesis = Mark { index: Index::new(1), offset: Offset::ZERO };
    let mut again = Shell::recover(meta, genesis, shell.written.clone());
    let told = again.consensus.newly_committed().map(|it| (it.index, it.offset));
    assert_eq!(told, Some((shell.mark.index, shell.mark.offset)));
    assert_eq!(again.consensus.newly_committed(), None, "once");
}

#[test]
fn s18_timeouts_come_from_the_seed() {
    let timeouts = |seed| {
        let recovery = |meta: MetaState| Recovery {
            mark: Mark { index: Index::new(1), offset: Offset::ZERO },
            tail: Vec::new(),
            terms: Vec::new(),
            writers: Writers::new(WRITER_MEMORY, WRITER_SEQUENCES_MAX, Offset::ZERO),
            times: Times::default(),
            meta,
            is_in_doubt: false,
        };
        let mut two = meta();
        let other = RaftId::new(NodeId::new(2).unwrap(), Incarnation::new(9).unwrap());
        two.membership.voters.push(Member { id: other, ..two.membership.voters[0].clone() });
        let logger = Logger::root(slog::Discard, slog::o!());
        let settings = Settings::default();
        let mut consensus =
            Consensus::<u64>::new(settings, recovery(two), StdRng::seed_from_u64(seed), &logger);
        let mut drawn = Vec::new();
        for _ in 0..200 {
            consensus.tick();
            let term = |it: &Effect<u64>| matches!(it, Effect::SaveState(_) | Effect::Write(_));
            assert!(
                !consensus.effects().iter().any(term),
                "s18: without a majority nobody's term moves"
            );
            drawn.push(consensus.local.timeout.2);
        }
        let ticks = settings.election_ticks;
        assert!(drawn.iter().all(|timeout| (ticks..2 * ticks).contains(timeout)));
        drawn
    };
    assert_eq!(timeouts(1), timeouts(1));
    assert_ne!(timeouts(1), timeouts(2));
}

/// Regression: a log that had once been ahead by a year was well, and nothing of it was old.
#[test]
fn a_leader_tells_the_time_and_whether_the_log_is_ahead() {
    let mut shell = Shell::new();
    shell.settle();
    shell.consensus.manage(1, AdminRequest::List, false);
    shell.settle();
    let Some(Answer::Managed(managed)) = shell.answer(1) else { panic!() };
    assert_eq!((managed.clock_ms, managed.log_ahead_ms), (Some(1234), None));
    let trouble = |shell: &Shell| shell.consensus.status().trouble().unwrap_or_default();
    assert_eq!(trouble(&shell), "");
    let ahead = Told { time: Duration::from_secs(5000), marks_follow: true };
    shell.consensus.times.note(Offset::ZERO, Kind::Noop, &ahead.noop());
    assert!(trouble(&shell).starts_with("the newest time in the log is hours ahead"));
    shell.consensus.manage(2, AdminRequest::List, false);
    shell.settle();
    let Some(Answer::Managed(managed)) = shell.answer(2) else { panic!() };
    assert_eq!((managed.clock_ms, managed.log_ahead_ms), (Some(1234), Some(5_000_000)));
}

/// Regression: a node joined with a clock 60 days ahead, led, and trimmed the whole log.
#[test]
fn a_joining_node_does_not_trust_its_own_clock() {
    let mark = Mark { index: Index::new(1), offset: Offset::ZERO };
    let knows_time = |meta| {
        let mut shell = Shell::recover(meta, mark, Vec::new());
        shell.turn();
        shell.consensus.members.clocks().time().is_some()
    };
    assert!(knows_time(meta()));
    assert!(!knows_time(MetaState { node: NodeId::new(2).unwrap(), ..meta() }));
    let no_voters = Membership { voters: Vec::new(), ..meta().membership };
    assert!(!knows_time(MetaState { membership: no_voters, ..meta() }));
}
