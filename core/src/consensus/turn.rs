//! Turns: consensus goes on as far as it can, and lists what its node has to do.
//!
//! Keeps:  the order of [`Effect`].

use std::collections::{HashMap, VecDeque};

use loglog_proto::RaftId;
use loglog_proto::peer::{PeerStanding, RaftMessage};
use loglog_storage::{LogStart, Mark, Membership, MetaState};

use super::{Consensus, Moment, Role};
use crate::effects::{Answer, Effect, Install, Reason, Reminder};
use crate::log::batch::Reference;
use crate::log::write_queue::WriteGroup;
use crate::payloads::{LoggedPayload, Want};

/// What a turn has found out so far. The parts of consensus add to it, in any order.
pub(super) struct Turn<T> {
    /// Term, vote or members changed.
    pub(super) save: Option<Box<MetaState>>,
    /// This node is sure of its promises again, or doubts them again.
    pub(super) doubt: Option<bool>,
    /// The log begins later now.
    pub(super) trim: Option<Box<MetaState>>,
    pub(super) members: Option<Box<Membership>>,
    pub(super) messages: Vec<RaftMessage>,
    pub(super) report: Option<PeerStanding>,
    /// The leader's start, before which this node may free its segments.
    pub(super) out_of_reach: Option<LogStart>,
    pub(super) install: Option<Box<Install>>,
    pub(super) cut_payloads: Vec<LoggedPayload>,
    pub(super) wants: Vec<Want>,
    /// Entries that came with their payloads.
    pub(super) inline: Vec<Reference>,
    /// Another node is asked to lead, and why.
    pub(super) hands_over: Option<(RaftId, Reason)>,
    pub(super) answers: Vec<(T, Answer)>,
    pub(super) reminder: Option<Reminder>,
}

impl<T> Consensus<T> {
    /// The mark never passes what is synced here (S6).
    fn mark(&self) -> Mark {
        let durable = self.write.durable();
        if self.local.committed.index <= durable.last.index {
            Mark { index: self.local.committed.index, offset: self.local.committed.offset }
        } else {
            Mark { index: durable.last.index, offset: durable.end }
        }
    }

    /// Goes on as far as it can, and adds to `effects` what the node has to do, in order.
    pub fn turn(&mut self, now: Moment, effects: &mut VecDeque<Effect<T>>) {
        self.members.read_clocks(&self.local, now);
        let start = self.local.meta.start;
        let mut turn = Turn::new(std::mem::take(&mut self.refused));
        self.drain(&mut turn);
        // The messages that these were read for are made.
        self.read_inline = HashMap::new();
        self.pass_gate(&mut turn);
        self.decide_requests(&mut turn);
        self.propose(&mut turn);
        self.seal_by_age(&mut turn);
        turn.hands_over = self.leader.step_aside(&mut self.local, &self.members, &self.disk);
        if turn.hands_over.is_some() {
            self.drain(&mut turn);
        }
        self.begin_round(&mut turn);
        if let Some(start) = self.follower.take_start(&self.local) {
            self.trim_to(start, &mut turn);
        }
        self.history.settle_doubt(&self.local, &mut turn);
        turn.report = self.members.take_report();
        turn.messages.extend(self.history.take_objections());
        self.follower.ask_for_snapshots(&self.local, &mut turn);
        self.answer_reads(&mut turn);
        // Taken when the start grew; term, vote and members may have changed since, in this very
        // turn.
        if let Some(state) = &mut turn.trim {
            **state = self.local.meta.clone();
        }
        if let Some(state) = &mut turn.save {
            // The start goes behind the mark (S36).
            state.start = start;
        }
        self.list(turn, effects);
    }

