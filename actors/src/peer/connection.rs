//! Peer connection actor: what one peer says on a connection that it opened.
//!
//! Owns:   that socket, its handshake, and the answers to searches.
//! Keeps:  nobody is heard before its hello was confirmed (S22), and then only for itself; until
//!         then it gets a few KiB of memory. A question is read once the one before it is answered,
//!         so that one connection costs the memory of one answer.
//! Never:  serves a client; understands a Raft message.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use actix::fut::wrap_future;
use actix::{Actor, ActorContext, ActorFutureExt, AsyncContext, StreamHandler};
use bytes::{Bytes, BytesMut};
use loglog_core::consensus::Flow;
use loglog_core::replication::copies;
use loglog_core::replication::turns::Turns;
use loglog_ingress::seldom::Seldom;
use loglog_ingress::{Owner, Slot};
use loglog_platform::{ReceiveHalf, SendHalf, Socket};
use loglog_proto::error::{Code, Refusal};
use loglog_proto::frame::{FrameError, split};
use loglog_proto::peer::{
    Copied, Copy, Locate, PEER_FRAME_BYTES_MAX, PEER_HELLO_BYTES_MAX, PeerAccepted, PeerHello,
    PeerMessage, PeerStanding, RaftMessage, Seek,
};
use loglog_proto::{Index, LogId, NodeId, RaftId};
use loglog_runtime::context::Ctx;
use loglog_runtime::handle::Handle;
use loglog_runtime::thread::spawn_here;
use loglog_runtime::workers;
use loglog_storage::NewBatch;
use serde_json::json;
use slog::{debug, info, warn};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore, oneshot};

use super::SharedIdentity;
use super::lending::Lending;
use super::links::Links;
use super::parts::PeerParts;
use super::slots::{PeerSlots, Purpose};
use super::traffic::PeerTraffic;
use crate::access::{Caller, Proven};
use crate::log::upload_buffer::{Lend, UploadBuffer};
use crate::messages::{ConsensusSlot, PeerLives, PeerSays, Unsynced};
use crate::view::LogView;

/// Read from the socket at a time, bytes.
const READ_BYTES: usize = 256 << 10;

/// A copy of fewer bytes is encoded on the network's thread, since a worker would cost more.
const ENCODED_HERE_MAX: usize = 256 << 10;

/// Silent sockets are not kept.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

pub struct PeerConnection {
    socket: Option<Socket>,
    send: Option<Arc<Mutex<SendHalf>>>,
    proven: Proven,
    caller: Caller,
    identity: SharedIdentity,
    consensus: ConsensusSlot,
    view: Arc<LogView>,
    uploads: Handle<UploadBuffer>,
    traffic: Arc<PeerTraffic>,
    links: Arc<Links>,
    turns: Arc<parking_lot::Mutex<Turns>>,
    lending: Arc<Lending>,
    began: Instant,
    slots: Arc<PeerSlots>,
    address: Owner,
    slot: Option<(Purpose, Slot)>,
    stage: Stage,
    gate: Arc<Gate>,
    refusals: Arc<Seldom>,
}

/// How far a connection has come.
#[derive(Clone, Copy, Debug)]
enum Stage {
    /// Nothing was said yet.
    New,
    /// Its hello is being judged.
    Judged,
    /// It is heard.
    Open(Peer),
    /// It is answered once more, and then closed.
    Over,
}

/// What the reader of the socket goes by.
struct Gate {
    /// Whether the hello was accepted.
    is_open: AtomicBool,
    /// Held by the question that is being answered.
    turn: Arc<Semaphore>,
}

/// Held until a question is answered.
type AnswerPermit = Option<OwnedSemaphorePermit>;

/// What came in one read of the socket, as it is called among the actor's messages.
struct PeerMessages;

/// Who speaks, and in which lives of his storage and of ours.
#[derive(Clone, Copy, Debug)]
struct Peer {
    id: RaftId,
    secret: u64,
    life: u64,
    generation: u64,
    free_min: Option<u64>,
}

