//! Histories: keeps the members of a forked log out, and notices that this directory was reverted
//! (S40).

use std::collections::BTreeSet;

use loglog_proto::peer::PeerHello;
use loglog_proto::{Index, NodeId, RaftId};
use loglog_storage::{Member, Membership};

use super::{Admission, all, names};

impl Admission {
    /// The members that this node names when it is asked. A member that has had a leader names only
    /// those of its log: otherwise the members of a forked log would circulate for ever.
    #[must_use]
    pub fn answer(&self) -> Option<&Membership> {
        self.own_members().filter(|_| self.has_been_led).or(self.members())
    }

    /// The members of the log, if this node is one of them.
    fn own_members(&self) -> Option<&Membership> {
        self.logged.as_ref().filter(|it| self.is_formed() && names(it, self.own))
    }

    pub(crate) const fn note_leader(&mut self) {
        self.has_been_led = true;
    }

    /// Index of the members for which this node gives receipts. `meta` has them, so that no crash
    /// makes it forget them.
    #[must_use]
    pub fn saved_index(&self) -> Index {
        self.logged.as_ref().map_or(Index::ZERO, |it| it.index)
    }

    /// The members that this node knows only because it was told.
    pub fn unsaved(&self) -> impl Iterator<Item = &Member> {
        self.known().filter(|member| !self.logged.iter().flat_map(all).any(|it| it == *member))
    }

    /// A hello that was refused has shown a receipt of this node for these `members`.
    pub fn note_receipt(&mut self, hello: &PeerHello, members: Index) {
        if (hello.cluster, hello.to) == (self.cluster, self.own) && members > self.index() {
            self.witness = Some((hello.from, members));
        }
    }

    /// A member that this node has forgotten, because this node's directory was reverted. `None` if
    /// a fork is known: `Consensus::yield_to` then decides which side stops.
    #[must_use]
    pub fn forgotten(&self) -> Option<NodeId> {
        let (speaker, members) = self.witness?;
        (members > self.index() && self.forked.is_empty()).then(|| speaker.node())
    }

    /// Whether this node goes by something that it was told, and that its log does not say.
    pub(crate) fn has_hearsay(&self) -> bool {
        self.own_members().is_some() && (self.told.is_some() || self.is_removed)
    }

    pub(crate) fn forget_hearsay(&mut self) {
        self.is_removed = false;
        self.change(None, self.logged.clone());
    }

    /// Takes the members whose logs have forked. True if one of them is new.
    pub(crate) fn set_forked(&mut self, forked: BTreeSet<RaftId>) -> bool {
        let has_new = !forked.is_subset(&self.forked);
        self.forked = forked;
        has_new
    }

    /// Whether a member is at `address` whose log is not known to have forked.
    #[must_use]
    pub fn is_sound_member_address(&self, address: &String) -> bool {
        self.is_member_address(address) && !self.is_forked_address(address)
    }

    pub(super) fn is_forked_address(&self, address: &String) -> bool {
        self.forked.iter().any(|id| self.addresses(*id).contains(address))
    }
}
