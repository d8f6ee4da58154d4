//! Three fake nodes that share one log. The test decides which one leads.

use std::sync::Arc;

use loglog_proto::NodeId;

use super::clock::skip_stalls;
use super::fake_log::FakeLog;
use super::node::{Behaviour, FakeNode};

/// The first node leads at the beginning.
pub(crate) struct FakeCluster {
    pub(crate) nodes: [FakeNode; 3],
    pub(crate) log: Arc<FakeLog>,
}

impl FakeCluster {
    /// Also calls [`skip_stalls`]: which node a client turns to depends on short timeouts.
    pub(crate) async fn start() -> Self {
        skip_stalls();
        let log = FakeLog::new(Behaviour::default().memory);
        let node = |id| FakeNode::of(log.clone(), NodeId::new(id).unwrap(), Behaviour::default());
        let nodes = [node(1).await, node(2).await, node(3).await];
        let cluster = Self { nodes, log };
        cluster.lead(Some(0));
        cluster
    }

    pub(crate) fn lead(&self, leader: Option<usize>) {
        self.log.set_leader(leader.map(|at| NodeId::new(u32::try_from(at).unwrap() + 1).unwrap()));
    }

    /// Kills a node. If it was the leader, the first `kept` uncommitted entries survive, and no
    /// node leads until the test says so.
    pub(crate) async fn kill(&mut self, at: usize, kept: usize) {
        let led = self.log.leader().is_some_and(|leader| leader.get() as usize == at + 1);
        self.nodes[at].shut().await;
        if led {
            self.log.crash(kept);
        }
    }

    pub(crate) fn addresses(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.address.clone()).collect()
    }
}
