//! Tells the leader how an archiver fares, for `loglog status` and the alerts.

use std::cell::RefCell;
use std::convert::Infallible;
use std::ops::Range;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use loglog_archive::{ArchiveError, ArchiverEvent};
use loglog_client::{Client, HeldCursor, Offset, PartReport, Trouble};
use loglog_platform::clock::unix_ms;
use tokio::time::Instant;

/// An election, or a store's short outage, takes less.
const STANDSTILL_MAX: Duration = Duration::from_secs(30);

pub(crate) struct Reporter {
    own: PartReport,
    every: Duration,
    state: RefCell<State>,
}

#[derive(Default)]
struct State {
    archived: Offset,
    /// Since when it has work, and has not got further.
    stands_since: Option<Instant>,
    error: Option<String>,
    /// What the archive lacks. It stays until a listing finds no hole.
    hole: Option<String>,
    /// A hold that lies before the archive's start.
    lack: Option<Trouble>,
    takeover: Option<Trouble>,
    damage: Option<Trouble>,
    expiry: Option<Trouble>,
    /// When the last round began that has succeeded.
    reaches: Option<SystemTime>,
}

impl Reporter {
    pub(crate) fn new(own: PartReport, every: Duration) -> Self {
        Self { own, every, state: RefCell::default() }
    }

    pub(crate) fn note(&self, event: &ArchiverEvent) {
        let state = &mut *self.state.borrow_mut();
        match event {
            ArchiverEvent::Left(left) if left.start > state.archived => {
                state.archived = left.start;
                state.stands_since = state.stands_since.map(|_| Instant::now());
            }
            ArchiverEvent::Hole(_) => state.hole = super::warning(event),
            _ => {}
        }
    }

    /// Awaits the holes that a listing of the whole archive finds, if it succeeds. Returns whether
    /// the archive is known to have one.
    pub(crate) async fn audit(
        &self,
        holes: impl Future<Output = Option<Vec<Range<Offset>>>>,
    ) -> bool {
        let before = self.state.borrow().hole.clone();
        let holes = holes.await;
        let known = &mut self.state.borrow_mut().hole;
        // The listing may have missed a hole that a round has made meanwhile.
        if let Some(holes) = holes.filter(|it| *known == before && it.is_empty() == known.is_some())
        {
            *known = holes
                .first()
                .map(|it| ArchiveError::Hole { from: it.start, to: it.end }.to_string());
        }
        known.is_some()
    }

    /// The archive begins at `start`, and this is the log's `lowest` hold. Returns whether a
    /// restore would lack data of that hold.
    pub(crate) fn note_start(&self, start: Offset, lowest: Option<&HeldCursor>) -> bool {
        let lack = lowest.filter(|it| it.hold < start).map(|HeldCursor { name, .. }| {
            let problem = format!(
                "a restore would not be whole: {name:?} needs offsets before {start}, where the \
                 archive now begins"
            );
            let cure = "copy those segment files from a node into the archive, and check the \
                bucket's lifecycle rules. `loglog archive check` names what is missing";
            Trouble::error("archive_incomplete", "archive", problem, cure)
        });
        self.state.borrow_mut().lack.clone_from(&lack);
        lack.is_some()
    }

    /// The archive still needs segments of this `origin`, and the last copy has met this `error`.
    pub(crate) fn note_origin(&self, origin: Option<&str>, error: Option<&ArchiveError>) {
        self.state.borrow_mut().takeover = origin.map(|origin| {
            let problem = format!("the archive still needs segments of {origin}");
            let (problem, cure) = match error {
                None => (problem, "keep that archive until they are copied"),
                Some(error) => (
                    format!("{problem}, and cannot copy them: {}", error.cause()),
                    "keep that archive, and mend it. To give up all that is not copied yet, delete \
                     origin.json in the new one",
                ),
            };
            Trouble::warning("archive_needs_origin", "archive", problem, cure)
        });
    }

