//! A node's answer to a client that found damaged bytes. It is rare, so it travels as a map that
//! can grow. Source: docs/reference/protocol.md#check.

use serde::{Deserialize, Serialize};

/// What a node found when it read its own copy of a segment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Checked {
    pub verdict: Verdict,
    /// Where the segment begins.
    pub segment: u64,
    /// Where the segment's first damaged batch begins.
    pub damaged_at: Option<u64>,
    /// One sentence for people: what is damaged, and what happens now or must be done.
    pub message: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// Every committed batch of the segment is undamaged.
    Sound,
    /// It is damaged, and the node is repairing it from the other nodes.
    Repairing,
    /// It is damaged and cannot be repaired now. The message says why.
    Damaged,
    /// A verdict of a later version.
    #[default]
    #[serde(other)]
    Unknown,
}
