//! Tells the leader how an archiver fares, for `loglog status` and the alerts.

use std::cell::RefCell;
use std::convert::Infallible;
use std::ops::Range;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use loglog::units::format_duration;
use loglog_archive::{ArchiveError, ArchiverEvent};
use loglog_client::{Client, HeldCursor, NodeId, Offset, PartReport, Trouble};
use loglog_platform::clock::unix_ms;
use loglog_proto::archives::node_of;
use loglog_upkeep::needs::Loss;
use loglog_upkeep::takeover::Outcome;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

/// An election, or a store's short outage, takes less.
const STANDSTILL_MAX: Duration = Duration::from_secs(30);
/// An audit begins every ten minutes, and then reads some objects back.
const AUDIT_AGE_MAX: Duration = Duration::from_secs(3600);
/// Deletions that fail in so many rounds in a row are a trouble.
const DELETE_FAILURES_TOLD: u32 = 3;

pub(crate) struct Reporter {
    own: PartReport,
    every: Duration,
    state: RefCell<State>,
    has_archived: watch::Sender<bool>,
    /// Has the next report sent at once.
    has_news: Notify,
}

#[derive(Default)]
struct State {
    /// The node that has the archive's folder for itself.
    node: Option<NodeId>,
    archived: Offset,
    /// Since when it has work, and has not got further.
    stands_since: Option<Instant>,
    /// Why the last round has failed.
    error: Option<ArchiveError>,
    /// When the last round began that has succeeded.
    reaches: Option<SystemTime>,
    /// When the last audit has ended, or why it has failed.
    audit: Option<Result<Instant, String>>,
    /// What the archive lacks. It stays until a listing finds no hole.
    hole: Option<String>,
    /// A hold that lies before the archive's start.
    lack: Option<Trouble>,
    damage: Option<Trouble>,
    cold: Option<Trouble>,
    /// Whether it is known if the archive has an origin.
    knows_origin: bool,
    takeover: Option<Trouble>,
    expiry: Option<Trouble>,
    deletions: Deletions,
}

/// How the deletions of replaced parts fare.
#[derive(Default)]
struct Deletions {
    /// Whether the running round has uploaded anything, and why it could not delete.
    has_uploaded: bool,
    error: Option<String>,
    /// In how many rounds in a row they have failed, and why last.
    failing: Option<(u32, String)>,
}

impl Deletions {
    fn end_round(&mut self) {
        if std::mem::take(&mut self.has_uploaded) {
            let count = self.failing.as_ref().map_or(1, |(count, _)| count.saturating_add(1));
            self.failing = self.error.take().map(|why| (count, why));
        }
    }
}

fn not_shrinking(why: &str) -> Trouble {
    let (problem, cure) = (
        format!("the archive does not shrink: {why}"),
        "remove the cause, and it goes on by itself",
    );
    Trouble::warning("archive_expiry_fails", "archive", problem, cure)
}

impl State {
    /// What keeps the rounds from archiving.
    fn standstill(&self) -> Option<Trouble> {
        let node = self.node.map(|it| format!("@{it}")).unwrap_or_default();
        if let Some(ArchiveError::Undescribed { url, description }) = &self.error {
            let problem = format!("{url} has objects but no archive.json, so nothing is archived");
            let cure = format!(
                "mount its share. If this is the archive, write {description} to that file. If the \
                 archive is lost for good, delete these objects and run `loglog archive forget \
                 {url}{node}`"
            );
            return Some(Trouble::error("archive_missing", "archive", problem, cure));
        }
        if let Some(ArchiveError::Missing { url }) = &self.error {
            let problem = format!("the archive at {url} is missing, so nothing is archived");
            let cure = format!(
                "mount its share, or check its store. If it is lost for good, run `loglog archive \
                 forget {url}{node}`, and a new one begins there"
            );
            return Some(Trouble::error("archive_missing", "archive", problem, cure));
        }
        if let Some(ArchiveError::Origin { url, why }) = &self.error {
            let problem = format!("a new archive needs what lies in {url}, but {why}");
            return Some(Trouble::warning("archive_needs_origin", "archive", problem, bring(url)));
        }
        self.stands_since.filter(|at| at.elapsed() > STANDSTILL_MAX).map(|_| {
            let why = self.error.as_ref().map(ArchiveError::cause);
            let why = why.as_deref().unwrap_or("its store is slow or does not answer");
            let problem = format!("the archive falls behind: {why}");
            let cure = "check the store, and read the archiver's log";
            Trouble::warning("archive_behind", "archive", problem, cure)
        })
    }

