//! What `loglogd` runs beside its node. Each part is a client, with the node's id, folder,
//! certificates and access file.

pub(crate) mod archive;
#[cfg(feature = "gateways")]
mod gateways;
pub(crate) mod restored;

use std::sync::Arc;

use loglog::config::Effective;
use loglog_actors::settings::NodeSettings;
use loglog_actors::{Host, LocalChannels, LocalPort, Part};
use loglog_client::{Client, ClientBuilder, LocalEndpoint, LocalNode, LocalSocket};

/// The parts that a configuration asks for, in the order in which they prepare.
///
/// # Errors
/// Which key to change.
pub fn of(effective: &Effective) -> Result<Vec<Arc<dyn Part>>, String> {
    let (node, config) = (&effective.config.settings, &effective.parts);
    let mut parts = Vec::<Arc<dyn Part>>::new();
    if let Some(restored) = restored::Restored::find(node, !config.archive.url.is_empty()) {
        parts.push(Arc::new(restored));
    }
    if !config.archive.url.is_empty() {
        parts.push(Arc::new(archive::Archiving::new(node, &config.archive)?));
    }
    #[cfg(feature = "gateways")]
    parts.extend(gateways::of(node, config, &effective.options(None).allowed_hosts)?);
    if !cfg!(feature = "gateways") && config.kafka.listen.or(config.streams.listen).is_some() {
        let why = "this build has no gateways: build without --no-default-features, or remove \
            'kafka.listen' and 'streams.listen'";
        return Err(why.to_owned());
    }
    Ok(parts)
}

/// On a follower, a part goes to the leader's port with its node's certificate.
fn builder(node: &NodeSettings, host: &Host) -> Result<ClientBuilder, String> {
    let builder = Client::builder().cluster(host.cluster);
    node.tls.dir.iter().try_fold(builder, ClientBuilder::tls).map_err(|error| error.to_string())
}

/// A client that reaches the part's own node without a socket.
fn client(builder: ClientBuilder, host: &Host) -> Client {
    builder.local(LocalEndpoint::new(Port(host.local.clone())))
}

struct Port(LocalPort);

impl LocalNode for Port {
    fn connect(&self) -> Option<LocalSocket> {
        let LocalChannels { requests, responses } = self.0.connect()?;
        Some(LocalSocket { requests, responses })
    }
}
