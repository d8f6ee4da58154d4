//! The logs of the examples: nodes that already run, if their addresses are the first argument or
//! in `LOGLOG_ENDPOINTS`. Otherwise three nodes in this program, in a temporary directory.

mod members;

use loglog::{Client, Node};
pub(crate) use members::Failure;
use members::Members;

/// One log and three clients of it, as if in three programs.
pub(crate) struct Logs {
    pub(crate) clients: [Client; 3],
    nodes: Vec<Node>,
    _members: Members,
}

impl Logs {
    pub(crate) async fn open() -> Result<Self, Failure> {
        let members = Members::new()?;
        let endpoints = std::env::args().nth(1).or_else(|| std::env::var("LOGLOG_ENDPOINTS").ok());
        if let Some(endpoints) = endpoints {
            println!("using the nodes at {endpoints}");
            let connect = || Client::connect(&endpoints);
            let clients = [connect().await?, connect().await?, connect().await?];
            return Ok(Self { clients, nodes: Vec::new(), _members: members });
        }
        println!("starting three nodes in this program");
        let nodes = tokio::try_join!(members.start(1), members.start(2), members.start(3))?;
        let nodes = <[Node; 3]>::from(nodes);
        Ok(Self {
            clients: nodes.each_ref().map(Node::log),
            nodes: nodes.into(),
            _members: members,
        })
    }

    pub(crate) async fn close(self) -> Result<(), Failure> {
        for node in self.nodes {
            node.shutdown().await?;
        }
        Ok(())
    }
}
