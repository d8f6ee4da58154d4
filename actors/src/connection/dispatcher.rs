//! Dispatcher actor: the short path of small appends, for all connections of one thread.
//!
//! ```text
//!   ready sockets ─► one round ─► one Appends ─► Consensus ─► one Replies ─► sockets
//! ```
//!
//! Most clients have one append in flight. It costs no turn of its connection's actor, no
//! allocation and no look at the clock: a round pays these once.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use actix::{Actor, Handler, StreamHandler};
use bytes::BytesMut;
use foldhash::fast::FixedState;
use futures_util::FutureExt as _;
use futures_util::StreamExt as _;
use futures_util::stream::{poll_fn, unfold};
use loglog_core::{Answer, Append};
use loglog_ingress::Owner;
use loglog_ingress::limits::client::ROUND_APPENDS_MAX;
use loglog_proto::RequestId;
use loglog_proto::response::{Response, ResponseBody};
use loglog_runtime::context::Ctx;
use loglog_runtime::faults::{Fault, fail_as_told};
use loglog_runtime::handle::Handle;
use loglog_runtime::portions;
use serde_json::json;
use tokio::task::unconstrained;

use super::awake::Awake;
use super::lane::{Lane, ReadyLanes, Taken};
use super::quotas::Credit;
use super::services::unavailable;
use crate::messages::{Appends, ConsensusSlot};
use crate::state::NodeState;
use crate::ticket::{Replies, Route, Ticket, answer_all, internal_client};

/// The name of the first thread's. The others have their thread's number behind it.
pub(crate) const NAME: &str = "dispatcher";

/// Memory that many small payloads share. It is free again when all of them are written.
const BUFFER_BYTES: usize = 64 << 10;

/// What outlives a restart.
#[derive(Clone)]
pub(super) struct DispatcherParts {
    pub(super) name: String,
    pub(super) ready: Arc<ReadyLanes>,
    /// Numbers the appends, so that an answer from before a restart fits none after it.
    pub(super) counter: Arc<AtomicU64>,
    pub(super) consensus: ConsensusSlot,
    pub(super) state: Arc<NodeState>,
    pub(super) busy_poll: Duration,
}

pub(super) struct Dispatcher {
    parts: DispatcherParts,
    /// For consensus all its appends have one client, so their answers come in one message.
    client: u64,
    this: Option<Arc<Handle<Self>>>,
    awake: Arc<Awake>,
    /// The lanes that are being read.
    round: Vec<Arc<Lane>>,
    in_flight: HashMap<u64, InFlight, FixedState>,
    received: BytesMut,
    payloads: BytesMut,
    encoded: BytesMut,
}

struct InFlight {
    lane: Arc<Lane>,
    id: RequestId,
    _credit: Credit,
}

/// Some sockets are ready.
struct Round;

impl Dispatcher {
    pub(super) fn new(parts: DispatcherParts) -> Self {
        let (this, round, in_flight, received, payloads, encoded) = Default::default();
        let (client, awake) = (internal_client(), Arc::new(Awake::new(parts.busy_poll)));
        Self { parts, client, this, awake, round, in_flight, received, payloads, encoded }
    }

    /// Reads each ready socket once.
    fn collect(&mut self, ctx: &Ctx<Self>) -> Vec<(Ticket, Append)> {
        let this = self.this.get_or_insert_with(|| Arc::new(ctx.this()));
        self.parts.ready.move_to(&mut self.round);
        let mut appends = Vec::with_capacity(self.round.len());
        let mut last: Option<(Owner, Arc<Route>)> = None;
        let mut lanes = self.round.iter();
        while appends.len() < ROUND_APPENDS_MAX
            && let Some(lane) = lanes.next()
        {
            lane.receive(&mut self.received, ctx.turn_began_us(), |taken| {
                let Taken { id, owner, mut append, credit } = taken;
                // Copied, or it would keep bytes in memory for which nobody has paid.
                if !self.payloads.try_reclaim(append.payload.len()) {
                    self.payloads = BytesMut::with_capacity(BUFFER_BYTES);
                }
                self.payloads.extend_from_slice(&append.payload);
                append.payload = self.payloads.split().freeze();
                last.take_if(|(other, _)| *other != owner);
                let (_, route) = last.get_or_insert_with(|| {
                    let state = Arc::clone(&self.parts.state);
                    (owner, Route::bare(self.client, owner, Arc::clone(this) as _, state))
                });
                let number = self.parts.counter.fetch_add(1, Relaxed);
                let in_flight = InFlight { lane: Arc::clone(lane), id, _credit: credit };
                self.in_flight.insert(number, in_flight);
                appends.push((Ticket::new(route, RequestId::new(number)), append));
            });
        }
        self.parts.ready.put_back(lanes.cloned());
        self.round.clear();
        appends
    }
}

