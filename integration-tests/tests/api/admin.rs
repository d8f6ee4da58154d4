//! The admin endpoint of real nodes: what it answers, to whom, and when.

use std::net::TcpListener;
use std::time::Instant;

use bytes::Bytes;
use loglog::logging::{LogFormat, Logging};
use loglog_actors::Node;
use loglog_integration_tests::http::{Reply, get, get_json, request, send};
use loglog_integration_tests::{Cluster, RawClient, raw, until, within};
use loglog_proto::request::RequestBody;
use serde_json::{Value, json};

use crate::kit::admin::{DEADLINE, inside, ready};
use crate::kit::{LOGLOGD, daemon};

#[test]
fn a_page_of_another_site_can_change_nothing_and_a_rebound_name_sees_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("debug.faults=true").start();
    let (admin, body) = (node.admin(), r#"{"level":"trace"}"#);
    let put = |headers: &[(&str, &str)]| request(admin, "PUT", "/api/log-level", headers, body);
    let json = ("Content-Type", "application/json");
    let refused = |reply: Reply, status: u16, words: &str| {
        assert_eq!(reply.status, status, "{}", reply.body);
        assert!(reply.json()["error"].as_str().unwrap().contains(words), "{}", reply.body);
        assert!(
            reply.headers.iter().all(|(name, _)| !name.starts_with("access-control-")),
            "{:?}",
            reply.headers
        );
    };
    let before = get_json(admin, "/api/log-level");
    let evil = ("Host", "evil.example:19196");
    refused(put(&[("Host", admin), ("Content-Type", "text/plain")]), 415, "application/json");
    refused(put(&[("Host", admin)]), 415, "application/json");
    refused(put(&[evil, json]), 403, "Host");
    assert_eq!(put(&[json]).status, 400, "HTTP/1.1 does not do without a Host");
    refused(request(admin, "GET", "/api/actors", &[evil], ""), 403, "Host");
    let fault = r#"{"actor":"listener","how":"handler"}"#;
    refused(request(admin, "POST", "/api/faults", &[evil, json], fault), 403, "Host");
    // What a browser asks before it sends a foreign page's PUT, or its JSON: it gets no leave.
    let origin = ("Origin", "http://evil.example");
    let wants = ("Access-Control-Request-Method", "PUT");
    let preflight =
        request(admin, "OPTIONS", "/api/log-level", &[("Host", admin), origin, wants], "");
    refused(preflight, 415, "application/json");
    assert_eq!(get_json(admin, "/api/log-level"), before, "nothing has changed");

    let good = put(&[("Host", "localhost"), json]);
    assert_eq!((good.status, good.json()), (200, json!({"level": "trace"})));
    for (name, value) in
        [("content-security-policy", "default-src 'self'"), ("cache-control", "no-store")]
    {
        assert_eq!(get(admin, "/").header(name), value);
        assert_eq!(get(admin, "/nowhere").header(name), value);
    }
}

