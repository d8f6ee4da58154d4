//! Members that come, go or were put back.

use super::*;

#[test]
fn s40_no_change_of_members_counts_on_a_node_with_another_history() {
    let (mut cluster, at) = settled();
    let (forked, other) = (cluster.nodes[(at + 1) % 3].id, cluster.nodes[(at + 2) % 3].id);
    let leader = cluster.nodes[at].id;
    let core = &mut cluster.nodes[at].consensus;
    let remove = |core: &mut Consensus<u64>| {
        let request = AdminRequest::Members(MemberChange::Remove(other.node()));
        names::confirmed(core, other, &request, true)
    };
    assert!(matches!(remove(core), Answer::Managed(_)));
    let term = core.status().term;
    let told = RaftMessage::empty(RaftKind::HeartbeatResponse, forked, leader, term);
    core.step(1, RaftMessage { commit: Index::new(3), commit_term: Term::new(1), ..told }).unwrap();
    assert!(core.status().fork.is_some());
    assert!(matches!(remove(core), Answer::Refused(refusal) if refusal.code == Code::Forbidden));
    // Nor does a leader lead on because such a node copies from it.
    for _ in 0..100 {
        core.peer_lives(forked, Flow::From);
        core.tick();
    }
    assert_eq!(core.status().leader, None);
}

#[test]
fn s26_a_learner_that_comes_back_is_promoted_though_nothing_is_appended() {
    let (mut cluster, at) = settled();
    let id = RaftId::new(NodeId::new(9).unwrap(), Incarnation::new(9).unwrap());
    cluster.request(at, AdminRequest::Members(MemberChange::Add(member(id))));
    cluster.nodes.push(Node::joining(id, 5));
    calm(&mut cluster, 300);
    assert_eq!(cluster.nodes[3].end(), cluster.nodes[at].end(), "it has caught up");
    assert!(cluster.nodes[3].consensus.status().is_current);
    (0..100).for_each(|_| cluster.nodes[3].consensus.tick());
    let status = cluster.nodes[3].consensus.status();
    assert!(status.leader.is_none() && !status.is_current, "{status:?}");
    // It restarts: its link is lost, and accepted again.
    cluster.nodes[at].consensus.unreachable(id);
    cluster.restarted.push(id);
    calm(&mut cluster, 100);
    assert_eq!(cluster.leader(), Some(at));
    cluster.request(at, AdminRequest::Members(MemberChange::Promote(id.node())));
    calm(&mut cluster, 100);
    let voters = &cluster.nodes[at].meta.membership.voters;
    assert!(voters.iter().any(|it| it.id == id), "{voters:?}");
}

/// Regression: without the node that was removed, nothing could be appended any more.
#[test]
fn s26_no_change_of_members_makes_appends_depend_on_a_disk_that_hangs() {
    let (mut cluster, at) = settled();
    let [hung, other] = [1, 2].map(|next| (at + next) % 3);
    let mut remove = |node: usize| {
        let id = cluster.nodes[node].id.node();
        cluster.request(at, AdminRequest::Members(MemberChange::Remove(id)));
        for _ in 0..50 {
            (0..3).for_each(|node| cluster.tick(node));
            while !cluster.network.is_empty() {
                (0..3).filter(|node| *node != hung).for_each(|node| cluster.sync(node));
                cluster.deliver();
            }
        }
        cluster.nodes[at].meta.membership.voters.len()
    };
    // Nobody knows of it yet, since nothing is appended.
    assert_eq!(remove(other), 3);
    assert_eq!(remove(hung), 2);
}

/// Regression: while large entries kept a thin link busy, no voter could be changed.
#[test]
fn s26_a_change_of_members_waits_as_long_as_the_voters_receive_bytes() {
    let (mut cluster, at) = settled();
    let others = [1, 2].map(|next| cluster.nodes[(at + next) % 3].id);
    cluster.request(at, AdminRequest::Members(MemberChange::Remove(others[0].node())));
    for received in 1..100 {
        (0..3).for_each(|node| cluster.tick(node));
        cluster.nodes[at].consensus.peer_lives(others[1], Flow::Asked(received));
        while !cluster.network.is_empty() {
            cluster.sync(at);
            cluster.deliver();
        }
    }
    assert_eq!(cluster.admin_requests.len(), 1, "it has no answer yet");
    calm(&mut cluster, 100);
    assert_eq!(cluster.nodes[at].meta.membership.voters.len(), 2);
}

/// Regression: a leader that began anew took for committed what only its own disk had.
#[test]
fn s12_a_change_of_members_that_is_tried_again_commits_nothing() {
    let (mut cluster, at) = settled();
    let removed = cluster.nodes[(at + 1) % 3].id.node();
    for _ in 0..2 {
        cluster.request(at, AdminRequest::Members(MemberChange::Remove(removed)));
        for _ in 0..50 {
            (0..3).for_each(|node| cluster.tick(node));
            while !cluster.network.is_empty() {
                cluster.sync(at);
                cluster.deliver();
            }
        }
    }
    assert_eq!(
        (cluster.leader(), cluster.admin_requests.len()),
        (Some(at), 0),
        "both were refused"
    );
    let Node { meta, mark, disk, consensus, .. } = &cluster.nodes[at];
    let mut again = recover(meta, *mark, disk, false, 1);
    again.effects();
    assert_eq!(again.status().committed, consensus.status().committed);
}

#[test]
fn s39_members_that_were_put_back_go_by_the_same_members_again() {
    let made = |index: Index, nodes: &[u32]| {
        let voters = nodes.iter().map(|node| member(raft_id(*node))).collect();
        Membership { index, level: 1, voters, learners: Vec::new() }
    };
    let (first, third) = (Index::new(1), Index::new(3));
    // Of five nodes two were removed while node 1 was copied; or node 1 was to move on to others,
    // and its copy is the oldest.
    for (ours, theirs) in [
        (made(third, &[1, 2, 3]), made(first, &[1, 2, 3, 4, 5])),
        (made(first, &[7, 8, 9]), made(third, &[1, 2, 3])),
    ] {
        let (mut cluster, _) = settled();
        cluster.network.clear();
        cluster.writers.iter_mut().for_each(|writer| writer.outstanding = None);
        for node in &mut cluster.nodes {
            let members = if node.id == raft_id(1) { &ours } else { &theirs };
            node.put_back(members.clone(), 3);
            let mut peer_auth = PeerAuth::new(node.meta.cluster, node.id);
            peer_auth.follow(members.clone());
            peer_auth.learn(&[ours.clone(), theirs.clone()]);
            node.consensus.heed(&peer_auth);
            cluster.restarted.push(node.id);
        }
        calm(&mut cluster, 2000);
        let leader = cluster.leader().expect("all are here, so one of them leads");
        let now = cluster.nodes[leader].meta.membership.clone();
        assert_eq!(now.voters, made(first, &[1, 2, 3]).voters);
        for node in &cluster.nodes {
            assert!(!node.consensus.status().is_in_doubt);
            assert_eq!(node.meta.membership, now, "node {}", node.id);
        }
    }
}
