//! The control entries that seal a segment early, by being the first entry of the next one (S35).
//!
//! A plain seal follows a client's entry directly. A late seal follows the cluster's own entries,
//! and says where the last client's entry ended (S36).

use crate::entry::{EntryRef, Kind, OVERHEAD};
use crate::position::{Length, Offset};

/// The whole payload of a plain seal, and the first byte of a late one.
pub const SEAL: u8 = 5;

/// The bytes of a late seal's entry.
pub const LATE_BYTES: Length = Length::new(OVERHEAD as u64 + 9);

/// Whether it is a seal of either form.
#[must_use]
pub fn is_seal(kind: Kind, payload: &[u8]) -> bool {
    kind == Kind::Control && (payload == [SEAL] || clients_end(kind, payload).is_some())
}

/// Where the last client's entry before this one ended, if this one is a late seal.
#[must_use]
pub fn clients_end(kind: Kind, payload: &[u8]) -> Option<Offset> {
    let end = payload.strip_prefix(&[SEAL]).filter(|_| kind == Kind::Control)?;
    Some(Offset::new(u64::from_le_bytes(end.try_into().ok()?)))
}

/// As [`clients_end`], for the entry with which the log's `bytes` at `offset` begin.
#[must_use]
pub fn clients_end_at(offset: Offset, bytes: &[u8]) -> Option<Offset> {
    let entry = EntryRef::decode(offset, bytes).ok()?;
    clients_end(entry.prefix.kind, entry.payload)
}
