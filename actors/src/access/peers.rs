//! Nodes prove to each other which node of which cluster they are, in both directions.

use std::io;

use loglog_platform::Socket;
use loglog_platform::tls::Certificate;
use loglog_proto::certificates::{
    NODE_NAME, PEER_PROTOCOL, check_one_identity, cluster_of, member_name, member_of, owner,
};
use loglog_proto::error::{Code, Refusal};
use loglog_proto::{ClusterId, NodeId};
use tokio::sync::oneshot;

use super::{Access, AccessError};

/// The node that a certificate proves to be at the other end; `None` without TLS.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Proven(Option<NodeId>);

impl Access {
    /// Which cluster the own certificate is for, if it is that of `node`.
    pub(crate) fn certified_cluster(&self, node: NodeId) -> Option<ClusterId> {
        cluster_of(&self.own_certificate()?.names, node)
    }

    /// Checks that the own certificate is that of this node of this cluster.
    pub(crate) fn check_member(&self, node: NodeId, cluster: ClusterId) -> Result<(), AccessError> {
        let Some(Certificate { names, .. }) = self.own_certificate() else { return Ok(()) };
        if member_of(&names, cluster) == Some(node) {
            return Ok(());
        }
        let message = format!(
            "the certificate in tls.dir has no name {}: other nodes would refuse this one. Its \
             names are {}",
            member_name(node, cluster),
            names.join(", ")
        );
        Err(AccessError(message))
    }

    /// Connects to the peer port at `address`, and calls `greet` with the node of `cluster` that is
    /// there. If that fails or is slow, the other addresses of the name are tried.
    ///
    /// # Errors
    /// Those of the connection or of `greet`, or why one side refuses the other.
    pub(crate) async fn connect<T, G: Future<Output = io::Result<T>>>(
        &self,
        address: &str,
        cluster: ClusterId,
        greet: impl Fn(Socket, Proven) -> G,
    ) -> io::Result<T> {
        let greet = &greet;
        let prove_and_greet = |socket| async move {
            let (socket, proven) = self.prove(socket, cluster).await?;
            greet(socket, proven).await
        };
        loglog_platform::connect_and(address, prove_and_greet).await?
    }

    async fn prove(&self, socket: Socket, cluster: ClusterId) -> io::Result<(Socket, Proven)> {
        let address = socket.peer_addr().ok_or(io::ErrorKind::ConnectionReset)?;
        let socket = match self.encrypt(socket).await {
            // That node may not speak TLS yet.
            Err(_) if self.is_open() => loglog_platform::connect(&address.to_string()).await?,
            encrypted => encrypted?,
        };
        let proven = Proven::by(&socket, cluster).map_err(io::Error::other)?;
        Ok((socket, proven))
    }

    /// Runs the handshake on the door's thread, if this node has certificates.
    async fn encrypt(&self, socket: Socket) -> io::Result<Socket> {
        let (Some(tls), Some(door)) = (&self.tls, &self.door) else { return Ok(socket) };
        let credentials = tls.current();
        let socket = socket.detach()?;
        let (mut tell, told) = oneshot::channel();
        door.spawn(async move {
            let handshake = async {
                credentials.connect(socket.attach()?, PEER_PROTOCOL, NODE_NAME).await?.detach()
            };
            tokio::select! {
                encrypted = handshake => drop(tell.send(encrypted)),
                () = tell.closed() => {}
            }
        });
        told.await.map_err(io::Error::other)??.attach()
    }
}

impl Proven {
    /// Which node of `cluster` is at the other end.
    ///
    /// # Errors
    /// The certificate is that of no node of this cluster.
    pub(crate) fn by(socket: &Socket, cluster: ClusterId) -> Result<Self, Refusal> {
        let Some(Certificate { names, .. }) = socket.certificate() else { return Ok(Self(None)) };
        check_one_identity(names).map_err(|why| Refusal::new(Code::Unknown, why))?;
        let node = member_of(names, cluster).ok_or_else(|| {
            let message =
                format!("'{}' has no node's certificate of cluster {cluster}", owner(names));
            Refusal::new(Code::WrongCluster, message)
        })?;
        Ok(Self(Some(node)))
    }

    pub(crate) const fn node(self) -> Option<NodeId> {
        self.0
    }

    pub(crate) const fn is_plain(self) -> bool {
        self.0.is_none()
    }

    /// Checks that `node` may be what speaks.
    pub(crate) fn check(self, node: NodeId) -> Result<(), Refusal> {
        match self.0 {
            Some(proven) if proven != node => {
                let message = format!("the certificate is node {proven}'s, not node {node}'s");
                Err(Refusal::new(Code::WrongNode, message))
            }
            _ => Ok(()),
        }
    }
}
