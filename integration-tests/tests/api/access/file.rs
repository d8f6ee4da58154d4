//! Access files that nodes and gateways refuse, and odd ones that they take.

use loglog_integration_tests::http::get;
use loglog_integration_tests::until;

use crate::kit::access::{Certs, DEADLINE, assert_says};
use crate::kit::daemon;
use crate::kit::gateway::{Gateway, Http, node, write_access};

const CURE: &str = "line 3: `names` is for writers and cursors";

fn with_name(name: &str) -> String {
    format!("[billing]\nmay = ['read']\nnames = ['mailer', '{name}']\n")
}

#[test]
fn names_that_are_meant_to_limit_a_client_stop_the_start() {
    let certs = Certs::new();
    for name in ["stream:billing/", "topic:bills", " Groups: *", "transaction:a", "/v1/stream/a"] {
        let file = certs.rights(&with_name(name));
        let (status, said) = daemon(&certs.0).set(&format!("access.file={file}")).start_refused();
        assert!(status.code() == Some(2) && said.contains(CURE), "{name}: {said}");
    }
}

#[test]
fn a_separate_gateway_takes_such_names_neither_at_its_start_nor_later() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let start = || Gateway::start(dir.path(), node.address(), "--access access");
    write_access(dir.path(), &with_name("streams/checkpoint"));
    let gateway = start().unwrap();
    write_access(dir.path(), &with_name("stream:billing/"));
    until("health tells", DEADLINE, || get(gateway.address(), "/health/ready").body.contains(CURE));
    drop(gateway);
    assert_says(start().err().unwrap(), CURE);
}

#[test]
fn a_node_keeps_its_access_file_if_the_new_one_has_such_names() {
    let certs = Certs::new();
    let file = certs.rights(&with_name("jobs/"));
    let node = daemon(&certs.0).set(&format!("access.file={file}")).start();
    certs.rights(&with_name("topic:bills"));
    until("health tells", DEADLINE, || get(node.admin(), "/health/ready").body.contains(CURE));
}

/// A made-up key, and its token with `"alg": "Ed25519"` and `"aud": []`.
const KEY: &str = "7uIa3O6DJIbHWcz5KMBciA1aJMk-7mE1PvPV0Tq1EuI";
const TOKEN: &str = "eyJhbGciOiJFZDI1NTE5In0.\
    eyJpc3MiOiJsb2dpbiIsInN1YiI6IjE3IiwiYXVkIjpbXSwiZXhwIjoyNTM0MDIzMDA3OTl9.\
    hMUcbvcebvEhGWTa354vBwfF55yC0fKg805ILCStn7koI6sE_Nbb6EQuv6vaeLSyF39_XoLkn86mDXGqBf9ABw";

#[test]
fn a_token_by_rfc_9864_passes_and_a_malformed_key_beside_its_key_is_told() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let set = serde_json::json!({ "keys": [
        { "kty": "EC", "crv": "P-256", "x": "AA", "y": "AA" },
        { "kty": "OKP", "crv": "Ed25519", "alg": "Ed25519", "x": KEY },
    ]});
    let section = format!("[login]\nread = ['stream:{{sub}}']\njwt_public_key = '''{set}'''");
    write_access(dir.path(), &section);
    let gateway = Gateway::start(dir.path(), node.address(), "--access access").unwrap();
    let status = |token: &str| {
        let header = format!("authorization: Bearer {token}\r\n");
        Http::connect(gateway.address()).unwrap().get("/streams", &header).unwrap().status
    };
    assert_eq!([TOKEN, &TOKEN.replace(".hMUc", ".hMUd")].map(status), [200, 401]);
    until("health tells", DEADLINE, || {
        let health = get(gateway.address(), "/health/ready").body;
        health.contains("line 3 of the access file has a malformed key")
    });
}
