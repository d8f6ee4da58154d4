//! Receipts: what it proves if an unknown speaker shows a receipt of this node (S22, S40).
//!
//! ```text
//!   for the present members          one of them has trusted the speaker, so it is believed
//!   for members that our log lacks   this directory was reverted: the node stops, and compares logs
//!   for earlier members              nothing: the speaker may have been removed since
//!   from before a restore            the two logs are compared
//! ```

use std::ops::RangeInclusive;

use loglog_proto::peer::{PeerHello, Receipt};
use loglog_proto::{Index, LogId, NodeId, RaftId, Term};
use loglog_storage::Membership;

use super::evidence::Witness;
use super::{Admission, Confirmation, all, names};

/// So many former members are remembered. Older ones are hardly started again.
const FORMER_MAX: usize = 256;

impl Admission {
    /// Members that the log has removed, the oldest first. They are to be saved: they were given
    /// up on purpose, so their receipts stop nobody.
    #[must_use]
    pub fn former(&self) -> &[RaftId] {
        &self.former
    }

    /// Takes what [`Admission::former`] gave before this start.
    pub fn recall_former(&mut self, former: Vec<RaftId>) {
        self.former = former;
    }

    /// The indices of all memberships in a row that name the present nodes, as far as they are
    /// known. They are to be saved: other nodes may hold a receipt for any of them.
    #[must_use]
    pub fn unchanged(&self) -> RangeInclusive<Index> {
        self.last_change..=self.saved_members().index
    }

    /// Takes what [`Admission::unchanged`] gave before this start, unless the log has gone on.
    pub fn recall_unchanged(&mut self, unchanged: &RangeInclusive<Index>) {
        if *unchanged.end() == self.saved_members().index {
            self.last_change = self.last_change.min(*unchanged.start());
        }
    }

    /// Whether `node`, which a certificate proves to answer at `address`, was removed and has taken
    /// the address of another node.
    #[must_use]
    pub fn is_impostor(&self, node: NodeId, address: &str) -> bool {
        self.former.iter().any(|id| id.node() == node)
            && self.known().all(|member| member.id.node() != node)
            && self.configured.get(&node).is_none_or(|it| it != address)
            && self.sources().contains(address)
    }

    /// The log is about to name these `members`.
    pub(super) fn note_former(&mut self, members: &Membership) {
        self.former.extend(self.logged.iter().flat_map(all).map(|member| member.id));
        self.former.retain(|id| !names(members, *id));
        self.former.drain(..self.former.len().saturating_sub(FORMER_MAX));
    }

    /// Whether the speaker was never a member here, and its receipt is for our present `members`
    /// or for later ones.
    #[must_use]
    pub fn has_joined_later(&self, hello: &PeerHello, members: LogId) -> bool {
        self.is_for_us(hello)
            && (self.names_same_nodes(members) || self.lacks(members))
            && self.address(hello.from).is_none()
            && !self.former.contains(&hello.from)
    }

    /// Whether the log has named the same nodes since that batch. The index may differ: a leader in
    /// doubt appends the same membership again.
    fn names_same_nodes(&self, members: LogId) -> bool {
        self.unchanged().contains(&members.index)
    }

    fn is_for_us(&self, hello: &PeerHello) -> bool {
        (hello.cluster, hello.to) == (self.cluster, self.own)
    }

    /// The members of our receipt in a hello.
    fn receipted(&self, hello: &PeerHello) -> Option<LogId> {
        let receipt = hello.receipts.iter().find(|it| it.issuer == self.own)?;
        self.is_for_us(hello).then_some(receipt.members)
    }

    fn lacks(&self, members: LogId) -> bool {
        members.index > self.index() || self.contradicts(members)
    }

    /// Where a speaker is asked about its hello. The address in the hello counts only with newer
    /// members, and a receipt for our present ones.
    pub(super) fn addresses_of_speaker(&self, hello: &PeerHello) -> Vec<String> {
        let mut addresses = self.addresses(hello.from);
        let is_present = |it: LogId| self.names_same_nodes(it) && !self.lacks(it);
        let is_vouched_for =
            hello.membership > self.index() && self.receipted(hello).is_some_and(is_present);
        if is_vouched_for && !addresses.contains(&hello.address) {
            addresses.push(hello.address.clone());
        }
        addresses
    }

