//! Snapshots: when this node copies one, and what becomes of that.

use bytes::Bytes;
use loglog_proto::peer::{RaftKind, RaftMessage};
use loglog_proto::{Index, LogId, RaftId, Term};
use loglog_storage::LogStart;

use super::state::NoSpace;
use super::{Consensus, PeerError, messages};
use crate::control::SnapshotContent;
use crate::effects::Install;

/// Ticks until a snapshot is requested again after the disk had too little space for it.
const NO_SPACE_TICKS: u64 = 300;

impl<T> Consensus<T> {
    /// A snapshot takes the place of a log that no longer joins the leader's, unless this node
    /// holds its last batch.
    pub(super) fn hear_snapshot(&mut self, message: RaftMessage) -> Result<(), PeerError> {
        let content = SnapshotContent::decode(&message.context);
        let content = content.map_err(|_| PeerError::Malformed { from: message.from })?;
        let last = LogId { term: message.log_term, index: message.index };
        // raft-rs learns who leads, in which term; of the snapshot only when it is in place.
        let heartbeat = RaftMessage {
            kind: RaftKind::Heartbeat,
            commit: Index::ZERO,
            index: Index::ZERO,
            log_term: Term::ZERO,
            context: Bytes::new(),
            ..message.clone()
        };
        self.hear(heartbeat);
        if self.raw.raft.term != message.term.get() || self.raw.raft.leader_id != message.from.get()
        {
            return Ok(());
        }
        if last.index <= self.committed.index
            || self.raw.store().term_of(last.index) == Some(last.term)
        {
            self.raw.step(messages::snapshot(&message, &content)).ok();
            self.draw_timeout();
        } else if self.is_incomparable(&content.trimmed, self.committed.index) {
            self.promises.incomparable = Some((message.from, self.committed.index));
        } else if !self.is_installing {
            self.is_installing = true;
            self.out_of_reach = Some(content.start);
            self.install = Some(Box::new(Install { last, content }));
        }
        Ok(())
    }

    /// The snapshot that [`Effect::Install`](crate::Effect::Install) asked for is not to be had
    /// now. The leader may send another: at once, or later if the disk lacks so many bytes for it.
    pub fn install_failed(&mut self, lacking: Option<u64>) {
        match lacking {
            Some(bytes) => {
                let until = self.ticks + NO_SPACE_TICKS;
                self.no_space = Some(NoSpace { bytes, until, committed: self.committed.index });
            }
            None => self.want_snapshot(),
        }
    }

    pub(super) fn want_snapshot(&mut self) {
        self.is_installing = false;
        if let Some(leader) = RaftId::from_raw(self.raw.raft.leader_id) {
            self.failed_installs.push(leader);
        }
    }

    /// Bytes that the disk lacks for a copy of the log, if this node needs one to continue.
    pub(super) fn lacking(&self) -> Option<u64> {
        self.no_space.filter(|it| it.committed == self.committed.index).map(|it| it.bytes)
    }

    /// Carries out [`Effect::FreeSpace`](crate::Effect::FreeSpace). If all that is committed here
    /// lies before `theirs`, the cluster has trimmed it. Then our segments, which begin at `ours`,
    /// are removed except the last, because what follows may need their space.
    pub fn free_space(
        &mut self,
        theirs: LogStart,
        ours: impl DoubleEndedIterator<Item = LogStart>,
    ) {
        let committed = self.committed.index;
        if theirs.index > committed
            && let Some(last) = ours.rev().find(|start| start.index <= committed)
        {
            self.heard_start = Some(last);
        }
    }
}
