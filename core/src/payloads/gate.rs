//! Payload gate: batches from the leader wait here until their payloads are at hand (S32).
//!
//! ```text
//!   append message ─► queue, first in first out ─► all payloads here? ─► Raft
//!                                    │ no
//!                                    └─► wanted: from the upload buffer, then from a peer
//! ```
//!
//! Owns:   the order of a leader's append messages, and the payloads that arrived for them.
//! Keeps:  it is bounded; a message is stepped only in the turn that found all its payloads.
//! Never:  holds back votes, heartbeats or replies: they do not come here.

use std::collections::VecDeque;

use loglog_proto::peer::RaftMessage;
use loglog_proto::{Index, Length, LogId, Offset, Term};
use loglog_storage::NewEntry;

use super::missing::{BatchPayloads, Want};
use crate::log::batch::{Content, Reference};

/// So many messages may wait. A small one takes more memory than log bytes, and the leader sends
/// one beyond its window for each answered heartbeat.
const MESSAGES_MAX: usize = 8192;

/// What the gate needs to know of the log.
pub(crate) trait Held {
    /// The term of the batch at that index, where there is one.
    fn term_of(&self, index: Index) -> Option<Term>;
    /// Where it ends, where that is known.
    fn end_of(&self, index: Index) -> Option<Offset>;
}

/// What can be done about the message at the head of the queue.
#[derive(Debug)]
pub(crate) enum Pass {
    /// Give it to Raft.
    Step(Box<RaftMessage>),
    /// It waits; these are newly wanted.
    Wait(Vec<Want>),
    /// Nothing is queued.
    Empty,
}

#[derive(Debug)]
pub(crate) struct Gate {
    term: Term,
    queue: VecDeque<Queued>,
    /// How many of them, from the head on, were looked at for payloads that are missing.
    looked_at: usize,
    bytes: Length,
    bytes_max: Length,
    payloads: BatchPayloads,
}

#[derive(Debug)]
struct Queued {
    message: RaftMessage,
    length: Length,
    /// Where its last batch will end, once it was looked at and that is known.
    end: Option<Offset>,
}

impl Gate {
    /// An empty gate; messages of up to so many log bytes may wait.
    pub(crate) fn new(bytes_max: Length) -> Self {
        let payloads = BatchPayloads::default();
        Self {
            term: Term::default(),
            queue: VecDeque::new(),
            looked_at: 0,
            bytes: Length::ZERO,
            bytes_max,
            payloads,
        }
    }

    /// Queues an append message. False: it was dropped, too many wait; the leader will
    /// send it again.
    pub(crate) fn push(&mut self, message: RaftMessage) -> bool {
        if message.term < self.term {
            return false;
        }
        if message.term > self.term {
            // A new leader: what the old one sent is of no use any more.
            self.clear(message.term);
        }
        if message.entries.is_empty()
            && let Some(last) = self.queue.back_mut().filter(|it| it.message.entries.is_empty())
            && last_of(&last.message) == last_of(&message)
        {
            // It brings a later commit at most. The leader sends one with each heartbeat, for as
            // long as the head waits.
            last.message = message;
            return true;
        }
        let lengths = message
            .entries
            .iter()
            .map(|entry| Content::decode(&entry.content).map_or(Length::ZERO, |it| it.log_len()));
        let length = lengths.fold(Length::ZERO, |sum, it| sum + it);
        let is_full = self.bytes + length > self.bytes_max || self.queue.len() >= MESSAGES_MAX;
        if is_full && !self.queue.is_empty() {
            return false;
        }
        self.bytes += length;
        self.queue.push_back(Queued { message, length, end: None });
        true
    }

    /// This node leads from this term on: what leaders of old sent is of no use any more.
    pub(crate) fn clear(&mut self, term: Term) {
        *self = Self { term, ..Self::new(self.bytes_max) };
    }

    /// Whether payloads are wanted for a batch before this index.
    pub(crate) fn waits_below(&self, index: Index) -> bool {
        self.payloads.wanted.keys().any(|log_id| log_id.index < index)
    }

