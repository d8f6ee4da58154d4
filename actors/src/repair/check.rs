//! Damage check: a client or a read for a peer reports damage; the node checks and repairs it.
//!
//! ```text
//!   Check ─► refused at once: trimmed, beyond the end, busy, no log
//!        └─► the segment is read, twice if it does not hold ─┬─► sound
//!                                                            ├─► damaged, and nobody can repair it
//!                                                            └─► another node has it ─► Suspected
//!                                                                ─► repair (S10)
//! ```
//!
//! Owns:   one check at a time, from the question to the end of the repair that came of it.
//! Keeps:  a client can only make the node read a segment, with pauses. Only damage that is found
//!         twice, and that another node can repair now, starts a repair. A restart of the storage
//!         group that found nothing is not repeated for a while.
//! Never:  runs on the network's thread; writes; repairs.

use std::sync::Arc;
use std::time::Duration;

use loglog_ingress::counted::node::CHECKS;
use loglog_ingress::limits::client::COSTLY_REQUESTS_QUOTA;
use loglog_ingress::{Owner, Quota};
use loglog_proto::check::{Checked, Verdict};
use loglog_proto::error::{Code, Refusal};
use loglog_proto::{LogId, Offset};
use loglog_runtime::thread::spawn_here;
use loglog_runtime::workers::{self, Panicked};
use loglog_storage::{DamagedBatch, LogReader, ReadError, SegmentCheck};
use parking_lot::Mutex;
use slog::{Logger, error, info, warn};
use tokio::sync::mpsc::UnboundedSender;
use tokio::time::{Instant, sleep_until, timeout};

use crate::measures::Measures;
use crate::peer::SharedIdentity;
use crate::repair::source::BulkSource;
use crate::view::LogView;

/// So long no repair is begun after one that found nothing to repair: then something else is wrong,
/// and restarts do not cure it.
const FRUITLESS_PAUSE: Duration = Duration::from_secs(600);

/// After a check, the next one waits so many times as long as it took. A check competes with
/// appends for the disk, and empties the readers' cache.
const REST_FACTOR: u32 = 9;
/// The shortest such wait, since each check also writes a line to the node's log.
const REST_MIN: Duration = Duration::from_millis(100);
/// The longest such wait, so that a check which met a hung disk delays repairs only this much.
const REST_MAX: Duration = Duration::from_secs(30);

/// How long a check waits for those of other owners: half of what a client waits for its answer.
const TURN_WAIT: Duration = Duration::from_secs(5);

/// What checks work with.
#[derive(Debug)]
pub(crate) struct DamageCheck {
    view: Arc<LogView>,
    identity: SharedIdentity,
    measures: Arc<Measures>,
    /// Where what was found goes.
    node: UnboundedSender<Suspected>,
    running: Arc<tokio::sync::Mutex<()>>,
    /// Owners with a check that runs or waits. Each has at most one, so they take turns.
    owners: Quota,
    /// When the next check may read the disk.
    rested: Mutex<Instant>,
    /// When a repair came to nothing last.
    fruitless: Mutex<Option<Instant>>,
    log: Logger,
}

/// Damage that was seen twice and that another node can repair.
#[derive(Debug)]
pub(crate) struct Suspected {
    /// Where the damaged batch begins.
    pub(crate) offset: Offset,
    /// The life of the storage group in which it was seen.
    pub(crate) generation: u64,
    /// No other check begins while this is held.
    pub(crate) lease: Lease,
}

/// The right to check; given back when it is dropped.
pub(crate) type Lease = tokio::sync::OwnedMutexGuard<()>;

fn busy() -> Refusal {
    let message = "another check, or the repair that came of one, goes on: ask again later";
    Refusal::new(Code::Busy, message)
}

fn down() -> Refusal {
    Refusal::new(Code::Unavailable, "the log is being recovered or repaired: ask again later")
}

fn internal(error: &dyn std::fmt::Display) -> Refusal {
    Refusal::new(Code::Internal, error.to_string())
}

