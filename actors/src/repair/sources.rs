//! Several peers as one source of raw bytes: the fastest is asked, and the others if it fails.

use std::sync::Arc;
use std::time::Instant;

use loglog_core::replication::chunk::Chunk;
use loglog_core::replication::favourite::Favourite;
use loglog_core::replication::transfer::Transfer;
use loglog_proto::{LogId, RaftId};
use loglog_storage::Member;

use super::source::{BulkError, BulkSource};
use crate::peer::SharedIdentity;

pub(super) struct BulkSources {
    identity: SharedIdentity,
    leader: Option<RaftId>,
    peers: Vec<BulkSource>,
    /// The peers that have failed to give the last chunk, in that order.
    pub(super) failures: Vec<(RaftId, BulkError)>,
    favourite: Favourite,
    began: Instant,
}

impl BulkSources {
    pub(super) fn new(identity: &SharedIdentity, leader: Option<RaftId>) -> Self {
        Self {
            identity: Arc::clone(identity),
            leader,
            peers: Vec::new(),
            failures: Vec::new(),
            favourite: Favourite::default(),
            began: Instant::now(),
        }
    }

    /// From now on these peers are asked. Connections and measured rates stay.
    pub(super) fn set_peers(&mut self, peers: Vec<Member>) {
        let mut before = std::mem::take(&mut self.peers);
        let source = |peer| match before.iter().position(|it| it.peer == peer) {
            Some(at) => before.swap_remove(at),
            None => BulkSource::new(Arc::clone(&self.identity), peer),
        };
        self.peers = peers.into_iter().map(source).collect();
    }

    /// Copies the next batches of a transfer, all of one segment and none after `last`. Returns
    /// them with the peer that completed them, or `None` if every peer has failed.
    pub(super) async fn chunk(
        &mut self,
        transfer: &mut Transfer,
        last: LogId,
    ) -> Option<(RaftId, Chunk)> {
        self.failures.clear();
        // The peer that is asked, and the transfer's position at its first request or last failure.
        let mut asked = None;
        let mut left: Vec<&mut BulkSource> = self.peers.iter_mut().collect();
        loop {
            let ids: Vec<RaftId> = left.iter().map(|it| it.peer.id).collect();
            let at = self.favourite.choose(&ids, self.leader, self.began.elapsed())?;
            let (peer, from) = (ids[at], transfer.reached());
            asked = asked.filter(|(id, _)| *id == peer).or(Some((peer, from)));
            let asked_at = Instant::now();
            let part = left[at].part(transfer, last).await;
            let now = (peer, transfer.reached());
            self.favourite.note(peer, now.1.get().saturating_sub(from.get()));
            match part {
                Ok(Some(chunk)) => return Some((peer, chunk)),
                Ok(None) => {}
                // A peer that gave something is asked again: its connection may merely have broken.
                Err(_) if asked.replace(now) != Some(now) => {}
                Err(error) => {
                    self.favourite.note_failure(peer, asked_at.elapsed(), self.began.elapsed());
                    left.remove(at);
                    self.failures.push((peer, error));
                }
            }
        }
    }
}
