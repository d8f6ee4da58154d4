//! Catching up: old batches are read for a peer only as fast as it acknowledges them (S17).
//!
//! raft-rs counts messages, allows 256, and one more for each answered heartbeat. Its link would
//! drop most of them, and they would be sent again.

use loglog_proto::Index;
use raft::eraftpb::{Message, MessageType};
use raft::{GetEntriesContext, ProgressState, StateRole};

use super::Consensus;

/// Reads that a peer may leave unacknowledged. Each has about 1 MiB, and its link takes four
/// with their small payloads.
const UNACKNOWLEDGED_MAX: usize = 4;

impl<T> Consensus<T> {
    /// The reads that raft-rs wants and that may begin now.
    pub(super) fn due_reads(&mut self) -> Vec<(Index, GetEntriesContext)> {
        let mut wanted = std::mem::take(&mut self.deferred_reads);
        wanted.extend(self.raw.store().take_wanted());
        let (due, deferred) = wanted.into_iter().partition(|(first, _)| self.begin_read(*first));
        self.deferred_reads = deferred;
        due
    }

    /// Counts a read for the peers that go on at `first`. False if it is too early for all of them.
    fn begin_read(&mut self, first: Index) -> bool {
        let waiting = self.peers_at(first);
        let (progress, sent) = (self.raw.raft.prs(), &mut self.sent_reads);
        sent.retain(|peer, _| progress.get(*peer).is_some());
        let mut is_due = waiting.is_empty();
        for peer in waiting {
            let matched = progress.get(peer).map_or(0, |it| it.matched);
            let sent = sent.entry(peer).or_default();
            sent.retain(|it| matched < it.get() && *it < first);
            if sent.len() < UNACKNOWLEDGED_MAX {
                sent.push(first);
                is_due = true;
            }
        }
        is_due
    }

    /// The peers whose next batch from this leader is `first`.
    fn peers_at(&self, first: Index) -> Vec<u64> {
        let raft = &self.raw.raft;
        let peers = raft.prs().iter().filter(|(_, it)| {
            raft.state == StateRole::Leader
                && it.state != ProgressState::Snapshot
                && it.next_idx == first.get()
        });
        peers.map(|(peer, _)| *peer).collect()
    }

    /// A tick has passed. Peers whose reads wait get an append without batches: only its rejection
    /// can tell that earlier ones were lost.
    pub(super) fn probe_deferred(&mut self) {
        for (first, _) in &self.deferred_reads {
            // If it is trimmed, raft-rs sends a snapshot at the next answer to a heartbeat.
            let Some(log_term) = self.raw.store().term_of(first.previous()) else { continue };
            for to in self.peers_at(*first) {
                let raft = &mut self.raw.raft;
                raft.msgs.push(Message {
                    msg_type: MessageType::MsgAppend,
                    to,
                    from: raft.id,
                    term: raft.term,
                    log_term: log_term.get(),
                    index: first.previous().get(),
                    commit: raft.raft_log.committed,
                    ..Message::default()
                });
            }
        }
    }
}

#[cfg(test)]
impl<T> Consensus<T> {
    /// The next batch that this leader sends to a member.
    pub(crate) fn next_for(&self, peer: loglog_proto::RaftId) -> Index {
        Index::new(self.raw.raft.prs().get(peer.get()).map_or(0, |it| it.next_idx))
    }
}
