//! The door: accepts connections and finds out who is there, before the node hears of them.

use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use bytes::BytesMut;
use loglog_platform::tls::ClientAuth;
use loglog_platform::{Acceptor, DetachedSocket, Listener, Socket, tls};
use loglog_proto::RequestId;
use loglog_proto::certificates::{
    CLIENT_PROTOCOL, HTTP_PROTOCOL, PEER_PROTOCOL, check_one_identity, owner,
};
use loglog_proto::error::{Code, Refusal};
use loglog_proto::peer::PeerMessage;
use loglog_proto::response::{Response, ResponseBody};
use loglog_runtime::thread::{Thread, spawn_here};
use rustix::process::{Resource, getrlimit};
use tokio::io::AsyncWriteExt as _;
use tokio::sync::mpsc;
use tokio::task::yield_now;
use tokio::time::{sleep, timeout};

use super::clients::why_unknown;
use super::handshakes::{Handshake, Handshakes};
use super::lobby::Lobby;
use super::peers::Proven;
use super::who::{Caller, Who};
use super::{Access, SharedAccess};

/// Enough for a slow network. A silent socket holds its descriptor no longer.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// Handshakes of one port at a time, each of up to 100 KiB. Without TLS, places of its lobby.
const HANDSHAKES_MAX: usize = 1024;
/// They take at most one in so many file descriptors: the log needs some, too.
const DESCRIPTORS_SHARE: usize = 24;
/// A lobby before handshakes is small, so that all ports together leave the log its descriptors.
const HANDSHAKES_PER_LOBBY_PLACE: usize = 4;
/// Connections that wait for the node after their handshake. Each holds a descriptor.
const ARRIVALS_MAX: usize = 8;
/// After so many accepts, handshakes get the thread.
const ACCEPTS_PER_TURN: usize = 8;
/// Bytes that are read of a refused caller: more than a hello or a browser's request has.
const REFUSED_BYTES_MAX: u64 = 16 << 10;
/// Less than a signature takes, and more than a system call.
const COSTLY_STEP: Duration = Duration::from_micros(80);
/// Wait after a failed accept: the process may be out of file descriptors.
const ACCEPT_RETRY_WAIT: Duration = Duration::from_millis(50);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Port {
    Clients,
    Peers,
    Admin,
}

/// Starts the thread for handshakes.
pub(super) fn start() -> io::Result<Thread> {
    let door = Thread::start()?;
    // Under a flood of handshakes, connected clients go first. Only Linux keeps this to one thread.
    if cfg!(target_os = "linux") {
        door.handle().run(|| {
            let _ = rustix::process::nice(5);
        });
    }
    Ok(door)
}

/// Connections of a port, as they come.
#[derive(Debug)]
pub(crate) enum Arrivals {
    Direct(Acceptor),
    Sorted(Lobby),
    /// From the door, which is told how many places are free.
    Admitted(mpsc::Receiver<io::Result<DetachedSocket>>, Arc<AtomicUsize>),
}

impl Arrivals {
    /// The next connection. This may fail because there is no file descriptor left.
    ///
    /// The caller has descriptors for `free` more connections. So many may wait without harm.
    pub(crate) async fn next(&mut self, free: usize) -> io::Result<Socket> {
        match self {
            Self::Direct(acceptor) => acceptor.next().await,
            Self::Sorted(lobby) => lobby.next(free).await,
            Self::Admitted(arrivals, told) => {
                told.store(free, Ordering::Relaxed);
                match arrivals.recv().await {
                    Some(arrival) => arrival?.attach(),
                    // The node is ending.
                    None => std::future::pending().await,
                }
            }
        }
    }
}

