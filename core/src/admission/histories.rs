//! Histories: keeps the members of a forked log out, and notices that this directory was reverted
//! (S40).

use std::collections::BTreeSet;

use loglog_proto::{Index, RaftId};
use loglog_storage::Membership;

use super::{Admission, names};

impl Admission {
    /// The members that this node names when it is asked. Once it has had a leader, it passes on
    /// nothing that it was told: the members of a forked log would circulate for ever.
    #[must_use]
    pub fn answer(&self) -> Option<&Membership> {
        self.own_members().filter(|_| self.has_been_led).or(self.members())
    }

    /// The members of the log, if this node is one of them.
    fn own_members(&self) -> Option<&Membership> {
        self.logged.as_ref().filter(|it| self.is_formed() && names(it, self.own))
    }

    /// Whether this node knows a leader.
    #[must_use]
    pub const fn is_led(&self) -> bool {
        self.is_led
    }

    pub(crate) const fn set_led(&mut self, is_led: bool) {
        self.is_led = is_led;
        self.has_been_led |= is_led;
    }

    /// A speaker that was refused has shown a receipt of this node for these `members`.
    pub fn note_receipt(&mut self, speaker: RaftId, members: Index) {
        // A known speaker can be heard, and then the two logs are compared.
        if self.address(speaker).is_none() && members > self.index() {
            self.receipted = self.receipted.max(members);
        }
    }

    /// Whether this node has forgotten members that go on without it.
    pub(crate) fn is_reverted(&self) -> bool {
        self.receipted > self.index()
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
