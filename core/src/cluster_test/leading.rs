//! Who leads, and when another takes over.

use loglog_proto::marks;
use loglog_proto::versions::TIMES_AND_NAMES;

use loglog_proto::holds::{HeldCursor, HoldRequest};

use super::*;

#[test]
fn s26_a_leader_hands_over_to_a_voter_that_has_the_log() {
    let mut cluster = Cluster::new(7);
    let leader = |cluster: &Cluster| {
        cluster.nodes.iter().position(|node| node.consensus.status().role == Role::Leader)
    };
    let mut first = None;
    for step in 0..20_000 {
        cluster.step();
        match first {
            None if step > 5000 => {
                first = leader(&cluster);
                if let Some(at) = first {
                    cluster.nodes[at].consensus.hand_over();
                    cluster.turn(at);
                }
            }
            Some(at) if leader(&cluster).is_some_and(|now| now != at) => return,
            _ => {}
        }
    }
    panic!("{first:?} leads for ever");
}

/// Regression: the voter that lagged was asked, again and again.
#[test]
fn a_damaged_leader_asks_one_complete_voter_and_then_pauses() {
    let (mut cluster, at) = settled();
    calm(&mut cluster, 30);
    let leader = &mut cluster.nodes[at].consensus;
    assert!(leader.hand_over_to_complete_voter());
    cluster.turn(at);
    cluster.network.clear();
    for _ in 0..1000 {
        if !cluster.nodes[at].consensus.hand_over_to_complete_voter() {
            return assert_eq!(cluster.leader(), Some(at));
        }
        cluster.tick(at);
        cluster.network.retain(|(_, it)| it.kind != loglog_proto::peer::RaftKind::TimeoutNow);
        while !cluster.network.is_empty() {
            cluster.deliver();
            cluster.network.retain(|(_, it)| it.kind != loglog_proto::peer::RaftKind::TimeoutNow);
        }
    }
    panic!("it asks without a pause");
}

#[test]
fn s10_a_leader_says_what_it_has_proposed_and_not_synced() {
    let (mut cluster, at) = settled();
    cluster.hung = Some(at);
    let said = |cluster: &Cluster, at: usize| cluster.nodes[at].consensus.status().accepted;
    for _ in 0..1000 {
        if said(&cluster, at).newest() > said(&cluster, at).last {
            return assert_eq!(said(&cluster, (at + 1) % 3).proposed, Index::ZERO);
        }
        cluster.step();
    }
    panic!("it names only what is durable");
}

#[test]
fn a_follower_passes_on_who_is_to_lead() {
    let (mut cluster, at) = settled();
    let (follower, next) = ((at + 1) % 3, (at + 2) % 3);
    let node = cluster.nodes[next].id.node();
    cluster.request(follower, AdminRequest::Lead(node));
    calm(&mut cluster, 100);
    assert_eq!(cluster.leader(), Some(next));
}

#[test]
fn a_leader_whose_disk_hangs_is_followed_by_one_whose_disk_does_not() {
    let (mut cluster, at) = settled();
    let end = cluster.nodes[at].committed;
    cluster.hung = Some(at);
    for _ in 0..20_000 {
        cluster.step();
        if cluster.leader().is_some_and(|now| now != at && cluster.nodes[now].committed > end) {
            assert!(
                cluster.leaders.len() < 5,
                "it hands over, and there is no fight: {:?}",
                cluster.leaders
            );
            return;
        }
    }
    panic!("nothing is committed while the leader's disk hangs");
}

#[test]
fn s15_a_leader_leads_on_while_every_disk_takes_long() {
    let (mut cluster, at) = settled();
    let (end, leaders) = (cluster.nodes[at].committed, cluster.leaders.len());
    while cluster.nodes[at].unsynced.is_empty() {
        cluster.append(0);
        cluster.turn(at);
    }
    for _ in 0..200 {
        (0..3).for_each(|node| cluster.tick(node));
        while !cluster.network.is_empty() {
            cluster.deliver();
        }
    }
    assert!(cluster.nodes.iter().all(|it| !it.unsynced.is_empty()), "each has something to sync");
    assert_eq!((cluster.leader(), cluster.leaders.len()), (Some(at), leaders));
    assert!(
        cluster.nodes.iter().all(|it| it.committed == end),
        "nothing is committed without a sync"
    );
}

