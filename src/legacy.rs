//! Items that the first release exported, and that nothing here needs any more.

#![allow(deprecated)]

use std::fmt;
use std::ops::{Deref, DerefMut};
use std::str::FromStr;

use loglog_actors::settings::NodeSettings;

use crate::config::{Effective, NodeConfig};
use crate::logging::LogFormat;

/// Lets `config.data` stand for `config.settings.data`.
impl Deref for NodeConfig {
    type Target = NodeSettings;

    fn deref(&self) -> &NodeSettings {
        &self.settings
    }
}

impl DerefMut for NodeConfig {
    fn deref_mut(&mut self) -> &mut NodeSettings {
        &mut self.settings
    }
}

impl Effective {
    /// Every key with its value as it would be written in a file.
    #[deprecated(note = "use `entries`")]
    #[must_use]
    pub fn values(&self) -> Vec<(String, String)> {
        self.entries().map(|(key, value, _)| (key, value)).collect()
    }
}

impl LogFormat {
    /// The format as a configuration names it.
    #[deprecated(note = "use `to_string`")]
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Auto => "auto",
            Self::Terminal => "terminal",
            Self::Json => "json",
        }
    }
}

impl fmt::Display for LogFormat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for LogFormat {
    type Err = FormatError;

    fn from_str(text: &str) -> Result<Self, FormatError> {
        let mut all = [Self::Auto, Self::Terminal, Self::Json].into_iter();
        all.find(|format| format.name() == text).ok_or(FormatError)
    }
}

/// A text names no [`LogFormat`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected auto, terminal or json")]
pub struct FormatError;

/// Names for the parts of [`NodeConfig::settings`]. Programs build these structs by literals, so a
/// new key needs a new struct in `NodeSettings`.
pub(crate) mod sections {
    macro_rules! aliases {
        ($($key:literal: $name:ident = $type:ident,)*) => {$(
            #[doc = concat!("`", $key, "`")]
            #[deprecated(note = "set the fields of `NodeConfig::settings`")]
            pub type $name = loglog_actors::settings::$type;
        )*};
    }

    aliases! {
        "actors.*": ActorsConfig = ActorsSettings,
        "advertise.*": AdvertiseConfig = AdvertiseSettings,
        "cluster.*": ClusterConfig = ClusterSettings,
        "cluster.nodes[]": NodeAddress = ClusterNode,
        "connection.*": ConnectionConfig = ConnectionSettings,
        "data.*": DataConfig = DataSettings,
        "debug.*": DebugConfig = DebugSettings,
        "listen.*": ListenConfig = ListenSettings,
        "node.*": IdentityConfig = IdentitySettings,
        "peers.*": PeersConfig = PeersSettings,
        "raft.*": RaftConfig = RaftSettings,
        "segment.*": SegmentConfig = SegmentSettings,
        "upload.*": UploadConfig = UploadSettings,
    }
}

/// A configuration as one flat list of options.
#[deprecated(note = "use `Effective::options`")]
pub mod options {
    use std::net::SocketAddr;
    use std::path::PathBuf;
    use std::sync::Arc;
    use std::time::Duration;

    use loglog_actors::LogControl;
    use loglog_actors::settings::ClusterNode;
    use loglog_proto::{ClusterId, Length, NodeId};

    use crate::config::Effective;
    use crate::logging::Logging;

    /// The options of a node with this configuration, and the control of `logging`, if given.
    #[must_use]
    pub fn node_options(effective: &Effective, logging: Option<&Logging>) -> FlatOptions {
        let options = effective.options(logging);
        let it = options.settings;
        FlatOptions {
            data_dir: it.data.dir,
            cluster: it.cluster.id,
            node: it.node.id,
            listen_client: it.listen.client,
            listen_unix: it.listen.unix.map(|path| (path, it.listen.unix_mode)),
            listen_peer: it.listen.peer,
            listen_admin: it.listen.admin,
            cluster_nodes: it.cluster.nodes,
            join: it.cluster.join,
            advertise_client: it.advertise.client,
            advertise_peer: it.advertise.peer,
            segment_bytes_max: it.segment.bytes_max,
            upload_bytes_max: it.upload.bytes_max.as_usize(),
            connection_bytes_max: u32::try_from(it.connection.bytes_max.get()).unwrap_or(u32::MAX),
            connections_max: u64::from(it.connection.max),
            busy_poll: it.connection.busy_poll,
            bulk_bytes_per_second: it.peers.bulk_bytes_per_second.get(),
            free_min: it.data.free_min.get(),
            accept_loss: it.data.accept_loss,
            direct_io: it.data.direct_io,
            tail_bytes_max: it.data.tail_bytes_max.as_usize(),
            tick: it.raft.tick,
            are_faults_allowed: it.debug.faults,
            config: options.config,
            log_control: options.log_control,
            measure: it.actors.measure,
            version: options.version,
        }
    }

