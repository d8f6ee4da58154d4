//! Peer link actor: carries Raft's messages to one peer, over two connections.
//!
//! Batches have one for themselves. On a thin line they may wait for seconds; a follower that hears
//! no heartbeat for one second holds an election, and so would stop the very log that it waits for.
//! Raft allows messages to overtake each other.
//!
//! Owns:   those connections: connecting, backing off, what waits to be sent.
//! Keeps:  bounded memory: what a slow or absent peer would need is dropped, and consensus is told
//!         (S32); a connection carries the messages of one life of our storage (S23); one does not
//!         outlive the other.
//! Never:  sends a message again: Raft does.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use actix::fut::wrap_future;
use actix::{Actor, ActorFutureExt, AsyncContext, Handler, Message};
use bytes::{Buf, BytesMut};
use futures_util::StreamExt as _;
use loglog_core::consensus::Flow;
use loglog_platform::{ReceiveHalf, SendHalf, Socket};
use loglog_proto::codec::Codec;
use loglog_proto::error::Code;
use loglog_proto::peer::{
    PEER_FRAME_BYTES_MAX, PeerAccepted, PeerMessage, PeerStanding, RaftKind, RaftMessage,
};
use loglog_proto::{Index, NodeId, RaftId};
use loglog_runtime::context::Ctx;
use loglog_runtime::faults::{Fault, Faults, fail_as_told};
use loglog_storage::Member;
use parking_lot::Mutex;
use serde_json::{Value, json};
use slog::{debug, info, warn};
use tokio_util::codec::FramedRead;

use super::traffic::PeerTraffic;
use super::{SharedIdentity, socket};
use crate::messages::{ConsensusSlot, PeerAccepts, PeerLives, Unreachable};
use crate::view::LogView;

/// Bytes of batches that may wait for a slow peer.
const QUEUE_BYTES_MAX: usize = 32 << 20;
/// Beyond this the small payloads of what is added stay behind: the peer fetches them when
/// it gets there.
const INLINE_QUEUE_MAX: usize = 4 << 20;
/// Bytes of signals that may wait in the kernel, where no newer heartbeat can replace them.
const UNSENT_SIGNALS_MAX: u32 = 4 << 10;
/// First and longest wait between attempts to connect.
const BACKOFF: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(500));

/// The same for a node that was removed: the members have better things to do.
const REMOVED_PAUSE: Duration = Duration::from_secs(30);

/// Whom a link is for at the moment.
pub(super) type Aim = Arc<Mutex<Option<Member>>>;

pub struct PeerLink {
    name: String,
    aim: Aim,
    /// Whom the connection, or the attempt at one, is for.
    peer: Option<Member>,
    identity: SharedIdentity,
    consensus: ConsensusSlot,
    view: Arc<LogView>,
    traffic: Arc<PeerTraffic>,
    faults: Faults,
    /// While it is linked.
    lines: Option<[Line; 2]>,
    /// The life of our storage that their hellos named.
    life: u64,
    /// The digest of the access file that the peer was last told of.
    told_access: Option<u64>,
    backoff: Duration,
    /// Why there is no link, as it was logged last.
    told: String,
    /// Raised with each connection and each aim, so that what comes of an old one is not taken
    /// for the new.
    attempt: u64,
}

/// Which connection a message takes.
#[derive(Clone, Copy, Debug)]
enum By {
    Batches = 0,
    /// Heartbeats, votes, answers.
    Signals = 1,
}

struct Line {
    send: Arc<SendHalf>,
    queue: BytesMut,
    /// Whether its socket took no more, and is waited for.
    is_full: bool,
    /// The newest heartbeat or answer to one, while `is_full`. It says all that older ones said,
    /// and clients can cause any number of them.
    heartbeat: Option<RaftMessage>,
}

/// Messages for this peer.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct Outgoing {
    /// Which life of our storage speaks.
    pub life: u64,
    pub messages: Vec<RaftMessage>,
    /// How we stand.
    pub standing: Option<PeerStanding>,
}

/// The aim has changed.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub struct Retarget;

/// The members have changed: the peer must hear of it (S39), and needs a receipt for them (S40).
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub struct Greet;