    /// Looks at the head of the queue. While it waits, what is missing for those behind it is
    /// wanted too: all of it comes in the time that one would take.
    pub(crate) fn pass(&mut self, log: &impl Held) -> Pass {
        let Some(head) = self.queue.front() else { return Pass::Empty };
        if log.term_of(head.message.index) != Some(head.message.log_term) {
            // Raft will say no to it whatever it brings.
            let mut message = self.pop();
            for entry in message.entries.drain(..) {
                self.payloads.wanted.remove(&entry.log_id);
                self.payloads.arrived.remove(&entry.log_id);
            }
            return Pass::Step(Box::new(message));
        }
        let mut newly = Vec::new();
        if self.look(0, log, &mut newly) {
            return Pass::Step(Box::new(self.pop()));
        }
        for at in self.looked_at.max(1)..self.queue.len() {
            self.look(at, log, &mut newly);
        }
        self.looked_at = self.queue.len();
        Pass::Wait(newly)
    }

    /// Wants what is missing for one message, where its place is known; true if nothing is.
    fn look(&mut self, at: usize, log: &impl Held, newly: &mut Vec<Want>) -> bool {
        let message = &self.queue[at].message;
        let before = LogId { term: message.log_term, index: message.index };
        let mut end = if log.term_of(before.index) == Some(before.term) {
            log.end_of(before.index)
        } else {
            // The leader's log, as the message before this one brings it.
            let previous = at.checked_sub(1).map(|at| &self.queue[at]);
            previous.filter(|it| last_of(&it.message) == before).and_then(|it| it.end)
        };
        let mut is_complete = true;
        for entry in &message.entries {
            if log.term_of(entry.log_id.index) == Some(entry.log_id.term) {
                end = log.end_of(entry.log_id.index);
                continue;
            }
            // What cannot be read was never made by a node of ours; Raft's shell refuses it.
            let Ok(content) = Content::decode(&entry.content) else { continue };
            let (begin, log_len) = (end, content.log_len());
            end = begin.map(|begin| begin + log_len);
            let Content::Data(references, fingerprint) = content else { continue };
            let is_old = entry.log_id.index <= message.commit;
            let place = begin.map(|offset| Want {
                log_id: entry.log_id,
                offset,
                log_len,
                references: Vec::new(),
                fingerprint,
                covered: Vec::new(),
                is_old,
            });
            is_complete &= self.payloads.complete(entry, references, place, newly);
        }
        self.queue[at].end = end;
        is_complete
    }

    /// What was missing of a wanted batch is here. Others are not kept.
    pub(crate) fn arrive(&mut self, want: &Want, entries: Vec<NewEntry>) {
        self.payloads.arrive(want, entries);
    }

    /// The entries that came inline since the last call: nobody will ask for an upload of theirs.
    pub(crate) fn take_inline(&mut self) -> Vec<Reference> {
        std::mem::take(&mut self.payloads.inline)
    }

    /// The entries of a batch that Raft has taken.
    pub(crate) fn take(&mut self, log_id: LogId) -> Option<Vec<NewEntry>> {
        self.payloads.arrived.remove(&log_id)
    }

    /// See [`Consensus::overdue`](crate::Consensus::overdue).
    pub(crate) fn overdue(&mut self) -> Option<Vec<Want>> {
        self.payloads.overdue()
    }

    fn pop(&mut self) -> RaftMessage {
        let Queued { message, length, .. } = self.queue.pop_front().expect("there is a head");
        self.bytes = Length::new(self.bytes.get() - length.get());
        self.looked_at = self.looked_at.saturating_sub(1);
        message
    }
}

/// The last batch that a message brings, or the one it follows.
fn last_of(message: &RaftMessage) -> LogId {
    let before = LogId { term: message.log_term, index: message.index };
    message.entries.last().map_or(before, |entry| entry.log_id)
}

#[cfg(test)]
mod tests;
