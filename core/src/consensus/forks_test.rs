//! A node with a log of its own, and what nodes of other histories tell it.

use bytes::Bytes;
use loglog_proto::peer::RaftEntry;
use loglog_proto::{ClusterId, Offset};
use loglog_storage::{LogStart, Membership, TrimmedTerms};

use super::super::elections::tests::{append, batch, follower, id, message, stranger, told};
use super::super::tests::Shell;
use super::*;
use crate::admission::Confirmation;
use crate::batch::Content;

/// Node 1 of three, which follows node 2 and has committed its batch 2 of term 5.
fn led() -> Shell {
    let mut shell = follower();
    shell.consensus.step(1, append(2, 5, batch(5, 2))).unwrap();
    shell.settle();
    shell
}

/// Node 3 has committed another batch 2, and has a majority of the members of this index.
fn objection(members: u64) -> RaftMessage {
    let objection = messages::objection(id(3), id(1), Term::new(9), batch(9, 2));
    RaftMessage { index: Index::new(members), ..objection }
}

fn campaigns(shell: &mut Shell) -> bool {
    (0..100).any(|_| {
        shell.consensus.tick();
        shell.consensus.messages().iter().any(|it| it.kind == RaftKind::RequestPreVote)
    })
}

#[test]
fn s40_a_leader_with_another_committed_batch_gets_no_acknowledgement_and_is_told() {
    let mut shell = follower();
    shell.consensus.step(1, append(2, 5, batch(5, 2))).unwrap();
    shell.settle();
    assert_eq!(shell.consensus.status().committed.index, Index::new(2));
    let answers = told(&mut shell, append(3, 6, batch(1, 1)));
    assert!(answers.iter().all(|it| it.kind != RaftKind::AppendResponse), "{answers:?}");
    let objection = answers.iter().find(|it| it.to == id(3)).expect("it is told");
    assert!(messages::is_objection(objection));
    assert_eq!((objection.commit, objection.commit_term), (Index::new(2), Term::new(5)));
    let status = shell.consensus.status();
    let fork = Fork { peer: id(3), ours: batch(5, 2), theirs: Term::new(6) };
    assert_eq!(status.fork, Some(fork));
    assert!(status.trouble().unwrap().contains("node 3 has committed another batch 2"));
    // A known fork is not answered: else two nodes would object for ever.
    let objection = message(RaftKind::HeartbeatResponse, 3, 6, batch(0, 0), batch(6, 2));
    assert!(told(&mut shell, RaftMessage { reject: true, ..objection }).is_empty());
}

/// Found by a reviewer: a node that was away until the leader had trimmed its log hears of a
/// snapshot first. It acknowledged all that it had committed, or let the snapshot replace it.
#[test]
fn s40_a_snapshot_of_another_history_is_neither_acknowledged_nor_installed() {
    let genesis = LogStart::GENESIS;
    let later = LogStart { index: Index::new(4), previous_term: Term::new(6), ..genesis };
    let behind = LogStart { index: Index::new(8), ..later };
    let mut trimmed = TrimmedTerms::default();
    trimmed.note(Term::new(6), Index::new(2), Index::new(7));
    for (last, start, differs) in [(3, genesis, 3), (2, genesis, 2), (9, later, 3), (9, behind, 3)]
    {
        let mut shell = follower();
        let noop = |index| {
            let content = Content::Noop(Bytes::from(vec![0; 8])).encode();
            RaftEntry { log_id: batch(5, index), content, inline: Bytes::new() }
        };
        let entries = vec![noop(2), noop(3)];
        shell.consensus.step(1, RaftMessage { entries, ..append(2, 5, batch(5, 3)) }).unwrap();
        shell.settle();
        assert_eq!(shell.consensus.status().committed.index, Index::new(3));
        let state = &shell.consensus.meta;
        let content = SnapshotContent {
            start,
            end: Offset::new(100),
            trimmed: trimmed.clone(),
            segment_bytes_max: state.segment_bytes_max,
            membership: state.membership.clone(),
        };
        let snapshot = message(RaftKind::Snapshot, 3, 6, batch(6, last), batch(0, 0));
        let answers = told(&mut shell, RaftMessage { context: content.encode(), ..snapshot });
        assert!(answers.iter().all(messages::is_objection), "{answers:?}");
        let fork = Fork { peer: id(3), ours: batch(5, differs), theirs: Term::new(6) };
        assert_eq!(
            (answers[0].commit, shell.consensus.status().fork),
            (fork.ours.index, Some(fork))
        );
    }
}

