//! All that a lasting archiver does, in a daemon and in `loglog archive --every`: it fills its
//! archive, takes over from an origin, looks for losses, and lets old objects expire.

use std::cell::Cell;
use std::convert::Infallible;
use std::path::PathBuf;
use std::time::Duration;

use loglog_archive::{
    Archive, ArchiveError, Archiver, ArchiverEvent, KnownArchive, Origin, Owner, Takeover,
    save_position,
};
use loglog_client::{Client, NodeId, Offset};
use loglog_proto::archives::is_position;
use loglog_upkeep::read_back::ReadBack;
use loglog_upkeep::takeover::{self, Outcome};
use loglog_upkeep::window::{Expirer, Window};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use super::reporter::Reporter;
use crate::parts::restored::read_origin;

/// Between two checks of an object store that is well, since each request costs money.
pub(crate) const BUCKET_CHECK_INTERVAL: Duration = Duration::from_secs(600);
/// The same for a folder, and for an archive with a hole.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// After a store has failed its check, so that a cure soon shows.
pub(crate) const RECHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Between two looks for an origin, which a slow archiver may note late.
const ORIGIN_INTERVAL: Duration = Duration::from_secs(3600);
/// One round of expiry may fail because a trim or another archiver has overtaken it.
const EXPIRY_FAILURES_TOLD: u32 = 3;
/// Without a leader, an archiver begins all the same.
const LEADER_WAIT: Duration = Duration::from_secs(2);

/// One archive, and what is done with it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Target {
    /// A folder's is its whole path.
    pub(crate) url: String,
    pub(crate) cursor: String,
    /// The node that has this folder for itself.
    pub(crate) node: Option<NodeId>,
    /// The file in which a restore may have named the origin.
    pub(crate) origin_file: Option<PathBuf>,
    /// `None` if nothing expires.
    pub(crate) window: Option<Window>,
    pub(crate) read_back: Option<Duration>,
}

impl Target {
    pub(crate) fn is_folder(&self) -> bool {
        self.url.starts_with('/')
    }

    /// An archiver that has not asked its store anything yet.
    pub(crate) async fn archiver(&self, log: &Client) -> Result<Archiver, ArchiveError> {
        let owner = match self.node {
            Some(node) => Some(Owner { node, incarnation: log.status().await?.incarnation }),
            None => None,
        };
        Archiver::without_reports(log.clone(), &self.url, self.cursor.clone(), owner).await
    }
}

/// The archiver between two rounds.
#[derive(Default)]
pub(crate) struct Filler {
    archiver: Option<Archiver>,
    /// Whether the last round has succeeded, so that the archive is not new.
    is_begun: bool,
}

pub(crate) struct Duties<'a> {
    log: &'a Client,
    target: &'a Target,
    pub(crate) reporter: Reporter,
    /// Whether a check could not open the archive, so that the next round looks at it.
    is_doubted: Cell<bool>,
    has_new_origin: Notify,
}

impl<'a> Duties<'a> {
    pub(crate) fn new(log: &'a Client, target: &'a Target, reporter: Reporter) -> Self {
        Self { log, target, reporter, is_doubted: Cell::new(false), has_new_origin: Notify::new() }
    }

    /// Archives what is committed now, and returns the archive's end.
    pub(crate) async fn round(
        &self,
        filler: &mut Filler,
        tell: impl Fn(ArchiverEvent),
    ) -> Result<Offset, ArchiveError> {
        let round = async {
            if !std::mem::take(&mut filler.is_begun) {
                self.begin(&mut filler.archiver).await?;
            }
            let archiver = filler.archiver.as_mut().expect("`begin` has made it");
            if self.is_doubted.take() {
                archiver.doubt();
            }
            let end = archiver.round_unless_idle(|event| {
                self.reporter.note(&event);
                tell(event);
            });
            end.await.inspect(|_| filler.is_begun = true)
        };
        self.reporter.watch(round).await
    }

    /// Saves the position, and tells a new archive which older segments it must take over.
    async fn begin(&self, archiver: &mut Option<Archiver>) -> Result<(), ArchiveError> {
        let (log, Target { url, cursor, origin_file, .. }) = (self.log, self.target);
        let unusable = |why| ArchiveError::Unusable { url: url.clone(), why };
        let left = origin_file.as_deref().map(read_origin).transpose().map_err(unusable)?.flatten();
        if left.is_some() {
            // The old log may have had positions at this address, also of other nodes.
            log.set_cursor(cursor, log.ends().await?.start).await?;
            let known = KnownArchive::all_in(&log.names().await?);
            for (name, _) in known.iter().filter(|it| it.url == *url).flat_map(|it| &it.positions) {
                if name != cursor {
                    log.release(name).await?;
                }
            }
        } else if is_position(cursor) {
            let _ = timeout(LEADER_WAIT, save_position(log, cursor)).await;
        }
        let archiver = match archiver {
            Some(archiver) => archiver,
            none => none.insert(self.target.archiver(log).await?),
        };
        let has_file = left.is_some();
        if is_position(cursor)
            && archiver.is_new().await?
            && let Some(origin) = loglog_upkeep::origin::find(log, url, left).await?
        {
            archiver.set_origin(&origin).await?;
            self.reporter.note_origin(Some(&origin.url), None);
            self.has_new_origin.notify_one();
        }
        if let Some(file) = origin_file.as_ref().filter(|_| has_file) {
            let removed = std::fs::remove_file(file);
            removed.map_err(|why| unusable(format!("cannot remove {}: {why}", file.display())))?;
        }
        Ok(())
    }

