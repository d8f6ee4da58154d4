//! For which node a restore or a recovery makes the directory.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use loglog::config::Sources;
use loglog_archive::Archive;
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::identity::normal_url;
use loglog_proto::{ClusterId, NodeId};
use loglog_storage::{OsVfs, Vfs};

use crate::parts::archive::new_address;
use crate::parts::restored;

pub(crate) struct Target {
    pub(crate) disk: Arc<dyn Vfs>,
    pub(crate) dir: PathBuf,
    /// Where its parts look for their files. That is `dir`, unless the disk is simulated.
    pub(crate) parts_dir: PathBuf,
    pub(crate) node: NodeId,
    /// Whether a configuration names its id and the other members.
    pub(crate) is_configured: bool,
    /// Its `archive.url`, if it is configured and has one.
    pub(crate) archive: Option<String>,
    /// `None` if any new id will do.
    pub(crate) cluster: Option<ClusterId>,
    /// Its addresses for peers and for clients, if its configuration has them.
    pub(crate) addresses: (String, String),
    /// What its configuration lacks to serve records that stay in the old archive.
    pub(crate) tier_lacks: Option<&'static str>,
}

impl Target {
    pub(crate) fn at(dir: PathBuf) -> Self {
        let node = NodeId::new(1).expect("one is not zero");
        let (disk, parts_dir) = (Arc::new(OsVfs::new(true)), dir.clone());
        Self {
            disk,
            dir,
            parts_dir,
            node,
            is_configured: false,
            archive: None,
            cluster: None,
            addresses: Default::default(),
            tier_lacks: None,
        }
    }

    /// Has a configured node take in the other members once it runs.
    pub(crate) fn mark_restored(&self) -> Outcome {
        if self.is_configured {
            loglog_cli_manage::certs::write(&self.dir.join(restored::FILE), "", 0o600)?;
        }
        Ok(())
    }

    /// The node that `file` configures, for the log of the cluster `old`. That lies in the archive at
    /// `url`, or else in a data directory.
    pub(crate) async fn configured(
        file: &Path,
        url: Option<&str>,
        old: ClusterId,
    ) -> Outcome<Self> {
        let setup = url.map_or("--recover".to_owned(), |url| format!("--restore {url}"));
        let usage = |message: String| Stop::new(Exit::Usage, message);
        let sources = Sources { file: Some(file.to_owned()), environment: None, set: Vec::new() };
        let effective = sources.load().map_err(|error| usage(error.to_string()))?;
        let serves = effective.parts.archive.serve;
        let (settings, archive) = (effective.config.settings, effective.parts.archive.url);
        let (node, nodes) = (settings.node.id, &settings.cluster.nodes);
        // Two restored nodes with one id would be two logs that pass for one.
        if let Some(first) = nodes.iter().map(|it| it.id).min().filter(|first| *first != node) {
            let message = format!("restore on node {first} alone: it passes the log to the others");
            return Err(usage(message));
        }
        let needs_id = settings.cluster.id.is_some() || settings.tls.dir.is_some();
        if needs_id && !settings.cluster.id.is_some_and(|id| id.is_related_to(old)) {
            return Err(usage(format!(
                "a restored log is a new cluster, with an id that follows from the old one, and \
                 with new certificates: make its files with `loglog setup {setup}`"
            )));
        }
        if let Some(url) = url.map(normal_url).transpose()?
            && !archive.is_empty()
            && normal_url(&archive)? == url
        {
            let cure = new_address(&url);
            return Err(usage(format!("a restored log cannot continue the old archive: {cure}")));
        }
        if !archive.is_empty() && Archive::open(&archive).await.is_ok() {
            return Err(usage(format!(
                "{archive} has a log, so this cluster may have run already. If it does, let this \
                 host join it. Otherwise {}",
                new_address(&normal_url(&archive)?)
            )));
        }
        let tier_lacks = if !serves || archive.is_empty() {
            Some("set archive.url and archive.serve")
        } else if nodes.len() > 1 && normal_url(&archive)?.starts_with('/') {
            Some(
                "name an object store in archive.url, since only this host's folder would get them",
            )
        } else {
            None
        };
        let own = nodes.iter().find(|it| it.id == node);
        let addresses = own.map(|it| (it.peer.clone(), it.client.clone())).unwrap_or_default();
        let cluster = settings.cluster.id;
        let archive = (!archive.is_empty()).then_some(archive);
        let is_configured = true;
        Ok(Self {
            node,
            is_configured,
            archive,
            cluster,
            addresses,
            tier_lacks,
            ..Self::at(settings.data.dir)
        })
    }
}