/// Found by an adversary: the forked node was stopped, and the others never elected a leader again.
#[test]
fn s40_a_forked_candidate_with_a_longer_log_blocks_no_later_election() {
    let mut shell = led();
    let request = message(RaftKind::RequestPreVote, 3, 10, batch(9, 40), batch(9, 40));
    let answers = told(&mut shell, request);
    assert_eq!(answers, [messages::objection(id(1), id(3), Term::new(5), batch(5, 2))]);
    assert_eq!(told(&mut shell, objection(0)).len(), 1, "a new fork is answered at once");
    assert!(campaigns(&mut shell));
}

/// Found by an adversary: two of five voters were reverted to when there were three.
#[test]
fn s40_of_two_sides_with_a_majority_the_one_with_older_members_stops() {
    for (members, goes_on) in [(0, true), (1, true), (7, false)] {
        let mut shell = led();
        told(&mut shell, objection(members));
        let heartbeat = message(RaftKind::Heartbeat, 2, 5, batch(0, 0), batch(5, 2));
        assert_eq!(told(&mut shell, heartbeat).iter().any(|it| it.to == id(2)), goes_on);
        assert_eq!(campaigns(&mut shell), goes_on, "members of index {members}");
        let request = message(RaftKind::RequestVote, 2, 6 << 32, batch(5, 2), batch(5, 2));
        assert_eq!(told(&mut shell, request).iter().any(|it| !it.reject), goes_on);
    }
}

#[test]
fn s40_a_node_claims_a_majority_only_once_its_leader_has_lasted() {
    let mut shell = led();
    told(&mut shell, objection(0));
    let mut claim = |ticks, is_led| {
        let claims = (0..ticks).map(|_| {
            if is_led {
                told(&mut shell, message(RaftKind::Heartbeat, 2, 5, batch(0, 0), batch(5, 2)));
            }
            shell.consensus.tick();
            shell.consensus.messages().into_iter().find(messages::is_objection).unwrap().index
        });
        claims.collect::<Vec<_>>().pop().unwrap().get()
    };
    assert_eq!([claim(40, true), claim(20, true), claim(20, false)], [0, 1, 0]);
}

/// What the node knows once node 3 has named the same members with index 7.
fn told_by_third(shell: &Shell) -> (Admission, Confirmation) {
    let logged = shell.consensus.meta.membership.clone();
    let members = Some(Membership { index: Index::new(7), ..logged.clone() });
    let answer = Confirmation { address: "p3".to_owned(), is_speaker: false, members };
    let mut admission = Admission::new(shell.consensus.meta.cluster, id(1));
    admission.follow(logged);
    admission.learn_from_answers(vec![answer.clone()]);
    assert_eq!(admission.index(), Index::new(7));
    (admission, answer)
}

/// Found by an adversary: healthy nodes adopted a forked node's members, and passed them on.
#[test]
fn s40_the_members_that_a_forked_node_names_are_forgotten_and_not_passed_on() {
    let mut shell = led();
    let (mut admission, answer) = told_by_third(&shell);
    assert_eq!(admission.answer().unwrap().index, Index::new(7), "before it has had a leader");
    assert!(!shell.consensus.correct(&mut admission));
    assert_eq!(admission.answer().unwrap().index, Index::new(1));
    told(&mut shell, objection(0));
    assert!(shell.consensus.correct(&mut admission));
    admission.learn_from_answers(vec![answer]);
    assert_eq!(admission.index(), Index::new(1));
}

/// A follower may never speak with the forked node.
#[test]
fn s40_members_that_a_lasting_leader_never_brings_are_forgotten() {
    for (is_led, index) in [(true, 1), (false, 7)] {
        let mut shell = led();
        let (mut admission, _) = told_by_third(&shell);
        for _ in 0..60 {
            if is_led {
                told(&mut shell, message(RaftKind::Heartbeat, 2, 5, batch(0, 0), batch(5, 2)));
            }
            shell.consensus.correct(&mut admission);
            shell.consensus.tick();
        }
        assert_eq!(admission.index(), Index::new(index));
    }
}

#[test]
fn s40_a_receipt_for_newer_members_stops_a_node_that_knows_no_fork() {
    for (members, knows_fork, stops) in [(7, false, true), (1, false, false), (7, true, false)] {
        let mut shell = led();
        if knows_fork {
            told(&mut shell, objection(0));
        }
        let mut admission = Admission::new(ClusterId::new(1).unwrap(), id(1));
        admission.follow(shell.consensus.meta.membership.clone());
        admission.note_receipt(&stranger(members), Index::new(members));
        shell.consensus.correct(&mut admission);
        told(&mut shell, message(RaftKind::Heartbeat, 2, 5, batch(0, 0), batch(5, 2)));
        assert_eq!(shell.consensus.status().is_contradicted(), stops);
        assert_eq!(campaigns(&mut shell), !stops);
    }
}