/// Lets each disk sync at the ticks that `syncs` says, while clients append one at a time.
fn with_disks(cluster: &mut Cluster, ticks: u64, syncs: impl Fn(usize, u64) -> bool) {
    for tick in 0..ticks {
        (0..3).for_each(|node| cluster.tick(node));
        (0..3).for_each(|writer| cluster.append(writer));
        while !cluster.network.is_empty() {
            (0..3).filter(|node| syncs(*node, tick)).for_each(|node| cluster.sync(node));
            cluster.deliver();
        }
    }
}

#[test]
fn a_leader_whose_disk_hangs_again_and_again_is_followed_by_one_whose_disk_does_not() {
    let (mut cluster, at) = settled();
    with_disks(&mut cluster, 300, |node, tick| node != at || tick % 10 == 0);
    assert!(cluster.leader().is_some_and(|now| now != at));
    assert_eq!(cluster.leaders.len(), 2, "there is no fight");
}

/// Regression: each leader handed over at once, for as long as the disks had hung before.
#[test]
fn disks_that_all_hung_or_are_slow_lead_to_no_fight() {
    // The disk that goes on first may get the lead.
    type Syncs = fn(usize, u64) -> bool;
    let cases: [(Syncs, usize); 2] = [(|_, tick| tick > 600, 2), (|_, tick| tick % 7 == 0, 1)];
    for (syncs, leaders_max) in cases {
        let (mut cluster, _) = settled();
        with_disks(&mut cluster, 1200, syncs);
        assert!(cluster.leaders.len() <= leaders_max, "{:?}", cluster.leaders);
    }
}

#[test]
fn a_leader_whose_batches_are_lost_is_followed_by_one_whose_are_not() {
    // So many bytes more come of a large batch each time that a follower asks for the rest.
    for part in [0, 1000] {
        let (mut cluster, at) = settled();
        let (leader, follower) = (cluster.nodes[at].id, cluster.nodes[(at + 1) % 3].id);
        let end = cluster.nodes[at].committed;
        for tick in 0..1000 {
            (0..3).for_each(|node| cluster.tick(node));
            (0..3).for_each(|writer| cluster.append(writer));
            if tick % 50 == 0 {
                // Other clients come, so the leader's own log goes on growing.
                cluster.writers.push(Writer::default());
                cluster.append(cluster.writers.len() - 1);
            }
            cluster.nodes[at].consensus.peer_lives(follower, Flow::Asked(tick * part));
            while !cluster.network.is_empty() {
                (0..3).for_each(|node| cluster.sync(node));
                cluster.network.retain(|(_, it)| it.from != leader || it.entries.is_empty());
                cluster.deliver();
            }
        }
        let is_another =
            cluster.leader().is_some_and(|now| now != at && cluster.nodes[now].committed > end);
        assert_eq!(is_another, part == 0, "{:?}", cluster.leaders);
    }
}

#[test]
fn s37_a_full_leader_is_followed_by_one_that_has_room() {
    let (mut cluster, at) = settled();
    let end = cluster.nodes[at].committed;
    cluster.nodes[at].consensus.set_available(Settings::default().free_min);
    for _ in 0..20_000 {
        cluster.step();
        if cluster.leader().is_some_and(|now| now != at && cluster.nodes[now].committed > end) {
            return;
        }
    }
    panic!("nothing is committed while the leader's disk is full");
}

/// Regression: it refused all names, and after a minute trimmed what cursors held.
#[test]
fn s37_a_leader_below_its_reserve_hands_over_though_nobody_appends() {
    let (mut cluster, at) = settled();
    calm(&mut cluster, 500);
    assert_eq!(cluster.leader(), Some(at));
    cluster.nodes[at].consensus.set_available(Settings::default().free_min - 1);
    calm(&mut cluster, 500);
    assert!(cluster.leader().is_some_and(|now| now != at), "{:?}", cluster.leaders);
}