impl PeerConnection {
    /// A connection over `socket`.
    pub(super) fn new(socket: Socket, parts: &PeerParts) -> Self {
        let from = socket.peer_addr().map(|address| address.to_string()).unwrap_or_default();
        Self {
            caller: Caller { who: parts.identity.access.behind(&socket), from },
            address: Owner::address(socket.source()),
            socket: Some(socket),
            send: None,
            proven: Proven::default(),
            identity: Arc::clone(&parts.identity),
            consensus: parts.consensus.clone(),
            view: Arc::clone(&parts.view),
            uploads: parts.uploads.clone(),
            traffic: Arc::clone(&parts.traffic),
            links: Arc::clone(&parts.links),
            turns: Arc::clone(&parts.turns),
            lending: Arc::clone(&parts.lending),
            began: parts.began,
            slots: Arc::clone(&parts.slots),
            slot: None,
            stage: Stage::New,
            gate: Arc::new(Gate {
                is_open: AtomicBool::new(false),
                turn: Arc::new(Semaphore::new(1)),
            }),
            refusals: Arc::clone(&parts.refusals),
        }
    }

    fn open(&mut self, ctx: &mut Ctx<Self>) -> io::Result<()> {
        let Some(socket) = self.socket.take() else {
            return Err(io::ErrorKind::NotConnected.into());
        };
        self.proven = Proven::by(&socket, self.identity.cluster).map_err(io::Error::other)?;
        socket.give_up_after(self.identity.patience)?;
        let (receive, send) = socket.into_split();
        self.send = Some(Arc::new(Mutex::new(send)));
        let reader = (receive, BytesMut::new(), Arc::clone(&self.gate));
        ctx.add_stream(futures_util::stream::unfold(
            reader,
            |(mut receive, mut buffer, gate)| async move {
                let messages = next(&mut receive, &mut buffer, &gate).await?;
                Some((messages, (receive, buffer, gate)))
            },
        ));
        Ok(())
    }

    fn peer(&self) -> Option<Peer> {
        if let Stage::Open(peer) = self.stage { Some(peer) } else { None }
    }

    /// The question that was handed out last has the turn until its answer is on its way.
    fn turn(&self) -> AnswerPermit {
        Arc::clone(&self.gate.turn).try_acquire_owned().ok()
    }

    fn answer(&self, message: PeerMessage, close: bool, ctx: &mut Ctx<Self>) {
        let Some(send) = self.send.clone() else { return };
        let turn = self.turn();
        let sending = async move {
            let mut out = BytesMut::new();
            message.encode(&mut out);
            let sent = send.lock().await.write_all(&out).await;
            drop(turn);
            sent
        };
        ctx.spawn(wrap_future::<_, Self>(sending).map(
            move |result: io::Result<()>, _, ctx: &mut Ctx<Self>| {
                if close || result.is_err() {
                    ctx.stop();
                }
            },
        ));
    }

    /// Answers for the last time.
    fn close_with(&mut self, message: PeerMessage, ctx: &mut Ctx<Self>) {
        self.stage = Stage::Over;
        self.answer(message, true, ctx);
    }

    fn refuse(&mut self, refusal: Refusal, ctx: &mut Ctx<Self>) {
        if let Some(left_out) = self.refusals.may_log(&refusal.message) {
            info!(ctx.log(), "refused a peer"; "why" => %refusal, "left_out_before" => left_out);
        }
        self.close_with(PeerMessage::Refused(refusal), ctx);
    }

    /// Answers one who only asks who is there, if it belongs here.
    fn tell(&mut self, answer: Result<PeerMessage, Refusal>, ctx: &mut Ctx<Self>) {
        match answer {
            Ok(answer) => self.close_with(answer, ctx),
            Err(refusal) => self.refuse(refusal, ctx),
        }
    }

    fn check_certificate(&self, node: NodeId) -> Result<(), Refusal> {
        let audit = &self.identity.access.audit;
        let checked = self.proven.check(node);
        checked.inspect_err(|it| audit.refused(&self.caller, "to connect as a node", &it.message))
    }

