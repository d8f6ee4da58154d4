//! Elections: in which term this node campaigns, and for whom it votes.
//!
//! Raft holds as long as no voter forgets what it has promised. A directory that was put back from
//! an older copy has forgotten, and so may one whose last write was damaged. What then keeps the
//! log from forking without a word:
//!
//! - No two leaders share a term, so term and index always name one batch (S38).
//! - A node in doubt about its own promises votes only where that can lose nothing (S39).
//! - A node that knows of a committed batch votes for no log that ends before it (S39).

use bytes::Bytes;
use loglog_proto::peer::RaftMessage;
use loglog_proto::{Index, LogId, NodeId, RaftId, Term};
use loglog_storage::{Member, Membership};
use raft::eraftpb::{Message, MessageType};
use raft::{RawNode, StateRole};
use rand::Rng;

use super::late_votes::LateVotes;
use super::{Consensus, LogStore, Role, Turn, own_id};
use crate::admission::Admission;
use crate::control::Control;

/// So many election timeouts after its start a node in doubt neither hears a leader nor votes. A
/// leader that has lost its majority has stepped down by then: it could have lost it by a vote that
/// this node has forgotten. And members that it does not know have said hello. They also need this
/// time to reach a member that starts later, so the wait for voting restarts when it connects.
const DOUBT_TIMEOUTS: u64 = 3;

/// So many election timeouts after its start a node in doubt no longer waits for learners that have
/// not come, nor for voters if its operator accepts the loss of what only they have. People who
/// start one machine after the other need that long.
const ABSENT_TIMEOUTS: u64 = 30;

/// So many election timeouts after it heard the last of a leader, a learner knows none. A voter
/// would campaign after two at the latest.
const LEADERLESS_TIMEOUTS: usize = 2;

impl<T> Consensus<T> {
    /// Whether this node takes part in an election that a node wins whose log ends
    /// with `last` (S39). `coming` is the index of a change of members that the candidate has not
    /// applied, or zero.
    fn may_be_led_by(&self, candidate: RaftId, last: LogId, coming: Index) -> bool {
        let (promises, own) = (&self.promises, own_id(&self.meta));
        // A leader without a committed batch would take it from the others, too.
        if promises.ahead_of(last).is_some() || self.is_stopped() {
            return false;
        }
        let Some(doubt) = promises.doubt else { return true };
        // What this node has forgotten, another voter still holds. So where all of them have said
        // what they hold, whoever holds the most can lead. The voters are those of now, not of when
        // the directory was copied; and who lacks the change that made them one may lack what came
        // before it, too.
        let is_loss_accepted = self.is_loss_accepted();
        let outweighs = |id| {
            id == candidate
                || promises.held.get(&id).map_or(is_loss_accepted, |it| last >= it.newest())
        };
        // A learner cannot lead. But if it holds more than any voter, that was perhaps
        // acknowledged. And a change that nobody here has applied may have made it a voter.
        let coming = self.raw.store().coming_members().map_or(coming, |it| it.index.max(coming));
        let outweighs_learner = |learner: &Member| match promises.held.get(&learner.id) {
            Some(theirs) => is_loss_accepted || last >= theirs.last,
            None if coming > self.known_members().index => is_loss_accepted,
            None => self.has_waited(ABSENT_TIMEOUTS),
        };
        let all_have_spoken = |members: &Membership| {
            let mut others = members.voters.iter().map(|it| it.id).filter(|id| *id != own);
            (is_loss_accepted || last.index >= members.index)
                && others.all(outweighs)
                && members.learners.iter().filter(|it| it.id != own).all(outweighs_learner)
        };
        self.has_waited_since(doubt.arrival_tick, DOUBT_TIMEOUTS)
            && self.newest_members().is_some_and(all_have_spoken)
    }

    /// Takes what others say of the members, beside the log, before a peer is heard.
    pub fn heed(&mut self, admission: &Admission) {
        self.set_removed(admission.is_removed());
        self.set_forgotten(admission.forgotten().filter(|_| !self.is_loss_accepted()));
        self.promises.lost_batch = admission.lost_batch();
        self.promises.suspected_loss = admission.suspected_loss();
        if self.promises.is_in_doubt() || self.is_sole_voter() {
            self.promises.claimed = admission.claimed();
            let told = admission.members();
            if told.map(|it| it.index) != self.promises.told.as_ref().map(|it| it.index) {
                self.promises.told = told.cloned();
            }
            self.promises.predecessor = admission.predecessor().map(|it| it.cluster);
        }
        // The others came only after this copy had begun to lead by itself.
        let leads_alone = self.role == Role::Leader && self.is_sole_voter();
        if leads_alone && self.newest_members().is_none() && self.promises.doubts_again() {
            self.step_down();
        }
    }

