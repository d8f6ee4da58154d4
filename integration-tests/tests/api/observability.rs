//! What configs/observability names is there: every metric in a dashboard's or an alert's
//! expression is one of a live node.

use std::collections::BTreeSet;

use loglog_integration_tests::{http, within};

use crate::kit::access::Secured;

const FILES: [&str; 3] = ["grafana-dashboard.json", "alerts.yml", "README.md"];

/// Whatever begins with `loglog_` and is a name.
fn names(text: &str) -> BTreeSet<String> {
    let is_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
    text.split(|c| !is_name(c))
        .filter(|word| word.starts_with("loglog_"))
        .map(str::to_owned)
        .collect()
}

fn file(name: &str) -> String {
    let path = crate::kit::root().join("configs/observability").join(name);
    std::fs::read_to_string(path).unwrap()
}

#[test]
fn every_metric_of_dashboard_and_alerts_is_there() {
    let used: BTreeSet<String> = FILES.iter().flat_map(|name| names(&file(name))).collect();
    assert!(used.len() > 20, "{used:?}");
    // Some metrics are about certificates.
    let Secured { cluster, certs: _certs } = Secured::start(
        "access.open = true\nkafka.listen = '127.0.0.1:0'\nstreams.listen = '127.0.0.1:0'",
    );
    let admin = cluster.admin(cluster.leader().0);
    let (told, _) =
        within("a leader with its peers and gateways", std::time::Duration::from_secs(30), || {
            let text = http::get(&admin, "/metrics").body;
            let has_both = ["kafka", "streams"].map(|it| format!("\nloglog_{it}_live_bytes "));
            let has_both = has_both.iter().all(|it| text.contains(it));
            (has_both && text.matches("\nloglog_peer_lag_bytes{").count() == 2).then_some(text)
        });
    // Names as samples have them, suffixes included, and of metrics that have none at the moment.
    let told: BTreeSet<String> =
        told.lines().filter(|line| !line.starts_with("# HELP")).flat_map(names).collect();
    // A counter without a sample, as before the first topic, is told without its suffix.
    let is_told = |name: &str| name.strip_suffix("_total").is_some_and(|it| told.contains(it));
    let missing: Vec<&String> = used.difference(&told).filter(|it| !is_told(it)).collect();
    assert!(missing.is_empty(), "no node tells of {missing:?}");
}

#[test]
fn the_dashboard_shows_one_cluster_at_a_time() {
    let text = file("grafana-dashboard.json");
    let selector = r#"{cluster=\"$cluster\""#;
    let queries = text.lines().filter(|it| it.contains(r#""expr":"#) || it.contains("instance)\""));
    for query in queries {
        let metrics = query.matches("loglog_").count() + query.matches("up{").count();
        assert_eq!(query.matches(selector).count(), metrics, "{query}");
    }
    let dashboard: serde_json::Value = serde_json::from_str(&text).unwrap();
    let variables = dashboard["templating"]["list"].as_array().unwrap();
    assert!(variables.iter().any(|it| it["name"] == "cluster" && it["multi"] == false));
}

#[test]
fn the_dashboard_covers_what_an_operator_asks() {
    let dashboard: serde_json::Value =
        serde_json::from_str(&file("grafana-dashboard.json")).unwrap();
    let panels = dashboard["panels"].as_array().unwrap();
    let expressions: Vec<&str> = panels
        .iter()
        .flat_map(|panel| panel["targets"].as_array().into_iter().flatten())
        .map(|target| target["expr"].as_str().unwrap())
        .collect();
    for metric in [
        "appended_entries_total",
        "append_seconds_bucket",
        "sync_seconds_bucket",
        "write_group_entries_bucket",
        "peer_lag_bytes",
        "leader_changes_total",
        "upload_buffer_bytes",
        "actor_restarts_total",
        "actor_mailbox_depth",
        "disk_free_bytes",
        "torn_bytes_total",
        "repairs_total",
        "topic_records_in_total",
        "topic_records_out_total",
        "topic_bytes_in_total",
        "topic_bytes_out_total",
        "topic_size_bytes",
    ] {
        assert!(expressions.iter().any(|it| it.contains(metric)), "{metric} is on no panel");
    }
    let alerts = file("alerts.yml");
    for alert in [
        "NodeDown",
        "NoLeader",
        "FollowerLags",
        "DiskNearlyFull",
        "ActorPanicked",
        "DamageFound",
        "ActorStalled",
        "SyncSlow",
    ] {
        assert!(alerts.contains(&format!("alert: LogLog{alert}\n")), "no alert {alert}");
    }
}
