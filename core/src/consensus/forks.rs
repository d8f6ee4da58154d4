//! Forks: nodes that have committed different batches at one index ignore each other (S40).
//!
//! Keeps:  a node reports only its own commits, those that it has lost, and the one for which it
//!         has stopped. Any other could come from a forked log, and would block elections.
//! Never:  decides which of two forked logs is the right one: that is for people.

use loglog_proto::peer::{PeerHistory, RaftKind, RaftMessage};
use loglog_proto::{Index, LogId, NodeId, RaftId, Term};
use loglog_storage::{LogStart, TrimmedTerms};

use super::promises::{PUT_BACK, Rival};
use super::standing::ids;
use super::{Consensus, Fork, Role, messages, own_id};
use crate::admission::{Admission, Leadership, OwnHistory};
use crate::control::{MEMBERS_MAX, SnapshotContent};

/// A node that knows a leader for so many election timeouts has a majority on its side. Without
/// one, the leader steps down after two, and its followers forget it after two more.
const MAJORITY_TIMEOUTS: usize = 5;

/// Limits the forks noted from answers, which may name any node. It covers both sides' members.
const FORKS_MAX: usize = 2 * MEMBERS_MAX;

/// Which nodes heed a loss, beside those in doubt. It travels as the `reject_hint`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LossScope {
    All,
    /// Only a node without a majority has shown the loss. The operator may have given it up.
    OnlyCopies,
    /// Nodes whose members are older than those of a rival, which have this index.
    OlderThan(Index),
}

impl LossScope {
    const fn of(message: &RaftMessage) -> Self {
        match message.reject_hint.get() {
            0 => Self::All,
            1 => Self::OnlyCopies,
            _ => Self::OlderThan(message.reject_hint),
        }
    }

    /// A rival's members are newer than the first ones, so their index is at least 2.
    const fn hint(self) -> Index {
        match self {
            Self::All => Index::ZERO,
            Self::OnlyCopies => Index::new(1),
            Self::OlderThan(members) => members,
        }
    }
}

impl<T> Consensus<T> {
    /// Notes what a message says about the log of its sender. False: that log has forked from ours
    /// or was put back, and nothing of the message is to be heard.
    pub(super) fn agrees(&mut self, message: &RaftMessage) -> bool {
        let (from, told) =
            (message.from, LogId { term: message.commit_term, index: message.commit });
        let is_put_back = messages::is_objection(message) && message.index == PUT_BACK;
        let (is_concerned, rival_members) = match LossScope::of(message) {
            LossScope::All => (true, message.index),
            LossScope::OnlyCopies => (false, message.index),
            LossScope::OlderThan(members) => (self.meta.membership.index < members, members),
        };
        if is_put_back && !is_concerned && !self.promises.is_in_doubt() {
            return false;
        }
        let lost = is_put_back.then(|| self.fork_at_or_before(from, told)).flatten();
        // The sender committed a lost batch before it forked, so that batch still counts.
        if is_put_back || !self.promises.has_forked_from(from) {
            self.promises.note_commit(from, told, is_put_back);
        }
        if !self.promises.has_forked_from(from) {
            let mut named = std::iter::once(told).chain(self.committed_by_leader(message));
            let fork = lost.or_else(|| named.find_map(|theirs| self.fork_at(from, theirs)));
            drop(named);
            if let Some(fork) = fork {
                self.promises.fork_from(fork);
                self.object(from, fork.ours);
            }
        }
        if is_put_back && self.role == Role::Leader && self.last_of_raft() < told {
            // A leader that lacks a committed batch is deposed or forked (Raft §5.4).
            self.step_down();
        }
        if let Some(&fork) = self.promises.forks.get(&from) {
            // A node that was put back also calls on old members that are on the right side.
            let is_meant = !is_put_back || lost.is_some();
            if messages::is_objection(message) && is_meant {
                self.yield_to(Rival { fork, members: rival_members });
            }
            return false;
        }
        let is_candidate = matches!(message.kind, RaftKind::RequestVote | RaftKind::RequestPreVote);
        if is_candidate && told.index > self.committed.index {
            // Only the candidate can compare the two logs, and it may get no other answer.
            let index = self.committed.index;
            let term = self.raw.store().term_of(index).unwrap_or_default();
            self.object(from, LogId { term, index });
        }
        !is_put_back
    }

