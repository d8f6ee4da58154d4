//! Peers: what other nodes say, and what is said to them.
//!
//! Owns:   the checks of incoming messages, the way through the payload gate, truncation, messages
//!         held until their sync.
//! Keeps:  nothing a peer says makes raft-rs panic; what it says about the log waits for its
//!         payloads (S32).

use bytes::Bytes;
use loglog_proto::limits::BATCH_BYTES;
use loglog_proto::peer::{PeerAccepted, PeerStanding, RaftEntry, RaftKind, RaftMessage};
use loglog_proto::{Index, Length, LogId, RaftId, Term};
use loglog_storage::LogStart;
use raft::{ProgressState, SnapshotStatus, StateRole};

use super::history::is_incomparable;
use super::turn::Turn;
use super::{Consensus, Flow, Moment, Role, messages};
use crate::log::batch::{Content, is_content};
use crate::log::control::{Control, SnapshotContent};
use crate::log::write_queue::Truncation;

/// Beyond this no log comes: what says so was never said by a node of ours.
const INDEX_MAX: Index = Index::new(1 << 62);

/// Elections that no cluster gets to: a term beyond them would leave no room for the next.
const ROUNDS_MAX: u64 = 1 << 31;

/// Log bytes that may wait for the writer while more is taken from a leader.
const WAITING_BYTES_MAX: Length = Length::new(64 << 20);
/// The same in entries, which take some 200 bytes each even if they are empty.
const WAITING_ENTRIES_MAX: usize = 1 << 18;
/// The same in answers that wait for a sync. An append without batches is answered, too.
const HELD_MAX: usize = 1024;
/// The most bytes of small payloads in one message: those of a few batches.
const INLINE_OF_MESSAGE_MAX: usize = 4 * BATCH_BYTES;

/// What a peer said that no node of ours would say, or not to us.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PeerError {
    /// It is meant for another.
    #[error("a message for {to} came to {own}")]
    NotForUs {
        /// Who is meant.
        to: RaftId,
        /// Who we are.
        own: RaftId,
    },
    /// Its batches do not follow one another, or cannot be read.
    #[error("batches from {from} do not follow one another or cannot be read")]
    Malformed {
        /// Who says so.
        from: RaftId,
    },
    /// Payloads are not what the references say.
    #[error("the payloads of batch {log_id} are not what its references say")]
    Payloads { log_id: LogId },
}

impl<T> Consensus<T> {
    /// A peer accepted our link, and said what it durably holds. If that is less than it once
    /// acknowledged, a leader believes the peer and goes back (S23); and whatever became of a
    /// snapshot, this is how it stands now (S25). True: it holds less than it had acknowledged
    /// to this leader.
    pub fn accepted(&mut self, peer: RaftId, accepted: PeerAccepted) -> bool {
        self.leader.note_flaky_link(&self.local, peer, self.history.last_accepted(peer), accepted);
        self.history.accepted(peer, accepted, self.local.ticks);
        let last = accepted.last.index.get();
        // Not `self.local.role`, which changes only with the next turn: a node that was just
        // deposed would send its batches in the term of the new leader.
        if self.local.raw.raft.state != StateRole::Leader {
            return false;
        }
        let joins = self.local.raw.store().term_of(accepted.last.index) == Some(accepted.last.term);
        let end = self.local.raw.store().last().index;
        let matched =
            Index::new(self.local.raw.raft.prs().get(peer.get()).map_or(0, |it| it.matched));
        // A restored directory may have as many batches, but from an earlier term.
        let is_older =
            self.local.raw.store().term_of(matched).is_some_and(|it| accepted.last.term < it);
        let Some(progress) = self.local.raw.raft.mut_prs().get_mut(peer.get()) else {
            return false;
        };
        if progress.state == ProgressState::Snapshot {
            if joins && last < progress.pending_snapshot {
                // An earlier snapshot than the last one told is in place, and our log joins it: go
                // on from there.
                progress.pending_snapshot = last;
            }
            let is_there = last >= progress.pending_snapshot;
            let status = if is_there { SnapshotStatus::Finish } else { SnapshotStatus::Failure };
            self.local.raw.report_snapshot(peer.get(), status);
            false
        } else {
            let has_forgotten = last < progress.matched || is_older;
            if has_forgotten {
                // Beyond what it had acknowledged once, its log may be another.
                progress.matched = if joins { last } else { 0 };
                progress.become_probe();
                progress.next_idx = last.min(end.get()) + 1;
            }
            // Though there may be nothing new: a peer in doubt waits for the leader's word (S39),
            // and hears none at first. So each heartbeat that it answers brings it another append,
            // until it has answered one of them.
            progress.matched = progress.matched.min(end.previous().get());
            progress.resume();
            self.local.raw.raft.send_append(peer.get());
            has_forgotten
        }
    }

