//! The flags of `loglogd`.

use std::path::PathBuf;

use clap::Parser;

use super::{ConfigError, Effective, Sources};

/// A node of LogLog, a replicated, strictly ordered, append-only binary log
///
/// Without flags it runs as a single node that only this machine can reach, with its
/// data in ./loglog-data.
#[derive(Parser, Clone, Debug)]
#[command(name = "loglogd", version, after_help = AFTER_HELP)]
pub struct DaemonArgs {
    /// Read this configuration file (TOML). configs/default.toml explains every key
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,

    /// Set one key, such as data.dir=/var/lib/loglog. Can be repeated
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,

    /// Print the resulting configuration as a file, and exit
    #[arg(long)]
    pub print_config: bool,
}

const AFTER_HELP: &str = "\
The file overrides the defaults, environment variables override the file, and flags override both.
The variable of data.dir is LOGLOGD_DATA__DIR, with two underscores for the dot.
Sizes and durations need a unit: \"64 MiB\", \"250 ms\". Unknown keys are errors.

Exit codes:
  0  stopped as requested
  1  the node could not start, or has failed; its last log message says why
  2  the command line, the configuration, the certificates or the access file are wrong";

impl DaemonArgs {
    /// Reads the configuration.
    ///
    /// # Errors
    /// The first mistake found.
    pub fn load(&self) -> Result<Effective, ConfigError> {
        Sources { file: self.config.clone(), environment: None, set: self.set.clone() }.load()
    }
}