impl PeerLink {
    /// The name of the link to a node.
    #[must_use]
    pub fn name(node: NodeId) -> String {
        format!("peer-link-{node}")
    }

    /// A link that is not connected yet.
    pub(super) fn new(
        name: String,
        aim: Aim,
        identity: SharedIdentity,
        consensus: ConsensusSlot,
        view: Arc<LogView>,
        traffic: Arc<PeerTraffic>,
        faults: Faults,
    ) -> Self {
        Self {
            name,
            aim,
            peer: None,
            identity,
            consensus,
            view,
            traffic,
            faults,
            lines: None,
            life: 0,
            told_access: None,
            backoff: BACKOFF.0,
            told: String::new(),
            attempt: 0,
        }
    }

    /// Begins anew, with whoever is aimed at.
    fn begin(&mut self, ctx: &mut Ctx<Self>) {
        self.attempt += 1;
        self.unlink();
        self.backoff = BACKOFF.0;
        self.peer = self.aim.lock().clone();
        self.connect(ctx);
    }

    fn connect(&mut self, ctx: &mut Ctx<Self>) {
        let Some(peer) = self.peer.clone() else { return };
        let (identity, attempt) = (Arc::clone(&self.identity), self.attempt);
        let life = identity.life();
        self.told_access = Some(identity.access.file_digest());
        let connecting = async move {
            if life == 0 {
                return Err(io::Error::other("the log is being recovered"));
            }
            let open = || socket::open_link(&identity, peer.id);
            let ((batches, accepted), (signals, same)) = tokio::try_join!(open(), open())?;
            signals.limit_unsent(UNSENT_SIGNALS_MAX)?;
            if accepted.life != same.life {
                return Err(io::Error::other("the peer's log went through recovery just now"));
            }
            Ok(([batches, signals], accepted))
        };
        ctx.spawn(wrap_future::<_, Self>(connecting).map(move |result, link, ctx| {
            if link.attempt != attempt {
                return;
            }
            match result {
                Ok((sockets, accepted)) => link.opened(sockets, life, accepted, ctx),
                Err(error) => {
                    link.tell_refusal(&error, ctx);
                    link.connect_later(ctx);
                }
            }
        }));
    }

    /// Logs why there is no link, once for each reason. A peer that is not up yet is not worth it.
    fn tell_refusal(&mut self, error: &io::Error, ctx: &mut Ctx<Self>) {
        // `WouldBlock` means that there is no thread for the look-up of a name.
        if loglog_storage::is_shortage(error) || error.kind() == io::ErrorKind::WouldBlock {
            if std::mem::replace(&mut self.told, error.to_string()) != self.told {
                warn!(ctx.log(), "no link to a peer: this process is short of threads, file \
                    descriptors or memory"; "error" => %error);
            }
            return;
        }
        let refusal = socket::refusal(error);
        let Some(refusal) = refusal.filter(|refusal| refusal.code != Code::Unavailable) else {
            return debug!(ctx.log(), "no link to a peer yet"; "error" => %error);
        };
        if self.told != refusal.message {
            self.told.clone_from(&refusal.message);
            match refusal.code {
                Code::Unknown => warn!(ctx.log(), "no TLS with a peer"; "why" => %refusal),
                _ => warn!(ctx.log(), "a peer refuses this node"; "why" => %refusal),
            }
        }
        if matches!(refusal.code, Code::NotMember | Code::Forbidden | Code::WrongNode)
            && !self.identity.is_removed()
        {
            self.ask_why_refused(ctx);
        }
    }

    /// This node may be removed, or the peer may lag or have forked. The members' answers tell.
    fn ask_why_refused(&self, ctx: &mut Ctx<Self>) {
        let identity = Arc::clone(&self.identity);
        let asking = async move { identity.ask_members(Index::new(u64::MAX)).await };
        ctx.spawn(wrap_future::<_, Self>(asking));
    }

