//! Makes a new cluster of one node from the log of one directory, if the rest of its cluster is
//! lost.
//!
//! ```text
//!     check every byte ─► copy the segments, with the new id ─► write meta ─► check the copy
//! ```
//!
//! The source is not changed. The new cluster and its member have ids that no old node or client
//! knows, so nothing confuses the two clusters.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use loglog_proto::header::{HEADER, SegmentHeader};
use loglog_proto::{ClusterId, Incarnation, NodeId, Offset, RaftId, Term};

use crate::backup::{self, BackupError};
use crate::dir::{DataDir, LockError};
use crate::error::{IoFailure, Meant};
use crate::meta::{LogStart, Mark, Member, Membership, Meta, MetaState, TrimmedTerms};
use crate::names;
use crate::repair::copy;
use crate::scan::position;
use crate::verify::VerifiedSegment;
use crate::vfs::{OpenMode, Vfs};
use crate::{Finding, OsVfs, VerifyReport, verify_on};

/// Why no new cluster was made. The source is unchanged, and no node takes the new directory
/// for a log.
#[derive(Debug, thiserror::Error)]
pub enum NewClusterError {
    #[error("a node runs on {}: stop it first, or its newest entries will be \
        missing", path.display())]
    Running { path: PathBuf },
    /// As for a backup.
    #[error(transparent)]
    Copy(#[from] BackupError),
}

impl From<IoFailure> for NewClusterError {
    fn from(failure: IoFailure) -> Self {
        Self::Copy(BackupError::Io(failure))
    }
}

/// Who a new cluster and its only member are.
#[derive(Debug)]
pub struct NewIdentity {
    pub cluster: ClusterId,
    pub incarnation: Incarnation,
    /// Its node id, and its addresses for peers and for clients. By default it keeps the old ones.
    pub member: Option<(NodeId, String, String)>,
}

impl From<(ClusterId, Incarnation)> for NewIdentity {
    fn from((cluster, incarnation): (ClusterId, Incarnation)) -> Self {
        Self { cluster, incarnation, member: None }
    }
}

#[derive(Debug)]
pub struct NewCluster {
    /// The check of the new directory.
    pub report: VerifyReport,
    /// The first damage in the source. Everything after it is left out.
    pub damage: Option<Finding>,
}

/// Which of several directories of one cluster has all that the cluster has acknowledged, if any of
/// them has: the one whose last batch has the highest term, and of those the longest. A longer log
/// with an older last term ends with batches that were never committed (Raft §5.4.1). A damaged
/// log counts with all that it may have held. If a loss is accepted, only what lies before damage
/// counts.
///
/// # Errors
/// A directory cannot be read, or belongs to another cluster than those before it. Unless a loss is
/// accepted, the newest one is damaged: that may be why it seems the newest.
pub fn newest(dirs: &[PathBuf], accept_loss: bool) -> Result<Option<&PathBuf>, NewClusterError> {
    newest_on(&OsVfs::default(), dirs, accept_loss)
}

pub(crate) fn newest_on<'a>(
    vfs: &dyn Vfs,
    dirs: &'a [PathBuf],
    accept_loss: bool,
) -> Result<Option<&'a PathBuf>, NewClusterError> {
    let (mut newest, mut cluster) = (None, None);
    let mut damage = None;
    for dir in dirs {
        let report = verify_unchanged(vfs, dir)?;
        let own = report.state.as_ref().map(|state| state.cluster);
        if own.is_some() && *cluster.get_or_insert(own) != own {
            let detail = "it belongs to another cluster than the directories before it".to_owned();
            return Err(BackupError::NoLog { path: dir.clone(), detail }.into());
        }
        if own.is_none() && report.segments.is_empty() {
            let detail = "it has neither meta nor segments; is its volume mounted?".to_owned();
            return Err(BackupError::NoLog { path: dir.clone(), detail }.into());
        }
        let whole = report.state.as_ref().and_then(|state| {
            let last = *before_damage(&report, state.start).1.last()?;
            Some((last.header.term, last.end))
        });
        // Of equal logs, one without damage.
        let last = (if accept_loss { whole } else { undamaged_end(&report) }, report.is_sound());
        if newest.is_none_or(|(found, _)| found < last) {
            newest = Some((last, dir));
            damage = first_damage(&report).filter(|_| !accept_loss).cloned();
        }
    }
    match damage {
        Some(finding) => Err(BackupError::Damaged { finding }.into()),
        None => Ok(newest.map(|(_, dir)| dir)),
    }
}

