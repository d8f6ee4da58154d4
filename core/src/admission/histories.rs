//! Histories: compares the log of each node that answers with ours, before its members are
//! believed (S40).
//!
//! Raft's messages are compared, too. But they pass only between nodes that accept each other.

use std::collections::{BTreeMap, BTreeSet};

use loglog_proto::peer::PeerHistory;
use loglog_proto::{Index, LogId, RaftId, Term};
use loglog_storage::Membership;

use super::evidence::{Leadership, OwnHistory};
use super::{Admission, Confirmation, all};

impl Admission {
    /// The last batch that this node has committed.
    #[must_use]
    pub const fn committed(&self) -> Index {
        self.history.committed
    }

    /// What this node answers to a node that has `committed` so far.
    #[must_use]
    pub fn history_for(&self, committed: Index) -> PeerHistory {
        PeerHistory {
            node: self.own,
            life: self.history.life,
            batch: self.batch(committed.min(self.history.committed)),
            members: self.saved_members().index,
            has_majority: self.leadership == Leadership::Lasting && self.forgotten().is_none(),
            lost: self.lost_members(),
        }
    }

    /// The batch that made the members of the log. `meta` has them, so that no crash makes this
    /// node forget them.
    #[must_use]
    pub fn saved_members(&self) -> LogId {
        self.batch(self.logged.as_ref().map_or(Index::ZERO, |it| it.index))
    }

    /// Our committed batch at `index`. Its term is 0 if it is unknown.
    fn batch(&self, index: Index) -> LogId {
        LogId { term: self.history.terms.term_of(index).unwrap_or_default(), index }
    }

    /// Whether this node has committed another batch at that index.
    pub(super) fn contradicts(&self, theirs: LogId) -> bool {
        let ours = self.batch(theirs.index);
        ours.term.min(theirs.term) > Term::ZERO && ours != theirs
    }

    /// Whether the members of this answer may be those of a forked log. A node that only passes
    /// members on has not compared them with our log, and they could hide our leader.
    pub(super) fn doubts(&self, answer: &Confirmation) -> bool {
        let Some(history) = answer.history else { return false };
        let is_passed_on = answer.members.as_ref().is_some_and(|it| it.index > history.members);
        self.contradicts(history.batch) || is_passed_on && self.leadership >= Leadership::Known
    }

    /// Notes an answer that contradicts our log, or whose node was put back. Returns it without
    /// members that are in doubt.
    pub(super) fn compare(&mut self, answer: Confirmation) -> Confirmation {
        let is_evidence = |it: &PeerHistory| self.contradicts(it.batch) || it.lost.is_some();
        if let Some(history) = answer.history.filter(is_evidence) {
            // A node of another cluster with the same id may be at a member's former address.
            let is_related = self.addresses(history.node).contains(&answer.address)
                || answer.members.as_ref().is_some_and(|it| self.has_place_in(it));
            if is_related && history.node != self.own {
                self.evidence.insert(history.node, history);
            }
        }
        let is_in_doubt = self.doubts(&answer);
        Confirmation { members: answer.members.filter(|_| !is_in_doubt), ..answer }
    }

    /// Whether `members` name this node, or another directory in its place.
    fn has_place_in(&self, members: &Membership) -> bool {
        all(members).any(|it| {
            let is_here = self.address(self.own) == Some(&it.peer_address);
            it.id == self.own || it.id.node() == self.own.node() && is_here
        })
    }

    pub(crate) fn take_evidence(&mut self) -> BTreeMap<RaftId, PeerHistory> {
        std::mem::take(&mut self.evidence)
    }

    pub(crate) const fn history_mut(&mut self) -> &mut OwnHistory {
        &mut self.history
    }

    /// Forgets what was believed before the log was open, since nothing was compared then. To be
    /// called before the first [`Consensus::correct`](crate::consensus::Consensus::correct).
    pub fn forget_uncompared(&mut self) {
        if self.history.life == 0 && self.is_formed() {
            self.confirmed.clear();
            self.forget_hearsay();
        }
    }

    /// Whether this node has known a leader since its start.
    #[must_use]
    pub fn has_been_led(&self) -> bool {
        self.leadership > Leadership::Never
    }

    pub(crate) fn set_leadership(&mut self, now: Leadership) {
        let is_sole_voter = |it: &Membership| it.voters.iter().map(|it| it.id).eq([self.own]);
        if now >= Leadership::Known && self.members().is_some_and(is_sole_voter) {
            // An unproven claim may have arrived between the election and this call.
            self.unproven_claim = Index::ZERO;
        }
        if self.has_been_led() || now > Leadership::Lost {
            self.leadership = now;
        }
    }

    /// Takes the nodes whose logs have forked. True if one of them is new.
    pub(crate) fn set_forked(&mut self, forked: BTreeSet<RaftId>) -> bool {
        let has_new = !forked.is_subset(&self.forked);
        self.forked = forked;
        has_new
    }
}
