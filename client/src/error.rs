//! Errors of everything except appends, which have [`AppendError`](crate::AppendError).

use std::time::Duration;

use loglog_proto::entry::EntryError;
use loglog_proto::error::{Code, Detail, Refusal};
use loglog_proto::{ClusterId, NodeId, Offset};

/// Why a request failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// No address was given.
    #[error("no endpoint was given: name at least one node as host:port")]
    NoEndpoint,
    /// An address is invalid.
    #[error("'{address}' is not a valid address: {why}")]
    Endpoint {
        /// The address, as it was given.
        address: String,
        /// What is wrong with it.
        why: &'static str,
    },
    /// The client's certificate, key or token cannot be used.
    #[error("{0}")]
    Credentials(String),
    /// No node answered.
    #[error("no node could be reached ({}): check that one is running and that the addresses are \
        right", tried.join("; "))]
    Unreachable {
        /// Each address, and what happened there.
        tried: Vec<String>,
    },
    /// Nodes answer, but none of them is the leader.
    #[error(
        "no leader could be reached ({}): more than half of the nodes must run and reach each \
         other (if they are lost for good: `loglog recover`), and this machine must reach the \
         leader (else let another node lead: `loglog leader move`)",
        tried.join("; ")
    )]
    NoLeader {
        /// Each address, and what it answered.
        tried: Vec<String>,
    },
    /// The node belongs to another log.
    #[error(
        "{address} serves cluster {found}, not {expected}: check the address or the cluster id"
    )]
    WrongCluster {
        /// The node's address.
        address: String,
        /// The cluster that the client was told, or that the first node named.
        expected: ClusterId,
        /// The cluster that the node belongs to.
        found: ClusterId,
    },
    /// The node speaks another version of the protocol.
    #[error("{address} speaks another protocol version: {why}")]
    Version {
        /// The node's address.
        address: String,
        /// The versions of the node and of this client, as a sentence.
        why: String,
    },
    /// The connection broke before the answer came.
    #[error("connection to {address} lost: {why}")]
    Lost {
        /// The node's address.
        address: String,
        /// The system's error, or when the connection was closed.
        why: String,
    },
    /// The node in this program was stopped, or has failed.
    #[error("the node in this program has ended: start another in its directory")]
    Ended,
    /// No answer came in time.
    #[error("no answer within {} ms{}: try again, or allow more \
        time", after.as_millis(), because(last))]
    TimedOut {
        /// How long the client has tried.
        after: Duration,
        /// The last error before that, if there was one.
        last: Option<String>,
    },
    /// The offset lies before the start of the log.
    #[error("offset {offset} was trimmed: read from {start} on")]
    Trimmed {
        /// Where reading should have begun.
        offset: Offset,
        /// The first byte that is kept.
        start: Offset,
    },
    /// The offset lies beyond the committed end.
    #[error("offset {offset} lies beyond the end of the log, {end}")]
    BeyondEnd {
        /// Where reading should have begun.
        offset: Offset,
        /// The next byte to be committed.
        end: Offset,
    },
    /// The log no longer has the entries that were read from it.
    #[error(
        "before offset {offset} the log no longer has the entry that was there: it was put back \
         from a copy, and has other entries since then"
    )]
    OtherHistory {
        /// How far the log had been read.
        offset: Offset,
    },
    /// No entry begins at the offset where reading should begin.
    #[error(
        "no entry begins at offset {offset} ({source}): begin where an entry ends, or at the \
         log's start"
    )]
    NotAnEntry {
        /// Where reading should have begun.
        offset: Offset,
        /// What is wrong there.
        source: EntryError,
    },
    /// An entry is damaged.
    #[error(
        "the bytes that {} returned are damaged ({source}), and no other node gave the right ones",
        a_node(node)
    )]
    Damaged {
        /// What is wrong with it.
        source: EntryError,
        /// The last node that returned all of the entry.
        node: Option<NodeId>,
    },
    /// The node refused.
    #[error("{0}")]
    Refused(Refusal),
    /// The node's answer does not follow the protocol.
    #[error("{address} does not follow the protocol: {what}")]
    Protocol {
        /// The node's address.
        address: String,
        /// What was wrong with the answer.
        what: String,
    },
}

impl Error {
    /// Whether the same request may succeed later.
    #[must_use]
    pub const fn is_retryable(&self) -> bool {
        match self {
            Self::Unreachable { .. }
            | Self::NoLeader { .. }
            | Self::Lost { .. }
            | Self::TimedOut { .. } => true,
            Self::Refused(refusal) => refusal.code.is_retryable(),
            _ => false,
        }
    }

    /// The error for a refused read of `offset`.
    pub(crate) fn from_refused_read(offset: Offset, refusal: Refusal) -> Self {
        match (refusal.code, &refusal.detail) {
            (Code::Trimmed, Detail::Number(start)) => {
                Self::Trimmed { offset, start: Offset::new(*start) }
            }
            (Code::BeyondEnd, Detail::Number(end)) => {
                Self::BeyondEnd { offset, end: Offset::new(*end) }
            }
            _ => Self::Refused(refusal),
        }
    }
}

fn a_node(node: &Option<NodeId>) -> String {
    node.map_or_else(|| "this node".to_owned(), |node| format!("node {node}"))
}

pub(crate) fn because(last: &Option<String>) -> String {
    last.as_ref().map(|last| format!(" (last: {last})")).unwrap_or_default()
}
