//! Log view: what every actor may know of the log without asking anybody.
//!
//! Owns:   the published watermarks, the reader, and how consensus stood last.
//! Keeps:  `committed` never sinks, and never passes what consensus handed out (S16).
//! Never:  decides; consensus publishes, the others look.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use loglog_core::log::names::{Cursor, HoldSet, NamedWriters, Positions};
use loglog_core::log::retention::Overdue;
use loglog_core::{Committed, ConsensusStatus, PeerProgress, Role};
use loglog_proto::error::{Code, Refusal};
use loglog_proto::health::Trouble;
use loglog_proto::manage::MemberStatus;
use loglog_proto::response::Hold;
use loglog_proto::{Index, Offset, RaftId, WriterId};
use loglog_storage::LogReader;
use parking_lot::Mutex;
use tokio::sync::Notify;

/// A status of consensus expires this many ticks after the next one was due: about two election
/// timeouts.
const STATUS_TICKS: u32 = 19;

/// How another member stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerStatus {
    pub id: RaftId,
    /// How far it is behind, where this node leads.
    pub lag: Option<Lag>,
    /// For how long it was not heard; `None` for never.
    pub silent: Option<Duration>,
}

/// How far a peer is behind what is committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lag {
    /// The last batch that it surely holds.
    pub matched: Index,
    /// Committed batches that it may lack.
    pub batches: u64,
    /// Their bytes; about as many, where the peer is so far behind that they are no
    /// longer in memory.
    pub bytes: u64,
}

/// A cursor's name as health, metrics and the page show it.
fn shown(name: &Arc<str>) -> Arc<str> {
    match loglog_proto::urls::shown_cursor(name) {
        std::borrow::Cow::Borrowed(_) => Arc::clone(name),
        std::borrow::Cow::Owned(hidden) => hidden.into(),
    }
}

/// All cursors, with the log's ends at the same moment. Against a later start, a cursor that has
/// moved on in time would look lost.
#[derive(Debug)]
pub(crate) struct CursorSnapshot {
    pub(crate) start: Offset,
    pub(crate) committed: Offset,
    /// The slowest first.
    pub(crate) cursors: Vec<Cursor>,
}

/// Shared by the actors of one node.
#[derive(Debug, Default)]
pub struct LogView {
    committed: AtomicU64,
    committed_index: AtomicU64,
    users_end: AtomicU64,
    available: AtomicU64,
    generation: AtomicU64,
    torn_bytes: AtomicU64,
    reader: Mutex<Option<LogReader>>,
    /// How consensus stood last, and until when that counts. If it publishes nothing until then, it
    /// hangs, perhaps with its disk.
    consensus: Mutex<Option<(ConsensusStatus, Instant)>>,
    peers: Mutex<Vec<PeerStatus>>,
    waits_for: Mutex<Option<Trouble>>,
    hold: Mutex<Option<Hold>>,
    holding: Mutex<Vec<String>>,
    is_overdue: AtomicBool,
    /// With the cursor that is furthest behind.
    names: Mutex<(NamedWriters, Option<Cursor>)>,
    holds: Mutex<(HoldSet, Positions)>,
    overdue: Mutex<Overdue>,
    cursors: Mutex<Option<Arc<CursorSnapshot>>>,
    /// `grown` is notified when more than this is committed; 0 while nobody waits.
    awaited: AtomicU64,
    grown: Notify,
}

impl LogView {
    /// Next byte to be committed, as far as this node knows.
    #[must_use]
    pub fn committed(&self) -> Offset {
        Offset::new(self.committed.load(Ordering::Acquire))
    }

    /// The last batch committed, as far as this node knows.
    #[must_use]
    pub fn committed_index(&self) -> Index {
        Index::new(self.committed_index.load(Ordering::Acquire))
    }

    /// No committed entry of a user lies behind this offset, where an entry ends.
    pub(crate) fn users_end(&self) -> Offset {
        let committed = self.committed();
        committed.min(Offset::new(self.users_end.load(Ordering::Acquire)))
    }

    /// Comes before the commit that it belongs to.
    pub(crate) fn publish_users_end(&self, end: Offset) {
        self.users_end.store(end.get(), Ordering::Release);
    }

    /// First byte kept.
    #[must_use]
    pub fn start(&self) -> Offset {
        self.reader().map_or(Offset::ZERO, |reader| reader.start())
    }

    /// Reads committed bytes; outlives a restart of the storage group. `None` before
    /// the first recovery.
    #[must_use]
    pub fn reader(&self) -> Option<LogReader> {
        self.reader.lock().clone()
    }