    /// Says hello on a connection of its own, so that no message of the link is lost.
    fn greet(&mut self, ctx: &mut Ctx<Self>) {
        let Some(peer) = self.id() else { return };
        let identity = Arc::clone(&self.identity);
        let digest = Some(identity.access.file_digest());
        let is_news = std::mem::replace(&mut self.told_access, digest) != digest;
        let greeting = async move { socket::open(&identity, peer).await.is_ok() };
        ctx.spawn(wrap_future::<_, Self>(greeting).map(move |is_heard, link, _| {
            if is_news && !is_heard {
                link.told_access = None;
            }
        }));
    }

    fn connect_later(&mut self, ctx: &mut Ctx<Self>) {
        let attempt = self.attempt;
        let wait = if self.identity.is_removed() { REMOVED_PAUSE } else { self.backoff };
        self.backoff = (self.backoff * 2).min(BACKOFF.1);
        ctx.run_later(wait, move |link, ctx| {
            if link.attempt == attempt {
                link.connect(ctx);
            }
        });
    }

    fn opened(
        &mut self,
        sockets: [Socket; 2],
        life: u64,
        accepted: PeerAccepted,
        ctx: &mut Ctx<Self>,
    ) {
        let Some(peer) = self.id() else { return };
        info!(ctx.log(), "linked to a peer"; "node" => %peer);
        self.backoff = BACKOFF.0;
        self.told.clear();
        self.life = life;
        self.attempt += 1;
        let attempt = self.attempt;
        self.lines = Some(sockets.map(|socket| {
            let (receive, send) = socket.into_split();
            ctx.spawn(wrap_future::<_, Self>(end_of(receive)).map(move |error, link, ctx| {
                if link.attempt == attempt {
                    link.lost(&error, ctx);
                }
            }));
            Line { send: Arc::new(send), queue: BytesMut::new(), is_full: false, heartbeat: None }
        }));
        self.identity.set_linked(peer, true);
        if let Some(consensus) = self.consensus.get() {
            // A consensus that is down comes back with another life, and this connection goes.
            let _ = consensus.tell(PeerAccepts { peer, accepted });
        }
    }

    fn lost(&mut self, error: &io::Error, ctx: &mut Ctx<Self>) {
        if self.unlink() {
            info!(ctx.log(), "lost the link to a peer"; "error" => %error);
            self.attempt += 1;
            self.report_unreachable();
            self.connect_later(ctx);
        }
    }

    fn report_unreachable(&self) {
        if let Some((consensus, peer)) = self.consensus.get().zip(self.id()) {
            // A consensus that is down asks again when it is up.
            let _ = consensus.tell(Unreachable(peer));
        }
    }

    fn observe(&self) -> Value {
        let status = self.view.peers().into_iter().find(|it| Some(it.id) == self.id());
        let lag = status.and_then(|status| status.lag);
        json!({
            "peer": self.peer.as_ref().map(|peer| peer.id.node().get()),
            "address": self.peer.as_ref().map(|peer| &peer.peer_address),
            "connected": self.lines.is_some(),
            "queued_bytes": self.lines.iter().flatten().map(|line| line.queue.len()).sum::<usize>(),
            "matched": lag.map(|lag| lag.matched.get()),
            "lag_batches": lag.map(|lag| lag.batches),
            "lag_bytes": lag.map(|lag| lag.bytes),
        })
    }

    /// Takes the connections away, if it is linked.
    fn unlink(&mut self) -> bool {
        if let Some(peer) = self.id() {
            self.identity.set_linked(peer, false);
        }
        self.lines.take().is_some()
    }

    fn id(&self) -> Option<RaftId> {
        self.peer.as_ref().map(|peer| peer.id)
    }

    fn flush(&mut self, by: By, ctx: &mut Ctx<Self>) {
        let Some(line) = self.lines.as_mut().map(|lines| &mut lines[by as usize]) else { return };
        if !line.send.is_encrypted() && !self.identity.access.allows_plain() {
            return self.lost(&io::Error::other("it has no TLS, and access.open is off"), ctx);
        }
        while !line.queue.is_empty() && !line.is_full {
            match line.send.try_write(&line.queue) {
                Ok(sent) => {
                    line.queue.advance(sent);
                    self.traffic.sent(sent);
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    line.is_full = true;
                    let (socket, attempt) = (Arc::clone(&line.send), self.attempt);
                    let writable = async move { socket.writable().await };
                    ctx.spawn(wrap_future::<_, Self>(writable).map(move |_, link, ctx| {
                        if link.attempt == attempt {
                            link.room(by, ctx);
                        }
                    }));
                }
                Err(error) => return self.lost(&error, ctx),
            }
        }
    }

