//! Cuts the log at damage. What is cut is kept aside.

use super::context::Recovery;
use super::cut;
use super::damage::Damage;
use super::error::OpenError;
use super::report::Loss;
use super::segment::{Found, SegmentFile};
use super::sound::Kept;
use super::survey::Chain;
use crate::error::Meant;
use crate::meta::{Mark, Meta};
use crate::scan::{position, used_end};
use crate::vfs::{OpenMode, is_unreadable, try_read_at};

impl Recovery<'_> {
    /// Whether the damage is where the caller has decided to cut, above the mark.
    pub(super) fn is_disproved(&self, kept: &Kept) -> bool {
        let is_above_mark = kept.end >= self.mark.offset && kept.last.index >= self.mark.index;
        is_above_mark && self.options.uncommitted_from == Some(kept.end)
    }

    /// Cuts the log at the damage, because its owner accepts the loss or because nothing is lost.
    /// What is cut is kept aside.
    pub(super) fn accept(
        &mut self,
        meta: &mut Meta,
        chain: &Chain,
        kept: Kept,
        damage: Damage,
    ) -> Result<Kept, OpenError> {
        let stays = kept.segments.len();
        let (old_mark, new_mark) = (self.mark, Mark { index: kept.last.index, offset: kept.end });
        let whole = &chain.kept[stays..];
        let mut bytes: u64 =
            whole.iter().map(|it| it.len).chain(chain.rest.iter().map(|file| file.len)).sum();
        let mut cut_last = None;
        if let Some(last) = kept.segments.last() {
            let file = self.vfs.open(&last.path, OpenMode::ReadWrite).meant("open", &last.path)?;
            let cut = position(last.header.base_offset, last.end);
            let used = used_end(&*file, &last.path, cut, last.len)?;
            if used > cut {
                let next = kept.last.index.next();
                let aside = match cut::copy_aside(self, &*file, last, next, used, try_read_at) {
                    Err(failure) if is_unreadable(&failure.source) => None,
                    aside => Some(aside?),
                };
                let is_readable = aside.is_some();
                self.report.side_files.extend(aside);
                bytes += used - cut;
                cut_last = Some((file, last, cut, used, is_readable));
            }
        }
        // If index and offset of the old mark disagree, it is wrong: the end of the remaining log
        // counts.
        if new_mark.index < old_mark.index || new_mark.offset < old_mark.offset {
            self.mark = new_mark;
        }
        if self.options.is_cut_in_doubt {
            meta.distrust()?;
        }
        meta.accept_loss(self.mark, kept.last.index)?;
        for SegmentFile { base, path, .. } in chain.rest.iter().rev() {
            cut::rename_aside(self, *base, path)?;
        }
        for Found { header, path, .. } in whole.iter().rev() {
            cut::rename_aside(self, header.base_offset, path)?;
        }
        match cut_last {
            Some((file, last, cut, used, true)) => {
                crate::writer::cut_file(&*file, &last.path, cut, used, self.group_bytes_max)?;
            }
            Some((file, last, cut, ..)) => cut::replace(self, &*file, last, cut)?,
            None => {}
        }
        let Damage { detail, .. } = damage;
        let loss = Loss { from: kept.end, last: kept.last, mark: old_mark, bytes, detail };
        if self.is_disproved(&kept) {
            self.report.disproved = Some(loss);
        } else {
            self.report.lost = Some(loss);
            self.report.may_have_been_acknowledged = true;
        }
        Ok(kept)
    }
}
