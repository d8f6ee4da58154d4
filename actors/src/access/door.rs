//! The door: accepts connections and finds out who is there, before the node hears of them.

use std::future::{pending, poll_fn};
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::BytesMut;
use futures_util::stream::{Stream, unfold};
use loglog_ingress::counted::SILENCE;
use loglog_ingress::counted::node::HANDSHAKES;
use loglog_ingress::limits::client::QUEUE_WAIT_MAX;
use loglog_ingress::limits::{
    HANDSHAKE_TIMEOUT, SHORT_QUEUE_WAIT_MAX, SLOW_ACCEPTS_PER_TURN, handshakes_max,
};
use loglog_ingress::{ConnectionTable, ConnectionTasks, Incoming, Scheduler, Slot, shake_hands};
use loglog_platform::tls::ClientAuth;
use loglog_platform::{DetachedSocket, Listener, Socket, tls};
use loglog_proto::RequestId;
use loglog_proto::certificates::{
    CLIENT_PROTOCOL, HTTP_PROTOCOL, PEER_PROTOCOL, check_one_identity,
};
use loglog_proto::error::{Code, Refusal};
use loglog_proto::peer::PeerMessage;
use loglog_proto::response::{Response, ResponseBody};
use loglog_runtime::thread::Thread;
use rustix::process::{Resource, getrlimit};
use tokio::io::AsyncWriteExt as _;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::clients::why_unknown;
use super::peers::Proven;
use super::who::{Caller, Who};
use super::{Access, SharedAccess};

/// Connections that wait for the node after their handshake. Each holds a descriptor.
const ARRIVALS_MAX: usize = 8;
/// Bytes that are read of a refused caller: more than a hello or a browser's request has.
const REFUSED_BYTES_MAX: u64 = 16 << 10;
/// Less than a signature takes, and more than a system call.
const COSTLY_STEP: Duration = Duration::from_micros(80);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Port {
    Clients,
    Peers,
    Admin,
}

/// Starts the thread for handshakes. It keeps the usual priority: with a lower one, a busy machine
/// would leave it too little time for the crowd that comes after a restart.
pub(super) fn start() -> io::Result<Thread> {
    Thread::start("handshakes")
}

/// Connections of a port, as they come.
#[derive(Debug)]
pub(crate) enum Arrivals {
    Direct(Incoming),
    /// From the thread for handshakes.
    Admitted {
        arrivals: mpsc::Receiver<io::Result<DetachedSocket>>,
        queued_since: Instant,
    },
}

impl Arrivals {
    /// The next connection. This may fail because there is no file descriptor left.
    pub(crate) async fn next(&mut self) -> io::Result<Socket> {
        match self {
            Self::Direct(incoming) => incoming.next().await,
            Self::Admitted { arrivals, queued_since } => {
                let was_empty = arrivals.is_empty();
                // Without a sender, the node is ending.
                let Some(arrival) = arrivals.recv().await else { return pending().await };
                if was_empty {
                    *queued_since = Instant::now();
                }
                arrival?.attach()
            }
        }
    }

    /// As [`Incoming::queued_for`].
    pub(crate) fn queued_for(&self) -> Duration {
        match self {
            Self::Direct(incoming) => incoming.queued_for(),
            Self::Admitted { queued_since, .. } => queued_since.elapsed(),
        }
    }

    pub(crate) fn stream(self) -> impl Stream<Item = io::Result<Socket>> {
        unfold(self, async |mut arrivals| Some((arrivals.next().await, arrivals)))
    }
}

impl Access {
    /// The connections that arrive at `listener`.
    pub(crate) fn arrivals(
        self: &SharedAccess,
        listener: &Listener,
        port: Port,
    ) -> io::Result<Arrivals> {
        let (Listener::Tcp(_), Some(_), Some(door)) = (listener, &self.tls, &self.door) else {
            return Incoming::new(listener, SLOW_ACCEPTS_PER_TURN).map(Arrivals::Direct);
        };
        let incoming = Incoming::new(listener, SLOW_ACCEPTS_PER_TURN)?;
        let (to, arrivals) = mpsc::channel(ARRIVALS_MAX);
        door.spawn(admit_all(Arc::clone(self), incoming, port, to));
        Ok(Arrivals::Admitted { arrivals, queued_since: Instant::now() })
    }

    /// Runs the handshake. `None` if the caller is gone or refused; a refusal is in the audit log.
    async fn admit(
        &self,
        (socket, slot): (Socket, &Slot),
        port: Port,
        scheduler: &Arc<Scheduler>,
    ) -> Option<Socket> {
        let mut caller = Caller { who: Who::Unknown, from: socket.peer_addr()?.to_string() };
        let what = match port {
            Port::Clients | Port::Admin => "to connect",
            Port::Peers => "to connect as a node",
        };
        let socket = match self.shake_hands((socket, slot), port, scheduler).await {
            Ok(socket) => socket,
            Err(error) => {
                // Errors of the socket itself have no text: a health check connects and hangs up.
                let why = error.get_ref()?.to_string();
                match port {
                    Port::Admin => self.audit.failed_https(&caller, &why),
                    _ => self.audit.refused(&caller, what, &why),
                }
                return None;
            }
        };
        let Err(refusal) = self.check_arrival(&socket, port) else { return Some(socket) };
        if let Some(certificate) = socket.certificate() {
            caller.who = Who::client_with(certificate);
        }
        self.audit.refused(&caller, what, &refusal.message);
        // The caller may be gone.
        let _ = refuse(socket, port, refusal).await;
        None
    }

