//! Strangers at the peer port: nobody is believed there without a reason, and nobody keeps
//! a member out.

use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use loglog_client::Client;
use loglog_core::control::{SnapshotContent, encode_membership};
use loglog_integration_tests::appender::{check_log, payload};
use loglog_integration_tests::cluster::CLUSTER;
use loglog_integration_tests::layout::Place;
use loglog_integration_tests::{Appender, Cluster, Layout, RawClient, StandIn, until};
use loglog_proto::error::{Code, Refusal};
use loglog_proto::manage::{Change, Manage, NewMember};
use loglog_proto::peer::{
    Announcement, Confirmed, Copy, PeerHello, PeerMessage, RaftKind, RaftMessage,
};
use loglog_proto::request::RequestBody;
use loglog_proto::response::ResponseBody;
use loglog_proto::versions::LEVELS;
use loglog_proto::{Incarnation, Index, Length, LogId, NodeId, Offset, RaftId, RequestId, Term};
use loglog_storage::{LogStart, Member, Membership};

use crate::peers::take_the_place_of_node_2;
use crate::stranger::{Stranger, heartbeat, raft_id};

const DEADLINE: Duration = Duration::from_secs(20);

fn program() -> &'static str {
    env!("CARGO_BIN_EXE_loglogd")
}

pub(crate) fn append(appender: &mut Appender, count: u64) {
    for _ in 0..count {
        let payload = payload(1, appender.upcoming().get());
        appender.append(&[payload], DEADLINE);
    }
}

/// One who was never a member, at `address`, and goes by members that nobody has heard of.
pub(crate) fn stranger(cluster: &Cluster, to: u32, address: &str) -> PeerHello {
    PeerHello {
        levels: LEVELS,
        cluster: CLUSTER.parse().unwrap(),
        from: RaftId::new(NodeId::new(9).unwrap(), Incarnation::new(666).unwrap()),
        to: raft_id(cluster, to),
        membership: Index::new(1 << 61),
        life: 1,
        secret: 7,
        address: address.to_owned(),
        admin_address: String::new(),
        receipts: Vec::new(),
    }
}

/// Says hello and, whatever is answered, all that a leader of a late term would say to have its
/// own log copied.
pub(crate) fn take_over(mut port: Stranger, hello: &PeerHello) -> Option<Refusal> {
    let member = Member {
        id: hello.from,
        peer_address: hello.address.clone(),
        client_address: String::new(),
    };
    let content = SnapshotContent {
        start: LogStart { offset: Offset::ZERO, index: Index::new(2), previous_term: Term::new(1) },
        end: Offset::new(60),
        trimmed: Default::default(),
        segment_bytes_max: Length::new(1 << 20),
        membership: Membership {
            index: hello.membership,
            level: 1,
            voters: vec![member],
            learners: Vec::new(),
        },
    };
    let leads = heartbeat(hello.from, hello.to);
    let snapshot = RaftMessage {
        kind: RaftKind::Snapshot,
        log_term: Term::new(5),
        index: Index::new(1 << 40),
        context: content.encode(),
        ..leads.clone()
    };
    port.say(&PeerMessage::Hello(hello.clone()));
    let answer = port.hear();
    for message in [leads, snapshot] {
        let mut out = BytesMut::new();
        PeerMessage::Raft(Box::new(message)).encode(&mut out);
        // The connection may be closed by now.
        let _ = port.0.send_bytes(&out);
    }
    match answer {
        Some(PeerMessage::Refused(refusal)) => Some(refusal),
        _ => None,
    }
}

/// Listens at the address of `hello`, confirms every hello, and names these members.
fn liar(hello: &PeerHello, members: &[RaftId]) -> StandIn {
    let member = |id: &RaftId| Member {
        id: *id,
        peer_address: hello.address.clone(),
        client_address: String::new(),
    };
    let voters = members.iter().map(member).collect();
    let membership = Membership { index: hello.membership, level: 1, voters, learners: Vec::new() };
    StandIn::new(&hello.address, move |_| {
        let members = encode_membership(Some(&membership));
        Some(PeerMessage::Confirmed(Confirmed {
            is_speaker: true,
            members,
            digest: None,
            history: None,
        }))
    })
}

