//! What others have written for the protocol: its test suite, and its clients.

use std::io::{self, BufRead as _, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use loglog_integration_tests::Cluster;
use serde_json::Value;

use crate::kit::*;

/// Node.js in the folder of the scripts, if their packages are installed.
fn javascript() -> Option<Command> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/js");
    if !dir.join("node_modules").exists() {
        println!("skipped: needs `npm install --prefix streams/tests/js`");
        return None;
    }
    let mut node = Command::new("node");
    node.current_dir(dir);
    Some(node)
}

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

#[test]
fn typescript_writes_what_python_and_curl_follow() {
    const FOLLOWER: &str = "import sys, durable_streams
with durable_streams.stream(sys.argv[1], offset='-1', live='long-poll') as response:
    for message in response.iter_json():
        print(message['n'], flush=True)
        if message['n'] == 3: break";
    let Some(mut writer) = javascript() else { return };
    let import = Command::new("python3").args(["-c", "import durable_streams"]).output();
    if !import.is_ok_and(|it| it.status.success()) {
        return println!("skipped: needs `pip install durable-streams`");
    }
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let gateway = Gateway::start(dir.path(), node.address(), "").unwrap();
    assert_eq!(gateway.ask("PUT", "chat", JSON, r#"{"n":0}"#).status, 201);
    let url = format!("{}/v1/stream/chat", gateway.url);
    let events = format!("{url}?offset=-1&live=sse");
    let followers =
        [&["python3", "-c", FOLLOWER, &url][..], &["curl", "-sN", &events]].map(|words| {
            let mut process = Process(
                Command::new("timeout")
                    .arg("90")
                    .args(words)
                    .stdout(Stdio::piped())
                    .spawn()
                    .unwrap(),
            );
            let mut output = BufReader::new(process.0.stdout.take().unwrap());
            // It follows before the rest is written.
            output.fill_buf().unwrap();
            (process, output)
        });
    run(writer.args(["write.js", &url]));
    let [python, curl] = followers.map(|(_process, output)| io::read_to_string(output).unwrap());
    assert_eq!(python, "0\n1\n2\n3\n");
    let numbers: String = curl.split(r#"{"n":"#).skip(1).map(|rest| &rest[..1]).collect();
    assert!(numbers == "0123" && curl.contains(r#""streamClosed":true"#), "{curl}");
}
