//! The file `meta`: what a node must remember besides the log.
//!
//! ```text
//!     save: the older slot ─► sync ─► the other slot ─► sync     term, vote, identity, members, start
//!     save_mark: a page of its own, without a sync               the mark
//! ```
//!
//! One slot and one mark page on the disk are always valid. Term, start and mark never go back, and
//! a vote never changes within its term. After a failure nothing more is written (S2, S6).

mod contents;
mod format;
pub(crate) mod state;
mod trimmed_terms;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use loglog_proto::Index;

use self::contents::Contents;
pub(crate) use self::contents::{MetaFindings, MetaOpenError};
use self::format::{MARKS_AT, META_BYTES, MarkPage, PAGE, SLOT, Slot};
pub use self::state::{LogStart, Mark, Member, Membership, MetaState};
pub use self::trimmed_terms::TrimmedTerms;
use crate::error::{IoFailure, Meant};
use crate::names;
use crate::shared::Shared;
use crate::vfs::{OpenMode, Vfs, VfsFile};

#[derive(Debug, thiserror::Error)]
pub enum MetaError {
    /// The members' addresses do not fit. Nothing was written.
    #[error("membership does not fit into the {max} bytes that meta has for it")]
    TooLarge { max: usize },
    /// The next start could not read this state. Nothing was written.
    #[error("meta cannot hold this state: it names a position that no log has")]
    Unreadable,
    /// A write or sync failed. Final (S2).
    #[error(transparent)]
    Failed(#[from] IoFailure),
    #[error("meta is closed since an earlier failure: {reason}")]
    Poisoned { reason: String },
}

#[derive(Debug)]
pub struct Meta {
    file: Arc<dyn VfsFile>,
    path: PathBuf,
    /// When `file` was created.
    birth: u64,
    slot: Slot,
    /// The slot that `slot` is in: 0 or 1.
    slot_at: usize,
    /// Whether the other slot has the same content.
    is_mirrored: bool,
    /// Which slots still have the layout of the first release.
    is_legacy: [bool; 2],
    mark: MarkPage,
    /// The page for marks until the next sync. The other one holds the last synced mark.
    mark_at: usize,
    mark_unsynced: bool,
    poison: Option<String>,
    /// Set once the log is open. The mark must not exceed what is durable.
    shared: Option<Arc<Shared>>,
}

impl Meta {
    /// The state that was last saved.
    #[must_use]
    pub fn state(&self) -> &MetaState {
        &self.slot.state
    }

    /// Whether this node may have forgotten its promises, because the file is a copy (S39).
    #[must_use]
    pub fn is_in_doubt(&self) -> bool {
        self.slot.birth != self.birth
    }

    /// Whether the file is a copy that no node has used yet, and not one of `loglog backup`. Another
    /// tool may have missed parts of the log.
    pub(crate) fn is_fresh_copy(&self) -> bool {
        is_fresh_copy(&self.slot, self.birth)
    }

    /// Ends the doubt, durably.
    pub fn trust(&mut self) -> Result<(), MetaError> {
        self.set_birth(self.birth)
    }

    /// Puts this node in doubt, durably.
    ///
    /// # Errors
    /// As for [`Meta::trust`].
    pub fn distrust(&mut self) -> Result<(), MetaError> {
        self.set_birth(0)
    }

    fn set_birth(&mut self, birth: u64) -> Result<(), MetaError> {
        if self.slot.birth != birth {
            self.slot.birth = birth;
            self.save_slot(self.slot.state.clone(), self.slot.install)?;
        }
        self.mirror()
    }

    /// The mark that was last saved, synced or not.
    #[must_use]
    pub fn mark(&self) -> Mark {
        self.mark.mark
    }

    /// Writes and syncs `state` into both slots, one after the other (S6). This also makes the
    /// last mark durable.
    ///
    /// # Errors
    /// All are final, except [`MetaError::TooLarge`] and [`MetaError::Unreadable`].
    ///
    /// # Panics
    /// If the identity changes, if term or start go back, or if a vote changes within its term.
    pub fn save(&mut self, state: MetaState) -> Result<(), MetaError> {
        self.check_successor(&state);
        assert!(
            state.membership.index >= self.slot.state.membership.index,
            "the membership never goes back, but for a snapshot's"
        );
        self.save_slot(state, self.slot.install)?;
        self.mirror()
    }

