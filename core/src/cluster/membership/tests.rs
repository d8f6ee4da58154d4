use std::collections::BTreeSet;

use loglog_proto::{Incarnation, Index};

use super::*;

fn id(node: u32, incarnation: u32) -> RaftId {
    RaftId::new(NodeId::new(node).unwrap(), Incarnation::new(incarnation).unwrap())
}

fn member(node: u32, incarnation: u32) -> Member {
    let id = id(node, incarnation);
    Member { id, peer_address: format!("p{node}"), client_address: format!("c{node}") }
}

fn membership(voters: &[u32], learners: &[u32]) -> Membership {
    let of = |nodes: &[u32]| nodes.iter().map(|node| member(*node, 7)).collect();
    Membership { index: Index::new(1), level: 1, voters: of(voters), learners: of(learners) }
}

/// Node 1 leads, those of `active` answer, learners lack `lag` batches and voters none.
fn decide(
    membership: &Membership,
    active: &[u32],
    lag: u64,
    change: MemberChange,
) -> Result<Plan, Refusal> {
    let active = active.iter().chain(&[1]).map(|node| id(*node, 7)).collect();
    let lags = membership.learners.iter().map(|it| (it.id, lag));
    let lags = lags.chain(membership.voters.iter().map(|it| (it.id, 0))).collect();
    let full = BTreeSet::new();
    plan(
        &ClusterView { own: id(1, 7), membership, active: &active, lag: &lags, full: &full },
        &change,
    )
}

fn ids(members: &[Member]) -> Vec<RaftId> {
    members.iter().map(|it| it.id).collect()
}

fn changed(plan: Result<Plan, Refusal>) -> (Vec<RaftId>, Vec<RaftId>) {
    match plan {
        Ok(Plan::Change { voters, learners, .. }) => (ids(&voters), ids(&learners)),
        other => panic!("{other:?}"),
    }
}

fn node(id: u32) -> NodeId {
    NodeId::new(id).unwrap()
}

#[test]
fn what_an_operator_gave_stands_unless_the_node_knows_better() {
    let updated = |logged: &str, current: &str| {
        [(false, false), (true, false), (false, true)].map(|(is_told, is_alone)| {
            let mut address = logged.to_owned();
            Reached { address: current.to_owned(), is_told }.update(&mut address, is_alone);
            address == current
        })
    };
    for (logged, current) in
        [("", "127.0.0.1:1"), ("0.0.0.0:1", "127.0.0.1:1"), ("127.0.0.1:1", "a:1")]
    {
        assert_eq!(updated(logged, current), [true; 3], "{logged} {current}");
    }
    assert_eq!(updated("public:1", "10.0.0.1:1"), [false, true, true]);
    for (logged, current) in [("10.0.0.1:1", "0.0.0.0:1"), ("a:1", "127.0.0.1:1")] {
        assert_eq!(updated(logged, current), [false; 3], "{logged} {current}");
    }
}

#[test]
fn members_of_several_machines_need_an_address() {
    let mut here = member(1, 7);
    here.peer_address = "0.0.0.0:7001".to_owned();
    let other = member(2, 7);
    check_addresses([&here].into_iter()).unwrap();
    let refusal = check_addresses([&other, &here].into_iter()).unwrap_err();
    assert!(
        refusal.message.contains("node 1") && refusal.message.contains("advertise.peer"),
        "{refusal}"
    );
    here.peer_address = "10.0.0.1:7001".to_owned();
    check_addresses([&other, &here].into_iter()).unwrap();
}

#[test]
fn a_node_comes_in_as_a_learner_and_votes_when_it_has_caught_up() {
    let alone = membership(&[1], &[]);
    let added = changed(decide(&alone, &[], 0, MemberChange::Add(member(2, 7))));
    assert_eq!(added, (vec![id(1, 7)], vec![id(2, 7)]));
    let two = membership(&[1], &[2]);
    let again = decide(&two, &[], 0, MemberChange::Add(member(2, 7)));
    assert!(matches!(again, Ok(Plan::Done(_))));
    let promote = |active: &[u32], lag| decide(&two, active, lag, MemberChange::Promote(node(2)));
    assert_eq!(promote(&[], 0).unwrap_err().code, Code::Unavailable, "it does not answer");
    assert_eq!(promote(&[2], 10_000).unwrap_err().code, Code::Unavailable, "it has not caught up");
    assert_eq!(changed(promote(&[2], 3)), (vec![id(1, 7), id(2, 7)], vec![]));
}

