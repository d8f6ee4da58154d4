//! Catching up: old batches are read for a peer only as fast as it acknowledges them (S17).
//!
//! raft-rs allows 256 messages in flight, and one more for each answered heartbeat. The link to the
//! peer would drop most of them, and raft-rs would send them again.

use std::collections::VecDeque;

use loglog_proto::Index;
use raft::eraftpb::{Message, MessageType};
use raft::{GetEntriesContext, ProgressState, StateRole};

use super::Leader;
use crate::consensus::Consensus;
use crate::consensus::local::LocalNode;
use crate::consensus::messages::entry;
use crate::effects::{Effect, Fetch};
use crate::payloads::fingerprint::Key;
use crate::replication::old_batches::OldBatch;

/// Limits the unacknowledged bytes for one peer. The link queues so many bytes of inline payloads.
const UNACKNOWLEDGED_MAX: u64 = 4 << 20;
/// An unfinished read counts as this many bytes, since its size is not known yet.
const PENDING_READ_BYTES: u64 = 1 << 20;
/// Payloads outside the message count at an eighth of their size. So a far peer can fetch 32 MiB at
/// a time, half of its gate's limit.
const LOG_SHARE: u64 = 8;

/// Old batches that a peer has not acknowledged yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct SentRead {
    first: Index,
    /// What they count for against the limit.
    bytes: u64,
}

impl<T> Leader<T> {
    /// The reads that raft-rs wants and that may begin now.
    fn due_reads(&mut self, local: &LocalNode) -> Vec<(Index, GetEntriesContext)> {
        let mut wanted = std::mem::take(&mut self.deferred_reads);
        wanted.extend(local.raw.store().take_wanted());
        let (due, deferred) =
            wanted.into_iter().partition(|(first, _)| self.begin_read(local, *first));
        self.deferred_reads = deferred;
        due
    }

    /// Counts a read for the peers that go on at `first`. False if it is too early for all of them.
    fn begin_read(&mut self, local: &LocalNode, first: Index) -> bool {
        let waiting = peers_at(local, first);
        let (progress, sent) = (local.raw.raft.prs(), &mut self.sent_reads);
        sent.retain(|peer, _| progress.get(*peer).is_some());
        let mut is_due = waiting.is_empty();
        for peer in waiting {
            let matched = progress.get(peer).map_or(0, |it| it.matched);
            let sent = sent.entry(peer).or_default();
            sent.retain(|it| matched < it.first.get() && it.first < first);
            if sent.iter().map(|it| it.bytes).sum::<u64>() + PENDING_READ_BYTES
                <= UNACKNOWLEDGED_MAX
            {
                sent.push(SentRead { first, bytes: PENDING_READ_BYTES });
                is_due = true;
            }
        }
        is_due
    }

    /// A tick has passed. Peers whose reads wait get an append without batches: only its rejection
    /// can tell that earlier ones were lost.
    pub(super) fn probe_deferred(&mut self, local: &mut LocalNode) {
        for (first, _) in &self.deferred_reads {
            // If it is trimmed, raft-rs sends a snapshot at the next answer to a heartbeat.
            let Some(log_term) = local.raw.store().term_of(first.previous()) else { continue };
            for to in peers_at(local, *first) {
                let raft = &mut local.raw.raft;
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

    /// Asks the node to read the old batches that may be sent now.
    pub(in crate::consensus) fn list_reads(
        &mut self,
        local: &mut LocalNode,
        effects: &mut VecDeque<Effect<T>>,
    ) {
        for (first, context) in self.due_reads(local) {
            self.fetches += 1;
            self.fetching.push((self.fetches, first, context));
            let key = Key::draw(&mut local.rng);
            let fetch = Fetch { number: self.fetches, first, last: local.committed.index, key };
            effects.push_back(Effect::ReadBatches(fetch));
        }
    }
}

impl<T> Consensus<T> {
    /// Old batches that were asked for by [`Effect::ReadBatches`],
    /// read from the segments, in order, beginning with the one asked for. Empty if they could
    /// not be read.
    pub fn fetched(&mut self, fetch: u64, batches: Vec<OldBatch>) {
        let Some(at) = self.leader.fetching.iter().position(|(number, ..)| *number == fetch) else {
            return;
        };
        let (_, first, context) = self.leader.fetching.swap_remove(at);
        self.local.raw.store().end_reading(first);
        if batches.is_empty() {
            // raft-rs asks again with the peer's next answer; at once it would get the same.
            return;
        }
        let (mut in_message, mut in_log) = (0, 0);
        let mut entries = Vec::with_capacity(batches.len());
        for OldBatch { log_id, content, inline } in batches {
            let encoded = content.encode();
            in_message += (encoded.len() + inline.len()) as u64;
            in_log += content.log_len().get();
            entries.push(entry(log_id, encoded));
            if !inline.is_empty() {
                self.read_inline.insert(log_id, inline);
            }
        }
        let bytes =
            (in_log.max(PENDING_READ_BYTES) / LOG_SHARE).max(in_message.min(PENDING_READ_BYTES));
        let reads = self.leader.sent_reads.values_mut().flatten();
        reads.filter(|it| it.first == first).for_each(|it| it.bytes = bytes);
        self.local.raw.store().set_read(entries);
        self.local.raw.on_entries_fetched(context);
        self.local.raw.store().set_read(Vec::new());
    }
}

/// The peers whose next batch from this leader is `first`.
fn peers_at(local: &LocalNode, first: Index) -> Vec<u64> {
    let raft = &local.raw.raft;
    let peers = raft.prs().iter().filter(|(_, it)| {
        raft.state == StateRole::Leader
            && it.state != ProgressState::Snapshot
            && it.next_idx == first.get()
    });
    peers.map(|(peer, _)| *peer).collect()
}

#[cfg(test)]
impl<T> Consensus<T> {
    /// The next batch that this leader sends to a member.
    pub(crate) fn next_for(&self, peer: loglog_proto::RaftId) -> Index {
        Index::new(self.local.raw.raft.prs().get(peer.get()).map_or(0, |it| it.next_idx))
    }
}
