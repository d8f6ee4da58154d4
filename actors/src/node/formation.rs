//! Formation: how a static cluster comes to be, once, with all its nodes present (S24).
//!
//! ```text
//!   incarnation drawn and synced ─► announced to all ─► all plan the same ─► meta formed
//! ```
//!
//! Every node knows every incarnation before any of them votes, so a directory that is wiped later
//! can never pass for the one that was there.
//!
//! Never:  forms a cluster that lacks a node.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::io;
use std::time::{Duration, Instant};

use actix_rt::time::timeout;
use futures_util::future::{join_all, try_join_all};
use futures_util::{SinkExt as _, StreamExt as _};
use loglog_core::cluster::formation::{self, FormationReport, FormationStep, Founders};
use loglog_core::cluster::peer_auth::Predecessor;
use loglog_ingress::seldom::Seldom;
use loglog_platform::Socket;
use loglog_proto::codec::Codec;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::health::Trouble;
use loglog_proto::limits::FRAME_BYTES_MAX;
use loglog_proto::peer::PeerMessage;
use loglog_proto::request::Request;
use loglog_proto::response::{Response, ResponseBody};
use loglog_proto::versions::LEVELS;
use loglog_proto::{ClusterId, Index, NodeId, RaftId};
use loglog_storage::{Member, Membership};
use slog::{Logger, info, warn};
use tokio_util::codec::Framed;

use crate::access::{Port, SharedAccess};
use crate::connection::client_socket::ClientSockets;
use crate::peer::{PeerIdentity, socket};
use crate::settings::ClusterNode;
use crate::view::LogView;

/// Wait between two rounds of questions to all nodes.
const PAUSE: Duration = Duration::from_millis(50);
/// That wait grows by up to so much while a node is absent, which may be for days.
const ABSENT_PAUSE_MAX: Duration = Duration::from_millis(500);
/// The most time for one client that is refused, since clients take turns.
const CLIENT_WAIT: Duration = Duration::from_millis(500);
/// How long a node that is about to make a log of its own waits for a call from members of a
/// cluster that had it. They try twice in 3 s at least, and sooner where the machine was up.
const CALL_WAIT: Duration = Duration::from_secs(3);
/// How long clients wait for a log to open before they are told why it does not.
const OPENING: Duration = Duration::from_secs(5);

/// Why a cluster cannot form.
#[derive(Debug, thiserror::Error)]
pub enum FormationError {
    /// The configuration contradicts itself.
    #[error("cluster.nodes: {0}")]
    Nodes(String),
    /// A node that is there does not belong to this cluster, or we do not.
    #[error("node {node} at {address} says: {why}")]
    Refused {
        node: NodeId,
        address: String,
        /// What it says.
        why: String,
    },
    /// The directory of a member is empty.
    #[error(
        "the node at {caller} calls this one node {node} of cluster {cluster}, but the data \
         directory is empty: a log made here would not be the cluster's. If its disk is not \
         mounted, mount it. If it is lost, name the members in cluster.nodes, start this node with \
         --set cluster.join=true --set cluster.id={cluster}, then `loglog members replace {node}`. \
         For a log of its own, let it listen for peers at another address"
    )]
    Missed { node: NodeId, cluster: ClusterId, caller: String },
}

/// Checks that the nodes are a cluster with this node in it; returns its id.
///
/// # Errors
/// [`FormationError::Nodes`] says what is wrong.
pub(crate) fn check(
    nodes: &[ClusterNode],
    own: NodeId,
    cluster: Option<ClusterId>,
) -> Result<ClusterId, FormationError> {
    let mut ids: Vec<NodeId> = nodes.iter().map(|node| node.id).collect();
    ids.sort_unstable();
    if let Some(twice) = ids.windows(2).find(|pair| pair[0] == pair[1]) {
        return Err(FormationError::Nodes(format!("node {} is named twice", twice[0])));
    }
    if !ids.contains(&own) {
        return Err(FormationError::Nodes(format!(
            "this node, {own} (node.id), is not among them"
        )));
    }
    cluster.ok_or_else(|| {
        FormationError::Nodes(
            "several nodes need a cluster.id, the same on each: draw 16 hex digits".to_owned(),
        )
    })
}