    /// The newest members that this node knows; none if somebody claims that there are newer ones.
    fn newest_members(&self) -> Option<&Membership> {
        let newest = self.known_members();
        (newest.index >= self.promises.newest_claim() || self.is_loss_accepted()).then_some(newest)
    }

    /// The members of the log, or newer ones that a believed node has named.
    fn known_members(&self) -> &Membership {
        let logged = &self.meta.membership;
        self.promises.told.as_ref().filter(|told| told.index > logged.index).unwrap_or(logged)
    }

    /// Whether what only absent nodes hold is given up.
    const fn is_loss_accepted(&self) -> bool {
        self.settings.accept_loss && self.has_waited(ABSENT_TIMEOUTS)
    }

    /// The control entry that opens the term of a leader in doubt. Restored logs may lack the entry
    /// that made the newest members, and then each node would count its own majority. The others
    /// are in doubt until they have committed this one.
    ///
    /// It is committed together with all that is in the log before it, so it repeats the
    /// last change there.
    pub(super) fn opening_members(&self) -> Option<Bytes> {
        let known = self.newest_members().filter(|_| self.promises.is_in_doubt())?;
        let coming = self.raw.store().coming_members().filter(|coming| coming.index > known.index);
        let Membership { level, voters, learners, .. } = coming.unwrap_or_else(|| known.clone());
        let has_others = voters.len() + learners.len() > 1;
        has_others.then(|| Control::Members { level, voters, learners }.encode())
    }

    /// A learner that holds newer batches than any voter that has spoken, while this node
    /// is in doubt.
    pub(super) fn learner_ahead(&self) -> Option<NodeId> {
        let members = self.newest_members().filter(|_| self.promises.is_in_doubt())?;
        let held = |member: &Member| self.promises.held.get(&member.id).map(|it| it.last);
        let newest =
            members.voters.iter().filter_map(held).fold(self.raw.store().last(), LogId::max);
        let ahead = members.learners.iter().find(|it| held(it).is_some_and(|last| last > newest));
        ahead.map(|learner| learner.id.node())
    }

    /// Whether this node's directory may be a copy from before other members came.
    pub(super) fn is_outdated(&self) -> bool {
        (self.promises.is_in_doubt() || !self.has_others()) && self.newest_members().is_none()
    }

    /// A sole voter wins at once, so its log must be synced: raft-rs panics otherwise.
    fn may_lead(&self) -> bool {
        let log = &self.raw.raft.raft_log;
        let waits_for_sync = self.is_sole_voter() && log.persisted < log.last_index();
        !waits_for_sync && self.may_be_led_by(own_id(&self.meta), self.last_of_raft(), Index::ZERO)
    }

    pub(super) fn last_of_raft(&self) -> LogId {
        let log = &self.raw.raft.raft_log;
        LogId { term: Term::new(log.last_term()), index: Index::new(log.last_index()) }
    }

    /// A node that has committed more than this one holds, while there is no leader.
    pub(super) fn awaited(&self) -> Option<RaftId> {
        let is_leaderless = self.raw.raft.leader_id == raft::INVALID_ID;
        self.promises.ahead_of(self.last_of_raft()).filter(|_| is_leaderless)
    }

    /// Whether a request for a vote is heard.
    pub(super) fn hears_candidate(&mut self, message: &RaftMessage) -> bool {
        let raft = &mut self.raw.raft;
        if raft.leader_id == message.from.get() && message.term.get() > raft.term {
            // It leads no more: it has begun anew. raft-rs would not hear it for as long as bytes
            // of a large batch come from it.
            raft.leader_id = raft::INVALID_ID;
        }
        let last = LogId { term: message.log_term, index: message.index };
        self.may_be_led_by(message.from, last, message.reject_hint)
    }

    /// Whether a leader of this term is heard already.
    pub(super) fn hears_leader(&self, term: Term) -> bool {
        let is_safe = || self.has_waited(DOUBT_TIMEOUTS) && !self.may_be_led_after(term);
        !self.is_stopped() && (!self.promises.is_in_doubt() || is_safe())
    }

    /// Whether a majority may have elected a leader after `term`. This node may have served that
    /// leader and forgotten it, and a paused leader does not step down.
    fn may_be_led_after(&self, term: Term) -> bool {
        let (own, promises) = (own_id(&self.meta), &self.promises);
        let voters = &self.known_members().voters;
        let may_know_later = |voter: &&Member| match promises.held.get(&voter.id) {
            Some(theirs) => theirs.term > term,
            None => voter.id == own || !self.is_loss_accepted(),
        };
        voters.iter().filter(may_know_later).count() > voters.len() / 2
    }

    /// Whether so many election timeouts have passed since the start.
    const fn has_waited(&self, timeouts: u64) -> bool {
        self.has_waited_since(0, timeouts)
    }