    /// Puts all that the node has to do in order.
    fn list(&mut self, turn: Turn<T>, effects: &mut VecDeque<Effect<T>>) {
        let (committed, mut mark) = if self.local.committed == self.told {
            (None, None)
        } else {
            self.told = self.local.committed;
            let mark = self.mark();
            self.disk.mark_saved(mark.offset);
            (Some(self.local.committed), Some(mark))
        };
        add(effects, turn.save.map(Effect::SaveState));
        add(effects, turn.doubt.map(Effect::SaveDoubt));
        let write_here = self.list_groups(effects);
        if let Some(state) = turn.trim {
            let start = state.start;
            add(effects, mark.take().map(Effect::SaveMark));
            effects.extend([Effect::SaveState(state), Effect::Trim(start)]);
        }
        add(effects, turn.members.map(Effect::FollowMembers));
        add(effects, filled(turn.messages).map(Effect::SendToPeers));
        add(effects, turn.report.map(Effect::SendReport));
        add(effects, turn.out_of_reach.map(Effect::FreeSpace));
        add(effects, turn.install.map(Effect::Install));
        add(effects, filled(turn.cut_payloads).map(Effect::KeepAsUploads));
        add(effects, filled(turn.wants).map(Effect::GetPayloads));
        add(effects, filled(turn.inline).map(Effect::DropUploads));
        self.leader.list_reads(&mut self.local, effects);
        if let Some((successor, reason)) = turn.hands_over {
            effects.push_back(Effect::ReportHandOver { successor, reason });
        }
        effects.push_back(Effect::PublishStatus);
        add(effects, committed.map(Effect::PublishCommitted));
        add(effects, filled(turn.answers).map(Effect::AnswerClients));
        add(effects, mark.map(Effect::SaveMark));
        add(effects, turn.reminder.map(Effect::Remind));
        add(effects, self.leader.announce_later(&self.local).map(Effect::Remind));
        add(effects, self.disk.syncs_mark().then_some(Effect::SyncMark));
        add(effects, write_here.map(Effect::WriteHere));
    }

    /// Lists the groups for the segment writer. Returns the one that is not for it.
    fn list_groups(&mut self, effects: &mut VecDeque<Effect<T>>) -> Option<WriteGroup> {
        let mut last = None;
        while let Some(group) = self.write.next_group() {
            add(effects, last.replace(group).map(Effect::Write));
        }
        let last = last?;
        if self.may_write_here(&last) {
            return Some(last);
        }
        effects.push_back(Effect::Write(last));
        None
    }

    /// Whether a group, the newest that was made, is written without the writer's thread. Not by a
    /// leader of others: whatever its disk does, they have to hear of it.
    fn may_write_here(&self, group: &WriteGroup) -> bool {
        self.write.with_writer() == 1
            && (self.local.role == Role::Follower || !self.local.has_others())
            && self.disk.is_quick(group)
    }
}

impl<T> Turn<T> {
    fn new(answers: Vec<(T, Answer)>) -> Self {
        Self {
            save: None,
            doubt: None,
            trim: None,
            members: None,
            messages: Vec::new(),
            report: None,
            out_of_reach: None,
            install: None,
            cut_payloads: Vec::new(),
            wants: Vec::new(),
            inline: Vec::new(),
            hands_over: None,
            answers,
            reminder: None,
        }
    }
}

/// As `extend`, which takes some fifty instructions to add nothing.
fn add<T>(effects: &mut VecDeque<Effect<T>>, effect: Option<Effect<T>>) {
    if let Some(effect) = effect {
        effects.push_back(effect);
    }
}

fn filled<E>(list: Vec<E>) -> Option<Vec<E>> {
    Some(list).filter(|list| !list.is_empty())
}

#[cfg(test)]
impl<T> Consensus<T> {
    /// The effects of a turn.
    pub(crate) fn effects(&mut self) -> VecDeque<Effect<T>> {
        let mut effects = VecDeque::new();
        self.turn(Moment { unix_ms: 1234, steady_ms: 5 }, &mut effects);
        effects
    }

    /// What a turn has to say to peers.
    pub(crate) fn messages(&mut self) -> Vec<RaftMessage> {
        let messages = self.effects().into_iter().filter_map(|effect| match effect {
            Effect::SendToPeers(messages) => Some(messages),
            _ => None,
        });
        messages.flatten().collect()
    }

    /// What a turn has to say to clients.
    pub(crate) fn answers(&mut self) -> Vec<(T, Answer)> {
        let answers = self.effects().into_iter().filter_map(|effect| match effect {
            Effect::AnswerClients(answers) => Some(answers),
            _ => None,
        });
        answers.flatten().collect()
    }

    /// How far a turn lets readers see the log, if that is further than before.
    pub(crate) fn newly_committed(&mut self) -> Option<crate::Committed> {
        self.effects().into_iter().find_map(|effect| match effect {
            Effect::PublishCommitted(committed) => Some(committed),
            _ => None,
        })
    }
}
