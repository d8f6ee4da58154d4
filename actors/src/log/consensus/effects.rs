//! Effects: what core lists is done here, one by one.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use actix::fut::wrap_future;
use actix::{ActorFutureExt, AsyncContext};
use loglog_core::effects::Fetch;
use loglog_core::{Effect, WriteGroup, old_batches};
use loglog_proto::peer::RaftMessage;
use loglog_proto::{Offset, RaftId};
use loglog_runtime::context::Ctx;
use loglog_runtime::workers;
use loglog_storage::{LogStart, Member, Meta, MetaError, ScanError};
use slog::{info, warn};

use super::{Consensus, moment};
use crate::log::read_waiters::Grown;
use crate::log::segment_keeper::Trim;
use crate::log::segment_writer::Write;
use crate::log::upload_buffer::{CutPayloads, Unneeded, Wanted};
use crate::peer::link::Outgoing;
use crate::repair::snapshot::Receive;
use crate::ticket::{Ticket, answer_all};

impl Consensus {
    pub(super) fn carry_out(&mut self, effect: Effect<Ticket>, ctx: &mut Ctx<Self>) {
        let parts = &self.parts;
        match effect {
            Effect::SaveState(state) => {
                self.save("term, vote, members and start", |meta| meta.save(*state));
            }
            Effect::SaveDoubt(false) => self.save("that this node is up to date", Meta::trust),
            Effect::SaveDoubt(true) => self.save("that this directory is a copy", Meta::distrust),
            Effect::Write(group) => self.write(group),
            Effect::SaveMark(mark) => self.save("the mark", |meta| meta.save_mark(mark)),
            Effect::Trim(start) => {
                // A keeper that is gone takes this actor with it; recovery removes what it left.
                let _ = parts.keeper.tell(Trim(start));
            }
            Effect::FollowMembers(membership) => {
                info!(ctx.log(), "the members changed"; "index" => membership.index.get(),
                    "voters" => nodes(&membership.voters),
                    "learners" => nodes(&membership.learners));
                parts.peers.links.correct(|admission| self.core.correct(admission));
                parts.peers.links.follow(&membership);
            }
            Effect::SendToPeers(messages) => self.say(messages),
            Effect::TellStanding(standing) => {
                parts.peers.links.tell_all(self.core.life(), standing)
            }
            Effect::FreeSpace(theirs) => {
                let ours = parts.reader.segments();
                self.core.free_space(theirs, ours.iter().map(|it| LogStart::of(&it.header)));
                self.turn_soon(ctx);
            }
            Effect::Install(install) => {
                let (state, generation) = (self.meta.state().clone(), parts.generation);
                let leader = self.core.status().leader;
                // A receiver that restarts says that it failed.
                let _ = parts.peers.receiver.tell(Receive {
                    install: *install,
                    state,
                    generation,
                    leader,
                });
            }
            Effect::KeepAsUploads(uploads) => {
                // If they are lost, they are copied from a peer.
                let _ = parts.uploads.tell(CutPayloads(uploads));
            }
            Effect::GetPayloads(wants) => {
                // Lost wants are asked for again by the look at what is missing.
                let _ = parts.uploads.tell(Wanted(wants));
            }
            Effect::DropUploads(references) => {
                // Seldom are there any: clients do not upload what comes inline.
                if parts.upload_bytes.load(Ordering::Relaxed) > 0 {
                    // Lost, they stay until they expire.
                    let _ = parts.uploads.tell(Unneeded(references));
                }
            }
            Effect::ReadBatches(fetch) => self.read_old(fetch, ctx),
            Effect::ReportHandOver { successor, reason } => {
                warn!(ctx.log(), "asked another node to lead";
                    "successor" => successor.node().get(), "why" => %reason);
            }
            Effect::PublishStatus => self.publish_status(ctx),
            Effect::PublishCommitted(committed) => {
                parts.view.publish_names(self.core.named_writers(), self.core.slowest_cursor());
                parts.view.publish_committed(committed);
                // While the waiters restart, each wait looks at the view again by itself.
                let _ = parts.waiters.tell(Grown);
            }
            Effect::AnswerClients(answers) => answer_all(answers),
            Effect::SyncMark => self.save("the mark", Meta::sync),
            Effect::WriteHere(group) => self.write_here(group, ctx),
        }
    }

