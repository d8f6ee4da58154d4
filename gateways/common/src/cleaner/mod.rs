//! The cleaner: it gathers loose rows into blocks, copies live data from the log's start to its
//! end, moves the service's hold, and trims what is dead.
//!
//! Every gateway watches, and one works. Safety does not depend on which, or on how many do.
//!
//! Source: docs/internals/cleaner.md.

mod archive;
mod budget;
mod erasing;
mod idle;
mod jobs;
mod observed;
mod obstacles;
mod pace;
mod plan;
mod purging;
mod runs;
mod set_aside;
mod sizes;
mod survey;
mod throttle;
mod troubles;
mod unreadable;
mod waits;
mod worker;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::try_join_all;
use loglog_client::checkpoint::{Checkpoint, Owners};
pub use loglog_client::checkpoint::{KAFKA, STREAMS};
use loglog_client::{
    AppendError, Client, Entry, Error, HeldCursor, Holds, Length, Offset, SpaceReport, Trouble,
};
use loglog_ingress::{Owner, Quota};
use loglog_proto::archives::ArchiveLimit;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tokio::time::{Instant, sleep};

use self::archive::ArchiveWatch;
use self::budget::Budget;
pub use self::budget::Purpose;
use self::erasing::Erasure;
pub use self::jobs::set_aside;
use self::observed::Observed;
pub(crate) use self::obstacles::PINS;
pub use self::purging::Shortage;
pub use self::runs::Run;
use self::set_aside::SetAside;
pub use self::sizes::Sizes;
pub use self::survey::LocalLimits;
use self::throttle::Throttle;
pub use self::unreadable::Spot;
use self::unreadable::{Unfinished, Unreadable};
use self::waits::Waits;
pub use self::worker::run;
use crate::blocks::{
    Draft, IsSound, ReadError, Row, SequenceId, Sequences, load_bodies, read_block,
};
use crate::{Behind, Progress};

/// Reads of the cleaner that are in flight at once.
const READS_MAX: usize = 8;
const ROOM_POLL: Duration = Duration::from_millis(20);
/// After this time a read from the archive is given up as soon as a producer waits.
const ARCHIVE_READ_GRACE: Duration = Duration::from_secs(1);

/// What a gateway gives to the cleaner.
pub trait Tenant: Send + Sync + 'static {
    /// What its own jobs remember from one round to the next.
    type Jobs: Default + Send;

    fn cleaner(&self) -> &Cleaner;

    /// Apply waits while `look` runs.
    fn sequences<T>(&self, look: impl FnOnce(&Sequences) -> T) -> T;

    /// The topics whose rows may stay in the archive alone: once the nodes' retention waits, or
    /// beyond their own limits.
    fn archivable(&self) -> BTreeMap<u64, LocalLimits>;

    /// How health names a topic or stream, such as `topic 'orders'`.
    fn describe(&self, topic: u64) -> Option<String>;

    /// How an operator deletes the rows of a sequence before position `end`, as an imperative.
    fn how_to_give_up(&self, id: SequenceId, end: i64) -> String;

    /// The oldest offset that apply reads for the entries from `at` on, if it breaks rule 5.
    fn oldest_read_since(&self, _at: u64) -> Option<u64> {
        None
    }

    /// Appends a checkpoint of all that is applied.
    fn write_checkpoint(
        self: &Arc<Self>,
    ) -> impl Future<Output = Result<Checkpoint, Setback>> + Send;

    /// Whether an earlier run has begun [`Self::erase_files`], and has not finished it.
    fn has_unfinished_erasure(&self) -> bool;

    /// Moves the store into a new file with all that is applied, and removes its earlier files.
    fn erase_files(self: &Arc<Self>) -> impl Future<Output = Result<(), Setback>> + Send;

    /// Whether a job of its own is due, such as compaction.
    fn has_work(&self, _: &mut Self::Jobs, _: &Report) -> bool {
        false
    }

    /// Does a short step of that job.
    fn work(
        self: &Arc<Self>,
        _: &mut Self::Jobs,
        _: &Report,
    ) -> impl Future<Output = Result<(), Setback>> + Send {
        async { Ok(()) }
    }
}