    async fn shake_hands(
        &self,
        (socket, slot): (Socket, &Slot),
        port: Port,
        scheduler: &Arc<Scheduler>,
    ) -> io::Result<Socket> {
        let (protocol, callers) = match port {
            Port::Clients => (CLIENT_PROTOCOL, ClientAuth::Optional),
            Port::Peers => (PEER_PROTOCOL, ClientAuth::Required),
            Port::Admin => (HTTP_PROTOCOL, ClientAuth::Optional),
        };
        match &self.tls {
            Some(tls) if tls::begins(&socket).await? => {
                shake_hands(&tls.current(), (socket, slot), (protocol, callers), scheduler).await
            }
            _ => Ok(socket),
        }
    }

    /// Refuses what can be refused before the hello, so that it costs the node's own thread
    /// nothing.
    fn check_arrival(&self, socket: &Socket, port: Port) -> Result<(), Refusal> {
        let unknown = |why| Refusal::new(Code::Unknown, why);
        if !socket.is_encrypted() {
            return if self.is_open() { Ok(()) } else { Err(unknown(why_unknown(&Who::Plain))) };
        }
        let takes_tokens = || self.access_file().is_some_and(|rights| rights.has_tokens());
        match (socket.certificate(), port, self.cluster.get()) {
            (Some(_), Port::Peers, Some(cluster)) => Proven::by(socket, *cluster).map(drop),
            (Some(certificate), ..) => check_one_identity(&certificate.names).map_err(unknown),
            (None, Port::Clients, _) if !takes_tokens() => Err(unknown(why_unknown(&Who::Unknown))),
            (None, ..) => Ok(()),
        }
    }
}

/// Tells a caller why it is refused, in the protocol of the port.
async fn refuse(mut socket: Socket, port: Port, refusal: Refusal) -> io::Result<()> {
    let mut answer = BytesMut::new();
    match port {
        Port::Clients => {
            let body = ResponseBody::Refused(refusal);
            Response { id: RequestId::new(0), body }.encode(&mut answer);
        }
        Port::Peers => PeerMessage::Refused(refusal).encode(&mut answer),
        Port::Admin => {
            let hint = if socket.is_encrypted() { "" } else { ", or write https://" };
            let body = serde_json::json!({ "error": refusal.message + hint }).to_string();
            let head = "HTTP/1.1 400 Bad Request\r\ncontent-type: application/json\r\n";
            answer.extend(format!("{head}content-length: {}\r\n\r\n{body}", body.len()).bytes());
        }
    }
    socket.write_all(&answer).await?;
    socket.shutdown().await?;
    // If bytes are unread when a socket is closed, the caller may lose the answer.
    socket.discard(REFUSED_BYTES_MAX).await
}

/// Lets this thread sleep for a moment after each costly step of a handshake. The kernel would let
/// it run on for milliseconds, while a client's request waits for its core.
async fn with_pauses<T>(handshake: impl Future<Output = T>) -> T {
    let mut handshake = pin!(handshake);
    poll_fn(|context| {
        let began = Instant::now();
        let polled = handshake.as_mut().poll(context);
        if began.elapsed() > COSTLY_STEP {
            std::thread::sleep(Duration::from_micros(1));
        }
        polled
    })
    .await
}

/// Accepts until nobody wants the connections.
async fn admit_all(
    access: SharedAccess,
    mut incoming: Incoming,
    port: Port,
    to: mpsc::Sender<io::Result<DetachedSocket>>,
) {
    let max = handshakes_max(getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX));
    let table = ConnectionTable::new(max, max);
    table.count_in(access.limits.of(HANDSHAKES), access.limits.of(HANDSHAKES));
    let mut handshakes = ConnectionTasks::new(table);
    let queue_wait_max = if port == Port::Clients { QUEUE_WAIT_MAX } else { SHORT_QUEUE_WAIT_MAX };
    let scheduler = Arc::<Scheduler>::default();
    let mut scheduling = JoinSet::new();
    scheduling.spawn(Arc::clone(&scheduler).run());
    loop {
        let accepted = tokio::select! {
            accepted = incoming.next() => accepted,
            () = to.closed() => return,
        };
        // Sending fails only once the node has ended.
        let socket = match accepted {
            Ok(socket) => socket,
            Err(error) => {
                let _ = to.send(Err(error)).await;
                continue;
            }
        };
        let (access, scheduler, node) = (Arc::clone(&access), Arc::clone(&scheduler), to.clone());
        let serve = |socket, slot: Slot| async move {
            let admitting = with_pauses(access.admit((socket, &slot), port, &scheduler));
            match timeout(HANDSHAKE_TIMEOUT, admitting).await {
                Ok(Some(socket)) => {
                    slot.protect();
                    let _ = node.send(socket.detach()).await;
                }
                Ok(None) => {}
                Err(_) => access.limits.of(SILENCE).note(slot.owner()),
            }
        };
        let patience = queue_wait_max.saturating_sub(incoming.queued_for());
        tokio::select! {
            () = handshakes.spawn_within(patience, socket, serve) => {}
            () = to.closed() => return,
        }
    }
}
