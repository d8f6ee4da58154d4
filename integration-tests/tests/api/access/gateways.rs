//! Hosts, origins, certificates and audit records at the two gateways of a daemon.

use std::io::Write as _;
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;

use loglog_integration_tests::http::{Reply, request};
use loglog_integration_tests::layout::reserve_port;
use loglog_integration_tests::{Daemon, DaemonOptions, until};

use crate::kit::access::admin::https;
use crate::kit::access::{Certs, DEADLINE, audited, text, wait_for_record};
use crate::kit::gateway::{Gateway, Process};
use crate::kit::{daemon, loglog, root};

/// A daemon with the addresses of its gateways.
struct Both {
    node: Daemon,
    kafka: String,
    streams: String,
}

fn start(options: DaemonOptions) -> Both {
    let [kafka, streams] = [(); 2].map(|()| format!("127.0.0.1:{}", reserve_port()));
    let options = options.set(&format!("kafka.listen={kafka}"));
    let node = options.set(&format!("streams.listen={streams}")).start();
    wait_for_record(&node, "serving Kafka's clients");
    wait_for_record(&node, "serving streams");
    Both { node, kafka, streams }
}

/// `line` is a method and a path.
fn ask(address: &str, line: &str, host: &str, more: &[(&str, &str)]) -> Reply {
    let (method, path) = line.split_once(' ').unwrap();
    request(address, method, path, &[&[("Host", host)], more].concat(), "")
}

impl Both {
    /// At Kafka's port, the HTTP gateway and the admin endpoint.
    fn statuses_under(&self, host: &str) -> [u16; 3] {
        [
            (&*self.kafka, "/topics"),
            (&*self.streams, "/streams"),
            (self.node.admin(), "/api/config"),
        ]
        .map(|(address, path)| ask(address, &format!("GET {path}"), host, &[]).status)
    }

    fn statuses_with(&self, certificate: &Path) -> [u16; 2] {
        [(&self.kafka, "GET /topics"), (&self.streams, "GET /streams")]
            .map(|(address, line)| https(address, certificate, line, &[]).status)
    }

    fn has_logged(&self, words: &str) -> bool {
        self.node.records().iter().any(|it| it.to_string().contains(words))
    }
}

#[test]
fn with_the_compose_files_hosts_an_open_daemon_refuses_pages_of_other_names() {
    let (dir, compose) =
        (tempfile::tempdir().unwrap(), text(&root().join("packaging/compose.yaml")));
    let hosts = compose.lines().find_map(|it| it.split_once("LOGLOGD_ACCESS__ALLOW_HOSTS: "));
    let open = daemon(&dir).set("access.open=true").set("listen.admin=0.0.0.0:0");
    let both = start(open.set(&format!("access.allow_hosts={}", hosts.unwrap().1)));
    for host in ["node-2:4437", "localhost:4438", "127.0.0.1"] {
        assert_eq!(both.statuses_under(host), [200; 3], "{host}");
    }
    assert_eq!(both.statuses_under("page.example:4437"), [403; 3]);
    let write =
        |line, host| ask(&both.streams, line, host, &[("Origin", &format!("http://{host}"))]);
    assert_eq!(write("PUT /v1/stream/notes", "node-1").status, 201);
    let refused = write("DELETE /v1/stream/notes", "page.example");
    assert!(refused.status == 403 && refused.body.contains("access.allow_hosts"), "{refused:?}");
    let messages = ask(both.node.admin(), "GET /api/streams/messages?name=notes", "node-1", &[]);
    assert_eq!(messages.status, 200, "{messages:?}");
}

