//! The data directory: how it is locked, formed and opened. It has one owner at a time (S7), and is
//! formed completely or not at all.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use loglog_proto::limits::WRITE_GROUP_BYTES_MAX;
use loglog_proto::{Incarnation, Length};

use crate::error::{IoFailure, Meant};
use crate::meta::{Mark, Meta, MetaError, MetaState};
use crate::names;
use crate::recovery::{self, OpenError, OpenOptions, Recovered};
use crate::vfs::{DirLockGuard, OpenMode, Vfs, read_full_at};

/// A data directory that is locked until this is dropped.
#[derive(Debug)]
pub struct DataDir {
    vfs: Arc<dyn Vfs>,
    path: PathBuf,
    group_bytes_max: Length,
    _lock: Box<dyn DirLockGuard>,
}

#[derive(Debug, thiserror::Error)]
pub enum LockError {
    /// Another process uses it, or another node in this one.
    #[error("{} is in use by another node", path.display())]
    Busy { path: PathBuf },
    #[error("{} cannot be written ({source}): give the node's user the right to write \
        there", path.display())]
    ReadOnly { path: PathBuf, source: io::Error },
    #[error(transparent)]
    Io(#[from] IoFailure),
}

/// Why a directory was not formed.
#[derive(Debug, thiserror::Error)]
pub enum FormError {
    #[error("{} holds a log already", path.display())]
    Formed { path: PathBuf },
    /// Something was lost or mixed up.
    #[error("{} holds {segment} but no meta, so it is not a new directory: restore meta, or use \
        an empty one", path.display())]
    Segments { path: PathBuf, segment: String },
    /// The file `forming` is damaged.
    #[error("{} is damaged: remove it, since no other node knows this one yet", path.display())]
    Incarnation { path: PathBuf },
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error(transparent)]
    Io(#[from] IoFailure),
}

impl DataDir {
    /// Locks the directory, and creates it if it does not exist.
    pub fn lock(vfs: Arc<dyn Vfs>, path: &Path) -> Result<Self, LockError> {
        let refused = |what: &'static str| {
            move |source: io::Error| match source.kind() {
                io::ErrorKind::WouldBlock => LockError::Busy { path: path.to_owned() },
                io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => {
                    LockError::ReadOnly { path: path.to_owned(), source }
                }
                _ => LockError::Io(IoFailure { what, path: path.to_owned(), source }),
            }
        };
        vfs.create_dir_all(path).map_err(refused("create"))?;
        let lock = vfs.try_lock_dir(path).map_err(refused("lock"))?;
        Ok(Self { vfs, path: path.to_owned(), group_bytes_max: WRITE_GROUP_BYTES_MAX, _lock: lock })
    }

    /// The same with a G (S3) of a simulation's own: always the same for one directory.
    #[must_use]
    pub fn with_group_bytes(self, group_bytes_max: Length) -> Self {
        Self { group_bytes_max, ..self }
    }

    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn vfs(&self) -> &Arc<dyn Vfs> {
        &self.vfs
    }

    /// Whether it holds a log.
    pub fn is_formed(&self) -> Result<bool, IoFailure> {
        let meta = self.path.join(names::META);
        self.vfs.exists(&meta).meant("look for", &meta)
    }

    /// Whether its node has begun to form a cluster with others.
    pub fn is_forming(&self) -> Result<bool, IoFailure> {
        let path = self.path.join(names::FORMING);
        self.vfs.exists(&path).meant("look for", &path)
    }

    /// Whether an operator has marked it as the place for a new log.
    pub fn is_marked_new(&self) -> Result<bool, IoFailure> {
        let path = self.path.join(names::NEW);
        self.vfs.exists(&path).meant("look for", &path)
    }

    /// Removes that mark, which counts for one log.
    pub fn unmark_new(&self) -> Result<(), IoFailure> {
        if self.is_marked_new()? {
            let path = self.path.join(names::NEW);
            self.vfs.remove(&path).meant("remove", &path)?;
            self.vfs.sync_dir(&self.path).meant("sync", &self.path)?;
        }
        Ok(())
    }

    /// The node's identity, without opening the log or changing anything.
    pub fn peek(&self) -> Result<MetaState, OpenError> {
        Ok(Meta::peek(&*self.vfs, &self.path.join(names::META))?.0)
    }

