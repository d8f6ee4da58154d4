//! Listener actor: accepts clients.
//!
//! Keeps:  a newcomer finds a place, though others hold all of them: one that is idle gives way
//!         (`loglog_core::places`). Clients of the Unix socket, among them the operator, have
//!         places of their own.
//! Never:  reads a byte from a client.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use actix::fut::wrap_future;
use actix::{Actor, AsyncContext, Handler, StreamHandler};
use futures_util::Stream;
use loglog_core::places::AllInUse;
use loglog_platform::Socket;
use loglog_platform::clock::now_us;
use loglog_runtime::backoff::Restart;
use loglog_runtime::context::Ctx;
use loglog_runtime::faults::{Fault, fail_as_told};
use loglog_runtime::handle::Handle;
use loglog_runtime::supervisor::{Child, Supervisor};
use loglog_runtime::thread::ThreadHandle;
use serde_json::json;
use slog::warn;
use tokio::sync::watch;

use crate::access::{Arrivals, Port};
use crate::connection::client_socket::{ClientSocket, ClientSockets};
use crate::connection::permission::RightsChanged;
use crate::connection::places::{ClientPlace, ClientPlaces, Heard, Holder, lock};
use crate::connection::services::{CONNECTION, Services};
use crate::connection::{Connection, Drain};

/// The name of the one actor of this kind in a node.
pub const NAME: &str = "listener";

/// Wait after a failed accept: the process may be out of file descriptors.
const PAUSE: Duration = Duration::from_millis(50);
/// How often it is told that clients find no place.
const TELL_INTERVAL: Duration = Duration::from_secs(60);

pub struct Listener {
    sockets: Arc<ClientSockets>,
    services: Arc<Services>,
    connections: Connections,
    /// Whether accepting fails, and that was told.
    is_failing: bool,
    /// When it was told that there was no place.
    told_full: Option<Instant>,
}

/// The connections that live. Outlives the listener's restarts.
#[derive(Clone)]
pub struct Connections {
    supervisor: Supervisor,
    thread: ThreadHandle,
    next: Arc<AtomicU64>,
    living: Arc<Mutex<BTreeMap<u64, Living>>>,
    places: Arc<Mutex<ClientPlaces>>,
}

/// A connection that lives.
struct Living {
    handle: Handle<Connection>,
    heard: Heard,
}

impl Connections {
    /// None yet; at most `max` through each socket at a time, on `thread`.
    pub fn new(supervisor: Supervisor, thread: ThreadHandle, max: u64) -> Self {
        let places =
            Arc::new(Mutex::new(ClientPlaces::new(usize::try_from(max).unwrap_or(usize::MAX))));
        Self {
            supervisor,
            thread,
            next: Arc::new(AtomicU64::new(1)),
            living: Arc::default(),
            places,
        }
    }

    /// A connection more. One that is idle may have to go for it.
    ///
    /// # Errors
    /// All others are in use.
    pub(crate) fn open(
        &self,
        socket: ClientSocket,
        services: &Arc<Services>,
    ) -> Result<(), AllInUse> {
        let (number, now) = (self.next.fetch_add(1, Ordering::Relaxed), now_us());
        let mut living = lock(&self.living);
        let mut places = lock(&self.places);
        let places = match &socket {
            ClientSocket::Port(_) => Some(&mut places.port),
            ClientSocket::Unix(_) => Some(&mut places.unix),
            ClientSocket::Local(_) => None,
        };
        if let Some(places) = places {
            let silence = |number| {
                let heard = living.get(&number).map_or(now, |it| it.heard.load(Ordering::Relaxed));
                now.saturating_sub(heard) / 1000
            };
            let source = Holder::Address(socket.source());
            if let Some(other) = places.make_room(source, silence)? {
                places.leave(other);
                if let Some(other) = living.get(&other) {
                    other.handle.kill();
                }
            }
            places.enter(number, source);
        }
        let child = Child {
            name: format!("connection-{number}"),
            kind: CONNECTION,
            parent: NAME.to_owned(),
            restart: Restart::Never,
        };
        let heard = Heard::new(AtomicU64::new(now));
        let place = ClientPlace::new(number, Arc::clone(&heard), Arc::clone(&self.places));
        let (own, count) = (Arc::clone(services), Arc::clone(&services.state.connections));
        let build = move || Connection::new(number, socket, place, own, count);
        let handle = self.supervisor.spawn_once(child, &self.thread, build);
        living.insert(number, Living { handle: handle.clone(), heard });
        let (living, places) = (Arc::clone(&self.living), Arc::clone(&self.places));
        self.thread.spawn(async move {
            handle.ended().await;
            lock(&living).remove(&number);
            lock(&places).leave(number);
        });
        Ok(())
    }

