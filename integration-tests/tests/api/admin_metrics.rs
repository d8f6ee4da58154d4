//! What `/metrics` says, to strict readers, and whether it is true.

use std::time::Duration;

use loglog_integration_tests::http::get_json;
use loglog_integration_tests::openmetrics::Exposition;
use loglog_integration_tests::{RawClient, until};

use crate::kit::admin_metrics::{EXPECTED, scrape};

const DEADLINE: Duration = Duration::from_secs(30);

#[test]
fn the_documentation_names_metrics_that_exist() {
    let text =
        std::fs::read_to_string(crate::kit::root().join("docs/operations/monitoring.md")).unwrap();
    let rows = text.lines().filter_map(|line| line.strip_prefix("| `loglog_")?.split('`').next());
    let named: Vec<String> =
        rows.map(|name| format!("loglog_{}", name.trim_end_matches("_total"))).collect();
    assert!(named.len() >= 10, "{named:?}");
    for name in named {
        assert!(EXPECTED.contains(&name.as_str()), "{name}");
    }
}

#[test]
fn a_client_that_comes_and_goes_leaves_one_series_that_never_falls() {
    let dir = tempfile::tempdir().unwrap();
    let node = crate::kit::daemon(&dir).start();
    let handled = |metrics: &Exposition| {
        metrics.value("loglog_actor_handled_total", &[("actor", "connection")])
    };
    let mut last = 0.0;
    for _ in 0..5 {
        drop(RawClient::connect(node.address()));
        until("the connection is gone", DEADLINE, || {
            get_json(node.admin(), "/api/actors?kind=Connection")["actors"]
                .as_array()
                .unwrap()
                .is_empty()
        });
        let (_, metrics) = scrape(node.admin());
        let now = handled(&metrics).unwrap_or(0.0);
        assert!(now >= last, "{now} after {last}");
        last = now;
    }
    let (_, metrics) = scrape(node.admin());
    let series = &metrics.families["loglog_actor_handled"].samples;
    assert_eq!(
        series.iter().filter(|(_, labels, _)| labels["actor"].starts_with("connection")).count(),
        1
    );
}