    /// The saved commit, without opening the log. `None` if `meta` is missing or damaged.
    pub fn peek_mark(&self) -> Option<Mark> {
        Meta::peek(&*self.vfs, &self.path.join(names::META)).ok()?.1
    }

    /// Makes the directory hold a new, empty log that begins at `state.start`, durably.
    pub fn form(&self, state: &MetaState) -> Result<(), FormError> {
        self.check_new()?;
        let form = if self.is_copy_of_forming()? { Meta::form_copy } else { Meta::form };
        Ok(form(&*self.vfs, &self.path, state, state.start.mark())?)
    }

    /// Whether the directory was copied while its node waited for others. The original may have
    /// made promises under the same incarnation since (S39).
    fn is_copy_of_forming(&self) -> Result<bool, IoFailure> {
        let path = self.path.join(names::FORMING);
        if !self.vfs.exists(&path).meant("look for", &path)? {
            return Ok(false);
        }
        let file = self.vfs.open(&path, OpenMode::Read).meant("open", &path)?;
        let mut text = [0; 16];
        let len = read_full_at(&*file, &mut text, 16).meant("read", &path)?;
        let birth = file.birth().meant("ask the age of", &path)?;
        // Older programs did not write it.
        Ok(len > 0 && text != format!("{birth:016x}").as_bytes())
    }

    /// The incarnation of a new node. It is kept in a file, and durable when this returns, so
    /// that other nodes may hear of it (S22). A later attempt gets the same one. Recovery
    /// removes the file.
    pub fn incarnation(
        &self,
        draw: impl FnOnce() -> Incarnation,
    ) -> Result<Incarnation, FormError> {
        let path = self.path.join(names::FORMING);
        if self.vfs.exists(&path).meant("look for", &path)? {
            let file = self.vfs.open(&path, OpenMode::Read).meant("open", &path)?;
            let mut text = [0; 16];
            let len = read_full_at(&*file, &mut text, 0).meant("read", &path)?;
            let text = str::from_utf8(&text[..len]).unwrap_or_default().trim_end();
            let kept = u32::from_str_radix(text, 16).ok().and_then(Incarnation::new);
            // The attempt that made it may have been killed before its name was durable.
            self.vfs.sync_dir(&self.path).meant("sync", &self.path)?;
            return kept.ok_or(FormError::Incarnation { path });
        }
        let temporary = self.path.join(names::FORMING_TEMPORARY);
        if self.vfs.exists(&temporary).meant("look for", &temporary)? {
            self.vfs.remove(&temporary).meant("remove", &temporary)?;
        }
        let incarnation = draw();
        let file = self.vfs.open(&temporary, OpenMode::CreateNew).meant("create", &temporary)?;
        let birth = file.birth().meant("ask the age of", &temporary)?;
        let text = format!("{:15}\n{birth:016x}\n", incarnation.to_string());
        file.write_all_at(text.as_bytes(), 0).meant("write", &temporary)?;
        file.sync_all().meant("sync", &temporary)?;
        self.vfs.rename(&temporary, &path).meant("rename to", &path)?;
        self.vfs.sync_dir(&self.path).meant("sync", &self.path)?;
        Ok(incarnation)
    }

    /// Checks that the directory has neither `meta` nor a segment.
    pub fn check_new(&self) -> Result<(), FormError> {
        if self.is_formed()? {
            return Err(FormError::Formed { path: self.path.clone() });
        }
        for name in self.vfs.list(&self.path).meant("list", &self.path)? {
            if let names::Name::Segment(base) = names::Name::of(&name) {
                return Err(FormError::Segments {
                    path: self.path.clone(),
                    segment: names::segment(base),
                });
            }
        }
        Ok(())
    }

    /// Recovers the log (S8 to S11). It may be called again when the actors that used the last
    /// result have ended (S13). Readers of that result continue.
    ///
    /// # Errors
    /// [`OpenError`]. A failed attempt loses nothing.
    pub fn open(&self, options: OpenOptions) -> Result<Recovered, OpenError> {
        self.open_with(options, self.group_bytes_max)
    }

    /// [`DataDir::open`] with another G, for tests. A directory must always have the same.
    #[doc(hidden)]
    pub fn open_with(
        &self,
        options: OpenOptions,
        group_bytes_max: Length,
    ) -> Result<Recovered, OpenError> {
        recovery::open(Arc::clone(&self.vfs), &self.path, options, group_bytes_max)
    }
}
