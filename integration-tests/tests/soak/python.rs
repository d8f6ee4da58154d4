//! A Python client finds the next leader when one falls silent.

use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use loglog_integration_tests::Cluster;

use crate::kit::LOGLOGD;
use crate::kit::python::has_msgpack;

/// Regression: the page had clients wait for half a minute.
#[test]
fn a_python_client_finds_the_next_leader_when_one_falls_silent() {
    if !has_msgpack() {
        return;
    }
    let cluster = Cluster::start(LOGLOGD, 3);
    let (leader, _) = cluster.leader();
    let appends = "import client, sys
log = client.LogLog(sys.argv[1], patience=60)
log.append(b'one')
print('appended', flush=True)
input()
log.append(b'two')";
    let mut child = Command::new("python3")
        .args(["-c", appends, cluster.client(leader)])
        .env("PYTHONPATH", crate::kit::root().join("integration-tests"))
        .env("PYTHONDONTWRITEBYTECODE", "1")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut said = BufReader::new(child.stdout.take().unwrap()).lines();
    assert_eq!(said.next().unwrap().unwrap(), "appended");
    cluster.freeze(leader);
    let began = Instant::now();
    drop(child.stdin.take().unwrap().write_all(b"\n"));
    assert!(child.wait().unwrap().success());
    let took = began.elapsed();
    println!("appended {took:?} after the leader fell silent");
    assert!(took < Duration::from_secs(20), "{took:?}");
}
