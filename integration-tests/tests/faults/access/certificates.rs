//! Which certificates of clients a node accepts, and what it says of the others.

use std::time::{Duration, SystemTime};

use loglog_integration_tests::until;
use rcgen::{BasicConstraints, CustomExtension, DnType, IsCa, Issuer, KeyPair};

use crate::kit::access::certificates::assert_refused;
use crate::kit::access::{
    Certs, DEADLINE, knock, known, loglog_as, params, printed, run, text, wait_for_record,
    write_private,
};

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
fn a_revoked_certificate_is_refused_and_its_connections_end() {
    let certs = Certs::new();
    let node = certs.daemon().start();
    let mut params = params(&["orders"]);
    params.serial_number = Some(42.into());
    let orders = certs.odd("orders", &params);
    let (mut open, _) = known(node.address(), &orders);
    let (mut other, _) = known(node.address(), &certs.client("reports"));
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
    while open.receive().is_some() {}
    crate::kit::bad_input::still_serves(&mut other);

    // The list says nothing about the cluster's next authority.
    let next = Certs::new();
    let both = text(&certs.path("ca.crt")) + &text(&next.path("ca.crt"));
    for folder in [certs.path("node-1"), next.client("orders")] {
        write_private(&folder.join("ca.crt"), &both);
    }
    until("it is accepted", DEADLINE, || knock(node.address(), &next.path("orders"), None).is_ok());
}

#[test]
fn wrong_clocks_and_long_chains_are_accepted_and_huge_certificates_are_not() {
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

    if let Some(faketime) = crate::kit::clocks::preload() {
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
