//! How a client connects.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use loglog_proto::ClusterId;
use loglog_proto::urls;

use crate::archive::ArchiveSource;
use crate::client::Client;
use crate::damage::{Damage, OnDamage};
use crate::endpoints::{Endpoint, Endpoints};
use crate::error::Error;
use crate::hub::{Hub, HubOptions, Route};
use crate::local::LocalEndpoint;
use crate::pipeline::PipelineOptions;

/// Options of a [`Client`].
#[derive(Clone, Debug)]
#[must_use]
pub struct ClientBuilder {
    endpoints: Endpoints,
    hub: HubOptions,
    append: PipelineOptions,
}

/// A longer value would be a mistake.
const BUSY_POLL_MAX: Duration = Duration::from_secs(1);

impl Client {
    /// Connects with the default options. [`Client::builder`] has others.
    ///
    /// # Errors
    /// [`Error`] says which address failed, and why.
    pub async fn connect(endpoints: impl Into<Endpoints>) -> Result<Self, Error> {
        Self::builder().endpoints(endpoints).connect().await
    }

    /// Options for connecting.
    pub fn builder() -> ClientBuilder {
        ClientBuilder::new()
    }
}

impl ClientBuilder {
    pub(crate) fn new() -> Self {
        Self {
            endpoints: Endpoints::default(),
            hub: HubOptions::default(),
            append: PipelineOptions::default(),
        }
    }

    /// Addresses of nodes. One that answers is enough.
    pub fn endpoints(mut self, endpoints: impl Into<Endpoints>) -> Self {
        self.endpoints = endpoints.into();
        self
    }

    /// The expected cluster. By default that of the first node that answers.
    pub fn cluster(mut self, cluster: ClusterId) -> Self {
        self.hub.cluster = Some(cluster);
        self
    }

    /// Encrypts the connections over TCP, with the files `ca.crt`, `tls.crt` and `tls.key` of a
    /// folder (`loglog certs` makes one). They are read again when they change.
    ///
    /// # Errors
    /// [`Error::Credentials`] says which file cannot be used, and why.
    pub fn tls(mut self, dir: impl AsRef<Path>) -> Result<Self, Error> {
        self.hub
            .credentials
            .set_tls(dir.as_ref())
            .map_err(|it| Error::Credentials(it.to_string()))?;
        Ok(self)
    }

    /// Says who the client is by the token in this file, where it has no certificate (`loglog certs
    /// token`). Beyond this machine that needs [`ClientBuilder::tls`], with `ca.crt` alone. The
    /// file is read again when it changes.
    ///
    /// # Errors
    /// [`Error::Credentials`] says why the file cannot be used.
    pub fn token_file(mut self, file: impl AsRef<Path>) -> Result<Self, Error> {
        self.hub
            .credentials
            .set_token(file.as_ref())
            .map_err(|it| Error::Credentials(it.to_string()))?;
        Ok(self)
    }

    /// The limit for opening one connection, without the time to look up its name. By default 5 s.
    /// A node that has answered the TLS handshake gets that time twice. If a crowded node cuts the
    /// first connection, [`ClientBuilder::connect`] tries again for three times this limit, or
    /// without TLS for half of it.
    pub fn connect_timeout(mut self, timeout: Duration) -> Self {
        self.hub.connect_timeout = timeout;
        self
    }

    /// The limit for every request except appends, in addition to the time that a read was told to
    /// wait. After a quarter of it without an answer, another node is asked. By default 10 s.
    /// Requests about [names](Client::names) get four times as long if no node answers in time.
    pub fn request_timeout(mut self, timeout: Duration) -> Self {
        self.hub.request_timeout = timeout;
        self
    }

    /// How long [`Client::append`] tries while nothing moves, as in [`PipelineOptions::timeout`].
    /// By default 30 s; `None` tries until the outcome is known.
    pub fn append_timeout(mut self, timeout: Option<Duration>) -> Self {
        self.append.timeout = timeout;
        self
    }

    /// Limits of the pipeline behind [`Client::append`].
    pub fn append_options(mut self, options: PipelineOptions) -> Self {
        self.append = options;
        self
    }

    /// Called for each node that returned damaged bytes, once it is known whether the node repairs
    /// itself. Reading continues meanwhile with another node's bytes. Unchecked and raw reads do
    /// not notice damage.
    pub fn on_damage(mut self, tell: impl Fn(&Damage) + Send + Sync + 'static) -> Self {
        self.hub.on_damage = OnDamage::new(tell);
        self
    }

    /// For programs that send one append or request after the other: how long a connection polls
    /// for the answer without sleeping, at most 1 s. This saves the time to wake a thread, and
    /// takes a core meanwhile (docs/guide.md). It works best in a runtime with one thread,
    /// and if the node also polls (`connection.busy_poll`). By default zero.
    pub fn busy_poll(mut self, span: Duration) -> Self {
        self.hub.busy_poll = span.min(BUSY_POLL_MAX);
        self
    }

    /// Reads what the nodes have trimmed from an archive of the same log, so that the log seems to
    /// start where the archive does. The crate `loglog-archive` makes a client of an archive.
    pub fn archive(self, archive: &Client) -> Self {
        self.archive_source(archive.clone())
    }

    /// As [`ClientBuilder::archive`]. While the archive is out of reach, only those requests fail
    /// that need it or the log's start.
    #[doc(hidden)]
    pub fn archive_source(mut self, archive: impl ArchiveSource) -> Self {
        self.hub.archive = Some(Arc::new(archive));
        self
    }

    #[cfg(test)]
    pub(crate) fn refresh(mut self, every: Duration) -> Self {
        self.hub.refresh = every;
        self
    }

    /// Connects. Within a tokio runtime the client's tasks run there, otherwise on a thread
    /// of its own.
    ///
    /// # Errors
    /// [`Error`] says which address failed, and why.
    pub async fn connect(self) -> Result<Client, Error> {
        let client = self.connect_lazily()?;
        let hub = client.hub();
        hub.runtime().within(hub.connection(Route::Any)).await?;
        client.archive().await?;
        Ok(client)
    }

    /// A client that connects when it is first used, for a program that may start before the nodes.
    /// Its requests then give the errors of [`ClientBuilder::connect`].
    ///
    /// # Errors
    /// [`Error::Endpoint`] or [`Error::NoEndpoint`] if an address is invalid, or none was given.
    pub fn connect_lazily(self) -> Result<Client, Error> {
        let parse = |address: &str| {
            Endpoint::parse(address)
                .map_err(|why| Error::Endpoint { address: urls::hidden(address).into(), why })
        };
        let endpoints = self.endpoints.iter().map(parse).collect::<Result<Vec<_>, _>>()?;
        if endpoints.is_empty() {
            return Err(Error::NoEndpoint);
        }
        Ok(self.over(endpoints))
    }

    /// A client of a node in this program. It connects when it is first used.
    #[must_use]
    pub fn local(self, node: LocalEndpoint) -> Client {
        self.over(vec![Endpoint::Local(node)])
    }

    pub(crate) const fn strict(mut self, is_strict: bool) -> Self {
        self.hub.is_strict = is_strict;
        self
    }

    fn over(self, endpoints: Vec<Endpoint>) -> Client {
        Client::new(Hub::new(endpoints, self.hub), self.append)
    }
}