impl DamageCheck {
    pub(crate) fn new(
        view: Arc<LogView>,
        identity: SharedIdentity,
        measures: Arc<Measures>,
        node: UnboundedSender<Suspected>,
        log: Logger,
    ) -> Self {
        let owners = Quota::new(COSTLY_REQUESTS_QUOTA);
        owners.count_in(identity.access.limits.of(CHECKS));
        Self {
            view,
            identity,
            measures,
            node,
            running: Arc::default(),
            owners,
            rested: Mutex::new(Instant::now()),
            fruitless: Mutex::default(),
            log,
        }
    }

    /// Looks at the segment that holds `offset`, in a task of its own: the client may go, and what
    /// is found is repaired all the same.
    ///
    /// # Errors
    /// The refusal to answer with. One that is known at once costs no task, so floods are cheap.
    pub(crate) fn check(
        self: &Arc<Self>,
        owner: Owner,
        offset: Offset,
    ) -> Result<impl Future<Output = Result<Checked, Refusal>> + use<>, Refusal> {
        self.reader_of(offset)?;
        let alone = self.owners.try_take_first(owner).ok_or_else(busy)?;
        let this = Arc::clone(self);
        let checking = spawn_here(async move {
            let _alone = alone;
            let lease = timeout(TURN_WAIT, Arc::clone(&this.running).lock_owned()).await;
            let lease = lease.map_err(|_| busy())?;
            let (committed, generation) = (this.view.committed(), this.view.generation());
            let reader = this.reader_of(offset)?;
            let read = this.read_rested(move || reader.check(offset, committed)).await;
            this.judge(read, offset, generation, lease).await
        });
        Ok(async { checking.await.unwrap_or_else(|error| Err(internal(&error))) })
    }

    /// Checks damage that one of the node's own reads has met. If the check is refused now, the
    /// next such read starts it.
    pub(crate) fn check_unasked(self: &Arc<Self>, offset: Offset) {
        drop(self.check(Owner::SERVER, offset));
    }

    /// Checks bytes that the disk has failed to read for a client. The error may pass, so it is no
    /// reason to stop this node for a repair of the last segment.
    pub(crate) fn check_unreadable(self: &Arc<Self>, offset: Offset) {
        if !self.is_in_last_segment(offset) {
            self.check_unasked(offset);
        }
    }

    /// Whether a repair would stop this node, while appends do not wait already.
    pub(crate) fn would_interrupt_appends(&self, offset: Offset) -> bool {
        let is_held_up = self.view.consensus().is_some_and(|status| !status.is_paced);
        !is_held_up && self.is_in_last_segment(offset)
    }

    fn is_in_last_segment(&self, offset: Offset) -> bool {
        let last = self.view.reader().and_then(|reader| reader.segments().pop());
        last.is_none_or(|last| offset >= last.header.base_offset)
    }

    /// The log, if it has committed `offset` and still keeps it.
    fn reader_of(&self, offset: Offset) -> Result<LogReader, Refusal> {
        // While the storage group is down, the reader's table is out of date.
        let reader =
            self.view.reader().filter(|_| self.view.consensus().is_some()).ok_or_else(down)?;
        let (start, committed) = (reader.start(), self.view.committed());
        if offset < start {
            return Err(Refusal::trimmed(offset, start));
        }
        if offset >= committed {
            return Err(Refusal::beyond_end(offset, committed));
        }
        Ok(reader)
    }

    /// Reads on another thread, once the disk has rested from the last check.
    async fn read_rested<T: Send + 'static>(
        &self,
        read: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Panicked> {
        let rested = || self.rested.lock();
        let until = *rested();
        sleep_until(until).await;
        let began = Instant::now();
        let read = workers::run(read).await;
        *rested() = Instant::now() + (began.elapsed() * REST_FACTOR).clamp(REST_MIN, REST_MAX);
        read
    }

    /// The last repair came to nothing: recovery read all of the suspected segment and
    /// found it whole.
    pub(crate) fn was_fruitless(&self) {
        *self.fruitless.lock() = Some(Instant::now());
        warn!(self.log, "a check found damage, and recovery found none: for a while no report of a \
            client starts a repair. Run `loglog verify`, and test this machine's memory and disk";
            "pause" => ?FRUITLESS_PAUSE);
    }

