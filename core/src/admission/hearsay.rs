//! Hearsay: members that other nodes have named, and that this node's log lacks (S22).

use loglog_storage::{Member, Membership};

use super::{Admission, Confirmation, Leadership, all, names};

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
        if !self.is_taken() {
            return self.learn_as_newcomer(&answers);
        }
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

    /// A stranger may listen at one of the configured addresses, so a node that waits to be taken
    /// in goes by most answers. It stops asking addresses that are no member's. It keeps the
    /// address of a moved member that answers, even with other members.
    fn learn_as_newcomer(&mut self, answers: &[Confirmation]) {
        let answered = answers.iter().filter(|it| formed(it).is_some()).count();
        let Some(members) = self.agreed(answers, answered).cloned() else { return };
        self.spend(|node, address| {
            let answer = answers.iter().find(|it| it.address == address).and_then(formed);
            let is_member = all(&members).any(|it| it.id.node() == node);
            !is_at(&members, address) && !answer.is_some_and(|it| *it == members || is_member)
        });
        self.learn(&[members]);
    }

    /// The newest members that name this node, and that more than half of `count` answers support.
    /// An answer supports another if it names the same members, or lists the other's address.
    fn agreed<'a>(&self, answers: &'a [Confirmation], count: usize) -> Option<&'a Membership> {
        let supported = answers.iter().filter_map(|answer| {
            let members = formed(answer).filter(|it| names(it, self.own))?;
            let supports = |other: &&Membership| *other == members || is_at(other, &answer.address);
            let support = answers.iter().filter_map(formed).filter(supports).count();
            (2 * support > count).then_some(members)
        });
        supported.max_by_key(|it| it.index)
    }

    /// Whether a sound answer among these is believed, whatever the other sources may answer. A
    /// node that waits to be taken in also waits for the addresses that it would stop asking.
    #[must_use]
    pub fn needs_no_more(&self, answers: &[Confirmation]) -> bool {
        let sources = self.sources();
        let has_answered = |address: &String| answers.iter().any(|it| it.address == *address);
        let are_settled = |members| sources.iter().all(|it| is_at(members, it) || has_answered(it));
        self.is_taken() || self.agreed(answers, sources.len()).is_some_and(are_settled)
    }

    /// Takes what believed nodes have said of who the members are.
    pub fn learn(&mut self, answers: &[Membership]) {
        answers.iter().for_each(|it| self.note_members_claim(it.index));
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
    /// node that waits to be taken in knows no member: it weighs all answers that name some.
    #[must_use]
    pub fn is_sound(&self, answer: &Confirmation) -> bool {
        if !self.is_taken() {
            return formed(answer).is_some();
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

/// The members in an answer, unless its node waits to be taken in, too.
fn formed(answer: &Confirmation) -> Option<&Membership> {
    answer.members.as_ref().filter(|it| !it.voters.is_empty())
}

fn is_at(members: &Membership, address: &str) -> bool {
    all(members).any(|member| member.peer_address == address)
}
