//! Who is at the other end of a connection, and how that is known.

use std::fmt;
use std::sync::Arc;

use loglog_ingress::rights::TokenHash;
use loglog_platform::tls::{Certificate, Serial};
use loglog_proto::NodeId;
use loglog_proto::certificates::owner;

/// The identity of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Who {
    /// This program, or any client of a node that asks for no names.
    Anyone,
    /// A client without TLS, for as long as `access.open` allows it.
    Plain,
    /// The user of a process on this machine.
    User(u32),
    /// The holder of a certificate for a node of the cluster.
    Node(NodeId),
    /// The holder of a client's certificate.
    Certificate(Arc<str>, Serial),
    /// The holder of a token, by its hash.
    Token(Arc<str>, TokenHash),
    /// A client that still has to show a token.
    Unknown,
}

/// The other end of a connection.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    pub(crate) who: Who,
    /// Its address, for people.
    pub(crate) from: String,
}

impl Who {
    pub(super) fn client_with(certificate: &Certificate) -> Self {
        Self::Certificate(owner(&certificate.names).into(), certificate.serial.clone())
    }

    /// What proves the identity.
    pub(super) const fn proof(&self) -> &'static str {
        match self {
            Self::Anyone | Self::Plain | Self::Unknown => "nothing",
            Self::User(_) => "unix socket",
            Self::Node(_) | Self::Certificate(..) => "certificate",
            Self::Token(..) => "token",
        }
    }
}

impl fmt::Display for Who {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Anyone => f.write_str("anyone"),
            Self::Plain => f.write_str("anyone without TLS"),
            Self::User(id) => write!(f, "uid:{id}"),
            Self::Node(node) => write!(f, "node-{node}"),
            Self::Certificate(name, _) | Self::Token(name, _) => f.write_str(name),
            Self::Unknown => f.write_str("unknown"),
        }
    }
}