    /// The batches that a leader's message names at indexes that are committed here. A leader holds
    /// all that was ever committed (Raft §5.4); one that was deposed may hold anything above it.
    fn committed_by_leader(&self, message: &RaftMessage) -> impl Iterator<Item = LogId> {
        let is_leaders = matches!(message.kind, RaftKind::Append | RaftKind::Snapshot)
            && message.term.get() >= self.raw.raft.term;
        // A snapshot may end after our log, and begin within it or after it.
        let snapshot = (message.kind == RaftKind::Snapshot)
            .then(|| SnapshotContent::decode(&message.context).ok())
            .flatten();
        let trimmed = snapshot.and_then(|SnapshotContent { start, trimmed, .. }| {
            let index = start.index.previous().min(self.committed.index);
            let known = (index.next() == start.index).then_some(start.previous_term);
            Some(LogId { term: known.or_else(|| trimmed.term_of(index))?, index })
        });
        let before = LogId { term: message.log_term, index: message.index };
        let entries = message.entries.iter().map(|entry| entry.log_id);
        let sent = trimmed.into_iter().chain([before]).chain(entries);
        sent.take_while(move |it| is_leaders && it.index <= self.committed.index)
    }

    /// A tick has passed. What others have committed is compared again, since this node may have
    /// committed more, and each forked node is told of the fork.
    pub(super) fn compare_histories(&mut self) {
        let told = self.promises.committed.iter();
        let found: Vec<Fork> =
            told.filter_map(|(peer, theirs)| self.fork_at(*peer, *theirs)).collect();
        found.into_iter().for_each(|fork| self.promises.fork_from(fork));
        let forks: Vec<Fork> = self.promises.forks.values().copied().collect();
        let is_led = self.raw.raft.leader_id != raft::INVALID_ID;
        self.promises.led_ticks = if is_led { self.promises.led_ticks + 1 } else { 0 };
        forks.into_iter().for_each(|fork| self.object(fork.peer, fork.ours));
        if let Some((batch, scope)) = self.missing_batch() {
            // The other members may have been put back, too, and may be a majority without it.
            let (own, reject_hint) = (own_id(&self.meta), scope.hint());
            for peer in ids(&self.meta.membership).into_iter().filter(|id| *id != own) {
                self.objections.push(RaftMessage { reject_hint, ..self.loss(own, peer, batch) });
            }
        }
    }

    /// A committed batch that this node lacks, and that its members may not know of.
    fn missing_batch(&self) -> Option<(LogId, LossScope)> {
        let promises = &self.promises;
        let is_unknown = |peer| !ids(&self.meta.membership).contains(&peer);
        let rival = promises.rival.filter(|it| self.rival().is_some() && is_unknown(it.fork.peer));
        let of_rival = rival.map(|Rival { fork, members }| {
            (LogId { term: fork.theirs, ..fork.ours }, LossScope::OlderThan(members))
        });
        let lost = promises.lost_batch.map(|batch| (batch, LossScope::All));
        lost.or(of_rival).or(promises.suspected_loss.map(|batch| (batch, LossScope::OnlyCopies)))
    }

    /// The objection of a node that had committed `batch` before it was put back.
    fn loss(&self, from: RaftId, to: RaftId, batch: LogId) -> RaftMessage {
        let term = Term::new(self.raw.raft.term);
        RaftMessage { index: PUT_BACK, ..messages::objection(from, to, term, batch) }
    }

    /// Tells `admission` what the log proves, and takes the forks that it has found. To be called
    /// at the start, before each tick, and when the members change. True if `admission` has
    /// forgotten members that it was told: they may be those of a forked log. If they are not, it
    /// is told again.
    pub fn correct(&mut self, admission: &mut Admission) -> bool {
        self.update_history(admission.history_mut());
        admission.take_evidence().into_values().for_each(|it| self.note_answer(it));
        admission.set_leadership(match self.raw.raft.leader_id {
            raft::INVALID_ID => Leadership::Lost,
            _ if self.has_majority() => Leadership::Lasting,
            _ => Leadership::Known,
        });
        let has_new_fork = admission.set_forked(self.promises.forks.keys().copied().collect());
        let is_unconfirmed = admission.has_hearsay() && self.is_current();
        self.promises.hearsay_ticks =
            if is_unconfirmed { self.promises.hearsay_ticks + 1 } else { 0 };
        let is_lasting =
            self.promises.hearsay_ticks > MAJORITY_TIMEOUTS * self.settings.election_ticks;
        let forgets = admission.has_hearsay() && (has_new_fork || is_lasting);
        if forgets {
            admission.forget_hearsay();
        }
        self.heed(admission);
        forgets
    }

    fn update_history(&self, history: &mut OwnHistory) {
        let (log, committed) = (self.raw.store(), self.committed.index);
        let is_same_life = history.life == self.life();
        match history.terms.term_of(history.committed) {
            Some(term) if is_same_life && log.term_of(committed) == Some(term) => {
                history.terms.note(term, history.committed, committed);
            }
            _ => history.terms = log.terms_before(committed.next()),
        }
        (history.life, history.committed) = (self.life(), committed);
        history.accepts_loss = self.settings.accept_loss;
    }

