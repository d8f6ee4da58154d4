//! A follower with a log of its own, and what leaders and candidates of other histories tell it.

use bytes::Bytes;
use loglog_proto::peer::{PeerAccepted, PeerHello, RaftEntry, RaftKind, RaftMessage, Receipt};
use loglog_proto::versions::LEVELS;
use loglog_proto::{ClusterId, Incarnation, Index, LogId, NodeId, Offset, RaftId, Term};
use loglog_storage::{Mark, Member, Membership, MetaState};

use super::{Shell, meta};
use crate::cluster::peer_auth::PeerAuth;
use crate::consensus::{Consensus, Flow, Role, Settings, messages};
use crate::effects::Effect;
use crate::log::batch::Content;
use crate::log::control::Control;
use crate::log::times::Times;

pub(crate) fn id(node: u32) -> RaftId {
    RaftId::new(NodeId::new(node).unwrap(), Incarnation::new(7).unwrap())
}

pub(crate) fn batch(term: u64, index: u64) -> LogId {
    LogId { term: Term::new(term), index: Index::new(index) }
}

/// Node 1 of three, with genesis and nothing behind it.
pub(crate) fn follower() -> Shell {
    let mut meta = meta();
    for node in 2..=3 {
        let (peer_address, client_address) = (format!("p{node}"), format!("c{node}"));
        meta.membership.voters.push(Member { id: id(node), peer_address, client_address });
    }
    Shell::recover(meta, Mark { index: Index::new(1), offset: Offset::ZERO }, Vec::new())
}

fn holds(last: LogId) -> PeerAccepted {
    PeerAccepted { life: 1, last, term: last.term, is_in_doubt: false, proposed: Index::ZERO }
}

pub(crate) fn message(
    kind: RaftKind,
    from: u32,
    term: u64,
    last: LogId,
    committed: LogId,
) -> RaftMessage {
    RaftMessage {
        kind,
        from: id(from),
        to: id(1),
        term: Term::new(term),
        log_term: last.term,
        index: last.index,
        commit: committed.index,
        commit_term: committed.term,
        reject: false,
        reject_hint: Index::ZERO,
        context: Bytes::new(),
        entries: Vec::new(),
    }
}

/// The leader's noop of its term, the batch behind genesis.
pub(crate) fn append(leader: u32, term: u64, committed: LogId) -> RaftMessage {
    let content = Content::Noop(Bytes::from(vec![0; 8])).encode();
    let entries = vec![RaftEntry { log_id: batch(term, 2), content, inline: Bytes::new() }];
    RaftMessage { entries, ..message(RaftKind::Append, leader, term, batch(1, 1), committed) }
}

/// What the node says to it.
pub(crate) fn told(shell: &mut Shell, message: RaftMessage) -> Vec<RaftMessage> {
    shell.consensus.step(1, message).unwrap();
    shell.consensus.messages()
}

/// A node with genesis and nothing behind it.
fn started(meta: MetaState, is_in_doubt: bool, seed: u64) -> Consensus<u64> {
    started_with(Settings::default(), meta, is_in_doubt, seed)
}

fn started_with(
    settings: Settings,
    meta: MetaState,
    is_in_doubt: bool,
    seed: u64,
) -> Consensus<u64> {
    let logger = slog::Logger::root(slog::Discard, slog::o!());
    let recovery = super::super::Recovery {
        meta,
        mark: Mark { index: Index::new(1), offset: Offset::ZERO },
        tail: Vec::new(),
        terms: Vec::new(),
        writers: crate::Writers::new(loglog_proto::Length::new(1), 1, Offset::ZERO),
        times: Times::default(),
        is_in_doubt,
    };
    let rng = rand::SeedableRng::seed_from_u64(seed);
    Consensus::new(settings, recovery, rng, &logger)
}

/// Lets more time pass than a node in doubt waits.
fn wait(node: &mut Consensus<u64>) {
    for _ in 0..100 {
        node.tick();
        node.effects();
    }
}

#[test]
fn s38_candidates_of_one_round_have_different_terms() {
    let term = |seed| {
        let mut alone = started(meta(), false, seed);
        alone.effects();
        alone.status().term
    };
    let (one, other) = (term(1), term(2));
    assert_eq!((one.round(), other.round()), (1, 1));
    assert_ne!(one, other);
}

