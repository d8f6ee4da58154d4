//! Links: whether the network carries a leader's batches, or only small messages.

use std::collections::BTreeMap;

use loglog_proto::RaftId;
use loglog_proto::peer::{PeerAccepted, RaftMessage};
use raft::ProgressState;

use super::{Leader, pieces};
use crate::consensus::local::LocalNode;
use crate::consensus::turn::Turn;

/// A link counts as flaky for so many election timeouts after it broke. Meanwhile large batches
/// take a round trip more.
const BROKEN_ONCE_TIMEOUTS: u64 = 5;

/// A link counts as flaky for so many election timeouts if it broke again in that time, or if the
/// peer got no batch over it.
const FLAKY_TIMEOUTS: u64 = 60;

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
pub(super) struct Links {
    pub(super) ticks: usize,
    /// The sum of the followers' last indexes, each up to the first that the majority lacks.
    held: u64,
    /// How much of a batch each follower had when it asked for more the last time.
    received: BTreeMap<RaftId, u64>,
    /// Followers whose link breaks before a large message is through, and the tick until which they
    /// get small ones.
    flaky_until: BTreeMap<RaftId, u64>,
}

impl Links {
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

impl<T> Leader<T> {
    /// Notices a link that broke while the peer lacked batches, though its storage stayed up.
    pub(in crate::consensus) fn note_flaky_link(
        &mut self,
        local: &LocalNode,
        peer: RaftId,
        before: Option<PeerAccepted>,
        accepted: PeerAccepted,
    ) {
        let now = local.ticks;
        self.links.flaky_until.retain(|_, until| now < *until);
        let before = before.filter(|before| before.life == accepted.life);
        let Some(before) = before.filter(|_| accepted.last < local.raw.store().last()) else {
            return;
        };
        let is_again = before.last == accepted.last || self.is_flaky(local, peer);
        let timeouts = if is_again { FLAKY_TIMEOUTS } else { BROKEN_ONCE_TIMEOUTS };
        self.links.flaky_until.insert(peer, now + timeouts * local.settings.election_ticks as u64);
    }

    fn is_flaky(&self, local: &LocalNode, peer: RaftId) -> bool {
        self.links.flaky_until.get(&peer).is_some_and(|until| local.ticks < *until)
    }

    /// Adds a message to those of the turn; in pieces, if the peer's link is flaky.
    pub(in crate::consensus) fn send(
        &self,
        local: &LocalNode,
        mut message: RaftMessage,
        turn: &mut Turn<T>,
    ) {
        let progress = local.raw.raft.prs().get(message.to.get());
        if progress.is_some_and(|it| it.state == ProgressState::Probe) {
            // raft-rs repeats a probe at each heartbeat. Batches in it would saturate a slow link.
            message.entries.clear();
        }
        if message.entries.is_empty() || !self.is_flaky(local, message.to) {
            return turn.messages.push(message);
        }
        turn.messages.extend(pieces::cut(message));
    }

    /// Bytes of the log have moved between this node and a peer.
    pub(in crate::consensus) fn note_flow(&mut self, peer: RaftId, flow: Flow) {
        self.links.moves(peer, flow);
    }
}
