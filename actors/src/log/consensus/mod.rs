//! Consensus actor: the shell around [`loglog_core::Consensus`].
//!
//! ```text
//!   Appends, AskEnd, Synced, tick ─► core ─► a list of effects ─► each is carried out, in order
//! ```
//!
//! Owns:   the node's `meta` file and the clock ticks.
//! Never:  decides, not even an order: [`Effect`] does.

mod effects;
mod handlers;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use actix::{Actor, AsyncContext, Handler, Message, SpawnHandle};
use loglog_core::payloads::Want;
use loglog_core::{Consensus as Core, Effect, Moment, Role, old_batches};
use loglog_platform::clock::{since_boot_ms, unix_ms};
use loglog_proto::{Index, RaftId, Term};
use loglog_runtime::context::Ctx;
use loglog_runtime::faults::{Fault, Faults, fail_as_told};
use loglog_runtime::handle::Handle;
use loglog_storage::{LogReader, Meta};
use serde_json::{Value, json};

use crate::failure::Fatal;
use crate::log::read_waiters::ReadWaiters;
use crate::log::segment_keeper::SegmentKeeper;
use crate::log::segment_writer::{SegmentWriter, SharedWriter};
use crate::log::upload_buffer::UploadBuffer;
use crate::measures::Measures;
use crate::messages::{ConsensusSlot, FetchPayloads, Synced};
use crate::peer::fetcher::Fetcher;
use crate::peer::links::Links;
use crate::peer::pace::Pace;
use crate::repair::check::DamageCheck;
use crate::repair::snapshot::SnapshotReceiver;
use crate::ticket::Ticket;
use crate::view::{LogView, PeerStatus};

/// The name of the one actor of this kind in a node.
pub const NAME: &str = "consensus";

/// Payloads that have been missing for so long are fetched. Uploads of a busy client may come some
/// milliseconds behind the leader's word, and what is fetched meanwhile is carried twice; a writer
/// that does not upload at all is not waited for (see the upload buffer).
const MISSING_INTERVAL: Duration = Duration::from_millis(8);

/// A node at rest ticks this many times less often, and saves the wake-ups.
const REST_TICKS: u32 = 10;

pub struct Consensus {
    core: Core<Ticket>,
    meta: Meta,
    parts: ConsensusParts,
    /// What is left to do of the last turn.
    effects: VecDeque<Effect<Ticket>>,
    /// A message to this actor says that the next turn is due.
    is_turn_due: bool,
    /// Role, term and leader as they were told last.
    standing: Option<(Role, Term, Option<RaftId>)>,
    /// Whether an alarm is set to fetch payloads that are missing.
    is_looking: bool,
    /// The timer of the next tick, if that comes late because the node is at rest.
    rest_tick: Option<SpawnHandle>,
    /// Where old batches lie that were asked for last.
    places: Arc<old_batches::BatchOffsets>,
}

/// What the actor works with.
pub struct ConsensusParts {
    /// This life of the storage group (S13).
    pub generation: u64,
    /// Where write groups go.
    pub writer: Handle<SegmentWriter>,
    /// Where a small one is written without going there.
    pub shared_writer: SharedWriter,
    /// Who removes what is trimmed.
    pub keeper: Handle<SegmentKeeper>,
    /// Where the writer finds this actor.
    pub own_slot: ConsensusSlot,
    /// Whom to tell that the log has grown.
    pub waiters: Handle<ReadWaiters>,
    /// Where payloads wait.
    pub uploads: Handle<UploadBuffer>,
    /// Bytes that the upload buffer holds.
    pub upload_bytes: Arc<AtomicUsize>,
    /// The other nodes.
    pub peers: Peers,
    /// Reads old batches for far-behind peers.
    pub reader: LogReader,
    /// Starts a repair if old batches are damaged.
    pub(crate) damage_check: Arc<DamageCheck>,
    /// Where watermarks are published.
    pub view: Arc<LogView>,
    /// What is counted and timed.
    pub measures: Arc<Measures>,
    /// Where the end of this process is asked for.
    pub fatal: Fatal,
    /// Time between Raft's ticks.
    pub tick: Duration,
    pub faults: Faults,
}

/// How the other nodes are reached.
#[derive(Clone)]
pub struct Peers {
    /// One link each.
    pub links: Arc<Links>,
    /// Gets payloads that no client brought.
    pub fetcher: Handle<Fetcher>,
    /// Gets a log that takes the place of ours.
    pub receiver: Handle<SnapshotReceiver>,
    /// How fast small payloads of old batches go to them.
    pub pace: Pace,
}

#[derive(Message)]
#[rtype(result = "()")]
struct Turn;

impl Consensus {
    /// The shell around `core`.
    pub fn new(core: Core<Ticket>, meta: Meta, parts: ConsensusParts) -> Self {
        Self {
            core,
            meta,
            parts,
            effects: VecDeque::new(),
            is_turn_due: false,
            standing: None,
            is_looking: false,
            rest_tick: None,
            places: Arc::default(),
        }
    }

    /// Has a turn follow what is queued now: the more is queued, the larger the batch.
    fn turn_soon(&mut self, ctx: &mut Ctx<Self>) {
        if !self.is_turn_due {
            self.is_turn_due = true;
            ctx.notify(Turn);
        }
    }

