//! The port for nodes takes the certificates of this cluster's nodes, each for itself.

use std::path::Path;

use loglog::Node;
use loglog_client::Code;
use loglog_integration_tests::cluster::CLUSTER;
use loglog_integration_tests::layout::Place;
use loglog_integration_tests::until;
use loglog_proto::certificates::PEER_PROTOCOL;
use loglog_proto::error::Refusal;
use loglog_proto::manage::{Change, NewMember};
use loglog_proto::peer::PeerHello;
use loglog_proto::versions::LEVELS;
use loglog_proto::{Incarnation, Index, NodeId, RaftId};

use super::kit::*;
use super::wire::Impostor;
use crate::slack;
use crate::stranger::Stranger;
use crate::strangers::take_over;

/// Says hello as node `from` with newer members, then sends the highest term and a snapshot.
fn attack(secured: &Secured, from: u32, to: u32, dir: Option<&Path>) -> Refusal {
    let raft_id = |id| {
        let incarnation = u32::from_str_radix(&secured.status(id).incarnation, 16).unwrap();
        RaftId::new(NodeId::new(id).unwrap(), Incarnation::new(incarnation).unwrap())
    };
    let hello = PeerHello {
        levels: LEVELS,
        cluster: CLUSTER.parse().unwrap(),
        from: raft_id(from),
        to: raft_id(to),
        membership: Index::new(1 << 61),
        life: 1,
        secret: 7,
        address: "127.0.0.1:9".to_owned(),
        admin_address: String::new(),
        receipts: Vec::new(),
    };
    let port = match dir {
        Some(dir) => Stranger(silent(secured.cluster.peer(to), dir, PEER_PROTOCOL)),
        None => Stranger::at(&secured.cluster, to),
    };
    take_over(port, &hello).expect("a refusal")
}

#[test]
fn n12_n13_n14_only_its_own_certificate_speaks_for_a_node() {
    let secured = Secured::start("");
    let orders = secured.certs.client("orders");
    let loglog = |command| printed(&run(loglog_as(&secured.endpoints(), &orders).arg(command)));
    loglog("append");
    let (mut operator, _) = known(secured.cluster.client(secured.leader()), &orders);
    let mut members = || match operator.ask(manage(Change::List, false)) {
        loglog_proto::response::ResponseBody::Managed(it) => {
            it.members.into_iter().map(|it| (it.incarnation, it.peer)).collect::<Vec<_>>()
        }
        other => panic!("{other:?}"),
    };
    let (members_before, term) = (members(), secured.status(1).term);

    for (from, to) in [(1, 2), (1, 3), (2, 1), (2, 3), (3, 1), (3, 2)] {
        assert_says(attack(&secured, from, to, None), "this port speaks TLS only");
        assert_says(attack(&secured, from, to, Some(&orders)), "has no node's certificate");
    }
    let refused = attack(&secured, 3, 1, Some(&secured.folder(2)));
    assert_eq!(refused.code, Code::WrongNode);
    assert_eq!(refused.message, "the certificate is node 2's, not node 3's");
    let staging = params(&["node-2.00000000000000aa.loglog", "node.loglog"]);
    let staging = secured.certs.odd("staging", &staging);
    assert_eq!(attack(&secured, 2, 1, Some(&staging)).code, Code::WrongCluster);

    loglog("append");
    assert_eq!(loglog("read"), "a line\na line\n");
    assert_eq!(members(), members_before);
    for id in 1..=3 {
        // Beside other tests, a stall may cause an election.
        assert!(secured.status(id).term < term + u64::from(slack()));
        until("it is linked to both peers", DEADLINE, || secured.status(id).trouble.is_none());
    }
    until("each attack has its audit record", DEADLINE, || {
        secured.cluster.text(1).matches("to connect as a node").count() == 6
    });
}

#[tokio::test]
async fn n15_a_follower_inside_a_program_appends_under_its_own_name() {
    let (certs, dir) = (Certs::new(), tempfile::tempdir().unwrap());
    let (first, second) = (Place::here(), Place::here());
    let leader = certs.daemon_with("").set(&format!("listen.peer={}", first.peer)).start();
    let builder = Node::builder().data_dir(dir.path()).join(CLUSTER.parse().unwrap());
    let builder = builder.set("node.id", "2").set("tls.dir", certs.node(2).to_str().unwrap());
    let builder = builder.member(1, &first.peer, leader.address());
    let builder = builder.listen(&second.client).listen_peers(&second.peer);
    let follower = builder.set("data.free_min", "1 MiB").start().await.unwrap();
    let add = ["members", "add", "2", "--peer", &second.peer, "--client", &second.client];
    printed(&run(loglog_as(leader.address(), &certs.path("node-1")).args(add).arg("--learner")));
    follower.log().append("from inside").await.unwrap();
    follower.log().release("anything").await.unwrap();
    assert_eq!(audited(&leader, "release 'anything'")[0]["who"], "node-2");
    follower.shutdown().await.unwrap();
}

#[test]
fn n16_what_answers_with_a_clients_certificate_is_not_taken_in() {
    let certs = Certs::new();
    let node = certs.daemon().set(&format!("listen.peer={}", Place::here().peer)).start();
    let impostor = Impostor::start(&certs.client("orders"), PEER_PROTOCOL, None);
    let address = Some(impostor.address.clone());
    let new = NewMember { node: NodeId::new(2).unwrap(), peer: address.clone(), client: address };
    let (mut operator, _) = known(node.address(), &certs.path("node-1"));
    let why = "what answers there has no node's certificate";
    assert_says(refusal(operator.ask(manage(Change::Add(new), false))), why);
    assert_eq!(audited(&node, why).len(), 1);
    assert_eq!(impostor.heard().bytes, 0);
}