    /// How consensus stood last; `None` while the storage group is down. While consensus
    /// [is stuck](Self::is_stuck), the status names no leader.
    #[must_use]
    pub fn consensus(&self) -> Option<ConsensusStatus> {
        let (mut status, due) = (*self.consensus.lock())?;
        if self.is_stuck_at(due) {
            status.leader = None;
            if status.role == Role::Leader {
                status.role = Role::Follower;
            }
        }
        Some(status)
    }

    /// Whether the status of consensus has expired, so that the other members may have elected
    /// another leader. Nobody can take over from a node that is alone, so its clients wait.
    #[must_use]
    pub fn is_stuck(&self) -> bool {
        let due = self.consensus.lock().map(|(_, due)| due);
        due.is_some_and(|due| self.is_stuck_at(due))
    }

    fn is_stuck_at(&self, due: Instant) -> bool {
        Instant::now() >= due && !self.peers.lock().is_empty()
    }

    /// Whether this node gets what is new in the log.
    pub(crate) fn is_current(&self) -> bool {
        self.consensus.lock().is_some_and(|(it, due)| it.is_current && Instant::now() < due)
    }

    /// Why nothing of the log is given to readers: another node has committed another one, and
    /// nobody leads by whom this node could know which is right (S40).
    pub(crate) fn contradiction(&self) -> Option<Refusal> {
        let contradicted = self.consensus().filter(ConsensusStatus::is_contradicted)?;
        Some(Refusal::new(Code::Unavailable, contradicted.trouble().unwrap_or_default()))
    }

    /// How the other members stand, as consensus saw them at its last tick; empty while it is down.
    #[must_use]
    pub fn peers(&self) -> Vec<PeerStatus> {
        self.peers.lock().clone()
    }

    /// Adds how many bytes each member lacks where it is known how many batches.
    pub(crate) fn measure_lags(&self, members: &mut [MemberStatus]) {
        let peers = self.peers();
        let bytes = |node| {
            let peer = peers.iter().find(|peer| peer.id.node().get() == node);
            peer.and_then(|peer| peer.lag).map(|lag| lag.bytes)
        };
        for member in members {
            member.lag_bytes = match member.lag {
                Some(0) => Some(0),
                lag => lag.and_then(|_| bytes(member.node)),
            };
        }
    }

    /// What the log waits for before it can be opened: other nodes, or a repair.
    #[must_use]
    pub fn waits_for(&self) -> Option<Trouble> {
        self.waits_for.lock().clone()
    }

    /// Free bytes for new entries, as the segment writer saw them last.
    #[must_use]
    pub fn available(&self) -> u64 {
        self.available.load(Ordering::Relaxed)
    }

    /// How often the log went through recovery.
    #[must_use]
    pub fn generation(&self) -> u64 {
        self.generation.load(Ordering::Relaxed)
    }

    /// Torn bytes cut by those recoveries.
    #[must_use]
    pub fn torn_bytes(&self) -> u64 {
        self.torn_bytes.load(Ordering::Relaxed)
    }

    /// A recovery has ended.
    pub(crate) fn recovered(&self, generation: u64, reader: LogReader, torn_bytes: u64) {
        *self.reader.lock() = Some(reader);
        *self.waits_for.lock() = None;
        self.generation.store(generation, Ordering::Relaxed);
        self.torn_bytes.fetch_add(torn_bytes, Ordering::Relaxed);
    }

    pub(crate) fn publish_committed(&self, committed: Committed) {
        self.committed.fetch_max(committed.offset.get(), Ordering::AcqRel);
        self.committed_index.fetch_max(committed.index.get(), Ordering::AcqRel);
        if (1..committed.offset.get()).contains(&self.awaited.load(Ordering::Acquire)) {
            self.awaited.store(0, Ordering::Release);
            self.grown.notify_one();
        }
    }

    /// Waits until more than `offset` is committed. Only one task may wait.
    pub(crate) async fn committed_beyond(&self, offset: Offset) {
        self.awaited.store(offset.get(), Ordering::Release);
        while self.committed() <= offset {
            self.grown.notified().await;
        }
    }

    /// The cursor that holds retention back, while this node leads.
    pub(crate) fn hold(&self) -> Option<Hold> {
        self.hold.lock().clone()
    }

    /// The `count` slowest of the cursors that hold retention back, while this node leads.
    pub(crate) fn holding(&self, count: usize) -> Vec<String> {
        self.holding.lock().iter().take(count).cloned().collect()
    }

    /// Whether the last entries stay beyond `keep.age_max`, while this node leads.
    pub(crate) fn is_overdue(&self) -> bool {
        self.is_overdue.load(Ordering::Relaxed)
    }

