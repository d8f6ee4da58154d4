//! What recovery is asked to do.

use loglog_proto::{ClusterId, Offset};

use crate::meta::Mark;

#[derive(Clone, Copy, Debug, Default)]
pub struct OpenOptions {
    /// Refuse a directory of another cluster.
    pub cluster: Option<ClusterId>,
    /// Cut a damaged log at its first damaged batch, and keep the rest aside.
    pub accept_loss: bool,
    /// Check every entry from the segment with this offset on, even if it lies far before the mark.
    pub scan_from: Option<Offset>,
    /// Cut a log that is damaged exactly here, above the mark. Other nodes have shown that nothing
    /// from here on was committed, or an operator gives it up (S10).
    pub uncommitted_from: Option<Offset>,
    /// That cut puts the node in doubt (S39): a leader may still count what it had acknowledged.
    pub is_cut_in_doubt: bool,
    /// What this process knows of the log from before a restart of the storage group.
    pub known: Option<Known>,
    /// Memory for the end of the log, for readers.
    pub tail_bytes: usize,
}

/// What this process knows of a log that it had open, and in which it has found damage. It only
/// makes recovery stricter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Known {
    /// The segment with this offset is damaged. It is read in full, even far before the mark.
    pub suspect: Offset,
    /// Everything up to here was returned as committed. The mark is raised to it, so that damage
    /// before it never counts as an unfinished write (S9).
    pub committed: Mark,
    /// Everything up to here was synced. A log that ends before is damaged (S9).
    pub durable: Offset,
}