    const fn has_waited_since(&self, tick: u64, timeouts: u64) -> bool {
        self.ticks > tick + timeouts * self.settings.election_ticks as u64
    }

    /// By what a leader has committed, a node in doubt knows when it is up to date.
    pub(super) fn hear_commit(&mut self, append: &RaftMessage) {
        if let Some(doubt) = &mut self.promises.doubt
            && append.term.get() >= self.raw.raft.term
        {
            doubt.owed.get_or_insert(append.commit);
        }
    }

    /// The doubt ends where this node has committed a batch of the leader of the moment,
    /// which holds all that was ever committed, and as much as the first leader since the
    /// start had committed (S39).
    pub(super) fn settle_doubt(&mut self, turn: &mut Turn<T>) {
        if std::mem::take(&mut self.promises.has_relapsed) {
            turn.doubt = Some(true);
        }
        let Some(doubt) = self.promises.doubt else { return };
        let term = Term::new(self.raw.raft.term);
        let is_led = self.raw.raft.leader_id != raft::INVALID_ID;
        let is_current = self.raw.store().term_of(self.committed.index) == Some(term);
        let has_caught_up = self.role == Role::Leader
            || doubt.owed.is_some_and(|owed| self.committed.index >= owed);
        if is_led && is_current && has_caught_up {
            self.promises.doubt = None;
            turn.doubt = Some(false);
        }
    }

    /// One tick of raft-rs' clock, by which this node may begin to campaign.
    pub(super) fn tick_raft(&mut self) {
        if self.role != Role::Leader && !self.may_lead() {
            // It stays below any timeout after which it would campaign. The lease of a leader that
            // is gone ends here.
            let (ticks, raft) = (self.settings.election_ticks, &mut self.raw.raft);
            if raft.election_elapsed + 1 >= ticks {
                raft.election_elapsed = ticks.saturating_sub(2);
                raft.leader_id = raft::INVALID_ID;
            }
        }
        let raft = &mut self.raw.raft;
        if !raft.promotable()
            && raft.election_elapsed >= LEADERLESS_TIMEOUTS * self.settings.election_ticks
        {
            // raft-rs forgets a leader only when it campaigns itself.
            raft.leader_id = raft::INVALID_ID;
        }
        if raft.leader_id != raft::INVALID_ID {
            self.late_votes = LateVotes::default();
        }
        if self.role != Role::Leader && self.is_sole_voter() {
            self.lead_alone();
        } else if self.raw.raft.state != StateRole::Candidate || !self.late_votes.skips_tick() {
            self.raw.tick();
        }
    }

    /// Makes a sole voter campaign, if it may. A timeout would only delay the start.
    pub(super) fn lead_alone(&mut self) {
        if self.may_lead() {
            self.with_next_term(|raw, _| raw.campaign()).expect("a sole voter may campaign");
        }
    }

    /// Gives raft-rs a message. What a peer that is no member (any more) says, or replies to
    /// nothing, is ignored there.
    pub(super) fn step_raft(&mut self, mut message: Message) {
        let raft = &self.raw.raft;
        let is_granted =
            message.msg_type == MessageType::MsgRequestPreVoteResponse && !message.reject;
        let makes_candidate = match raft.state {
            StateRole::PreCandidate => is_granted && message.term > raft.term,
            StateRole::Follower => {
                message.msg_type == MessageType::MsgTimeoutNow && message.term == raft.term
            }
            StateRole::Candidate | StateRole::Leader => false,
        };
        let is_vote = message.msg_type == MessageType::MsgRequestVoteResponse && !message.reject;
        if is_vote && (raft.state != StateRole::Candidate || message.term < raft.term) {
            self.late_votes.note(message.term);
        }
        if (makes_candidate || is_vote) && !self.may_lead() {
            return;
        }
        if makes_candidate {
            // It has to bear the term that raft-rs expects.
            let _ = self.with_next_term(|raw, next| {
                message.term = if is_granted { next } else { next - 1 };
                raw.step(message)
            });
        } else {
            let _ = self.raw.step(message);
        }
    }

    /// Calls raft-rs where that may make this node a candidate. raft-rs campaigns in the term
    /// behind its own: during the call that is one which nobody else draws (S38).
    fn with_next_term<R>(&mut self, call: impl FnOnce(&mut RawNode<LogStore>, u64) -> R) -> R {
        let before = self.raw.raft.term;
        let next = Term::new(before).next_round(self.rng.random_range(2..u32::MAX)).get();
        self.raw.raft.term = next - 1;
        let result = call(&mut self.raw, next);
        if self.raw.raft.term == next - 1 {
            self.raw.raft.term = before;
        }
        result
    }
}

#[cfg(test)]
#[path = "elections_test.rs"]
pub(super) mod tests;