#[test]
fn s22_a_node_that_is_alone_believes_no_peer() {
    let mut cluster = Cluster::alone(program());
    let mut appender = Appender::new(1, cluster.clients());
    append(&mut appender, 100);
    let before = cluster.status(1).unwrap();
    let mut hello = stranger(&cluster, 1, "127.0.0.1:0");
    let liar = liar(&hello, &[hello.from, hello.to]);
    liar.address().clone_into(&mut hello.address);
    let refusal = take_over(Stranger::at(&cluster, 1), &hello).expect("a refusal");
    println!("told: {refusal}");
    let own = [CLUSTER.to_owned(), before.incarnation.clone()];
    assert!(!own.iter().any(|own| refusal.message.contains(own)), "{refusal}");
    append(&mut appender, 10);
    for is_restarted in [false, true] {
        if is_restarted {
            cluster.stop(1);
            cluster.restart(1);
        }
        let status = cluster.status(1).unwrap();
        assert!(status.restarts == 0 && status.term <= before.term + 1, "{status:?}");
        let end = Offset::new(status.committed);
        assert_eq!(check_log(cluster.final_logs(end), std::slice::from_ref(&appender)), 110);
    }
}

#[test]
fn s22_nobody_takes_a_members_place_whether_it_is_up_or_down() {
    let mut cluster = Cluster::start(program(), 3);
    let mut appender = Appender::new(1, cluster.clients());
    append(&mut appender, 20);
    let term = cluster.status(1).unwrap().term;
    let ids: Vec<RaftId> = cluster.ids().map(|id| raft_id(&cluster, id)).collect();
    let pretend = |cluster: &Cluster, from: RaftId, to: RaftId| {
        let mut hello = PeerHello { from, to, ..stranger(cluster, to.node().get(), "127.0.0.1:0") };
        let liar = liar(&hello, &ids);
        liar.address().clone_into(&mut hello.address);
        take_over(Stranger::at(cluster, to.node().get()), &hello)
    };
    for (from, to) in ids.iter().flat_map(|from| ids.iter().map(move |to| (*from, *to))) {
        if from != to {
            assert_eq!(pretend(&cluster, from, to).unwrap().code, Code::Forbidden);
            let successor = RaftId::new(from.node(), Incarnation::new(666).unwrap());
            assert_eq!(pretend(&cluster, successor, to).unwrap().code, Code::Forbidden);
        }
    }
    append(&mut appender, 100);
    let (end, _) = cluster.converge();
    assert_eq!(check_log(cluster.final_logs(end), std::slice::from_ref(&appender)), 120);
    assert_eq!(cluster.status(1).unwrap().term, term, "no leader was disturbed");

    let down = cluster.follower();
    cluster.kill(down);
    let from = ids[down as usize - 1];
    for to in ids.iter().filter(|to| **to != from) {
        assert_eq!(pretend(&cluster, from, *to).unwrap().code, Code::Forbidden);
    }
    append(&mut appender, 20);
    cluster.restart(down);
    let (end, _) = cluster.converge();
    assert_eq!(check_log(cluster.final_logs(end), &[appender]), 140);
}

#[test]
fn s22_a_copy_of_a_members_directory_is_not_heard_and_told_why() {
    let mut cluster = Cluster::start(program(), 3);
    let mut appender = Appender::new(1, cluster.clients());
    append(&mut appender, 20);
    let twin = cluster.follower();
    cluster.stop(twin);
    let mut layout = Layout::new(program(), 3);
    layout.places.retain(|id, _| *id == twin);
    let mut elsewhere = Cluster::laid_out(layout);
    std::fs::create_dir_all(elsewhere.data(twin)).unwrap();
    for file in std::fs::read_dir(cluster.data(twin)).unwrap().map(Result::unwrap) {
        std::fs::copy(file.path(), elsewhere.data(twin).join(file.file_name())).unwrap();
    }
    cluster.restart(twin);
    let _ = cluster.converge();
    let term = cluster.status(1).unwrap().term;
    elsewhere.launch(twin);
    let told = |what: &str| {
        let records = elsewhere.records(twin);
        let mut told = records.iter().filter(|it| it["msg"] == "a peer refuses this node");
        told.any(|it| it["why"].as_str().is_some_and(|why| why.contains(what)))
    };
    until("the copy is told", DEADLINE, || told("copy of its directory"));
    append(&mut appender, 50);
    let _ = cluster.converge();
    assert_eq!(cluster.status(1).unwrap().term, term, "it disturbs nobody");
    // Not even where the original is down is it taken for it.
    cluster.kill(twin);
    until("the copy is told", DEADLINE, || told("If it has moved"));
    append(&mut appender, 50);
    cluster.restart(twin);
    let (end, _) = cluster.converge();
    assert_eq!(check_log(cluster.final_logs(end), &[appender]), 120);
}