    /// Unknown is not well.
    fn unchecked(&self) -> Option<Trouble> {
        let problem = match &self.audit {
            Some(Err(why)) => format!("the archive cannot be checked: {why}"),
            Some(Ok(at)) if at.elapsed() > AUDIT_AGE_MAX => {
                format!("the archive was not checked for {}", format_duration(AUDIT_AGE_MAX))
            }
            Some(Ok(_)) if self.knows_origin => return None,
            _ => "the archive is not checked yet".to_owned(),
        };
        let cure = "wait, and check its store if that lasts";
        Some(Trouble::warning("archive_unchecked", "archive", problem, cure))
    }

    fn losses(&self) -> Vec<Trouble> {
        let hole = self.hole.as_ref().map(|problem| {
            let cure = "no restore passes that hole. Put lost objects back from a copy. Otherwise \
                set archive.keep, which lets a hole go once nothing needs it";
            Trouble::error("archive_hole", "archive", problem, cure)
        });
        let others = [&self.lack, &self.damage, &self.cold].into_iter().flatten().cloned();
        hole.into_iter().chain(others).collect()
    }

    fn troubles(&self) -> Vec<Trouble> {
        let failing = self.deletions.failing.as_ref().filter(|it| it.0 >= DELETE_FAILURES_TOLD);
        let shrinking = self.expiry.clone().or(failing.map(|(_, why)| not_shrinking(why)));
        let others =
            [self.standstill().or_else(|| self.unchecked()), self.takeover.clone(), shrinking];
        self.losses().into_iter().chain(others.into_iter().flatten()).collect()
    }
}

/// The cure for an origin that cannot be read.
fn bring(url: &str) -> String {
    format!("bring that archive back. If it is lost for good, run `loglog archive forget {url}`")
}

impl Reporter {
    pub(crate) fn new(own: PartReport, every: Duration) -> Self {
        let (has_archived, has_news) = (watch::Sender::new(false), Notify::new());
        let state = RefCell::new(State { node: node_of(&own.cursor), ..State::default() });
        Self { own, every, state, has_archived, has_news }
    }

    fn change(&self, change: impl FnOnce(&mut State)) {
        let state = &mut *self.state.borrow_mut();
        let before = state.troubles();
        change(state);
        if state.troubles() != before {
            self.has_news.notify_one();
        }
    }

    pub(crate) fn note(&self, event: &ArchiverEvent) {
        let state = &mut *self.state.borrow_mut();
        state.deletions.has_uploaded |= matches!(event, ArchiverEvent::Left(_));
        match event {
            ArchiverEvent::Left(left) if left.start > state.archived => {
                state.archived = left.start;
                state.stands_since = state.stands_since.map(|_| Instant::now());
            }
            ArchiverEvent::Hole(_) => state.hole = super::warning(event),
            ArchiverEvent::NotDeleted(error) => state.deletions.error = Some(error.cause()),
            _ => {}
        }
    }

    /// The hole that is known now.
    pub(crate) fn hole(&self) -> Option<String> {
        self.state.borrow().hole.clone()
    }

    /// A listing of the whole archive has found these `holes`. `before` was known when it began.
    pub(crate) fn note_holes(&self, before: Option<String>, holes: &[Range<Offset>]) {
        self.change(|state| {
            // The listing may have missed a hole that a round has made meanwhile.
            if state.hole == before && holes.is_empty() == before.is_some() {
                let hole =
                    holes.first().map(|it| ArchiveError::Hole { from: it.start, to: it.end });
                state.hole = hole.as_ref().map(ToString::to_string);
            }
        });
    }

