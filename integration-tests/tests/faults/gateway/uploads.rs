//! Long bodies that are never finished.

use std::io::Write as _;
use std::process::{Command, Stdio};

use loglog_integration_tests::{http, until};

use crate::kit::gateway::users::write_users;
use crate::kit::gateway::{DEADLINE, Gateway, Http, Process, TEXT, node, secured};

const SENT: usize = 3 << 20;

fn live_bytes(gateway: &Gateway) -> usize {
    let metrics = http::get(gateway.address(), "/metrics").body;
    let value = metrics.lines().find_map(|it| it.strip_prefix("loglog_streams_live_bytes "));
    value.unwrap().parse().unwrap()
}

#[test]
fn pieces_are_freed_when_a_client_of_http2_goes_away() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    write_users(dir.path());
    let access = std::fs::read_to_string(dir.path().join("access")).unwrap();
    let gateway = secured(dir.path(), &node, &access);
    let watcher = Gateway::start(dir.path(), node.address(), "--data watcher").unwrap();
    let mut curl = Command::new("curl");
    curl.current_dir(&dir).args("-s --noproxy * --http2 --cacert certs/ca.crt -T -".split(' '));
    curl.args(["--oauth2-bearer", "token-of-blue", &format!("{}/v1/stream/s", gateway.url)]);
    let mut curl = Process(curl.stdin(Stdio::piped()).spawn().unwrap());
    // The body never pauses, so the client goes while the gateway waits for the log.
    let mut body = curl.0.stdin.take().unwrap();
    let sender =
        std::thread::spawn(move || (0..3000).any(|_| body.write_all(&[0; 1 << 16]).is_err()));
    until("the pieces are live", DEADLINE, || live_bytes(&watcher) > SENT);
    drop(curl);
    sender.join().unwrap();
    watcher.ask("DELETE", "s", "", "");
    until("the pieces are freed", DEADLINE, || live_bytes(&watcher) < SENT / 3);
}

#[test]
fn pieces_of_a_killed_gateway_are_freed_and_those_of_a_slow_client_are_not() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let start = |data| Gateway::start(dir.path(), node.address(), data).unwrap();
    let [killed, slow, other] = ["--data a", "--data b", "--data c"].map(start);
    let begin = |gateway: &Gateway, name, length| {
        let mut upload = Http::connect(gateway.address()).unwrap();
        let request =
            Http::request("PUT", name, TEXT, &("x".repeat(length) + &"!".repeat(100_000)));
        upload.send(request.trim_end_matches('!')).unwrap();
        upload
    };
    let mut unfinished = begin(&slow, "slow", SENT / 10);
    let _broken = begin(&killed, "broken", 2 * SENT);
    until("the pieces are live", DEADLINE, || live_bytes(&other) > 2 * SENT);
    drop(killed);
    let mut left = 100_000;
    until("the pieces are freed", 4 * DEADLINE, || {
        // Too little for a piece, and enough not to count as stalled.
        unfinished.send("!").unwrap();
        left -= 1;
        live_bytes(&other) < SENT / 3
    });
    unfinished.send(&"!".repeat(left)).unwrap();
    assert_eq!(unfinished.response().unwrap().status, 201);
    assert_eq!(other.ask("GET", "slow", "", "").body.len(), SENT / 10 + 100_000);
}
