//! Service entries: what a program such as a gateway appends for itself, and other readers skip
//! (S48).
//!
//! The mark lies in an entry's prefix, so a node reads no payload for it. The kind stays data, since
//! released clients take a new kind for damage.

use crate::entry::{EntryError, EntryRef, Kind, OVERHEAD, Prefix};
use crate::ids::{Sequence, WriterId};
use crate::position::{Length, Offset};

/// The low 16 bits of a service's writer id. A leader gives no named writer such an id, since named
/// writers choose their sequences freely.
const WRITER_MARK: u64 = 0x5e5e;
const WRITER_MARK_BITS: u64 = 0xffff;
/// The top 16 bits of a service's sequences. A pipeline counts from 1, and never gets there.
const SEQUENCE_MARK: u64 = 0xff5e;
const SEQUENCE_MARK_SHIFT: u32 = 48;

/// The sequence of a service writer's first entry.
pub const FIRST_SEQUENCE: Sequence = Sequence::new(SEQUENCE_MARK << SEQUENCE_MARK_SHIFT | 1);

/// The same for a service writer whose entries lead to a trim, such as the deletion of a topic. A
/// leader takes a few of them when the disks are full (S37).
pub const FIRST_URGENT_SEQUENCE: Sequence = Sequence::new(FIRST_SEQUENCE.get() | URGENT_BIT);
const URGENT_BIT: u64 = 1 << (SEQUENCE_MARK_SHIFT - 1);

/// The first byte of the control entry that tells where the last user's entry ends.
pub const USERS_END: u8 = 6;
const USERS_END_BYTES: Length = Length::new(OVERHEAD as u64 + 9);

/// So far behind a segment's base a [`search`] goes: several lists of all names.
pub const SEARCH_BYTES_MAX: Length = Length::new(4 << 20);
/// What one step of a [`search`] reads. The first one nearly always has the answer.
pub const SEARCH_STEP: Length = Length::new(4 << 10);

/// Whether a client's entry with this writer and sequence is a service entry.
#[must_use]
pub const fn is_marked(writer: WriterId, sequence: Sequence) -> bool {
    sequence.get() >> SEQUENCE_MARK_SHIFT == SEQUENCE_MARK
        && writer.get() & WRITER_MARK_BITS == WRITER_MARK
}

/// Whether it is a service entry of a writer that began with [`FIRST_URGENT_SEQUENCE`].
#[must_use]
pub const fn is_urgent(writer: WriterId, sequence: Sequence) -> bool {
    is_marked(writer, sequence) && sequence.get() & URGENT_BIT != 0
}

/// Whether it is a client's entry without the mark.
#[must_use]
pub fn is_users(prefix: &Prefix) -> bool {
    prefix.kind == Kind::Data && !is_marked(prefix.writer, prefix.sequence)
}

/// This id with a service's half of the mark.
#[must_use]
pub const fn marked(writer: WriterId) -> WriterId {
    WriterId::new(writer.get() & !WRITER_MARK_BITS | WRITER_MARK)
}

/// This id, or a neighbour if it has a service's half of the mark.
#[must_use]
pub const fn unmarked(writer: WriterId) -> WriterId {
    WriterId::new(writer.get() ^ (writer.get() & WRITER_MARK_BITS == WRITER_MARK) as u64)
}

/// Where the last user's entry before this one ended, if this is the control entry that tells so.
#[must_use]
pub fn users_end(kind: Kind, payload: &[u8]) -> Option<Offset> {
    let end = payload.strip_prefix(&[USERS_END]).filter(|_| kind == Kind::Control)?;
    Some(Offset::new(u64::from_le_bytes(end.try_into().ok()?)))
}

/// What a step of a [`search`] has found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Found {
    /// No user's entry lies in this range, which ends behind the entry that says so.
    NoUsers(std::ops::Range<Offset>),
    /// The search goes on with the bytes at this offset.
    NotYet(Offset),
    /// A client's entry comes first, or the bytes end or are damaged.
    Nothing,
}

/// Looks for the users' end among the cluster's own entries with which `bytes` at `from` begin.
#[must_use]
pub fn search(from: Offset, bytes: &[u8]) -> Found {
    let mut at = from;
    loop {
        let rest = bytes.get((at - from).as_usize()..).unwrap_or_default();
        let told = Prefix::decode(at, rest).and_then(|prefix| {
            if prefix.kind != Kind::Control || prefix.entry_len() != USERS_END_BYTES {
                return Ok((prefix, None));
            }
            EntryRef::decode(at, rest).map(|it| (prefix, users_end(prefix.kind, it.payload)))
        });
        match told {
            Ok((_, Some(end))) => return Found::NoUsers(end..at + USERS_END_BYTES),
            Ok((prefix, None)) if prefix.kind != Kind::Data => at += prefix.entry_len(),
            Err(EntryError::Short { .. }) if at > from => return Found::NotYet(at),
            _ => return Found::Nothing,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::entry::encode_into;
    use crate::position::TermTag;

    const BASE: Offset = Offset::new(1000);

    fn log(entries: &[(Kind, &[u8])]) -> Vec<u8> {
        let mut bytes = Vec::new();
        for (kind, payload) in entries {
            let prefix = Prefix {
                kind: *kind,
                last_of_batch: true,
                payload_len: payload.len().try_into().unwrap(),
                term: TermTag::new(1),
                writer: WriterId::NONE,
                sequence: Sequence::new(0),
            };
            let at = BASE + Length::of(bytes.len());
            encode_into(&mut bytes, at, &prefix, payload, crate::crc32c(payload));
        }
        bytes
    }

    #[test]
    fn the_mark_needs_both_the_writer_and_the_sequence() {
        let writer = WriterId::new(0x1234_5678_9abc_def0);
        assert!(is_marked(marked(writer), FIRST_SEQUENCE));
        assert!(is_marked(marked(writer).with_prefix(Some(7)), FIRST_SEQUENCE));
        assert!(!is_marked(writer, FIRST_SEQUENCE));
        assert!(!is_marked(marked(writer), Sequence::new(u64::MAX)));
        assert!(!is_marked(unmarked(marked(writer)), FIRST_SEQUENCE));
        assert_eq!(unmarked(writer), writer);
    }

    #[test]
    fn a_search_passes_own_entries_and_stops_at_a_clients() {
        let told = [USERS_END, 200, 0, 0, 0, 0, 0, 0, 0];
        let bytes = log(&[(Kind::Noop, &[0; 8]), (Kind::Control, &[3; 9]), (Kind::Control, &told)]);
        let end = BASE + Length::of(bytes.len());
        assert_eq!(search(BASE, &bytes), Found::NoUsers(Offset::new(200)..end));
        assert_eq!(search(BASE, &bytes[..30]), Found::NotYet(Offset::new(1040)));
        assert_eq!(search(BASE, &bytes[..bytes.len() - 1]), Found::NotYet(Offset::new(1081)));
        assert_eq!(search(BASE, &[]), Found::Nothing);
        let forged = log(&[(Kind::Data, &told), (Kind::Control, &told)]);
        assert_eq!(search(BASE, &forged), Found::Nothing);
    }
}