#[test]
fn a_node_that_has_moved_is_heard_once_the_members_are_told_where_it_is() {
    let mut cluster = Cluster::start(program(), 3);
    let mut appender = Appender::new(1, cluster.clients());
    append(&mut appender, 20);
    let moved = cluster.follower();
    cluster.stop(moved);
    append(&mut appender, 20);
    cluster.relocate(moved);
    cluster.launch(moved);
    until("it is told what to do", DEADLINE, || {
        let mut records = cluster.records(moved).into_iter();
        records.any(|it| it["why"].as_str().is_some_and(|why| why.contains("members replace")))
    });
    let (peer, client) = (cluster.peer(moved).to_owned(), cluster.client(moved).to_owned());
    let there =
        NewMember { node: NodeId::new(moved).unwrap(), peer: Some(peer), client: Some(client) };
    cluster.manage(&Change::Replace(there)).unwrap();
    let (end, took) = cluster.converge();
    println!("it has caught up {took:?} later");
    assert_eq!(check_log(cluster.final_logs(end), &[appender]), 40);
}

#[test]
fn a_cluster_that_was_moved_as_a_whole_goes_on_where_its_configuration_names_its_nodes() {
    let mut cluster = Cluster::start(program(), 3);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let append = |cluster: &Cluster, payload| {
        runtime.block_on(async {
            let client = Client::connect(cluster.clients()).await.expect("a node answers");
            client.append(payload).await
        })
    };
    append(&cluster, "first").unwrap();
    let all: Vec<u32> = cluster.ids().collect();
    // To other addresses; then each to one where the log says that another member is.
    for is_swapped in [false, true] {
        all.iter().for_each(|id| cluster.stop(*id));
        if is_swapped {
            cluster.rotate();
        } else {
            all.iter().for_each(|id| cluster.relocate(*id));
            all.iter().for_each(|id| cluster.name_nodes(*id, &all));
        }
        all.iter().for_each(|id| cluster.launch(*id));
        cluster.all_serve();
        append(&cluster, if is_swapped { "swapped" } else { "moved" }).unwrap();
        for id in &all {
            let (peer, client) = (cluster.peer(*id).to_owned(), cluster.client(*id).to_owned());
            let there = NewMember {
                node: NodeId::new(*id).unwrap(),
                peer: Some(peer),
                client: Some(client),
            };
            cluster.manage(&Change::Replace(there)).unwrap();
        }
    }
    let (end, _) = cluster.converge();
    let log = cluster.log_of(1, end);
    for payload in ["first", "moved", "swapped"] {
        assert!(
            log.windows(payload.len()).any(|it| it == payload.as_bytes()),
            "{payload} is there"
        );
    }
}

#[test]
fn s22_a_removed_node_is_told_and_gives_peace() {
    let cluster = Cluster::start(program(), 3);
    let mut appender = Appender::new(1, cluster.clients());
    append(&mut appender, 5);
    let removed = cluster.follower();
    cluster.manage(&Change::Remove(NodeId::new(removed).unwrap())).unwrap();
    let took = until("it says so", DEADLINE, || {
        cluster.status(removed).is_some_and(|status| status.role == "removed")
            && cluster.says(removed, "this node was removed")
    });
    println!("told after {took:?}");
    // While the cluster formed, peers were refused for other reasons.
    let is_about_it = |why: &str| why.contains("is no member");
    let said = |id| {
        cluster.records(id).iter().filter(|it| it["why"].as_str().is_some_and(is_about_it)).count()
    };
    let began = Instant::now();
    // There is nothing to wait for: it is about what does not come.
    until("some time has passed", DEADLINE, || began.elapsed() > Duration::from_secs(4));
    for id in cluster.ids().filter(|id| *id != removed) {
        assert!(said(id) <= 2, "node {id} says it {} times", said(id));
    }
    append(&mut appender, 5);
}

