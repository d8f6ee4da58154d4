//! An HTTP gateway of the third release that is left running after the switch.

use std::path::Path;
use std::process::Command;

use loglog_integration_tests::{http, until};

use super::{DEADLINE, programs_of};
use crate::kit::gateway::{Gateway, TEXT, node};

fn old_gateway(dir: &Path, endpoints: &str) -> Option<Gateway> {
    let program = programs_of("8f9ea458")?.join("loglog-streams");
    Some(Gateway::launch(Command::new(program), dir, endpoints, "--data old").unwrap())
}

fn health(gateway: &Gateway) -> String {
    http::get(gateway.address(), "/health/ready").body
}

fn close_if_unchanged(gateway: &Gateway, stream: &str) -> u16 {
    let found = gateway.ask("PUT", stream, TEXT, "");
    let end = found.header("stream-next-offset").unwrap();
    gateway.ask("POST", stream, &format!("if-match: {end}\r\nstream-closed: true\r\n"), "").status
}

#[test]
fn conditions_are_refused_while_an_old_gateway_writes_so_its_appends_are_kept() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let Some(old) = old_gateway(dir.path(), node.address()) else { return };
    assert_eq!(["s", "busy"].map(|it| old.ask("PUT", it, TEXT, "a").status), [201; 2]);
    let new = Gateway::start(dir.path(), node.address(), "").unwrap();
    until("health names the old gateway", DEADLINE, || {
        assert_eq!(old.ask("POST", "busy", TEXT, "x").status, 204);
        health(&new).contains("If-Match is refused")
    });
    let closing = close_if_unchanged(&new, "s");
    assert_eq!(old.ask("POST", "s", TEXT, "b").status, 204);
    assert_eq!([&old, &new].map(|it| it.ask("GET", "s", "", "").body), ["ab"; 2]);
    assert_eq!(closing, 501);
    assert_eq!(new.ask("POST", "s", TEXT, "c").status, 204);
}

#[test]
fn health_names_an_old_gateway_whose_writes_are_ignored() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let Some(old) = old_gateway(dir.path(), node.address()) else { return };
    let new = Gateway::start(dir.path(), node.address(), "").unwrap();
    assert_eq!(new.ask("PUT", "s", TEXT, "").status, 201);
    assert!(!health(&new).contains("earlier release"));
    assert_eq!(old.ask("PUT", "late", TEXT, "a").status, 201);
    until("health names the old gateway", DEADLINE, || health(&new).contains("ignore its writes"));
    assert_eq!(close_if_unchanged(&new, "s"), 204);
    assert_eq!(old.ask("GET", "late", "", "").body, "a");
}