/// Why a step has failed. The cleaner tries again.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{why}")]
pub struct Setback {
    why: String,
    /// Whether it goes away by itself, or health tells it anyway.
    is_passing: bool,
    /// Whether only the job for one sequence has failed, so that the others may go on at once.
    is_of_one: bool,
    /// Whether the round's budget is spent.
    lacks_room: bool,
}

impl Setback {
    /// One that somebody has to cure.
    pub fn lasting(why: impl ToString) -> Self {
        Self { why: why.to_string(), is_passing: false, is_of_one: false, lacks_room: false }
    }

    pub fn passing(why: impl ToString) -> Self {
        Self { is_passing: true, ..Self::lasting(why) }
    }

    /// For work on another thread. The panic's text is in the log.
    pub fn of_panic() -> Self {
        Self::lasting("its work has panicked")
    }

    /// Health tells what cannot be read there.
    fn of_archive(why: impl ToString) -> Self {
        Self { is_of_one: true, ..Self::passing(why) }
    }

    /// Whether the same job may succeed for another sequence.
    const fn may_be_of_one(&self) -> bool {
        self.is_of_one || !self.is_passing
    }

    /// The same, with the name of the topic or stream that cannot be `done`.
    fn of_job(self, service: &impl Tenant, id: SequenceId, done: &str) -> Self {
        let name = service.describe(id.topic).unwrap_or_else(|| "some data".to_owned());
        Self { why: format!("{name} cannot be {done}: {}", self.why), is_of_one: true, ..self }
    }

    pub const fn is_passing(&self) -> bool {
        self.is_passing
    }
}

impl From<Error> for Setback {
    fn from(error: Error) -> Self {
        // Another cleaner, or an operator, may trim what this one reads.
        let is_passing = error.is_retryable() || matches!(error, Error::Trimmed { .. });
        Self { is_passing, ..Self::lasting(error) }
    }
}

impl From<AppendError> for Setback {
    fn from(error: AppendError) -> Self {
        Self {
            is_passing: error.is_retryable() || error.may_have_happened(),
            ..Self::lasting(error)
        }
    }
}

impl From<ReadError> for Setback {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Log(error) => error.into(),
            damaged @ ReadError::Damaged(_) => Self::lasting(damaged),
        }
    }
}

impl From<Behind> for Setback {
    fn from(behind: Behind) -> Self {
        Self::passing(behind)
    }
}

/// How things stood at the last round.
#[derive(Clone, Debug, Default)]
pub struct Report {
    pub sizes: Sizes,
    /// The start of the log on the nodes.
    pub start: Offset,
    pub hold: Offset,
    /// Where the newest checkpoint's state lies.
    pub checkpoint_at: Offset,
    /// Of this service in the log, and what no service needs there.
    pub live_bytes: u64,
    pub dead_bytes: u64,
    /// Whether the nodes' retention limits the log's size or age.
    pub has_retention: bool,
    /// While the nodes' retention waits for a hold: where it would have the log begin.
    pub overdue_before: Option<Offset>,
    /// A sequence that needs bytes before the log's start. Without an archive they are lost.
    pub lost: Option<SequenceId>,
    /// Whether clients' data is refused soon, or already.
    pub is_short: bool,
    /// Whether writes stop unless live data goes.
    needs_purge: bool,
    /// While there is no room for copies: the newest checkpoint, or another service's hold before
    /// it. No trim gets further.
    stuck_at: Option<Offset>,
    deleted_bytes: u64,
    budget: Budget,
    /// While space is short: the topic or stream that takes the most on the nodes.
    largest: Option<String>,
    /// An archive that lacks most of the log, so that deleting frees little.
    lagging_archive: Option<ArchiveLimit>,
    /// Of a topic or stream that needs bytes which neither the nodes nor the archive have.
    lost_in_archive: Option<Trouble>,
    /// Whether copying from the log's start is late, so that producers are slowed.
    pub is_behind: bool,
    throttle: Throttle,
    /// Whether much is copied, since live data takes over half of the disks.
    is_costly: bool,
    /// Why space is not freed.
    obstacles: Vec<Trouble>,
}

impl Report {
    /// The code of the trouble that keeps the dead bytes in the log.
    pub(crate) fn pinned_by(&self) -> Option<&'static str> {
        PINS.into_iter().find(|code| self.obstacles.iter().any(|it| it.code == *code))
    }
}