#[test]
fn s26_what_breaks_the_quorum_is_refused() {
    let three = membership(&[1, 2, 3], &[]);
    let remove = |active: &[u32], gone| decide(&three, active, 0, MemberChange::Remove(node(gone)));
    assert_eq!(changed(remove(&[2], 3)), (vec![id(1, 7), id(2, 7)], vec![]));
    assert_eq!(remove(&[2], 2).unwrap_err().code, Code::Forbidden, "then only node 1 would answer");
    assert!(matches!(remove(&[2], 9), Ok(Plan::Done(_))), "asked again, it is done");
    assert!(matches!(remove(&[2, 3], 1), Ok(Plan::HandOver(_))), "a leader transfers first");
    // Regression: node 2 had no space for the log, and all appends stopped for good.
    let all = [1, 2, 3].map(|node| id(node, 7)).into();
    for (lag, full) in [(1000, None), (3, Some(id(2, 7)))] {
        let lag = [(id(1, 7), 0), (id(2, 7), lag), (id(3, 7), 0)].into();
        let full = full.into_iter().collect();
        let view =
            ClusterView { own: id(1, 7), membership: &three, active: &all, lag: &lag, full: &full };
        let remove = |gone| plan(&view, &MemberChange::Remove(node(gone)));
        assert_eq!(remove(3).unwrap_err().code, Code::Unavailable, "node 2 must catch up");
        assert_eq!(changed(remove(2)), (vec![id(1, 7), id(3, 7)], vec![]));
        let learner = membership(&[1], &[2]);
        let promote = MemberChange::Promote(node(2));
        let promoted = plan(&ClusterView { membership: &learner, ..view.clone() }, &promote);
        assert_eq!(promoted.unwrap_err().code, Code::Unavailable);
    }
    let alone = membership(&[1], &[2]);
    let last = decide(&alone, &[2], 0, MemberChange::Remove(node(1)));
    assert_eq!(last.unwrap_err().code, Code::Forbidden);
    assert_eq!(
        changed(decide(&alone, &[], 0, MemberChange::Remove(node(2)))),
        (vec![id(1, 7)], vec![])
    );
}

#[test]
fn s22_a_dead_node_is_replaced_by_another_incarnation_only() {
    let three = membership(&[1, 2, 3], &[]);
    let replace = |active: &[u32], new| decide(&three, active, 0, MemberChange::Replace(new));
    assert_eq!(changed(replace(&[2], member(3, 8))), (vec![id(1, 7), id(2, 7)], vec![id(3, 8)]));
    assert_eq!(replace(&[2, 3], member(3, 8)).unwrap_err().code, Code::Forbidden, "it is alive");
    assert!(matches!(replace(&[2], member(3, 7)), Ok(Plan::Done(_))), "it is itself");
    let moved = Member { peer_address: "elsewhere".into(), ..member(3, 7) };
    let same = (vec![id(1, 7), id(2, 7), id(3, 7)], vec![]);
    assert_eq!(changed(replace(&[2, 3], moved)), same, "it has moved");
    assert_eq!(
        replace(&[], member(3, 8)).unwrap_err().code,
        Code::Forbidden,
        "no quorum would be left"
    );
    let add = decide(&three, &[2], 0, MemberChange::Add(member(3, 8)));
    assert_eq!(add.unwrap_err().code, Code::BadRequest);
    let stolen = Member { peer_address: "c2".into(), ..member(4, 7) };
    assert_eq!(
        decide(&three, &[2], 0, MemberChange::Add(stolen)).unwrap_err().code,
        Code::BadRequest
    );
}

#[test]
fn a_member_that_moves_to_where_another_was_exchanges_addresses_with_it() {
    let three = membership(&[1, 2], &[3]);
    let addressed = |node, peer: &str, client: &str| {
        let (peer_address, client_address) = (peer.to_owned(), client.to_owned());
        Member { peer_address, client_address, ..member(node, 7) }
    };
    let exchange = |peer, client| {
        let replace = MemberChange::Replace(addressed(2, peer, client));
        match decide(&three, &[], 0, replace) {
            Ok(Plan::Change { voters, learners, .. }) => Some([voters, learners].concat()),
            Err(refusal) if refusal.code == Code::BadRequest => None,
            other => panic!("{other:?}"),
        }
    };
    let one = member(1, 7);
    let whole = vec![one.clone(), addressed(2, "p3", "c3"), addressed(3, "p2", "c2")];
    assert_eq!(exchange("p3", "c3"), Some(whole));
    let peers = vec![one, addressed(2, "p3", "c2"), addressed(3, "p2", "c3")];
    assert_eq!(exchange("p3", "c2"), Some(peers), "clients reach both where they did");
    assert_eq!(exchange("p3", "c1"), None, "node 1 is there still");
    assert_eq!(exchange("p2", "c3"), None, "nobody was asked there");
}

#[test]
fn a_change_is_told_to_raft_step_by_step() {
    let old = membership(&[1, 2, 3], &[4]);
    let new = [member(1, 7), member(2, 7)];
    assert_eq!(
        steps(&old, &new, &[member(4, 7), member(3, 8)]),
        [RaftChange::Learner(id(3, 8)), RaftChange::Gone(id(3, 7))]
    );
    let promoted = [member(1, 7), member(2, 7), member(3, 7), member(4, 7)];
    assert_eq!(steps(&old, &promoted, &[]), [RaftChange::Voter(id(4, 7))]);
    assert_eq!(steps(&old, &old.voters, &old.learners), []);
}
