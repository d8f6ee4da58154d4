//! What clients asked about cursors and named writers.

use loglog_proto::{Offset, WriterId};

use super::Tick;

/// One request about a cursor. A list of names is one [`CursorAction::Look`] for each cursor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CursorRequest {
    pub name: String,
    pub action: CursorAction,
    /// Before it was sent.
    pub invoked: Tick,
    pub outcome: CursorOutcome,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CursorAction {
    Save(Offset),
    /// Creates the cursor at this offset, unless it exists.
    Open(Offset),
    Release,
    Look,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CursorOutcome {
    /// It was answered. Afterwards the cursor had this `position`, or did not exist.
    Done { at: Tick, position: Option<Offset> },
    /// It has no effect.
    Refused,
    /// It may take effect once, at any time after it was invoked.
    Unknown,
}

/// What a client was told of a named writer that nobody releases.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WriterSeen {
    pub name: String,
    pub id: WriterId,
    /// The sequence of its newest entry.
    pub last: Option<u64>,
    /// Before it was asked for.
    pub invoked: Tick,
    /// When it was answered.
    pub completed: Tick,
}
