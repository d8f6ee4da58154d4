//! How nodes and clients are known: names in certificates, tokens, and what TLS calls the protocols
//! of the ports (ALPN, RFC 7301). Source: docs/operations/security.md.

use std::collections::BTreeMap;
use std::fmt;

use crate::ids::{ClusterId, NodeId};

/// The protocol of the port for clients.
pub const CLIENT_PROTOCOL: &[u8] = b"loglog/1";
/// The protocol of the port for other nodes.
pub const PEER_PROTOCOL: &[u8] = b"loglog-peer/1";
/// The protocol of the admin endpoint.
pub const HTTP_PROTOCOL: &[u8] = b"http/1.1";

/// A name in the certificate of each node. Clients ask for it, whatever the address is, so a node
/// that moves needs no other certificate.
pub const NODE_NAME: &str = "node.loglog";

/// Names of nodes end like this. No client has one.
const NODES: &str = ".loglog";

/// The name of one node of a cluster, by which the others know it.
#[must_use]
pub fn member_name(node: NodeId, cluster: ClusterId) -> String {
    format!("node-{node}.{cluster}{NODES}")
}

/// Which node of `cluster` a certificate with these names belongs to.
#[must_use]
pub fn member_of(names: &[String], cluster: ClusterId) -> Option<NodeId> {
    let suffix = format!(".{cluster}{NODES}");
    names.iter().find_map(|name| {
        name.strip_suffix(&suffix)?.strip_prefix("node-")?.parse().ok().and_then(NodeId::new)
    })
}

/// Which cluster a certificate with these names is for, if it belongs to `node`.
#[must_use]
pub fn cluster_of(names: &[String], node: NodeId) -> Option<ClusterId> {
    let prefix = format!("node-{node}.");
    names.iter().find_map(|name| name.strip_prefix(&prefix)?.strip_suffix(NODES)?.parse().ok())
}

/// Whether a name is one that only nodes have.
#[must_use]
pub fn is_of_a_node(name: &str) -> bool {
    name.ends_with(NODES)
}

/// The name that says whose a certificate is: a node's wherever it stands, or else the first.
/// Issuers such as Vault sort the names, so a node's host name may come first.
#[must_use]
pub fn owner(names: &[String]) -> &str {
    let of_nodes = || names.iter().filter(|name| is_of_a_node(name));
    let of_node = of_nodes().find(|name| *name != NODE_NAME).or_else(|| of_nodes().next());
    of_node.or(names.first()).map_or("", String::as_str)
}

/// Checks that a certificate has one owner. One with [`NODE_NAME`] is a node's, and its names
/// outside `.loglog` are hosts.
///
/// # Errors
/// It is a client's and has a node's name, too, or it names two nodes of one cluster.
pub fn check_one_identity(names: &[String]) -> Result<(), String> {
    let owner = owner(names);
    if !names.iter().any(|name| name == NODE_NAME)
        && names.first().is_some_and(|it| !is_of_a_node(it) && it != owner)
    {
        return Err(format!(
            "the certificate names a client and a node, '{}' and '{owner}': a node's needs the \
             name {NODE_NAME}, too, and a client's no name below {NODES}",
            names[0]
        ));
    }
    let members = names
        .iter()
        .filter_map(|name| name.strip_prefix("node-")?.strip_suffix(NODES)?.split_once('.'));
    let mut nodes = BTreeMap::new();
    for (node, cluster) in members {
        if let Some(other) = nodes.insert(cluster, node).filter(|other| *other != node) {
            return Err(format!(
                "the certificate names two nodes, {other} and {node}: give each node its own"
            ));
        }
    }
    Ok(())
}

/// A client's secret, which `Debug` does not print.
#[derive(Clone, PartialEq, Eq)]
pub struct Token(String);

impl Token {
    #[must_use]
    pub fn new(secret: &str) -> Self {
        Self(secret.to_owned())
    }

    /// The secret itself, to be sent or hashed.
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token(..)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_known_by_its_number_and_its_cluster() {
        let [one, other] = [1, 2].map(|id| ClusterId::new(id).unwrap());
        let node = NodeId::new(7).unwrap();
        let names = [NODE_NAME.to_owned(), "log.example.org".to_owned(), member_name(node, one)];
        assert_eq!(member_of(&names, one), Some(node));
        assert_eq!(member_of(&names, other), None);
        assert_eq!(cluster_of(&names, node), Some(one));
        assert_eq!(cluster_of(&names, NodeId::new(1).unwrap()), None);
        assert_eq!(names.map(|name| is_of_a_node(&name)), [true, false, true]);
    }

    #[test]
    fn a_certificate_has_the_same_owner_in_every_order_of_its_names() {
        let mut names = ["localhost", "node-7.ab.loglog", NODE_NAME].map(str::to_owned);
        for swapped in [1, 2, 1, 2, 1, 2] {
            names.swap(0, swapped);
            assert_eq!((owner(&names), check_one_identity(&names)), ("node-7.ab.loglog", Ok(())));
            let with = |name: &str| check_one_identity(&[&names[..], &[name.to_owned()]].concat());
            assert!(with("node-8.ab.loglog").unwrap_err().contains("two nodes"));
            assert_eq!(with("node-1.cd.loglog"), Ok(()));
        }
        assert_eq!(owner(&["orders".to_owned(), "example.org".to_owned()]), "orders");
    }
}
