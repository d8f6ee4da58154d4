//! Node state: what every part of a node may look at without asking an actor.
//!
//! Owns:   nothing: every field is shared with whoever keeps it up to date.
//! Keeps:  looking takes short locks only, never longer than it takes to copy a few words.
//! Never:  holds the address of an actor.

use std::fmt;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use loglog_core::log::retention::Stops;
use loglog_proto::archives::{self, ArchiveLimit};
use loglog_proto::{NodeId, Offset};
use loglog_runtime::faults::Faults;
use loglog_runtime::registry::Registry;

use crate::access::SharedAccess;
use crate::measures::Measures;
use crate::parts::Parts;
use crate::parts::roster::SharedRoster;
use crate::peer::SharedIdentity;
use crate::peer::traffic::PeerTraffic;
use crate::settings::KeepSettings;
use crate::view::LogView;

/// What the program around a node lets an administrator see and change of its log messages.
pub trait LogControl: fmt::Debug + Send + Sync {
    /// The level that holds.
    fn level(&self) -> String;

    /// Sets it.
    ///
    /// # Errors
    /// What is wrong with `text`.
    fn set_level(&self, text: &str) -> Result<(), String>;

    /// Records lost because they came faster than they could be written.
    fn dropped(&self) -> u64;
}

/// What there is to see of a node.
#[derive(Debug)]
pub struct NodeState {
    pub node: NodeId,
    /// The program's version.
    pub version: &'static str,
    /// When the node started.
    pub began: Instant,
    /// Who the node and its peers are; known once the cluster is formed.
    pub identity: OnceLock<SharedIdentity>,
    /// Whether clients are served: not yet while the log is recovered, not any more while
    /// the node stops.
    pub is_serving: AtomicBool,
    /// Every actor's counters.
    pub registry: Registry,
    /// Watermarks and the reader.
    pub view: Arc<LogView>,
    /// Log bytes to and from peers.
    pub traffic: Arc<PeerTraffic>,
    /// What is counted and timed of the log's work.
    pub measures: Arc<Measures>,
    /// Connections there are.
    pub connections: Arc<AtomicU64>,
    /// Bytes in the upload buffer.
    pub upload_bytes: Arc<AtomicUsize>,
    /// Reads that wait.
    pub waiting_reads: Arc<AtomicUsize>,
    /// Actors that can be told to fail.
    pub faults: Faults,
    /// Whether somebody may tell them.
    pub are_faults_allowed: bool,
    /// Who may do what here.
    pub(crate) access: SharedAccess,
    /// What the program runs beside this node.
    pub(crate) parts: Parts,
    /// The gateways and archivers of the whole log, while this node leads.
    pub(crate) roster: SharedRoster,
    /// Where clients connect over TCP.
    pub clients: Option<SocketAddr>,
    /// The limits by which this node trims while it leads.
    pub keep: KeepSettings,
    /// Every key of the configuration with its value.
    pub config: Vec<(String, String)>,
    /// The log messages of the program around the node, if they can be changed.
    pub log: Option<Arc<dyn LogControl>>,
}

impl NodeState {
    /// Whether clients are served.
    #[must_use]
    pub fn is_serving(&self) -> bool {
        self.is_serving.load(Ordering::Relaxed)
    }

    pub(crate) fn set_serving(&self, is_serving: bool) {
        self.is_serving.store(is_serving, Ordering::Relaxed);
    }

    fn voters(&self) -> Vec<NodeId> {
        let membership = self.identity.get().and_then(|it| it.membership());
        membership.iter().flat_map(|it| &it.voters).map(|it| it.id.node()).collect()
    }

    /// The positions of archives that [count](archives::counted).
    pub(crate) fn positions(&self) -> Vec<(Offset, String)> {
        let all = self.view.positions();
        let counted =
            archives::counted(all.iter().map(|(name, at)| (*at, &**name)), &self.voters());
        counted.into_iter().map(|(at, name)| (at, name.to_owned())).collect()
    }

    /// Where this node would stop trims for the sake of archives (S44).
    pub(crate) fn archive_limit(&self) -> Option<ArchiveLimit> {
        let all = self.view.positions();
        let all = all.iter().map(|(name, at)| (*at, &**name));
        ArchiveLimit::of_leader(all, &self.voters(), self.view.start(), self.parts.position())
    }

    /// A trim is rounded down to these, and consensus refuses one that passes them.
    pub(crate) fn trim_stops(&self) -> Stops {
        let hold = self.view.holds().first().map(|(hold, _)| *hold);
        Stops { hold, archive: self.archive_limit().map(|it| it.offset) }
    }
}