    fn take(&mut self, messages: Vec<PeerMessage>, ctx: &mut Ctx<Self>) {
        if self.proven.is_plain() && !self.identity.access.allows_plain() {
            return ctx.stop();
        }
        if self.peer().is_some_and(|peer| !self.identity.hears(peer.id, peer.secret)) {
            debug!(
                ctx.log(),
                "the members changed: the peer is to say hello again, if it is one still"
            );
            return ctx.stop();
        }
        let (mut said, mut stood): (Vec<RaftMessage>, _) = (Vec::new(), None);
        for message in messages {
            match (message, self.stage) {
                (_, Stage::Over) => return,
                (PeerMessage::Announce(theirs), Stage::New) => {
                    let checked = self.check_certificate(theirs.node);
                    let checked = checked.and_then(|()| self.identity.check_announcement(&theirs));
                    let announced =
                        checked.map(|()| PeerMessage::Announced(self.identity.announcement()));
                    return self.tell(announced, ctx);
                }
                (PeerMessage::Confirm(asked), Stage::New) => {
                    return self
                        .tell(self.identity.confirm(&asked).map(PeerMessage::Confirmed), ctx);
                }
                (PeerMessage::Hello(hello), Stage::New) => {
                    match self.check_certificate(hello.from.node()) {
                        Ok(()) => self.judge(hello, ctx),
                        Err(refusal) => return self.refuse(refusal, ctx),
                    }
                }
                (PeerMessage::Raft(message), Stage::Open(peer)) if message.from == peer.id => {
                    said.push(*message);
                }
                (PeerMessage::Raft(message), Stage::Open(_)) => {
                    let why = format!("a message from {} on another node's link", message.from);
                    return self.refuse(Refusal::new(Code::WrongNode, why), ctx);
                }
                (PeerMessage::Standing(standing), Stage::Open(Peer { free_min, .. })) => {
                    stood = Some(PeerStanding { free_min, ..standing });
                }
                (PeerMessage::Copy(copy), Stage::Open(_)) => self.copy(copy, ctx),
                (PeerMessage::Locate(locate), Stage::Open(_)) => self.locate(locate, ctx),
                (PeerMessage::Seek(seek), Stage::Open(_)) => self.seek(seek, ctx),
                _ => {
                    let refusal = Refusal::new(Code::BadRequest, "a link begins with a hello");
                    return self.refuse(refusal, ctx);
                }
            }
        }
        let Some(peer) = self.peer() else { return };
        if said.is_empty() && stood.is_none() {
            return;
        }
        self.take_slot(Purpose::Link(peer.id), ctx);
        if peer.generation != self.view.generation() {
            // S23: what our storage holds may be other than what was said at the hello.
            debug!(ctx.log(), "our log went through recovery: the peer is to say hello again");
            return ctx.stop();
        }
        if let Some(consensus) = self.consensus.get() {
            // What a dying consensus does not hear, peers say again.
            let _ = consensus.tell(PeerSays {
                from: peer.id,
                life: peer.life,
                messages: said,
                standing: stood,
            });
        }
    }

    /// Moves to the table of `purpose`, and ends if it is evicted there. False if that has no slot.
    fn take_slot(&mut self, purpose: Purpose, ctx: &Ctx<Self>) -> bool {
        if self.slot.as_ref().is_some_and(|(present, _)| *present == purpose) {
            return true;
        }
        let Some(slot) = self.slots.admit(purpose, self.address) else { return false };
        let (is_evicted, life) = (slot.is_evicted(), ctx.this().life());
        spawn_here(async move { is_evicted.await.then(|| life.kill()) });
        self.slot = Some((purpose, slot));
        true
    }

    /// Finds out whether the speaker is believed, and opens the link then.
    fn judge(&mut self, hello: PeerHello, ctx: &mut Ctx<Self>) {
        self.stage = Stage::Judged;
        let purpose = match self.identity.member(hello.from) {
            Some(member) if self.identity.expects(&hello) => Purpose::Copies(member.id),
            member => Purpose::Greeted(member.map(|it| it.id)),
        };
        if !self.take_slot(purpose, ctx) {
            return ctx.stop();
        }
        let (identity, turn) = (Arc::clone(&self.identity), self.turn());
        let proven = self.proven;
        let judging = async move {
            let admitted = identity.admit(&hello, proven).await;
            drop(turn);
            admitted.map(|is_new| (hello, is_new))
        };
        let judging = wrap_future::<_, Self>(judging);
        ctx.spawn(judging.map(|admitted, connection, ctx: &mut Ctx<Self>| {
            let opened = admitted.and_then(|(hello, is_new)| {
                if is_new {
                    info!(ctx.log(), "accepted a peer for the first time"; "node" => %hello.from);
                }
                connection.greet(&hello, ctx)
            });
            if let Err(refusal) = opened {
                connection.refuse(refusal, ctx);
            }
        }));
    }

