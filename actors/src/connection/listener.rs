//! Listener actor: accepts clients.
//!
//! Keeps:  clients of the Unix socket, among them the operator, have a table of their own.
//! Never:  reads a byte from a client.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use actix::fut::wrap_future;
use actix::{Actor, AsyncContext, Handler, StreamHandler};
use futures_util::TryStreamExt as _;
use loglog_ingress::counted::node::{CONNECTIONS, DISK_READS, HELLOS};
use loglog_ingress::limits::client::unidentified_max;
use loglog_ingress::limits::{ACCEPT_RETRY_WAIT, SLOW_ACCEPTS_PER_TURN};
use loglog_ingress::{ConnectionTable, Owner, Slot};
use loglog_runtime::backoff::Restart;
use loglog_runtime::context::Ctx;
use loglog_runtime::faults::{Fault, fail_as_told};
use loglog_runtime::handle::Handle;
use loglog_runtime::supervisor::{Child, Supervisor};
use parking_lot::Mutex;
use serde_json::json;
use slog::warn;
use tokio::sync::{mpsc, watch};
use tokio::task::yield_now;

use crate::access::Port;
use crate::connection::client_socket::{ClientSocket, ClientSockets};
use crate::connection::permission::RightsChanged;
use crate::connection::services::{CONNECTION, Services};
use crate::connection::stuck::{self, ConsensusStuck};
use crate::connection::threads::SocketThread;
use crate::connection::{Connection, Drain};
use crate::view::LogView;

/// The name of the one actor of this kind in a node.
pub const NAME: &str = "listener";

pub struct Listener {
    sockets: Arc<ClientSockets>,
    services: Arc<Services>,
    connections: Connections,
    /// Whether accepting fails, and that was told.
    is_failing: bool,
}

/// The connections that live. Outlives the listener's restarts.
#[derive(Clone)]
pub struct Connections {
    supervisor: Supervisor,
    threads: Arc<[Arc<SocketThread>]>,
    next: Arc<AtomicU64>,
    living: Arc<Mutex<BTreeMap<u64, Handle<Connection>>>>,
    port: ConnectionTable,
    unix: ConnectionTable,
}

impl Connections {
    /// None yet; at most `max` through each socket at a time, spread over `threads`.
    pub(crate) fn new(supervisor: Supervisor, threads: &[Arc<SocketThread>], max: u64) -> Self {
        let max = usize::try_from(max).unwrap_or(usize::MAX);
        let table = || ConnectionTable::new(max, unidentified_max(max));
        Self {
            supervisor,
            threads: threads.into(),
            next: Arc::new(AtomicU64::new(1)),
            living: Arc::default(),
            port: table(),
            unix: table(),
        }
    }

    /// Starts the actor of a new connection, which is killed if it loses its `slot`.
    pub(crate) fn open(&self, socket: ClientSocket, slot: Option<Slot>, services: &Arc<Services>) {
        // A socket that cannot move is closed, and its client tries again.
        let Ok(arrival) = socket.detach() else { return };
        // Each connection holds its thread once.
        let least_busy = self.threads.iter().min_by_key(|thread| Arc::strong_count(thread));
        let thread = least_busy.expect("there is a thread");
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let child = Child {
            name: format!("connection-{number}"),
            kind: CONNECTION,
            parent: NAME.to_owned(),
            restart: Restart::Never,
        };
        let is_evicted = slot.as_ref().map(Slot::is_evicted);
        let (services, own) = (Arc::clone(services), Arc::clone(thread));
        let build = move || Connection::new(number, arrival, slot, services, own);
        let handle = self.supervisor.spawn_once(child, &thread.handle, build);
        self.living.lock().insert(number, handle.clone());
        let living = Arc::clone(&self.living);
        thread.handle.spawn(async move {
            if let Some(is_evicted) = is_evicted
                && is_evicted.await
            {
                handle.kill();
            }
            handle.ended().await;
            living.lock().remove(&number);
        });
    }

    /// Waits until each thread has looked at its new connections. A listener that ran ahead of
    /// them would evict clients before their hello is read.
    async fn wait_for_threads(self) {
        let (looking, mut done) = mpsc::channel::<()>(1);
        for thread in &*self.threads {
            let looking = looking.clone();
            thread.handle.spawn(async move {
                yield_now().await;
                drop(looking);
            });
        }
        drop(looking);
        done.recv().await;
    }

