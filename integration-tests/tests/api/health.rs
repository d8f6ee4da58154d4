//! A node that waits for its cluster says so in its health check, metrics and log, and in
//! `loglog status` and `loglog top`.

use loglog_integration_tests::Cluster;

use crate::kit::health::{program, says};

#[test]
fn a_node_that_waits_for_its_cluster_says_so_everywhere() {
    let mut cluster = Cluster::prepare(program(), 3);
    cluster.launch(1);
    let missing = format!("node 1 waits for {} and {}: ", cluster.peer(2), cluster.peer(3));
    says(&cluster, 1, "warning", &missing);
}
