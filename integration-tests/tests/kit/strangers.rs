//! What the tests in `strangers` share.

use std::time::Duration;

use bytes::BytesMut;
use loglog_core::log::control::{SnapshotContent, encode_membership};
use loglog_integration_tests::appender::{check_log, payload};
use loglog_integration_tests::cluster::CLUSTER;
use loglog_integration_tests::{Appender, Cluster, Layout, StandIn, until};
use loglog_proto::error::{Code, Refusal};
use loglog_proto::peer::{Confirmed, PeerHello, PeerMessage, RaftKind, RaftMessage};
use loglog_proto::versions::LEVELS;
use loglog_proto::{Incarnation, Index, Length, NodeId, Offset, RaftId, Term};
use loglog_storage::{LogStart, Member, Membership};

use crate::kit::LOGLOGD;
use crate::kit::stranger::{Stranger, heartbeat, raft_id};

pub(crate) const DEADLINE: Duration = Duration::from_secs(20);

pub(crate) fn program() -> &'static str {
    LOGLOGD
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
        free_min: None,
        settings: Vec::new(),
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
pub(crate) fn liar(hello: &PeerHello, members: &[RaftId]) -> StandIn {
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

/// Returns by how much the term rose meanwhile. A busy machine can raise it too.
pub(crate) fn pretend_to_be_members() -> u64 {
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
    let later_term = cluster.status(1).unwrap().term;
    assert_ne!(later_term, heartbeat(ids[0], ids[1]).term.get(), "a pretender's term was taken");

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
    later_term - term
}

/// Returns by how much the term rose while both ran. A busy machine can raise it too.
pub(crate) fn run_a_copy_of_a_member() -> u64 {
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
    let later_term = cluster.status(1).unwrap().term;
    // Not even where the original is down is it taken for it.
    cluster.kill(twin);
    until("the copy is told", DEADLINE, || told("If it has moved"));
    append(&mut appender, 50);
    cluster.restart(twin);
    let (end, _) = cluster.converge();
    assert_eq!(check_log(cluster.final_logs(end), &[appender]), 120);
    later_term - term
}
