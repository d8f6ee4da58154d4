//! When followers learn of a commit: at once, or from a busy leader with its next batch.
//!
//! A message that only announces a commit costs both nodes nearly as much as one with a batch.

use loglog_proto::Index;
use raft::StateRole;

use crate::consensus::local::LocalNode;

/// A leader with so many batches in one tick is busy in the next. Only one commit of a tick can
/// wait in vain, so that is rare even for a client that reads each append before it sends the next.
const BUSY_BATCHES: u32 = 16;

#[derive(Debug, Default)]
pub(super) struct Announcements {
    batches_in_tick: u32,
    /// While commits wait for batches: the last commit that was sent.
    sent: Option<u64>,
    has_reminder: bool,
}

impl Announcements {
    /// A batch has gone to the followers, and the present commit with it.
    pub(super) fn note_batch(&mut self, local: &LocalNode) {
        self.batches_in_tick += 1;
        self.sent = self.sent.map(|_| local.raw.raft.raft_log.committed);
    }

    pub(super) fn tick(&mut self, local: &mut LocalNode) {
        if std::mem::take(&mut self.batches_in_tick) < BUSY_BATCHES || !local.has_others() {
            return self.stop_waiting(local);
        }
        self.sent.get_or_insert(local.raw.raft.raft_log.committed);
        local.raw.skip_bcast_commit(true);
    }

    /// A commit that waits for a batch, unless an earlier one still has a reminder.
    pub(super) fn begin_reminder(&mut self, local: &LocalNode) -> Option<Index> {
        self.waiting(local).filter(|_| !std::mem::replace(&mut self.has_reminder, true))
    }

    /// Tells the followers of `commit`, unless a batch has done so. True if a turn is due.
    pub(super) fn time_out(&mut self, local: &mut LocalNode, commit: Index) -> bool {
        self.has_reminder = false;
        let is_any_waiting = self.waiting(local).is_some();
        if self.sent.is_some_and(|sent| sent < commit.get()) {
            self.stop_waiting(local);
        }
        is_any_waiting
    }

    fn waiting(&self, local: &LocalNode) -> Option<Index> {
        let (raft, committed) = (&local.raw.raft, local.raw.raft.raft_log.committed);
        // Not `local.role`, which changes only with the next turn.
        (raft.state == StateRole::Leader && self.sent? < committed).then(|| Index::new(committed))
    }

    /// This leader is about to stop, and may be gone before its successor commits anything.
    pub(super) fn finish(&mut self, local: &mut LocalNode) {
        self.batches_in_tick = 0;
        self.stop_waiting(local);
    }

    fn stop_waiting(&mut self, local: &mut LocalNode) {
        if self.waiting(local).is_some() {
            local.raw.raft.bcast_append();
        }
        self.sent = None;
        local.raw.skip_bcast_commit(false);
    }
}
