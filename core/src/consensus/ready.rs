//! Ready: what raft-rs has decided is taken into the log, sent and committed.

use std::mem::take;

use bytes::Bytes;
use loglog_proto::entry::{Kind, OVERHEAD};
use loglog_proto::marks::Told;
use loglog_proto::versions::TIMES_AND_NAMES;
use loglog_proto::{Index, Length, RaftId, Sequence, Term, WriterId};
use loglog_storage::{NewBatch, NewEntry};
use raft::eraftpb::{Entry, Message, MessageType};
use raft::{ReadState, StateRole};

use super::{Consensus, Role, Turn, log_id};
use crate::batch::{Content, Reference};
use crate::effects::{Answer, Committed};

impl<T> Consensus<T> {
    /// Handles every `Ready` of raft-rs.
    pub(super) fn drain(&mut self, turn: &mut Turn<T>) {
        while self.flush_unless_ready(turn) {
            let mut ready = self.raw.ready();
            if let Some(hard) = ready.hs() {
                let (term, vote) = (Term::new(hard.term), RaftId::from_raw(hard.vote));
                if (term, vote) != (self.meta.term, self.meta.vote) {
                    (self.meta.term, self.meta.vote) = (term, vote);
                    turn.save = Some(Box::new(self.meta.clone()));
                }
            }
            if let Some(soft) = ready.ss() {
                self.has_been_led |= soft.leader_id != raft::INVALID_ID;
                let role = match soft.raft_state {
                    StateRole::Leader => Role::Leader,
                    StateRole::Follower => Role::Follower,
                    StateRole::Candidate | StateRole::PreCandidate => Role::Candidate,
                };
                self.set_role(role, turn);
            }
            for entry in ready.take_entries() {
                self.accept(entry, turn);
            }
            self.write.ready(ready.number());
            self.last_ready = ready.number();
            let (immediate, after_sync) = (ready.take_messages(), ready.take_persisted_messages());
            self.give_out(immediate, after_sync, ready.take_read_states(), turn);
            let committed = ready.take_committed_entries();
            self.raw.advance_append_async(ready);
            if let Some(last) = committed.last() {
                committed.iter().for_each(|entry| self.apply(entry, turn));
                self.commit(Index::new(last.index), turn);
            }
            self.persisted();
            self.release_held(turn);
        }
        self.release_held(turn);
    }

    /// Whether raft-rs has more than messages and confirmed rounds. If not, these are given out
    /// here: each `Ready` is remembered until the next sync, and clients can cause any number of
    /// heartbeats while a disk hangs.
    fn flush_unless_ready(&mut self, turn: &mut Turn<T>) -> bool {
        let raft = &mut self.raw.raft;
        let (messages, states) = (take(&mut raft.msgs), take(&mut raft.read_states));
        if self.raw.has_ready() {
            (self.raw.raft.msgs, self.raw.raft.read_states) = (messages, states);
            return true;
        }
        match self.role {
            Role::Leader => self.give_out(messages, Vec::new(), states, turn),
            Role::Follower | Role::Candidate => self.give_out(Vec::new(), messages, states, turn),
        }
        self.raw.has_ready()
    }

    /// Sends `immediate` messages, and holds the others until the last `Ready` is synced (S15).
    fn give_out(
        &mut self,
        immediate: Vec<Message>,
        after_sync: Vec<Message>,
        states: Vec<ReadState>,
        turn: &mut Turn<T>,
    ) {
        // An answer to a heartbeat confirms nothing of the log.
        let is_at_once = |it: &Message| it.msg_type == MessageType::MsgHeartbeatResponse;
        let (at_once, held): (Vec<_>, Vec<_>) = after_sync.into_iter().partition(is_at_once);
        for message in immediate.into_iter().chain(at_once) {
            if let Some(message) = self.outgoing(message) {
                self.send(message, turn);
            }
        }
        if !held.is_empty() {
            let held = held.into_iter().filter_map(|message| self.outgoing(message)).collect();
            self.held.push_back((self.last_ready, held));
        }
        for state in states {
            if let Some(round) = self.round_of(&state.request_ctx) {
                self.read_index.confirm(round, Index::new(state.index));
            }
        }
    }

