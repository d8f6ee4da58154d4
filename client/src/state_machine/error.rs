//! Errors of replicas and snapshots. Each says what to do.

use std::io;
use std::path::PathBuf;

use loglog_proto::response::Appended;
use loglog_proto::{ClusterId, Offset, TermTag};

use super::ApplyError;
use crate::append_error::AppendError;
use crate::error::Error;

/// Why a snapshot was not written, or cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SnapshotError {
    /// The file system failed. The last snapshot still exists.
    #[error("cannot {what} {}: {source}", path.display())]
    Io {
        /// What was attempted, as a verb.
        what: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The state machine failed to write its state. The last snapshot still exists.
    #[error("the state cannot be written to {}: {source}", path.display())]
    Write {
        /// The snapshot file.
        path: PathBuf,
        /// The state machine's error.
        source: io::Error,
    },
    /// Another replica uses this snapshot.
    #[error("snapshot {} is in use by another replica: give each its own file", path.display())]
    InUse {
        /// The snapshot file.
        path: PathBuf,
    },
    /// The file is incomplete, changed, or not a snapshot.
    #[error(
        "snapshot {} is damaged ({what}): put a copy of another replica's in its place; or remove \
         it, and the state is made anew from \
         the log, if that still has its beginning",
        path.display()
    )]
    Damaged {
        /// The snapshot file.
        path: PathBuf,
        /// What is wrong with the file.
        what: String,
    },
    /// The snapshot comes from a later version of this library.
    #[error(
        "snapshot {} has version {found}, and this program reads version 1: a later program \
         made it, so start that one. If none has, remove the file",
        path.display()
    )]
    Version {
        /// The snapshot file.
        path: PathBuf,
        /// The version in the file's header.
        found: u16,
    },
    /// The snapshot is undamaged, but the state machine cannot read it.
    #[error(
        "the state machine cannot read snapshot {}, which is whole: {source}; was it written by \
         another program, or version?",
        path.display()
    )]
    Restore {
        /// The snapshot file.
        path: PathBuf,
        /// The state machine's error.
        source: io::Error,
    },
}

/// Why a replica stops.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReplicaError {
    /// The snapshot cannot be used, or was not written. In the second case the
    /// replica can continue.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// The snapshot belongs to another log.
    #[error(
        "snapshot {} was made from the log of cluster {found}, and this one, of cluster \
         {expected}, does not have its last entry: \
         check the paths, or the address",
        path.display()
    )]
    OtherLog {
        /// The snapshot file.
        path: PathBuf,
        /// The cluster of the log.
        expected: ClusterId,
        /// The cluster of the snapshot.
        found: ClusterId,
    },
    /// The log does not have the entries from which the state was built.
    #[error(
        "the state was made of an entry at {offset} of term {term}, and the log has none there: \
         it has lost data, or is damaged; \
         if the log is right, remove the snapshot"
    )]
    OtherHistory {
        /// The offset of the newest applied entry.
        offset: Offset,
        /// The tag of that entry's term.
        term: TermTag,
    },
    /// Entries that the state lacks were trimmed.
    #[error(
        "the state is at {at}, but the log begins at {start}, since the entries between were \
         trimmed: start from a newer snapshot of another replica"
    )]
    Trimmed {
        /// How far the state has come.
        at: Offset,
        /// The start of the log.
        start: Offset,
    },
    /// The state is newer than the log.
    #[error("the state is at {at}, but the log ends at {end}: it is another log, or has lost data")]
    BeyondEnd {
        /// How far the state has come.
        at: Offset,
        /// The end of the log.
        end: Offset,
    },
    /// The state machine failed to apply an entry. The replica stops for good, since the state may
    /// contain half of that entry.
    #[error("the entry at {at} cannot be applied: {source}")]
    Apply {
        /// The offset of the entry.
        at: Offset,
        /// The state machine's error.
        source: ApplyError,
    },
    /// An earlier entry could not be applied. Correct the program, and open the replica again.
    #[error(
        "this replica stopped at the entry at {at}, which could not be applied: correct that, and \
         open it again"
    )]
    Stopped {
        /// The offset of the entry.
        at: Offset,
    },
    /// The replica was opened without a snapshot file.
    #[error("this replica has no snapshot file: name one in its options")]
    NoFile,
    /// The log could not be read. The replica can continue.
    #[error(transparent)]
    Log(#[from] Error),
}

/// Why [`Replica::decide`](super::Replica::decide) failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DecideError<E> {
    /// The error of the caller's function. Nothing was appended.
    #[error("{0}")]
    Refused(E),
    /// The newest state is not known, or its snapshot failed. Nothing was appended.
    #[error(transparent)]
    Behind(#[from] ReplicaError),
    /// The event was not acknowledged, and may be in the log all the same.
    #[error(transparent)]
    Append(#[from] AppendError),
    /// The event is in the log, but not yet in the state of this replica.
    #[error("the event is in the log at {}, but was not applied here: {source}", appended.offset)]
    Unapplied {
        /// Its place in the log.
        appended: Appended,
        /// Why it was not applied.
        source: ReplicaError,
    },
}

impl<E> DecideError<E> {
    /// Whether the event may be in the log, or may still get there. `false` is certain.
    #[must_use]
    pub const fn may_have_happened(&self) -> bool {
        match self {
            Self::Refused(_) | Self::Behind(_) => false,
            Self::Append(error) => error.may_have_happened(),
            Self::Unapplied { .. } => true,
        }
    }
}

impl ReplicaError {
    /// Whether the same call may succeed later.
    #[must_use]
    pub const fn is_retryable(&self) -> bool {
        match self {
            Self::Log(error) => error.is_retryable(),
            Self::Snapshot(SnapshotError::Io { .. } | SnapshotError::InUse { .. }) => true,
            _ => false,
        }
    }
}
