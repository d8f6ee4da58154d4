//! Errors of archives.

use loglog_proto::{ClusterId, Offset};

/// Why an archive could not be read or written. It is always safe to try again.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages explain the fields")]
pub enum ArchiveError {
    /// The URL, the settings of the store or its content do not allow an archive there.
    #[error("'{url}' cannot be used as an archive: {why}")]
    Unusable { url: String, why: String },
    /// There is no archive at this URL.
    #[error("{url} holds no archive: check the address, or make one with `loglog archive`")]
    Empty { url: String },
    /// The log has begun an archive at this URL, and now none is there. Nothing is written.
    #[error(
        "the archive at {url} is missing: mount its share, or check its store. If it is lost for \
         good, run `loglog archive forget {url}`, and a new one begins there"
    )]
    Missing { url: String },
    /// The place has objects of this log, but no `archive.json`. Nothing is written.
    #[error(
        "{url} has objects but no archive.json: mount its share, since uploads may have gone to the \
         bare mount point. If this is the archive, write {description} to that file. If the archive \
         is lost for good, delete these objects and run `loglog archive forget {url}`"
    )]
    Undescribed { url: String, description: String },
    /// The older archive at this URL has what the nodes no longer have, and cannot be read.
    #[error(
        "the old archive {url} is still needed, but {why}. Bring it back. If it is lost for good, \
         run `loglog archive forget {url}`"
    )]
    Origin { url: String, why: String },
    /// A request to the folder or object store failed.
    #[error("cannot {action} {object}: {why}")]
    Store { action: &'static str, object: String, why: String },
    /// An object is in cold storage. Restore it with the provider's tool first.
    #[error(
        "{object} is in cold storage: restore it with the provider's tool, such as `aws s3api \
         restore-object`, and try again when that is done"
    )]
    Cold { object: String },
    /// An object was removed while it was read. Try again.
    #[error("{object} was removed while it was read: try again")]
    Gone { object: String },
    /// The archive belongs to another log. Give each log its own URL.
    #[error(
        "{url} is the archive of cluster {found}, and this log is cluster {expected}: if this \
         log has lost its data, stop it and run `loglog restore`. Otherwise give each log an address \
         of its own, also after a restore"
    )]
    OtherCluster { url: String, expected: ClusterId, found: ClusterId },
    /// The log does not continue the archive, as after a restore. Begin a new archive.
    #[error(
        "the log does not continue the archive, which ends at {end}: the log was put back from a \
         copy, or the archive's last object is damaged. Keep this archive, and begin another one"
    )]
    OtherHistory { end: Offset },
    /// The archive lacks a range of offsets.
    #[error("the archive lacks the offsets {from} to {to}")]
    Hole { from: Offset, to: Offset },
    /// The archive has let a byte go, since nothing needed it any more.
    #[error("offset {offset} has expired in the archive, whose entries go on at offset {next}")]
    Expired { offset: Offset, next: Offset },
    /// An object of the archive is damaged.
    #[error("{object} is damaged: {what}")]
    Damaged { object: String, what: String },
    /// A request to the log failed.
    #[error(transparent)]
    Log(#[from] loglog_client::Error),
}

impl ArchiveError {
    /// Its message without the name of an object that was written, which differs in each round.
    #[doc(hidden)]
    #[must_use]
    pub fn cause(&self) -> String {
        match self {
            Self::Store { action, object, why } => {
                match object.rsplit_once('/').filter(|(_, name)| !name.is_empty()) {
                    Some((url, name)) => {
                        format!("cannot {action} {url}/: {}", why.replace(name, "…"))
                    }
                    None => self.to_string(),
                }
            }
            other => other.to_string(),
        }
    }

    /// Whether the same may succeed later.
    #[must_use]
    pub const fn is_retryable(&self) -> bool {
        match self {
            Self::Store { .. }
            | Self::Gone { .. }
            | Self::Missing { .. }
            | Self::Undescribed { .. }
            | Self::Origin { .. } => true,
            Self::Log(error) => error.is_retryable(),
            _ => false,
        }
    }
}
