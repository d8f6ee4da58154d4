//! One connection to a peer port, by a program that is no node.

use loglog_integration_tests::RawClient;
use loglog_integration_tests::appender::Appender;
use loglog_integration_tests::cluster::CLUSTER;
use loglog_proto::error::Code;
use loglog_proto::peer::{Announcement, PEER_FRAME_BYTES_MAX, PeerHello, PeerMessage};
use loglog_proto::request::RequestBody;
use loglog_proto::versions::{LEVELS, Versions};
use loglog_proto::{ClusterId, Incarnation, Index, Length, NodeId, RaftId};

use crate::kit::cluster::{append, check, start};
use crate::kit::stranger::{Stranger, heartbeat, raft_id};

#[test]
fn s22_a_stranger_at_the_peer_port_is_refused_and_told_why() {
    let cluster = start();
    let mut appender = Appender::new(1, cluster.clients());
    append(&mut appender, 1, 5);
    let id: ClusterId = CLUSTER.parse().unwrap();
    let (own, friend) = (raft_id(&cluster, 1), raft_id(&cluster, 2));
    let hello = PeerHello {
        levels: LEVELS,
        cluster: id,
        from: friend,
        to: own,
        membership: Index::new(1),
        life: 1,
        secret: 1,
        address: String::new(),
        admin_address: String::new(),
        receipts: Vec::new(),
        free_min: None,
        settings: Vec::new(),
    };
    let wrong =
        Incarnation::new(friend.incarnation().get() ^ 1).unwrap_or(Incarnation::new(2).unwrap());
    let cases = [
        (
            PeerHello { cluster: ClusterId::new(5).unwrap(), ..hello.clone() },
            Code::WrongCluster,
            "cluster",
        ),
        (
            PeerHello { levels: Versions { oldest: 90, newest: 99 }, ..hello.clone() },
            Code::Version,
            "update this node",
        ),
        (
            PeerHello { from: RaftId::new(NodeId::new(9).unwrap(), wrong), ..hello.clone() },
            Code::NotMember,
            "no member",
        ),
        (
            PeerHello { from: RaftId::new(friend.node(), wrong), ..hello.clone() },
            Code::NotMember,
            "no member",
        ),
        (
            PeerHello { to: RaftId::new(own.node(), wrong), ..hello.clone() },
            Code::WrongNode,
            "not the node",
        ),
        (PeerHello { from: own, ..hello.clone() }, Code::WrongNode, "own id"),
        // Node 2 is asked, and says that it was not its own.
        (hello.clone(), Code::Forbidden, "another process"),
    ];
    for (hello, code, says) in cases {
        let mut stranger = Stranger::at(&cluster, 1);
        stranger.say(&PeerMessage::Hello(hello.clone()));
        let refusal = stranger.refusal();
        assert!(refusal.code == code && refusal.message.contains(says), "{hello:?}: {refusal}");
    }
    let announcement = Announcement {
        levels: LEVELS,
        cluster: id,
        node: friend.node(),
        incarnation: wrong,
        is_formed: false,
        segment_bytes_max: Length::new(1 << 20),
    };
    for (announcement, code) in [
        (announcement, Code::NotMember),
        (Announcement { node: own.node(), ..announcement }, Code::WrongNode),
        (Announcement { node: NodeId::new(4).unwrap(), ..announcement }, Code::NotMember),
    ] {
        let mut stranger = Stranger::at(&cluster, 1);
        stranger.say(&PeerMessage::Announce(announcement));
        assert_eq!(stranger.refusal().code, code, "{announcement:?}");
    }
    let mut stranger = Stranger::at(&cluster, 1);
    stranger.say(&PeerMessage::Raft(Box::new(heartbeat(friend, own))));
    assert_eq!(stranger.refusal().code, Code::BadRequest, "nobody is heard before the handshake");
    for (garbage, says) in [
        (&b"\0\0\0\x15GET / HTTP/1.1, please"[..], ""),
        (&u32::try_from(PEER_FRAME_BYTES_MAX + 1).unwrap().to_be_bytes(), "limit"),
        (&u32::MAX.to_be_bytes(), "limit"),
        (b"\0\0\0\0", ""),
    ] {
        let mut stranger = Stranger::at(&cluster, 1);
        stranger.0.send_bytes(garbage).unwrap();
        let refusal = stranger.refusal();
        assert!(
            refusal.code == Code::BadRequest && refusal.message.contains(says),
            "{garbage:?}: {refusal}"
        );
    }
    let mut client = RawClient::silent(cluster.peer(1));
    let greeting = RequestBody::hello(None);
    client.send(greeting).unwrap();
    let refusal = Stranger(client).refusal();
    assert!(refusal.message.contains("for nodes, not for clients"), "{refusal}");

    let mut peer = Stranger(RawClient::silent(cluster.client(1)));
    peer.say(&PeerMessage::Hello(hello));
    let Some(PeerMessage::Refused(refusal)) = peer.hear() else { panic!("not refused") };
    println!("a peer at the client port is told: {refusal}");
    assert_eq!(refusal.code, Code::BadRequest);

    append(&mut appender, 1, 5);
    check(&cluster, &[appender]);
    for id in cluster.ids() {
        let status = cluster.status(id).unwrap();
        assert_eq!(
            (status.restarts, status.term),
            (0, cluster.status(1).unwrap().term),
            "{status:?}"
        );
    }
}

#[test]
fn s35_a_node_tells_the_segment_limit_of_its_cluster_whatever_it_is_configured_with_since() {
    let mut cluster = start();
    let friend = raft_id(&cluster, 2);
    cluster.stop(1);
    cluster.launch_under(1, &["env", "LOGLOGD_SEGMENT__BYTES_MAX=2 MiB"]);
    cluster.serves(1);
    let late = Announcement {
        levels: LEVELS,
        cluster: CLUSTER.parse().unwrap(),
        node: friend.node(),
        incarnation: friend.incarnation(),
        is_formed: false,
        segment_bytes_max: Length::new(1 << 20),
    };
    let ask = |segment_bytes_max| {
        let mut stranger = Stranger::at(&cluster, 1);
        stranger.say(&PeerMessage::Announce(Announcement { segment_bytes_max, ..late }));
        stranger
    };
    let Some(PeerMessage::Announced(theirs)) = ask(late.segment_bytes_max).hear() else { panic!() };
    assert_eq!(theirs.segment_bytes_max, late.segment_bytes_max);
    // So a node that has not formed yet does not form with another limit than the others.
    let refusal = ask(Length::new(2 << 20)).refusal();
    assert!(refusal.message.contains("segment.bytes_max"), "{refusal}");
}