    /// Tells every connection to take no more requests, and waits until the last has ended.
    pub async fn drain(&self) {
        let all: Vec<_> = lock(&self.living).values().map(|it| it.handle.clone()).collect();
        for connection in &all {
            // One that is gone needs no telling.
            let _ = connection.tell(Drain);
        }
        for connection in all {
            connection.ended().await;
        }
    }

    /// Tells every connection of each change, since an idle one would not notice.
    async fn pass_on(self, mut changes: watch::Receiver<()>) {
        // One may have come while the listener restarted.
        changes.mark_changed();
        while changes.changed().await.is_ok() {
            for connection in lock(&self.living).values() {
                // One that is gone needs no telling.
                let _ = connection.handle.tell(RightsChanged);
            }
        }
    }

    /// Ends every connection at once.
    pub fn kill(&self) {
        for connection in lock(&self.living).values() {
            connection.handle.kill();
        }
    }
}

impl Listener {
    /// Accepts from `sockets`.
    pub(crate) const fn new(
        sockets: Arc<ClientSockets>,
        services: Arc<Services>,
        connections: Connections,
    ) -> Self {
        Self { sockets, services, connections, is_failing: false, told_full: None }
    }

    /// Starts to accept, and retries after any error: usually no file descriptor is free.
    fn listen(&mut self, ctx: &mut Ctx<Self>) {
        if let Err(error) = self.try_listen(ctx) {
            self.note_failure(&error, ctx);
            ctx.run_later(PAUSE, Self::listen);
        }
    }

    fn try_listen(&self, ctx: &mut Ctx<Self>) -> io::Result<()> {
        let ClientSockets { port, unix, .. } = &*self.sockets;
        let access = &self.services.state.access;
        let port = port.as_ref().map(|port| access.arrivals(port, Port::Clients)).transpose()?;
        let unix = unix.as_ref().map(|unix| unix.listener.accept()).transpose()?;
        if let Some(arrivals) = port {
            ctx.add_stream(self.accept_all(arrivals, ClientSocket::Port));
        }
        if let Some(listener) = unix {
            ctx.add_stream(self.accept_all(Arrivals::Direct(listener), ClientSocket::Unix));
        }
        Ok(())
    }

    fn note_failure(&mut self, error: &io::Error, ctx: &Ctx<Self>) {
        if !std::mem::replace(&mut self.is_failing, true) {
            warn!(ctx.log(), "cannot accept clients for now"; "error" => %error);
        }
    }

    /// Clients, one after the other.
    fn accept_all(
        &self,
        from: Arrivals,
        kind: fn(Socket) -> ClientSocket,
    ) -> impl Stream<Item = io::Result<ClientSocket>> + use<> {
        let places = Arc::clone(&self.connections.places);
        futures_util::stream::unfold(from, move |mut from| {
            let free = lock(&places).port.free();
            async move {
                let accepted = from.next(free).await;
                if accepted.is_err() {
                    actix_rt::time::sleep(PAUSE).await;
                }
                Some((accepted.map(kind), from))
            }
        })
    }
}

impl Actor for Listener {
    type Context = Ctx<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.services.state.faults.on_start(NAME);
        ctx.show(|listener| {
            let Connections { living, places, .. } = &listener.connections;
            json!({ "connections": lock(living).len(), "connections_max": lock(places).port.max() })
        });
        if let Some(changes) = self.services.state.access.changes() {
            ctx.spawn(wrap_future::<_, Self>(self.connections.clone().pass_on(changes)));
        }
        if self.sockets.port.is_some() {
            ctx.spawn(wrap_future::<_, Self>(Arc::clone(&self.services.budgets.kernel).enforce()));
        }
        self.listen(ctx);
    }
}

impl StreamHandler<io::Result<ClientSocket>> for Listener {
    fn handle(&mut self, accepted: io::Result<ClientSocket>, ctx: &mut Self::Context) {
        match accepted {
            Ok(socket) => {
                self.is_failing = false;
                let is_full = self.connections.open(socket, &self.services).is_err();
                if is_full && self.told_full.is_none_or(|told| told.elapsed() >= TELL_INTERVAL) {
                    self.told_full = Some(Instant::now());
                    warn!(
                        ctx.log(),
                        "refused a client: all connections are in use (connection.max)"
                    );
                }
            }
            Err(error) => self.note_failure(&error, ctx),
        }
    }
}

impl Handler<Fault> for Listener {
    type Result = ();

    fn handle(&mut self, Fault(how): Fault, ctx: &mut Self::Context) {
        fail_as_told(how, ctx);
    }
}
