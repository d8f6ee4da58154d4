//! The conformance suite of Durable Streams.

use std::process::Stdio;
use std::thread;
use std::time::Duration;

use loglog_integration_tests::Cluster;
use serde_json::Value;

use crate::kit::gateway::others::javascript;
use crate::kit::gateway::{Gateway, MACHINE, Process, program};

/// Runs the suite against three nodes, and `disturb` again and again meanwhile.
fn conformance(options: &[&str], mut disturb: impl FnMut(&mut Cluster)) {
    let Some(mut suite) = javascript() else { return };
    let _alone = MACHINE.write();
    let dir = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::start(program("loglogd"), 3);
    let gateway = Gateway::start(dir.path(), &cluster.clients().join(","), "").unwrap();
    let report = dir.path().join("report.json");
    suite.args(["node_modules/vitest/vitest.mjs", "run", "--reporter=json", "--testTimeout=60000"]);
    suite.args(options).arg("--outputFile").arg(&report).env("GATEWAY", &gateway.url);
    let mut suite = Process(suite.stdout(Stdio::null()).spawn().unwrap());
    while suite.0.try_wait().unwrap().is_none() {
        // The pace of the faults.
        thread::sleep(Duration::from_secs(3));
        disturb(&mut cluster);
    }
    let report: Value = serde_json::from_slice(&std::fs::read(report).unwrap()).unwrap();
    for test in report["testResults"][0]["assertionResults"].as_array().unwrap() {
        if let Some(why) = test["failureMessages"][0].as_str() {
            println!("{} {}: {why:.300}", test["status"], test["fullName"]);
        }
    }
    println!("{} passed, {} skipped", report["numPassedTests"], report["numPendingTests"]);
    assert!(report["numFailedTests"] == 0 && report["numPassedTests"].as_u64() >= Some(321));
}

#[test]
fn the_conformance_suite_passes() {
    conformance(&[], |_| {});
}

#[test]
fn the_conformance_suite_passes_while_nodes_are_killed() {
    let mut victims = (1..=3).cycle();
    // An election takes longer than some of its tests wait, or than their streams live.
    conformance(&["--retry=3"], |cluster| {
        let victim = victims.next().unwrap();
        cluster.kill(victim);
        cluster.restart(victim);
        let _elected = cluster.leader();
    });
}