#[test]
fn the_log_level_changes_at_once_and_sighup_brings_the_configured_one_back() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let admin = node.admin();
    let debugs = || node.records().iter().filter(|record| record["level"] == "debug").count();
    let level = || get_json(admin, "/api/log-level")["level"].as_str().unwrap().to_owned();
    let configured = level();
    assert_eq!(debugs(), 0);
    let reply = send(admin, "PUT", "/api/log-level", r#"{"level":"debug"}"#);
    assert_eq!((reply.status, reply.json()), (200, json!({"level": "debug"})));
    // A connection is worth a debug record.
    until("debug records are written", DEADLINE, || {
        drop(RawClient::connect(node.address()));
        debugs() > 0
    });
    for (body, words) in [
        (r#"{"level":"loud"}"#, "expected off, critical"),
        (r#"{"level":5}"#, "the body"),
        (r#"{"level":"info","x":1}"#, "unknown field"),
        ("", "the body"),
    ] {
        let reply = send(admin, "PUT", "/api/log-level", body);
        assert_eq!(reply.status, 400, "{body}: {}", reply.body);
        assert!(reply.json()["error"].as_str().unwrap().contains(words), "{}", reply.body);
    }
    assert_eq!(level(), "debug", "a mistake changes nothing");
    loglog_integration_tests::daemon::signal(node.id(), "HUP");
    until("the configured level is back", DEADLINE, || level() == configured);
}

#[test]
fn faults_need_leave_and_name_the_actors_there_are() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let fault = r#"{"actor":"read-waiters","how":"handler"}"#;
    let reply = send(node.admin(), "POST", "/api/faults", fault);
    assert_eq!(reply.status, 403);
    assert!(reply.body.contains("debug.faults"), "{}", reply.body);
    assert_eq!(node.stop().0.code(), Some(0));

    let node = daemon(&dir).set("debug.faults=true").start();
    let post = |body: &str| send(node.admin(), "POST", "/api/faults", body);
    assert_eq!(post(r#"{"actor":"x","how":"sideways"}"#).status, 400);
    let reply = post(r#"{"actor":"nobody","how":"handler"}"#);
    assert_eq!(reply.status, 404);
    assert!(reply.body.contains("read-waiters"), "{}", reply.body);
    let reply = post(fault);
    assert_eq!((reply.status, reply.body.as_str()), (204, ""));
    let (actor, took) = within("the restart is shown", DEADLINE, || {
        let actor = get_json(node.admin(), "/api/actors/read-waiters");
        (actor["restarts"] == 1 && actor["state"] == "running").then_some(actor)
    });
    println!("a restart was shown after {took:?}");
    assert_eq!(actor["last_panic"]["text"], "injected fault in a handler", "{actor}");
}

#[test]
fn a_taken_port_stops_the_start_and_an_empty_address_turns_it_off() {
    let dir = tempfile::tempdir().unwrap();
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap();
    let (status, said) = daemon(&dir).set(&format!("listen.admin={address}")).start_refused();
    assert_eq!(status.code(), Some(1));
    assert!(said.contains(&address.to_string()) && said.contains("listen.admin"), "{said}");

    let node = daemon(&dir).set("listen.admin=").start();
    assert_eq!(node.admin(), "off");
    // It serves all the same, on its other ports only.
    assert!(matches!(
        RawClient::connect(node.address()).ask(RequestBody::End { linearizable: true }),
        loglog_proto::response::ResponseBody::End { .. }
    ));
    assert_eq!(node.stop().0.code(), Some(0));
}

#[test]
fn a_node_that_waits_for_its_cluster_answers_already() {
    let mut cluster = Cluster::prepare(LOGLOGD, 3);
    cluster.launch(1);
    let admin = cluster.admin(1);
    until("it is not ready, and says why", DEADLINE, || {
        let (status, answer) = ready(&admin);
        assert_eq!(status, 503);
        answer["why"].as_str().unwrap().starts_with("node 1 waits for ")
    });
    assert_eq!(get(&admin, "/health/live").status, 200);
    assert!(!get_json(&admin, "/api/actors")["actors"].as_array().unwrap().is_empty());
    assert_eq!(get(&admin, "/api/log").status, 503);
    assert_eq!(get(&admin, "/metrics").status, 200);
    for id in [2, 3] {
        cluster.launch(id);
    }
    cluster.all_serve();
    until("it is ready", DEADLINE, || ready(&admin).0 == 200);
    assert_eq!(get(&admin, "/api/cluster").status, 200);
}

#[test]
fn the_last_minutes_show_the_load() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let mut client = RawClient::connect(node.address());
    for sequence in 1..=50u64 {
        crate::kit::admin::append(&mut client, sequence);
    }
    let sum = |samples: &[Value], of: &str| -> u64 {
        samples.iter().map(|it| it[of].as_u64().unwrap()).sum()
    };
    // A second may end between an append's sync and its answer, so each counter is awaited.
    let (samples, _) = within("the load is in the samples", DEADLINE, || {
        let samples = get_json(node.admin(), "/api/history")["samples"].as_array().unwrap().clone();
        let counters = ["appends", "sync_count", "answered"];
        counters.iter().all(|of| sum(&samples, of) >= 50).then_some(samples)
    });
    for sample in &samples {
        assert_eq!(sample["sync_count"] == 0, sample["sync_p99_us"] == 0, "{sample}");
        assert_eq!(sample["answered"] == 0, sample["append_p99_us"] == 0, "{sample}");
    }
    assert_eq!(sum(&samples, "answered"), 50);
    let appended = sum(&samples, "appends");
    // One opened the term.
    assert!((50..=52).contains(&appended), "each is counted once: {appended}");
}

#[test]
fn the_newest_entries_are_shown_only_to_requests_by_address() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("listen.admin=0.0.0.0:0").set("access.open=true").start();
    let mut client = RawClient::connect(node.address());
    assert_eq!(get_json(node.admin(), "/api/entries"), json!({ "entries": [] }));
    let large = vec![b'x'; 1 << 20];
    for (sequence, payload) in (1..).zip([&b"first"[..], &large, b"two\nlines", b"\x89PNG"]) {
        let append = raw::append(sequence, Some(Bytes::copy_from_slice(payload)));
        client.ask(RequestBody::Append(append));
    }
    let entries = get_json(node.admin(), "/api/entries")["entries"].as_array().unwrap().clone();
    let texts: Vec<&str> = entries.iter().map(|it| it["text"].as_str().unwrap()).collect();
    assert_eq!(texts, ["\\x89PNG", "two\\nlines", &"x".repeat(160), "first"]);
    assert_eq!(entries[2]["payload_bytes"], 1 << 20);
    // A page whose name was made to point here reads the node's health, but not the log.
    let by_name = |path| request(node.admin(), "GET", path, &[("Host", "evil.example")], "").status;
    assert_eq!(["/health/live", "/api/log", "/api/entries"].map(by_name), [200, 403, 403]);
}

#[test]
fn it_ends_with_a_node_that_lives_inside_another_program() {
    let dir = tempfile::tempdir().unwrap();
    // No other test listens on this host, so none takes the port once it is free.
    let effective = inside(dir.path(), &["listen.admin=127.0.0.96:0"]);
    let logging = Logging::start(LogFormat::Json, &"off".parse().unwrap());
    actix_rt::System::new().block_on(async {
        for _ in 0..2 {
            let options = effective.options(None);
            let node = Node::start(options, logging.logger().clone()).await.unwrap();
            let admin = node.admin_address().unwrap();
            let (stop, stopped) = tokio::sync::oneshot::channel();
            let serving = actix_rt::spawn(node.serve(async {
                let _ = stopped.await;
            }));
            let ask = move |path: &'static str| {
                let address = admin.to_string();
                async move { tokio::task::spawn_blocking(move || get(&address, path)).await.unwrap() }
            };
            let began = Instant::now();
            while ask("/health/ready").await.status != 200 {
                assert!(began.elapsed() < DEADLINE, "it is not ready");
            }
            assert_eq!(ask("/api/log-level").await.status, 404);
            stop.send(()).unwrap();
            serving.await.unwrap().unwrap();
            // A child that another test has forked has a copy of the socket until its `exec`.
            until("the ended node's port is free", DEADLINE, || TcpListener::bind(admin).is_ok());
        }
    });
}
