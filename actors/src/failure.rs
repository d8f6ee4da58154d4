//! What ends the process, and why a log cannot be opened.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use loglog_proto::Offset;
use loglog_storage::{OpenError, ReadError, ScanError};
use slog::{Logger, warn};
use tokio::sync::mpsc::UnboundedSender;

/// Between two recoveries that found no file descriptor. Each one writes a line into the log.
const DESCRIPTOR_WAIT: Duration = Duration::from_secs(1);

/// Where a part asks for the end of the process: what it was told to keep cannot be kept (S2).
#[derive(Clone, Debug)]
pub struct Fatal {
    to: UnboundedSender<String>,
    is_reported: Arc<AtomicBool>,
}

impl Fatal {
    pub(crate) fn new(to: UnboundedSender<String>) -> Self {
        Self { to, is_reported: Arc::default() }
    }

    /// Ends the node; the first reason is the one that is told.
    pub(crate) fn report(&self, reason: String) {
        self.is_reported.store(true, Ordering::Release);
        // A node that no longer listens is ending already.
        let _ = self.to.send(reason);
    }

    /// Whether the end was asked for: from then on nothing is written or acknowledged.
    pub(crate) fn is_reported(&self) -> bool {
        self.is_reported.load(Ordering::Acquire)
    }
}

/// Why the log cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum RecoveryError {
    /// What is on disk is damaged; nothing was changed.
    #[error("{0}: start once with data.accept_loss = true to do so")]
    Corrupt(OpenError),
    #[error(transparent)]
    Open(OpenError),
    /// The writers' table cannot be rebuilt.
    #[error(
        "a sealed segment is damaged: {0}. Put back a whole copy of the file, or start with \
         data.accept_loss = true \
         to serve it as it is"
    )]
    Scan(ScanError),
    /// Bytes that were committed are gone.
    #[error("the log ends at {end} after recovery, but it was committed up to {committed}")]
    Shrunk {
        /// What recovery found.
        end: Offset,
        /// What was committed before.
        committed: Offset,
    },
    /// Recovery itself broke.
    #[error("recovery panicked: {0}")]
    Panicked(String),
}

impl From<ScanError> for RecoveryError {
    fn from(error: ScanError) -> Self {
        match error {
            // What cannot be read is not damaged.
            ScanError::Read(ReadError::Io(failure)) => Self::Open(OpenError::Io(failure)),
            error => Self::Scan(error),
        }
    }
}

impl RecoveryError {
    /// Sleeps if descriptors or memory were short. Returns whether to retry.
    pub(crate) async fn wait_for_descriptors(&self, log: &Logger) -> bool {
        let is_short = matches!(self, Self::Open(OpenError::Io(why)) if why.is_refused_open());
        if is_short {
            warn!(log, "recovery waits until it can open files: raise the limit of this process \
                or of the system"; "error" => %self);
            actix_rt::time::sleep(DESCRIPTOR_WAIT).await;
        }
        is_short
    }

    pub(crate) fn of(error: OpenError) -> Self {
        match error {
            OpenError::Corrupt { .. } => Self::Corrupt(error),
            error => Self::Open(error),
        }
    }

    /// What is wrong, without what a node that is alone can do about it.
    pub(crate) fn damage(&self) -> String {
        match self {
            Self::Corrupt(error) => error.to_string(),
            Self::Scan(error) => error.to_string(),
            other => other.to_string(),
        }
    }
}
