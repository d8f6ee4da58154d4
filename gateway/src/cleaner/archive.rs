//! What the log's archive has. It is listed beside the cleaner's rounds, so that no round, and so
//! no append, waits for an object store.

use std::convert::Infallible;
use std::ops::Range;
use std::time::Duration;

use loglog_client::{Client, Offset};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

const POLL: Duration = Duration::from_millis(250);
/// Between two listings, since each one of a bucket costs money.
const LISTING_INTERVAL: Duration = Duration::from_secs(5);
/// Between two searches for losses, for each [`PAGE_BYTES`] that lie in the archive alone.
const AUDIT_INTERVAL: Duration = Duration::from_secs(30);
/// A store that answers lists a page sooner. A new log has its archive by then.
const PATIENCE: Duration = Duration::from_secs(15);
/// About what one page of a listing covers: a thousand segments of the default size.
const PAGE_BYTES: u64 = 64 << 30;

/// What the last round needs of the archive.
#[derive(Clone, Debug, Default)]
pub(super) struct Needs {
    /// From the oldest live byte to the start of the nodes' log, if that lies behind it.
    pub(super) alone: Option<Range<u64>>,
    pub(super) hold: u64,
    /// Whether the hold waits for the archiver.
    pub(super) waits: bool,
}

#[derive(Default)]
pub(super) struct ArchiveWatch(Mutex<State>);

#[derive(Default)]
struct State {
    needs: Needs,
    /// What the archive has behind its last hole.
    newest: Range<u64>,
    audit: Option<Audit>,
    /// Whether a read has failed since the last audit began.
    is_doubted: bool,
    has_answered: bool,
    /// When the first listing began that has not succeeded.
    asked_at: Option<Instant>,
    error: Option<String>,
}

/// A listing of all that the nodes no longer have.
struct Audit {
    at: Instant,
    /// It says nothing of the offsets before this one.
    from: u64,
    start: u64,
    missing: Vec<Range<u64>>,
}

impl Audit {
    fn of(listed: &[Range<u64>], Range { start: from, end: nodes_start }: Range<u64>) -> Self {
        let ends = [0].into_iter().chain(listed.iter().map(|it| it.end));
        let starts = listed.iter().map(|it| it.start).chain([nodes_start]);
        let gaps = ends.zip(starts).map(|(from, to)| from..to.min(nodes_start));
        let start = listed.first().map_or(nodes_start, |it| it.start.min(nodes_start));
        Self {
            at: Instant::now(),
            from,
            start,
            missing: gaps.filter(|it| !it.is_empty()).collect(),
        }
    }
}

impl State {
    fn pages(&self) -> u32 {
        let bytes = self.needs.alone.as_ref().map_or(0, |it| it.end - it.start);
        u32::try_from(bytes / PAGE_BYTES + 1).unwrap_or(u32::MAX)
    }

    fn is_late(&self) -> bool {
        self.asked_at.is_some_and(|at| at.elapsed() >= PATIENCE * self.pages())
    }

    /// Inherited rows can need older bytes than the last audit has looked for.
    fn drop_useless_audit(&mut self) {
        let alone = self.needs.alone.as_ref();
        self.audit.take_if(|audit| alone.is_none_or(|it| it.start < audit.from));
    }

    /// From where a listing is due, and for an audit what lies in the archive alone.
    fn begin_listing(&mut self) -> Option<(u64, Option<Range<u64>>)> {
        let interval = AUDIT_INTERVAL * self.pages();
        let is_stale = self.audit.as_ref().is_none_or(|it| it.at.elapsed() >= interval);
        let due = match self.needs.alone.clone().filter(|_| is_stale || self.is_doubted) {
            Some(alone) => (alone.start, Some(alone)),
            None if self.needs.waits || !self.has_answered => (self.needs.hold, None),
            None => {
                self.newest = 0..0;
                return None;
            }
        };
        self.is_doubted = false;
        self.asked_at.get_or_insert_with(Instant::now);
        Some(due)
    }

    fn note(&mut self, listed: Result<Vec<Range<Offset>>, String>, alone: Option<Range<u64>>) {
        self.has_answered = listed.is_ok();
        match listed {
            Ok(listed) => {
                let listed: Vec<_> = listed.iter().map(|it| it.start.get()..it.end.get()).collect();
                (self.asked_at, self.error) = (None, None);
                self.newest = listed.last().cloned().unwrap_or_default();
                if let Some(alone) = alone {
                    self.audit = Some(Audit::of(&listed, alone));
                    self.drop_useless_audit();
                }
            }
            // An archive that cannot be read has nothing that the nodes may drop.
            Err(why) => (self.newest, self.error, self.is_doubted) = (0..0, Some(why), true),
        }
    }
}

impl ArchiveWatch {
    pub(super) async fn run(&self, log: &Client) -> Infallible {
        if !log.has_archive() {
            return std::future::pending().await;
        }
        loop {
            sleep(POLL).await;
            let due = self.0.lock().begin_listing();
            let Some((from, alone)) = due else { continue };
            let listed = log.list_archive(Offset::new(from)).await;
            self.0.lock().note(listed, alone);
            sleep(LISTING_INTERVAL).await;
        }
    }

    /// Returns what the archive has behind its last hole, as far as that is known.
    pub(super) fn want(&self, needs: Needs) -> Range<u64> {
        let state = &mut *self.0.lock();
        state.needs = needs;
        state.drop_useless_audit();
        state.newest.clone()
    }

    pub(super) fn doubt(&self) {
        self.0.lock().is_doubted = true;
    }

    /// Has the newest objects listed, which shows whether the store answers.
    pub(super) fn probe(&self) {
        self.0.lock().has_answered = false;
    }

    /// Neither the archive nor the nodes have a live byte before this offset.
    pub(super) fn start(&self) -> u64 {
        self.0.lock().audit.as_ref().map_or(0, |it| it.start)
    }

    /// The offsets that neither the archive nor the nodes have, in order.
    pub(super) fn missing(&self) -> Vec<Range<u64>> {
        self.0.lock().audit.as_ref().map(|it| it.missing.clone()).unwrap_or_default()
    }

    pub(super) fn is_failing(&self) -> bool {
        let state = self.0.lock();
        state.error.is_some() || state.is_late()
    }

    /// Why the archive cannot be read, and whether live data lies only there.
    pub(super) fn failure(&self) -> Option<(String, bool)> {
        let state = self.0.lock();
        let is_needed = state.needs.alone.is_some();
        let why = || state.error.clone().unwrap_or_else(|| "its store does not answer".to_owned());
        (state.is_late() || (is_needed && state.error.is_some())).then(|| (why(), is_needed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_audit_misses_only_what_the_nodes_lack_too() {
        let audit = |listed: &[Range<u64>]| {
            let Audit { start, missing, .. } = Audit::of(listed, 0..100);
            (start, missing.into_iter().map(|it| (it.start, it.end)).collect::<Vec<_>>())
        };
        assert_eq!(audit(&[0..120, 150..200]), (0, vec![]));
        assert_eq!(audit(&[10..20, 30..90]), (10, vec![(0, 10), (20, 30), (90, 100)]));
        assert_eq!(audit(&[150..160, 170..200]), (100, vec![(0, 100)]));
    }
}
