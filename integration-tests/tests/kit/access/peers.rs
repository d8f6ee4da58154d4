//! What the tests in `access::peers` share.

use std::path::Path;

use loglog_client::Code;
use loglog_integration_tests::cluster::CLUSTER;
use loglog_integration_tests::until;
use loglog_proto::certificates::PEER_PROTOCOL;
use loglog_proto::error::Refusal;
use loglog_proto::manage::Change;
use loglog_proto::peer::PeerHello;
use loglog_proto::versions::LEVELS;
use loglog_proto::{Incarnation, Index, NodeId, RaftId};

use crate::kit::access::{
    DEADLINE, Secured, assert_says, known, loglog_as, manage, params, printed, run, silent,
};
use crate::kit::stranger::Stranger;
use crate::kit::strangers::take_over;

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
        free_min: None,
        settings: Vec::new(),
    };
    let port = match dir {
        Some(dir) => Stranger(silent(secured.cluster.peer(to), dir, PEER_PROTOCOL)),
        None => Stranger::at(&secured.cluster, to),
    };
    take_over(port, &hello).expect("a refusal")
}

/// The cluster's term must grow by less than `terms`.
pub(crate) fn speak_for_others(terms: u64) {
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
        assert!(secured.status(id).term < term + terms);
        until("it is linked to both peers", DEADLINE, || secured.status(id).trouble.is_none());
    }
    until("each attack has its audit record", DEADLINE, || {
        secured.cluster.text(1).matches("to connect as a node").count() == 6
    });
}
