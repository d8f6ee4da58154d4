//! What a restore learns from the control entries of an archived log.

use loglog_archive::Archive;
use loglog_cli_common::exit::Outcome;
use loglog_core::log::control::Control;
use loglog_core::log::names::{Claim, Cursor, Named, Names};
use loglog_proto::entry::Kind;
use loglog_proto::limits::WRITER_MEMORY;
use loglog_proto::versions::{CLAIMS, CURSORS_OF_ALL, HOLDS, LATE_SEALS, SEALS, SERVICE_ENTRIES};
use loglog_proto::{Offset, walk};

/// Each control entry among the whole and checked entries at `at`, with its end.
fn controls(at: Offset, bytes: &[u8]) -> impl Iterator<Item = (Offset, Control)> {
    let mut entries = walk::Entries::unchecked(at, bytes);
    std::iter::from_fn(move || entries.next_entry().ok()?)
        .filter(|entry| entry.prefix.kind == Kind::Control)
        .filter_map(|entry| Some((entry.end(), Control::decode(entry.payload).ok()?)))
}

/// The lowest level at which a log may have these entries, or 0 if the archive's own is enough.
pub(super) fn level_needed(at: Offset, bytes: &[u8]) -> u32 {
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

/// The lowest hold of a log that ends at `end`. Its last part has all names (S41).
pub(super) async fn lowest_hold(archive: &Archive, end: Offset) -> Outcome<Option<Cursor>> {
    let (begin, mut names) = (end.saturating_back(WRITER_MEMORY), Names::default());
    for segment in archive.segments().into_iter().filter(|it| it.end > begin && it.start < end) {
        let mut scan = archive.scan(segment.start..segment.end.min(end)).await?;
        let mut at = segment.start;
        while let Some(bytes) = scan.next().await? {
            for (end, control) in controls(at, &bytes) {
                if let Control::Names(statement) = control {
                    names.apply(end, statement);
                }
            }
            at = scan.scanned().end;
        }
    }
    Ok(names.holds().first().cloned())
}
