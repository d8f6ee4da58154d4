//! Node options: what a program makes a node with.

use std::sync::Arc;

use loglog_core::Settings;
use loglog_core::log::retention::seal_interval;
use loglog_ingress::hosts::Hosts;
use loglog_storage::{OsVfs, Vfs};
use tokio::sync::watch;

use crate::admin::health::Health;
use crate::parts::Part;
use crate::settings::NodeSettings;
use crate::state::LogControl;

/// What a program makes a node with.
#[derive(Clone, Debug)]
pub struct NodeOptions {
    /// What an operator can set.
    pub settings: NodeSettings,
    /// The names under which the admin endpoint answers.
    pub allowed_hosts: Hosts,
    /// What only tests change of consensus. `settings` override what they have, too.
    pub consensus: Settings,
    /// The disk of the data directory: that of the operating system, or a simulated one.
    pub disk: Arc<dyn Vfs>,
    /// Every key of the configuration with its value, as the admin endpoint shows them.
    pub config: Vec<(String, String)>,
    /// The keys whose values must be the same on all nodes that have the key, with those values.
    pub shared_settings: Vec<(String, String)>,
    /// What administrators may see and change of the program's log.
    pub log_control: Option<Arc<dyn LogControl>>,
    /// Told of each change of the node's health, also while it starts.
    pub health: Option<watch::Sender<Health>>,
    /// Each value makes the node read its certificates and its access file at once. Of the settings
    /// it takes only `access.open = false`.
    pub reloads: Option<watch::Receiver<NodeSettings>>,
    /// What runs beside the node, as its clients.
    pub parts: Vec<Arc<dyn Part>>,
    /// The program's version, as clients and the admin endpoint see it.
    pub version: &'static str,
}

impl NodeOptions {
    #[must_use]
    pub fn new(settings: NodeSettings, version: &'static str) -> Self {
        Self {
            allowed_hosts: Hosts::default(),
            consensus: Settings::default(),
            disk: Arc::new(OsVfs::new(settings.data.direct_io)),
            config: Vec::new(),
            shared_settings: Vec::new(),
            log_control: None,
            health: None,
            reloads: None,
            parts: Vec::new(),
            version,
            settings,
        }
    }

    /// The settings of consensus.
    pub(crate) fn consensus(&self) -> Settings {
        let data = &self.settings.data;
        let by_age = self.settings.keep.age_max.map(seal_interval);
        Settings {
            free_min: data.free_min.get(),
            accept_loss: data.accept_loss,
            seal_interval: by_age.or(self.consensus.seal_interval),
            ..self.consensus
        }
    }
}