    /// Opens the link, if our log is up.
    fn greet(&mut self, hello: &PeerHello, ctx: &mut Ctx<Self>) -> Result<(), Refusal> {
        let PeerHello { from, secret, life, free_min, .. } = *hello;
        // It may have named members that this node did not know.
        self.links.aim();
        self.identity.greeted_by(hello);
        let generation = self.view.generation();
        let accepted = match (self.view.consensus(), self.view.reader()) {
            (Some(status), _) => status.accepted,
            // The peer is being repaired, too, so this is no link: it only wants to copy. It may
            // have what our last life held, checked (S34). Otherwise two nodes that are damaged at
            // different places would wait for each other for ever (S10).
            (None, Some(reader)) if life == 0 => {
                let last = reader.last();
                PeerAccepted {
                    life: 0,
                    last,
                    term: last.term,
                    is_in_doubt: true,
                    proposed: Index::ZERO,
                }
            }
            (None, _) => return Err(Refusal::new(Code::Unavailable, "the log is being recovered")),
        };
        self.stage = Stage::Open(Peer { id: from, secret, life, generation, free_min });
        self.take_slot(Purpose::Copies(from), ctx);
        self.gate.is_open.store(true, Ordering::Relaxed);
        self.answer(PeerMessage::Accepted(accepted), false, ctx);
        Ok(())
    }
}

/// All messages of one socket read, up to the first that wants an answer: it has to be answered
/// before more is read. `None` at the end.
async fn next(
    receive: &mut ReceiveHalf,
    buffer: &mut BytesMut,
    gate: &Gate,
) -> Option<io::Result<Vec<PeerMessage>>> {
    drop(gate.turn.acquire().await);
    let (frame_bytes_max, read_bytes) = if gate.is_open.load(Ordering::Relaxed) {
        (PEER_FRAME_BYTES_MAX, READ_BYTES)
    } else {
        (PEER_HELLO_BYTES_MAX, PEER_HELLO_BYTES_MAX)
    };
    loop {
        let mut messages = Vec::new();
        while messages.last().is_none_or(|last| !wants_answer(last)) {
            match take_message(buffer, frame_bytes_max) {
                Ok(Some(message)) => messages.push(message),
                Ok(None) => break,
                Err(error) => return Some(Err(io::Error::new(io::ErrorKind::InvalidData, error))),
            }
        }
        if !messages.is_empty() {
            return Some(Ok(messages));
        }
        if buffer.capacity() - buffer.len() < read_bytes / 4 {
            buffer.reserve(read_bytes);
        }
        match receive.read_buf(buffer).await {
            Ok(0) => return None,
            Ok(_) => {}
            Err(error) => return Some(Err(error)),
        }
    }
}

/// The first message in `buffer`, if it is whole. It gets memory of its own: a small one that waits
/// for a disk would keep the whole buffer.
fn take_message(buffer: &mut BytesMut, max: usize) -> Result<Option<PeerMessage>, FrameError> {
    split(buffer, max)?
        .map(|frame| PeerMessage::decode(&Bytes::copy_from_slice(&frame)))
        .transpose()
}

const fn wants_answer(message: &PeerMessage) -> bool {
    !matches!(message, PeerMessage::Raft(_) | PeerMessage::Standing(_))
}

impl Actor for PeerConnection {
    type Context = Ctx<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.take_slot(Purpose::Silent, ctx);
        ctx.show(|it| json!({ "peer": it.peer().map(|peer| peer.id.node().get()) }));
        if let Err(error) = self.open(ctx) {
            debug!(ctx.log(), "a peer was gone before it began"; "error" => %error);
            ctx.stop();
        }
        ctx.run_later(HANDSHAKE_TIMEOUT, |connection, ctx| {
            if connection.peer().is_none() {
                debug!(ctx.log(), "a peer did not say hello in time");
                ctx.stop();
            }
        });
    }
}