    /// A hello was refused. One in a member's name stops nobody: it may come from a copy. The
    /// witness with the newest members counts, since others may have been put back, too.
    pub fn note_refusal(&mut self, hello: &PeerHello) {
        if let Some(members) = self.receipted(hello).filter(|it| self.lacks(*it))
            && self.has_joined_later(hello, members)
            && self.witness.is_none_or(|it| !self.lacks(it.members) || it.members < members)
        {
            self.witness = Some(Witness { speaker: hello.from, members, differing: None });
        }
    }

    /// A hello was refused, but its speaker is no stranger. It has a node's certificate, or a
    /// receipt from some copy of this directory.
    pub fn note_proven_claim(&mut self, hello: &PeerHello) {
        let is_newer = self.is_taken() && hello.membership > self.index();
        if self.is_for_us(hello) && is_newer && self.addresses_of_speaker(hello).is_empty() {
            self.claimed = self.claimed.max(hello.membership);
        }
    }

    /// Whether this speaker has shown that the directory was reverted, and no batch is known yet
    /// that the directory has lost.
    #[must_use]
    pub fn should_ask_witness(&self, speaker: RaftId) -> bool {
        self.witness.is_some_and(|it| it.speaker == speaker) && self.overwritten().is_none()
    }

    /// Takes the answer of a witness, or of a speaker that has a receipt from before this directory
    /// was restored. The operator may have given that speaker up. So its members are believed only
    /// by a copy that waits for its first leader, and only if it is at a member's address.
    /// `restored` names the members of such a receipt.
    pub fn note_answer_of_unknown(&mut self, answer: Confirmation, restored: Option<LogId>) {
        match answer.history.filter(|it| it.members > self.index()).map(|it| it.has_majority) {
            Some(true) => self.lost_by_restore = restored.max(self.lost_by_restore),
            Some(false) => self.unconfirmed_loss = restored.max(self.unconfirmed_loss),
            None => {}
        }
        if let Some(history) = answer.history.filter(|it| self.contradicts(it.batch))
            && let Some(witness) = self.witness.as_mut().filter(|it| it.speaker == history.node)
        {
            witness.differing = Some(history.batch);
        }
        let Confirmation { members, address, .. } = self.compare(answer);
        if self.is_waiting_copy() && self.is_member_address(&address) {
            self.learn(members.as_slice());
        }
    }

    pub(super) fn is_waiting_copy(&self) -> bool {
        self.was_copy && !self.has_been_led()
    }

    /// A batch that this copy lacks, as a speaker without a majority has shown. Its term is 0 for
    /// a mere claim of newer members. `None` once led, or with `data.accept_loss`.
    pub(crate) fn suspected_loss(&self) -> Option<LogId> {
        let is_reported = self.is_waiting_copy() && !self.history.accepts_loss;
        let claim = LogId { term: Term::ZERO, index: self.claimed() };
        self.unconfirmed_loss.into_iter().chain([claim]).find(|it| is_reported && self.lacks(*it))
    }

    /// A member that this node has forgotten, because this node's directory was reverted.
    #[must_use]
    pub fn forgotten(&self) -> Option<NodeId> {
        self.witness.filter(|it| self.lacks(it.members)).map(|it| it.speaker.node())
    }

    /// A batch from before this directory was reverted, at whose index this node has since
    /// committed another.
    fn overwritten(&self) -> Option<LogId> {
        let Witness { members, differing, .. } = self.witness?;
        differing.or(Some(members)).filter(|it| self.contradicts(*it))
    }

    /// The batch that made the newest members that this directory lost when it was put back.
    pub(super) fn lost_members(&self) -> Option<LogId> {
        let known = self.witness.map(|it| it.members).into_iter().chain(self.lost_by_restore);
        known.filter(|it| self.lacks(*it) && !self.history.accepts_loss).max()
    }

    /// A batch that was committed before this directory was put back, and that it lacks now.
    pub(crate) fn lost_batch(&self) -> Option<LogId> {
        self.lost_members().map(|members| self.overwritten().unwrap_or(members))
    }

    /// Whether a receipt goes into a hello to `listener`. No node gets one for members that came
    /// after its removal. So only the log counts here: a node can tell others that it is a member.
    #[must_use]
    pub fn passes_on(&self, receipt: &Receipt, listener: RaftId) -> bool {
        let is_for_member = self.logged.as_ref().is_some_and(|members| {
            receipt.members.index <= members.index && names(members, listener)
        });
        (is_for_member || receipt.issuer == listener) && !self.contradicts(receipt.members)
    }
}