#[test]
fn without_a_list_an_open_daemon_answers_only_under_addresses_and_advertised_hosts() {
    let dir = tempfile::tempdir().unwrap();
    let open = daemon(&dir).set("access.open=true").set("listen.admin=0.0.0.0:0");
    let open = open.set("advertise.peer=peers.test:1").set("kafka.advertise=broker.test:9092");
    let both = start(open);
    assert_eq!(both.statuses_under("page.example"), [403; 3]);
    for host in ["peers.test", "BROKER.test:1", "localhost", "10.0.0.7", "[::1]:1"] {
        assert_eq!(both.statuses_under(host), [200; 3], "{host}");
    }
    for address in [&both.kafka, &both.streams, both.node.admin()] {
        for line in ["GET /health/live", "GET /health/ready", "GET /metrics"] {
            assert_ne!(ask(address, line, "page.example", &[]).status, 403, "{line}");
        }
        let refused = ask(address, "POST /streams/purge?name=notes", "page.example", &[]);
        assert!(refused.status == 403 && refused.body.contains("allow_hosts"), "{refused:?}");
    }
}

#[test]
fn a_star_allows_every_host() {
    let dir = tempfile::tempdir().unwrap();
    let both = start(daemon(&dir).set("access.open=true").set("access.allow_hosts=*"));
    assert_eq!(both.statuses_under("page.example"), [200; 3]);
}

#[test]
fn separate_open_gateways_refuse_other_hosts() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let streams = Gateway::start(dir.path(), node.address(), "--open").unwrap();
    let kafka = format!("127.0.0.1:{}", reserve_port());
    let mut command = Command::new(env!("CARGO_BIN_EXE_loglog-kafka"));
    command.current_dir(dir.path()).args(["--endpoints", node.address(), "--listen", &kafka]);
    let _kafka = Process(command.args(["--open", "--advertise=broker.test:9092"]).spawn().unwrap());
    for (address, line) in [(streams.address(), "GET /streams"), (&kafka, "GET /topics")] {
        until("it serves", DEADLINE, || {
            TcpStream::connect(address).is_ok()
                && ask(address, line, "localhost", &[]).status == 200
        });
        let refused = ask(address, line, "page.example", &[]);
        assert!(refused.status == 403 && refused.body.contains("--allow-host"), "{refused:?}");
        assert_eq!(ask(address, "GET /metrics", "page.example", &[]).status, 200);
    }
    assert_eq!(ask(&kafka, "GET /topics", "broker.test", &[]).status, 200);
}

/// The resolver takes `127.1` for 127.0.0.1, and a port takes it for a name.
#[test]
fn the_command_line_reaches_ports_under_a_name_that_they_do_not_know() {
    let dir = tempfile::tempdir().unwrap();
    let both = start(daemon(&dir));
    let named = |address: &str| address.replace("127.0.0.1", "127.1");
    loglog(both.node.address(), &["actors", "--admin", &named(both.node.admin())], b"");
    loglog(both.node.address(), &["topics", "list", "--gateway", &named(&both.kafka)], b"");
}

