//! Holds: offsets that no trim passes (S47). They travel as maps that can grow. Source:
//! docs/reference/protocol.md#holds.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::archives::{ArchiveLimit, is_position};
use crate::position::Offset;

/// Asks the leader for the holds, or changes one. The answer is [`Holds`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HoldRequest {
    List,
    /// Creates a hold, or moves it and its cursor forward. Neither moves back.
    Set(HeldCursor),
    /// Deletes the name with its hold, so that trims may take its data.
    Release(String),
}

/// A cursor with a hold.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct HeldCursor {
    pub name: String,
    /// No trim passes this offset.
    pub hold: Offset,
    /// The cursor's own offset. A service keeps it at its newest checkpoint.
    pub cursor: Offset,
    /// How many bytes behind the hold its owner says that it needs. Nodes only pass this on.
    pub live_bytes: u64,
    /// Its owner refuses new data once less than this is free. The nodes count as full from the
    /// largest such reserve on (S37). Below level 5 they keep 0.
    pub reserve_bytes: u64,
    /// How many of the live bytes its owner has copied from the log's start. They do not count
    /// towards `keep.bytes_max` (S43). Below level 5 the nodes keep 0.
    pub moved_bytes: u64,
}

/// The holds, and what their owners need to know in order to free space.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Holds {
    /// In the order of their offsets.
    pub holds: Vec<HeldCursor>,
    /// The start of the log on the nodes.
    pub start: Offset,
    /// Its committed end.
    pub end: Offset,
    /// The cluster's level.
    pub level: u32,
    /// The cluster's segment limit, in bytes.
    pub segment_bytes_max: u64,
    /// What the leader and a majority can still append, in bytes.
    pub free_bytes: u64,
    /// The same for the voter with the least space.
    pub least_free_bytes: u64,
    /// Whether the nodes' retention limits the log's size or age.
    pub has_retention: bool,
    /// Where the nodes' retention would have the log begin if there were no holds.
    pub retention_start: Offset,
    /// Where the last user's entry ends that lies before `retention_start`.
    pub overdue_users_end: Offset,
    /// The lowest offsets at which readers have saved cursors without a hold, each with one of
    /// their names. An archive's position hides no other cursor. There are at most
    /// [`SAVED_CURSORS_TOLD`].
    pub saved_cursors: Vec<(Offset, String)>,
    /// Whether the leader stops trims at the positions of archives, as it does from 0.4.0 on.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub guards_archives: bool,
    /// Where it stops them, if the log has an archive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub archive_limit: Option<ArchiveLimit>,
}

/// Trims bring idle cursors together, so few offsets tell which reader may hold up the next one.
pub const SAVED_CURSORS_TOLD: usize = 16;

impl HeldCursor {
    #[must_use]
    pub fn new(name: impl Into<String>, hold: Offset, cursor: Offset, live_bytes: u64) -> Self {
        Self { name: name.into(), hold, cursor, live_bytes, reserve_bytes: 0, moved_bytes: 0 }
    }
}

impl HoldRequest {
    /// The name that it changes.
    #[must_use]
    pub fn name(&self) -> Option<&str> {
        match self {
            Self::List => None,
            Self::Set(HeldCursor { name, .. }) | Self::Release(name) => Some(name),
        }
    }
}

impl Holds {
    /// The hold with this name.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&HeldCursor> {
        self.holds.iter().find(|it| it.name == name)
    }

    /// Whether an archive has a position in the log.
    #[must_use]
    pub fn has_archive(&self) -> bool {
        self.archive_limit.is_some() || self.saved_cursors.iter().any(|it| is_position(&it.1))
    }
}

impl fmt::Display for HoldRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::List => f.write_str("list the holds"),
            Self::Set(it) => write!(f, "set hold '{}' to {}", it.name, it.hold),
            Self::Release(name) => write!(f, "release hold '{name}', accepting the loss"),
        }
    }
}
