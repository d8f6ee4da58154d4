//! Segment writer actor: makes write groups durable, one after the other, in its own thread.
//!
//! ```text
//!     Consensus ─► Write ─► (own thread) ─► one write, one sync ─► Synced ─► Consensus
//!              └──────── a small group, nobody else waiting ─► written by consensus itself
//! ```
//!
//! Owns:   the active segment; one write and one sync per group (S3).
//! Keeps:  a group is reported only after its sync; after a failed write or sync nothing is
//!         reported any more (S2). One thread writes at a time, and groups are written in their
//!         order.
//! Never:  learns what is committed.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};

use loglog_platform::clock::now_us;
use loglog_runtime::workers;
// Not `parking_lot`: poisoning keeps everybody from a writer that has panicked in mid-write.
use std::sync::{Arc, Mutex, MutexGuard, TryLockError};
use std::time::{Duration, Instant};

use actix::{Actor, AsyncContext, Handler, Message};
use loglog_core::{Truncation, WriteGroup};
use loglog_proto::Offset;
use loglog_runtime::context::Ctx;
use loglog_runtime::faults::{Fault, Faults, fail_as_told};
use loglog_storage::{Encoder, Encoding, LogReader, LogWriter, WriteError};
use serde_json::{Value, json};
use slog::{Logger, info, warn};

use crate::failure::Fatal;
use crate::measures::Measures;
use crate::messages::{Available, ConsensusSlot, Synced};
use crate::view::LogView;

/// The name of the one actor of this kind in a node.
pub const NAME: &str = "segment-writer";

/// How often free space is looked at while there is little, or while groups wait for it.
const SPACE_INTERVAL: Duration = Duration::from_millis(200);
/// The same while more than [`PLENTY_BYTES`] are free: an idle node should seldom wake.
const PLENTY_INTERVAL: Duration = Duration::from_secs(3);
const PLENTY_BYTES: u64 = 4 << 30;

/// The file system is asked how much it has left after so many bytes or so long,
/// whichever comes first.
const ASKED_AFTER: u64 = 1 << 20;
const ASKED_WITHIN: Duration = Duration::from_millis(20);

pub struct SegmentWriter(SharedWriter);

/// The writer of the log, for the actor of that name and for consensus: one uses it at a time.
#[derive(Clone)]
pub struct SharedWriter {
    state: Arc<Mutex<WriterState>>,
    encoder: Option<Encoder>,
}

struct WriterState {
    writer: LogWriter,
    parts: WriterParts,
    /// Groups that wait; empty unless the disk is full, or the system short of something.
    held: VecDeque<WriteGroup>,
    /// Whether it was told that they wait.
    is_waiting: bool,
    /// Whether it is the disk that they wait for.
    is_disk_full: bool,
    /// Base of the active segment.
    active: Option<Offset>,
    /// Groups made durable.
    groups: u64,
    /// Bytes that new entries may still take, when the file system was asked, and what
    /// was written since.
    free: u64,
    asked: Instant,
    since: u64,
}

/// What the actor works with.
pub struct WriterParts {
    /// This life of the storage group (S13).
    pub generation: u64,
    /// Whether a worker encodes large groups. Without a spare core that only costs memory.
    pub encodes_ahead: bool,
    /// Whom to tell what is durable.
    pub consensus: ConsensusSlot,
    /// Shows when a segment was sealed.
    pub reader: LogReader,
    /// Where free space is published.
    pub view: Arc<LogView>,
    /// Where the end of this process is asked for.
    pub fatal: Fatal,
    /// Log bytes written, for the keeper, which works while the disk is idle.
    pub written: Arc<AtomicU64>,
    /// What is counted and timed.
    pub measures: Arc<Measures>,
    pub faults: Faults,
}

/// Make this group durable.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct Write {
    /// Of which life of the storage group (S13).
    pub generation: u64,
    pub group: WriteGroup,
    /// From [`SharedWriter::encode_ahead`].
    pub encoding: Option<Arc<Encoding>>,
}

