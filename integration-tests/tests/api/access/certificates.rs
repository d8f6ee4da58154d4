//! Which certificates of clients a node accepts, and what it says of the others.

use std::fs;
use std::time::{Duration, SystemTime};

use chrono::{DateTime, Utc};
use loglog_integration_tests::cluster::CLUSTER;
use loglog_proto::certificates::CLIENT_PROTOCOL;
use rcgen::{BasicConstraints, CertifiedIssuer, DnType, IsCa, KeyPair};

use crate::kit::access::admin::https;
use crate::kit::access::certificates::assert_refused;
use crate::kit::access::{
    Certs, DAY, assert_says, loglog, loglog_as, params, printed, run, says, silent, text,
    write_private,
};

fn day(time: SystemTime) -> String {
    DateTime::<Utc>::from(time).format("%Y-%m-%d").to_string()
}

#[test]
fn a_certificate_of_another_authority_is_refused() {
    let (certs, others) = (Certs::new(), Certs::new());
    let node = certs.daemon().start();
    let stranger = others.client("orders");
    let refused = run(loglog_as(node.address(), &stranger).arg("append"));
    assert_says(says(&refused), "the node has a certificate that ca.crt does not vouch for");
    assert_eq!(refused.status.code(), Some(1), "a retry cannot help");
    write_private(&stranger.join("ca.crt"), &text(&certs.path("ca.crt")));
    assert_refused(&node, &certs, &stranger, "a certificate that ca.crt does not vouch for");
    // Without a hello, whose write could meet the closed connection before the alert is read.
    let mut listener = silent(node.address(), &stranger, CLIENT_PROTOCOL);
    assert_says(listener.try_receive().unwrap_err(), "alert");
}

#[test]
fn a_certificate_counts_only_while_it_is_valid() {
    let certs = Certs::new();
    let node = certs.daemon().start();
    let valid_from = |begin: SystemTime| {
        let mut params = params(&["orders"]);
        params.not_before = begin.into();
        params.not_after = (begin + DAY).into();
        certs.odd("orders", &params)
    };
    let now = SystemTime::now();
    let why = format!("the certificate of 'orders' ended on {}: issue a new one", day(now - DAY));
    let ended = valid_from(now - 2 * DAY);
    assert_refused(&node, &certs, &ended, &why);
    assert_says(says(&run(loglog_as(node.address(), &ended).arg("end"))), &why);
    let why = format!("begins on {}, and this machine's clock says 20", day(now + 2 * DAY));
    assert_refused(&node, &certs, &valid_from(now + 2 * DAY), &why);
}

#[test]
fn a_certificate_has_one_owner_and_is_made_for_clients() {
    let certs = Certs::new();
    let node = certs.daemon().start();
    let both = certs.odd("both", &params(&["orders", &format!("node-1.{CLUSTER}.loglog")]));
    assert_refused(&node, &certs, &both, "names a client and a node");
    let mut params = params(&["orders"]);
    params.extended_key_usages.clear();
    assert_refused(&node, &certs, &certs.odd("any", &params), "extended key usage clientAuth");
    certs.make(&["node", "7", "--cluster", "00000000000000aa"]);
    assert_refused(&node, &certs, &certs.path("node-7"), "is no member of this cluster");
}

#[test]
fn a_node_is_known_wherever_its_name_stands() {
    let certs = Certs::new();
    let options = certs.daemon();
    let sorted =
        |cluster| params(&["localhost", &format!("node-1.{cluster}.loglog"), "node.loglog"]);
    let own = certs.odd("node-1", &sorted(CLUSTER));
    let node = options.start();
    printed(&run(loglog_as(node.address(), &own).arg("append")));
    // It must not pass for the client "localhost".
    let foreign = certs.odd("foreign", &sorted("00000000000000aa"));
    assert_refused(&node, &certs, &foreign, "is no member of this cluster");
}

