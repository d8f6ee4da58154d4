//! Contents of `meta`: two slots, two mark pages, and which of them count.

use std::path::{Path, PathBuf};

use loglog_proto::versions::LEVELS;

use super::format::{MARKS_AT, META_BYTES, MarkPage, NoSlot, PAGE, SLOT, Slot, newer};
use super::state::{LogStart, MetaState};
use crate::error::{IoFailure, Meant};
use crate::vfs::{VfsFile, check_readable, read_full_at};

#[derive(Debug, thiserror::Error)]
pub(crate) enum MetaOpenError {
    #[error(transparent)]
    Io(#[from] IoFailure),
    /// Neither slot is valid, or neither mark page.
    #[error("{detail}")]
    Corrupt { path: PathBuf, offset: u64, detail: String },
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct MetaFindings {
    /// Slots that are neither valid nor empty.
    pub(crate) slots_invalid: u32,
    pub(crate) marks_invalid: u32,
    /// A snapshot is past its point of no return (S25), and recovery must rename its files.
    pub(crate) is_installing: bool,
    /// The directory is a copy that no node has used yet.
    pub(crate) is_fresh_copy: bool,
    /// The first release wrote the directory last.
    pub(crate) is_legacy: bool,
}

pub(super) struct Contents {
    slots: [Result<Slot, NoSlot>; 2],
    /// The bytes of those slots that have the layout of the first release.
    pub(super) legacy: [Option<Vec<u8>>; 2],
    marks: [Option<MarkPage>; 2],
    newer_mark_version: Option<u32>,
}

impl Contents {
    pub(super) fn read(file: &dyn VfsFile, path: &Path) -> Result<Self, IoFailure> {
        let contents = Self::of(&Self::bytes(file, path)?);
        if contents.slots.iter().all(Result::is_err) || contents.marks.iter().all(Option::is_none) {
            check_readable(file, 0..META_BYTES as u64).meant("read", path)?;
        }
        Ok(contents)
    }

    pub(super) fn bytes(file: &dyn VfsFile, path: &Path) -> Result<Vec<u8>, IoFailure> {
        let mut bytes = vec![0; META_BYTES];
        let found = read_full_at(file, &mut bytes, 0).meant("read", path)?;
        bytes.truncate(found);
        Ok(bytes)
    }

    pub(super) fn of(bytes: &[u8]) -> Self {
        let found = bytes.len();
        let part =
            |from: usize, len: usize| bytes.get(from..(from + len).min(found)).unwrap_or_default();
        let slot = |bytes| match Slot::decode(bytes) {
            Err(_) if let Some((slot, pages)) = Slot::decode_legacy(bytes) => {
                (Ok(slot), Some(pages))
            }
            slot => (slot, None),
        };
        let (first, second) = (slot(part(0, SLOT)), slot(part(SLOT, SLOT)));
        let marks = [part(MARKS_AT, PAGE), part(MARKS_AT + PAGE, PAGE)];
        Self {
            slots: [first.0, second.0],
            legacy: [first.1, second.1],
            marks: marks.map(MarkPage::decode),
            newer_mark_version: marks.into_iter().find_map(MarkPage::newer_version),
        }
    }

    /// # Errors
    /// Also if only one slot is of a newer format: the other one has an older vote.
    pub(super) fn chosen_slot(&self, path: &Path) -> Result<(usize, Slot), MetaOpenError> {
        if let Some(version) = self.newer_mark_version {
            return Err(IoFailure::newer(path, &format!("format version {version}")).into());
        }
        for slot in &self.slots {
            let what = match slot {
                Err(NoSlot::Newer { version }) => format!("format version {version}"),
                Ok(Slot { state: MetaState { membership, .. }, .. })
                    if membership.level > LEVELS.newest =>
                {
                    format!(
                        "its cluster is at level {}, this program knows {LEVELS}",
                        membership.level
                    )
                }
                _ => continue,
            };
            return Err(IoFailure::newer(path, &what).into());
        }
        let valid =
            self.slots.iter().enumerate().filter_map(|(at, slot)| Some((at, slot.as_ref().ok()?)));
        match valid.max_by(|(_, one), (_, other)| newer(one.number, other.number)) {
            Some((at, slot)) => Ok((at, slot.clone())),
            None => {
                let why = |slot: &Result<Slot, NoSlot>| match slot {
                    Err(NoSlot::Invalid(why)) => *why,
                    _ => "",
                };
                let (first, second) = (why(&self.slots[0]), why(&self.slots[1]));
                let detail = format!("neither slot is valid (first: {first}; second: {second})");
                Err(MetaOpenError::Corrupt { path: path.to_owned(), offset: 0, detail })
            }
        }
    }

    pub(super) fn are_slots_alike(&self) -> bool {
        let [Ok(first), Ok(second)] = &self.slots else { return false };
        (&first.state, first.install, first.birth) == (&second.state, second.install, second.birth)
    }

    pub(super) fn chosen_mark(&self, start: LogStart) -> Option<(usize, MarkPage)> {
        let valid = self.marks.iter().enumerate().filter_map(|(at, page)| Some((at, (*page)?)));
        let valid = valid.filter(|(_, page)| start.admits(page.mark));
        valid.max_by(|(_, one), (_, other)| newer(one.number, other.number))
    }

    /// The chosen mark, and the page to write it to. Another page that is as new does not fit the
    /// log's start, and is replaced: it might fit a later start, and the mark would sink (S9).
    pub(super) fn newest(&self, (at, chosen): (usize, MarkPage)) -> (usize, MarkPage) {
        match self.marks[1 - at].filter(|other| newer(other.number, chosen.number).is_ge()) {
            Some(other) => (1 - at, MarkPage { number: other.number.wrapping_add(1), ..chosen }),
            None => (at, chosen),
        }
    }

    pub(super) fn findings(&self) -> MetaFindings {
        let invalid_slot = |slot: &&Result<Slot, NoSlot>| slot.is_err();
        let slots_invalid =
            u32::from(invalid_slot(&&self.slots[0])) + u32::from(invalid_slot(&&self.slots[1]));
        let marks_invalid = u32::from(self.marks[0].is_none()) + u32::from(self.marks[1].is_none());
        let is_legacy = self.legacy.iter().any(Option::is_some);
        MetaFindings { slots_invalid, marks_invalid, is_legacy, ..MetaFindings::default() }
    }
}

#[cfg(test)]
mod tests {
    use loglog_proto::{Index, Offset, Term};

    use super::super::format::tests::{example, slot_of_version};
    use super::super::{Mark, Meta, mark_pos};
    use super::*;
    use crate::names;
    use crate::vfs::{OpenMode, SimVfs, Vfs};

    /// Regression: such a page came back when the start had moved on.
    #[test]
    fn s09_a_mark_that_does_not_fit_the_start_never_counts_again() {
        let (sim, dir) = (SimVfs::new(), Path::new("/d"));
        sim.create_dir_all(dir).unwrap();
        let mark = |index, offset| Mark { index: Index::new(index), offset: Offset::new(offset) };
        let start = |index, offset| LogStart {
            offset: Offset::new(offset),
            index: Index::new(index),
            previous_term: Term::new(1),
        };
        let state = MetaState { start: start(2, 0), ..example() };
        for number in [1, 2, 1 << 40] {
            Meta::form(&sim, dir, &state, mark(6, 437)).unwrap();
            let file = sim.open(&dir.join(names::META), OpenMode::ReadWrite).unwrap();
            let other = MarkPage { number, mark: mark(0, 1) };
            file.write_all_at(&other.encode(), mark_pos(1)).unwrap();
            let mut meta = Meta::open(&sim, dir, false).unwrap().0;
            assert_eq!(meta.mark(), mark(6, 437));
            meta.save(MetaState { start: start(4, 137), ..state.clone() }).unwrap();
            assert_eq!(Meta::open(&sim, dir, false).unwrap().0.mark(), mark(6, 437));
        }
    }

    #[test]
    fn what_a_newer_program_wrote_is_refused_and_not_taken_for_damage() {
        let (sim, dir) = (SimVfs::new(), Path::new("/d"));
        sim.create_dir_all(dir).unwrap();
        let open = || Meta::open(&sim, dir, true).map(drop).unwrap_err().to_string();
        let mut state = example();
        state.membership.level = LEVELS.newest + 1;
        Meta::form(&sim, dir, &state, state.start.mark()).unwrap();
        assert!(open().contains("its cluster is at level"), "{}", open());
        // Only the newer slot is of a newer format.
        Meta::form(&sim, dir, &example(), example().start.mark()).unwrap();
        let file = sim.open(&dir.join(names::META), OpenMode::ReadWrite).unwrap();
        file.write_all_at(&slot_of_version(9), 0).unwrap();
        assert!(open().contains("format version 9"), "{}", open());
        // Only the marks are.
        Meta::form(&sim, dir, &example(), example().start.mark()).unwrap();
        let mut page = MarkPage { number: 3, mark: example().start.mark() }.encode();
        page[4] = 7;
        let crc = loglog_proto::crc32c(&page[..32]);
        page[32..36].copy_from_slice(&crc.to_le_bytes());
        let file = sim.open(&dir.join(names::META), OpenMode::ReadWrite).unwrap();
        file.write_all_at(&page.repeat(2), mark_pos(0)).unwrap();
        assert!(open().contains("a newer LogLog wrote it (format version 7)"), "{}", open());
    }

    /// Regression: where files have no creation times, a restored backup passed for the original,
    /// and two old copies led before the newest was started.
    #[test]
    fn s39_a_backup_is_known_as_a_copy_whatever_the_file_system_says() {
        let (sim, dir) = (SimVfs::new(), Path::new("/d"));
        sim.create_dir_all(dir).unwrap();
        let (state, mark) = (example(), example().start.mark());
        Meta::form(&sim, dir, &state, mark).unwrap();
        let meta = Meta::open(&sim, dir, false).unwrap().0;
        assert!(!meta.is_in_doubt() && !meta.is_fresh_copy());
        Meta::form_copy(&sim, dir, &state, mark).unwrap();
        let mut meta = Meta::open(&sim, dir, false).unwrap().0;
        assert!(meta.is_in_doubt());
        meta.trust().unwrap();
        assert!(!Meta::open(&sim, dir, false).unwrap().0.is_in_doubt());
    }
}