impl SharedWriter {
    /// Lets an actor and consensus take turns with `writer`.
    pub fn new(writer: LogWriter, parts: WriterParts) -> Self {
        let active = parts.reader.segment_base_at_or_before(writer.end());
        let encoder = parts.encodes_ahead.then(|| writer.encoder());
        let state = Arc::new(Mutex::new(WriterState {
            writer,
            parts,
            held: VecDeque::new(),
            is_waiting: false,
            is_disk_full: false,
            active,
            groups: 0,
            free: 0,
            asked: Instant::now(),
            since: ASKED_AFTER,
        }));
        Self { state, encoder }
    }

    /// Has a worker encode a large group, if the writer is busy with another.
    pub fn encode_ahead(&self, group: &WriteGroup) -> Option<Arc<Encoding>> {
        let encoding = self.encoder.as_ref().filter(|_| group.is_second)?.begin(&group.batches)?;
        let work = Arc::downgrade(&encoding);
        // The writer takes the result, or does the work itself if no worker is free.
        drop(workers::run(move || work.upgrade().map(|it| it.run())));
        Some(encoding)
    }

    /// Writes a group here and now, unless somebody else is writing or groups are held: then it
    /// is given back.
    ///
    /// # Errors
    /// The group, which is to go to the actor.
    pub fn write_now(&self, group: WriteGroup, log: &Logger) -> Result<Option<Synced>, WriteGroup> {
        let mut state = match self.state.try_lock() {
            Ok(state) if state.held.is_empty() => state,
            // A panic while writing ends the group of actors, and this group of entries with it.
            Ok(_) | Err(TryLockError::WouldBlock | TryLockError::Poisoned(_)) => return Err(group),
        };
        state.held.push_back(group);
        Ok(state.write_held(log).pop())
    }

    fn lock(&self) -> MutexGuard<'_, WriterState> {
        self.state.lock().expect("a panic while writing ends the actor")
    }
}

impl WriterState {
    /// Writes what is held, as far as space allows; says what of it is synced.
    fn write_held(&mut self, log: &Logger) -> Vec<Synced> {
        let mut synced = Vec::new();
        while let Some(group) = self.held.front_mut() {
            if self.parts.fatal.is_reported() {
                // Nothing may be acknowledged any more, whatever could still be written (S2).
                self.held.clear();
                break;
            }
            let result = match group.truncate {
                Some(Truncation { first_removed, to, last }) => {
                    self.writer.truncate(first_removed, to, last)
                }
                None => Ok(()),
            };
            group.truncate.take_if(|_| result.is_ok());
            let (before, began) = (self.writer.end(), now_us());
            let result = result.and_then(|()| self.writer.write(&group.batches));
            let bytes = (self.writer.end() - before).get();
            self.parts.written.fetch_add(bytes, Ordering::Relaxed);
            match result {
                Ok(_) => {
                    let number = group.number;
                    let entries: usize =
                        group.batches.iter().map(|batch| batch.entries.len()).sum();
                    self.parts.measures.synced(began, entries as u64, bytes);
                    self.groups += 1;
                    self.held.pop_front();
                    let took = Duration::from_micros(now_us().saturating_sub(began));
                    synced.push(self.report(number, bytes, took));
                }
                Err(WriteError::Shortage { failure, .. }) => {
                    let done = self.writer.end();
                    group.batches = group
                        .batches
                        .iter()
                        .filter(|batch| batch.offset >= done || group.truncate.is_some())
                        .cloned()
                        .collect();
                    let is_told = std::mem::replace(&mut self.is_waiting, true);
                    self.is_disk_full = failure.is_disk_full();
                    match self.is_disk_full {
                        _ if is_told => {}
                        true => {
                            warn!(log, "the disk is full: appends wait until it has space";
                                "error" => %failure)
                        }
                        false => {
                            warn!(log, "the system lacks what writing needs: appends wait until it \
                                is there";
                                "error" => %failure);
                        }
                    }
                    break;
                }
                Err(error) => {
                    self.held.clear();
                    self.parts.fatal.report(format!("cannot write the log: {error}"));
                    break;
                }
            }
        }
        synced
    }

