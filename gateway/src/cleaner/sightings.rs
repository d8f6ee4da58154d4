//! What the cleaner learns from the entries that its gateway applies.

use std::collections::BTreeSet;

use loglog_client::checkpoint::{Checkpoint, Named, PIECE, Piece};
use loglog_client::{Entry, Offset};

pub const KAFKA: &str = "kafka/checkpoint";
pub const STREAMS: &str = "streams/checkpoint";

/// How the gateways' commands begin, which are older than the common header. Each beginning ends
/// with that of a MessagePack array, so no text has it.
const COMMANDS: [(&[u8], &str); 3] =
    [(b"\xffLLkafka\x01\x93", KAFKA), (b"\xffLLkafka\x02\x93", KAFKA), (b"LLs1\x95\x92", STREAMS)];

/// The service to which an entry belongs, or `None` if it is a user's or cannot be told. Released
/// gateways did not mark their commands.
pub(super) fn owner(entry: &Entry) -> Option<&str> {
    let command = COMMANDS.iter().find(|(begin, _)| entry.payload.starts_with(begin));
    command.map(|(_, service)| *service).or_else(|| Some(Named::of(entry)?.service))
}

/// So many services are remembered. The entries of any other count as foreign.
const SERVICES_MAX: usize = 256;

#[derive(Debug, Default)]
pub(super) struct Sightings {
    /// All entries from here on belong to one of `services`.
    pub(super) owned_from: Offset,
    pub(super) services: BTreeSet<String>,
    /// The last block or checkpoint of this service, by any gateway.
    pub(super) work_at: Offset,
    /// This service's newest checkpoint, whole or not, and its bytes so far.
    pub(super) checkpoint: Option<(Checkpoint, u64)>,
    /// Of all services' checkpoints, since that one began.
    pub(super) checkpoint_bytes_since: u64,
}

impl Sightings {
    pub(super) fn note(&mut self, entry: &Entry, service: &str) {
        match owner(entry) {
            Some(name) if self.services.contains(name) => {}
            Some(name) if self.services.len() < SERVICES_MAX => {
                self.services.insert(name.to_owned());
            }
            _ => self.owned_from = entry.end,
        }
        let Some(named) = Named::of(entry) else { return };
        if named.service == service {
            self.work_at = entry.offset;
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
