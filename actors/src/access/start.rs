//! Reads a node's certificates and rights, and refuses settings that let unidentified connections
//! in.

use std::net::SocketAddr;
use std::sync::Arc;

use loglog_ingress::rights::AccessFile;
use loglog_platform::Watched;
use loglog_runtime::thread::Thread;
use slog::{Logger, warn};

use super::audit::Audit;
use super::{Access, AccessError, door, files};
use crate::NodeOptions;
use crate::settings::NodeSettings;

impl Access {
    /// Also returns the door's thread, if one is needed. With TLS that thread holds the ports: it
    /// must end with the node.
    ///
    /// # Errors
    /// The files cannot be used, or a port would be open to everybody.
    pub(crate) fn new(
        NodeOptions { settings, reloads, allowed_hosts, .. }: &NodeOptions,
        log: &Logger,
    ) -> Result<(Arc<Self>, Option<Thread>), AccessError> {
        let is_open = settings.access.open;
        if is_open {
            warn!(log, "access.open: connections without TLS are taken, and may do everything");
        } else if settings.tls.dir.is_none() {
            check_listens_here(settings)?;
        }
        let tls = settings.tls.dir.as_deref().map(files::open_tls).transpose();
        let tls = tls.map_err(|error| AccessError(error.to_string()))?;
        let rights =
            settings.access.file.as_ref().map(|it| Watched::open(it, &[], AccessFile::read));
        let rights = rights.transpose().map_err(|error| AccessError(error.to_string()))?;
        let door = (tls.is_some() || rights.is_some()).then(door::start).transpose();
        let door = door.map_err(|error| AccessError(format!("no thread for access: {error}")))?;
        let access = Arc::new(Self {
            audit: Audit::new(log),
            hosts: allowed_hosts.clone(),
            tls,
            rights,
            door: door.as_ref().map(Thread::handle),
            is_open: is_open.into(),
            log: log.clone(),
            ..Self::unprotected()
        });
        let log = log.clone();
        access.limits.warn_with(move |it| {
            warn!(log, "{}", it;
                "limit" => it.limit.name, "owner" => %it.owner, "setting" => it.limit.setting);
        });
        access.set_members(vec![settings.node.id]);
        if let Some(door) = &access.door {
            door.spawn(files::watch(Arc::downgrade(&access), reloads.clone()));
        }
        Ok((access, door))
    }
}

/// Refuses ports that others could reach, and where nobody would be asked who it is.
fn check_listens_here(settings: &NodeSettings) -> Result<(), AccessError> {
    let ports = [
        ("listen.client", settings.listen.client),
        ("listen.peer", settings.listen.peer),
        ("listen.admin", settings.listen.admin),
    ];
    let is_reached = |address: SocketAddr| !address.ip().to_canonical().is_loopback();
    let open: Vec<&str> =
        ports.iter().filter(|(_, at)| at.is_some_and(is_reached)).map(|(key, _)| *key).collect();
    if open.is_empty() {
        return Ok(());
    }
    let message = format!(
        "other machines could reach {} and nobody would be asked who it is: set tls.dir (`loglog \
         certs new`), or access.open = true if this network is yours alone",
        open.join(" and ")
    );
    Err(AccessError(message))
}