/// What the node knows to which an unidentified process said hello who goes by the members of this
/// index.
fn hello(logged: &Membership, membership: u64) -> PeerAuth {
    let mut peer_auth = PeerAuth::new(ClusterId::new(1).unwrap(), id(1));
    peer_auth.follow(logged.clone());
    let _ = peer_auth.judge(&unidentified(membership), true);
    peer_auth
}

pub(crate) fn unidentified(membership: u64) -> PeerHello {
    PeerHello {
        levels: LEVELS,
        cluster: ClusterId::new(1).unwrap(),
        from: id(9),
        to: id(1),
        membership: Index::new(membership),
        life: 1,
        secret: 1,
        address: String::new(),
        admin_address: String::new(),
        receipts: Vec::new(),
        free_min: None,
        settings: Vec::new(),
    }
}

#[test]
fn s39_a_copy_from_when_a_node_was_alone_leads_only_if_nobody_has_come_since() {
    let outcome = |is_in_doubt, members| {
        let mut node = started(meta(), is_in_doubt, 1);
        node.effects();
        assert_eq!(
            node.status().role == Role::Leader,
            !is_in_doubt,
            "others have the time to say hello"
        );
        node.heed(&hello(&meta().membership, members));
        wait(&mut node);
        (node.status().role == Role::Leader, node.status().is_outdated)
    };
    assert_eq!(outcome(true, 1), (true, false));
    assert_eq!(outcome(true, 9), (false, true));
    assert_eq!(outcome(false, 9), (true, true), "one that is no copy leads on, and says so");
}

/// Regression: a learner that had joined after the backup kept all copies from leading.
#[test]
fn s40_a_receipt_stops_no_node_that_accepts_the_loss() {
    let mut peer_auth = hello(&meta().membership, 9);
    let receipts = vec![Receipt { issuer: id(1), members: batch(5, 9), tag: 0 }];
    peer_auth.note_refusal(&PeerHello { receipts, ..unidentified(9) });
    for accept_loss in [false, true] {
        let mut node = started(meta(), false, 1);
        node.local.settings.accept_loss = accept_loss;
        (0..400).for_each(|_| node.tick());
        node.heed(&peer_auth);
        assert_eq!(node.status().forgotten.is_none(), accept_loss);
    }
}

#[test]
fn s39_a_copy_that_led_alone_stops_when_it_hears_of_newer_members() {
    let mut copy = started(meta(), true, 1);
    for _ in 0..100 {
        copy.tick();
        for effect in copy.effects() {
            if let Effect::Write(group) | Effect::WriteHere(group) = effect {
                copy.synced(group.number);
            }
        }
    }
    assert_eq!((copy.status().role, copy.status().is_in_doubt), (Role::Leader, false));
    copy.heed(&hello(&meta().membership, 9));
    let saves = |it: &Effect<u64>| matches!(it, Effect::SaveDoubt(true));
    assert!(copy.effects().iter().any(saves), "also behind a restart");
    wait(&mut copy);
    assert_eq!((copy.status().role, copy.status().is_outdated), (Role::Follower, true));
}

#[test]
fn s39_a_copy_votes_by_the_members_of_now() {
    let members = |index, nodes: &[u32]| {
        let member = |node: &u32| Member {
            id: id(*node),
            peer_address: format!("p{node}"),
            client_address: format!("c{node}"),
        };
        let voters = nodes.iter().map(member).collect();
        Membership { index: Index::new(index), level: 1, voters, learners: Vec::new() }
    };
    // Copied when there were nodes 1 and 2; node 2 has said what it holds.
    let votes = |now: Membership, last| {
        let copied = members(1, &[1, 2]);
        let mut peer_auth = hello(&copied, 1);
        peer_auth.learn(&[now]);
        let mut copy = started(MetaState { membership: copied, ..meta() }, true, 1);
        copy.accepted(id(2), holds(batch(5, 3)));
        copy.heed(&peer_auth);
        wait(&mut copy);
        copy.step(1, message(RaftKind::RequestVote, 2, 6 << 32, last, batch(1, 1))).unwrap();
        let answers = copy.messages();
        answers.iter().any(|it| it.kind == RaftKind::RequestVoteResponse && !it.reject)
    };
    assert!(votes(members(1, &[1, 2]), batch(5, 3)));
    assert!(!votes(members(3, &[1, 2, 3]), batch(5, 3)), "node 3 may hold what was forgotten");
    assert!(votes(members(3, &[1, 2]), batch(5, 3)));
    assert!(!votes(members(4, &[1, 2]), batch(5, 3)), "it lacks the change itself");
}

