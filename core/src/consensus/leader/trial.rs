//! Trial: before voters change, those after the change must store an entry (S26).

use std::collections::BTreeSet;

use loglog_proto::error::{Code, Refusal};
use loglog_proto::{Index, RaftId};
use loglog_storage::Member;

use super::{Decided, Leader};
use crate::cluster::membership::MemberChange;
use crate::consensus::Consensus;
use crate::consensus::local::LocalNode;
use crate::consensus::turn::Turn;
use crate::effects::Answer;
use crate::log::control::Control;

/// How long the voters may make no progress towards the entry, in election timeouts.
const TRIAL_TIMEOUTS: u64 = 2;

/// A change of members that waits until the voters after it have stored an entry. A node whose disk
/// hangs still answers, and may lack nothing. If it were needed for a majority, no append would
/// succeed after the change.
pub(super) struct Trial<T> {
    pub(super) token: T,
    change: MemberChange,
    /// Those after the change.
    voters: BTreeSet<RaftId>,
    /// The entry, which names the members as they are.
    entry: Index,
    /// The tick at which the change is decided without those that have not stored the entry.
    until: u64,
    /// Changes whenever one of `voters` that lacks the entry receives something.
    received: u64,
}

impl<T> Leader<T> {
    pub(super) fn begin_trial(
        &mut self,
        local: &mut LocalNode,
        token: T,
        change: MemberChange,
        on: BTreeSet<RaftId>,
        turn: &mut Turn<T>,
    ) {
        match self.propose_entry(local, &local.same_members(local.meta.membership.level)) {
            Ok(log_id) => {
                let (entry, until) = (log_id.index, trial_deadline(local));
                let received = self.received_before(local, entry, &on);
                self.trial = Some(Trial { token, change, voters: on, entry, until, received });
            }
            Err(refusal) => turn.answers.push((token, Answer::Refused(refusal))),
        }
    }

    /// A number that changes whenever one of `voters` that lacks `entry` receives something.
    fn received_before(&self, local: &LocalNode, entry: Index, voters: &BTreeSet<RaftId>) -> u64 {
        let others = voters.iter().copied().filter(|id| *id != local.id());
        let received = |id| match local.matched(id) {
            matched if matched < entry.get() => matched.wrapping_add(self.links.received(id)),
            _ => entry.get(),
        };
        others.map(received).fold(0, u64::wrapping_add)
    }
}

impl<T> Consensus<T> {
    /// Carries out the change once all its voters that answer have stored the entry, or have had
    /// the time to.
    pub(super) fn end_trial(&mut self, turn: &mut Turn<T>) {
        let Some(trial) = &self.leader.trial else { return };
        let is_stored = trial.entry <= self.local.committed.index
            && trial
                .voters
                .intersection(&self.members.active(&self.local))
                .all(|id| self.local.matched(*id) >= trial.entry.get());
        if !is_stored && self.local.ticks < trial.until {
            return;
        }
        let Some(trial) = self.leader.trial.take() else { return };
        let is_committed = trial.entry <= self.local.committed.index;
        let decided = if is_committed {
            self.decide_members(&trial.change, false, trial.entry)
        } else {
            let message =
                "too few members store anything just now: try again when appends are accepted";
            Err(Refusal::new(Code::Unavailable, message))
        };
        // The entry may wait behind large ones on a thin link, so only silence ends the trial.
        let received = self.leader.received_before(&self.local, trial.entry, &trial.voters);
        let is_moving = received != trial.received
            || (!is_committed && self.leader.links.ticks < self.local.settings.election_ticks);
        let token = trial.token;
        match decided {
            Ok(Decided::Never(_)) | Err(_) if !is_stored && is_moving => {
                self.leader.trial =
                    Some(Trial { token, until: trial_deadline(&self.local), received, ..trial });
            }
            Ok(Decided::Propose { control, message }) => {
                self.seal_before(&control, turn);
                self.leader.propose_control(&mut self.local, token, &control, message, turn);
                self.drain(turn);
            }
            Ok(Decided::Told(managed)) => {
                let answer = Answer::Managed(Box::new(managed));
                self.leader.read_index.answer(token, answer, self.local.committed.offset);
            }
            Err(refusal) if refusal.code.is_retryable() => {
                turn.answers.push((token, Answer::Refused(refusal)));
            }
            Ok(Decided::Never(refusal)) | Err(refusal) => {
                self.leader.read_index.refuse(token, refusal, self.local.committed.offset);
            }
            Ok(Decided::ToldAtOnce(_) | Decided::Listed | Decided::Found(_) | Decided::Holds) => {
                unreachable!("no change of members comes to that")
            }
        }
    }
}

/// The voters after this change, if they are several, and others than now.
pub(super) fn new_voters(local: &LocalNode, control: &Control) -> Option<BTreeSet<RaftId>> {
    let ids = |voters: &[Member]| voters.iter().map(|it| it.id).collect::<BTreeSet<_>>();
    let Control::Members { voters, .. } = control else { return None };
    let voters = ids(voters);
    (voters.len() > 1 && voters != ids(&local.meta.membership.voters)).then_some(voters)
}

const fn trial_deadline(local: &LocalNode) -> u64 {
    local.ticks + TRIAL_TIMEOUTS * local.settings.election_ticks as u64
}
