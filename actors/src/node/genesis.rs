//! Genesis: the first state of a node's directory.
//!
//! Owns:   what `meta` says before anything was appended: alone, one of a static cluster, or
//!         waiting to be taken in.
//! Never:  writes it.

use std::net::{IpAddr, SocketAddr};

use loglog_proto::versions::LEVELS;
use loglog_proto::{ClusterId, Incarnation, Index, RaftId, Term};
use loglog_storage::{LogStart, Member, Membership, MetaState};

use crate::settings::NodeSettings;

/// Where others reach a node that listens at `address`, unless it was told
/// otherwise. Empty: nowhere.
pub(crate) fn reached_at(advertised: Option<&String>, address: Option<SocketAddr>) -> String {
    let listens = || address.map(|address| address.to_string());
    advertised.cloned().or_else(listens).unwrap_or_default()
}

/// Where others reach a port of a node that listens at `address`, if its peers reach it at
/// `peer`. `None` if only its own machine reaches that port, and the peers are elsewhere.
pub(crate) fn reached_beside(peer: &str, address: SocketAddr) -> Option<String> {
    let host = peer.rsplit_once(':').map_or(peer, |(host, _)| host);
    let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
    let are_here = ["", "localhost"].contains(&host) || ip.is_ok_and(|ip| ip.is_loopback());
    if address.ip().is_unspecified() {
        let host = if are_here { "127.0.0.1" } else { host };
        return Some(format!("{host}:{}", address.port()));
    }
    (are_here || !address.ip().is_loopback()).then(|| address.to_string())
}

/// The first state of a node that is alone.
pub(crate) fn alone(
    settings: &NodeSettings,
    cluster: ClusterId,
    incarnation: Incarnation,
) -> MetaState {
    let member = Member {
        id: RaftId::new(settings.node.id, incarnation),
        peer_address: reached_at(settings.advertise.peer.as_ref(), settings.listen.peer),
        client_address: reached_at(settings.advertise.client.as_ref(), settings.listen.client),
    };
    let membership = Membership {
        index: Index::new(1),
        level: LEVELS.newest,
        voters: vec![member],
        learners: Vec::new(),
    };
    formed(settings, cluster, incarnation, membership)
}

/// The first state of a node of a new log: index 1, term 1, held by no entry (S24).
pub(crate) fn formed(
    settings: &NodeSettings,
    cluster: ClusterId,
    incarnation: Incarnation,
    membership: Membership,
) -> MetaState {
    MetaState {
        cluster,
        node: settings.node.id,
        incarnation,
        term: Term::new(1),
        vote: None,
        membership,
        start: LogStart::GENESIS,
        trimmed: Default::default(),
        segment_bytes_max: settings.segment.bytes_max,
    }
}

/// The first state of a node that waits to be taken in: before genesis, so that it begins
/// with a snapshot.
pub(crate) fn joining(
    settings: &NodeSettings,
    cluster: ClusterId,
    incarnation: Incarnation,
) -> MetaState {
    let membership = Membership {
        index: Index::ZERO,
        level: LEVELS.oldest,
        voters: Vec::new(),
        learners: Vec::new(),
    };
    MetaState {
        term: Term::ZERO,
        start: LogStart::NOTHING,
        ..formed(settings, cluster, incarnation, membership)
    }
}

/// Where peers reach a node: as its cluster was configured, as it was told, or where it listens.
pub(super) fn peer_address(settings: &NodeSettings) -> String {
    let configured = settings.cluster.nodes.iter().find(|node| node.id == settings.node.id);
    let configured = configured.map(|node| &node.peer);
    reached_at(configured.or(settings.advertise.peer.as_ref()), settings.listen.peer)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_is_told_where_others_reach_it_and_to_nobody_else() {
        let reached = |peer, listens: &str| reached_beside(peer, listens.parse().unwrap());
        for (peer, listens, told) in [
            ("127.0.0.1:7", "127.0.0.1:9", Some("127.0.0.1:9")),
            ("", "127.0.0.1:9", Some("127.0.0.1:9")),
            ("10.0.0.1:7", "127.0.0.1:9", None),
            ("one.example:7", "127.0.0.1:9", None),
            ("one.example:7", "0.0.0.0:9", Some("one.example:9")),
            ("0.0.0.0:7", "0.0.0.0:9", Some("0.0.0.0:9")),
            ("0.0.0.0:7", "127.0.0.1:9", None),
            ("[2001:db8::1]:7", "[::]:9", Some("[2001:db8::1]:9")),
            ("localhost:7", "0.0.0.0:9", Some("127.0.0.1:9")),
            ("10.0.0.1:7", "10.1.0.1:9", Some("10.1.0.1:9")),
        ] {
            assert_eq!(reached(peer, listens).as_deref(), told, "{peer} {listens}");
        }
    }
}