    /// Ends probing if the answer equals `matched`. raft-rs ends it only if `matched` grows.
    ///
    /// The index 0 tells nothing: a peer sends it for an append of an earlier term. To go on from
    /// there would cost that peer a snapshot, although its log joins ours.
    fn end_probe(&mut self, answer: &RaftMessage) {
        let (raft, peer) = (&mut self.local.raw.raft, answer.from.get());
        if raft.state == StateRole::Leader
            && answer.term.get() == raft.term
            && answer.index > Index::ZERO
            && let Some(progress) = raft.mut_prs().get_mut(peer)
            && progress.state == ProgressState::Probe
            && progress.matched == answer.index.get()
        {
            progress.become_replicate();
            raft.send_append(peer);
        }
    }

    /// A peer says something, in this epoch of its storage. What it says about the log waits at the
    /// payload gate; all else is heard at once (S32).
    ///
    /// # Errors
    /// [`PeerError`] for what no node of ours would say; nothing is changed.
    pub fn step(&mut self, epoch: u64, mut message: RaftMessage) -> Result<(), PeerError> {
        self.check(&message)?;
        if !self.history.agrees(&mut self.local, &message) {
            // It answers, and yet no majority can count on it.
            self.members.note_absent(message.from);
            return Ok(());
        }
        self.members.note_heard(&self.local, message.from);
        if messages::is_objection(&message) {
            return Ok(());
        }
        match message.kind {
            RaftKind::Append | RaftKind::Heartbeat | RaftKind::Snapshot
                if !self.history.hears_leader(&self.local, message.term) =>
            {
                return Ok(());
            }
            RaftKind::Append => {
                self.history.hear_commit(&self.local, &message);
                self.follower.queue_append(message);
                return Ok(());
            }
            RaftKind::Snapshot => return self.hear_snapshot(message),
            RaftKind::RequestVote | RaftKind::RequestPreVote
                if !self.history.hears_candidate(&mut self.local, &message) =>
            {
                return Ok(());
            }
            RaftKind::RequestVoteResponse | RaftKind::RequestPreVoteResponse
                if !message.reject
                    && is_incomparable(
                        &self.local,
                        &self.local.raw.store().trimmed,
                        message.commit,
                    ) =>
            {
                self.history.note_incomparable(&self.local, message.from);
                return Ok(());
            }
            RaftKind::TransferLeader => {
                if let Some(node) =
                    messages::node_to_lead(&message).filter(|_| self.local.role == Role::Leader)
                {
                    // Who asked looks again, and asks again.
                    let _ = self.decide_lead(node, false);
                }
                return Ok(());
            }
            RaftKind::SnapshotStatus => {
                let status =
                    if message.reject { SnapshotStatus::Failure } else { SnapshotStatus::Finish };
                self.local.raw.report_snapshot(message.from.get(), status);
                return Ok(());
            }
            // What an earlier epoch of a peer held, this one may have lost (S23).
            RaftKind::AppendResponse
                if self.history.epoch_of(message.from).is_some_and(|now| now != epoch) =>
            {
                return Ok(());
            }
            // A leader holds all that was ever committed. So whoever acknowledges more has another
            // history, though all may be trimmed by which the two could be compared (S40).
            RaftKind::AppendResponse if message.index > self.local.raw.store().last().index => {
                return Ok(());
            }
            RaftKind::AppendResponse if !message.reject => self.end_probe(&message),
            _ => {}
        }
        if message.kind == RaftKind::Heartbeat
            && self.local.raw.store().term_of(message.commit) != Some(message.commit_term)
        {
            // S23: a leader may believe more of this node than it holds, or holds still.
            message.commit = Index::ZERO;
        }
        self.hear(message);
        Ok(())
    }

    /// Bytes of a batch came from this peer, or it asked for more of them. On a slow link
    /// heartbeats wait behind such bytes, or are lost among them: without this, a follower that
    /// receives a large batch from its leader would hold an election meanwhile, and a leader whose
    /// followers receive one would stop leading.
    pub fn peer_lives(&mut self, peer: RaftId, flow: Flow) {
        if self.history.has_forked_from(peer) {
            return;
        }
        self.leader.note_flow(peer, flow);
        let raft = &mut self.local.raw.raft;
        if raft.state == StateRole::Leader {
            if let Some(progress) = raft.mut_prs().get_mut(peer.get()) {
                progress.recent_active = true;
            }
        } else if raft.leader_id == peer.get() && flow == Flow::From {
            // A node that asks for bytes is being repaired, and leads no more.
            raft.election_elapsed = 0;
        }
    }

