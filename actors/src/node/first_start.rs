//! Makes a new log in an empty directory: alone, with a static cluster, or to be taken in.

use loglog_proto::{ClusterId, Incarnation, Length};
use loglog_storage::DataDir;
use rand::Rng;
use rand::rngs::StdRng;
use slog::{Logger, info};

use super::error::NodeError;
use super::{formation, genesis};
use crate::access::SharedAccess;
use crate::connection::client_socket::ClientSockets;
use crate::peer::port::PeerPort;
use crate::settings::NodeSettings;
use crate::view::LogView;

/// Makes an empty directory this node's. A static cluster forms with the peer port open: that port
/// is given back then.
pub(super) async fn form(
    settings: &NodeSettings,
    dir: &DataDir,
    port: impl FnOnce(ClusterId, Incarnation, Length) -> PeerPort,
    rng: &mut StdRng,
    (clients, view, access): (&ClientSockets, &LogView, &SharedAccess),
    log: &Logger,
) -> Result<Option<PeerPort>, NodeError> {
    if !settings.data.create {
        return Err(NodeError::NoLog { path: settings.data.dir.clone() });
    }
    let mut peers = None;
    let state = if settings.cluster.nodes.len() > 1 && !settings.cluster.join {
        let cluster =
            formation::check(&settings.cluster.nodes, settings.node.id, settings.cluster.id)?;
        let drawn = || draw(|| Incarnation::new(rng.random()));
        let incarnation = dir.incarnation(drawn)?;
        let peers = peers.insert(port(cluster, incarnation, settings.segment.bytes_max));
        open_peer_port(peers, settings)?;
        let nodes = &settings.cluster.nodes;
        let membership = tokio::select! {
            gathered = formation::gather(nodes, peers.identity(), view, log) => gathered?,
            never = formation::turn_away(clients, view, access) => match never {},
        };
        genesis::formed(settings, cluster, incarnation, membership)
    } else {
        let incarnation = draw(|| Incarnation::new(rng.random()));
        match settings.cluster.id {
            Some(cluster) if settings.cluster.join => {
                if settings.cluster.nodes.iter().all(|node| node.id == settings.node.id) {
                    return Err(NodeError::NoMembersConfigured { path: settings.data.dir.clone() });
                }
                genesis::joining(settings, cluster, incarnation)
            }
            cluster => {
                let cluster = cluster.unwrap_or_else(|| draw(|| ClusterId::new(rng.random())));
                // No member of a cluster is at an address that other machines cannot reach.
                if settings.listen.peer.is_some_and(|address| !address.ip().is_loopback()) {
                    let peers =
                        peers.insert(port(cluster, incarnation, settings.segment.bytes_max));
                    // Without the port nobody can call; that it is not open is said later.
                    if open_peer_port(peers, settings).is_ok() {
                        formation::wait_for_call(peers.identity()).await?;
                    }
                }
                genesis::alone(settings, cluster, incarnation)
            }
        }
    };
    dir.form(&state)?;
    info!(log, "made a new log";
        "cluster" => %state.cluster, "dir" => %settings.data.dir.display());
    Ok(peers)
}

pub(super) fn open_peer_port(
    peers: &mut PeerPort,
    settings: &NodeSettings,
) -> Result<(), NodeError> {
    let address = settings.listen.peer.ok_or(NodeError::NoPeerPort)?;
    let identity = peers.identity();
    identity.access.check_member(identity.node, identity.cluster)?;
    peers.open(address).map_err(|source| NodeError::BindPeer { address, source })
}

fn draw<T>(mut one: impl FnMut() -> Option<T>) -> T {
    loop {
        if let Some(drawn) = one() {
            return drawn;
        }
    }
}