/// What this gateway has done since its start.
#[derive(Clone, Copy, Debug, Default)]
struct Totals {
    copied_bytes: u64,
    waits: Waits,
}

/// Whether clients may append data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Room {
    Enough,
    /// They wait until the cleaner has caught up.
    Soon,
    /// They are refused with [`FULL`].
    None,
}

const REFUSED: &str = "the nodes' disks are nearly full, so new data is refused";
const FULL: &str = "the nodes' disks are nearly full, so new data is refused: delete topics or \
    streams, lower their retention, or add space";

/// An operator's request, and who waits for the hold after it.
struct Wish {
    /// Whether all live data is copied, or only a checkpoint is written.
    copies: bool,
    answer: oneshot::Sender<Result<Offset, Setback>>,
}

/// What a gateway's tasks share with its [cleaner](run).
pub struct Cleaner {
    name: &'static str,
    log: Client,
    progress: Arc<Progress>,
    is_sound: IsSound,
    /// A test's unit for [`Sizes`].
    unit: Option<u64>,
    reads: Quota,
    archive: ArchiveWatch,
    unreadable: Unreadable,
    set_aside: SetAside,
    erasure: Erasure,
    /// Wakes the cleaner's reads from the archive while a producer waits or is refused.
    is_pressed: Notify,
    observed: Mutex<Observed>,
    /// The last block, claim or checkpoint of this gateway ends here.
    own_work_end: Mutex<Offset>,
    report: Mutex<Report>,
    /// While space is short: see [`Shortage::reach`].
    trim_reach: Mutex<Option<Range<Offset>>>,
    totals: Mutex<Totals>,
    wishes: Mutex<Vec<Wish>>,
    is_wished: Notify,
}

impl Cleaner {
    /// For the service whose hold has this `name`. `log` must be a [service's](Client::as_service).
    pub fn new(
        name: &'static str,
        log: Client,
        progress: Arc<Progress>,
        is_sound: IsSound,
        unit: Option<u64>,
    ) -> Self {
        Self {
            name,
            log,
            observed: Mutex::new(Observed {
                owners: Owners::since(progress.applied()),
                ..Observed::default()
            }),
            progress,
            is_sound,
            unit,
            reads: Quota::new(READS_MAX),
            archive: ArchiveWatch::default(),
            unreadable: Unreadable::default(),
            set_aside: SetAside::default(),
            erasure: Erasure::default(),
            is_pressed: Notify::new(),
            own_work_end: Mutex::default(),
            report: Mutex::default(),
            trim_reach: Mutex::default(),
            totals: Mutex::default(),
            wishes: Mutex::default(),
            is_wished: Notify::new(),
        }
    }