/// Hands checked appends to consensus, or refuses them while it restarts.
pub(super) fn propose(consensus: &ConsensusSlot, appends: Vec<(Ticket, Append)>) {
    if appends.is_empty() {
        return;
    }
    match consensus.get() {
        // What is lost in a dying actor's mailbox is answered by its tickets.
        Some(consensus) => drop(consensus.tell(Appends(appends))),
        None => answer_all(appends.into_iter().map(|it| (it.0, Answer::Refused(unavailable())))),
    }
}

impl Actor for Dispatcher {
    type Context = Ctx<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.parts.state.faults.on_start(&self.parts.name);
        ctx.show(|it| json!({ "appends_in_flight": it.in_flight.len() }));
        let ready = Arc::clone(&self.parts.ready);
        let rounds = poll_fn(move |task| ready.poll_any(task).map(|()| Some(Round)));
        let rounds = unfold((rounds, Arc::clone(&self.awake)), async |(mut rounds, awake)| {
            let round = awake.wait_for(rounds.next()).await?;
            Some((round, (rounds, awake)))
        });
        portions::add_stream(ctx, rounds);
    }
}

impl StreamHandler<Round> for Dispatcher {
    fn handle(&mut self, _round: Round, ctx: &mut Self::Context) {
        let begun = ctx.begin::<Round>();
        // tokio would end a round after 128 reads.
        let appends = unconstrained(async { self.collect(ctx) }).now_or_never();
        // In this turn, so that they are ahead of what a connection passes on after them.
        propose(&self.parts.consensus, appends.expect("it waits for nothing"));
        if !self.parts.ready.is_empty() {
            ctx.give_way();
        }
        ctx.end(begun);
    }
}

impl Handler<Replies> for Dispatcher {
    type Result = ();

    fn handle(&mut self, Replies(replies): Replies, _ctx: &mut Self::Context) {
        // The credit returns here, before the answer leaves.
        let known = |reply: Response| {
            let InFlight { lane, id, .. } = self.in_flight.remove(&reply.id.get())?;
            Some((lane, id, reply.body))
        };
        let mut answers = replies.into_iter().filter_map(known).peekable();
        let (mut count, mut appended) = (0, 0);
        while let Some((lane, id, body)) = answers.next() {
            count += 1;
            appended += u64::from(matches!(body, ResponseBody::Appended(_)));
            Response { id, body }.encode(&mut self.encoded);
            if answers.peek().is_none_or(|(next, ..)| !Arc::ptr_eq(next, &lane)) {
                lane.answer(&self.encoded, count, appended);
                (count, appended) = (0, 0);
                self.encoded.clear();
            }
        }
        drop(answers);
        if self.in_flight.is_empty() {
            self.awake.answered();
        }
    }
}

impl Handler<Fault> for Dispatcher {
    type Result = ();

    fn handle(&mut self, Fault(how): Fault, ctx: &mut Self::Context) {
        fail_as_told(how, ctx);
    }
}

/// After a panic nobody would answer these connections.
impl Drop for Dispatcher {
    fn drop(&mut self) {
        let waiting = self.in_flight.values().map(|it| &it.lane);
        waiting.chain(&self.round).for_each(|lane| lane.kill());
    }
}
