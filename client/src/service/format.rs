//! The entries of a replicated service. Source: docs/reference/format.md#replicated-services.

use bytes::{Buf as _, BufMut as _, Bytes};
use loglog_proto::Offset;
use loglog_proto::limits::NAME_BYTES_MAX;

use super::error::ServiceError;
use crate::checkpoint::{HISTORY, Named, PIECE, Piece};
use crate::pack::{Events, Pack, PackBuilder};
use crate::read::Entry;

/// The most bytes of an encoded command. It leaves room for an entry's headers.
pub const COMMAND_BYTES_MAX: usize = 15 << 20;

const HOLD_SUFFIX: &str = "/snapshot";
pub(super) const SERVICE_NAME_BYTES_MAX: usize = NAME_BYTES_MAX - HOLD_SUFFIX.len();

/// Commands that any service may trim once a snapshot has them. Others have the kind [`HISTORY`].
const COMMANDS: u8 = 1;
const CLAIM: u8 = 2;

/// How a service's first snapshot begins, and how the later ones do. The first byte is the version.
pub(super) const FIRST_SNAPSHOT: [u8; 2] = [1, 1];
pub(super) const LATER_SNAPSHOT: [u8; 2] = [1, 0];

/// Names one entry of commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct BatchId {
    /// The random number of the replica that has proposed it.
    pub(super) replica: u64,
    pub(super) number: u64,
}

/// An entry of one service.
#[derive(Debug)]
pub(super) enum Record {
    Commands(BatchId, Events),
    /// A replica wants to write the next snapshot. `after` is the last claim or piece that it
    /// knows.
    Claim {
        replica: u64,
        after: Offset,
    },
    Piece(Piece),
}

/// The name of the service's hold, which its entries carry.
///
/// # Errors
/// The name is empty or too long.
pub fn hold_name(service: &str) -> Result<String, ServiceError> {
    match service.len() {
        1..=SERVICE_NAME_BYTES_MAX => Ok(format!("{service}{HOLD_SUFFIX}")),
        length => Err(ServiceError::Name { length }),
    }
}

pub(super) fn is_hold_name(name: &str) -> bool {
    name.ends_with(HOLD_SUFFIX)
}

/// The commands that `entry` has for the service with this `hold`.
///
/// # Errors
/// The entry is one of this service, but malformed or of a later version.
pub fn commands_in(entry: &Entry, hold: &str) -> Result<Option<Events>, ServiceError> {
    Ok(match Record::of(entry, hold)? {
        Some(Record::Commands(_, commands)) => Some(commands),
        _ => None,
    })
}

pub(super) fn encode_commands(hold: &str, trims: bool, id: BatchId, pack: PackBuilder) -> Bytes {
    let mut payload = Named::header(hold, if trims { COMMANDS } else { HISTORY });
    payload.reserve_exact(16 + pack.byte_len());
    payload.put_u64(id.replica);
    payload.put_u64(id.number);
    payload.put(pack.finish());
    payload.into()
}

pub(super) fn encode_claim(hold: &str, replica: u64, after: Offset) -> Bytes {
    let mut payload = Named::header(hold, CLAIM);
    payload.put_u64(replica);
    payload.put_u64(after.get());
    payload.into()
}

impl Record {
    /// `None` for the entries of others. To skip one of its own would make this replica differ.
    pub(super) fn of(entry: &Entry, hold: &str) -> Result<Option<Self>, ServiceError> {
        let Some(Named { kind, mut body, .. }) = Named::of(entry).filter(|it| it.service == hold)
        else {
            return Ok(None);
        };
        let wrong = |why: String| ServiceError::Decode { at: entry.offset, why };
        let mut number = || body.try_get_u64().map_err(|error| wrong(error.to_string()));
        match kind {
            PIECE => Ok(Piece::of(entry, hold).map(Self::Piece)),
            COMMANDS | HISTORY => {
                let id = BatchId { replica: number()?, number: number()? };
                let commands = Pack::events(entry.offset, &body);
                Ok(Some(Self::Commands(id, commands.map_err(|error| wrong(error.to_string()))?)))
            }
            CLAIM => Ok(Some(Self::Claim { replica: number()?, after: Offset::new(number()?) })),
            kind => Err(wrong(format!("its entry has the unknown kind {kind}"))),
        }
    }
}