#[test]
fn s39_a_copy_waits_again_when_a_voter_comes_but_not_when_one_restarts() {
    let mut copy = started(follower().consensus.local.meta.clone(), true, 1);
    copy.accepted(id(2), holds(batch(1, 1)));
    wait(&mut copy);
    copy.accepted(id(3), holds(batch(1, 1)));
    assert!(!copy.history.may_lead(&copy.local), "newer members may not have reached node 3 yet");
    wait(&mut copy);
    copy.accepted(id(3), PeerAccepted { life: 2, ..holds(batch(1, 1)) });
    assert!(copy.history.may_lead(&copy.local));
    copy.accepted(id(3), PeerAccepted { life: 2, proposed: Index::new(2), ..holds(batch(1, 1)) });
    assert!(
        !copy.history.may_lead(&copy.local),
        "a leader may yet commit that by a forgotten acknowledgement"
    );
}

/// Regression: `meta` was copied before a member was removed, and the log afterwards.
#[test]
fn s39_a_leader_in_doubt_does_not_undo_the_last_change_of_members_in_its_log() {
    let copied = follower().consensus.local.meta.clone();
    let mut copy = started(copied.clone(), true, 1);
    for other in [2, 3] {
        copy.accepted(id(other), holds(batch(1, 1)));
    }
    wait(&mut copy);
    let voters = copied.membership.voters[..2].to_vec();
    let removal = Control::Members { level: 1, voters: voters.clone(), learners: Vec::new() };
    let content = Content::Control(removal.encode()).encode();
    let entries = vec![RaftEntry { log_id: batch(5, 2), content, inline: Bytes::new() }];
    let sent = message(RaftKind::Append, 2, 5, batch(1, 1), batch(1, 1));
    copy.step(1, RaftMessage { entries, ..sent }).unwrap();
    copy.effects();
    assert_eq!(copy.local.meta.membership, copied.membership, "it is not committed yet");
    assert_eq!(Control::decode(&copy.history.opening_members(&copy.local).unwrap()), Ok(removal));
    for kind in [RaftKind::RequestPreVote, RaftKind::RequestVote] {
        let request = messages::incoming(message(kind, 2, 6, batch(5, 2), batch(1, 1)));
        let hint = copy.outgoing(request).unwrap().reject_hint;
        assert_eq!(hint, Index::new(2), "a voter in doubt is told of the unapplied change");
    }
}

/// Regression: three voters were put back from backups, and a learner had gone on.
#[test]
fn s39_a_copy_does_not_pass_over_a_learner_that_holds_more() {
    let votes_at = |coming, accept_loss, timeouts, learners_last: Option<LogId>| {
        let mut copied = follower().consensus.local.meta.clone();
        copied.membership.learners = vec![copied.membership.voters.pop().unwrap()];
        let settings = Settings { accept_loss, ..Settings::default() };
        let mut copy = started_with(settings, copied.clone(), true, 1);
        copy.heed(&hello(&copied.membership, 1));
        copy.accepted(id(2), holds(batch(5, 3)));
        if let Some(last) = learners_last {
            copy.accepted(id(3), holds(last));
        }
        for _ in 0..=timeouts * settings.election_ticks {
            copy.tick();
            copy.effects();
        }
        let ahead = copy.status().learner_ahead.map(NodeId::get);
        let request = message(RaftKind::RequestVote, 2, 6 << 32, batch(5, 3), batch(1, 1));
        copy.step(1, RaftMessage { reject_hint: Index::new(coming), ..request }).unwrap();
        let answers = copy.messages();
        (answers.iter().any(|it| it.kind == RaftKind::RequestVoteResponse && !it.reject), ahead)
    };
    let is_waited_for = !votes_at(3, false, 40, None).0 && votes_at(3, true, 40, None).0;
    assert!(is_waited_for, "batch 3 of the candidate may have promoted it");
    let votes = |accept_loss, timeouts, last| votes_at(0, accept_loss, timeouts, last);
    let (equal, more) = (Some(batch(5, 3)), Some(batch(5, 4)));
    assert_eq!(votes(false, 4, equal), (true, None));
    assert_eq!(
        (votes(false, 20, None), votes(false, 40, None)),
        ((false, None), (true, None)),
        "it may come yet"
    );
    assert_eq!(
        (votes(false, 40, more), votes(true, 20, more)),
        ((false, Some(3)), (false, Some(3)))
    );
    assert!(votes(true, 40, more).0, "its loss is accepted");
}

