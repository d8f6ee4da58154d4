//! Hearsay: members that other nodes have named, and that this node's log lacks (S22).

use loglog_storage::{Member, Membership};

use super::{Admission, Confirmation, Leadership, names};

impl Admission {
    /// The members that this node names when it is asked. A member that has had a leader names only
    /// those of its log: otherwise the members of a forked log would circulate for ever.
    #[must_use]
    pub fn answer(&self) -> Option<&Membership> {
        self.own_members().filter(|_| self.has_been_led()).or(self.members())
    }

    /// The members of the log, if this node is one of them.
    fn own_members(&self) -> Option<&Membership> {
        self.logged.as_ref().filter(|it| self.is_formed() && names(it, self.own))
    }

    /// Takes what was answered at [`Admission::sources`]. Anybody may be at the address of a
    /// former node that the configuration still names. So only members count under a leader, or if
    /// most voters have answered: these would know of newer members, unless they are copies.
    pub fn learn_from_answers(&mut self, mut answers: Vec<Confirmation>) {
        let voters = self.members().map_or(&[][..], |it| &it.voters);
        let has_answered = |voter: &&Member| {
            voter.id == self.own || answers.iter().any(|it| it.address == voter.peer_address)
        };
        let are_enough = 2 * voters.iter().filter(has_answered).count() > voters.len();
        if self.leadership >= Leadership::Known || are_enough && !self.was_copy {
            answers.retain(|it| self.is_member_address(&it.address));
        }
        let answers: Vec<_> = answers.into_iter().map(|it| self.compare(it)).collect();
        let believed = answers.into_iter().filter(|it| !self.is_forked_address(&it.address));
        self.learn(&believed.filter_map(|it| it.members).collect::<Vec<_>>());
    }

    /// Takes what believed nodes have said of who the members are.
    pub fn learn(&mut self, answers: &[Membership]) {
        let known = self.index();
        let (with_us, without): (Vec<_>, Vec<_>) =
            answers.iter().partition(|it| names(it, self.own));
        // Most of them: one may run on an old copy of its directory and have gone on by itself,
        // another may lag.
        let say_no = without.iter().filter(|it| it.index > known).count();
        if self.is_taken() && say_no + with_us.len() > 0 {
            self.is_removed = say_no > with_us.len();
        }
        let newest = with_us.into_iter().filter(|it| it.index > known).max_by_key(|it| it.index);
        if let Some(newest) = newest {
            self.change(Some(newest.clone()), self.logged.clone());
        }
    }

    /// Whether a member gave this answer, and nothing speaks against the members that it names. A
    /// node that waits to be taken in knows no member, and needs an answer that names it.
    #[must_use]
    pub fn is_sound(&self, answer: &Confirmation) -> bool {
        if !self.is_taken() {
            return answer.members.as_ref().is_some_and(|it| names(it, self.own));
        }
        self.is_member_address(&answer.address)
            && !self.is_forked_address(&answer.address)
            && !self.doubts(answer)
    }

    fn is_forked_address(&self, address: &String) -> bool {
        self.forked.iter().any(|id| self.addresses(*id).contains(address))
    }

    /// Whether this node goes by something that it was told, and that its log does not say.
    pub(crate) fn has_hearsay(&self) -> bool {
        self.own_members().is_some() && (self.told.is_some() || self.is_removed)
    }

    pub(crate) fn forget_hearsay(&mut self) {
        if self.has_hearsay() {
            self.is_removed = false;
            self.change(None, self.logged.clone());
        }
    }
}