#[test]
fn a_node_warns_of_its_chain_by_name_and_not_of_a_new_certificate_for_a_day() {
    let certs = Certs::new();
    let (options, orders) = (certs.daemon(), certs.client("orders"));
    let root = text(&certs.path("ca.crt"));
    for (age, is_warned) in [(DAY, false), (100 * DAY, true)] {
        let authority = |name: &str, age: Duration| {
            let mut params = params(&[]);
            params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            params.distinguished_name.push(DnType::CommonName, name);
            params.not_before = (SystemTime::now() - age).into();
            params
        };
        let [top_key, middle_key, key] = [(); 3].map(|()| KeyPair::generate().unwrap());
        let top = CertifiedIssuer::self_signed(authority("top", DAY), top_key).unwrap();
        let middle =
            CertifiedIssuer::signed_by(authority("issuing", age), middle_key, &top).unwrap();
        let own = params(&[&format!("node-1.{CLUSTER}.loglog"), "node.loglog"]);
        let chain = own.signed_by(&key, &middle).unwrap().pem() + &middle.pem();
        for folder in [&certs.folder("node-1", &chain, &key), &orders] {
            write_private(&folder.join("ca.crt"), &(root.clone() + &top.pem()));
        }
        let node = options.start();
        printed(&run(loglog_as(node.address(), &orders).arg("append")));
        let get = |line| https(node.admin(), &orders, line, &[]).body;
        let health = get("GET /health/ready");
        assert_eq!(health.contains("certificate"), is_warned, "{health}");
        assert_eq!(health.contains("'issuing' in tls.crt ends within"), is_warned, "{health}");
        let metrics = get("GET /metrics");
        let name = "loglog_certificate_warning_unix_seconds ";
        let begins: i64 =
            metrics.lines().find_map(|it| it.strip_prefix(name)).unwrap().parse().unwrap();
        assert_eq!(begins < Utc::now().timestamp(), is_warned);
        node.stop();
    }
}

#[test]
fn a_host_that_is_none_is_not_signed_and_the_old_files_stay() {
    let certs = Certs::new();
    certs.make(&["node", "1", "::1", "Log_1.example.org", "*.example.org", "localhost"]);
    certs.client("orders");
    let files =
        || ["node-1/tls.crt", "node-1/tls.key", "orders/tls.crt"].map(|it| text(&certs.path(it)));
    let before = files();
    for (host, advice) in [
        ("127.0.0.1:19494", "leave out the port"),
        ("[::1]", "brackets"),
        ("127.0.0.1,localhost", "an argument of its own"),
        ("https://localhost", "leave out the scheme"),
        ("10.0.0.256", "neither a DNS name nor an IP address"),
    ] {
        for whose in [["node", "1"], ["client", "orders"]] {
            let mut command = loglog();
            let refused =
                run(command.arg("certs").args(whose).args([host, "--dir"]).arg(certs.0.path()));
            assert_eq!(refused.status.code(), Some(1));
            assert_says(says(&refused), advice);
        }
    }
    assert_eq!(files(), before);
}

#[test]
fn files_that_windows_has_saved_work_for_nodes_clients_and_the_authority() {
    let certs = Certs::new();
    let options = certs.daemon_with(&certs.usual_rights());
    let of_node = ["node-1/ca.crt", "node-1/tls.crt", "node-1/tls.key", "access.toml"];
    for file in ["ca.crt", "ca.key", "nobody/ca.crt", "reports.token"].iter().chain(&of_node) {
        let saved = format!("\u{feff}{} \r\n", text(&certs.path(file)).replace('\n', " \r\n"));
        let bytes: Vec<u8> = saved.encode_utf16().flat_map(u16::to_le_bytes).collect();
        fs::write(certs.path(file), bytes).unwrap();
    }
    let node = options.start();
    printed(&run(loglog_as(node.address(), &certs.client("orders")).arg("append")));
    let mut reader = loglog_as(node.address(), &certs.path("nobody"));
    reader.env("LOGLOG_TOKEN_FILE", certs.path("reports.token")).arg("read");
    assert_eq!(printed(&run(&mut reader)), "a line\n");
    let shown = run(loglog().args(["certs", "show"]).arg(certs.path("node-1/tls.crt")));
    assert_says(printed(&shown), "node.loglog");
    certs.node(1);
}

#[test]
fn certs_shows_addresses_and_says_what_it_replaces() {
    let certs = Certs::new();
    let command = |words: &str| {
        let words = words.split(' ');
        printed(&run(loglog().arg("certs").args(words).arg("--dir").arg(certs.0.path())))
    };
    for whose in ["client kafka", "node 1"] {
        let first = command(&format!("{whose} log.example.com 127.0.0.2 ::1"));
        assert!(!first.contains("replace"), "{first}");
        let names = "log.example.com 127.0.0.2 ::1";
        assert_says(command("list"), names);
        let second = command(whose);
        assert!(second.contains("replace") && second.contains(names), "{second}");
        assert!(!command("list").contains("127.0.0.2"));
    }
    command("client kafka 10.0.0.7");
    let shown = run(loglog().args(["certs", "show"]).arg(certs.path("kafka/tls.crt")));
    assert_says(printed(&shown), "kafka 10.0.0.7");
}
