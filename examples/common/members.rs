//! Three members of one cluster in this program, in a temporary directory.

use std::net::TcpListener;

use loglog::{ClusterId, Node};

/// Any error of an example.
pub(crate) type Failure = Box<dyn std::error::Error + Send + Sync>;

pub(crate) struct Members {
    cluster: ClusterId,
    /// For peers and for clients. A real program has fixed ones, since members must be found later.
    addresses: [(String, String); 3],
    folder: tempfile::TempDir,
}

impl Members {
    pub(crate) fn new() -> Result<Self, Failure> {
        let cluster = ClusterId::new(rand::random::<u64>() | 1).ok_or("a cluster's id is not 0")?;
        let addresses = [(); 3].map(|()| (free_address(), free_address()));
        Ok(Self { cluster, addresses, folder: tempfile::tempdir()? })
    }

    /// Returns when the member serves. A new cluster forms only with all its members.
    pub(crate) async fn start(&self, id: u32) -> Result<Node, Failure> {
        let folder = self.folder.path().join(id.to_string());
        let mut builder = Node::builder().id(id).cluster(self.cluster).data_dir(folder);
        for (id, (peer, client)) in (1..).zip(&self.addresses) {
            builder = builder.member(id, peer, client);
        }
        Ok(builder.start().await?)
    }
}

/// A free address. The port is below those of outgoing connections, so that it stays free.
fn free_address() -> String {
    loop {
        let address = format!("127.0.0.1:{}", rand::random_range(10_000..32_000));
        if TcpListener::bind(&address).is_ok() {
            return address;
        }
    }
}