impl Access {
    /// The connections that arrive at `listener`.
    pub(crate) fn arrivals(
        self: &SharedAccess,
        listener: &Listener,
        port: Port,
    ) -> io::Result<Arrivals> {
        let Listener::Tcp(tcp) = listener else { return listener.accept().map(Arrivals::Direct) };
        let Some(door) = self.tls.as_ref().and(self.door.as_ref()) else {
            return Lobby::new(tcp, waiting_max(), self.reached.clone()).map(Arrivals::Sorted);
        };
        let places = waiting_max().div_ceil(HANDSHAKES_PER_LOBBY_PLACE);
        let lobby = Lobby::new(tcp, places, self.reached.clone())?;
        let ((to, arrivals), free) = (mpsc::channel(ARRIVALS_MAX), Arc::default());
        door.spawn(admit_all(Arc::clone(self), lobby, Arc::clone(&free), port, to));
        Ok(Arrivals::Admitted(arrivals, free))
    }

    /// Runs the handshake. `None` if the caller is gone or refused; a refusal is in the audit log.
    async fn admit(&self, socket: Socket, port: Port, handshake: &Handshake) -> Option<Socket> {
        let mut caller = Caller { who: Who::Unknown, from: socket.peer_addr()?.to_string() };
        let what = match port {
            Port::Clients | Port::Admin => "to connect",
            Port::Peers => "to connect as a node",
        };
        let socket = match self.shake_hands(socket, port, handshake).await {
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
            caller.who = Who::Certificate(owner(&certificate.names).into());
        }
        self.audit.refused(&caller, what, &refusal.message);
        // The caller may be gone.
        let _ = refuse(socket, port, refusal).await;
        None
    }

    async fn shake_hands(
        &self,
        socket: Socket,
        port: Port,
        handshake: &Handshake,
    ) -> io::Result<Socket> {
        let (protocol, callers) = match port {
            Port::Clients => (CLIENT_PROTOCOL, ClientAuth::Optional),
            Port::Peers => (PEER_PROTOCOL, ClientAuth::Required),
            Port::Admin => (HTTP_PROTOCOL, ClientAuth::Optional),
        };
        match &self.tls {
            Some(tls) if tls::begins(&socket).await? => {
                let on_answer = |answer| handshake.note_answer(answer);
                tls.current().accept(socket, protocol, callers, handshake.turn(), on_answer).await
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
/// it run on for milliseconds, whatever its priority, while a client's request waits for its core.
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

/// How many connections of a port may shake hands, or without TLS wait in its lobby.
fn waiting_max() -> usize {
    let descriptors = getrlimit(Resource::Nofile).current.and_then(|it| usize::try_from(it).ok());
    (descriptors.unwrap_or(usize::MAX) / DESCRIPTORS_SHARE).clamp(1, HANDSHAKES_MAX)
}

/// Accepts until nobody wants the connections.
async fn admit_all(
    access: SharedAccess,
    mut lobby: Lobby,
    free: Arc<AtomicUsize>,
    port: Port,
    to: mpsc::Sender<io::Result<DetachedSocket>>,
) {
    let mut handshakes = Handshakes::default();
    let max = waiting_max();
    for accepted_before in (0..ACCEPTS_PER_TURN).cycle() {
        if accepted_before == 0 {
            yield_now().await;
        }
        let accepted = tokio::select! {
            accepted = lobby.next(free.load(Ordering::Relaxed)) => accepted,
            () = to.closed() => return,
        };
        let socket = match accepted {
            Ok(socket) => socket,
            Err(error) => {
                if to.send(Err(error)).await.is_err() {
                    return;
                }
                sleep(ACCEPT_RETRY_WAIT).await;
                continue;
            }
        };
        let (access, to) = (Arc::clone(&access), to.clone());
        let handshake = Arc::new(handshakes.begin(socket.source()));
        let own = Arc::clone(&handshake);
        let task = spawn_here(async move {
            let admitting = with_pauses(access.admit(socket, port, &own));
            let admitted = timeout(HANDSHAKE_TIMEOUT, admitting).await;
            if let Ok(Some(socket)) = admitted {
                // The node may have ended meanwhile.
                let _ = to.send(socket.detach()).await;
            }
        });
        handshakes.add(handshake, task.abort_handle(), max);
    }
}
