//! Handlers: what the rest of the node tells consensus.

use actix::Handler;
use loglog_runtime::handle::Handle;
use slog::warn;

use super::{Consensus, moment};
use crate::messages::{
    Appends, AskEnd, Available, HandOver, InstallFailed, Ordered, Payloads, PeerAccepts, PeerLives,
    PeerSays, Refusals, Synced, ToConsensus, Unreachable, Unsynced,
};

impl ToConsensus for Handle<Consensus> {}

impl Handler<Appends> for Consensus {
    type Result = ();

    fn handle(&mut self, Appends(appends): Appends, ctx: &mut Self::Context) {
        for (ticket, append) in appends {
            let owner = ticket.owner();
            self.core.append(ticket, owner, append);
        }
        self.turn_soon(ctx);
    }
}

impl Handler<Refusals> for Consensus {
    type Result = ();

    fn handle(&mut self, Refusals(refusals): Refusals, ctx: &mut Self::Context) {
        for (ticket, refusal) in refusals {
            self.core.refuse(ticket, refusal);
        }
        self.turn_soon(ctx);
    }
}

impl Handler<AskEnd> for Consensus {
    type Result = ();

    fn handle(&mut self, AskEnd(tickets): AskEnd, ctx: &mut Self::Context) {
        tickets.into_iter().for_each(|ticket| self.core.end(ticket));
        self.turn_soon(ctx);
    }
}

impl Handler<Unsynced> for Consensus {
    type Result = ();

    fn handle(&mut self, Unsynced { batch, answer }: Unsynced, _ctx: &mut Self::Context) {
        if let Some(batch) = self.core.unsynced(batch) {
            // A peer that is gone needs it no more.
            let _ = answer.send(batch.clone());
        }
    }
}

impl Handler<Synced> for Consensus {
    type Result = ();

    fn handle(&mut self, synced: Synced, ctx: &mut Self::Context) {
        if synced.generation == self.parts.generation {
            self.synced(synced);
            self.turn_soon(ctx);
        }
    }
}

impl Handler<Available> for Consensus {
    type Result = ();

    fn handle(&mut self, Available(bytes): Available, ctx: &mut Self::Context) {
        self.core.set_available(bytes);
        self.turn_soon(ctx);
    }
}

impl Handler<PeerSays> for Consensus {
    type Result = ();

    fn handle(&mut self, says: PeerSays, ctx: &mut Self::Context) {
        let PeerSays { from, life, messages, standing } = says;
        self.core.heed(&self.parts.peers.links.admission());
        if let Some(standing) = standing {
            self.core.stands(from, standing, moment());
        }
        for message in messages {
            if let Err(error) = self.core.step(life, message) {
                warn!(ctx.log(), "ignored a message of a peer"; "error" => %error);
            }
        }
        self.turn_soon(ctx);
    }
}

impl Handler<PeerAccepts> for Consensus {
    type Result = ();

    fn handle(&mut self, PeerAccepts { peer, accepted }: PeerAccepts, ctx: &mut Self::Context) {
        if self.core.accepted(peer, accepted) {
            warn!(ctx.log(), "a node holds less than it had acknowledged: was its directory put \
                back from an older copy?";
                "node" => peer.node().get(), "last batch" => accepted.last.index.get());
        }
        self.turn_soon(ctx);
    }
}

impl Handler<Ordered> for Consensus {
    type Result = ();

    fn handle(&mut self, Ordered { ticket, order, dry_run }: Ordered, ctx: &mut Self::Context) {
        self.core.manage(ticket, order, dry_run);
        self.turn_soon(ctx);
    }
}

impl Handler<InstallFailed> for Consensus {
    type Result = ();

    fn handle(&mut self, InstallFailed { lacking }: InstallFailed, ctx: &mut Self::Context) {
        self.core.install_failed(lacking);
        self.turn_soon(ctx);
    }
}

impl Handler<Unreachable> for Consensus {
    type Result = ();

    fn handle(&mut self, Unreachable(peer): Unreachable, ctx: &mut Self::Context) {
        self.core.unreachable(peer);
        self.turn_soon(ctx);
    }
}

impl Handler<PeerLives> for Consensus {
    type Result = ();

    fn handle(&mut self, PeerLives { peer, flow }: PeerLives, _ctx: &mut Self::Context) {
        self.core.peer_lives(peer, flow);
    }
}

impl Handler<Payloads> for Consensus {
    type Result = ();

    fn handle(
        &mut self,
        Payloads { want, payloads, are_checked }: Payloads,
        ctx: &mut Self::Context,
    ) {
        if are_checked {
            self.core.uploaded(&want, payloads);
        } else if let Err(error) = self.core.payloads(&want, payloads) {
            warn!(ctx.log(), "payloads do not match the log: fetching them from another node";
                "error" => %error);
        }
        self.turn_soon(ctx);
    }
}

impl Handler<HandOver> for Consensus {
    type Result = ();

    fn handle(&mut self, _hand_over: HandOver, ctx: &mut Self::Context) {
        self.core.hand_over();
        self.turn_soon(ctx);
    }
}
