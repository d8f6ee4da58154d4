//! A gateway's store is damaged, holds much less than it did, or outlives its log. Where a test
//! withholds the hold, the store has all data.

use std::fs;
use std::path::Path;
use std::process::Command;

use loglog_client::{Client, Offset, block_on};
use loglog_integration_tests::daemon::signal;
use loglog_integration_tests::{DaemonOptions, http, until};

use crate::kit::gateway::{DEADLINE, Gateway, TEXT, loglog, node, program, withhold};

const FILE: &str = "loglog-streams-data/streams-1.redb";

/// Stops it in order, so that its store has all entries.
fn stop(mut gateway: Gateway) {
    signal(gateway.process.0.id(), "TERM");
    assert!(gateway.process.0.wait().unwrap().success());
}

/// Flips one bit wherever the store has `text`.
fn damage(dir: &Path, text: &str) {
    let mut bytes = fs::read(dir.join(FILE)).unwrap();
    let found = (0..bytes.len()).filter(|at| bytes[*at..].starts_with(text.as_bytes()));
    let found: Vec<_> = found.collect();
    assert!(!found.is_empty());
    found.iter().for_each(|at| bytes[at + text.len() - 1] ^= 8);
    fs::write(dir.join(FILE), bytes).unwrap();
}

/// Its complaint, if the store is not sound.
fn check(dir: &Path) -> Result<(), String> {
    let output =
        Command::new(program("loglog-streams")).current_dir(dir).arg("check").output().unwrap();
    output.status.success().then_some(()).ok_or(String::from_utf8(output.stderr).unwrap())
}

fn is_ready(gateway: &Gateway) -> bool {
    http::get(gateway.address(), "/health/ready").status == 200
}

/// Until then every answer must be an error of the server.
fn wait_for_text(gateway: &Gateway, stream: &str, text: &str) {
    until("the stream is mended", DEADLINE, || {
        let answer = gateway.ask("GET", stream, "", "");
        assert!(answer.status >= 500 || answer.body == text, "{answer:?}");
        answer.status == 200
    });
    until("the gateway is ready", DEADLINE, || is_ready(gateway));
}

#[test]
fn damage_in_data_paths_and_settings_is_found_and_mended_from_the_log() {
    [true, false].into_iter().for_each(find_and_mend_damage);
}

fn find_and_mend_damage(has_hold: bool) {
    let dir = tempfile::tempdir().unwrap();
    let (dir, node) = (dir.path(), node(dir.path()));
    if !has_hold {
        withhold(node.address());
    }
    let start = || Gateway::start(dir, node.address(), "").unwrap();
    assert!(check(dir).unwrap_err().contains("has no store"));
    let gateway = start();
    gateway.ask("PUT", "ledger", TEXT, "amount 1000");
    assert!(check(dir).unwrap_err().contains("stop that gateway"));
    stop(gateway);
    for text in ["amount 1", "/v1/stream/ledger", "text/plain"] {
        damage(dir, text);
        assert!(check(dir).unwrap_err().contains("damaged"));
        let gateway = start();
        wait_for_text(&gateway, "ledger", "amount 1000");
        stop(gateway);
        check(dir).unwrap();
    }
    drop(start());
    check(dir).unwrap();
}

#[test]
fn a_command_that_meets_damage_waits_until_it_is_mended() {
    let dir = tempfile::tempdir().unwrap();
    let (dir, node) = (dir.path(), node(dir.path()));
    let start = |options| Gateway::start(dir, node.address(), options).unwrap();
    let (gateway, other) = (start(""), start("--data other"));
    gateway.ask("PUT", "ledger", TEXT, "one");
    stop(gateway);
    damage(dir, "/v1/stream/ledger");
    assert_eq!(other.ask("POST", "ledger", TEXT, " two").status, 204);
    wait_for_text(&start(""), "ledger", "one two");
}