    /// A message to this peer was lost (S32).
    pub fn unreachable(&mut self, peer: RaftId) {
        // Nobody counts on it until it is heard again.
        self.members.note_absent(peer);
        self.local.raw.report_unreachable(peer.get());
        self.local.draw_timeout();
    }

    /// Lets append messages through whose payloads are here.
    pub(super) fn pass_gate(&mut self, turn: &mut Turn<T>) {
        // A disk that is slower than the leader's leaves the rest at the gate, which is bounded.
        while self.write.waiting_bytes() < WAITING_BYTES_MAX
            && self.write.waiting_entries() < WAITING_ENTRIES_MAX
            && self.held.len() < HELD_MAX
            && let Some(append) = self.follower.next_append(&self.local, turn)
        {
            self.hear_append(append);
            // The next message is judged by a log that has taken this one.
            self.drain(turn);
        }
    }

    /// Gives Raft an append. One that only announces a commit is not answered, which saves a
    /// quarter of the messages for a lone entry. If that append was a probe, the leader repeats it,
    /// and the repeat is answered.
    fn hear_append(&mut self, append: RaftMessage) {
        let log = &self.local.raw.raft.raft_log;
        let is_mere_commit = append.entries.is_empty()
            && (append.log_term, append.index.get()) == (append.term, log.last_index())
            && (log.committed + 1..=log.last_index()).contains(&append.commit.get());
        let said = self.local.raw.raft.msgs.len();
        self.hear(append);
        if is_mere_commit && self.local.raw.raft.msgs[said..].iter().all(|answer| !answer.reject) {
            self.local.raw.raft.msgs.truncate(said);
        }
    }

    fn hear(&mut self, message: RaftMessage) {
        self.step_raft(messages::incoming(message));
        self.local.draw_timeout();
    }

    /// Messages whose `Ready` has reached the disk may go.
    pub(super) fn release_held(&mut self, turn: &mut Turn<T>) {
        while self.held.front().is_some_and(|(number, _)| *number <= self.persisted_ready) {
            turn.messages.extend(self.held.pop_front().into_iter().flat_map(|(_, held)| held));
        }
    }

    /// As it travels; the entry that opens a term, and one that changes the members, get the
    /// payload they have in our log, which raft-rs does not know, and others their small payloads,
    /// where these are in memory or were read.
    pub(super) fn outgoing(&self, message: raft::eraftpb::Message) -> Option<RaftMessage> {
        let mut message = messages::outgoing(message)?;
        if self.history.has_forked_from(message.to) {
            return None;
        }
        // Each message names a batch that is committed here: so histories that have forked meet
        // (S40).
        if matches!(message.kind, RaftKind::RequestVoteResponse | RaftKind::RequestPreVoteResponse)
        {
            message.commit = self.local.committed.index;
        }
        if matches!(message.kind, RaftKind::RequestVote | RaftKind::RequestPreVote) {
            // For a voter in doubt: the members may have changed beyond what it knows (S39).
            let coming = self.local.raw.store().coming_members();
            message.reject_hint = coming.map_or(Index::ZERO, |members| members.index);
        }
        message.commit_term = self.local.raw.store().term_of(message.commit).unwrap_or_default();
        if message.kind == RaftKind::Append {
            for entry in message.entries.iter_mut().filter(|entry| !is_content(&entry.content)) {
                entry.content = self.local.raw.store().content_of(entry.log_id)?;
            }
            let mut room = INLINE_OF_MESSAGE_MAX;
            for entry in &mut message.entries {
                let read = self.read_inline.get(&entry.log_id).cloned();
                let inline = read.unwrap_or_else(|| self.leader.recent_payloads(entry.log_id));
                if inline.len() <= room {
                    room -= inline.len();
                    entry.inline = inline;
                }
            }
        }
        Some(message)
    }

    /// What raft-rs would panic on, or what was never made by a node of ours.
    fn check(&self, message: &RaftMessage) -> Result<(), PeerError> {
        let own = self.local.id();
        if message.to != own {
            return Err(PeerError::NotForUs { to: message.to, own });
        }
        // raft-rs takes term 0 for its own, adds to indexes, and looks unasked for the context of a
        // ReadIndex, which nobody forwards here.
        let is_huge =
            [message.index, message.commit, message.reject_hint].iter().any(|it| *it > INDEX_MAX);
        let is_huge = is_huge || message.term.round() > ROUNDS_MAX;
        if message.term == Term::ZERO || message.kind == RaftKind::ReadIndex || is_huge {
            return Err(PeerError::Malformed { from: message.from });
        }
        if message.kind == RaftKind::Append {
            let (mut last, mut is_sound) =
                (LogId { term: message.log_term, index: message.index }, true);
            for entry in &message.entries {
                let id = entry.log_id;
                is_sound &= id.index == last.index.next()
                    && id.term >= last.term
                    && id.term <= message.term;
                is_sound &= is_known(entry);
                last = id;
            }
            if !is_sound {
                return Err(PeerError::Malformed { from: message.from });
            }
        }
        Ok(())
    }

