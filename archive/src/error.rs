//! Errors of archives.

use loglog_proto::{ClusterId, Offset};

/// Why an archive could not be read or written. It is always safe to try again.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages explain the variants")]
pub enum ArchiveError {
    #[error("'{url}' cannot be used as an archive: {why}")]
    Unusable { url: String, why: String },
    #[error("{url} holds no archive: check the address, or make one with `loglog archive`")]
    Empty { url: String },
    #[error("cannot {action} {object}: {why}")]
    Store { action: &'static str, object: String, why: String },
    #[error(
        "{object} is in cold storage: restore it with the provider's tool, such as `aws s3api \
         restore-object`, and try again when that is done"
    )]
    Cold { object: String },
    #[error("{object} was removed while it was read: try again")]
    Gone { object: String },
    #[error(
        "{url} is the archive of cluster {found}, and this log is cluster {expected}: give each \
         log an address of its own, also after a restore"
    )]
    OtherCluster { url: String, expected: ClusterId, found: ClusterId },
    #[error(
        "the log does not continue the archive, which ends at {end}: the log was put back from a \
         copy, or the archive's last object is damaged. Keep this archive, and begin another one"
    )]
    OtherHistory { end: Offset },
    #[error("the archive lacks the offsets {from} to {to}")]
    Hole { from: Offset, to: Offset },
    #[error("{object} is damaged: {what}")]
    Damaged { object: String, what: String },
    #[error(transparent)]
    Log(#[from] loglog_client::Error),
}

impl ArchiveError {
    /// Whether the same may succeed later.
    #[must_use]
    pub const fn is_retryable(&self) -> bool {
        match self {
            Self::Store { .. } | Self::Gone { .. } => true,
            Self::Log(error) => error.is_retryable(),
            _ => false,
        }
    }
}