    pub(crate) fn publish_retention(
        &self,
        hold: Option<Hold>,
        holding: Vec<String>,
        is_overdue: bool,
    ) {
        *self.holding.lock() = holding;
        self.is_overdue.store(is_overdue, Ordering::Relaxed);
        *self.hold.lock() = hold;
    }

    pub(crate) fn name_of(&self, writer: WriterId) -> Option<Arc<str>> {
        self.names.lock().0.get(&writer).cloned()
    }

    /// The cursor that has lost the most bytes to trims, and how many.
    pub(crate) fn lost_cursor(&self) -> Option<(Arc<str>, u64)> {
        let (offset, name) = self.names.lock().1.clone()?;
        let start = self.start();
        (offset < start).then(|| (shown(&name), (start - offset).get()))
    }

    pub(crate) fn holds(&self) -> HoldSet {
        Arc::clone(&self.holds.lock().0)
    }

    pub(crate) fn positions(&self) -> Positions {
        Arc::clone(&self.holds.lock().1)
    }

    pub(crate) fn overdue(&self) -> Overdue {
        *self.overdue.lock()
    }

    pub(crate) fn publish_overdue(&self, overdue: Overdue) {
        *self.overdue.lock() = overdue;
    }

    pub(crate) fn publish_names(
        &self,
        writers: &NamedWriters,
        slowest: Option<&Cursor>,
        holds: &HoldSet,
        positions: &Positions,
    ) {
        *self.holds.lock() = (Arc::clone(holds), Arc::clone(positions));
        *self.names.lock() = (Arc::clone(writers), slowest.cloned());
    }

    /// The cursors at the last tick of consensus; `None` before its first start.
    pub(crate) fn cursors(&self) -> Option<Arc<CursorSnapshot>> {
        self.cursors.lock().clone()
    }

    /// Copies all cursors, so it is for ticks, and too slow for each commit.
    pub(crate) fn publish_cursors<'a>(&self, cursors: impl Iterator<Item = &'a Cursor>) {
        let (start, committed) = (self.start(), self.committed());
        let cursors = cursors.map(|(offset, name)| (*offset, shown(name))).collect();
        let snapshot = CursorSnapshot { start, committed, cursors };
        *self.cursors.lock() = Some(Arc::new(snapshot));
    }

    /// Shows how consensus stands. It does so again after `interval` at the latest.
    pub(crate) fn publish_status(
        &self,
        status: ConsensusStatus,
        interval: Duration,
        tick: Duration,
    ) {
        *self.consensus.lock() = Some((status, Instant::now() + interval + STATUS_TICKS * tick));
    }

    pub(crate) fn publish_peers(&self, peers: Vec<PeerStatus>) {
        *self.peers.lock() = peers;
    }

    pub(crate) fn publish_wait(&self, what: Trouble) {
        *self.waits_for.lock() = Some(what);
    }

    pub(crate) fn publish_available(&self, bytes: u64) {
        self.available.store(bytes, Ordering::Relaxed);
    }

    pub(crate) fn publish_down(&self) {
        *self.consensus.lock() = None;
        self.peers.lock().clear();
    }
}

impl PeerStatus {
    /// What consensus knows of a peer, in bytes and time.
    pub(crate) fn of(
        peer: PeerProgress,
        committed: Committed,
        reader: &LogReader,
        tick: Duration,
    ) -> Self {
        let behind = |matched: Index| {
            let batches = committed.index.get().saturating_sub(matched.get());
            let end = peer.matched_end.unwrap_or_else(|| about(matched, committed, reader));
            Lag { matched, batches, bytes: committed.offset.get().saturating_sub(end.get()) }
        };
        let silent = peer.silent_ticks.and_then(|ticks| u32::try_from(ticks).ok());
        Self {
            id: peer.id,
            lag: peer.matched.map(behind),
            silent: silent.map(|ticks| tick * ticks),
        }
    }
}

/// Where the batch `index` ends, about: as if all batches of its segment and of those behind it
/// were equally long.
fn about(index: Index, committed: Committed, reader: &LogReader) -> Offset {
    let Some(segment) = reader.segment_of_index(index) else { return reader.start() };
    let (first, base) = (segment.header.base_index.get(), segment.header.base_offset.get());
    let batches = u128::from((committed.index.get() + 1).saturating_sub(first).max(1));
    let bytes = u128::from(committed.offset.get().saturating_sub(base));
    let before = u128::from((index.get() + 1).saturating_sub(first));
    Offset::new(base + u64::try_from(bytes * before / batches).unwrap_or(u64::MAX - base))
}