/// Waits until all nodes agree on the first members.
///
/// # Errors
/// [`FormationError::Refused`] if a node that is there does not belong here.
pub(crate) async fn gather(
    nodes: &[ClusterNode],
    identity: &PeerIdentity,
    view: &LogView,
    log: &Logger,
) -> Result<Membership, FormationError> {
    let nodes: BTreeMap<_, _> = nodes.iter().map(|node| (node.id, node)).collect();
    let members = |Founders { ids, level }| {
        let member = |(node, id): (NodeId, RaftId)| Member {
            id,
            peer_address: nodes[&node].peer.clone(),
            client_address: nodes[&node].client.clone(),
        };
        let voters = ids.into_iter().map(member).collect();
        Membership { index: Index::new(1), level, voters, learners: Vec::new() }
    };
    let began = Instant::now();
    let (refusals, mut found) = (Seldom::default(), BTreeSet::new());
    info!(log, "forming a cluster: waiting for every node"; "nodes" => nodes.len());
    loop {
        let others = nodes.values().filter(|node| node.id != identity.node);
        let asking = others.map(async |node| {
            ask(node, identity, &refusals, log).await.map(|report| (node.id, report))
        });
        let reports: BTreeMap<_, _> = try_join_all(asking).await?.into_iter().collect();
        for node in reports.values().flatten().map(|it| it.id.node()) {
            if found.insert(node) {
                info!(log, "found a node"; "node" => node.get(), "address" => &nodes[&node].peer);
            }
        }
        let awaited = match formation::judge(identity.raft_id(), LEVELS.newest, &reports) {
            FormationStep::Agreed(founders) => {
                let agreed = members(founders);
                identity.plan(agreed.clone());
                return Ok(agreed);
            }
            FormationStep::Absent(absent) => {
                actix_rt::time::sleep((began.elapsed() / 10).min(ABSENT_PAUSE_MAX)).await;
                absent
            }
            FormationStep::Planned(founders, differing) => {
                identity.plan(members(founders));
                differing
            }
            FormationStep::OtherNodes(node, theirs) => {
                let theirs: Vec<_> = theirs.iter().map(NodeId::to_string).collect();
                let why = format!(
                    "its cluster has the nodes {}. Give all nodes the same cluster.nodes",
                    theirs.join(", ")
                );
                let address = nodes[&node].peer.clone();
                return Err(FormationError::Refused { node, address, why });
            }
        };
        let awaited: Vec<&str> = awaited.iter().map(|node| nodes[node].peer.as_str()).collect();
        let problem = format!(
            "node {} waits for {}: a cluster forms only with all of its nodes",
            identity.node,
            awaited.join(" and ")
        );
        let cure = "start them, or check the firewall and cluster.nodes";
        view.publish_wait(Trouble::warning("cluster_forming", "cluster", problem, cure));
        actix_rt::time::sleep(PAUSE).await;
    }
}

/// Gives the members of a cluster the time to call this node, which has an empty directory and was
/// told of no others. It may be one of theirs whose disk is lost: clients that know its address
/// would append to the new log, and the cluster would lack these entries.
///
/// # Errors
/// [`FormationError::Missed`] if one has called.
pub(crate) async fn wait_for_call(identity: &PeerIdentity) -> Result<(), FormationError> {
    let began = Instant::now();
    while began.elapsed() < CALL_WAIT {
        if let Some(Predecessor { cluster, caller }) = identity.predecessor() {
            return Err(FormationError::Missed { node: identity.node, cluster, caller });
        }
        actix_rt::time::sleep(PAUSE).await;
    }
    Ok(())
}