    /// The archive begins at `start`, and this is the log's `lowest` hold.
    pub(crate) fn note_start(&self, start: Offset, lowest: Option<&HeldCursor>) {
        let lack = lowest.filter(|it| it.hold < start).map(|HeldCursor { name, .. }| {
            let problem = format!(
                "a restore would not be whole: {name:?} needs offsets before {start}, where the \
                 archive now begins"
            );
            let cure = "copy those segment files from a node into the archive, and check the \
                bucket's lifecycle rules. `loglog archive check` names what is missing";
            Trouble::error("archive_incomplete", "archive", problem, cure)
        });
        self.change(|state| state.lack = lack);
    }

    /// An audit has ended. It has met this `damage`, and a `cold` object with live data.
    pub(crate) fn note_audit(&self, damage: &[ArchiveError], cold: Option<&ArchiveError>) {
        self.change(|state| {
            state.audit = Some(Ok(Instant::now()));
            state.damage = damage.first().map(|first| {
                let cure = "put that object back from a node, a copy or the bucket's old versions. \
                    `loglog archive check` names what needs it";
                let problem = format!("a restore would not be whole: {first}");
                Trouble::error("archive_damaged", "archive", problem, cure)
            });
            state.cold = cold.map(|error| {
                let problem = format!("data that lies only in the archive cannot be read: {error}");
                let cure =
                    "remove the bucket's rule for cold storage, which does not go with a tier";
                Trouble::error("archived_data_unreadable", "archive", problem, cure)
            });
        });
    }

    pub(crate) fn note_failed_audit(&self, error: &ArchiveError) {
        self.change(|state| state.audit = Some(Err(error.cause())));
    }

    /// Whether the archive is known to lack anything.
    pub(crate) fn has_loss(&self) -> bool {
        !self.state.borrow().losses().is_empty()
    }

    /// The archive still needs segments of this `origin`, and the last round has `stopped` so.
    pub(crate) fn note_origin(
        &self,
        origin: Option<&str>,
        stopped: Option<&Result<Outcome, ArchiveError>>,
    ) {
        let trouble = origin.map(|url| {
            let keep = "keep that archive until `loglog archive check` says that it may go";
            let (why, cure) = match stopped {
                None | Some(Ok(Outcome::Done)) => (None, keep.to_owned()),
                Some(Ok(Outcome::Blocked { losses, cause })) => {
                    let cause =
                        cause.as_ref().map_or("it lacks them".to_owned(), ToString::to_string);
                    let cure = format!(
                        "put these objects back there. All others are copied, so `loglog archive \
                         forget {url} --accept-loss` gives up only these"
                    );
                    (Some(format!("{}, and {cause}", Loss::lines(losses).join(", "))), cure)
                }
                Some(Err(ArchiveError::Origin { url, why })) => (Some(why.clone()), bring(url)),
                Some(Err(error)) => (Some(error.cause()), format!("remove the cause, and {keep}")),
            };
            let why = why.map(|why| format!(", and cannot copy them: {why}")).unwrap_or_default();
            let problem = format!("the archive still needs segments of {url}{why}");
            Trouble::warning("archive_needs_origin", "archive", problem, cure)
        });
        self.change(|state| (state.knows_origin, state.takeover) = (true, trouble));
    }

    /// The last round of expiry has met this `error`, which waiting may not cure.
    pub(crate) fn note_expiry(&self, error: Option<&ArchiveError>) {
        let trouble = error.map(|error| match error {
            ArchiveError::Unusable { why, .. } => not_shrinking(why),
            error => not_shrinking(&error.cause()),
        });
        self.change(|state| state.expiry = trouble);
    }