/// Found by an adversary: a restart made the address count again while the members were silent.
#[test]
fn s22_a_stranger_where_a_removed_node_was_is_not_believed_after_a_restart() {
    let mut cluster = Cluster::start(program(), 3);
    let (leader, removed) = (cluster.leader().0, cluster.follower());
    cluster.manage(&Change::Remove(NodeId::new(removed).unwrap())).unwrap();
    let hello = stranger(&cluster, leader, cluster.peer(removed));
    cluster.ids().for_each(|id| cluster.stop(id));
    let _liar = liar(&hello, &[hello.from, hello.to]);
    cluster.launch(leader);
    until("it listens", DEADLINE, || std::net::TcpStream::connect(cluster.peer(leader)).is_ok());
    let refusal = take_over(Stranger::at(&cluster, leader), &hello).expect("a refusal");
    assert_eq!(refusal.code, Code::Forbidden, "{refusal}");
    until("it warns", DEADLINE, || cluster.says(leader, "cluster.nodes names an outdated"));
}

/// A node that says that it waits to be taken in, and does nothing else.
fn waiting(node: u32) -> StandIn {
    let announcement = Announcement {
        levels: LEVELS,
        cluster: CLUSTER.parse().unwrap(),
        node: NodeId::new(node).unwrap(),
        incarnation: Incarnation::new(7).unwrap(),
        is_formed: false,
        segment_bytes_max: Length::new(1 << 20),
    };
    StandIn::new("127.0.0.1:0", move |asked| match asked {
        PeerMessage::Announce(_) => Some(PeerMessage::Announced(announcement)),
        PeerMessage::Confirm(_) => Some(PeerMessage::Confirmed(Confirmed {
            is_speaker: false,
            members: Bytes::new(),
            digest: None,
            history: None,
        })),
        _ => None,
    })
}

/// Found by an adversary: the node then acknowledged appends into the stranger's log.
#[test]
fn s22_a_node_that_waits_to_be_taken_in_believes_no_stranger() {
    let mut cluster = Cluster::alone(program());
    cluster.join(2);
    let mut hello = stranger(&cluster, 2, "127.0.0.1:0");
    hello.address = Place::here().peer;
    let _liar = liar(&hello, &[hello.from, hello.to]);
    let refusal = take_over(Stranger::at(&cluster, 2), &hello).expect("a refusal");
    assert_eq!(refusal.code, Code::Unavailable, "{refusal}");
    assert_eq!(cluster.status(2).unwrap().role, "joining");
    cluster.take_in(2);
    append(&mut Appender::new(1, cluster.clients()), 5);
}

#[test]
fn a_node_that_saw_many_come_and_go_follows_a_leader_that_came_while_it_was_away() {
    let mut cluster = Cluster::start(program(), 3);
    for id in 10..45 {
        let (node, port) = (NodeId::new(id).unwrap(), waiting(id));
        let (peer, client) = (Some(port.address().to_owned()), Some(format!("127.0.0.1:{id}")));
        cluster.manage(&Change::Add(NewMember { node, peer, client })).unwrap();
        cluster.manage(&Change::Remove(node)).unwrap();
    }
    let _ = cluster.converge();
    let away = cluster.follower();
    cluster.freeze(away);
    cluster.join(90);
    cluster.take_in(90);
    cluster.manage(&Change::Lead(NodeId::new(90).unwrap())).unwrap();
    until("the new node leads", DEADLINE, || cluster.leader().0 == 90);
    cluster.thaw(away);
    let mut appender = Appender::new(1, cluster.clients());
    append(&mut appender, 20);
    let (_, took) = cluster.converge();
    println!("all follow after {took:?}");
    assert_eq!(cluster.leader().0, 90);
}

