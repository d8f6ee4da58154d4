//! What `/metrics` says, to strict readers, and whether it is true.

use std::io::Write;
use std::process::{Command, Stdio};

use loglog_integration_tests::openmetrics::Exposition;
use loglog_integration_tests::{Cluster, RawClient};

use crate::kit::LOGLOGD;
use crate::kit::admin::append;
use crate::kit::admin_metrics::{EXPECTED, scrape};

fn number(metrics: &Exposition, name: &str) -> f64 {
    metrics.value(name, &[]).unwrap_or_else(|| panic!("no {name}"))
}

#[test]
fn a_strict_reader_takes_the_metrics_of_every_node_and_they_are_true() {
    let cluster = Cluster::start(LOGLOGD, 3);
    let (leader, _) = cluster.leader();
    let mut client = RawClient::connect(cluster.client(leader));
    // With the entry that opened the term.
    append(&mut client, 1);
    let _ = cluster.converge();
    let (_, before) = scrape(&cluster.admin(leader));
    for sequence in 2..=301 {
        append(&mut client, sequence);
    }
    let (end, _) = cluster.converge();
    let mut names = Vec::new();
    for id in cluster.ids() {
        let admin = cluster.admin(id);
        let (text, metrics) = scrape(&admin);
        println!("node {id}: {} families, {} bytes", metrics.families.len(), text.len());
        assert_eq!(number(&metrics, "loglog_committed_offset"), end.get() as f64);
        assert_eq!(number(&metrics, "loglog_durable_offset"), end.get() as f64);
        assert_eq!(number(&metrics, "loglog_is_leader"), f64::from(u8::from(id == leader)));
        assert_eq!(
            metrics.value("loglog_build_info", &[("version", env!("CARGO_PKG_VERSION"))]),
            Some(1.0)
        );
        assert!(number(&metrics, "loglog_sync_seconds_count") > 0.0);
        assert!(number(&metrics, "process_cpu_seconds_total") > 0.0);
        let (memory, peak) =
            ("process_resident_memory_bytes", "process_resident_memory_peak_bytes");
        assert!(number(&metrics, peak) >= number(&metrics, memory), "{text}");
        let families: Vec<String> = metrics.families.keys().cloned().collect();
        if names.is_empty() {
            names = families;
        } else {
            assert_eq!(names, families, "every node has the same metrics, whatever it does");
        }
        read_with_python(&text);
    }
    for name in EXPECTED {
        assert!(names.iter().any(|own| own == name), "no {name} among {names:?}");
    }
    let (_, after) = scrape(&cluster.admin(leader));
    let appended = number(&after, "loglog_appended_entries_total")
        - number(&before, "loglog_appended_entries_total");
    assert!((300.0..=301.0).contains(&appended), "one may note the time: {appended}");
    let timed = number(&after, "loglog_append_seconds_count")
        - number(&before, "loglog_append_seconds_count");
    assert_eq!(timed, 300.0, "each append is timed");
    let sent = number(&after, "loglog_peer_sent_bytes_total")
        - number(&before, "loglog_peer_sent_bytes_total");
    assert!(
        sent > 2.0 * 300.0 * 24.0,
        "two peers, a reference of 24 bytes for each append: {sent}"
    );
    let bytes = number(&after, "loglog_appended_bytes_total")
        - number(&before, "loglog_appended_bytes_total");
    let of_time_mark = (appended - 300.0) * 41.0;
    assert_eq!(bytes - of_time_mark, 300.0 * 132.0, "a frame of 32 bytes and a payload of 100");
    for peer in cluster.ids().filter(|id| *id != leader) {
        let labels = [("peer", &peer.to_string()[..])];
        assert_eq!(after.value("loglog_peer_connected", &labels), Some(1.0));
        assert_eq!(after.value("loglog_peer_lag_batches", &labels), Some(0.0));
    }
}

/// The same with the parser that Prometheus' own client library brings, where there is one.
fn read_with_python(text: &str) {
    let has_parser = Command::new("python3")
        .args(["-c", "import prometheus_client.openmetrics.parser"])
        .output();
    if !has_parser.is_ok_and(|output| output.status.success()) {
        println!(
            "not read by the second parser: needs python3 with prometheus_client (pip install \
             prometheus_client)"
        );
        return;
    }
    let script = crate::kit::root().join("integration-tests/openmetrics.py");
    let mut python = Command::new("python3");
    python.arg(script).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = python.spawn().unwrap();
    child.stdin.take().unwrap().write_all(text.as_bytes()).unwrap();
    let output = child.wait_with_output().unwrap();
    assert!(output.status.success(), "{}\n{text}", String::from_utf8_lossy(&output.stderr));
    println!(
        "the second parser reads families and samples: {}",
        String::from_utf8_lossy(&output.stdout).trim()
    );
}