    /// Writes `mark` to its page, without a sync. All errors are final.
    ///
    /// # Panics
    /// If the mark goes back, or exceeds what is durable on this node.
    pub fn save_mark(&mut self, mark: Mark) -> Result<(), MetaError> {
        self.alive()?;
        let old = self.mark.mark;
        assert!(
            mark.index >= old.index,
            "the mark's index never sinks: {} after {}",
            mark.index,
            old.index
        );
        assert!(
            mark.offset >= old.offset,
            "the mark's offset never sinks: {} after {}",
            mark.offset,
            old.offset
        );
        if let Some(shared) = &self.shared {
            let (last, end) = shared.durable();
            assert!(
                mark.index <= last.index,
                "the mark {} stays within what is durable, {last}",
                mark.index
            );
            assert!(
                mark.offset <= end,
                "the mark {} stays within what is durable, {end}",
                mark.offset
            );
        }
        if mark == old {
            return Ok(());
        }
        self.write_mark(mark)
    }

    /// Makes the mark durable. All errors are final.
    pub fn sync(&mut self) -> Result<(), MetaError> {
        self.alive()?;
        if self.mark_unsynced {
            let synced = self.file.sync_data();
            self.note(synced.meant("sync", &self.path))?;
            self.synced();
        }
        Ok(())
    }

    /// Overwrites a mark page only while the other one holds the last synced mark.
    fn write_mark(&mut self, mark: Mark) -> Result<(), MetaError> {
        let page = MarkPage { number: self.mark.number.wrapping_add(1), mark };
        let written = self.file.write_all_at(&page.encode(), mark_pos(self.mark_at));
        self.note(written.meant("write the mark to", &self.path))?;
        self.mark = page;
        self.mark_unsynced = true;
        Ok(())
    }

    /// Lowers the mark and the membership's index after an accepted loss (S10), or in a copy that
    /// ends early: no change after the batch `last` counts as applied any more. The members stay as
    /// they were last applied.
    pub(crate) fn accept_loss(&mut self, mark: Mark, last: Index) -> Result<(), MetaError> {
        if mark != self.mark.mark {
            self.write_mark(mark)?;
            self.sync()?;
        }
        let mut state = self.slot.state.clone();
        if state.membership.index > last {
            state.membership.index = last;
            self.save_slot(state, None)?;
        }
        self.mirror()
    }

    /// Copies the slot to the other one, so that no damage to one of them loses vote or members.
    /// It leaves no slot of the first release, whose program would take the vote in there.
    pub(crate) fn mirror(&mut self) -> Result<(), MetaError> {
        while !self.is_mirrored || self.is_legacy.contains(&true) {
            self.save_slot(self.slot.state.clone(), self.slot.install)?;
            self.is_mirrored = true;
        }
        Ok(())
    }

    /// The snapshot that is past its point of no return (S25).
    pub(crate) fn install(&self) -> Option<Mark> {
        self.slot.install
    }

    /// Marks the point of no return of a snapshot (S25).
    pub(crate) fn save_install(
        &mut self,
        state: MetaState,
        install: Option<Mark>,
    ) -> Result<(), MetaError> {
        self.check_successor(&state);
        self.save_slot(state, install)
    }

    /// The snapshot's files are in place: saves and syncs the mark, then a slot
    /// without the installation.
    pub(crate) fn finish_install(&mut self, state: MetaState, mark: Mark) -> Result<(), MetaError> {
        assert!(mark >= self.mark.mark, "the mark never sinks");
        self.write_mark(mark)?;
        self.sync()?;
        self.save_slot(state, None)?;
        self.mirror()
    }

    pub(crate) fn watch(&mut self, shared: Arc<Shared>) {
        shared.note_saved_start(self.slot.state.start.offset);
        self.shared = Some(shared);
    }

    fn check_successor(&self, state: &MetaState) {
        let old = &self.slot.state;
        assert_eq!(state.cluster, old.cluster, "a directory keeps its cluster");
        assert_eq!(state.node, old.node, "a directory keeps its node");
        assert!(state.term >= old.term, "the term never sinks: {} after {}", state.term, old.term);
        let revoted = state.term == old.term && old.vote.is_some() && state.vote != old.vote;
        assert!(!revoted, "a vote is never changed within its term");
        assert!(state.start.offset >= old.start.offset, "the start never sinks");
        assert!(state.start.index >= old.start.index, "the start never sinks");
    }