#[test]
fn a_host_or_an_origin_that_can_never_match_stops_the_start() {
    for (setting, cure) in [
        ("access.allow_hosts=http://node-1", "leave out the scheme"),
        ("streams.allow_origins=localhost:5173", "with its scheme"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let (status, said) =
            daemon(&dir).set("streams.listen=127.0.0.1:0").set(setting).start_refused();
        let key = setting.split_once('=').unwrap().0;
        assert!(status.code() == Some(2) && said.contains(key) && said.contains(cure), "{said}");
    }
}

#[test]
fn origins_match_as_people_write_them_and_refusals_name_the_daemons_keys() {
    let dir = tempfile::tempdir().unwrap();
    let origins = "streams.allow_origins=http://localhost:5173/ https://*.example.com";
    let both = start(daemon(&dir).set(origins));
    let from = |origin| ask(&both.streams, "GET /streams", "localhost", &[("Origin", origin)]);
    for origin in ["http://localhost:5173", "https://app.example.com"] {
        assert_eq!(from(origin).header("access-control-allow-origin"), origin);
    }
    for (refused, key) in [
        (from("https://example.org"), "streams.allow_origins"),
        (ask(&both.streams, "GET /streams", "page.example", &[]), "access.allow_hosts"),
        (ask(&both.kafka, "GET /topics", "page.example", &[]), "access.allow_hosts"),
    ] {
        assert_eq!(refused.status, 403);
        assert!(refused.body.contains(key) && !refused.body.contains("--"), "{refused:?}");
    }
    TcpStream::connect(&both.kafka).unwrap().write_all(&[0x16]).unwrap();
    wait_for_record(&both.node, "give the gateway tls.dir");
}

#[test]
fn refused_requests_get_audit_records_without_tokens_and_at_a_limited_rate() {
    let certs = Certs::new();
    let file = certs.rights(&format!("[shop]\nread = ['stream:prices']\n{}", certs.token("shop")));
    let both = start(daemon(&certs.0).set(&format!("access.file={file}")));
    let token = text(&certs.path("shop.token"));
    let send = |address, line: &str, token: &str| {
        ask(address, line, "localhost", &[("Authorization", &format!("Bearer {token}"))])
    };
    for (address, line, token, who) in [
        (&*both.streams, "GET /v1/stream/prices", "a-wrong-token", "unknown"),
        (&*both.streams, "DELETE /v1/stream/prices", &*token, "shop"),
        (&*both.streams, "GET /messages?name=carts", &*token, "shop"),
        (&*both.kafka, "GET /topics?token=a-wrong-token", "a-wrong-token", "unknown"),
        (&*both.kafka, "POST /topics/delete?name=orders", &*token, "shop"),
        (both.node.admin(), "GET /api/kafka/records?topic=orders", &*token, "shop"),
        (both.node.admin(), "GET /api/kafka/search?topic=orders&key=1", &*token, "shop"),
    ] {
        let refused = send(address, line, token);
        assert_eq!(refused.status, if who == "shop" { 403 } else { 401 }, "{line}");
        assert!(!refused.body.contains("--"), "{refused:?}");
        let record = &audited(&both.node, line.split('?').next().unwrap())[0];
        assert_eq!([&record["msg"], &record["who"]], ["refused", who]);
        assert!(record["from"].as_str().unwrap().starts_with("127.0.0.1"), "{record}");
    }
    assert!(!both.has_logged("a-wrong-token") && !both.has_logged(&token));
    let mut number = 0;
    until("refusals are only counted", DEADLINE, || {
        for _ in 0..50 {
            number += 1;
            send(&both.streams, &format!("GET /v1/stream/{number}"), "a-wrong-token");
        }
        both.node.records().iter().any(|it| it["left_out_before"].as_u64() > Some(0))
    });
}

#[test]
fn gateways_take_the_certificates_of_members_and_of_no_other_nodes() {
    for has_file in [true, false] {
        let certs = Certs::new();
        let both = start(if has_file { certs.daemon_with("") } else { certs.daemon() });
        let member = certs.path("node-1");
        until("the member is known", DEADLINE, || both.statuses_with(&member) == [200; 2]);
        assert_eq!(both.statuses_with(&certs.node(2)), [401; 2]);
        certs.make(&["node", "3", "--cluster", "00000000000000ab"]);
        assert_eq!(both.statuses_with(&certs.path("node-3")), [401; 2]);
        let of_client = if has_file { 401 } else { 200 };
        assert_eq!(both.statuses_with(&certs.client("orders")), [of_client; 2]);
    }
}

#[test]
fn a_failed_handshake_at_the_http_gateway_is_logged() {
    let certs = Certs::new();
    let both = start(certs.daemon());
    let mut plain = TcpStream::connect(&both.streams).unwrap();
    plain.write_all(b"GET /streams HTTP/1.0\r\n\r\n").unwrap();
    assert_eq!(audited(&both.node, "needs https with TLS 1.2 or 1.3")[0]["what"], "to connect");
}