fn verify_unchanged(vfs: &dyn Vfs, dir: &Path) -> Result<VerifyReport, BackupError> {
    let report = verify_on(vfs, dir)?;
    if report.has_changed {
        let detail = "two reads gave different bytes. Stop its node, or test disk and memory, and \
            try again";
        return Err(BackupError::NoLog { path: dir.to_owned(), detail: detail.to_owned() });
    }
    Ok(report)
}

fn first_damage(report: &VerifyReport) -> Option<&Finding> {
    let damages = report.findings.iter().filter(|it| it.damage);
    damages.min_by_key(|it| it.offset.unwrap_or(Offset::new(u64::MAX)))
}

/// The last term and the end that the log may have had before it was damaged.
fn undamaged_end(report: &VerifyReport) -> Option<(Term, Offset)> {
    let read = report.last.map(|last| (last.term, report.end));
    let short_of = report.mark.filter(|mark| mark.offset > report.end && !report.is_sound());
    let marked = short_of.zip(report.state.as_ref()).map(|(mark, it)| (it.term, mark.offset));
    read.max(report.hidden_end).max(marked)
}

/// Where the log begins, and the segments with all that lies before its first damage. If the first
/// segments are missing or damaged, it begins after them.
fn before_damage(report: &VerifyReport, start: LogStart) -> (LogStart, Vec<&VerifiedSegment>) {
    let first = report.segments.first().map(|segment| LogStart::of(&segment.header));
    let late = first.filter(|first| first.offset > start.offset);
    let start = late.unwrap_or(start);
    let damages = report.findings.iter().filter(|it| it.damage).filter_map(|it| it.offset);
    let cut = damages.filter(|at| late.is_none() || *at > start.offset).min();
    let is_before = |it: &&VerifiedSegment| cut.is_none_or(|cut| it.header.base_offset < cut);
    (start, report.segments.iter().filter(is_before).filter(|it| !it.is_empty()).collect())
}

/// Copies the log of the stopped node's directory `from` into the directory `to`, which has no
/// log, as the log of a new cluster. `identity` gets the old cluster's id, and says who the new
/// one is. All complete batches count as committed.
///
/// # Errors
/// [`NewClusterError`]. If the source is damaged, [`BackupError::Damaged`], unless `accept_loss`
/// allows to leave out the rest.
pub fn new_cluster<I: Into<NewIdentity>>(
    from: &Path,
    to: &Path,
    identity: impl FnOnce(ClusterId) -> I,
    accept_loss: bool,
) -> Result<NewCluster, NewClusterError> {
    new_cluster_on(&(Arc::new(OsVfs::default()) as Arc<dyn Vfs>), from, to, identity, accept_loss)
}

