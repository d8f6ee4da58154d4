//! Certificates, tokens, and pages of other sites.

use std::fs;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;

use loglog_integration_tests::until;

use crate::kit::gateway::{DEADLINE, Gateway, Http, loglog, node};

#[test]
fn other_machines_and_other_sites_must_be_allowed() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let start = |options| Gateway::start(dir.path(), node.address(), options);
    assert!(start("--listen 0.0.0.0:0").err().unwrap().contains("--serve-tls"));
    let gateway = start("--allow-origin https://app.example").unwrap();
    let from = |origin: &str| gateway.ask("PUT", "s", &format!("origin: {origin}\r\n"), "");
    assert_eq!(
        ["https://evil.example", "null", "http://localhost"].map(|it| from(it).status),
        [403, 403, 201]
    );
    assert_eq!(
        from("https://app.example").header("access-control-allow-origin"),
        Some("https://app.example")
    );
    let mut rebound = Http::connect(gateway.address()).unwrap();
    rebound.send("GET /v1/stream/s HTTP/1.1\r\nhost: evil.example\r\n\r\n").unwrap();
    assert_eq!(rebound.response().unwrap().status, 403);
}

#[test]
fn an_upload_ends_with_its_right() {
    let dir = tempfile::tempdir().unwrap();
    let (dir, file) = (dir.path(), dir.path().join("access"));
    let [token, line] = loglog(dir, "certs token orders");
    fs::write(&file, format!("[orders]\nmay = [\"append\"]\n{line}")).unwrap();
    fs::set_permissions(&file, Permissions::from_mode(0o600)).unwrap();
    let node = node(dir);
    let gateway = Gateway::start(dir, node.address(), "--access access").unwrap();
    let headers = format!("authorization: Bearer {}\r\n", token.trim());
    let mut upload = Http::connect(gateway.address()).unwrap();
    upload.send(Http::request("PUT", "s", &headers, "!").trim_end_matches('!')).unwrap();
    fs::write(&file, "").unwrap();
    until("the token is unknown", DEADLINE, || gateway.ask("GET", "s", &headers, "").status == 401);
    upload.send("!").unwrap();
    assert_eq!(upload.response().unwrap().status, 401);
}