/// Regression: the paused leader went on with the copy, and the log forked.
#[test]
fn s39_a_copy_follows_no_leader_that_it_may_have_helped_to_replace() {
    let voter = follower().consensus.local.meta.clone();
    let follows = |meta: &MetaState, accept_loss, third: Option<u64>| {
        let settings = Settings { accept_loss, ..Settings::default() };
        let mut copy = started_with(settings, meta.clone(), true, 1);
        copy.accepted(id(2), holds(batch(5, 2)));
        if let Some(term) = third.map(Term::new) {
            copy.accepted(id(3), PeerAccepted { term, ..holds(batch(5, 2)) });
        }
        for _ in 0..40 * settings.election_ticks {
            copy.tick();
            copy.effects();
        }
        copy.step(1, append(2, 5, batch(1, 1))).unwrap();
        copy.effects();
        copy.status().leader == Some(id(2))
    };
    assert!(follows(&voter, false, Some(5)));
    assert!(!follows(&voter, false, Some(6)), "node 3 knows of a later election");
    assert!(!follows(&voter, false, None), "node 3 may know of one");
    assert!(follows(&voter, true, None), "its loss is accepted");
    // It may have been made a voter since, by nodes 3 and 4.
    let mut learner = voter.clone();
    let Membership { voters, learners, .. } = &mut learner.membership;
    learners.push(voters[0].clone());
    voters[0].id = id(4);
    assert!(!follows(&learner, false, None) && follows(&learner, false, Some(5)));
}

/// Regression: it stopped hearing its leader after it had applied an old change.
#[test]
fn s39_a_copy_remembers_what_members_hold_that_its_log_does_not_name_yet() {
    let mut copy = started(meta(), true, 1);
    copy.history.set_told(follower().consensus.local.meta.membership.clone());
    copy.accepted(id(3), holds(batch(5, 2)));
    copy.history.retain(&[id(1), id(2)]);
    assert!(copy.history.last_accepted(id(3)).is_some());
}

#[test]
fn a_learner_forgets_a_leader_that_is_gone() {
    let mut meta = follower().consensus.local.meta.clone();
    let own = meta.membership.voters.remove(0);
    meta.membership.learners = vec![own];
    let mut learner = started(meta, false, 1);
    learner.step(1, append(2, 5, batch(1, 1))).unwrap();
    learner.effects();
    assert_eq!(learner.status().leader, Some(id(2)));
    wait(&mut learner);
    assert_eq!(learner.status().leader, None);
}

#[test]
fn s39_a_copy_waits_for_absent_nodes_unless_their_loss_is_accepted() {
    // Node 1 is a copy, of which node 2 wants a vote; node 3 may hold something, or an unidentified
    // process knows newer members.
    let votes = |accept_loss, timeouts, third: Option<LogId>, claimed| {
        let copied = follower().consensus.local.meta.clone();
        let settings = Settings { accept_loss, ..Settings::default() };
        let mut copy = started_with(settings, copied.clone(), true, 1);
        copy.heed(&hello(&copied.membership, claimed));
        copy.accepted(id(2), holds(batch(5, 3)));
        if let Some(last) = third {
            copy.accepted(id(3), holds(last));
        }
        for _ in 0..=timeouts * settings.election_ticks {
            copy.tick();
            copy.effects();
        }
        copy.step(1, message(RaftKind::RequestVote, 2, 6 << 32, batch(5, 3), batch(1, 1))).unwrap();
        let answers = copy.messages();
        answers.iter().any(|it| it.kind == RaftKind::RequestVoteResponse && !it.reject)
    };
    let less = Some(batch(5, 2));
    assert!(votes(false, 4, less, 1), "all are here");
    for (third, claimed) in [(None, 1), (less, 9)] {
        assert!(!votes(false, 40, third, claimed));
        assert!(!votes(true, 20, third, claimed), "it may come yet");
        assert!(votes(true, 40, third, claimed));
    }
    assert!(!votes(true, 40, Some(batch(5, 4)), 1), "it has come, and holds more");
}

