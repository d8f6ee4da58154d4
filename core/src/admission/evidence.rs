//! Evidence: what admission knows beside the members, to notice a fork or a revert (S40).

use loglog_proto::{Index, LogId, RaftId};
use loglog_storage::TrimmedTerms;

/// What this node has committed, as of its last tick.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnHistory {
    /// The life of the storage; 0 before the log is open.
    pub(crate) life: u64,
    pub(crate) committed: Index,
    pub(crate) terms: TrimmedTerms,
    /// Whether the operator has given up what this node lacks (`data.accept_loss`).
    pub(crate) accepts_loss: bool,
}

/// Whether this node knows a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Leadership {
    /// It has known none since its start.
    Never,
    Lost,
    Known,
    /// It has known one for so long that a majority must follow that leader.
    Lasting,
}

/// A speaker that was refused, though it has a receipt for members that our log lacks.
#[derive(Clone, Copy, Debug)]
pub(super) struct Witness {
    pub(super) speaker: RaftId,
    /// The batch that made those members.
    pub(super) members: LogId,
    /// A batch that the speaker has committed, and that contradicts our log.
    pub(super) differing: Option<LogId>,
}