    fn save_slot(&mut self, state: MetaState, install: Option<Mark>) -> Result<(), MetaError> {
        self.alive()?;
        let slot = Slot {
            number: self.slot.number.wrapping_add(1),
            state,
            install,
            birth: self.slot.birth,
        };
        let bytes = slot.encode().ok_or(MetaError::TooLarge { max: SLOT })?;
        if Slot::decode(&bytes).as_ref() != Ok(&slot) {
            // Peers have sent a part of this state. It must not make the next start fail (S22).
            return Err(MetaError::Unreadable);
        }
        let at = 1 - self.slot_at;
        let written = self.file.write_all_at(&bytes, slot_pos(at));
        self.note(written.meant("write a slot of", &self.path))?;
        let synced = self.file.sync_data();
        self.note(synced.meant("sync", &self.path))?;
        self.slot = slot;
        self.slot_at = at;
        self.is_legacy[at] = false;
        self.is_mirrored = false;
        self.synced();
        if let Some(shared) = &self.shared {
            shared.note_saved_start(self.slot.state.start.offset);
        }
        Ok(())
    }

    /// Both pages are on the disk now, so the next mark goes to the older one.
    fn synced(&mut self) {
        if self.mark_unsynced {
            self.mark_at = 1 - self.mark_at;
            self.mark_unsynced = false;
        }
    }

    fn alive(&self) -> Result<(), MetaError> {
        match &self.poison {
            Some(reason) => Err(MetaError::Poisoned { reason: reason.clone() }),
            None => Ok(()),
        }
    }

    fn note(&mut self, result: Result<(), IoFailure>) -> Result<(), MetaError> {
        if let Err(failure) = &result {
            self.poison.get_or_insert_with(|| failure.to_string());
        }
        Ok(result?)
    }

    /// Creates the file in `dir`: under a temporary name first, so that it is complete or missing.
    pub(crate) fn form(
        vfs: &dyn Vfs,
        dir: &Path,
        state: &MetaState,
        mark: Mark,
    ) -> Result<(), MetaError> {
        Self::form_with(vfs, dir, state, mark, birth)
    }

    /// As [`Meta::form`], for the copy of another node's log. It is known as a copy (S39) on any
    /// file system, and wherever it is copied to.
    pub(crate) fn form_copy(
        vfs: &dyn Vfs,
        dir: &Path,
        state: &MetaState,
        mark: Mark,
    ) -> Result<(), MetaError> {
        Self::form_with(vfs, dir, state, mark, |_, _| Ok(BIRTH_OF_NO_FILE))
    }

    fn form_with(
        vfs: &dyn Vfs,
        dir: &Path,
        state: &MetaState,
        mark: Mark,
        birth: fn(&dyn VfsFile, &Path) -> Result<u64, IoFailure>,
    ) -> Result<(), MetaError> {
        let temporary = dir.join(names::META_TEMPORARY);
        let path = dir.join(names::META);
        if vfs.exists(&temporary).meant("look for", &temporary)? {
            vfs.remove(&temporary).meant("remove", &temporary)?;
        }
        let file = vfs.open(&temporary, OpenMode::CreateNew).meant("create", &temporary)?;
        let birth = birth(&*file, &temporary)?;
        let mut bytes = Vec::with_capacity(META_BYTES);
        for number in [1, 2] {
            let slot = Slot { number, state: state.clone(), install: None, birth };
            bytes.extend_from_slice(&slot.encode().ok_or(MetaError::TooLarge { max: SLOT })?);
            bytes.resize(bytes.len().next_multiple_of(SLOT), 0);
        }
        for number in [1, 2] {
            bytes.extend_from_slice(&MarkPage { number, mark }.encode());
        }
        assert_eq!(bytes.len(), META_BYTES, "slots and marks fill the file");
        file.write_all_at(&bytes, 0).meant("write", &temporary)?;
        file.sync_all().meant("sync", &temporary)?;
        vfs.rename(&temporary, &path).meant("rename to", &path)?;
        vfs.sync_dir(dir).meant("sync", dir)?;
        Ok(())
    }