    /// Takes what was read around `offset` in that generation of the storage group.
    async fn judge(
        &self,
        read: Result<Result<SegmentCheck, ReadError>, Panicked>,
        offset: Offset,
        generation: u64,
        lease: Lease,
    ) -> Result<Checked, Refusal> {
        // A snapshot's files, or a repaired one, may have taken the place of what was read: that is
        // no damage.
        if self.view.generation() != generation || self.view.consensus().is_none() {
            return Err(down());
        }
        let SegmentCheck { header, path, damage, misread } = match read {
            Ok(Ok(checked)) => checked,
            Ok(Err(ReadError::Trimmed { start })) => return Err(Refusal::trimmed(offset, start)),
            Ok(Err(ReadError::BeyondEnd { end })) => return Err(Refusal::beyond_end(offset, end)),
            Ok(Err(ReadError::Io(failure))) if failure.is_shortage() => {
                let message = format!("{failure}: try again shortly");
                return Err(Refusal::new(Code::Unavailable, message));
            }
            Ok(Err(ReadError::Io(failure))) => {
                error!(self.log, "cannot read the log";
                    "offset" => offset.get(), "error" => %failure);
                return Err(internal(&failure));
            }
            Err(error) => return Err(internal(&error)),
        };
        let segment = header.base_offset;
        let checked = |verdict, damaged_at: Option<Offset>, message: String| Checked {
            verdict,
            segment: segment.get(),
            damaged_at: damaged_at.map(Offset::get),
            message,
        };
        if let Some(misread) = misread {
            warn!(self.log, "bytes of the log were wrong when read first, and right when read \
                again: test this machine's memory and disk";
                "segment" => %path.display(), "offset" => misread.offset.get(),
                "what" => misread.detail);
        }
        let Some(DamagedBatch { log_id, offset: at, detail }) = damage else {
            info!(self.log, "a reader reported damage in a segment, and a check found none";
                "segment" => %path.display(),
                "offset" => offset.get());
            let message =
                format!("the segment at {segment} is sound here, as far as it is committed");
            return Ok(checked(Verdict::Sound, None, message));
        };
        self.measures.found_damage();
        error!(self.log, "the log is damaged: a reader reported it, and a check confirmed it";
            "segment" => %path.display(), "offset" => at.get(), "batch" => %log_id,
            "what" => &detail);
        match self.who_mends(log_id, at).await {
            Ok(peer) => {
                let suspected = Suspected { offset: at, generation, lease };
                // A node that no longer listens is ending, and its next start finds this.
                let _ = self.node.send(suspected);
                let message = format!(
                    "{detail}; it is repaired from the other nodes now: node {peer} has it"
                );
                Ok(checked(Verdict::Repairing, Some(at), message))
            }
            Err(why) => {
                error!(self.log, "the damage cannot be repaired now: the node continues to serve";
                    "offset" => at.get(), "why" => &why);
                Ok(checked(Verdict::Damaged, Some(at), format!("{detail}; {why}")))
            }
        }
    }

    /// A node that gives the very batch, whole: so a repair that is begun now has something to go
    /// by. Else why there is none.
    async fn who_mends(&self, batch: LogId, at: Offset) -> Result<u32, String> {
        let fruitless = *self.fruitless.lock();
        if fruitless.is_some_and(|since| since.elapsed() < FRUITLESS_PAUSE) {
            return Err("a repair was tried just now and found nothing to repair: look at this \
                machine's memory and disk"
                .into());
        }
        let is_member = self.identity.member(self.identity.raft_id()).is_some();
        let others = self.identity.others();
        if !is_member || others.is_empty() {
            return Err("this node is alone and has nobody to repair it from: put back a whole \
                copy of the file while it is \
                down, or copy what can be read to another log"
                .into());
        }
        // The segment is written anew, and the old file kept aside. A node that waited for the
        // space could not even trim its log.
        let (needed, free) = (2 * self.identity.segment_bytes_max.get(), self.view.available());
        if free < needed {
            return Err(format!(
                "a repair needs {needed} bytes of disk space, and {free} are left"
            ));
        }
        let mut said = String::new();
        for peer in others {
            let id = peer.id.node();
            let mut source = BulkSource::new(Arc::clone(&self.identity), peer);
            match source.gives(batch, at).await {
                Ok(()) => return Ok(id.get()),
                Err(error) => said += &format!("; node {id}: {error}"),
            }
        }
        Err(format!("no other node gives a whole copy of it now{said}"))
    }
}
