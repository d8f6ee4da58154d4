//! Peer listener actor: accepts peers.
//!
//! Owns:   the peer port's socket.
//! Never:  reads a byte from a peer.

use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use actix::{Actor, AsyncContext, Handler, StreamHandler};
use loglog_platform::{Listener, Socket};
use loglog_runtime::backoff::Restart;
use loglog_runtime::context::Ctx;
use loglog_runtime::faults::{Fault, fail_as_told};
use loglog_runtime::supervisor::Child;
use serde_json::json;
use slog::warn;

use super::connection::PeerConnection;
use super::parts::PeerParts;
use super::places::{CONNECTIONS_MAX, PeerPlace, STRANGERS_MAX};
use crate::access::Port;

/// The name of the one actor of this kind in a node.
pub const NAME: &str = "peer-listener";

/// Wait after a failed accept.
const PAUSE: Duration = Duration::from_millis(50);
/// After so many accepted connections the node reads what they say. Otherwise a flood of silent
/// ones would take a member's place before its hello is read.
const TURN: u64 = STRANGERS_MAX as u64 / 4;
/// Enough for that, and so short that a few thousand are still accepted in a second.
const TURN_PAUSE: Duration = Duration::from_millis(1);

pub struct PeerListener {
    socket: Arc<Listener>,
    parts: PeerParts,
}

impl PeerListener {
    /// Accepts from `socket`, which is bound already.
    pub const fn new(socket: Arc<Listener>, parts: PeerParts) -> Self {
        Self { socket, parts }
    }

    fn accept(&self, socket: Socket) {
        let parts = self.parts.clone();
        let child = Child {
            name: format!("peer-connection-{}", parts.next.fetch_add(1, Ordering::Relaxed)),
            kind: "PeerConnection",
            parent: NAME.to_owned(),
            restart: Restart::Never,
        };
        let (supervisor, thread) = (parts.supervisor.clone(), parts.thread.clone());
        // One that is gone again has no address.
        let from = socket.peer_addr().map_or(Ipv4Addr::UNSPECIFIED.into(), |it| it.ip());
        let place = PeerPlace::new(from);
        let own = place.clone();
        self.parts.places.enter(place, || {
            supervisor
                .spawn_once(child, &thread, move || PeerConnection::new(socket, &parts, own))
                .life()
        });
    }

    /// Starts to accept, and retries after any error: usually no file descriptor is free.
    fn listen(&mut self, ctx: &mut Ctx<Self>) {
        if let Err(error) = self.try_listen(ctx) {
            self.note_failure(&error, ctx);
            ctx.run_later(PAUSE, Self::listen);
        }
    }

    fn note_failure(&self, error: &io::Error, ctx: &Ctx<Self>) {
        if self.parts.refusals.may_log("cannot accept").is_some() {
            warn!(ctx.log(), "cannot accept a peer"; "error" => %error);
        }
    }

    fn try_listen(&self, ctx: &mut Ctx<Self>) -> io::Result<()> {
        ctx.add_stream(futures_util::stream::unfold(
            (self.parts.identity.access.arrivals(&self.socket, Port::Peers)?, 1),
            |(mut arrivals, count)| async move {
                let accepted = arrivals.next(0).await;
                if accepted.is_err() {
                    actix_rt::time::sleep(PAUSE).await;
                } else if count % TURN == 0 {
                    actix_rt::time::sleep(TURN_PAUSE).await;
                }
                Some((accepted, (arrivals, count + 1)))
            },
        ));
        Ok(())
    }
}

impl Actor for PeerListener {
    type Context = Ctx<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.parts.faults.on_start(NAME);
        ctx.show(|listener| {
            let connections = listener.parts.places.count();
            json!({ "connections": connections, "connections_max": CONNECTIONS_MAX })
        });
        self.listen(ctx);
    }
}

impl StreamHandler<io::Result<Socket>> for PeerListener {
    fn handle(&mut self, accepted: io::Result<Socket>, ctx: &mut Self::Context) {
        match accepted {
            Ok(socket) => self.accept(socket),
            Err(error) => self.note_failure(&error, ctx),
        }
    }
}

impl Handler<Fault> for PeerListener {
    type Result = ();

    fn handle(&mut self, Fault(how): Fault, ctx: &mut Self::Context) {
        fail_as_told(how, ctx);
    }
}
