//! Which certificates of clients a node accepts, and what it says of the others.

use std::time::SystemTime;

use chrono::{DateTime, Utc};
use loglog_integration_tests::cluster::CLUSTER;
use loglog_proto::certificates::CLIENT_PROTOCOL;

use crate::kit::access::certificates::assert_refused;
use crate::kit::access::{
    Certs, DAY, assert_says, loglog_as, params, run, says, silent, text, write_private,
};

fn day(time: SystemTime) -> String {
    DateTime::<Utc>::from(time).format("%Y-%m-%d").to_string()
}

#[test]
fn n01_a_certificate_of_another_authority_is_refused() {
    let (certs, others) = (Certs::new(), Certs::new());
    let node = certs.daemon().start();
    let stranger = others.client("orders");
    let refused = run(loglog_as(node.address(), &stranger).arg("append"));
    assert_says(says(&refused), "the node has a certificate that ca.crt does not vouch for");
    assert_eq!(refused.status.code(), Some(1), "a retry cannot help");
    write_private(&stranger.join("ca.crt"), &text(&certs.path("ca.crt")));
    assert_refused(&node, &certs, &stranger, "a certificate that ca.crt does not vouch for");
    // Without a hello, whose write could meet the closed connection before the alert is read.
    let mut listener = silent(node.address(), &stranger, CLIENT_PROTOCOL);
    assert_says(listener.try_receive().unwrap_err(), "alert");
}

#[test]
fn n02_n03_a_certificate_counts_only_while_it_is_valid() {
    let certs = Certs::new();
    let node = certs.daemon().start();
    let valid_from = |begin: SystemTime| {
        let mut params = params(&["orders"]);
        params.not_before = begin.into();
        params.not_after = (begin + DAY).into();
        certs.odd("orders", &params)
    };
    let now = SystemTime::now();
    let why = format!("the certificate of 'orders' ended on {}: issue a new one", day(now - DAY));
    let ended = valid_from(now - 2 * DAY);
    assert_refused(&node, &certs, &ended, &why);
    assert_says(says(&run(loglog_as(node.address(), &ended).arg("end"))), &why);
    let why = format!("begins on {}, and this machine's clock says 20", day(now + 2 * DAY));
    assert_refused(&node, &certs, &valid_from(now + 2 * DAY), &why);
}

#[test]
fn n15_a_certificate_has_one_owner_and_is_made_for_clients() {
    let certs = Certs::new();
    let node = certs.daemon().start();
    let both = certs.odd("both", &params(&["orders", &format!("node-1.{CLUSTER}.loglog")]));
    assert_refused(&node, &certs, &both, "names a client and a node");
    let mut params = params(&["orders"]);
    params.extended_key_usages.clear();
    assert_refused(&node, &certs, &certs.odd("any", &params), "extended key usage clientAuth");
    certs.make(&["node", "7", "--cluster", "00000000000000aa"]);
    assert_refused(&node, &certs, &certs.path("node-7"), "is no member of this cluster");
}
