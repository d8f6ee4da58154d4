//! What needs attention on a node is said in the same words and as urgently wherever people look:
//! by the health check (which the node's page shows, see page.rs), the metrics, the node's log,
//! `loglog status` and `loglog top`.
//!
//! ```text
//!   a cluster forms         one node of three runs
//!   a disk is full
//!   a node joins, and goes  not taken in yet; removed
//!   nodes go away           a clock is wrong; one of three is down; two are
//!   a directory is damaged  with nobody there who could repair it; then reverted: a fork
//! ```

use loglog_integration_tests::Cluster;

use crate::kit::health::{program, says};

#[test]
fn a_node_that_waits_for_its_cluster_says_so_everywhere() {
    let mut cluster = Cluster::prepare(program(), 3);
    cluster.launch(1);
    let missing = format!("node 1 waits for {} and {}: ", cluster.peer(2), cluster.peer(3));
    says(&cluster, 1, "warning", &missing);
}
