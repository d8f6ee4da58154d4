//! Errors in a configuration. Each message names key, value and layer, and what would be right.

use std::fmt;
use std::io;
use std::path::PathBuf;

/// Where a value was set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Layer {
    /// Built in.
    Default,
    /// In the configuration file.
    File(PathBuf),
    /// In this environment variable.
    Variable(String),
    /// With `--set`.
    Flag,
    /// By the program that the node is part of.
    Builder,
}

impl fmt::Display for Layer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str("the defaults"),
            Self::File(path) => write!(f, "file {}", path.display()),
            Self::Variable(name) => write!(f, "variable {name}"),
            Self::Flag => f.write_str("flag --set"),
            Self::Builder => f.write_str("the node's builder"),
        }
    }
}

/// Why a configuration is invalid.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file cannot be read.
    #[error("cannot read configuration file {}: {source}", .path.display())]
    Read { path: PathBuf, source: io::Error },
    /// The file is not TOML.
    #[error("configuration file {} is not TOML: {message}", .path.display())]
    Syntax {
        path: PathBuf,
        /// The parser's message, with the position.
        message: String,
    },
    /// A variable cannot be read.
    #[error("cannot read the environment: {message}")]
    Environment { message: String },
    /// `--set` without `=`.
    #[error("--set needs key=value, such as data.dir=/var/lib/loglog, and not '{found}'")]
    Flag { found: String },
    /// A key that does not exist.
    #[error("unknown key '{key}' in {layer}; {hint}")]
    UnknownKey {
        key: String,
        layer: Layer,
        /// What may have been meant.
        hint: String,
    },
    /// An invalid value.
    #[error("bad value {value} for '{key}' in {layer}: {problem}")]
    BadValue {
        key: String,
        /// The value as it was written.
        value: String,
        layer: Layer,
        /// What is wrong, and what is expected.
        problem: String,
    },
    /// Two values that contradict each other.
    #[error("'{key}' (from {layer}) does not fit: {problem}")]
    Conflict {
        /// The key to change.
        key: &'static str,
        layer: Layer,
        /// What it contradicts, and what to do.
        problem: String,
    },
}
