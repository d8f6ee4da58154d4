//! The port for nodes takes the certificates of this cluster's nodes, each for itself.

use loglog::Node;
use loglog_integration_tests::cluster::CLUSTER;
use loglog_integration_tests::layout::NodeLocation;
use loglog_proto::NodeId;
use loglog_proto::certificates::PEER_PROTOCOL;
use loglog_proto::manage::{Change, NewMember};

use crate::kit::access::wire::Impostor;
use crate::kit::access::{
    Certs, assert_says, audited, known, loglog_as, manage, printed, refusal, run,
};

#[tokio::test]
async fn a_follower_inside_a_program_appends_under_its_own_name() {
    let (certs, dir) = (Certs::new(), tempfile::tempdir().unwrap());
    let (first, second) = (NodeLocation::here(), NodeLocation::here());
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
fn what_answers_with_a_clients_certificate_is_not_taken_in() {
    let certs = Certs::new();
    let node = certs.daemon().set(&format!("listen.peer={}", NodeLocation::here().peer)).start();
    let impostor = Impostor::start(&certs.client("orders"), PEER_PROTOCOL, None);
    let address = Some(impostor.address.clone());
    let new = NewMember { node: NodeId::new(2).unwrap(), peer: address.clone(), client: address };
    let (mut operator, _) = known(node.address(), &certs.path("node-1"));
    let why = "what answers there has no node's certificate";
    assert_says(refusal(operator.ask(manage(Change::Add(new), false))), why);
    assert_eq!(audited(&node, why).len(), 1);
    assert_eq!(impostor.heard().bytes, 0);
}
