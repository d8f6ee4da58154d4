//! Line: whether the network carries a leader's batches, or only small messages.

use std::collections::BTreeMap;

use loglog_proto::RaftId;

/// Bytes of the log that move between this node and a peer, beside Raft's messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flow {
    /// They come from the peer.
    From,
    /// The peer takes them.
    To,
    /// The peer asks for a batch, of which it has received so many bytes.
    Asked(u64),
}

/// How long followers have received nothing of a leader's log, though they lack some of it.
#[derive(Debug, Default)]
pub(super) struct Line {
    pub(super) ticks: usize,
    /// The sum of the followers' last indexes, each up to the first that the majority lacks.
    held: u64,
    /// How much of a batch each follower had when it asked for more the last time.
    received: BTreeMap<RaftId, u64>,
    /// Followers whose link breaks before a large message is through, and the tick until which they
    /// get small ones.
    pub(super) flaky_until: BTreeMap<RaftId, u64>,
}

impl Line {
    /// How much of a batch a follower had when it last asked for more.
    pub(super) fn received(&self, id: RaftId) -> u64 {
        self.received.get(&id).copied().unwrap_or(0)
    }

    /// `is_all`: the followers lack nothing.
    pub(super) fn tick(&mut self, held: u64, is_all: bool) {
        self.ticks = if is_all || held != self.held { 0 } else { self.ticks + 1 };
        self.held = held;
    }

    /// A peer that has nothing of the batch, or no more than the last time, has received nothing.
    pub(super) fn moves(&mut self, peer: RaftId, flow: Flow) {
        let is_received = match flow {
            Flow::From | Flow::Asked(0) => false,
            Flow::To => true,
            Flow::Asked(received) => self.received.insert(peer, received) != Some(received),
        };
        if is_received {
            self.ticks = 0;
        }
    }
}