    /// These objects were read back, and are damaged.
    pub(crate) fn note_damage(&self, damage: &[ArchiveError]) {
        self.state.borrow_mut().damage = damage.first().map(|first| {
            let cure = "put that object back from a node, a copy or the bucket's old versions. \
                `loglog archive check` names what needs it";
            Trouble::error(
                "archive_damaged",
                "archive",
                format!("a restore would not be whole: {first}"),
                cure,
            )
        });
    }

    /// The last round of expiry has met this `error`, which waiting may not cure.
    pub(crate) fn note_expiry(&self, error: Option<&ArchiveError>) {
        self.state.borrow_mut().expiry = error.map(|error| {
            let why =
                if let ArchiveError::Unusable { why, .. } = error { why } else { &error.cause() };
            let cure = "remove the cause, and expiry goes on by itself";
            Trouble::warning(
                "archive_expiry_fails",
                "archive",
                format!("the archive does not shrink: {why}"),
                cure,
            )
        });
    }

    /// A round of expiry has been running for so `long`.
    pub(crate) fn note_slow_expiry(&self, long: Duration) {
        let problem = format!(
            "the archive shrinks too slowly: a round of expiry takes over {}",
            loglog::units::format_duration(long)
        );
        let cure = "wait if archive.keep is new. Otherwise check the line to the store, which must carry each segment twice";
        self.state.borrow_mut().expiry =
            Some(Trouble::warning("archive_expiry_fails", "archive", problem, cure));
    }

    /// Whether a round has succeeded.
    pub(crate) fn has_archived(&self) -> bool {
        self.state.borrow().reaches.is_some()
    }

    /// Runs a round, and notes how it ends.
    pub(crate) async fn watch(
        &self,
        round: impl Future<Output = Result<Offset, ArchiveError>>,
    ) -> Result<Offset, ArchiveError> {
        self.state.borrow_mut().stands_since.get_or_insert_with(Instant::now);
        let began = UNIX_EPOCH + Duration::from_millis(unix_ms());
        let ended = round.await;
        let state = &mut *self.state.borrow_mut();
        state.reaches = ended.is_ok().then_some(began).or(state.reaches);
        match &ended {
            Ok(end) => (state.archived, state.stands_since, state.error) = (*end, None, None),
            Err(error) => state.error = Some(error.cause()),
        }
        ended
    }

    fn report(&self) -> PartReport {
        let (state, mut report) = (self.state.borrow(), self.own.clone());
        let standstill = state.stands_since.filter(|at| at.elapsed() > STANDSTILL_MAX).map(|_| {
            let why = state.error.as_deref().unwrap_or("its store is slow or does not answer");
            let problem = format!("the archive falls behind: {why}");
            let cure = "check the store, and read the archiver's log";
            Trouble::warning("archive_behind", "archive", problem, cure)
        });
        let hole = state.hole.as_ref().map(|problem| {
            let cure = "no restore passes that hole. Put lost objects back from a copy. Otherwise \
                set archive.keep, which lets a hole go once nothing needs it";
            Trouble::error("archive_hole", "archive", problem, cure)
        });
        report.offset = state.archived;
        let every = loglog::units::format_duration(self.every);
        report.summary = format!("every {every}, with the cursor {}", report.cursor);
        let losses = [hole, state.lack.clone(), state.damage.clone()];
        if let Some(time) = state.reaches.filter(|_| losses.iter().all(Option::is_none)) {
            report.summary +=
                &format!("; a restore reaches up to {}", loglog_cli_common::moment::in_utc(time));
        }
        let others = [standstill, state.takeover.clone(), state.expiry.clone()];
        report.set_troubles(losses.into_iter().chain(others).flatten().collect());
        report
    }

    pub(crate) async fn run(&self, log: &Client) -> Infallible {
        log.keep_reporting(|| std::future::ready(self.report())).await
    }

    pub(crate) async fn stop(&self, log: &Client) {
        log.report_stop(self.own.clone()).await;
    }
}