    /// An answer at the peer port counts like an objection. A node whose copy is older than our
    /// membership does not know us, and sends us no objections.
    fn note_answer(&mut self, theirs: PeerHistory) {
        self.note_contradiction(theirs);
        if let Some(batch) = theirs.lost
            && ids(&self.meta.membership).contains(&theirs.node)
        {
            self.promises.note_life(theirs.node, theirs.life);
            self.agrees(&self.loss(theirs.node, own_id(&self.meta), batch));
        }
    }

    fn note_contradiction(&mut self, theirs: PeerHistory) {
        let Some(fork) = self.fork_at(theirs.node, theirs.batch) else { return };
        if self.promises.forks.len() < FORKS_MAX {
            self.promises.note_life(fork.peer, theirs.life);
            if !self.promises.has_forked_from(fork.peer) {
                self.promises.fork_from(fork);
            }
        }
        if theirs.has_majority {
            self.yield_to(Rival { fork, members: theirs.members });
        }
    }

    const fn has_majority(&self) -> bool {
        self.promises.led_ticks > MAJORITY_TIMEOUTS * self.settings.election_ticks
    }

    /// A reverted node neither leads nor follows: every leader that it can hear has older members.
    pub(super) fn set_forgotten(&mut self, forgotten: Option<NodeId>) {
        if forgotten.is_some() && self.promises.forgotten.is_none() {
            self.step_down();
        }
        // Several may call in turn, and each new sentence of the status is logged.
        self.promises.forgotten = forgotten.and(self.promises.forgotten.or(forgotten));
    }

    fn fork_at(&self, peer: RaftId, theirs: LogId) -> Option<Fork> {
        let is_comparable = theirs.term > Term::ZERO && theirs.index <= self.committed.index;
        let (log, index) = (self.raw.store(), Some(theirs.index).filter(|_| is_comparable)?);
        // Terms never sink along a log (Raft §5.3), so a bound can prove a fork, too.
        let bound = || log.trimmed.displaced_by(index).filter(|bound| *bound < theirs.term);
        let ours = log.term_of(index).or_else(|| log.trimmed.term_of(index)).or_else(bound)?;
        let fork = Fork { peer, ours: LogId { term: ours, index }, theirs: theirs.term };
        (ours != theirs.term).then_some(fork)
    }

    /// Whether the log that is ahead, with these `terms`, has forgotten the term of the other log's
    /// last commit, `behind`. That log may have forked: its votes and installs are refused.
    pub(super) fn is_incomparable(&self, terms: &TrimmedTerms, behind: Index) -> bool {
        // A restored node may still run with this setting, and have acknowledged new entries.
        let is_allowed = self.settings.accept_loss && self.recent_commits.is_empty();
        behind >= LogStart::GENESIS.index && terms.displaced_by(behind).is_some() && !is_allowed
    }

    /// Also compares a batch beyond our commit: terms never sink along a log (Raft §5.3).
    fn fork_at_or_before(&self, peer: RaftId, theirs: LogId) -> Option<Fork> {
        let index = theirs.index.min(self.committed.index);
        let fork = self.fork_at(peer, LogId { index, ..theirs });
        fork.filter(|it| index == theirs.index || it.ours.term > theirs.term)
    }

    /// Tells a peer of a batch that is committed here, and which members this node goes by if it
    /// has a majority of them.
    fn object(&mut self, peer: RaftId, committed: LogId) {
        let term = Term::new(self.raw.raft.term);
        let objection = messages::objection(own_id(&self.meta), peer, term, committed);
        let index = if self.has_majority() { self.meta.membership.index } else { Index::ZERO };
        self.objections.push(RaftMessage { index, ..objection });
    }

    /// Each side of a fork can have a majority of its own members. Only one may acknowledge
    /// appends, so this node stops while its members are the older ones.
    fn yield_to(&mut self, rival: Rival) {
        let newest = self.promises.rival.map_or(Index::ZERO, |it| it.members);
        if rival.members > newest.max(self.meta.membership.index) {
            self.promises.rival = Some(rival);
            if self.role == Role::Leader {
                self.step_down();
            }
        }
    }

    /// Whether this node neither leads, votes nor follows, since newer members exist (S40).
    pub(super) fn is_stopped(&self) -> bool {
        self.rival().is_some() || self.promises.forgotten.is_some()
    }

    /// The fork whose other side goes on by newer members than this node's.
    pub(super) fn rival(&self) -> Option<Fork> {
        let rival = self.promises.rival.filter(|it| it.members > self.meta.membership.index);
        rival.map(|it| it.fork)
    }
}

#[cfg(test)]
#[path = "forks_test.rs"]
mod tests;

#[cfg(test)]
#[path = "incomparable_test.rs"]
mod incomparable_tests;