#[test]
fn members_add_tells_nobody_what_listens_inside_the_network() {
    let cluster = Cluster::alone(program());
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let other = StandIn::new("127.0.0.1:0", |_| None);
    let add = |peer: &str| {
        let (node, client) = (NodeId::new(2).unwrap(), Some("127.0.0.1:1".to_owned()));
        let what = Change::Add(NewMember { node, peer: Some(peer.to_owned()), client });
        RequestBody::Manage(Box::new(Manage { what, dry_run: true }))
    };
    let ask = |peer: &str| {
        let began = Instant::now();
        match RawClient::connect(cluster.client(1)).ask(add(peer)) {
            ResponseBody::Refused(refusal) => {
                (refusal.message.replace(peer, "there"), began.elapsed())
            }
            answer => panic!("{answer:?}"),
        }
    };
    let silent = silent.local_addr().unwrap().to_string();
    let (first, _) = ask("127.0.0.1:9");
    for peer in ["127.0.0.1:9", silent.as_str(), other.address(), "no-such-name.invalid:1"] {
        let (said, took) = ask(peer);
        println!("{peer}: {said} after {took:?}");
        assert_eq!(said, first);
        assert!(took >= Duration::from_secs(2), "{took:?}");
    }
    // One at a time, however many are asked for.
    let mut client = RawClient::connect(cluster.client(1));
    client.send_together((0..100).map(|_| add(&silent))).unwrap();
    let codes = (0..100).map(|_| match client.receive().unwrap().body {
        ResponseBody::Refused(refusal) => refusal.code,
        answer => panic!("{answer:?}"),
    });
    assert_eq!(codes.filter(|code| *code == Code::Busy).count(), 99);
}

/// Kilobytes that a node has in memory.
fn resident(cluster: &Cluster, id: u32) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{}/status", cluster.process(id))).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    line.trim().trim_end_matches(" kB").parse().unwrap()
}

#[test]
fn a_connection_is_given_one_copy_at_a_time() {
    let mut cluster = Cluster::start(program(), 3);
    let mut appender = Appender::new(1, cluster.clients());
    let large = Bytes::from(vec![7; 1 << 20]);
    appender.append(&vec![large; 8], DEADLINE);
    let _ = cluster.converge();
    let (_stand_in, hello) = take_the_place_of_node_2(&mut cluster);
    let mut peer = Stranger::at(&cluster, 1);
    peer.say(&PeerMessage::Hello(hello));
    let Some(PeerMessage::Accepted(accepted)) = peer.hear() else { panic!("not accepted") };
    let before = resident(&cluster, 1);
    let copy = |last: LogId| {
        let (id, first, offset) = (RequestId::new(1), Index::new(2), Offset::ZERO);
        PeerMessage::Copy(Copy { id, first, last, offset, skip: 0, limit: 20 << 20 })
    };
    let mut questions = BytesMut::new();
    (0..300).for_each(|_| copy(accepted.last).encode(&mut questions));
    peer.0.send_bytes(&questions).unwrap();
    let mut most = 0;
    for _ in 0..300 {
        assert!(matches!(peer.hear(), Some(PeerMessage::Copied(_))));
        most = most.max(resident(&cluster, 1));
    }
    println!("{before} kB before 300 copies, {most} kB at most meanwhile");
    assert!(most < before + (60 << 10), "{before} kB, then {most}");
}

#[test]
fn garbage_costs_few_lines_in_the_log() {
    let cluster = Cluster::alone(program());
    for port in [cluster.peer(1), cluster.client(1)] {
        for length in 0..200_u32 {
            let mut client = RawClient::silent(port);
            client.send_bytes(&(u32::MAX - length).to_be_bytes()).unwrap();
            let _ = client.receive_frame();
        }
    }
    let lines = cluster.records(1);
    let said = |what: &str| lines.iter().filter(|it| it["msg"] == what).count();
    let (peers, clients) = (said("refused a peer"), said("closing a connection"));
    println!("400 connections with garbage: {peers} and {clients} lines");
    assert!((1..=10).contains(&peers) && (1..=10).contains(&clients));
}
