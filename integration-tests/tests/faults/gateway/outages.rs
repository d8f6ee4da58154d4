//! A gateway does not write what its clients have given up, unless that was in flight.

use std::io::Read as _;
use std::net::Shutdown;
use std::path::Path;
use std::time::Duration;

use loglog_integration_tests::daemon::{freeze, signal};
use loglog_integration_tests::layout::reserve_port;
use loglog_integration_tests::{Daemon, DaemonOptions, http, until};

use crate::kit::LOGLOGD;
use crate::kit::gateway::{DEADLINE, Gateway, Http, TEXT};

const CLIENT_TIMEOUT: Duration = Duration::from_millis(100);

fn start(dir: &Path) -> (DaemonOptions, Daemon, Gateway) {
    let options = DaemonOptions::new(LOGLOGD, dir.join("node")).set("listen.peer=");
    let options = options.set(&format!("listen.client=127.0.0.1:{}", reserve_port()));
    let node = options.start();
    let gateway = Gateway::start(dir, node.address(), "").unwrap();
    assert_eq!(gateway.ask("PUT", "s", TEXT, "first").status, 201);
    (options, node, gateway)
}

/// Sends a request, and hangs up when no answer comes.
fn give_up(gateway: &Gateway, method: &str, body: &str) {
    let mut client = Http::connect(gateway.address()).unwrap();
    client.0.get_ref().set_read_timeout(Some(CLIENT_TIMEOUT)).unwrap();
    client.send(&Http::request(method, "s", TEXT, body)).unwrap();
    assert!(client.0.read(&mut [0]).is_err(), "{method} is answered");
    client.0.get_ref().shutdown(Shutdown::Both).unwrap();
}

fn retry_and_give_up(gateway: &Gateway) {
    (0..5).for_each(|_| give_up(gateway, "POST", " retry"));
    give_up(gateway, "DELETE", "");
}

fn wait_until_cut_off(gateway: &Gateway) {
    until("it is not ready", DEADLINE, || {
        http::get(gateway.address(), "/health/ready").status == 503
    });
}

/// The stream after one more write, behind which nothing older can arrive.
fn content(gateway: &Gateway) -> String {
    until("it writes again", DEADLINE, || gateway.ask("POST", "s", TEXT, " last").status != 503);
    gateway.ask("GET", "s", "", "").body
}

#[test]
fn writes_without_a_node_get_503_or_are_given_up_and_none_is_written() {
    let dir = tempfile::tempdir().unwrap();
    let (options, node, gateway) = start(dir.path());
    node.kill();
    wait_until_cut_off(&gateway);
    assert_eq!(gateway.ask("POST", "s", TEXT, " refused").status, 503);
    retry_and_give_up(&gateway);
    let _node = options.start();
    assert_eq!(content(&gateway), "first last");
}

#[test]
fn only_the_write_in_flight_to_a_frozen_node_is_in_doubt() {
    let dir = tempfile::tempdir().unwrap();
    let (_, node, gateway) = start(dir.path());
    freeze(node.id());
    give_up(&gateway, "POST", " doubtful");
    wait_until_cut_off(&gateway);
    retry_and_give_up(&gateway);
    // The gateway has seen the clients go when it has answered a later one.
    assert_eq!(http::get(gateway.address(), "/health/live").status, 200);
    signal(node.id(), "CONT");
    assert_eq!(content(&gateway).replacen(" doubtful", "", 1), "first last");
}

#[test]
fn a_gateway_that_was_frozen_drops_the_writes_of_clients_that_have_gone() {
    let dir = tempfile::tempdir().unwrap();
    let (_, _node, gateway) = start(dir.path());
    let process = gateway.process.0.id();
    for round in 1..=10 {
        let mut known = Http::connect(gateway.address()).unwrap();
        assert_eq!(known.ask("GET", "s", "", "").unwrap().status, 200);
        freeze(process);
        let new = (0..20).map(|_| Http::connect(gateway.address()).unwrap());
        for mut client in new.chain([known]) {
            client.send(&Http::request("POST", "s", TEXT, " abandoned")).unwrap();
            // Closing would not do: a child that another test starts has the socket until `exec`.
            client.0.get_ref().shutdown(Shutdown::Both).unwrap();
        }
        signal(process, "CONT");
        assert_eq!(content(&gateway), format!("first{}", " last".repeat(round)));
    }
}