impl StreamHandler<io::Result<Vec<PeerMessage>>> for PeerConnection {
    fn handle(&mut self, messages: io::Result<Vec<PeerMessage>>, ctx: &mut Self::Context) {
        let begun = ctx.begin::<PeerMessages>();
        match messages {
            Ok(messages) => self.take(messages, ctx),
            Err(error) => self.refuse(Refusal::new(Code::BadRequest, error.to_string()), ctx),
        }
        ctx.end(begun);
    }

    /// What was asked is answered still.
    fn finished(&mut self, ctx: &mut Self::Context) {
        ctx.stop();
    }
}

/// A copy is written in pieces, so that its progress shows: two seconds at 1 Mbit/s.
const PIECE_BYTES: usize = 256 << 10;
/// Consensus hears of progress at most this often. Pieces that only fill the socket's buffer take
/// less time, and prove nothing.
const PROGRESS_EVERY: Duration = Duration::from_millis(200);

/// What a peer asks for to copy: where batches lie, payloads, and the batches themselves.
impl PeerConnection {
    /// Answers from what is known in memory. A node that may have forked names no commit (S40).
    fn locate(&self, locate: Locate, ctx: &mut Ctx<Self>) {
        let may_have_forked = self.view.contradiction().is_some();
        let committed = if may_have_forked { Index::ZERO } else { self.view.committed_index() };
        let located = match self.view.reader() {
            Some(reader) => copies::locate(&reader, committed, locate),
            None => Err(Refusal::new(Code::Unavailable, "the log is being recovered")),
        };
        self.answer(located.map_or_else(PeerMessage::Refused, PeerMessage::Located), false, ctx);
    }

    /// Looks in the upload buffer, then answers.
    fn seek(&self, seek: Seek, ctx: &mut Ctx<Self>) {
        let (answer, answered) = oneshot::channel();
        // A buffer that is gone answers nothing, which is the same as having nothing.
        let _ = self.uploads.tell(Lend { seek, answer });
        let (send, traffic, turn) = (self.send.clone(), Arc::clone(&self.traffic), self.turn());
        let lending = Arc::clone(&self.lending);
        let serving = async move {
            let _turn = turn;
            let Some(send) = send else { return Ok(()) };
            let mut payload = answered.await.ok();
            let mut lent = None;
            if let Some(large) = payload.take_if(|it| it.len() >= ENCODED_HERE_MAX) {
                lent = lending.wait(large.len()).await;
                payload = lent.is_some().then_some(large);
            }
            let bytes = payload.as_ref().map_or(0, Bytes::len);
            let nothing = || Refusal::new(Code::NotUploaded, "no such payload was uploaded here");
            let answer =
                payload.map_or_else(|| PeerMessage::Refused(nothing()), PeerMessage::Sought);
            let out = encode(answer, bytes).await?;
            send.lock().await.write_all(&out).await?;
            traffic.served(bytes);
            drop(lent);
            Ok(())
        };
        self.serve_or_stop(serving, ctx);
    }

    fn serve_or_stop(
        &self,
        serving: impl Future<Output = io::Result<()>> + 'static,
        ctx: &mut Ctx<Self>,
    ) {
        ctx.spawn(wrap_future::<_, Self>(serving).map(
            |result: io::Result<()>, _, ctx: &mut Ctx<Self>| {
                if result.is_err() {
                    ctx.stop();
                }
            },
        ));
    }

