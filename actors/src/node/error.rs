//! Node error: why a node did not start, or ended by itself.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use loglog_proto::NodeId;
use loglog_storage::{FormError, IoFailure, LockError};

use crate::access::AccessError;
use crate::failure::RecoveryError;
use crate::node::formation::FormationError;

/// How to start a second node. It names all ports at once: otherwise they would fail one by one.
fn another_node(source: &io::Error) -> &'static str {
    match source.kind() {
        io::ErrorKind::AddrInUse => {
            ". For a second node on this machine: loglogd --set data.dir=./other --set \
             listen.client=127.0.0.1:19294 --set listen.peer=127.0.0.1:19295 --set \
             listen.admin=127.0.0.1:19296"
        }
        _ => "",
    }
}

/// Why a node ended, other than being told to.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// A thread, or what it needs.
    #[error(
        "the system refuses this node a thread or file descriptor: {0}; raise its limits \
         (ulimit -n, ulimit -u, \
         pids.max of its container)"
    )]
    Thread(io::Error),
    /// The data directory has no log, and none may be made.
    #[error(
        "there is no log in {0}: is its disk mounted? If the log is lost, restore it, or replace \
         this member of its cluster. To let the node begin with this empty directory, create the \
         file {0}/new",
        path.display()
    )]
    NoLog {
        /// The data directory.
        path: PathBuf,
    },
    /// The data directory has no log, and the node's archive has one.
    #[error(
        "there is no log in {}, but {place} has one: is the disk mounted? If the log is lost, run \
         `loglog restore`, or replace this member of its cluster with cluster.join = true. For a \
         new log, set a new archive.url",
        path.display()
    )]
    LogElsewhere {
        /// The data directory.
        path: PathBuf,
        /// Where the log is.
        place: String,
    },
    /// The node is to join a cluster, and knows no node that it may believe (S22).
    #[error(
        "there is no log in {}. If its disk is not mounted, mount it. To join a cluster, name its \
         members in cluster.nodes: this node believes no other node",
        path.display()
    )]
    NoMembersConfigured {
        /// The data directory.
        path: PathBuf,
    },
    /// The process may open too few files.
    #[error(
        "the limit of {found} open files is too low: set it to {least} or more (ulimit -n, \
         LimitNOFILE=)"
    )]
    Descriptors {
        /// How many it may open.
        found: u64,
        /// How many it needs.
        least: u64,
    },
    /// The directory is taken or cannot be used.
    #[error(transparent)]
    Lock(#[from] LockError),
    /// The directory cannot be read.
    #[error(transparent)]
    Io(#[from] IoFailure),
    /// The directory cannot be made a node's.
    #[error(transparent)]
    Form(#[from] FormError),
    /// The address cannot be listened to.
    #[error("cannot listen on {address} (listen.client): {source}{}", another_node(source))]
    Bind { address: SocketAddr, source: io::Error },
    /// The Unix socket cannot be listened to.
    #[error("cannot listen on {} (listen.unix): {source}", path.display())]
    BindUnix { path: PathBuf, source: io::Error },
    /// Unidentified connections could get in, or the files that keep them out cannot be used.
    #[error(transparent)]
    Access(#[from] AccessError),
    /// The peer port cannot be listened to.
    #[error("cannot listen on {address} (listen.peer): {source}")]
    BindPeer { address: SocketAddr, source: io::Error },
    /// One of several nodes must be reached by the others.
    #[error("a member of a cluster needs a port for the other nodes: set listen.peer")]
    NoPeerPort,
    /// The admin port cannot be listened to.
    #[error(
        "cannot listen on {address} (listen.admin; \"\" turns the admin endpoint off): {source}"
    )]
    BindAdmin { address: SocketAddr, source: io::Error },
    /// The cluster cannot form.
    #[error(transparent)]
    Formation(#[from] FormationError),
    /// The log cannot be opened.
    #[error(transparent)]
    Recovery(#[from] RecoveryError),
    /// The directory belongs to another node number.
    #[error("{} belongs to node {found}; this is node {expected} (node.id)", path.display())]
    OtherNode {
        path: PathBuf,
        /// What the configuration says.
        expected: NodeId,
        /// What the directory says.
        found: NodeId,
    },
    /// What was to be kept cannot be kept any more.
    #[error(
        "{0}; the process ends, since a disk that failed once cannot be trusted until the log is \
         recovered anew"
    )]
    Disk(String),
    /// An actor failed too often.
    #[error("{actor} panicked too often: {panic}")]
    GaveUp {
        actor: String,
        /// Its last words.
        panic: String,
    },
}
