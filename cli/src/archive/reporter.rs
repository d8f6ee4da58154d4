//! Tells the leader how an archiver fares, for `loglog status` and the alerts.

use std::cell::RefCell;
use std::convert::Infallible;
use std::ops::Range;
use std::time::Duration;

use loglog_archive::{ArchiveError, ArchiverEvent};
use loglog_client::{Client, Offset, PartReport, Trouble};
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

    /// Runs a round, and notes how it ends.
    pub(crate) async fn watch(
        &self,
        round: impl Future<Output = Result<Offset, ArchiveError>>,
    ) -> Result<Offset, ArchiveError> {
        self.state.borrow_mut().stands_since.get_or_insert_with(Instant::now);
        let ended = round.await;
        let state = &mut *self.state.borrow_mut();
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
                delete the objects before it, or begin an archive at another address: both lose \
                the older history, and the records that gateways serve from there";
            Trouble::error("archive_hole", "archive", problem, cure)
        });
        report.offset = state.archived;
        let every = loglog::units::format_duration(self.every);
        report.summary = format!("every {every}, with the cursor {}", report.cursor);
        report.set_troubles(hole.into_iter().chain(standstill).collect());
        report
    }

    pub(crate) async fn run(&self, log: &Client) -> Infallible {
        log.keep_reporting(|| std::future::ready(self.report())).await
    }

    pub(crate) async fn stop(&self, log: &Client) {
        log.report_stop(self.own.clone()).await;
    }
}
