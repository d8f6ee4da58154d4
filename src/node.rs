//! A node inside a program.
//!
//! ```text
//!     Node ──stop──► thread: actix system, the node's actors ◄──channels── Client (log)
//! ```
//!
//! The node runs on a thread of its own, so the program may have a runtime or not.

#![warn(missing_docs)]

mod builder;

use std::net::SocketAddr;
use std::sync::Arc;
use std::{fmt, io};

use loglog_actors::{LocalChannels, LocalPort, NodeError};
use loglog_client::{Client, ClusterId, LocalEndpoint, LocalNode, LocalSocket, NodeId};
use slog::{Logger, error};
use tokio::sync::{oneshot, watch};

pub use builder::NodeBuilder;

use crate::config::ConfigError;

/// How a node ended; `None` while it runs.
type Ended = Option<Result<(), Arc<NodeError>>>;

/// A running node in this program. Dropping it stops it without waiting. If the program just ends,
/// acknowledged entries are safe, as after a crash.
///
/// It handles no signals and installs no panic hook. Its actors restart after a panic, which needs
/// Rust's default `panic = "unwind"`.
#[must_use = "a node that is dropped stops"]
pub struct Node {
    log: Client,
    about: About,
    stop: oneshot::Sender<()>,
    ended: watch::Receiver<Ended>,
}

/// What a started node says about itself.
struct About {
    local: LocalPort,
    id: NodeId,
    cluster: ClusterId,
    client_address: Option<SocketAddr>,
    admin_address: Option<SocketAddr>,
}

/// Why a node did not start. `Debug` prints the same message as `Display`, for a `main` that
/// returns this error.
#[derive(thiserror::Error)]
pub enum StartError {
    /// The configuration is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The node failed to start, for example because another one uses its directory.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// The node's own client cannot use the files in `tls.dir`.
    #[error(transparent)]
    Client(loglog_client::Error),
    /// The system cannot start a thread.
    #[error("cannot start a thread for the node: {0}")]
    Thread(#[source] io::Error),
}

impl fmt::Debug for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Why a node ended by itself. Shared by all callers.
pub type EndError = Arc<NodeError>;

impl Node {
    /// A client of this node, without a socket. In a cluster it finds the leader like any client,
    /// and reads from this node.
    ///
    /// It can be used in any runtime, or without one: see `ClientBuilder::connect`. All calls
    /// return clones of the same client.
    #[must_use]
    pub fn log(&self) -> Client {
        self.log.clone()
    }

    /// The node's id.
    #[must_use]
    pub fn id(&self) -> NodeId {
        self.about.id
    }

    /// The id of the log.
    #[must_use]
    pub fn cluster(&self) -> ClusterId {
        self.about.cluster
    }

    /// The address for clients of other programs, if there is one.
    #[must_use]
    pub fn client_address(&self) -> Option<SocketAddr> {
        self.about.client_address
    }

    /// The address of the admin endpoint, if there is one.
    #[must_use]
    pub fn admin_address(&self) -> Option<SocketAddr> {
        self.about.admin_address
    }

    /// Stops the node in order: appends in flight are finished, and a leader hands over. Then its
    /// directory and its ports are free, unless a thread still waits for the disk.
    ///
    /// # Errors
    /// The disk has failed. Acknowledged entries are safe, and the next start recovers the log.
    pub async fn shutdown(self) -> Result<(), EndError> {
        let Self { stop, ended, .. } = self;
        drop(stop);
        wait(ended).await
    }

    /// Waits until the node ends by itself. It does so only if its disk fails, or if an actor fails
    /// again and again. Clients then get errors as if the node could not be reached.
    ///
    /// # Errors
    /// The reason, unless the node was stopped.
    pub async fn ended(&self) -> Result<(), EndError> {
        wait(self.ended.clone()).await
    }
}

async fn wait(mut ended: watch::Receiver<Ended>) -> Result<(), EndError> {
    match ended.wait_for(Option::is_some).await {
        Ok(ended) => ended.clone().unwrap_or(Ok(())),
        // The thread ended without a result, which only a panic can cause.
        Err(_) => Err(Arc::new(NodeError::Disk("the node's thread panicked".to_owned()))),
    }
}

/// Starts a node on a thread of its own.
async fn spawn(options: loglog_actors::NodeOptions, log: Logger) -> Result<Node, StartError> {
    let (stop, stopped) = oneshot::channel::<()>();
    let (tell_start, started) = oneshot::channel();
    let (tell_end, ended) = watch::channel(None);
    let name = format!("loglog-node-{}", options.settings.node.id);
    let tls = options.settings.tls.dir.clone();
    let live = move || {
        let system = match loglog_actors::start_system() {
            Ok(system) => system,
            // The caller may have given up.
            Err(error) => return drop(tell_start.send(Err(StartError::Thread(error)))),
        };
        let end = system.block_on(live(options, log, tell_start, stopped));
        // Nobody may be waiting for it.
        tell_end.send_replace(Some(end));
    };
    std::thread::Builder::new().name(name).spawn(live).map_err(StartError::Thread)?;
    let about = match started.await {
        Ok(started) => started?,
        Err(_) => {
            let message = "the node's thread panicked at its start".to_owned();
            return Err(NodeError::Disk(message).into());
        }
    };
    let local = LocalEndpoint::new(Port(about.local.clone()));
    let mut client = Client::builder().cluster(about.cluster);
    // On a follower the client goes to the leader's port, with this node's certificate.
    if let Some(dir) = tls {
        client = match client.tls(dir) {
            Ok(client) => client,
            Err(error) => {
                drop(stop);
                // The node logs its own failure.
                let _ = wait(ended).await;
                return Err(StartError::Client(error));
            }
        };
    }
    Ok(Node { log: client.local(local), about, stop, ended })
}

async fn live(
    options: loglog_actors::NodeOptions,
    log: Logger,
    tell_start: oneshot::Sender<Result<About, StartError>>,
    mut stopped: oneshot::Receiver<()>,
) -> Result<(), EndError> {
    let node = tokio::select! {
        node = loglog_actors::Node::start(options, log.clone()) => node,
        // The caller has given up, and nothing is served yet.
        _ = &mut stopped => return Ok(()),
    };
    let node = match node {
        Ok(node) => node,
        Err(error) => {
            // The caller may have given up.
            let _ = tell_start.send(Err(error.into()));
            return Ok(());
        }
    };
    let identity = node.identity();
    let about = About {
        local: node.local(),
        id: identity.node,
        cluster: identity.cluster,
        client_address: node.address(),
        admin_address: node.admin_address(),
    };
    // If the caller has given up, `stopped` is ready as well.
    let _ = tell_start.send(Ok(about));
    let served = node.serve(async {
        // Nothing is ever sent here. The sender is dropped.
        let _ = stopped.await;
    });
    served.await.map_err(|reason| {
        error!(log, "the node in this program has ended"; "reason" => %reason);
        Arc::new(reason)
    })
}

/// The node's port, as the client sees it.
struct Port(LocalPort);

impl LocalNode for Port {
    fn connect(&self) -> Option<LocalSocket> {
        let LocalChannels { requests, responses } = self.0.connect()?;
        Some(LocalSocket { requests, responses })
    }
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node")
            .field("id", &self.about.id)
            .field("cluster", &self.about.cluster)
            .finish()
    }
}
