//! Notes: small files in which a node keeps what its log does not say, such as whom it believes
//! (S22).

use std::path::Path;

use loglog_proto::crc32c;

use crate::dir::DataDir;
use crate::error::{IoFailure, Meant};
use crate::names;
use crate::vfs::{OpenMode, Vfs, read_full_at, remove_if_there};

/// More than the members can take.
const BYTES_MAX: usize = 16 << 10;

/// A file of the data directory: some bytes and their CRC-32C.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Note {
    /// The members that have taken a new node in, until its log names them.
    Introduction,
    /// The entries of `cluster.nodes` that count no more.
    Spent,
    /// This node's keys, its former members, and the receipts of other members (S40).
    Receipts,
    /// The saved commit at the first of the starts in a row that had `data.accept_loss`.
    LossAccepted,
}

impl Note {
    const fn name(self) -> &'static str {
        match self {
            Self::Introduction => names::INTRODUCTION,
            Self::Spent => names::SPENT,
            Self::Receipts => names::RECEIPTS,
            Self::LossAccepted => names::LOSS_ACCEPTED,
        }
    }

    pub(crate) fn read(self, vfs: &dyn Vfs, dir: &Path) -> Result<Option<Vec<u8>>, IoFailure> {
        let path = dir.join(self.name());
        if !vfs.exists(&path).meant("look for", &path)? {
            return Ok(None);
        }
        let file = vfs.open(&path, OpenMode::Read).meant("open", &path)?;
        let mut bytes = vec![0; BYTES_MAX];
        let len = read_full_at(&*file, &mut bytes, 0).meant("read", &path)?;
        let is_whole = |(content, crc): &(&[u8], &[u8; 4])| crc32c(content).to_le_bytes() == **crc;
        Ok(bytes[..len].split_last_chunk().filter(is_whole).map(|(content, _)| content.to_vec()))
    }

    pub(crate) fn write(self, vfs: &dyn Vfs, dir: &Path, content: &[u8]) -> Result<(), IoFailure> {
        let path = dir.join(names::NOTE_TEMPORARY);
        remove_if_there(vfs, &path)?;
        let file = vfs.open(&path, OpenMode::CreateNew).meant("create", &path)?;
        let bytes = [content, &crc32c(content).to_le_bytes()].concat();
        file.write_all_at(&bytes, 0).meant("write", &path)?;
        file.sync_all().meant("sync", &path)?;
        vfs.rename(&path, &dir.join(self.name())).meant("rename", &path)?;
        vfs.sync_dir(dir).meant("sync", dir)
    }
}

impl DataDir {
    /// What [`DataDir::keep_note`] was given; `None` if it is missing or damaged.
    pub fn note(&self, note: Note) -> Result<Option<Vec<u8>>, IoFailure> {
        note.read(&**self.vfs(), self.path())
    }

    /// Replaces a note, durably. A crash leaves the old one or the new one. Calls must not overlap.
    pub fn keep_note(&self, note: Note, content: &[u8]) -> Result<(), IoFailure> {
        note.write(&**self.vfs(), self.path(), content)
    }

    /// Removes a note. A crash may bring it back.
    pub fn remove_note(&self, note: Note) -> Result<(), IoFailure> {
        remove_if_there(&**self.vfs(), &self.path().join(note.name()))
    }
}
