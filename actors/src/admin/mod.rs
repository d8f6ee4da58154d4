//! Admin: introspection over HTTP, from a thread of its own, so that it answers when others are
//! stuck.
//!
//! ```text
//!   browser, loglog, Prometheus ──HTTP──► thread "admin" ──looks at──► NodeState
//! ```
//!
//! Keeps:  whoever asks gets an answer, however many connections others hold open: an old one
//!         is closed for it. It ends with the node, and handles no signals, since the
//!         program around the node may be another's.
//! Never:  asks an actor and waits for it.

mod answers;
mod api;
mod described;
pub(crate) mod guard;
pub(crate) mod health;
mod http;
mod legacy;
mod metrics;
mod newest;
mod page;
mod process;
mod reply;
pub(crate) mod watch;

use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use loglog_platform::{Listener, network};
use slog::{Logger, error};
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::sleep;

use self::api::Api;
use crate::access::{Arrivals, Port, SharedAccess, oldest_of_most};
use crate::budget::kernel::KernelBudget;
use crate::state::NodeState;

/// Connections at a time. An answer takes milliseconds, so one that is older than so many others is
/// in no hurry.
const CONNECTIONS_MAX: usize = 64;
/// Connections that may wait to be accepted. A flood must not fill them while an answer is made.
const ARRIVING_MAX: i32 = 1024;
/// Limits each kernel buffer of a connection. Most answers fit.
const BUFFER_BYTES: usize = 256 << 10;
/// Wait after a failed accept: the process may be out of file descriptors.
const PAUSE: Duration = Duration::from_millis(50);
/// How long a client may leave unread what it was sent.
const UNREAD_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the end of the thread is waited for. It takes milliseconds, since no handler
/// waits for anything.
const END_TIMEOUT: Duration = Duration::from_secs(2);

/// The running endpoint. Dropping it closes the port.
#[derive(Debug)]
pub struct Admin {
    address: SocketAddr,
    stop: Option<oneshot::Sender<()>>,
    ended: mpsc::Receiver<()>,
}

impl Admin {
    /// Listens on `address` and serves what `state` shows.
    ///
    /// # Errors
    /// The address cannot be listened to, or there is no thread to be had.
    pub(crate) fn start(
        address: SocketAddr,
        state: Arc<NodeState>,
        log: Logger,
    ) -> io::Result<Self> {
        let listener = TcpListener::bind(address)?;
        rustix::net::listen(&listener, ARRIVING_MAX)?;
        let address = listener.local_addr()?;
        let access = Arc::clone(&state.access);
        let api = Arc::new(Api::new(address, state));
        let (stop, stopped) = oneshot::channel();
        let (end, ended) = mpsc::channel();
        std::thread::Builder::new().name("admin".to_owned()).spawn(move || {
            if let Err(error) = run(listener, api, access, stopped) {
                error!(log, "the admin endpoint failed: restart the node to have it again";
                    "error" => %error);
            }
            drop(end);
        })?;
        Ok(Self { address, stop: Some(stop), ended })
    }

    /// Where it listens.
    #[must_use]
    pub const fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for Admin {
    fn drop(&mut self) {
        drop(self.stop.take());
        // So that the port is free when this returns.
        let _ = self.ended.recv_timeout(END_TIMEOUT);
    }
}

/// Ends once `stopped` has an answer or no sender, and closes all connections.
fn run(
    listener: TcpListener,
    api: Arc<Api>,
    access: SharedAccess,
    stopped: oneshot::Receiver<()>,
) -> io::Result<()> {
    Builder::new_current_thread().enable_all().build()?.block_on(async {
        let arrivals = access.arrivals(&Listener::Tcp(listener), Port::Admin)?;
        tokio::select! {
            () = accept_all(arrivals, api, access) => {}
            _ = stopped => {}
        }
        Ok(())
    })
}

async fn accept_all(mut arrivals: Arrivals, api: Arc<Api>, access: SharedAccess) {
    let mut connections: Vec<(IpAddr, JoinHandle<()>)> = Vec::new();
    // The buffers are too small to exceed this budget. It only decides whether a close resets.
    let kernel = KernelBudget::default();
    loop {
        let Ok(socket) = arrivals.next(0).await else {
            sleep(PAUSE).await;
            continue;
        };
        // One that is gone again has no address.
        let Some(address) = socket.peer_addr() else { continue };
        // Where it cannot be had, the client is waited for: no worse than without.
        let _ = socket.give_up_after(UNREAD_TIMEOUT);
        // This fails only if the client is gone.
        let _ = socket.limit_buffers(BUFFER_BYTES);
        connections.retain(|(_, connection)| !connection.is_finished());
        if connections.len() >= CONNECTIONS_MAX
            && let Some(at) = oldest_of_most(connections.iter().map(|(from, _)| *from))
        {
            connections.remove(at).1.abort();
        }
        let api = Arc::clone(&api);
        let who = access.behind(&socket);
        let (receive, send) = socket.into_split();
        let send = kernel.watch(send, Arc::default());
        let serving = async move {
            let socket = tokio::io::join(receive, &*send);
            http::serve(socket, |request| api.answer(address, &who, request)).await;
        };
        connections.push((network(address.ip()), tokio::spawn(serving)));
    }
}