    /// A round of expiry has been running for so `long`.
    pub(crate) fn note_slow_expiry(&self, long: Duration) {
        let long = format_duration(long);
        let problem =
            format!("the archive shrinks too slowly: a round of expiry takes over {long}");
        let cure = "wait if archive.keep is new. Otherwise check the line to the store, which must \
            carry each segment twice";
        let trouble = Trouble::warning("archive_expiry_fails", "archive", problem, cure);
        self.change(|state| state.expiry = Some(trouble));
    }

    /// Returns once a round has succeeded.
    pub(crate) async fn until_archived(&self) {
        // Cannot fail: `self` owns the sender.
        let _ = self.has_archived.subscribe().wait_for(|it| *it).await;
    }

    /// Runs a round, and notes how it ends.
    pub(crate) async fn watch(
        &self,
        round: impl Future<Output = Result<Offset, ArchiveError>>,
    ) -> Result<Offset, ArchiveError> {
        self.state.borrow_mut().stands_since.get_or_insert_with(Instant::now);
        let began = UNIX_EPOCH + Duration::from_millis(unix_ms());
        let ended = round.await;
        self.change(|state| {
            state.deletions.end_round();
            state.error = ended.as_ref().err().cloned();
            if let Ok(end) = ended {
                (state.archived, state.stands_since, state.reaches) = (end, None, Some(began));
                self.has_archived.send_replace(true);
            }
        });
        ended
    }

    fn report(&self) -> PartReport {
        let (state, mut report) = (self.state.borrow(), self.own.clone());
        report.offset = state.archived;
        let every = format_duration(self.every);
        report.summary = format!("every {every}, with the cursor {}", report.cursor);
        if let Some(time) = state.reaches
            && state.losses().is_empty()
            && state.unchecked().is_none()
        {
            let time = loglog_cli_common::moment::in_utc(time);
            report.summary += &format!("; a restore reaches up to {time}");
        }
        report.set_troubles(state.troubles());
        report
    }

    pub(crate) async fn run(&self, log: &Client) -> Infallible {
        loop {
            tokio::select! {
                biased;
                () = self.has_news.notified() => {}
                never = log.keep_reporting(|| std::future::ready(self.report())) => return never,
            }
        }
    }

    pub(crate) async fn stop(&self, log: &Client) {
        log.report_stop(self.own.clone()).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn codes(reporter: &Reporter) -> String {
        Vec::from_iter(reporter.report().troubles.into_iter().map(|it| it.code)).join(" ")
    }

    #[tokio::test]
    async fn an_archive_is_well_only_after_an_audit_and_a_look_for_its_origin() {
        let reporter = Reporter::new(PartReport::default(), Duration::ZERO);
        reporter.watch(async { Ok(Offset::ZERO) }).await.unwrap();
        reporter.note_audit(&[], None);
        assert_eq!(codes(&reporter), "archive_unchecked");
        reporter.note_origin(None, None);
        assert_eq!(codes(&reporter), "");
        assert!(reporter.report().summary.contains("a restore reaches"));
        reporter.note_failed_audit(&ArchiveError::Empty { url: String::new() });
        assert_eq!(codes(&reporter), "archive_unchecked");
        assert!(!reporter.report().summary.contains("a restore reaches"));
    }

    #[tokio::test]
    async fn deletions_are_a_trouble_once_they_keep_failing() {
        let reporter = Reporter::new(PartReport::default(), Duration::ZERO);
        reporter.note_audit(&[], None);
        reporter.note_origin(None, None);
        let mut seen = Vec::new();
        for fails in [true, true, true, false] {
            reporter.note(&ArchiverEvent::Left(Offset::ZERO..Offset::ZERO));
            if fails {
                reporter
                    .note(&ArchiverEvent::NotDeleted(ArchiveError::Gone { object: "a".into() }));
            }
            reporter.watch(async { Ok(Offset::ZERO) }).await.unwrap();
            seen.push(codes(&reporter));
        }
        assert_eq!(seen, ["", "", "archive_expiry_fails", ""]);
    }
}