/// Announces a service's reserve of a GiB, and returns a free space just below it.
fn reserve_a_gib(cluster: &mut Cluster, leader: usize) -> u64 {
    let level = loglog_proto::versions::CLAIMS;
    let mut held = HeldCursor::new("service", Offset::ZERO, Offset::ZERO, 0);
    held.reserve_bytes = 1 << 30;
    for request in [AdminRequest::Upgrade(level), AdminRequest::Holds(HoldRequest::Set(held))] {
        cluster.request(leader, request);
        calm(cluster, 100);
    }
    Settings::default().free_min + (1 << 30) - 1
}

#[test]
fn s37_a_leader_below_a_services_reserve_hands_over() {
    let (mut cluster, at) = settled();
    let free = reserve_a_gib(&mut cluster, at);
    cluster.nodes[at].consensus.set_available(free);
    calm(&mut cluster, 500);
    assert!(cluster.leader().is_some_and(|now| now != at), "{:?}", cluster.leaders);
}

#[test]
fn s43_a_majority_below_a_services_reserve_counts_as_full_and_takes_appends() {
    let (mut cluster, at) = settled();
    let free = reserve_a_gib(&mut cluster, at);
    cluster.nodes.iter_mut().for_each(|node| node.consensus.set_available(free));
    calm(&mut cluster, 500);
    let status = cluster.nodes[at].consensus.status();
    assert_eq!(
        (cluster.leader(), status.is_majority_full, status.disk_full),
        (Some(at), true, false)
    );
}

/// Steps of the others, as long as one is away.
fn without(cluster: &mut Cluster, away: usize, steps: usize) {
    let id = cluster.nodes[away].id;
    for _ in 0..steps {
        cluster.step();
        cluster.network.retain(|(_, message)| message.from != id && message.to != id);
    }
}

#[test]
fn a_leader_whose_disk_is_needed_leads_on_however_long_it_hangs_or_is_full() {
    for is_full in [false, true] {
        let (mut cluster, at) = settled();
        let away = (at + 1) % 3;
        without(&mut cluster, away, 2000);
        let leaders = cluster.leaders.len();
        if is_full {
            cluster.nodes[at].consensus.set_available(Settings::default().free_min);
        } else {
            cluster.hung = Some(at);
        }
        without(&mut cluster, away, 5000);
        assert_eq!(
            (cluster.leader(), cluster.leaders.len()),
            (Some(at), leaders),
            "full: {is_full}"
        );
    }
}

#[test]
fn s37_a_full_leader_leads_on_where_nobody_has_room() {
    let (mut cluster, at) = settled();
    cluster.is_deaf = true;
    let start = (Offset::ZERO, Index::new(2), Term::new(1));
    let peers = (0..3).filter(|it| *it != at).map(|it| cluster.nodes[it].id).collect::<Vec<_>>();
    for peer in peers {
        let report = PeerStanding { free: 1000, start, ..PeerStanding::default() };
        cluster.nodes[at].consensus.peer_reports(peer, report, Moment::default());
    }
    cluster.nodes[at].consensus.set_available(Settings::default().free_min);
    let (mut end, leaders) = (Offset::ZERO, cluster.leaders.len());
    for step in 0..5000 {
        cluster.step();
        if step == 1000 {
            // What was on its way is through.
            end = cluster.nodes[at].committed;
        }
    }
    assert_eq!((cluster.leader(), cluster.leaders.len()), (Some(at), leaders));
    assert_eq!(cluster.nodes[at].committed, end);
}