    /// What [`node_options`] returns. `configs/default.toml` explains the settings; sizes are in
    /// bytes.
    #[derive(Clone, Debug)]
    #[non_exhaustive]
    pub struct FlatOptions {
        pub data_dir: PathBuf,
        pub cluster: Option<ClusterId>,
        pub node: NodeId,
        pub listen_client: Option<SocketAddr>,
        /// The socket's file, and its permissions.
        pub listen_unix: Option<(PathBuf, u32)>,
        pub listen_peer: Option<SocketAddr>,
        pub listen_admin: Option<SocketAddr>,
        pub cluster_nodes: Vec<ClusterNode>,
        pub join: bool,
        pub advertise_client: Option<String>,
        pub advertise_peer: Option<String>,
        pub segment_bytes_max: Length,
        pub upload_bytes_max: usize,
        pub connection_bytes_max: u32,
        pub connections_max: u64,
        pub busy_poll: Duration,
        pub bulk_bytes_per_second: u64,
        pub free_min: u64,
        pub accept_loss: bool,
        pub direct_io: bool,
        pub tail_bytes_max: usize,
        pub tick: Duration,
        pub are_faults_allowed: bool,
        /// Every key with its value.
        pub config: Vec<(String, String)>,
        pub log_control: Option<Arc<dyn LogControl>>,
        pub measure: bool,
        pub version: &'static str,
    }
}

/// What a number measures.
#[deprecated(note = "the parsers of `units` return their error as text")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quantity {
    Bytes,
    Duration,
}

impl Quantity {
    /// What to write, in words.
    #[must_use]
    pub const fn expected(self) -> &'static str {
        match self {
            Self::Bytes => {
                "expected a number of bytes with its unit (B, KiB, MiB, GiB, TiB, kB, MB, GB, \
                 TB), such as \"64 MiB\""
            }
            Self::Duration => {
                "expected a duration with its unit (us, ms, s, min, h), such as \"250 ms\""
            }
        }
    }

    const fn smallest(self) -> &'static str {
        match self {
            Self::Bytes => "bytes",
            Self::Duration => "microseconds",
        }
    }
}

/// Why a text is no size or duration. The message says what to write instead.
#[deprecated(note = "the parsers of `units` return their error as text")]
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnitError {
    #[error("a unit is missing: write {suggestion}")]
    NoUnit { suggestion: String },
    #[error("unknown unit '{unit}': {}", .quantity.expected())]
    UnknownUnit { unit: String, quantity: Quantity },
    /// The unit has a capital letter in place of a small one, or the other way round.
    #[error("unknown unit '{unit}': did you mean '{suggestion}'?")]
    Letters { unit: String, suggestion: &'static str },
    #[error("no number: {}", .quantity.expected())]
    NoNumber { quantity: Quantity },
    #[error("not a whole number of {}", .quantity.smallest())]
    NotWhole { quantity: Quantity },
    /// The number needs more than 64 bits.
    #[error("too large")]
    TooLarge,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{DataConfig, Sources};
    use crate::units::{parse_bytes, parse_duration};

    fn loaded(set: &[&str]) -> Effective {
        let set = set.iter().map(ToString::to_string).collect();
        Sources { file: None, environment: Some(Default::default()), set }.load().unwrap()
    }

    #[test]
    fn a_section_is_the_one_in_the_settings() {
        let mut effective = loaded(&["raft.tick=50 ms"]);
        assert_eq!(effective.config.raft.tick.as_millis(), 50);
        effective.config.data = DataConfig { dir: "/there".into(), ..DataConfig::default() };
        assert_eq!(effective.options(None).settings.data.dir.to_str(), Some("/there"));
        assert!(effective.values().contains(&("data.dir".into(), "\"/there\"".into())));
    }

    #[test]
    fn flat_options_have_what_was_set() {
        let effective = loaded(&["listen.unix=/run/log", "connection.bytes_max=8 GiB"]);
        let options = options::node_options(&effective, None);
        assert_eq!(options.listen_unix, Some(("/run/log".into(), 0o600)));
        assert_eq!(options.connection_bytes_max, u32::MAX);
        assert_eq!(options.config, effective.values());
    }

    #[test]
    fn the_name_of_a_format_sets_it() {
        for format in [LogFormat::Auto, LogFormat::Terminal, LogFormat::Json] {
            let effective = loaded(&[&format!("log.format={}", format.name())]);
            assert_eq!(effective.config.log.format, format);
            assert_eq!(format.to_string().parse(), Ok(format));
        }
        assert_eq!("xml".parse::<LogFormat>(), Err(FormatError));
    }

    #[test]
    fn a_unit_error_reads_as_that_of_a_parser() {
        let no_number = UnitError::NoNumber { quantity: Quantity::Bytes };
        assert_eq!(parse_bytes("MiB"), Err(no_number.to_string()));
        let not_whole = UnitError::NotWhole { quantity: Quantity::Duration };
        assert_eq!(parse_duration("0.5 us"), Err(not_whole.to_string()));
    }
}
