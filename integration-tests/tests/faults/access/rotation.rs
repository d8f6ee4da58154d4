//! A cluster gets TLS, new certificates and a new authority while it takes appends.

use std::time::{Duration, SystemTime};

use loglog_integration_tests::cluster::CLUSTER;
use loglog_integration_tests::until;
use loglog_proto::Sequence;
use loglog_proto::request::{RequestBody, Upload};
use loglog_proto::response::ResponseBody;
use tokio::runtime::Runtime;

use crate::kit::access::rotation::rotate_beside_appends;
use crate::kit::access::{
    DEADLINE, Secured, append, assert_says, client, known, loglog_as, params, run, says,
};

#[test]
fn no_append_fails_from_plain_to_tls_through_100_rotations_and_to_a_new_authority() {
    rotate_beside_appends();
}

#[test]
fn a_cluster_whose_certificates_end_goes_on_and_takes_no_new_connections() {
    let runtime = Runtime::new().unwrap();
    let mut secured = Secured::start("");
    secured.leader();
    let orders = secured.certs.client("orders");
    // After an election a client could not connect anew, so it has a connection to each node.
    let mut clients = [1, 2, 3].map(|id| known(secured.cluster.client(id), &orders));
    let monitor = runtime.block_on(client(secured.cluster.client(1), &orders));
    let is_troubled = |words: &str| {
        runtime.block_on(monitor.status()).unwrap().trouble.is_some_and(|it| it.contains(words))
    };
    until("all nodes are linked", DEADLINE, || {
        (1..=3).all(|id| secured.cluster.text(id).matches("linked to a peer").count() >= 2)
    });
    let ends = SystemTime::now() + Duration::from_secs(15);
    for id in 1..=3 {
        let mut params = params(&[&format!("node-{id}.{CLUSTER}.loglog"), "node.loglog"]);
        params.not_after = ends.into();
        secured.certs.odd(&format!("node-{id}"), &params);
    }
    secured.reload();
    until("it warns", DEADLINE, || is_troubled("certificate ends within a day"));
    until("they have ended", DEADLINE, || {
        is_troubled("certificate has ended") && SystemTime::now() > ends + Duration::from_secs(1)
    });
    // As our client does. A follower could not open a connection to fetch it.
    let payload = [7; 5000];
    for (client, writer) in &mut clients {
        let upload = Upload::one(*writer, Sequence::new(1), payload.to_vec().into());
        assert_eq!(client.ask(RequestBody::Upload(upload)), ResponseBody::Uploaded);
    }
    until("an append is acknowledged", DEADLINE, || {
        clients.iter_mut().any(|(client, writer)| {
            let answer = client.ask(append(*writer, 1, &payload));
            matches!(answer, ResponseBody::Appended(_))
        })
    });
    let refused = run(loglog_as(&secured.endpoints(), &orders).arg("end"));
    assert_says(says(&refused), "the certificate of the node ended on");

    secured.cluster.stop(3);
    secured.cluster.launch(3);
    assert_eq!(secured.cluster.ended(3).code(), Some(2));
    assert_says(secured.cluster.text(3), "issue a new one");
    secured.certs.node(3);
    secured.cluster.restart(3);
    until("both sides say why", DEADLINE, || {
        secured.cluster.text(3).contains("the certificate of the node ended on")
            && secured.cluster.text(1).contains("says that our certificate has ended")
    });
}
