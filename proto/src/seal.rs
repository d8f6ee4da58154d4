//! The control entry that seals a segment early, by being the first entry of the next one (S35).

use crate::entry::Kind;

/// Its whole payload.
pub const SEAL: u8 = 5;

#[must_use]
pub fn is_seal(kind: Kind, payload: &[u8]) -> bool {
    kind == Kind::Control && payload == [SEAL]
}