    /// Has consensus go on, and does what follows from that.
    fn turn(&mut self, ctx: &mut Ctx<Self>) {
        self.core.turn(moment(), &mut self.effects);
        while let Some(effect) = self.effects.pop_front() {
            if self.parts.fatal.is_reported() {
                // Nothing is written, said or acknowledged any more (S2). Tickets that are dropped
                // tell their clients that the outcome is open.
                return self.effects.clear();
            }
            self.carry_out(effect, ctx);
        }
        self.look_for_missing(ctx);
        if let Some(late) = self.rest_tick.take_if(|_| !self.core.is_at_rest()) {
            ctx.cancel_future(late);
            self.tick_later(ctx);
        }
    }

    /// While payloads are missing, looks again and again, and fetches what clients do not bring.
    fn look_for_missing(&mut self, ctx: &mut Ctx<Self>) {
        if self.is_looking {
            return;
        }
        let Some(wants) = self.core.overdue() else { return };
        if let Some(first) = wants.first() {
            self.fetch_from(first.log_id.index, wants);
        }
        self.is_looking = true;
        ctx.run_later(MISSING_INTERVAL, |consensus, ctx| {
            consensus.is_looking = false;
            consensus.look_for_missing(ctx);
            if !consensus.is_looking {
                // Nothing is missing any more.
                consensus.fetch_from(Index::new(u64::MAX), Vec::new());
            }
        });
    }

    fn fetch_from(&self, first: Index, wants: Vec<Want>) {
        let (wanted_from, leader) = (Some(first), self.core.status().leader);
        // A fetcher that is down is asked again at the next look.
        let _ = self.parts.peers.fetcher.tell(FetchPayloads { wants, wanted_from, leader });
    }

    /// Shows how the other members stand.
    fn publish_peers(&self) {
        let (committed, parts) = (self.core.status().committed, &self.parts);
        let peers = self.core.peers().into_iter();
        let peers = peers.map(|peer| PeerStatus::of(peer, committed, &parts.reader, parts.tick));
        self.parts.view.publish_peers(peers.collect());
    }

    fn observe(&self) -> Value {
        let status = self.core.status();
        json!({
            "role": format!("{:?}", status.role).to_lowercase(),
            "term": status.term.round(),
            "leader": status.leader.map(|leader| leader.node().get()),
            "commit_index": status.committed.index.get(),
            "committed": status.committed.offset.get(),
            "durable": status.durable.get(),
            "in_flight_batches": status.in_flight,
            "queued": status.queued,
            "writers": status.writers,
            "generation": self.parts.generation,
        })
    }

    fn synced(&mut self, synced: Synced) {
        self.core.synced(synced.group);
        self.core.set_available(synced.available);
        if synced.is_sealed {
            self.core.segment_sealed();
        }
    }

    fn tick_interval(&self) -> Duration {
        self.parts.tick * if self.core.is_at_rest() { REST_TICKS } else { 1 }
    }

    fn tick_later(&mut self, ctx: &mut Ctx<Self>) {
        // Armed anew after each tick: time lost to a stall is not made up for in a burst (S18).
        let timer = ctx.run_later(self.tick_interval(), |consensus, ctx| {
            consensus.rest_tick = None;
            consensus.parts.peers.links.correct(|admission| consensus.core.correct(admission));
            consensus.core.tick();
            consensus.turn(ctx);
            consensus.publish_peers();
            consensus.parts.view.publish_cursors(consensus.core.cursors());
            consensus.tick_later(ctx);
        });
        self.rest_tick = self.core.is_at_rest().then_some(timer);
    }
}

impl Actor for Consensus {
    type Context = Ctx<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.parts.faults.on_start(NAME);
        ctx.show(Self::observe);
        // Before the first group is on its way: the writer may be through with it before anybody
        // else goes on.
        self.parts.own_slot.set(Some(Arc::new(ctx.this())));
        if self.meta.is_in_doubt() {
            self.parts.peers.links.note_copy();
        }
        self.parts.peers.links.correct(|admission| {
            admission.forget_uncompared();
            self.core.correct(admission);
            true
        });
        self.parts.peers.links.set_life(self.core.status().accepted.life);
        self.parts.view.publish_names(self.core.named_writers(), self.core.slowest_cursor());
        self.turn(ctx);
        self.parts.view.publish_cursors(self.core.cursors());
        self.tick_later(ctx);
    }

    fn stopped(&mut self, _ctx: &mut Self::Context) {
        if !self.parts.fatal.is_reported() {
            self.save("the mark", Meta::sync);
        }
    }
}

impl Handler<Turn> for Consensus {
    type Result = ();

    fn handle(&mut self, _turn: Turn, ctx: &mut Self::Context) {
        let begun = ctx.begin::<Turn>();
        self.is_turn_due = false;
        self.turn(ctx);
        ctx.end(begun);
    }
}

impl Handler<Fault> for Consensus {
    type Result = ();

    fn handle(&mut self, Fault(how): Fault, ctx: &mut Self::Context) {
        fail_as_told(how, ctx);
    }
}

fn moment() -> Moment {
    Moment { unix_ms: unix_ms(), steady_ms: since_boot_ms() }
}
