//! Several peers as one source of raw bytes: the fastest is asked, and the others if it fails.

use std::sync::Arc;
use std::time::Instant;

use loglog_core::chunk::Chunk;
use loglog_core::favourite::Favourite;
use loglog_core::transfer::Transfer;
use loglog_proto::{LogId, Offset, RaftId};
use loglog_storage::Member;

use super::source::{BulkError, BulkSource};
use crate::peer::SharedIdentity;

pub(super) struct BulkSources {
    identity: SharedIdentity,
    leader: Option<RaftId>,
    /// Those that have not failed in this round.
    left: Vec<BulkSource>,
    /// Why the others have failed, in that order.
    pub(super) failures: Vec<(RaftId, BulkError)>,
    /// Who is asked, and how far the transfer was when that began or failed last.
    asked: Option<(RaftId, Offset)>,
    favourite: Favourite,
    began: Instant,
}

impl BulkSources {
    pub(super) fn new(identity: &SharedIdentity, leader: Option<RaftId>) -> Self {
        Self {
            identity: Arc::clone(identity),
            leader,
            left: Vec::new(),
            failures: Vec::new(),
            asked: None,
            favourite: Favourite::default(),
            began: Instant::now(),
        }
    }

    /// Begins a round over these peers. Connections and measured rates stay.
    pub(super) fn begin_round(&mut self, peers: Vec<Member>) {
        let mut before = std::mem::take(&mut self.left);
        let source = |peer| match before.iter().position(|it| it.peer == peer) {
            Some(at) => before.swap_remove(at),
            None => BulkSource::new(Arc::clone(&self.identity), peer),
        };
        self.left = peers.into_iter().map(source).collect();
        (self.failures, self.asked) = (Vec::new(), None);
    }

    /// Copies the next batches of a transfer, all of one segment and none after `last`. Returns
    /// them with the peer that completed them, or `None` if every peer of this round has failed.
    pub(super) async fn chunk(
        &mut self,
        transfer: &mut Transfer,
        last: LogId,
    ) -> Option<(RaftId, Chunk)> {
        loop {
            let ids: Vec<RaftId> = self.left.iter().map(|it| it.peer.id).collect();
            let at = self.favourite.choose(&ids, self.leader, self.began.elapsed())?;
            let (peer, from) = (ids[at], transfer.reached());
            self.asked = self.asked.filter(|(id, _)| *id == peer).or(Some((peer, from)));
            let part = self.left[at].part(transfer, last).await;
            let now = (peer, transfer.reached());
            self.favourite.note(peer, now.1.get().saturating_sub(from.get()));
            match part {
                Ok(Some(chunk)) => return Some((peer, chunk)),
                Ok(None) => {}
                // A peer that gave something is asked again: its connection may merely have broken.
                Err(_) if self.asked.replace(now) != Some(now) => {}
                Err(error) => {
                    self.left.remove(at);
                    self.failures.push((peer, error));
                }
            }
        }
    }
}
