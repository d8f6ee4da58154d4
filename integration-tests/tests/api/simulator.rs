//! One short simulation. `simulations` has the long ones, which need an optimised build.

use std::time::Duration;

use loglog_integration_tests::storm::{Detail, Options, run};

#[test]
fn a_minute_of_faults_breaks_no_promise() {
    let time = Duration::from_secs(60);
    let options =
        Options { seed: 3, nodes: Some(3), time, dials: Vec::new(), detail: Detail::Hash };
    let report = run(&options).result.unwrap_or_else(|why| panic!("{why}"));
    assert!(report.acknowledged > 0 && report.counts.strokes() > 0, "{report:?}");
}
