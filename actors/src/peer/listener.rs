//! Peer listener actor: accepts peers.
//!
//! Owns:   the peer port's socket.
//! Never:  reads a byte from a peer.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use actix::{Actor, AsyncContext, Handler, StreamHandler};
use loglog_ingress::counted::node::PEER_CONNECTIONS;
use loglog_ingress::limits::ACCEPT_RETRY_WAIT;
use loglog_platform::{Listener, Socket};
use loglog_runtime::backoff::Restart;
use loglog_runtime::context::Ctx;
use loglog_runtime::faults::{Fault, fail_as_told};
use loglog_runtime::supervisor::Child;
use serde_json::json;
use slog::warn;

use super::connection::PeerConnection;
use super::parts::PeerParts;
use super::slots::CONNECTIONS_MAX;
use crate::access::Port;

/// The name of the one actor of this kind in a node.
pub const NAME: &str = "peer-listener";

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
        supervisor.spawn_once(child, &thread, move || PeerConnection::new(socket, &parts));
    }

    /// Starts to accept, and retries after any error: usually no file descriptor is free.
    fn listen(&mut self, ctx: &mut Ctx<Self>) {
        if let Err(error) = self.try_listen(ctx) {
            self.note_failure(&error, ctx);
            ctx.run_later(ACCEPT_RETRY_WAIT, Self::listen);
        }
    }

    fn note_failure(&self, error: &io::Error, ctx: &Ctx<Self>) {
        if self.parts.refusals.may_log("cannot accept").is_some() {
            warn!(ctx.log(), "cannot accept a peer"; "error" => %error);
        }
    }

    fn try_listen(&self, ctx: &mut Ctx<Self>) -> io::Result<()> {
        ctx.add_stream(self.parts.identity.access.arrivals(&self.socket, Port::Peers)?.stream());
        Ok(())
    }
}

impl Actor for PeerListener {
    type Context = Ctx<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.parts.faults.on_start(NAME);
        self.parts.slots.count_in(self.parts.identity.access.limits.of(PEER_CONNECTIONS));
        ctx.show(|listener| {
            let connections = listener.parts.slots.count();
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