    /// Writes to `meta`. If that fails, the process ends (S2).
    pub(super) fn save(
        &mut self,
        what: &str,
        save: impl FnOnce(&mut Meta) -> Result<(), MetaError>,
    ) {
        if let Err(error) = save(&mut self.meta) {
            self.parts.fatal.report(format!("cannot save {what}: {error}"));
        }
    }

    fn write(&self, group: WriteGroup) {
        // A segment writer that is gone takes this actor with it: the group restarts as one.
        let _ = self.parts.writer.tell(Write { generation: self.parts.generation, group });
    }

    fn write_here(&mut self, group: WriteGroup, ctx: &Ctx<Self>) {
        let began = Instant::now();
        match self.parts.shared_writer.write_now(group, ctx.log()) {
            Ok(Some(synced)) => {
                self.synced(synced);
                self.core.wrote_here(began.elapsed());
                self.core.turn(moment(), &mut self.effects);
            }
            // It is held until there is room, or the process ends.
            Ok(None) => {}
            Err(group) => self.write(group),
        }
    }

    /// Sends messages, those to one peer together.
    fn say(&self, messages: Vec<RaftMessage>) {
        let mut by_peer: HashMap<RaftId, Vec<RaftMessage>> = HashMap::new();
        for message in messages {
            by_peer.entry(message.to).or_default().push(message);
        }
        let life = self.core.life();
        for (peer, messages) in by_peer {
            self.parts.peers.links.send(peer, Outgoing { life, messages, standing: None });
        }
    }

    /// Reads batches that are no longer in memory, off this thread (S17).
    fn read_old(&self, fetch: Fetch, ctx: &mut Ctx<Self>) {
        let (reader, places) = (self.parts.reader.clone(), Arc::clone(&self.places));
        let pace = self.parts.peers.pace.clone();
        let reading = async move {
            let read = move || old_batches::read(&reader, &places, fetch);
            let result = workers::run(read).await;
            if let Ok(Ok(batches)) = &result {
                let small: usize = batches.iter().map(|batch| batch.inline.len()).sum();
                if small > 0 {
                    pace.take(small as u64).await;
                }
            }
            result
        };
        ctx.spawn(wrap_future::<_, Self>(reading).map(move |result, consensus, ctx| {
            let batches = match result {
                Ok(Ok(batches)) => batches,
                Ok(Err(error)) => {
                    warn!(ctx.log(), "cannot read old entries for a peer that lacks them";
                        "first" => fetch.first.get(), "error" => %error);
                    if let ScanError::Corrupt { offset, .. } = error {
                        consensus.meet_damage(offset);
                    }
                    Vec::new()
                }
                Err(_) => Vec::new(),
            };
            consensus.core.fetched(fetch.number, batches);
            consensus.turn_soon(ctx);
        }));
    }

    /// Damage keeps a peer from catching up. A repair of the last segment stops this node, so it
    /// hands over if it can: the next leader serves the peer, and its term seals the segment.
    fn meet_damage(&mut self, offset: Offset) {
        let check = &self.parts.damage_check;
        if !(check.would_interrupt_appends(offset) && self.core.hand_over_to_complete_voter()) {
            check.check_unasked(offset);
        }
    }

    /// Shows how consensus stands, and logs what has changed.
    fn publish_status(&mut self, ctx: &Ctx<Self>) {
        let status = self.core.status();
        let standing = (status.role, status.term, status.leader);
        if self.standing != Some(standing) {
            if let Some(leader) = status.leader {
                self.parts.measures.led_by(leader);
            }
            self.standing = Some(standing);
            info!(ctx.log(), "this node's role or leader changed";
                "role" => ?status.role, "term" => status.term.round(),
                "leader" => status.leader.map(|leader| leader.node().get()));
        }
        self.parts.peers.pace.lift(!status.is_paced);
        self.parts.view.publish_status(status, self.tick_interval(), self.parts.tick);
    }
}

/// Their numbers, for people.
fn nodes(members: &[Member]) -> String {
    members.iter().map(|member| member.id.node().to_string()).collect::<Vec<_>>().join(" ")
}
