//! What a recovery found and did.

use std::path::PathBuf;

use loglog_proto::{LogId, Offset};

use crate::meta::Mark;

#[derive(Clone, Debug, Default)]
pub struct RecoveryReport {
    pub segments: usize,
    /// How many of them were read in full.
    pub segments_scanned: usize,
    /// Complete batches in the segments that were read.
    pub batches_scanned: u64,
    /// Bytes above the mark that were written again and synced (S8).
    pub bytes_rewritten: u64,
    /// Where an unfinished write began, if there was one.
    pub torn_at: Option<Offset>,
    /// Its bytes, which were cut. They were kept aside, unless the disk is full.
    pub torn_bytes: u64,
    /// The files with the bytes that were cut.
    pub side_files: Vec<PathBuf>,
    /// Whether some of the cut bytes may have been acknowledged. Never for an unfinished write, or
    /// for what other nodes have disproved.
    pub may_have_been_acknowledged: bool,
    /// The directory is a copy taken while its node ran. It has everything committed before the
    /// copying began, and not everything up to this mark.
    pub copied_before: Option<Mark>,
    /// What was cut because the loss was accepted.
    pub lost: Option<Loss>,
    /// What was cut because other nodes proved that it was never committed (S10).
    pub disproved: Option<Loss>,
    /// Segment files that held nothing valid.
    pub empty_segments_removed: usize,
    /// Segments before the start, left by an interrupted trim or by a tool that
    /// copied the directory.
    pub trimmed_segments_removed: usize,
    /// Files with names of segments that are not part of the log. They are kept aside.
    pub strays: usize,
    /// Segments of whose header one bit had flipped.
    pub headers_corrected: usize,
    /// Whether files of the first release were migrated.
    pub is_migrated: bool,
    /// The previous start, if the first segments are missing. They were trimmed while the directory
    /// was copied, or their loss was accepted.
    pub began_late: Option<Offset>,
    pub temporary_files_removed: usize,
    /// Whether the installation of a snapshot was completed (S25).
    pub install_finished: bool,
    /// Invalid slots of `meta`, of two. A power cut may leave one.
    pub meta_slots_invalid: u32,
    /// Invalid mark pages, of two.
    pub mark_pages_invalid: u32,
}

/// The part of the log that was cut because of damage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    /// Where the log ends now.
    pub from: Offset,
    /// The last remaining batch.
    pub last: LogId,
    /// The mark before the cut: what lies between `last` and it had been acknowledged.
    pub mark: Mark,
    /// Bytes that are kept aside.
    pub bytes: u64,
    pub detail: String,
}
