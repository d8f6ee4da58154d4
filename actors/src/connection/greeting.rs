//! Greeting: a client says hello, and who it is.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::SystemTime;

use actix::AsyncContext;
use loglog_ingress::Owner;
use loglog_platform::Socket;
use loglog_proto::ClusterId;
use loglog_proto::certificates::Token;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::response::Welcome;
use loglog_proto::versions::{PROTOCOL, Versions};
use loglog_runtime::context::Ctx;

use super::reads::Reads;
use super::services::Services;
use super::{Connection, Scheduled};
use crate::access::{Rights, Who, writer_prefix};

impl Connection {
    /// Notes what the socket proves of the client.
    pub(super) fn meet(&mut self, socket: &Socket, ctx: &mut Ctx<Self>) {
        let access = &self.services.state.access;
        self.caller.who = access.behind(socket);
        match (&self.caller.who, socket.certificate()) {
            (Who::Plain, _) => drop(access.plain_connections.fetch_add(1, Ordering::Relaxed)),
            // No request is refused then: the client comes back with its new certificate.
            (Who::Certificate(..), Some(certificate)) => {
                let left = certificate.not_after.duration_since(SystemTime::now());
                ctx.run_later(left.unwrap_or_default(), |connection, ctx| {
                    connection.close_soon(ctx);
                    connection.drain(ctx);
                });
            }
            _ => {}
        }
    }

    /// Welcomes a client that belongs here.
    ///
    /// # Errors
    /// Why it does not. The connection of an unknown client ends.
    pub(super) fn greet(
        &mut self,
        versions: Versions,
        cluster: Option<ClusterId>,
        token: Option<&Token>,
        ctx: &mut Ctx<Self>,
    ) -> Result<Welcome, Refusal> {
        let access = &self.services.state.access;
        let who = access.identify(&self.caller, token);
        self.is_draining |= who.is_err();
        self.caller.who = who?;
        let name = access.name(&self.caller.who);
        let may = name.as_ref().and(access.rights_of(&self.caller.who)).map(Rights::names);
        self.writer_prefix = name.as_deref().map(writer_prefix);
        let ours = self.services.identity.cluster;
        let version = PROTOCOL.agree(versions, "protocol version")?;
        if let Some(other) = cluster.filter(|cluster| *cluster != ours) {
            let message = format!("this is a node of cluster {ours}, not of {other}");
            return Err(Refusal::new(Code::WrongCluster, message));
        }
        if !self.is_greeted() {
            ctx.cancel_future(self.hello_timer);
            self.count_for(name.as_deref().map_or(self.owner, Owner::name), ctx);
        }
        let writer_prefix = self.writer_prefix;
        Ok(Welcome { name, may, writer_prefix, ..self.services.welcome(version) })
    }

    /// Counts all that this connection holds from now on for `owner`.
    fn count_for(&mut self, owner: Owner, ctx: &mut Ctx<Self>) {
        let Services { quotas, state, .. } = &*self.services;
        self.owner = owner;
        self.greeted.get_or_init(|| quotas.appends.allowance(owner));
        self.reads = Reads::new(quotas.reads.empty_permit(owner), Arc::clone(&state.waiting_reads));
        ctx.take_turns(Scheduled(self.thread.scheduler.turns(owner)));
        if let Some(slot) = &self.slot {
            slot.identify(owner);
        }
        if let Some(outbox) = &mut self.outbox {
            outbox.pay_with(quotas.answers.empty_permit(owner));
        }
    }

    /// Accounts for the end of the connection.
    pub(super) fn part(&self) {
        let access = &self.services.state.access;
        if self.caller.who == Who::Plain {
            access.plain_connections.fetch_sub(1, Ordering::Relaxed);
        } else if self.writer_prefix.is_some() {
            access.audit.ended(&self.caller, self.usage);
        }
    }
}