    pub(crate) const fn name(&self) -> &'static str {
        self.name
    }

    pub(crate) const fn log(&self) -> &Client {
        &self.log
    }

    pub(crate) fn progress(&self) -> &Progress {
        &self.progress
    }

    pub(crate) fn sizes(&self, holds: &Holds) -> Sizes {
        Sizes::of(holds, self.unit)
    }

    /// How many entries with the service's blocks or checkpoints this gateway has applied.
    pub(crate) fn works(&self) -> u64 {
        self.observed.lock().works
    }

    /// Whether no other gateway has done the cleaner's work since this one has, or took over.
    fn is_last_writer(&self) -> bool {
        let work_end = self.observed.lock().work_end;
        work_end <= *self.own_work_end.lock()
    }

    /// To be called for each entry before it is applied.
    pub fn note(&self, entry: &Entry) {
        self.observed.lock().note(entry, self.name);
        self.erasure.note(entry);
    }

    pub fn report(&self) -> Report {
        self.report.lock().clone()
    }

    pub fn space(&self) -> SpaceReport {
        let (report, totals, mut space) =
            (self.report(), *self.totals.lock(), SpaceReport::default());
        (space.live_bytes, space.dead_bytes) = (report.live_bytes, report.dead_bytes);
        space.pinned_bytes = report.pinned_by().map_or(0, |_| report.dead_bytes);
        (space.copied_bytes, space.waits) = (totals.copied_bytes, totals.waits.count);
        space.waited_ms = totals.waits.time.as_millis().try_into().unwrap_or(u64::MAX);
        space.erased_before = self.erasure.done();
        space
    }

    /// Whether the nodes have space left for this purpose. Ask before each entry.
    pub fn may_write(&self, purpose: Purpose) -> bool {
        self.report.lock().budget.allows(purpose, self.progress.applied())
    }

    /// Fails if so many bytes would take the space that commands need.
    fn check_room(&self, bytes: u64) -> Result<(), Setback> {
        let end = self.progress.applied() + Length::new(bytes);
        if self.report.lock().budget.allows(Purpose::Freeing, end) {
            Ok(())
        } else {
            let why = "the nodes lack the space for its next entry";
            Err(Setback { lacks_room: true, ..Setback::lasting(why) })
        }
    }

    /// Ends once health knows whether live data lies in the archive alone, and what that has.
    pub async fn first_look(&self) {
        while self.log.has_archive() && !self.archive.has_looked() {
            sleep(ROOM_POLL).await;
        }
    }

    /// The sequences that merging and compaction pass over for now: see [`set_aside`].
    pub fn ids_set_aside(&self) -> BTreeSet<SequenceId> {
        self.set_aside.ids()
    }

    /// Runs `reading`, which needs `spot`. If that lies in the archive and the read fails or is
    /// given up, the cleaner finds out why, and health tells it.
    pub async fn watch_read<T, E>(
        &self,
        spot: Option<Spot>,
        reading: impl Future<Output = Result<T, E>>,
    ) -> Result<T, E> {
        let mut unfinished = Unfinished { cleaner: self, spot };
        let read = reading.await;
        unfinished.spot = None;
        read.inspect_err(|_| self.note_failed_read(spot))
    }

    /// As [`load_bodies`], and [watched](Self::watch_read).
    pub async fn load_bodies(
        &self,
        reads: (&Quota, Owner),
        mut rows: Vec<&mut Row>,
    ) -> Result<(), ReadError> {
        let first = |rows: &[&mut Row]| Spot::of_rows(rows.iter().map(|it| &**it));
        let mut unfinished = Unfinished { cleaner: self, spot: first(&rows) };
        let all = rows.iter_mut().map(|it| &mut **it).collect();
        let loaded = load_bodies(&self.log, reads, all, self.is_sound).await;
        unfinished.spot = None;
        loaded.inspect_err(|_| self.note_failed_read(first(&rows)))
    }

    fn note_failed_read(&self, spot: Option<Spot>) {
        if let Some(spot) = spot.filter(|it| self.needs_archive(it.offset())) {
            self.archive.doubt();
            self.unreadable.hint(spot);
        }
    }

    /// A read from the archive is slow, so the cleaner finds out whether its store still answers.
    pub fn probe_archive(&self) {
        self.archive.probe();
    }

    /// Whether only the archive has the byte at `offset`.
    pub fn needs_archive(&self, offset: u64) -> bool {
        offset < self.archived_before()
    }

    /// Only the archive has the bytes before this offset. Without an archive it is 0.
    pub fn archived_before(&self) -> u64 {
        if self.log.has_archive() { self.report.lock().start.get() } else { 0 }
    }

    /// Whether a read of this byte would wait for an archive that is known to fail.
    pub fn is_out_of_reach(&self, offset: u64) -> bool {
        self.needs_archive(offset) && self.archive.is_failing()
    }

    /// `loose_memory` is that of the service's sequences.
    pub(crate) fn room(&self, loose_memory: usize) -> Room {
        let report = self.report.lock();
        if !report.budget.allows(Purpose::Data, self.progress.applied()) {
            // The copies take from the reserve what the next trim gives back.
            if report.throttle.is_active() { Room::Soon } else { Room::None }
        } else if loose_memory >= 2 * report.sizes.loose()
            || report.throttle.holds_back(|| self.observed.lock().produced_bytes)
        {
            Room::Soon
        } else {
            Room::Enough
        }
    }

    /// Refuses a command that deletes nothing, if it would take the space that copies need.
    pub fn admit_command(&self) -> Result<(), &'static str> {
        if self.may_write(Purpose::Commands) { Ok(()) } else { Err(FULL) }
    }

    /// Holds clients' data back while the cleaner is behind, and `may_wait` allows it. The error is
    /// the reason for a refusal that clients should retry.
    pub async fn admit(
        &self,
        loose_memory: impl Fn() -> usize,
        may_wait: impl Fn() -> bool,
    ) -> Result<(), &'static str> {
        let mut began = None;
        loop {
            let room = self.room(loose_memory());
            if room != Room::Enough {
                self.is_pressed.notify_waiters();
            }
            match room {
                Room::Enough => return Ok(()),
                Room::Soon if may_wait() => {
                    let (since, ()) = (Instant::now(), sleep(ROOM_POLL).await);
                    self.totals.lock().waits.note(*began.get_or_insert(since), since);
                }
                Room::Soon => return Err("the cleaner is behind: see the gateways' /health/ready"),
                Room::None => return Err(FULL),
            }
        }
    }

    /// Makes sure that the service has a hold. A new one holds the whole log.
    pub async fn hold_all(&self) -> Result<(), Setback> {
        let holds = self.log.holds().await?;
        if holds.get(self.name).is_none() {
            // A released gateway may have saved the cursor, and still needs it there.
            let saved = self.log.names().await?.into_iter().find(|it| it.name == self.name);
            let cursor = saved.and_then(|it| it.offset).map_or(holds.start, Offset::new);
            let cursor = cursor.max(holds.start);
            self.set_hold(HeldCursor::new(self.name, holds.start, cursor, 0)).await?;
        }
        Ok(())
    }

    async fn set_hold(&self, held: HeldCursor) -> Result<Holds, Setback> {
        match self.log.set_hold(held).await {
            Ok(holds) => Ok(holds),
            Err(error) => {
                let is_trimmed =
                    matches!(&error, Error::Refused(it) if it.code == loglog_client::Code::Trimmed);
                let why = format!("the nodes refuse the hold {}: {error}", self.name);
                Err(Setback {
                    is_passing: error.is_retryable() || is_trimmed,
                    ..Setback::lasting(why)
                })
            }
        }
    }

    /// Has a checkpoint written, and with `copies` all live data copied. Returns the hold then.
    pub async fn wish(&self, copies: bool) -> Result<Offset, Setback> {
        let (answer, answered) = oneshot::channel();
        self.wishes.lock().push(Wish { copies, answer });
        self.is_wished.notify_one();
        answered.await.map_err(|_| Setback::passing("the gateway stops"))?
    }

    /// The rows of `run` that are not deleted, with all bodies inline and checked.
    pub async fn read(&self, run: &Run) -> Result<Vec<Row>, Setback> {
        let reading = self.read_from(run, 0);
        if !self.needs_archive(run.oldest()) {
            return reading.await;
        }
        let pressed = async {
            if !self.archive.is_failing() {
                sleep(ARCHIVE_READ_GRACE).await;
                self.is_pressed.notified().await;
            }
        };
        tokio::select! {
            biased;
            () = pressed => Err(Setback::of_archive("the archive does not answer")),
            read = reading => read.map_err(Setback::of_archive),
        }
    }

    /// The same, but the rows whose bodies lie before offset `from` go on pointing at them.
    async fn read_from(&self, run: &Run, from: u64) -> Result<Vec<Row>, Setback> {
        let reading = run.blocks.iter().map(|block| async {
            let _permit = self.reads.take(Owner::SERVER, 1).await;
            self.watch_read(Some(Spot::of_block(block)), read_block(&self.log, block)).await
        });
        let (mut rows, start) = (try_join_all(reading).await?.concat(), run.range().start);
        rows.extend(run.loose.iter().cloned());
        rows.retain(|row| row.last >= start);
        let wanted = rows.iter_mut().filter(|row| row.at >= from).collect();
        self.load_bodies((&self.reads, Owner::SERVER), wanted).await?;
        Ok(rows)
    }

    /// Appends rewrites, and returns the offset of their entry once it is applied. A sequence whose
    /// rewrite was void has another `changed_at` than that.
    pub async fn append(&self, draft: &Draft) -> Result<u64, Setback> {
        self.append_encoded(draft.encode(self.name)).await
    }

    async fn append_encoded(&self, payload: Bytes) -> Result<u64, Setback> {
        self.check_room(payload.len() as u64)?;
        let appended =
            self.progress.own.keep(self.log.append(payload.clone()), payload, true).await?;
        *self.own_work_end.lock() = appended.end;
        self.progress.reach(appended.end).await?;
        Ok(appended.offset.get())
    }
}

#[cfg(test)]
mod tests;