/// What is said at a node's address; `None` if nobody answers yet.
async fn ask(
    node: &ClusterNode,
    identity: &PeerIdentity,
    refusals: &Seldom,
    log: &Logger,
) -> Result<Option<FormationReport>, FormationError> {
    let refused =
        |why: String| FormationError::Refused { node: node.id, address: node.peer.clone(), why };
    match socket::announce(&node.peer, identity).await {
        Ok(PeerMessage::Announced(theirs)) if theirs.node != node.id => {
            Err(refused(format!("it is node {}", theirs.node)))
        }
        Ok(PeerMessage::Announced(theirs)) => match identity.check_announcement(&theirs) {
            Ok(()) => Ok(Some(FormationReport {
                id: RaftId::new(theirs.node, theirs.incarnation),
                level: theirs.levels.newest,
                is_formed: theirs.is_formed,
                members: identity.members_at(&node.peer).await,
            })),
            Err(refusal) => Err(refused(refusal.message)),
        },
        Ok(PeerMessage::Refused(refusal)) => Err(refused(refusal.message)),
        Ok(other) => Err(refused(format!("an unexpected answer: {other:?}"))),
        // New certificates can mend this while the node waits.
        Err(error) => {
            if let Some(Refusal { message, .. }) = socket::refusal(&error)
                && refusals.may_log(&format!("{} {message}", node.id)).is_some()
            {
                warn!(log, "no TLS with a peer"; "node" => node.id.get(), "why" => message);
            }
            Ok(None)
        }
    }
}

/// Tells clients what the log waits for, once that has taken long. Until then they wait, too.
pub(crate) async fn turn_away(
    sockets: &ClientSockets,
    view: &LogView,
    access: &SharedAccess,
) -> Infallible {
    actix_rt::time::sleep(OPENING).await;
    while view.waits_for().is_none() {
        actix_rt::time::sleep(PAUSE).await;
    }
    let port = sockets.port.as_ref().map(|port| access.arrivals(port, Port::Clients));
    let unix = sockets.unix.as_ref().map(|unix| access.arrivals(&unix.listener, Port::Clients));
    let each = port.into_iter().chain(unix).map(async |arrivals| {
        let Ok(mut clients) = arrivals else { return };
        loop {
            match clients.next().await {
                Ok(client) => {
                    let _ = timeout(CLIENT_WAIT, refuse(client, view)).await;
                }
                Err(_) => actix_rt::time::sleep(CLIENT_WAIT).await,
            }
        }
    });
    join_all(each).await;
    std::future::pending().await
}

async fn refuse(client: Socket, view: &LogView) -> io::Result<()> {
    let mut client = Framed::new(client, Codec::<Request>::new(FRAME_BYTES_MAX));
    let Some(hello) = client.next().await else { return Ok(()) };
    let why = view.waits_for().map(|it| it.to_string());
    let refusal = Refusal::new(Code::Unavailable, why.unwrap_or_default());
    client.send(&Response { id: hello?.id, body: ResponseBody::Refused(refusal) }).await
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(id: u32) -> ClusterNode {
        ClusterNode { id: NodeId::new(id).unwrap(), peer: String::new(), client: String::new() }
    }

    #[test]
    fn s24_a_configuration_that_is_no_cluster_is_refused() {
        let (own, cluster) = (NodeId::new(1).unwrap(), ClusterId::new(5));
        assert!(check(&[node(1), node(2), node(3)], own, cluster).is_ok());
        for (nodes, cluster, names) in [
            (vec![node(1), node(2), node(2)], cluster, "node 2 is named twice"),
            (vec![node(2), node(3)], cluster, "not among them"),
            (vec![node(1), node(2)], None, "cluster.id"),
        ] {
            let error = check(&nodes, own, cluster).unwrap_err().to_string();
            assert!(error.contains(names), "{error}");
        }
    }
}
