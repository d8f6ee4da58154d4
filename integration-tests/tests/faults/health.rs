//! What needs attention on a node is said in the same words and as urgently wherever people look:
//! by the health check (which the node's page shows, see page.rs), the metrics, the node's log,
//! `loglog status` and `loglog top`.
//!
//! ```text
//!   a disk is full
//!   a node joins, and goes  not taken in yet; removed
//!   nodes go away           a clock is wrong; one of three is down; two are
//!   a directory is damaged  with nobody there who could repair it; then reverted: a fork
//! ```

use loglog_integration_tests::{Appender, Cluster, Layout, Tmpfs, until};
use loglog_proto::NodeId;
use loglog_proto::manage::Change;

use crate::full_disk::Writer;
use crate::kit::health::{DEADLINE, loglog, program, says};

#[test]
fn a_node_whose_disk_is_full_says_so_everywhere() {
    let mut cluster = Cluster::prepare(program(), 1);
    std::fs::create_dir(cluster.data(1)).unwrap();
    let Some(_mount) = Tmpfs::mount(&cluster.data(1), "16m") else { return };
    cluster.restart(1);
    Writer::new(cluster.client(1)).fill_disk();
    says(&cluster, 1, "error", "appends are refused, reads go on: ");
    cluster.kill(1);
}

#[test]
fn a_node_that_is_no_member_yet_or_any_more_says_so_everywhere() {
    let mut cluster = Cluster::alone(program());
    cluster.join(2);
    let (peer, client) = (cluster.peer(2), cluster.client(2));
    let command = format!("`loglog members add 2 --peer {peer} --client {client}`");
    says(&cluster, 2, "warning", &format!("node 2 waits to be taken in: run {command}"));
    cluster.take_in(2);
    cluster.manage(&Change::Remove(NodeId::new(2).unwrap())).unwrap();
    says(&cluster, 2, "error", "this node was removed from its cluster: ");
}

#[test]
fn nodes_with_a_wrong_clock_or_without_the_others_say_so_everywhere() {
    let mut layout = Layout::new(program(), 3);
    let clock = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&clock, "-3600").unwrap();
    let preload = crate::kit::clocks::preload();
    let is_wrong = preload.is_some();
    if let Some(mut environment) = preload {
        let path = clock.path().to_str().unwrap().to_owned();
        environment.insert("FAKETIME_TIMESTAMP_FILE".to_owned(), path);
        layout.places.get_mut(&3).unwrap().environment = environment;
    }
    let mut cluster = Cluster::form(layout);
    if is_wrong {
        for id in cluster.ids() {
            says(&cluster, id, "warning", "the clock of node 3 is 3600 s behind the others': ");
        }
    }
    let check = |cluster: &Cluster| {
        let endpoints = cluster.clients().join(",");
        loglog(&["status", "--check", "--endpoints", &endpoints])
    };
    cluster.kill(3);
    for id in [1, 2] {
        says(&cluster, id, "warning", "node 3 does not answer: one more failure stops appends");
    }
    assert_eq!(check(&cluster).0, Some(1));
    cluster.kill(2);
    says(&cluster, 1, "error", "nodes 2, 3 do not answer: ");
    assert_eq!(check(&cluster).0, Some(5), "no node leads");
    std::fs::write(&clock, "+0").unwrap();
    cluster.restart(2);
    cluster.restart(3);
    until("all is well", DEADLINE, || check(&cluster).0 == Some(0));
    until("the log says so", DEADLINE, || cluster.says(1, "all is well again"));
}

#[test]
fn a_node_whose_log_is_damaged_or_has_forked_says_so_everywhere() {
    let mut cluster = Cluster::start(program(), 3);
    let mut appender = Appender::new(1, cluster.clients());
    crate::kit::repair::fill(&mut appender, 1, 200, 3 << 20);
    let _ = cluster.converge();
    for id in cluster.ids() {
        cluster.stop(id);
    }
    crate::kit::repair::flip(&crate::kit::repair::full_segments(&cluster, 3)[1].1, 1000);
    cluster.launch(3);
    says(&cluster, 3, "warning", "waiting to repair the log: ");
    cluster.launch(1);
    cluster.launch(2);
    cluster.all_serve();
    crate::forks::fork(&mut cluster, &mut appender);
    for id in [1, cluster.leader().0] {
        says(&cluster, id, "error", "the log has forked: ");
    }
}