    /// The socket takes more.
    fn room(&mut self, by: By, ctx: &mut Ctx<Self>) {
        if let Some(lines) = &mut self.lines {
            let line = &mut lines[by as usize];
            line.is_full = false;
            if let Some(heartbeat) = line.heartbeat.take() {
                PeerMessage::Raft(Box::new(heartbeat)).encode(&mut line.queue);
            }
        }
        if let (By::Batches, Some((consensus, peer))) = (by, self.consensus.get().zip(self.id())) {
            // A consensus that is down has nothing on its way.
            let _ = consensus.tell(PeerLives { peer, flow: Flow::To });
        }
        self.flush(by, ctx);
    }
}

/// A peer sends nothing on our link: whatever comes, or the end, is the end.
async fn end_of(receive: ReceiveHalf) -> io::Error {
    match FramedRead::new(receive, Codec::new(PEER_FRAME_BYTES_MAX)).next().await {
        None => io::ErrorKind::UnexpectedEof.into(),
        Some(Ok(message)) => socket::unexpected(message),
        Some(Err(error)) => error,
    }
}

impl Drop for PeerLink {
    /// After a panic, too, the connection is gone.
    fn drop(&mut self) {
        self.unlink();
    }
}

impl Actor for PeerLink {
    type Context = Ctx<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.faults.on_start(&self.name);
        ctx.show(Self::observe);
        self.begin(ctx);
    }
}

impl Handler<Outgoing> for PeerLink {
    type Result = ();

    fn handle(&mut self, Outgoing { life, messages, standing }: Outgoing, ctx: &mut Self::Context) {
        if self.lines.is_some() && life != self.life {
            self.lost(
                &io::Error::other("the storage group was restarted: another hello is due"),
                ctx,
            );
        }
        let Some([batches, signals]) = &mut self.lines else {
            if !messages.is_empty() {
                self.report_unreachable();
            }
            return;
        };
        let mut is_lost = false;
        for mut message in messages {
            let is_beat = matches!(message.kind, RaftKind::Heartbeat | RaftKind::HeartbeatResponse);
            if is_beat && !message.reject && signals.is_full {
                signals.heartbeat = Some(message);
                continue;
            }
            if !matches!(message.kind, RaftKind::Append | RaftKind::Snapshot) {
                PeerMessage::Raft(Box::new(message)).encode(&mut signals.queue);
                continue;
            }
            if batches.queue.len() > QUEUE_BYTES_MAX {
                is_lost = true;
                continue;
            }
            if batches.queue.len() > INLINE_QUEUE_MAX {
                message.entries.iter_mut().for_each(|entry| entry.inline.clear());
            }
            PeerMessage::Raft(Box::new(message)).encode(&mut batches.queue);
        }
        if let Some(standing) = standing {
            PeerMessage::Standing(standing).encode(&mut signals.queue);
            // The access file is the one shared setting that changes without a restart.
            if self.told_access != Some(self.identity.access.file_digest()) {
                self.greet(ctx);
            }
        }
        if is_lost {
            self.report_unreachable();
        }
        self.flush(By::Signals, ctx);
        self.flush(By::Batches, ctx);
    }
}

impl Handler<Retarget> for PeerLink {
    type Result = ();

    fn handle(&mut self, _retarget: Retarget, ctx: &mut Self::Context) {
        self.begin(ctx);
    }
}

impl Handler<Greet> for PeerLink {
    type Result = ();

    fn handle(&mut self, _greet: Greet, ctx: &mut Self::Context) {
        self.greet(ctx);
    }
}

impl Handler<Fault> for PeerLink {
    type Result = ();

    fn handle(&mut self, Fault(how): Fault, ctx: &mut Self::Context) {
        fail_as_told(how, ctx);
    }
}
