//! What checks and restores learn from the control entries of an archived log.

use std::collections::BTreeMap;

use bytes::Bytes;
use loglog_archive::{Archive, ArchiveError};
use loglog_core::log::control::Control;
use loglog_core::log::names::{Claim, Named};
use loglog_proto::entry::{EntryRef, Kind, encode_into};
use loglog_proto::limits::WRITER_MEMORY;
use loglog_proto::versions::{CLAIMS, CURSORS_OF_ALL, HOLDS, LATE_SEALS, SEALS, SERVICE_ENTRIES};
use loglog_proto::{Length, Offset, crc32c, service, walk};

#[derive(Clone)]
pub(crate) struct Hold {
    pub(crate) name: String,
    pub(crate) offset: Offset,
    pub(crate) cursor: Offset,
    /// The last entry that names it.
    stated_at: Offset,
}

/// Each control entry among the whole and checked entries at `at`, with its offset.
fn controls(at: Offset, bytes: &[u8]) -> impl Iterator<Item = (Offset, Control)> {
    let mut entries = walk::Entries::unchecked(at, bytes);
    std::iter::from_fn(move || entries.next_entry().ok()?)
        .filter(|entry| entry.prefix.kind == Kind::Control)
        .filter_map(|entry| Some((entry.offset, Control::decode(entry.payload).ok()?)))
}

/// The lowest level at which a log may have these entries, or 0 if the archive's own is enough.
pub(crate) fn level_needed(at: Offset, bytes: &[u8]) -> u32 {
    let of_name = |named: Option<Named>| match named {
        Some(Named::Held { claim: Claim::NONE, .. }) => HOLDS,
        Some(Named::Held { .. }) => CLAIMS,
        Some(Named::Opened(_)) => SERVICE_ENTRIES,
        Some(Named::OfAll(_)) => CURSORS_OF_ALL,
        _ => 0,
    };
    let levels = controls(at, bytes).map(|(_, control)| match control {
        Control::Seal => SEALS,
        Control::LateSeal(_) => LATE_SEALS,
        Control::UsersEnd(_) => SERVICE_ENTRIES,
        Control::Names(it) => it.names.into_iter().map(|it| of_name(it.1)).max().unwrap_or(0),
        Control::Trim(_) | Control::Members { .. } | Control::Time(_) => 0,
    });
    levels.max().unwrap_or(0)
}

pub(crate) struct Holds {
    /// The lowest first.
    pub(crate) all: Vec<Hold>,
    /// Whether services have entries, although no hold and no list of all names was found.
    pub(crate) are_lost: bool,
}

fn has_service_entry(at: Offset, bytes: &[u8]) -> bool {
    let mut entries = walk::Entries::unchecked(at, bytes);
    std::iter::from_fn(|| entries.next_entry().ok()?)
        .any(|it| service::is_marked(it.prefix.writer, it.prefix.sequence))
}

/// The holds of a log that ends at `end`. Its last part has all names (S41).
pub(crate) async fn holds(archive: &Archive, end: Offset) -> Result<Holds, ArchiveError> {
    let (mut has_all, mut has_services) = (false, false);
    let (begin, mut statements) = (end.saturating_back(WRITER_MEMORY), BTreeMap::new());
    let segments = archive.segments().into_iter().filter(|it| it.end > begin && it.start < end);
    for segment in segments.rev() {
        let mut scan = archive.scan(segment.start..segment.end.min(end)).await?;
        let mut at = segment.start;
        while let Some(bytes) = scan.next().await? {
            for (offset, control) in controls(at, &bytes) {
                if let Control::Names(statement) = control {
                    has_all |= statement.is_full;
                    statements.insert(offset, statement);
                }
            }
            has_services = has_services || has_service_entry(at, &bytes);
            at = scan.scanned().end;
        }
        if has_all {
            break;
        }
    }
    let mut holds = Vec::<Hold>::new();
    for (stated_at, statement) in statements {
        holds.retain(|_| !statement.is_full);
        for (name, named) in statement.names {
            holds.retain(|it| it.name != name);
            if let Some(Named::Held { cursor, hold: offset, .. }) = named {
                holds.push(Hold { name, offset, cursor, stated_at });
            }
        }
    }
    holds.sort_by_key(|it| it.offset);
    Ok(Holds { are_lost: has_services && !has_all && holds.is_empty(), all: holds })
}

impl Hold {
    pub(crate) fn moved_back_to(&self, offset: Offset) -> Self {
        Self { offset: offset.min(self.offset), ..self.clone() }
    }

    /// The whole entries `bytes`, which lie at `at`, with this hold's offset in place of the one
    /// that they state. `None` if its last entry is among them, and cannot be changed in place.
    pub(crate) fn restate(&self, at: Offset, bytes: Bytes) -> Option<Bytes> {
        if !(at..at + Length::of(bytes.len())).contains(&self.stated_at) {
            return Some(bytes);
        }
        let (before, rest) = bytes.split_at((self.stated_at - at).as_usize());
        let entry = EntryRef::decode(self.stated_at, rest).ok()?;
        let Ok(Control::Names(mut statement)) = Control::decode(entry.payload) else { return None };
        for (_, named) in statement.names.iter_mut().filter(|(name, _)| *name == self.name) {
            if let Some(Named::Held { hold, .. }) = named {
                *hold = self.offset;
            }
        }
        let (payload, mut new) = (Control::Names(statement).encode(), before.to_vec());
        (payload.len() == entry.payload.len()).then_some(())?;
        encode_into(&mut new, entry.offset, &entry.prefix, &payload, crc32c(&payload));
        new.extend_from_slice(&rest[entry.len().as_usize()..]);
        Some(new.into())
    }
}
