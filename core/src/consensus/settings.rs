//! Settings: what does not change while a node runs.

use std::time::Duration;

use loglog_proto::Length;
use loglog_proto::limits::{WRITE_GROUP_BYTES_MAX, WRITER_MEMORY};

use crate::log::batch::MESSAGE_BATCHES_MAX;

/// What does not change while a node runs.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// Write groups that may be with the segment writer at a time.
    pub groups_max: usize,
    /// A write group is closed before it passes this many bytes.
    pub group_bytes: Length,
    /// Ticks without a leader before an election, at least; at most twice as many.
    pub election_ticks: usize,
    /// Ticks between heartbeats.
    pub heartbeat_ticks: usize,
    /// Appends are refused with [`DiskFull`](loglog_proto::error::Code::DiskFull) while the disk
    /// has less than this left, bytes.
    pub free_min: u64,
    /// Batches in one message to a follower.
    pub message_batches_max: usize,
    /// Log bytes of a leader's messages that may wait at the gate.
    pub gate_bytes_max: Length,
    /// Bytes of small payloads that a leader keeps in memory for its followers.
    pub recent_bytes_max: usize,
    /// A writer is forgotten this many log bytes after its last entry (S27): the same on all nodes.
    pub writer_memory: Length,
    /// Whether a node in doubt goes on after a while without the voters that have not come (S39).
    pub accept_loss: bool,
    /// How long after a client's entry its segment is sealed. `None` writes no seals.
    pub seal_interval: Option<Duration>,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            groups_max: 2,
            group_bytes: WRITE_GROUP_BYTES_MAX,
            election_ticks: 10,
            heartbeat_ticks: 2,
            free_min: 128 << 20,
            message_batches_max: MESSAGE_BATCHES_MAX,
            gate_bytes_max: Length::new(64 << 20),
            recent_bytes_max: 8 << 20,
            writer_memory: WRITER_MEMORY,
            accept_loss: false,
            seal_interval: None,
        }
    }
}
