//! Why recovery refuses a log, and what other nodes can be asked for.

use std::path::PathBuf;

use loglog_proto::header::SegmentHeader;
use loglog_proto::{ClusterId, Index, LogId, Offset, Term, TermTag};

use crate::error::IoFailure;
use crate::meta::{Mark, MetaError, MetaOpenError};
use crate::names;

#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error("{} holds no log yet", path.display())]
    NotFormed { path: PathBuf },
    #[error("{} belongs to cluster {found}, not to {expected}", path.display())]
    Cluster { path: PathBuf, expected: ClusterId, found: ClusterId },
    /// Synced bytes are damaged or missing (S9). The log was not
    /// changed: see [`crate::DataDir::repair`].
    #[error(
        "{} is corrupt at log offset {offset}: {detail}; the mark is batch {} ending at {}. Repair \
         it from another node. If there is none, save what is whole with `loglog read DIR` first: \
         the node may then be told to accept the loss of everything from there on, or of what lies \
         before the first whole segment (it is kept aside)",
        path.display(), gap.mark.index, gap.mark.offset
    )]
    Corrupt {
        /// The segment file.
        path: PathBuf,
        /// Where the first damaged batch, or the segment that does not fit, begins.
        offset: Offset,
        detail: String,
        /// What to ask other nodes for.
        gap: Box<Gap>,
    },
    /// `meta` is damaged. The node's vote is lost, so it must not vote again under
    /// its old identity.
    #[error("{} is corrupt at byte {at}: {detail}. Replace this node by an empty one, if other \
        members have the log. If not, save the entries first: `loglog read DIR`", path.display())]
    Meta {
        path: PathBuf,
        /// Position in the file.
        at: u64,
        detail: String,
    },
    #[error(transparent)]
    Io(#[from] IoFailure),
}

impl From<MetaOpenError> for OpenError {
    fn from(error: MetaOpenError) -> Self {
        match error {
            MetaOpenError::Io(failure) => Self::Io(failure),
            MetaOpenError::Corrupt { path, offset, detail } => {
                Self::Meta { path, at: offset, detail }
            }
        }
    }
}

impl From<MetaError> for OpenError {
    fn from(error: MetaError) -> Self {
        match error {
            MetaError::Failed(failure) => Self::Io(failure),
            MetaError::TooLarge { .. } | MetaError::Unreadable | MetaError::Poisoned { .. } => {
                Self::Meta { path: PathBuf::from(names::META), at: 0, detail: error.to_string() }
            }
        }
    }
}

/// The first gap in the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The first batch that is missing or damaged.
    pub first: Index,
    pub offset: Offset,
    /// Its term, if the segment's header or the damaged batch still shows it.
    pub term: Option<TermTag>,
    /// The next sound segment after the gap, if there is one.
    pub until: Option<Until>,
    /// The header of the segment before the gap, if nothing is missing: its file is only too long.
    pub excess: Option<SegmentHeader>,
    /// The end of what the damaged file holds, or `offset` if there is no file.
    pub used: Offset,
    /// What lies before it was acknowledged.
    pub mark: Mark,
    /// The first index of each term before the gap.
    pub terms: Vec<(Index, Term)>,
    /// Whether the disk fails to read its first batch now. That may pass.
    pub is_unreadable: bool,
}

/// Where the next sound segment begins, and the batch before it according to its header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Until {
    /// The last batch of the gap.
    pub last: LogId,
    pub offset: Offset,
}

impl Gap {
    /// The term of a batch before the gap, or of the first one in it.
    #[must_use]
    pub fn term_at(&self, index: Index) -> Option<TermTag> {
        if index >= self.first {
            return self.term.filter(|_| index == self.first);
        }
        self.terms.iter().rfind(|(first, _)| *first <= index).map(|(_, term)| term.tag())
    }

    /// Whether some of the gap was certainly acknowledged.
    #[must_use]
    pub fn is_below_mark(&self) -> bool {
        self.first <= self.mark.index
    }
}
