//! Replaces a node's log with a snapshot, copied from another node (S25).
//!
//! ```text
//!     segment, append … ─► install-<base>.tmp, whole, checked, synced
//!        ─► one synced slot of meta {start, members, installing}         ◄── the point of no return
//!        ─► rename ─► remove the old log ─► mark ─► a slot without "installing"
//! ```
//!
//! Before the point of no return the old log is untouched. After it, recovery completes the
//! installation, however often it is interrupted. Every CRC, the chain of segments and the number
//! of batches are checked before that point.

use std::path::PathBuf;
use std::sync::Arc;

use loglog_proto::header::{HEADER, SegmentHeader};
use loglog_proto::{Length, LogId, Offset};

use crate::dir::DataDir;
use crate::error::{IoFailure, Meant};
use crate::meta::{Mark, Meta, MetaError, MetaOpenError, MetaState};
use crate::names::{self, Name};
use crate::reader::LogReader;
use crate::recovery::installed::{files, finish};
use crate::recovery::segment::{Found, accept};
use crate::recovery::walk::Walker;
use crate::scan::position;
use crate::vfs::{OpenMode, Vfs, VfsFile, remove_if_there};

#[derive(Debug, thiserror::Error)]
pub enum InstallError {
    /// The bytes received are not a log with the expected beginning and end. The old log stays.
    #[error("the snapshot is refused at offset {offset}: {detail}")]
    Invalid { offset: Offset, detail: String },
    /// Nothing was copied.
    #[error("the copy needs {needed} bytes, and {free} are free")]
    NoSpace { needed: u64, free: u64 },
    /// The disk is full, or another resource is short. The old log stays.
    #[error("{0}")]
    Shortage(IoFailure),
    /// A call failed. Final (S2); recovery completes or discards the installation.
    #[error(transparent)]
    Failed(#[from] IoFailure),
    /// Saving `meta`, or putting the files in place, failed. Final (S2); recovery completes or
    /// discards the installation.
    #[error(transparent)]
    Meta(#[from] MetaError),
}

/// Receives the segments of a snapshot. If it is dropped, the old log stays, and the next recovery
/// removes the files.
#[derive(Debug)]
pub struct Installer {
    vfs: Arc<dyn Vfs>,
    dir: PathBuf,
    state: MetaState,
    segments: Vec<Found>,
    file: Option<Arc<dyn VfsFile>>,
}

impl DataDir {
    /// Begins to receive a snapshot. `state` is what `meta` will hold afterwards, with the
    /// snapshot's start and members.
    ///
    /// # Errors
    /// Those of removing the files of an earlier attempt.
    pub fn install(&self, state: MetaState) -> Result<Installer, InstallError> {
        self.discard_install()?;
        let (vfs, dir) = (Arc::clone(self.vfs()), self.path().to_owned());
        Ok(Installer { vfs, dir, state, segments: Vec::new(), file: None })
    }

    /// Removes the files of an incomplete snapshot, whose space others may need.
    ///
    /// # Errors
    /// Those of removing.
    pub fn discard_install(&self) -> Result<(), InstallError> {
        let is_part = |name: &Name| matches!(name, Name::Install(_));
        for (_, path) in files(&**self.vfs(), self.path(), is_part).map_err(receiving)? {
            remove_if_there(&**self.vfs(), &path).map_err(receiving)?;
        }
        Ok(())
    }
}

impl DataDir {
    /// Replaces the log with the snapshot, and the directory must then be opened again. The
    /// storage group must have ended; `ours` reads its log. The snapshot ends with the batch
    /// `last`, at `end`.
    ///
    /// # Errors
    /// [`InstallError::Invalid`] leaves the old log. This is also the answer if the log has
    /// received the snapshot's last batch meanwhile: then more may follow it that was acknowledged
    /// (Raft §7).
    pub fn finish_install(
        &self,
        mut installer: Installer,
        last: LogId,
        end: Offset,
        ours: &LogReader,
    ) -> Result<(), InstallError> {
        let mark = Mark { index: last.index, offset: end };
        let invalid = |detail: String| InstallError::Invalid { offset: mark.offset, detail };
        if ours.holds(last) {
            return Err(invalid(format!("our own log holds batch {last} by now")));
        }
        let (mut meta, _) =
            Meta::open(&**self.vfs(), self.path(), false).map_err(|error| match error {
                MetaOpenError::Io(failure) => receiving(failure),
                other => invalid(other.to_string()),
            })?;
        let state = meta.state();
        if meta.mark() >= mark
            || state.start.index > installer.state.start.index
            || state.membership.index > mark.index
        {
            return Err(invalid(format!(
                "our own log has reached batch {} meanwhile",
                meta.mark().index
            )));
        }
        // The node has voted while it received the snapshot.
        (installer.state.term, installer.state.vote) = (state.term, state.vote);
        installer.commit(&mut meta, mark)
    }
}

impl Installer {
    /// The end of what was received.
    #[must_use]
    pub fn end(&self) -> Offset {
        self.segments.last().map_or(self.state.start.offset, |segment| segment.end)
    }

    /// Checks that the disk has enough space for the snapshot, which ends at `end`.
    ///
    /// # Errors
    /// [`InstallError::NoSpace`], or the failure of the query.
    pub fn check_space(&self, end: Offset) -> Result<(), InstallError> {
        let free = self.vfs.free_bytes(&self.dir).meant("ask for the free space of", &self.dir);
        let free = free.map_err(receiving)?;
        let needed = (end - self.end()).get();
        if needed > free { Err(InstallError::NoSpace { needed, free }) } else { Ok(()) }
    }

    /// Begins the next segment.
    ///
    /// # Errors
    /// [`InstallError::Invalid`] if it does not continue the one before (S11).
    pub fn segment(&mut self, header: SegmentHeader) -> Result<(), InstallError> {
        let base = header.base_offset;
        accept(&self.state, self.segments.last(), base, &header)
            .map_err(|detail| InstallError::Invalid { offset: base, detail })?;
        self.sync_last()?;
        let path = self.dir.join(names::install(base));
        let file =
            self.vfs.open(&path, OpenMode::CreateNew).meant("create", &path).map_err(receiving)?;
        file.write_all_at(&header.encode(), 0).meant("write", &path).map_err(receiving)?;
        self.segments.push(Found { path, header, len: HEADER as u64, end: base });
        self.file = Some(file);
        Ok(())
    }

    /// Adds log bytes to the current segment.
    ///
    /// # Errors
    /// [`InstallError::Shortage`] leaves the old log; others are final.
    ///
    /// # Panics
    /// If no segment was begun.
    pub fn append(&mut self, bytes: &[u8]) -> Result<(), InstallError> {
        let file = self.file.as_ref().expect("a segment was begun");
        let segment = self.segments.last_mut().expect("a segment was begun");
        let pos = position(segment.header.base_offset, segment.end);
        file.allocate(pos, bytes.len() as u64)
            .meant("reserve space in", &segment.path)
            .map_err(receiving)?;
        file.write_all_at(bytes, pos).meant("write to", &segment.path).map_err(receiving)?;
        segment.end += Length::of(bytes.len());
        segment.len += bytes.len() as u64;
        Ok(())
    }

    fn sync_last(&mut self) -> Result<(), IoFailure> {
        match (self.file.take(), self.segments.last()) {
            (Some(file), Some(segment)) => file.sync_all().meant("sync", &segment.path),
            _ => Ok(()),
        }
    }

    /// Checks what was received and replaces the old log with it, durably. `mark` is the
    /// snapshot's last batch.
    ///
    /// # Errors
    /// [`InstallError::Invalid`] leaves the old log. Others are final, and recovery completes or
    /// discards the installation.
    ///
    /// # Panics
    /// If the mark would go back.
    pub fn commit(mut self, meta: &mut Meta, mark: Mark) -> Result<(), InstallError> {
        assert!(mark >= meta.mark(), "the mark never sinks");
        self.sync_last()?;
        self.check(mark)?;
        self.vfs.sync_dir(&self.dir).meant("sync", &self.dir)?;
        meta.save_install(self.state.clone(), Some(mark))?;
        finish(&*self.vfs, &self.dir, meta)?;
        Ok(())
    }

    /// Checks every entry and batch, and that the last batch is the mark.
    fn check(&self, mark: Mark) -> Result<(), InstallError> {
        let start = self.state.start;
        let mut walker =
            Walker::new(Mark { index: start.index.previous(), offset: start.offset }, start.index);
        for segment in &self.segments {
            let refused = |offset, detail| Err(InstallError::Invalid { offset, detail });
            if segment.header.base_index != walker.next {
                return refused(
                    segment.header.base_offset,
                    format!("it begins with batch {}", walker.next),
                );
            }
            let file = self.vfs.open(&segment.path, OpenMode::Read);
            let file = file.meant("open", &segment.path).map_err(receiving)?;
            if let Some(stop) = walker.walk(&*file, segment)? {
                return refused(stop.at, stop.detail);
            }
            walker.tail.clear();
            if walker.end == segment.header.base_offset {
                return refused(walker.end, "a segment without a batch".to_owned());
            }
        }
        let found = Mark { index: walker.next.previous(), offset: self.end() };
        if found == mark {
            return Ok(());
        }
        let detail =
            format!("it ends with batch {} at {}, not {}", found.index, found.offset, mark.index);
        Err(InstallError::Invalid { offset: found.offset, detail })
    }
}

fn receiving(failure: IoFailure) -> InstallError {
    if failure.is_shortage() {
        InstallError::Shortage(failure)
    } else {
        InstallError::Failed(failure)
    }
}
