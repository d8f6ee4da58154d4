//! Options for a node inside a program. All keys of `configs/default.toml` can be set, apart from
//! those of gateways and the archiver. Unlike a daemon, it listens nowhere by default.

use std::path::PathBuf;

use loglog_client::ClusterId;
use slog::{Discard, Logger, o, warn};

use super::{Node, StartError, spawn};
use crate::config::{ConfigError, Layer, Sources};

/// Options for a [`Node`].
#[derive(Clone, Debug)]
#[must_use]
pub struct NodeBuilder {
    data_dir: Option<PathBuf>,
    /// As they would be written in a configuration file.
    members: Vec<String>,
    set: Vec<String>,
    logger: Option<Logger>,
}

impl Node {
    /// Options for a node. By default it is a single node with its log in `./loglog-data`, which
    /// only this program can reach.
    pub fn builder() -> NodeBuilder {
        NodeBuilder::new()
    }
}

impl NodeBuilder {
    pub(super) fn new() -> Self {
        let set = ["client", "peer", "admin"].map(|key| format!("listen.{key}="));
        Self { data_dir: None, members: Vec::new(), set: set.to_vec(), logger: None }
    }

    /// The directory of the log, which is created if needed. By default `./loglog-data`. A daemon
    /// can use the same directory, one at a time. It overrides `data.dir`.
    pub fn data_dir(mut self, dir: impl Into<PathBuf>) -> Self {
        self.data_dir = Some(dir.into());
        self
    }

    /// The node's id, from 1, by default 1. A directory keeps the id with which it was created.
    pub fn id(self, id: u32) -> Self {
        self.set("node.id", &id.to_string())
    }

    /// Listens for clients of other programs, at an IP address and port.
    pub fn listen(self, address: &str) -> Self {
        self.set("listen.client", address)
    }

    /// Listens for clients on this machine, at a Unix socket. Only the same user can connect,
    /// unless `listen.unix_mode` is set.
    pub fn listen_unix(self, path: &str) -> Self {
        self.set("listen.unix", path)
    }

    /// Listens for other nodes. Every member of a cluster needs this, and so does a single node
    /// that will get others.
    pub fn listen_peers(self, address: &str) -> Self {
        self.set("listen.peer", address)
    }

    /// Serves the admin endpoint (docs/operations/monitoring.md).
    pub fn listen_admin(self, address: &str) -> Self {
        self.set("listen.admin", address)
    }

    /// The id of the log. All members of a new cluster need the same one; a single node
    /// draws its own.
    pub fn cluster(self, cluster: ClusterId) -> Self {
        self.set("cluster.id", &cluster.to_string())
    }

    /// Adds a member of a new cluster, with its addresses for other nodes and for clients. Add all
    /// members, this node too: they form the cluster together. Once the directory has a log, the
    /// members in the log count. With [`NodeBuilder::join`], add living members of that cluster.
    ///
    /// The node listens at its own two addresses. If these are names, or those of another machine,
    /// also call [`NodeBuilder::listen_peers`] and [`NodeBuilder::listen`].
    pub fn member(mut self, id: u32, peer: &str, client: &str) -> Self {
        self.members.push(format!("{{ id = {id}, peer = {peer:?}, client = {client:?} }}"));
        self
    }

    /// With an empty directory, waits until an existing cluster takes the node in with
    /// `Client::add_member`. Name living members with [`NodeBuilder::member`]: the node believes
    /// no other node.
    pub fn join(self, cluster: ClusterId) -> Self {
        self.cluster(cluster).set("cluster.join", "true")
    }

    /// Sets any key of `configs/default.toml`, written as on the command line:
    /// `.set("segment.bytes_max", "16 MiB")`.
    pub fn set(mut self, key: &str, value: &str) -> Self {
        self.set.push(format!("{key}={value}"));
        self
    }

    /// Logs to `logger`. By default nothing is logged. Records of actors have the key `actor`.
    pub fn logger(mut self, logger: Logger) -> Self {
        self.logger = Some(logger);
        self
    }

    /// Starts the node on threads of its own, and returns when it serves. A member of a new cluster
    /// waits for the others. Works in any runtime, and with [`block_on`](crate::block_on).
    ///
    /// # Errors
    /// [`StartError`] says what to change.
    pub async fn start(self) -> Result<Node, StartError> {
        let Self { data_dir, members, mut set, logger } = self;
        if !members.is_empty() {
            set.push(format!("cluster.nodes=[{}]", members.join(", ")));
        }
        let sources = Sources { file: None, environment: Some(Default::default()), set };
        let mut effective = sources.lay(&Layer::Builder)?;
        if let Some(dir) = data_dir {
            let (key, value) = ("data.dir".to_owned(), format!("{dir:?}"));
            effective.config.settings.data.dir = effective.path(&key, dir).map_err(|problem| {
                ConfigError::BadValue { key, value, layer: Layer::Builder, problem }
            })?;
        }
        let config = &mut effective.config.settings;
        if let Some(own) = config.cluster.nodes.iter().find(|member| member.id == config.node.id) {
            config.listen.peer = config.listen.peer.or(own.peer.parse().ok());
            config.listen.client = config.listen.client.or(own.client.parse().ok());
        }
        effective.check_no_parts()?;
        effective.check()?;
        let logger = logger.unwrap_or_else(|| Logger::root(Discard, o!()));
        effective.warnings().for_each(|warning| warn!(logger, "{warning}"));
        spawn(effective.options(None), logger).await
    }
}
