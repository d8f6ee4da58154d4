//! Gateways whose clocks differ from the members'.

use std::path::Path;
use std::process::Command;

use loglog_integration_tests::{Daemon, http, until};
use serde_json::Value;

use crate::kit::clocks::preload;
use crate::kit::gateway::{DEADLINE, Gateway, Http, JSON, node, program};

const MONTH: u64 = 30 * 86_400;

/// A gateway whose clock is off by `shift`, and a right one.
fn gateways(dir: &Path, node: &Daemon, shift: &str) -> Option<[Gateway; 2]> {
    let mut wrong = Command::new(program("loglog-streams"));
    wrong.envs(preload()?).env("FAKETIME", shift);
    let wrong = Gateway::launch(wrong, dir, node.address(), "--data wrong");
    Some([wrong, Gateway::start(dir, node.address(), "--data right")].map(Result::unwrap))
}

fn living(seconds: u64) -> String {
    format!("{JSON}stream-ttl: {seconds}\r\n")
}

fn names(gateway: &Gateway, list: &str) -> Vec<Value> {
    let listed = Http::connect(gateway.address()).unwrap().get(list, "").unwrap();
    listed.json::<Vec<Value>>().iter().map(|it| it["name"].clone()).collect()
}

#[test]
fn a_gateway_that_is_ahead_ends_no_stream_early_and_prolongs_none() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let Some([wrong, right]) = gateways(dir.path(), &node, "+40d") else { return };
    assert_eq!(right.ask("PUT", "cart", &living(MONTH), "[1]").status, 201);
    assert_eq!(right.ask("PUT", "notes", JSON, "[1]").status, 201);
    assert_eq!(right.ask("DELETE", "notes", "", "").status, 204);
    assert_eq!(wrong.ask("POST", "cart", JSON, "2").status, 204);
    assert_eq!(wrong.ask("GET", "cart", "", "").body, "[1,2]");

    assert_eq!(wrong.ask("PUT", "short", &living(1), "").status, 201);
    until("the stream expires", DEADLINE, || names(&right, "/streams") == ["cart"]);
    assert_eq!(wrong.ask("GET", "short", "", "").status, 404);
    for gateway in [&wrong, &right] {
        assert_eq!(names(gateway, "/streams"), ["cart"]);
        assert_eq!(names(gateway, "/streams/deleted"), ["notes"]);
    }
    assert!(http::get(wrong.address(), "/health/ready").body.contains("ahead of the members'"));
}

#[test]
fn a_gateway_that_is_behind_shortens_no_lifetime_no_day_of_grace_and_no_upload() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let Some([wrong, right]) = gateways(dir.path(), &node, "-40d") else { return };
    assert_eq!(wrong.ask("PUT", "cart", &living(MONTH), "[1]").status, 201);
    assert_eq!(wrong.ask("PUT", "notes", JSON, "[1]").status, 201);
    assert_eq!(wrong.ask("DELETE", "notes", "", "").status, 204);
    assert_eq!(right.ask("GET", "cart", "", "").body, "[1]");
    assert_eq!(names(&right, "/streams/deleted"), ["notes"]);

    // Another gateway's piece drops those of requests that have begun a day ago.
    let long = format!("{:?}", vec![7; 500_000]);
    let request = Http::request("POST", "cart", JSON, &long);
    let (begin, rest) = request.split_at(request.len() - 1);
    let mut upload = Http::connect(wrong.address()).unwrap();
    upload.send(begin).unwrap();
    assert_eq!(right.ask("PUT", "other", JSON, &long).status, 201);
    upload.send(rest).unwrap();
    assert_eq!(upload.response().unwrap().status, 204);
}