    /// Another leader's log replaces ours from `first` on.
    pub(super) fn truncate(&mut self, first: Index, turn: &mut Turn<T>) {
        assert!(first > self.local.committed.index, "what is committed is never truncated");
        let (last, to) = self.local.raw.mut_store().truncate(first);
        self.writers.roll_back(to);
        self.times.roll_back(to);
        self.write.truncate(Truncation { first_removed: first, last, to });
        self.leader.give_up_waiting(turn);
    }

    /// A peer's report has arrived `now`.
    pub fn peer_reports(&mut self, peer: RaftId, report: PeerStanding, now: Moment) {
        if self.history.has_forked_from(peer) {
            return;
        }
        self.members.note_report(&self.local, peer, report, now);
        let (offset, index, previous_term) = report.start;
        let start = LogStart { offset, index, previous_term };
        if self.local.raw.raft.leader_id == peer.get() {
            self.follower.note_leader_report(
                &self.local,
                &self.members,
                report.committed,
                start,
                now,
            );
        }
        if self.is_start_of_this_log(peer) {
            self.follower.note_start(start);
        }
        if self.local.role == Role::Leader
            && !report.is_copying
            && self
                .local
                .raw
                .raft
                .prs()
                .get(peer.get())
                .is_some_and(|it| it.state == ProgressState::Snapshot)
        {
            // It never got the snapshot, or has given it up; or the news crossed, and a second
            // snapshot changes nothing.
            self.local.raw.report_snapshot(peer.get(), SnapshotStatus::Failure);
        }
    }

    /// Whether what `peer` has trimmed was trimmed by this log, and not by a later history
    /// from before this node and others were put back from copies. That would undo the restore.
    fn is_start_of_this_log(&self, peer: RaftId) -> bool {
        match self.local.role {
            // A peer of another history acknowledges nothing to this leader.
            Role::Leader => {
                !self.members.has_room(&self.local, self.members.refused_bytes())
                    && !self.history.is_in_doubt()
                    && self.local.matched(peer) > 0
            }
            Role::Follower | Role::Candidate => self.local.raw.raft.leader_id == peer.get(),
        }
    }

    /// A snapshot takes the place of a log that no longer joins the leader's, unless this node
    /// holds its last batch.
    fn hear_snapshot(&mut self, message: RaftMessage) -> Result<(), PeerError> {
        let content = SnapshotContent::decode(&message.context);
        let content = content.map_err(|_| PeerError::Malformed { from: message.from })?;
        let last = LogId { term: message.log_term, index: message.index };
        // raft-rs learns who leads, in which term; of the snapshot only when it is in place.
        let heartbeat = RaftMessage {
            kind: RaftKind::Heartbeat,
            commit: Index::ZERO,
            index: Index::ZERO,
            log_term: Term::ZERO,
            context: Bytes::new(),
            ..message.clone()
        };
        self.hear(heartbeat);
        if self.local.raw.raft.term != message.term.get()
            || self.local.raw.raft.leader_id != message.from.get()
        {
            return Ok(());
        }
        if last.index <= self.local.committed.index
            || self.local.raw.store().term_of(last.index) == Some(last.term)
        {
            self.local.raw.step(messages::snapshot(&message, &content)).ok();
            self.local.draw_timeout();
        } else if is_incomparable(&self.local, &content.trimmed, self.local.committed.index) {
            self.history.note_incomparable(&self.local, message.from);
        } else {
            self.follower.begin_install(last, content);
        }
        Ok(())
    }
}

/// Whether a batch's content is one that this version makes, and no more came with it than
/// belongs to it.
fn is_known(entry: &RaftEntry) -> bool {
    match Content::decode(&entry.content) {
        Ok(Content::Control(payload)) => {
            Control::decode(&payload).is_ok() && entry.inline.is_empty()
        }
        Ok(Content::Noop(_)) => entry.inline.is_empty(),
        Ok(content) => Length::of(entry.inline.len()) < content.log_len(),
        Err(_) => false,
    }
}