#[test]
fn s38_a_candidate_that_others_let_campaign_draws_its_term() {
    let mut shell = follower();
    let request = (0..100).find_map(|_| {
        shell.consensus.tick();
        shell.consensus.messages().into_iter().find(|it| it.kind == RaftKind::RequestPreVote)
    });
    let request = request.expect("nobody leads: it asks whether it may campaign");
    let granted =
        message(RaftKind::RequestPreVoteResponse, 2, request.term.get(), batch(0, 0), batch(1, 1));
    let votes = told(&mut shell, granted);
    let vote = votes.iter().find(|it| it.kind == RaftKind::RequestVote).expect("it campaigns");
    assert_eq!(vote.term.round(), 1);
    assert!(vote.term.tag().get() > 1, "{}", vote.term);
}

#[test]
fn s23_a_heartbeat_commits_no_batch_of_another_history() {
    let mut shell = follower();
    shell.consensus.step(1, append(2, 5, batch(1, 1))).unwrap();
    shell.settle();
    let mut after = |committed| {
        told(&mut shell, message(RaftKind::Heartbeat, 3, 6, batch(0, 0), committed));
        shell.settle();
        shell.consensus.status().committed.index.get()
    };
    assert_eq!(after(batch(1, 1)), 1);
    assert_eq!(
        after(batch(6, 2)),
        1,
        "the leader has committed another batch 2 than this node holds"
    );
    assert_eq!(after(batch(5, 2)), 2);
}

#[test]
fn s39_nobody_gets_a_vote_who_lacks_a_committed_batch() {
    let mut shell = follower();
    // Node 3 has committed what this node has never seen.
    let heartbeat = message(RaftKind::Heartbeat, 3, 5, batch(0, 0), batch(5, 40));
    told(&mut shell, heartbeat);
    for _ in 0..100 {
        shell.consensus.tick();
        let messages = shell.consensus.messages();
        assert!(
            messages.iter().all(|it| it.kind != RaftKind::RequestPreVote),
            "it lacks the batch itself"
        );
    }
    let vote = |last| message(RaftKind::RequestVote, 2, 6 << 32, last, batch(1, 1));
    let answers = told(&mut shell, vote(batch(5, 39)));
    assert_eq!(answers, [], "it gets no vote, and node 3's commit is not passed on");
    let trouble = shell.consensus.status().trouble().unwrap();
    assert!(trouble.contains("all that node 3 has committed"), "{trouble}");
    let answers = told(&mut shell, vote(batch(5, 40)));
    assert!(
        answers.iter().any(|it| it.kind == RaftKind::RequestVoteResponse && !it.reject),
        "{answers:?}"
    );
}

#[test]
fn a_leader_that_begins_anew_is_voted_for_though_bytes_come_from_it() {
    let mut shell = follower();
    shell.consensus.step(1, append(2, 5, batch(5, 2))).unwrap();
    shell.settle();
    assert_eq!(shell.consensus.status().leader, Some(id(2)));
    let asks = |from| message(RaftKind::RequestPreVote, from, 6 << 32, batch(5, 2), batch(5, 2));
    let is_granted = |answers: Vec<RaftMessage>| {
        answers.iter().any(|it| it.kind == RaftKind::RequestPreVoteResponse && !it.reject)
    };
    shell.consensus.peer_lives(id(2), Flow::From);
    assert!(!is_granted(told(&mut shell, asks(3))), "another has to wait until the leader is gone");
    assert!(is_granted(told(&mut shell, asks(2))));
}
