//! The admin endpoint of real nodes: what it answers, to whom, and when.

use std::time::{Duration, Instant};

use loglog::logging::{LogFormat, Logging};
use loglog_actors::{Node, NodeError};
use loglog_integration_tests::http::{get_json, send};
use loglog_integration_tests::{Cluster, until, within};
use serde_json::json;

use crate::kit::admin::{DEADLINE, inside, ready};
use crate::kit::{LOGLOGD, daemon};

fn cluster() -> Cluster {
    Cluster::start(LOGLOGD, 3)
}

#[test]
fn a_node_without_a_majority_is_alive_and_not_ready_and_says_why() {
    let mut cluster = cluster();
    let ids: Vec<u32> = cluster.ids().collect();
    for id in &ids {
        until("every node is ready", DEADLINE, || ready(&cluster.admin(*id)).0 == 200);
    }
    let (last, others) = ids.split_last().unwrap();
    let admin = cluster.admin(*last);
    for id in others {
        cluster.kill(*id);
    }
    let took = until("it is not ready, and says why", DEADLINE, || {
        let (status, answer) = ready(&admin);
        status == 503 && answer["why"].as_str().unwrap().contains("do not answer")
    });
    println!("not ready after {took:?}");
    assert_eq!(get_json(&admin, "/health/live"), json!({"status": "live"}));
    cluster.restart(others[0]);
    let took = until("it is ready again", DEADLINE, || ready(&admin).0 == 200);
    println!("ready again after {took:?}");
}

#[test]
fn a_stall_makes_the_node_not_ready_and_is_named() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("debug.faults=true").start();
    let admin = node.admin();
    until("it is ready", DEADLINE, || ready(admin).0 == 200);
    let reply =
        send(admin, "POST", "/api/faults", r#"{"actor":"segment-writer","how":"stall","ms":8000}"#);
    assert_eq!(reply.status, 204, "{}", reply.body);
    let (why, took) = within("the stall is a reason", DEADLINE, || {
        let (status, answer) = ready(admin);
        (status == 503).then(|| answer["why"].as_str().unwrap().to_owned())
    });
    println!("not ready after {took:?}: {why}");
    assert!(why.starts_with("segment-writer"), "{why}");
    assert!(took >= Duration::from_secs(4), "{took:?}");
    until("it is ready again", DEADLINE, || ready(admin).0 == 200);
}

/// A member that hangs may write yet, long after its node has given it up: until its process is
/// gone nobody else may recover that log.
#[test]
fn s13_a_member_that_is_left_behind_keeps_the_directory_from_others() {
    let dir = tempfile::tempdir().unwrap();
    let effective = inside(dir.path(), &["debug.faults=true"]);
    let logging = Logging::start(LogFormat::Json, &"off".parse().unwrap());
    actix_rt::System::new().block_on(async {
        let options = effective.options(Some(&logging));
        let node = Node::start(options.clone(), logging.logger().clone()).await.unwrap();
        let admin = node.admin_address().unwrap().to_string();
        let (stop, stopped) = tokio::sync::oneshot::channel();
        let serving = actix_rt::spawn(node.serve(async {
            let _ = stopped.await;
        }));
        let fault = r#"{"actor":"segment-writer","how":"stall","ms":60000}"#;
        let injected =
            tokio::task::spawn_blocking(move || send(&admin, "POST", "/api/faults", fault).status);
        assert_eq!(injected.await.unwrap(), 204);
        stop.send(()).unwrap();
        let began = Instant::now();
        serving.await.unwrap().unwrap();
        println!("left behind after {:?}", began.elapsed());
        // The other actors of that life let go of the directory within moments.
        let began = Instant::now();
        while began.elapsed() < Duration::from_secs(3) {
            let again = Node::start(options.clone(), logging.logger().clone()).await;
            assert!(matches!(again, Err(NodeError::Lock(_))), "the directory is another's already");
            actix_rt::time::sleep(Duration::from_millis(100)).await;
        }
    });
}
