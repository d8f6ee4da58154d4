//! Access: how connections are encrypted, who is at their other end, and what it may do.
//!
//! Owns:   the node's credentials, and the thread for handshakes.
//! Never:  runs a handshake on the thread of consensus: unidentified connections may begin
//!         thousands a second.

mod audit;
mod clients;
mod door;
mod files;
mod peers;
mod start;
mod who;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use loglog_ingress::hosts::Hosts;
use loglog_ingress::{LimitCounters, counted};
use loglog_platform::Watched;
use loglog_platform::tls::{Certificate, CredentialsDir};
use loglog_proto::{ClusterId, NodeId};
use loglog_runtime::thread::ThreadHandle;
use parking_lot::{Mutex, RwLock};
use slog::Logger;
use tokio::sync::watch;

use audit::Audit;
pub(crate) use audit::{AuditedChange, Usage};
pub(crate) use door::{Arrivals, Port};
pub(crate) use loglog_ingress::rights::{AccessFile, Right, Rights, writer_prefix};
pub(crate) use peers::Proven;
pub(crate) use who::{Caller, Who};

/// How this node protects its ports.
#[derive(Debug)]
pub(crate) struct Access {
    pub(crate) audit: Audit,
    /// How often clients have met each limit of the node's ports.
    pub(crate) limits: LimitCounters,
    /// Connections of clients that only `access.open` lets in.
    pub(crate) plain_connections: AtomicU64,
    /// The names under which the admin endpoint answers.
    pub(crate) hosts: Hosts,
    /// `None`: no connection is encrypted.
    tls: Option<CredentialsDir>,
    /// `None`: every known client may do everything.
    rights: Option<Watched<AccessFile>>,
    /// Runs handshakes, and watches the files. `None` if there are no files.
    door: Option<ThreadHandle>,
    /// The setting `access.open`.
    is_open: AtomicBool,
    /// The cluster whose certificates are those of nodes.
    cluster: OnceLock<ClusterId>,
    members: RwLock<Vec<NodeId>>,
    /// Signals that a client may have lost a right.
    changes: watch::Sender<()>,
    /// Why newer files are not used.
    file_errors: Mutex<Vec<String>>,
    pub(crate) log: Logger,
}

pub(crate) type SharedAccess = Arc<Access>;

/// Why a node does not open its ports.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{0}")]
pub struct AccessError(String);

impl Access {
    /// Access that protects nothing and logs nothing.
    pub(crate) fn unprotected() -> Self {
        let log = Logger::root(slog::Discard, slog::o!());
        Self {
            audit: Audit::new(&log),
            limits: LimitCounters::new(&counted::node::ALL),
            plain_connections: AtomicU64::new(0),
            hosts: Hosts::default(),
            tls: None,
            rights: None,
            door: None,
            is_open: AtomicBool::new(false),
            cluster: OnceLock::new(),
            members: RwLock::default(),
            changes: watch::Sender::new(()),
            file_errors: Mutex::default(),
            log,
        }
    }

    pub(crate) fn is_open(&self) -> bool {
        self.is_open.load(Ordering::Relaxed)
    }

    /// Whether connections without TLS may be made, or go on.
    pub(crate) fn allows_plain(&self) -> bool {
        self.tls.is_none() || self.is_open()
    }

    /// Signals each time that a client may have lost a right. `None` if none ever can.
    pub(crate) fn changes(&self) -> Option<watch::Receiver<()>> {
        self.door.as_ref().map(|_| self.changes.subscribe())
    }

    fn access_file(&self) -> Option<Arc<AccessFile>> {
        self.rights.as_ref().map(Watched::current)
    }

    fn own_certificate(&self) -> Option<Certificate> {
        self.tls.as_ref()?.current().certificate().cloned()
    }

    /// From now on the certificates of these nodes have all rights.
    pub(crate) fn set_members(&self, members: Vec<NodeId>) {
        let mut known = self.members.write();
        // A node that waits to be taken in knows no members, and still accepts its own certificate.
        if !members.is_empty() && *known != members {
            *known = members;
            self.changes.send_replace(());
        }
    }

    fn is_member(&self, node: NodeId) -> bool {
        self.members.read().contains(&node)
    }

    /// Nodes have certificates for this cluster.
    pub(crate) fn set_cluster(&self, cluster: ClusterId) {
        // A directory belongs to one cluster.
        let _ = self.cluster.set(cluster);
    }
}