    /// Reads the log off this thread, then answers.
    fn copy(&self, copy: Copy, ctx: &mut Ctx<Self>) {
        let Some(Peer { id, .. }) = self.peer() else { return };
        if let Some(consensus) = self.consensus.get() {
            // The next request says it again.
            let _ = consensus.tell(PeerLives { peer: id, flow: Flow::Asked(copy.skip) });
        }
        let (reader, send, log) = (self.view.reader(), self.send.clone(), ctx.log().clone());
        let (traffic, consensus, turn) =
            (Arc::clone(&self.traffic), self.consensus.clone(), self.turn());
        let (turns, began) = (Arc::clone(&self.turns), self.began);
        let refusals = Arc::clone(&self.refusals);
        let serving = async move {
            let _turn = turn;
            let Some(send) = send else { return Ok(()) };
            let answer = match reader {
                // Followers mostly ask while the batch is being synced.
                Some(reader)
                    if copy.first > reader.last().index && copy.offset >= reader.start() =>
                {
                    Err(copies::not_held(copy.last))
                }
                Some(reader) => workers::run(move || copies::copy(&reader, copy)).await?,
                None => Err(Refusal::new(Code::Unavailable, "the log is being recovered")),
            };
            let answer = match answer {
                // Our disk may hang or be full: who wants one batch need not wait for it.
                Err(refusal)
                    if refusal.code == Code::NotUploaded && copy.first == copy.last.index =>
                {
                    match unsynced(&consensus, copy.last).await {
                        Some(batch) => {
                            let bytes = batch.entries.iter().map(|it| it.payload.len()).sum();
                            copying(bytes, move || copies::unsynced(&batch, copy)).await?
                        }
                        None => None,
                    }
                    .ok_or(refusal)
                }
                answer => answer,
            };
            let answer = answer.and_then(|part| in_turn(&turns, began, id, copy, part));
            let answer = answer.map_or_else(
                |refusal| {
                    if refusal.code == Code::Damaged && refusals.may_log(&refusal.message).is_some()
                    {
                        warn!(log, "a peer asked for bytes that are damaged here";
                            "batch" => %copy.last, "why" => %refusal);
                    }
                    PeerMessage::Refused(refusal)
                },
                PeerMessage::Copied,
            );
            let bytes =
                if let PeerMessage::Copied(copied) = &answer { copied.bytes.len() } else { 0 };
            let out = encode(answer, bytes).await?;
            let mut send = send.lock().await;
            let mut told = Instant::now();
            for piece in out.chunks(PIECE_BYTES) {
                send.write_all(piece).await?;
                if told.elapsed() >= PROGRESS_EVERY
                    && let Some(consensus) = consensus.get()
                {
                    told = Instant::now();
                    // The next piece says it again.
                    let _ = consensus.tell(PeerLives { peer: id, flow: Flow::To });
                }
            }
            traffic.served(bytes);
            Ok(())
        };
        self.serve_or_stop(serving, ctx);
    }
}

/// Encodes an answer that carries `bytes` bytes.
async fn encode(answer: PeerMessage, bytes: usize) -> io::Result<BytesMut> {
    let encode = move || {
        let mut out = BytesMut::new();
        answer.encode(&mut out);
        out
    };
    copying(bytes, encode).await
}

/// Does `work` that copies so many `bytes` in memory. A worker copies large ones.
async fn copying<T: Send + 'static>(
    bytes: usize,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<T> {
    if bytes < ENCODED_HERE_MAX { Ok(work()) } else { Ok(workers::run(work).await?) }
}

/// A part of a batch, unless another peer is to have that first.
fn in_turn(
    turns: &parking_lot::Mutex<Turns>,
    began: Instant,
    peer: RaftId,
    copy: Copy,
    part: Copied,
) -> Result<Copied, Refusal> {
    let is_part = part.rest > 0 || copy.skip > 0;
    let mut turns = turns.lock();
    if copy.first < copy.last.index
        || !is_part
        || turns.is_next(peer, copy.last, (part.rest, copy.limit), began.elapsed())
    {
        return Ok(part);
    }
    Err(Refusal::new(Code::Busy, "another node is sent this batch first: ask again"))
}

/// A batch that is not synced here yet, if there is such a one.
async fn unsynced(consensus: &ConsensusSlot, batch: LogId) -> Option<NewBatch> {
    let (answer, answered) = oneshot::channel();
    // A consensus that is gone answers nothing, which is the same as having nothing.
    let _ = consensus.get()?.tell(Unsynced { batch, answer });
    answered.await.ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Regression: empty entries made a follower with a full disk hold 839 MiB.
    #[test]
    fn a_message_does_not_keep_the_buffer_that_it_came_in() {
        let mut buffer = BytesMut::with_capacity(READ_BYTES);
        let sent = PeerMessage::Sought(Bytes::from_static(b"x"));
        sent.encode(&mut buffer);
        let message = take_message(&mut buffer, READ_BYTES).unwrap();
        assert!(buffer.try_reclaim(READ_BYTES));
        assert_eq!(message, Some(sent));
    }
}
