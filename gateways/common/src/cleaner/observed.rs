//! What the cleaner learns from the entries that its gateway applies.

use loglog_client::checkpoint::{Checkpoint, KAFKA, Named, Owners, PIECE, Piece, STREAMS};
use loglog_client::{Entry, Offset};

#[derive(Debug, Default)]
pub(super) struct Observed {
    pub(super) owners: Owners,
    /// The end of the last block, claim or checkpoint of this service, by any gateway.
    pub(super) work_end: Offset,
    /// How many entries with this service's blocks or checkpoints this gateway has seen.
    pub(super) works: u64,
    /// This service's newest checkpoint, whole or not, and its bytes so far.
    pub(super) checkpoint: Option<(Checkpoint, u64)>,
    /// Of all services' checkpoints, since that one began.
    pub(super) checkpoint_bytes_since: u64,
    /// Of all entries that no cleaner has written.
    pub(super) produced_bytes: u64,
}

impl Observed {
    pub(super) fn note(&mut self, entry: &Entry, service: &str) {
        self.owners.note(entry, service);
        let named = Named::of(entry);
        if !named.as_ref().is_some_and(|it| [KAFKA, STREAMS].contains(&it.service)) {
            self.produced_bytes += (entry.end - entry.offset).get();
        }
        let Some(named) = named else { return };
        if named.service == service {
            self.work_end = entry.end;
            self.works += 1;
        }
        if let Some(Piece { of, position, data, .. }) = Piece::of(entry, service) {
            self.checkpoint = Some((of, position.saturating_add(data.len() as u64)));
            self.checkpoint_bytes_since *= u64::from(position > 0);
        }
        if named.kind == PIECE {
            self.checkpoint_bytes_since += (entry.end - entry.offset).get();
        }
    }
}
