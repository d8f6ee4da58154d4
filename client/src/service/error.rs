//! Errors of replicated services. Each says what to do.

use std::fmt;
use std::time::Duration;

use loglog_proto::Offset;

use super::format::{COMMAND_BYTES_MAX, SERVICE_NAME_BYTES_MAX};
use crate::append_error::AppendError;
use crate::error::Error;

/// Why a call of a service failed, or why its replica has stopped.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ServiceError {
    /// The log did not answer, or refused.
    #[error(transparent)]
    Log(#[from] Error),
    /// Commands or a snapshot were not acknowledged.
    #[error(transparent)]
    Append(#[from] AppendError),
    /// The call took longer than [`ServiceOptions::timeout`](super::ServiceOptions::timeout).
    #[error("no result within {} ms: no leader answers, or this replica lags", after.as_millis())]
    TimedOut {
        /// The limit.
        after: Duration,
    },
    /// The service's name is empty or too long.
    #[error("the name of a service has 1 to {SERVICE_NAME_BYTES_MAX} bytes, not {length}")]
    Name {
        /// The name's length, in bytes.
        length: usize,
    },
    /// The encoded command exceeds [`COMMAND_BYTES_MAX`].
    #[error("a command of {length} bytes is over the limit of {COMMAND_BYTES_MAX}: split it")]
    TooLarge {
        /// The command's length, in bytes.
        length: usize,
    },
    /// The command cannot be encoded, or not be decoded again. It would stop every replica.
    #[error("the command cannot be written and read again as MessagePack: {why}")]
    Encode {
        /// The error of serde.
        why: String,
    },
    /// The replica has stopped at a command that it cannot decode.
    #[error(
        "this program cannot read a command at offset {at}: {why}. If a later version has proposed \
         it, upgrade this program. If another program has, give that its own name for its service"
    )]
    Decode {
        /// The offset of the command's entry.
        at: Offset,
        /// What is wrong with it.
        why: String,
    },
    /// The replica has stopped, since `apply` failed or panicked.
    #[error(
        "apply failed for a command at offset {at}: {why}. Every replica stops there. Correct \
         apply so that it returns a refusal as its output, and start the programs again"
    )]
    Apply {
        /// The offset of the command's entry.
        at: Offset,
        /// The error, or the panic's message.
        why: String,
    },
    /// The replica has stopped, since it cannot read the newest snapshot.
    #[error(
        "this program cannot read the service's snapshot at offset {at}: {why}. Let it read what \
         the other version wrote, or choose another name for a new service"
    )]
    Restore {
        /// The offset of the snapshot's first entry.
        at: Offset,
        /// What is wrong with it.
        why: String,
    },
    /// The state failed to write itself. The last snapshot stays.
    #[error("the state cannot be written as a snapshot: {why}")]
    Snapshot {
        /// The error, or the panic's message.
        why: String,
    },
    /// The replica has stopped, since somebody has released the service's hold.
    #[error("the service was deleted, since its hold was released: open it again to begin anew")]
    Deleted,
    /// The replica lagged so far that it took a snapshot in place of this command.
    #[error("this replica lagged, and has skipped the command by a snapshot: read the state")]
    OutputLost,
    /// The replica was closed, or the runtime in which it was opened has ended.
    #[error("this replica was closed, or its runtime has ended: open the service again")]
    Closed,
}

impl ServiceError {
    /// Whether the same call on the same replica may succeed later.
    #[must_use]
    pub const fn is_retryable(&self) -> bool {
        match self {
            Self::Log(error) => error.is_retryable(),
            Self::Append(error) => error.is_retryable(),
            Self::TimedOut { .. } => true,
            _ => false,
        }
    }
}

/// What is known of a proposal that has returned no output. None takes effect twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The command is not in the log, and never will be.
    Never,
    /// The command was sent. It takes effect once or never, perhaps after later proposals.
    Unknown,
    /// The command is in the log. Only its output is missing.
    Once,
}

impl fmt::Display for Effect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Never => "the command was not proposed",
            Self::Unknown => "the command may or may not take effect",
            Self::Once => "the command is in the log, but its output is missing",
        })
    }
}

/// Why [`Replicated::propose`](super::Replicated::propose) has returned no output.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{effect}: {cause}")]
#[non_exhaustive]
pub struct ProposeError {
    /// Whether the command takes effect all the same.
    pub effect: Effect,
    /// What went wrong.
    pub cause: ServiceError,
}

impl ProposeError {
    /// Whether the command may take effect, or has. If not, it is safe to propose it again.
    #[must_use]
    pub fn may_have_happened(&self) -> bool {
        self.effect != Effect::Never
    }

    pub(super) const fn never(cause: ServiceError) -> Self {
        Self { effect: Effect::Never, cause }
    }
}