    /// All but the rounds. Only the reports begin before the first round has succeeded, which
    /// refuses another log's archive, and tells a new one of its origin.
    pub(crate) async fn beside_rounds(&self) -> Infallible {
        let checks = async {
            self.reporter.until_archived().await;
            tokio::select! {
                biased;
                never = self.take_over() => never,
                never = self.audit() => never,
                never = self.expire() => never,
            }
        };
        tokio::select! {
            biased;
            never = checks => never,
            never = self.reporter.run(self.log) => never,
        }
    }

    /// Completes the archive of a restored log, and has status name its origin until then.
    async fn take_over(&self) -> Infallible {
        let mut takeover = None;
        loop {
            let outcome = self.take_over_once(&mut takeover).await;
            let origin = takeover.as_ref().map(|it| &*it.origin().url);
            let pause = match &outcome {
                Ok(Outcome::Done) => {
                    self.reporter.note_origin(None, None);
                    ORIGIN_INTERVAL
                }
                stopped => {
                    if origin.is_some() {
                        self.reporter.note_origin(origin, Some(stopped));
                    }
                    RECHECK_INTERVAL
                }
            };
            let _ = timeout(pause, self.has_new_origin.notified()).await;
        }
    }

    async fn take_over_once(&self, kept: &mut Option<Takeover>) -> Result<Outcome, ArchiveError> {
        let Target { url, cursor, .. } = self.target;
        let origin = Origin::of(url).await?;
        if kept.as_ref().map(Takeover::origin) != origin.as_ref() {
            self.reporter.note_origin(origin.as_ref().map(|it| &*it.url), None);
            *kept = origin.map(|it| Takeover::new(it, url));
        }
        if kept.is_none() && !is_position(cursor) {
            return Ok(Outcome::Done);
        }
        takeover::round(self.log, url, kept.as_mut()).await
    }

    /// Looks for objects that the archive has lost, and reads some back.
    async fn audit(&self) -> Infallible {
        let mut read_back = ReadBack::new(self.target.read_back);
        loop {
            let pause = match self.audit_once(&mut read_back).await {
                Ok(()) if self.reporter.has_loss() || self.target.is_folder() => CHECK_INTERVAL,
                Ok(()) => BUCKET_CHECK_INTERVAL,
                Err(error) => {
                    self.is_doubted.set(!error.is_retryable());
                    self.reporter.note_failed_audit(&error);
                    RECHECK_INTERVAL
                }
            };
            sleep(self.target.read_back.map_or(pause, |period| pause.min(period / 8))).await;
        }
    }

    async fn audit_once(&self, read_back: &mut ReadBack) -> Result<(), ArchiveError> {
        let hole_before = self.reporter.hole();
        let archive = Archive::open(&self.target.url).await?;
        self.reporter.note_holes(hole_before, &archive.holes());
        match archive.range().start {
            Offset::ZERO => self.reporter.note_start(Offset::ZERO, None),
            // Asked after the listing, since holds only move forward.
            start => self.reporter.note_start(start, self.log.holds().await?.holds.first()),
        }
        let damage = read_back.round(&archive).await?;
        self.reporter.note_audit(&damage, read_back.cold_data(&archive, self.log).await?.as_ref());
        Ok(())
    }

    /// Deletes what no restore within the window needs.
    async fn expire(&self) -> Infallible {
        let Some(window) = self.target.window else { std::future::pending().await };
        let (mut expirer, mut failures) = (Expirer::new(window), 0);
        loop {
            let overdue = async {
                sleep(window.round_max()).await;
                self.reporter.note_slow_expiry(window.round_max());
                std::future::pending().await
            };
            let error = tokio::select! {
                biased;
                ended = expirer.round(self.log, &self.target.url) => ended.err(),
                never = overdue => never,
            };
            failures = if error.is_some() { failures + 1 } else { 0 };
            self.reporter.note_expiry(error.as_ref().filter(|_| failures >= EXPIRY_FAILURES_TOLD));
            // A round may download much before it fails, so a lasting failure slows the attempts.
            let retry = (failures > 0).then(|| CHECK_INTERVAL.saturating_mul(failures));
            sleep(window.pause().min(retry.unwrap_or(Duration::MAX))).await;
        }
    }
}