    /// Reads the file. Writes and syncs the chosen slot and mark again, since they may have come
    /// from the page cache only (S8).
    pub(crate) fn open(
        vfs: &dyn Vfs,
        dir: &Path,
        accept_loss: bool,
    ) -> Result<(Self, MetaFindings), MetaOpenError> {
        let path = dir.join(names::META);
        let file = vfs.open(&path, OpenMode::ReadWrite).meant("open", &path)?;
        let contents = Contents::read(&*file, &path)?;
        let (slot_at, slot) = contents.chosen_slot(&path)?;
        let (mark_at, mark) = match contents.chosen_mark(slot.state.start) {
            Some(chosen) => contents.newest(chosen),
            None if accept_loss => (0, MarkPage { number: 0, mark: slot.state.start.mark() }),
            None => {
                let detail = "neither mark page is valid".to_owned();
                return Err(MetaOpenError::Corrupt { path, offset: MARKS_AT as u64, detail });
            }
        };
        check_install(&slot, Some(mark.mark), &path)?;
        // Only the same bytes can be written over the chosen slot without a risk.
        let bytes = contents.legacy[slot_at].clone().or_else(|| slot.encode());
        let bytes = bytes.ok_or_else(|| MetaOpenError::Corrupt {
            path: path.clone(),
            offset: slot_pos(slot_at),
            detail: "a slot that does not fit".to_owned(),
        })?;
        file.write_all_at(&bytes, slot_pos(slot_at)).meant("rewrite the chosen slot of", &path)?;
        file.write_all_at(&mark.encode(), mark_pos(mark_at)).meant("rewrite the mark in", &path)?;
        file.sync_data().meant("sync", &path)?;
        let findings = contents.findings();
        let meta = Self {
            birth: birth(&*file, &path)?,
            file,
            path,
            is_mirrored: contents.are_slots_alike(),
            is_legacy: contents.legacy.each_ref().map(Option::is_some),
            slot,
            slot_at,
            mark,
            mark_at: 1 - mark_at,
            mark_unsynced: false,
            poison: None,
            shared: None,
        };
        Ok((meta, findings))
    }

    /// Reads state and mark without changing anything.
    pub(crate) fn peek(
        vfs: &dyn Vfs,
        path: &Path,
    ) -> Result<(MetaState, Option<Mark>, MetaFindings), MetaOpenError> {
        let file = vfs.open(path, OpenMode::Read).meant("open", path)?;
        let contents = Contents::read(&*file, path)?;
        let (_, slot) = contents.chosen_slot(path)?;
        let mark = contents.chosen_mark(slot.state.start).map(|(_, page)| page.mark);
        check_install(&slot, mark, path)?;
        let findings = MetaFindings {
            is_installing: slot.install.is_some(),
            is_fresh_copy: is_fresh_copy(&slot, birth(&*file, path)?),
            ..contents.findings()
        };
        Ok((slot.state, mark, findings))
    }

    /// Reads what is needed to copy the log.
    pub(crate) fn image(vfs: &dyn Vfs, path: &Path) -> Result<MetaImage, MetaOpenError> {
        let file = vfs.open(path, OpenMode::Read).meant("open", path)?;
        let bytes = Contents::bytes(&*file, path)?;
        let contents = Contents::of(&bytes);
        let (_, Slot { state, install, .. }) = contents.chosen_slot(path)?;
        let start = state.start.mark();
        let mark =
            contents.chosen_mark(state.start).map_or(start, |(_, page)| page.mark.max(start));
        let is_legacy = contents.findings().is_legacy;
        Ok(MetaImage { state, mark, is_installing: install.is_some(), is_legacy })
    }
}

/// `meta` at one moment.
pub(crate) struct MetaImage {
    pub(crate) state: MetaState,
    pub(crate) mark: Mark,
    pub(crate) is_installing: bool,
    pub(crate) is_legacy: bool,
}

/// A snapshot may only replace a log that ends before it. Otherwise committed entries
/// would be lost.
fn check_install(slot: &Slot, mark: Option<Mark>, path: &Path) -> Result<(), MetaOpenError> {
    match (slot.install, mark) {
        (Some(install), Some(mark)) if install < mark => Err(MetaOpenError::Corrupt {
            path: path.to_owned(),
            offset: 0,
            detail: format!(
                "it installs a snapshot up to batch {}, behind the mark {}",
                install.index, mark.index
            ),
        }),
        _ => Ok(()),
    }
}

fn is_fresh_copy(slot: &Slot, birth: u64) -> bool {
    ![0, BIRTH_OF_NO_FILE, birth].contains(&slot.birth)
}

/// What `meta` says of its creation in a copy that `loglog backup` made.
const BIRTH_OF_NO_FILE: u64 = u64::MAX;

/// The creation time of `meta`, never 0.
fn birth(file: &dyn VfsFile, path: &Path) -> Result<u64, IoFailure> {
    Ok(file.birth().meant("ask the age of", path)?.clamp(1, BIRTH_OF_NO_FILE - 1))
}

fn slot_pos(at: usize) -> u64 {
    (at * SLOT) as u64
}

fn mark_pos(at: usize) -> u64 {
    (MARKS_AT + at * PAGE) as u64
}