    /// Tells every connection to take no more requests, and waits until the last has ended.
    pub async fn drain(&self) {
        let all: Vec<_> = self.living.lock().values().cloned().collect();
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
            for connection in self.living.lock().values() {
                // One that is gone needs no telling.
                let _ = connection.tell(RightsChanged);
            }
        }
    }

    /// Lets connections know while consensus is stuck. A single thread is that of consensus, and
    /// its sockets fall silent with it.
    pub(crate) fn watch_consensus(&self, view: Arc<LogView>) {
        let [thread, _, ..] = &*self.threads else { return };
        let living = Arc::clone(&self.living);
        thread.handle.spawn(stuck::watch(view, move || {
            for connection in living.lock().values() {
                // One that is gone needs no telling.
                let _ = connection.tell(ConsensusStuck);
            }
        }));
    }

    /// Ends every connection at once.
    pub fn kill(&self) {
        for connection in self.living.lock().values() {
            connection.kill();
        }
    }
}

impl Listener {
    /// Accepts from `sockets`, and has the limits for their clients counted.
    pub(crate) fn new(
        sockets: Arc<ClientSockets>,
        services: Arc<Services>,
        connections: Connections,
    ) -> Self {
        let limits = &services.state.access.limits;
        for table in [&connections.port, &connections.unix] {
            table.count_in(limits.of(CONNECTIONS), limits.of(HELLOS));
        }
        services.quotas.count_in(limits);
        services.disk_jobs.count_in(limits.of(DISK_READS));
        Self { sockets, services, connections, is_failing: false }
    }

    /// Starts to accept, and retries after any error: usually no file descriptor is free.
    fn listen(&mut self, ctx: &mut Ctx<Self>) {
        if let Err(error) = self.try_listen(ctx) {
            self.note_failure(&error, ctx);
            ctx.run_later(ACCEPT_RETRY_WAIT, Self::listen);
        }
    }

    fn try_listen(&self, ctx: &mut Ctx<Self>) -> io::Result<()> {
        let ClientSockets { port, unix, .. } = &*self.sockets;
        let access = &self.services.state.access;
        let port = port.as_ref().map(|port| access.arrivals(port, Port::Clients)).transpose()?;
        let unix =
            unix.as_ref().map(|unix| access.arrivals(&unix.listener, Port::Clients)).transpose()?;
        if let Some(arrivals) = port {
            ctx.add_stream(arrivals.stream().map_ok(ClientSocket::Port));
        }
        if let Some(arrivals) = unix {
            ctx.add_stream(arrivals.stream().map_ok(ClientSocket::Unix));
        }
        Ok(())
    }

    fn note_failure(&mut self, error: &io::Error, ctx: &Ctx<Self>) {
        if !std::mem::replace(&mut self.is_failing, true) {
            warn!(ctx.log(), "cannot accept clients for now"; "error" => %error);
        }
    }
}

impl Actor for Listener {
    type Context = Ctx<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.services.state.faults.on_start(NAME);
        ctx.show(|listener| {
            let Connections { living, port, .. } = &listener.connections;
            json!({ "connections": living.lock().len(), "connections_max": port.max() })
        });
        if let Some(changes) = self.services.state.access.changes() {
            ctx.spawn(wrap_future::<_, Self>(self.connections.clone().pass_on(changes)));
        }
        self.listen(ctx);
    }
}

impl StreamHandler<io::Result<ClientSocket>> for Listener {
    fn handle(&mut self, accepted: io::Result<ClientSocket>, ctx: &mut Self::Context) {
        match accepted {
            Ok(socket) => {
                self.is_failing = false;
                let Connections { port, unix, .. } = &self.connections;
                let table = if matches!(socket, ClientSocket::Unix(_)) { unix } else { port };
                if let Some(slot) = table.admit(Owner::address(socket.source())) {
                    self.connections.open(socket, Some(slot), &self.services);
                    let opened = self.connections.next.load(Ordering::Relaxed);
                    if self.connections.threads.len() > 1
                        && opened.is_multiple_of(SLOW_ACCEPTS_PER_TURN as u64)
                    {
                        ctx.wait(wrap_future::<_, Self>(
                            self.connections.clone().wait_for_threads(),
                        ));
                    }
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
