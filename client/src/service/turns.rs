//! Decides when a snapshot is due, and which replica writes it. Safety does not depend on this.
//!
//! A replica that finds a snapshot due appends a claim, which names the last claim or piece that it
//! has seen. Only a claim that names the last one counts, so of several at once the first wins.

use std::time::Duration;

use loglog_proto::{Length, Offset};
use tokio::time::Instant;

use crate::checkpoint::Piece;

/// So snapshots add at most a quarter to the log, and a trimmed log has at most six times their
/// size.
const DISTANCE_PER_BYTE: u64 = 4;
/// How long the others wait for a sign of the replica that writes.
const PATIENCE: Duration = Duration::from_secs(10);
/// They wait a second more for so many bytes, since the first piece follows the whole encoding.
const BYTES_PER_SECOND_MIN: u64 = 32 << 20;

/// Whether a service has missed several snapshots, since its hold lies so far back.
pub(super) fn is_idle(distance: u64, every: Length, snapshot_bytes: u64) -> bool {
    distance / 4 > due_after(every, snapshot_bytes)
}

fn due_after(every: Length, snapshot_bytes: u64) -> u64 {
    every.get().max(snapshot_bytes.saturating_mul(DISTANCE_PER_BYTE))
}

#[derive(Debug)]
pub(super) struct Turns {
    every: Length,
    snapshot_bytes: u64,
    /// Bytes of log since the newest whole snapshot. Pieces do not count, or services that share a
    /// log would cause each other's snapshots.
    distance: u64,
    /// The same since the snapshot from which this replica has started.
    replayed: u64,
    /// The last piece, or claim that counts.
    last_sign: Offset,
    busy_until: Option<Instant>,
}

impl Turns {
    pub(super) const fn new(every: Length, snapshot_bytes: u64) -> Self {
        let (last_sign, busy_until) = (Offset::ZERO, None);
        Self { every, snapshot_bytes, distance: 0, replayed: 0, last_sign, busy_until }
    }

    /// Notes an entry that is no piece of any service's snapshot.
    pub(super) const fn note_entry(&mut self, length: Length) {
        self.distance += length.get();
        self.replayed += length.get();
    }

    /// Returns whether the claim at `offset` counts.
    pub(super) fn note_claim(&mut self, offset: Offset, after: Offset) -> bool {
        let counts = after == self.last_sign;
        if counts {
            self.last_sign = offset;
            self.wait();
        }
        counts
    }

    pub(super) fn note_piece(&mut self, offset: Offset, piece: &Piece) {
        self.last_sign = offset;
        self.wait();
        if piece.is_last {
            self.snapshot_bytes = piece.position.saturating_add(piece.data.len() as u64);
            (self.distance, self.busy_until) = (0, None);
        }
    }

    /// When this replica is to claim the next snapshot, if one is due.
    pub(super) fn claim_at(&self) -> Option<Instant> {
        (self.distance >= self.due_after()).then(|| self.busy_until.unwrap_or_else(Instant::now))
    }

    /// Returns what the claim must name.
    pub(super) fn claim(&mut self) -> Offset {
        self.wait();
        self.last_sign
    }

    /// Whether replicas seem to end before they have written a snapshot.
    pub(super) fn is_overdue(&self) -> bool {
        self.replayed / 2 >= self.due_after()
    }

    fn due_after(&self) -> u64 {
        due_after(self.every, self.snapshot_bytes)
    }

    fn wait(&mut self) {
        let encoding = Duration::from_secs(self.snapshot_bytes / BYTES_PER_SECOND_MIN);
        self.busy_until = Some(Instant::now() + PATIENCE + encoding);
    }
}