#[test]
fn after_a_trim_damage_shows_in_health_until_an_archive_mends_it_or_its_stream_is_deleted() {
    let dir = tempfile::tempdir().unwrap();
    let (dir, node) = (dir.path(), node(dir.path()));
    withhold(node.address());
    let at = node.address();
    let gateway = Gateway::start(dir, at, "").unwrap();
    for name in ["kept", "sound", "dropped"] {
        gateway.ask("PUT", name, TEXT, &format!("the text of {name}"));
    }
    // Only whole segments are archived.
    gateway.ask("PUT", "long", TEXT, &"x".repeat(3 << 20));
    stop(gateway);
    loglog(dir, &format!("archive ./archive --endpoints {at}"));
    loglog(dir, &format!("trim --before end --endpoints {at}"));
    damage(dir, "text of kept");
    damage(dir, "text of dropped");
    assert!(check(dir).unwrap_err().contains("in /v1/stream/kept, /v1/stream/dropped."));

    let gateway = Gateway::start(dir, at, "").unwrap();
    for read in ["dropped", "dropped?offset=-1&live=sse"] {
        assert_eq!(gateway.ask("GET", read, "", "").status, 500);
    }
    let health = http::get(gateway.address(), "/health/ready");
    assert!(health.status == 503 && health.body.contains("damaged"), "{}", health.body);
    let metrics = http::get(gateway.address(), "/metrics").body;
    assert!(metrics.contains("\nloglog_streams_damaged_rows 1\n"), "{metrics}");
    assert_eq!(gateway.ask("GET", "sound", "", "").body, "the text of sound");
    assert_eq!(gateway.ask("DELETE", "dropped", "", "").status, 204);
    until("the gateway is ready", DEADLINE, || is_ready(&gateway));
    stop(gateway);

    let gateway = Gateway::start(dir, &format!("./archive,{at}"), "").unwrap();
    wait_for_text(&gateway, "kept", "the text of kept");
    stop(gateway);
    check(dir).unwrap();

    // No request for a stream whose own row is lost takes the other streams with it.
    damage(dir, "/v1/stream/long");
    let gateway = Gateway::start(dir, at, "").unwrap();
    assert_eq!(["POST", "DELETE"].map(|it| gateway.ask(it, "long", TEXT, "x").status), [500; 2]);
    assert_eq!(gateway.ask("POST", "sound", TEXT, "!").status, 204);
}

#[test]
fn a_store_gives_the_space_of_deleted_streams_back_while_it_serves() {
    let dir = tempfile::tempdir().unwrap();
    let (dir, node) = (dir.path(), node(dir.path()));
    withhold(node.address());
    let gateway = Gateway::start(dir, node.address(), "").unwrap();
    let size = || fs::metadata(dir.join(FILE)).unwrap().len();
    assert_eq!(gateway.ask("PUT", "long", TEXT, &"x".repeat(20 << 20)).status, 201);
    // Its rows lie at the end of the file, so that the database alone cannot shorten that.
    let mut kept = "y".repeat(1 << 20);
    gateway.ask("PUT", "kept", TEXT, &kept);
    assert!((21 << 20..4 * (21 << 20)).contains(&size()), "{}", size());
    assert_eq!(gateway.ask("DELETE", "long", "", "").status, 204);
    until("the store has shrunk", DEADLINE, || {
        assert_eq!(gateway.ask("POST", "kept", TEXT, "z").status, 204);
        kept.push('z');
        size() < 12 << 20
    });
    assert!(gateway.ask("GET", "kept", "", "").body == kept);
    drop(gateway);
    let gateway = Gateway::start(dir, node.address(), "").unwrap();
    assert!(gateway.ask("GET", "kept", "", "").body == kept);
}

#[test]
fn s36_a_gateway_that_missed_nothing_restarts_after_a_trim_to_a_late_seal() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let options = || DaemonOptions::new(program("loglogd"), dir.join("node")).set("listen.peer=");
    // Without a limit nothing is sealed, so the cursor lies in the segment of the entries.
    let node = options().start();
    withhold(node.address());
    let gateway = Gateway::start(dir, node.address(), "").unwrap();
    gateway.ask("PUT", "ledger", TEXT, "amount 1000");
    stop(gateway);
    loglog(dir, &format!("names set reader end --endpoints {}", node.address()));
    node.stop();

    let node = options().set("keep.age_max=1 s").start();
    let log = block_on(Client::connect(node.address())).unwrap();
    until("the stream has left the log", DEADLINE, || {
        block_on(log.ends()).unwrap().start > Offset::ZERO
    });
    let gateway = Gateway::start(dir, node.address(), "--cursor streams").unwrap();
    gateway.ask("POST", "ledger", TEXT, ", and 5");
    assert_eq!(gateway.ask("GET", "ledger", "", "").body, "amount 1000, and 5");
}