    /// Takes an entry that raft-rs added to its log into ours.
    fn accept(&mut self, mut entry: Entry, turn: &mut Turn<T>) {
        let id = log_id(&entry);
        if id.index <= self.raw.store().last().index {
            self.truncate(id.index, turn);
            turn.cut_payloads.extend(self.uncommitted.cut(id.index));
        }
        let at = self.proposed.partition_point(|ours| ours.log_id.index < id.index);
        let ours = self.proposed.get_mut(at).filter(|ours| ours.log_id == id);
        if let Some(ours) = &ours
            && ours.entries.first().is_some_and(|it| it.kind == Kind::Control)
        {
            if entry.data.is_empty() {
                // S21: a change of members that raft-rs refused is a noop now.
                self.proposed.remove(at);
                self.refuse_ordered(id, turn);
                return self.accept(entry, turn);
            }
            // raft-rs has its own bytes for a change of members; nobody else is to see them (S19).
            entry.data = Content::Control(ours.entries[0].payload.clone()).encode();
        }
        let entries = match ours {
            Some(ours) => {
                let entries = std::mem::take(&mut ours.entries);
                if self.has_others() {
                    self.recent.push(id, &entries);
                }
                entries
            }
            None if entry.data.is_empty() => {
                // Raft's own: it opens a term, or stands for a conf change that was refused.
                let opens_term = id.term > self.raw.store().last().term;
                if let Some(members) = self.opening_members().filter(|_| opens_term) {
                    entry.data = Content::Control(members.clone()).encode();
                    vec![own_entry(Kind::Control, members)]
                } else {
                    let clock = self.clocks.time();
                    let told = Told {
                        time: self.times.now(clock.unwrap_or_default()),
                        marks_follow: clock.is_some()
                            && self.meta.membership.level >= TIMES_AND_NAMES,
                    };
                    let clock = Bytes::copy_from_slice(&told.noop());
                    entry.data = Content::Noop(clock.clone()).encode();
                    vec![own_entry(Kind::Noop, clock)]
                }
            }
            None => {
                match Content::decode(&entry.data).expect("the content was read when it arrived") {
                    Content::Noop(payload) => vec![own_entry(Kind::Noop, payload)],
                    Content::Control(payload) => vec![own_entry(Kind::Control, payload)],
                    Content::Data(..) => {
                        let entries =
                            self.gate.take(id).expect("a batch passes the gate with its payloads");
                        let mut at = self.raw.store().end();
                        for entry in &entries {
                            let reference = Reference::of(entry);
                            self.writers.record(&reference, &entry.payload, at, id.term.tag());
                            at += entry_len(entry);
                        }
                        entries
                    }
                }
            }
        };
        let length = entries.iter().map(entry_len).fold(Length::ZERO, |sum, it| sum + it);
        let offset = self.raw.mut_store().push(entry, length);
        if let [NewEntry { kind, payload, .. }] = &entries[..] {
            self.times.note(offset, *kind, payload);
        }
        if self.has_others() {
            self.uncommitted.push(id, &entries);
        }
        self.write.push(NewBatch { log_id: id, offset, entries }, offset + length);
    }

    /// raft-rs has delivered everything up to `index`.
    fn commit(&mut self, index: Index, turn: &mut Turn<T>) {
        let offset = self.raw.store().end_of(index).expect("what is delivered is stored");
        assert!(offset > self.committed.offset, "the committed end grows");
        self.remember_commit();
        self.committed = Committed { index, offset };
        self.raw.mut_store().release(index);
        self.raw.advance_apply_to(index.get());
        self.writers.commit(offset);
        self.window.committed(offset, self.clocks.now.steady_ms);
        self.uncommitted.commit(index);
        self.answer_orders(index, turn);
        while self.proposed.front().is_some_and(|batch| batch.log_id.index <= index) {
            let batch = self.proposed.pop_front().expect("there is a front");
            turn.answers
                .extend(batch.waiting.into_iter().map(|(token, it)| (token, Answer::Appended(it))));
        }
        while let Some(repeat) = self.repeats.first_entry()
            && repeat.key().0 <= offset
        {
            let (token, appended) = repeat.remove();
            turn.answers.push((token, Answer::Appended(appended)));
        }
    }

    /// Tells raft-rs which of its `Ready`s have reached the disk.
    pub(super) fn persisted(&mut self) {
        if let Some(number) = self.write.persisted() {
            self.persisted_ready = number;
            self.raw.on_persist_ready(number);
        }
    }
}

/// An entry of Raft's own.
pub(super) fn own_entry(kind: Kind, payload: Bytes) -> NewEntry {
    let payload_crc = loglog_proto::crc32c(&payload);
    NewEntry { kind, writer: WriterId::NONE, sequence: Sequence::new(0), payload, payload_crc }
}

pub(super) fn entry_len(entry: &NewEntry) -> Length {
    Length::of(entry.payload.len() + OVERHEAD)
}
