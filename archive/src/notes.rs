//! Notes: empty objects whose names tell something to all programs that use an archive.
//!
//! Source: docs/reference/format.md#archives.

use std::ops::Range;
use std::time::Duration;

use loglog_platform::clock::unix_ms;
use loglog_proto::{ClusterId, Offset};

use crate::error::ArchiveError;
use crate::object::offset_in_name;
use crate::store::Store;

/// How the name of each note begins.
pub(crate) const PREFIX: &str = "note.";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Note {
    /// The restored log `holder` needs the objects in `range`, so none of them expires before the
    /// time `until`, counted from 1970.
    Pin { holder: ClusterId, range: Range<Offset>, until: Duration },
    /// The segment with this base was found damaged. So the next leader knows that, too.
    Damaged(Offset),
}

impl Note {
    pub(crate) fn parse(name: &str) -> Option<Self> {
        let note = match name.strip_prefix(PREFIX)?.split(['.', '-']).collect::<Vec<_>>()[..] {
            ["pin", holder, from, to, until] => Self::Pin {
                holder: holder.parse().ok()?,
                range: offset_in_name(from)?..offset_in_name(to)?,
                until: Duration::from_secs(until.parse().ok()?),
            },
            ["damaged", base] => Self::Damaged(offset_in_name(base)?),
            _ => return None,
        };
        (note.name() == name).then_some(note)
    }

    pub(crate) fn name(&self) -> String {
        match self {
            Self::Pin { holder, range, until } => {
                let (from, to, until) = (range.start.get(), range.end.get(), until.as_secs());
                format!("{PREFIX}pin.{holder}.{from:016x}-{to:016x}.{until}")
            }
            Self::Damaged(base) => format!("{PREFIX}damaged.{:016x}", base.get()),
        }
    }
}

impl Store {
    pub(crate) async fn pin(
        &self,
        holder: ClusterId,
        range: Range<Offset>,
        lasts: Duration,
    ) -> Result<(), ArchiveError> {
        let until = Duration::from_millis(unix_ms()) + lasts;
        self.put_note(&Note::Pin { holder, range, until }).await
    }

    pub(crate) async fn unpin(&self, holder: ClusterId) -> Result<(), ArchiveError> {
        for note in self.notes().await? {
            if matches!(note, Note::Pin { holder: by, .. } if by == holder) {
                self.delete_note(&note).await?;
            }
        }
        Ok(())
    }
}