    fn observe(&self) -> Value {
        let durable = self.writer.durable();
        json!({
            "segment": self.active.map(Offset::get),
            "written": self.writer.end().get(),
            "durable": durable.end.get(),
            "last": durable.last.to_string(),
            "groups": self.groups,
            "held_groups": self.held.len(),
        })
    }

    /// Bytes that new entries may still take, after so many more were written. The file system is
    /// not asked for each group.
    fn available(&mut self, written: u64) -> u64 {
        self.since += written;
        let is_known = self.since < ASKED_AFTER && self.asked.elapsed() < ASKED_WITHIN;
        self.free = if is_known { self.free.saturating_sub(written) } else { self.look() };
        self.free
    }

    fn look(&mut self) -> u64 {
        (self.asked, self.since) = (Instant::now(), 0);
        self.writer.available()
    }

    fn report(&mut self, group: u64, bytes: u64, took: Duration) -> Synced {
        let active = self.parts.reader.segment_base_at_or_before(self.writer.end());
        let is_sealed = active != self.active;
        self.active = active;
        let available = self.available(bytes);
        self.parts.view.publish_available(available);
        Synced { generation: self.parts.generation, group, took, available, is_sealed }
    }

    /// Writes what is held, and tells consensus.
    fn write_and_tell(&mut self, log: &Logger) {
        for synced in self.write_held(log) {
            if let Some(consensus) = self.parts.consensus.get() {
                // A consensus that is gone takes this actor with it.
                let _ = consensus.tell(synced);
            }
        }
    }

    fn look_at_space(&mut self, log: &Logger) {
        if !self.held.is_empty() {
            self.write_and_tell(log);
            if self.held.is_empty() {
                self.is_waiting = false;
                info!(log, "writing again: appends continue");
            }
        }
        self.free = self.look();
        let is_disk_full = self.is_disk_full && !self.held.is_empty();
        let available = if is_disk_full { 0 } else { self.free };
        self.parts.view.publish_available(available);
        if let Some(consensus) = self.parts.consensus.get() {
            // As above.
            let _ = consensus.tell(Available(available));
        }
    }
}

impl SegmentWriter {
    /// The actor that writes with it.
    pub const fn new(writer: SharedWriter) -> Self {
        Self(writer)
    }

    fn look(&mut self, ctx: &mut Ctx<Self>) {
        let mut state = self.0.lock();
        state.look_at_space(ctx.log());
        let is_plenty = state.held.is_empty() && state.free > PLENTY_BYTES;
        ctx.run_later(if is_plenty { PLENTY_INTERVAL } else { SPACE_INTERVAL }, Self::look);
    }
}

impl Actor for SegmentWriter {
    type Context = Ctx<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.0.lock().parts.faults.on_start(NAME);
        ctx.show(|writer| writer.0.lock().observe());
        ctx.run_later(SPACE_INTERVAL, Self::look);
    }
}

impl Handler<Write> for SegmentWriter {
    type Result = ();

    fn handle(&mut self, write: Write, ctx: &mut Self::Context) {
        let mut state = self.0.lock();
        if write.generation != state.parts.generation {
            return;
        }
        let waits_for_space = !state.held.is_empty();
        state.held.push_back(write.group);
        if !waits_for_space {
            if let Some(encoding) = write.encoding {
                state.writer.offer(encoding);
            }
            state.write_and_tell(ctx.log());
        }
    }
}

impl Handler<Fault> for SegmentWriter {
    type Result = ();

    fn handle(&mut self, Fault(how): Fault, ctx: &mut Self::Context) {
        // While nobody else can write, as in a write.
        let _state = self.0.lock();
        fail_as_told(how, ctx);
    }
}