/// [`new_cluster`] on any file system.
pub fn new_cluster_on<I: Into<NewIdentity>>(
    vfs: &Arc<dyn Vfs>,
    from: &Path,
    to: &Path,
    identity: impl FnOnce(ClusterId) -> I,
    accept_loss: bool,
) -> Result<NewCluster, NewClusterError> {
    let no_log = |detail: String| BackupError::NoLog { path: from.to_owned(), detail };
    // Checked before the lock, which would create the directory.
    if !vfs.exists(&from.join(names::META)).meant("look for", from)? {
        return Err(no_log("it has no file meta".to_owned()).into());
    }
    let _lock = match DataDir::lock(Arc::clone(vfs), from) {
        Ok(lock) => Some(lock),
        // On a read-only file system no node can be running.
        Err(LockError::ReadOnly { .. }) => None,
        Err(LockError::Busy { path }) => return Err(NewClusterError::Running { path }),
        Err(LockError::Io(failure)) => return Err(failure.into()),
    };
    let vfs = &**vfs;
    let source = verify_unchanged(vfs, from)?;
    let damage = first_damage(&source);
    let Some(old) = &source.state else {
        let detail = damage.map_or_else(String::new, |finding| finding.what.clone());
        return Err(no_log(format!("meta: {detail}")).into());
    };
    if source.is_installing {
        let detail = "a snapshot is replacing it; start its node once, which finishes that, \
            and stop it again";
        return Err(no_log(detail.to_owned()).into());
    }
    if let Some(finding) = damage.filter(|_| !accept_loss) {
        return Err(BackupError::Damaged { finding: finding.clone() }.into());
    }
    backup::begin(vfs, to)?;

    let identity: NewIdentity = identity(old.cluster).into();
    let (start, segments) = before_damage(&source, old.start);
    let (mut mark, mut term) = (start.mark(), old.term.max(start.previous_term));
    for segment in segments {
        copy_segment(vfs, segment, to, identity.cluster)?;
        mark = Mark { index: segment.last, offset: segment.end };
        term = term.max(segment.header.term);
    }
    vfs.sync_dir(to).meant("sync", to)?;
    let state = MetaState { start, term, ..first_state(old, identity, mark) };
    Meta::form(vfs, to, &state, mark).map_err(|error| BackupError::of_meta(from, error))?;
    let report = verify_on(vfs, to)?;
    if let Some(finding) = report.findings.first() {
        let path = to.join(names::META);
        vfs.remove(&path).meant("remove", &path)?;
        return Err(BackupError::Damaged { finding: finding.clone() }.into());
    }
    Ok(NewCluster { report, damage: damage.cloned() })
}

/// The state of the new cluster's only member. Everything up to `mark` counts as committed, so no
/// old change of members is applied again.
fn first_state(old: &MetaState, identity: NewIdentity, mark: Mark) -> MetaState {
    let NewIdentity { cluster, incarnation, member } = identity;
    let members = &old.membership;
    let known = members.voters.iter().chain(&members.learners).find(|it| it.id.node() == old.node);
    let (node, peer_address, client_address) = match (member, known) {
        (Some(member), _) => member,
        (None, Some(it)) => (old.node, it.peer_address.clone(), it.client_address.clone()),
        (None, None) => (old.node, String::new(), String::new()),
    };
    let member = Member { id: RaftId::new(node, incarnation), peer_address, client_address };
    let membership = Membership {
        index: mark.index,
        level: old.membership.level,
        voters: vec![member],
        learners: Vec::new(),
    };
    // No node of the old cluster will be compared with this one.
    let trimmed = TrimmedTerms::default();
    MetaState { cluster, node, incarnation, vote: None, membership, trimmed, ..old.clone() }
}

/// Only the header names the cluster. The entries are copied as they are.
fn copy_segment(
    vfs: &dyn Vfs,
    segment: &VerifiedSegment,
    to: &Path,
    cluster: ClusterId,
) -> Result<(), IoFailure> {
    let SegmentHeader { base_offset: base, .. } = segment.header;
    let to = to.join(names::segment(base));
    let source = vfs.open(&segment.path, OpenMode::Read).meant("open", &segment.path)?;
    let target = vfs.open(&to, OpenMode::CreateNew).meant("create", &to)?;
    target
        .write_all_at(&SegmentHeader { cluster, ..segment.header }.encode(), 0)
        .meant("write", &to)?;
    copy(&*source, &*target, HEADER as u64..position(base, segment.end), &to)?;
    target.sync_all().meant("sync", &to)
}
