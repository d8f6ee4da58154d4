//! Trial: before voters change, those after the change must store an entry (S26).

use std::collections::BTreeSet;

use loglog_proto::error::{Code, Refusal};
use loglog_proto::{Index, RaftId};
use loglog_storage::Member;

use super::order::{Decided, Trial};
use super::{Consensus, Turn, own_id};
use crate::control::Control;
use crate::effects::Answer;
use crate::membership::MemberChange;

/// How long the voters may make no progress towards the entry, in election timeouts.
const TRIAL_TIMEOUTS: u64 = 2;

impl<T> Consensus<T> {
    /// The voters after this change, if they are several, and others than now.
    pub(super) fn new_voters(&self, control: &Control) -> Option<BTreeSet<RaftId>> {
        let ids = |voters: &[Member]| voters.iter().map(|it| it.id).collect::<BTreeSet<_>>();
        let Control::Members { voters, .. } = control else { return None };
        let voters = ids(voters);
        (voters.len() > 1 && voters != ids(&self.meta.membership.voters)).then_some(voters)
    }

    pub(super) fn begin_trial(
        &mut self,
        token: T,
        change: MemberChange,
        on: BTreeSet<RaftId>,
        turn: &mut Turn<T>,
    ) {
        match self.propose_entry(&self.same_members(self.meta.membership.level)) {
            Ok(log_id) => {
                let (entry, until) = (log_id.index, self.trial_deadline());
                let received = self.received_before(entry, &on);
                self.trial = Some(Trial { token, change, voters: on, entry, until, received });
            }
            Err(refusal) => turn.answers.push((token, Answer::Refused(refusal))),
        }
    }

    /// Carries out the change once all its voters that answer have stored the entry, or have had
    /// the time to.
    pub(super) fn end_trial(&mut self, turn: &mut Turn<T>) {
        let Some(trial) = &self.trial else { return };
        let is_stored = trial.entry <= self.committed.index
            && trial
                .voters
                .intersection(&self.active())
                .all(|id| self.matched(*id) >= trial.entry.get());
        if !is_stored && self.ticks < trial.until {
            return;
        }
        let Some(trial) = self.trial.take() else { return };
        let is_committed = trial.entry <= self.committed.index;
        let decided = if is_committed {
            self.decide_members(&trial.change, false, trial.entry)
        } else {
            let message =
                "too few members store anything just now: try again when appends are accepted";
            Err(Refusal::new(Code::Unavailable, message))
        };
        // The entry may wait behind large ones on a thin line, so only silence ends the trial.
        let received = self.received_before(trial.entry, &trial.voters);
        let is_moving = received != trial.received
            || (!is_committed && self.line.ticks < self.settings.election_ticks);
        let token = trial.token;
        match decided {
            Ok(Decided::Never(_)) | Err(_) if !is_stored && is_moving => {
                self.trial = Some(Trial { token, until: self.trial_deadline(), received, ..trial });
            }
            Ok(Decided::Propose { control, message }) => {
                self.seal_before(&control, turn);
                self.propose_control(token, &control, message, turn);
                self.drain(turn);
            }
            Ok(Decided::Told(managed)) => {
                turn.answers.push((token, Answer::Managed(Box::new(managed))));
            }
            Ok(Decided::Never(refusal)) | Err(refusal) => {
                turn.answers.push((token, Answer::Refused(refusal)));
            }
        }
    }

    const fn trial_deadline(&self) -> u64 {
        self.ticks + TRIAL_TIMEOUTS * self.settings.election_ticks as u64
    }

    /// A number that changes whenever one of `voters` that lacks `entry` receives something.
    fn received_before(&self, entry: Index, voters: &BTreeSet<RaftId>) -> u64 {
        let others = voters.iter().copied().filter(|id| *id != own_id(&self.meta));
        let received = |id| match self.matched(id) {
            matched if matched < entry.get() => matched.wrapping_add(self.line.received(id)),
            _ => entry.get(),
        };
        others.map(received).fold(0, u64::wrapping_add)
    }
}
