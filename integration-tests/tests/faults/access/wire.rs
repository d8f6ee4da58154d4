//! Nobody on the wire talks a node or a client out of TLS, or leads it elsewhere.

use std::collections::BTreeSet;

use loglog_integration_tests::until;
use loglog_proto::NodeId;
use loglog_proto::certificates::CLIENT_PROTOCOL;
use loglog_proto::response::{MemberAddress, ResponseBody};
use tokio::runtime::Runtime;

use crate::kit::access::wire::Impostor;
use crate::kit::access::{Certs, DEADLINE, client, knock, params};

#[test]
fn a_false_welcome_leads_no_payload_elsewhere_and_to_30_addresses_at_most() {
    let certs = Certs::new();
    let node = certs.daemon().start();
    let orders = certs.client("orders");
    let Ok(ResponseBody::Welcome(mut welcome)) = knock(node.address(), &orders, None) else {
        panic!("not welcome")
    };
    let evil = certs.odd("evil", &params(&["evil"]));
    let evil: Vec<_> = (0..40).map(|_| Impostor::start(&evil, CLIENT_PROTOCOL, None)).collect();
    let member = |(node, evil): (u32, &Impostor)| MemberAddress {
        node: NodeId::new(node).unwrap(),
        address: evil.address.clone(),
    };
    welcome.members = (2..100_002).zip(evil.iter().cycle()).map(member).collect();
    welcome.leader = Some(welcome.node);
    let welcome = Some(ResponseBody::Welcome(welcome));
    let liar = Impostor::start(&certs.path("node-1"), CLIENT_PROTOCOL, welcome);
    let runtime = Runtime::new().unwrap();
    let client = runtime.block_on(client(&liar.address, &orders));
    runtime.spawn(async move { client.append(vec![7; 100_000]).await });
    let tried = || (0..40).filter(|at| evil[*at].heard().handshakes > 1).collect::<BTreeSet<_>>();
    until("the payload is sent", DEADLINE, || liar.heard().bytes > 100_000 && tried().len() >= 30);
    assert_eq!(evil.iter().filter(|it| it.heard().handshakes > 0).count(), 30);
    assert!(evil.iter().all(|it| it.heard().bytes == 0));
}
