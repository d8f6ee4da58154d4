//! Which certificates of clients a node accepts, and what it says of the others.

use std::path::Path;
use std::time::{Duration, SystemTime};

use chrono::{DateTime, Utc};
use loglog_integration_tests::cluster::CLUSTER;
use loglog_integration_tests::{Daemon, until};
use loglog_proto::response::ResponseBody;
use rcgen::{BasicConstraints, CustomExtension, DnType, IsCa, Issuer, KeyPair};

use super::kit::*;

/// The holder of `dir` is not welcome, one audit record says `why`, and others are served.
fn assert_refused(node: &Daemon, certs: &Certs, dir: &Path, why: &str) {
    let answer = knock(node.address(), dir, None);
    assert!(!matches!(answer, Ok(ResponseBody::Welcome(_))), "{why}");
    assert_eq!(audited(node, why).len(), 1);
    printed(&run(loglog_as(node.address(), &certs.client("others")).arg("append")));
}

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
    assert_says(knock(node.address(), &stranger, None).unwrap_err(), "alert");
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
fn a_connection_ends_with_its_certificate() {
    let certs = Certs::new();
    let node = certs.daemon().start();
    let mut params = params(&["orders"]);
    params.not_after = (SystemTime::now() + Duration::from_secs(10)).into();
    let (mut client, _) = known(node.address(), &certs.odd("orders", &params));
    assert_eq!(client.receive(), None);
    assert!(SystemTime::now() + Duration::from_secs(2) > params.not_after, "not before");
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

#[test]
fn a_revoked_certificate_is_refused() {
    let certs = Certs::new();
    let node = certs.daemon().start();
    let mut params = params(&["orders"]);
    params.serial_number = Some(42.into());
    let orders = certs.odd("orders", &params);
    known(node.address(), &orders);
    let revoked = rcgen::RevokedCertParams {
        serial_number: 42.into(),
        revocation_time: params.not_before,
        reason_code: None,
        invalidity_date: None,
    };
    let list = rcgen::CertificateRevocationListParams {
        this_update: params.not_before,
        next_update: params.not_after,
        crl_number: 1.into(),
        issuing_distribution_point: None,
        revoked_certs: vec![revoked],
        key_identifier_method: rcgen::KeyIdMethod::Sha256,
    };
    let list = list.signed_by(&certs.issuer()).unwrap().pem().unwrap();
    write_private(&certs.path("node-1/ca.crl"), &list);
    wait_for_record(&node, "read the certificates again");
    assert_refused(&node, &certs, &orders, "the certificate of 'orders' was revoked");

    // The list says nothing about the cluster's next authority.
    let next = Certs::new();
    let both = text(&certs.path("ca.crt")) + &text(&next.path("ca.crt"));
    for folder in [certs.path("node-1"), next.client("orders")] {
        write_private(&folder.join("ca.crt"), &both);
    }
    until("it is accepted", DEADLINE, || knock(node.address(), &next.path("orders"), None).is_ok());
}

#[test]
fn n36_wrong_clocks_and_long_chains_are_accepted_and_huge_certificates_are_not() {
    let certs = Certs::new();
    let options = certs.daemon();
    // A company's root, two authorities below it, and the client's certificate.
    let (mut issuer, mut chain) = (None, Vec::new());
    for name in ["root", "region", "team"] {
        let mut authority = params(&[]);
        authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        authority.distinguished_name.push(DnType::CommonName, name);
        let key = KeyPair::generate().unwrap();
        let signed = match &issuer {
            Some(issuer) => authority.signed_by(&key, issuer),
            None => authority.self_signed(&key),
        };
        chain.insert(0, signed.unwrap().pem());
        issuer = Some(Issuer::new(authority, key));
    }
    write_private(&certs.path("node-1/ca.crt"), &(text(&certs.path("ca.crt")) + &chain[2]));
    let key = KeyPair::generate().unwrap();
    chain.insert(0, params(&["orders"]).signed_by(&key, &issuer.unwrap()).unwrap().pem());
    let node = options.start();
    let orders = certs.folder("orders", &chain.concat(), &key);
    printed(&run(loglog_as(node.address(), &orders).arg("append")));

    if let Some(faketime) = crate::clocks::preload() {
        for offset in ["-10m", "+10m"] {
            let mut command = loglog_as(node.address(), &certs.client("reports"));
            printed(&run(command.envs(&faketime).env("FAKETIME", offset).arg("end")));
        }
    }

    let names: Vec<String> = (0..200).map(|number| format!("name-{number}")).collect();
    let mut huge = params(&names.iter().map(String::as_str).collect::<Vec<_>>());
    assert_refused(&node, &certs, &certs.odd("many", &huge), "at most 100 names, not 200");
    huge.custom_extensions.push(CustomExtension::from_oid_content(&[1, 2, 3], vec![0; 64 << 10]));
    assert_refused(&node, &certs, &certs.odd("huge", &huge), "more than 64 KiB");
}