/// Heartbeats are lost among the bytes of a large batch, which go on coming.
#[test]
fn a_leader_goes_on_while_a_large_batch_is_on_its_way() {
    let (mut cluster, at) = settled();
    let ids: Vec<RaftId> = (1..=3).map(raft_id).collect();
    let term = cluster.nodes[at].consensus.status().term;
    for _ in 0..100 {
        for (n, node) in cluster.nodes.iter_mut().enumerate() {
            node.consensus.tick();
            for other in (0..3).filter(|other| *other != n) {
                node.consensus.peer_lives(ids[other], Flow::From);
            }
        }
    }
    for (n, node) in cluster.nodes.iter().enumerate() {
        let status = node.consensus.status();
        assert_eq!((status.term, status.leader), (term, Some(ids[at])), "node {n}");
    }
    // Once no bytes come any more, silence means what it always did.
    (0..100).for_each(|_| cluster.nodes.iter_mut().for_each(|node| node.consensus.tick()));
    assert!(cluster.nodes.iter().all(|node| node.consensus.status().leader.is_none()));
}

/// Regression: after a power cut a node whose clock was a year ahead led first. For a year
/// nothing was old enough to be trimmed.
#[test]
fn a_leader_tells_no_time_until_it_has_heard_other_clocks() {
    let mut cluster = Cluster::new(7);
    cluster.is_deaf = true;
    for node in &mut cluster.nodes {
        node.meta.membership.level = TIMES_AND_NAMES;
        node.consensus = recover(&node.meta, node.mark, &[], false, node.id.get());
    }
    let mut told = |is_deaf| {
        cluster.is_deaf = is_deaf;
        (0..20_000).for_each(|_| cluster.step());
        let entries = cluster.nodes[0].disk.iter().flat_map(|batch| &batch.entries);
        let told = entries.filter_map(|it| marks::told_by(it.kind, &it.payload));
        told.map(|it| (it.marks_follow, !it.time.is_zero())).collect::<Vec<_>>()
    };
    let alone = told(true);
    assert!(!alone.is_empty() && alone.iter().all(|it| *it == (false, false)), "{alone:?}");
    assert_eq!(told(false).last(), Some(&(true, true)));
}

/// Syncs and delivers all that is in flight. Returns the number of messages.
fn exchange(cluster: &mut Cluster) -> usize {
    let mut messages = 0;
    for _ in 0..100 {
        for at in 0..3 {
            cluster.turn(at);
            cluster.sync(at);
        }
        messages += usize::from(!cluster.network.is_empty());
        cluster.deliver();
    }
    messages
}

/// Commits one append. Returns the number of messages.
fn lone_append(cluster: &mut Cluster, leader: usize) -> usize {
    while cluster.nodes[leader].consensus.status().queued == 0 {
        cluster.append(0);
    }
    exchange(cluster)
}

fn all_know_the_commit(cluster: &Cluster) -> bool {
    cluster.nodes.iter().all(|node| node.committed == node.end())
}

fn with_busy_leader() -> (Cluster, usize) {
    let (mut cluster, at) = settled();
    calm(&mut cluster, 30);
    exchange(&mut cluster);
    for _ in 0..16 {
        lone_append(&mut cluster, at);
        assert!(all_know_the_commit(&cluster));
    }
    cluster.tick(at);
    exchange(&mut cluster);
    (cluster, at)
}

#[test]
fn a_leader_announces_its_commit_before_it_hands_over() {
    let (mut cluster, at) = with_busy_leader();
    lone_append(&mut cluster, at);
    assert!(!all_know_the_commit(&cluster));
    cluster.nodes[at].consensus.hand_over();
    cluster.turn(at);
    cluster.network.retain(|(_, it)| it.kind != RaftKind::TimeoutNow);
    exchange(&mut cluster);
    assert!(all_know_the_commit(&cluster));
}

#[test]
fn a_busy_leader_announces_commits_with_its_batches_until_one_has_waited_in_vain() {
    let (mut cluster, at) = with_busy_leader();
    assert_eq!([(); 2].map(|()| lone_append(&mut cluster, at)), [4, 4]);
    // The second batch has carried the first commit, and nothing carries the second.
    for messages in [0, 2] {
        assert!(!all_know_the_commit(&cluster));
        let reminder = cluster.reminders.pop().unwrap();
        assert!(cluster.nodes[at].consensus.remind(reminder));
        assert_eq!(exchange(&mut cluster), messages);
    }
    assert!(all_know_the_commit(&cluster));
    assert_eq!(lone_append(&mut cluster, at), 6);
}
