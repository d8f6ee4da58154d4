//! Membership: which change of members is a good one, and what it is to Raft.
//!
//! ```text
//!     running, unknown ──add──► learner ──promote──► voter ──remove──► gone
//!     dead or wiped voter ──replace──► gone, its successor a learner, in one entry
//! ```
//!
//! Owns:   the rules: one change at a time, never a quorum that does not answer, no node twice
//!         (S26).
//! Keeps:  from one membership to the next the voters differ by one at most: two quorums always
//!         share a node (Raft §4.1).
//! Never:  carries a change out: [`Consensus`](crate::Consensus) does.

use core::net::{IpAddr, SocketAddr};
use std::collections::{BTreeMap, BTreeSet};

use loglog_proto::error::{Code, Refusal};
use loglog_proto::{NodeId, RaftId};
use loglog_storage::{Member, Membership};

use crate::log::control::MEMBERS_MAX;

/// The longest address, bytes.
const ADDRESS_BYTES_MAX: usize = 255;
/// Batches that a learner may lack to be promoted, a voter to be made the leader, and a voter that
/// is needed once another has gone: what is on its way while appends go on.
pub const PROMOTION_LAG_MAX: u64 = 256;

/// A change of members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberChange {
    /// Take in a learner.
    Add(Member),
    /// Make a learner a voter.
    Promote(NodeId),
    /// Let a member go.
    Remove(NodeId),
    /// Let a member go and take in its successor as a learner.
    Replace(Member),
}

/// How a leader sees its cluster.
#[derive(Clone, Debug)]
pub struct ClusterView<'a> {
    pub own: RaftId,
    /// Who keeps the log.
    pub membership: &'a Membership,
    /// Those it heard from lately, itself included.
    pub active: &'a BTreeSet<RaftId>,
    /// Batches that a member lacks; none where that is not known.
    pub lag: &'a BTreeMap<RaftId, u64>,
    /// Those whose disk has too little room for the log.
    pub full: &'a BTreeSet<RaftId>,
}

/// The IP of an address that is no name.
fn ip(address: &str) -> Option<IpAddr> {
    address.parse::<SocketAddr>().ok().map(|address| address.ip())
}

/// Where a node is reached, as far as it knows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reached {
    pub address: String,
    /// Whether it was told so (`advertise.*`). Else it listens there, and others may
    /// reach it elsewhere.
    pub is_told: bool,
}

impl Reached {
    /// Takes this for the address in the log. What an operator gave with `members add`
    /// stands, unless the node was told another, `is_alone`, or the log's address means only
    /// its own machine.
    pub fn update(&self, logged: &mut String, is_alone: bool) {
        let is_own =
            |address: &str| ip(address).is_some_and(|ip| ip.is_loopback() || ip.is_unspecified());
        let is_better = (self.is_told || is_alone) && !is_own(&self.address);
        if logged.is_empty() || is_own(logged) || is_better {
            self.address.clone_into(logged);
        }
    }
}

/// Where there are several members, such as a leader and a new one, each needs addresses at which
/// others reach it.
///
/// # Errors
/// One listens on all of its addresses, or for peers only within its machine while others are
/// elsewhere.
pub fn check_addresses<'a>(members: impl Iterator<Item = &'a Member>) -> Result<(), Refusal> {
    let members: Vec<&Member> = members.collect();
    let is_elsewhere = |ip: IpAddr| !ip.is_loopback() && !ip.is_unspecified();
    let are_apart = members.iter().filter_map(|it| ip(&it.peer_address)).any(is_elsewhere);
    let unreachable = |member: &&Member| {
        let (peer, client) = (ip(&member.peer_address), ip(&member.client_address));
        let is_unspecified = [peer, client].into_iter().flatten().any(|ip| ip.is_unspecified());
        is_unspecified || are_apart && peer.is_some_and(|ip| ip.is_loopback())
    };
    let Some(member) = members.iter().copied().find(unreachable).filter(|_| members.len() > 1)
    else {
        return Ok(());
    };
    let (node, peer, client) = (member.id.node(), &member.peer_address, &member.client_address);
    let message = format!(
        "other machines cannot reach node {node} at {peer} (for peers) and {client} (for clients): \
         set advertise.peer and advertise.client there, and start it again"
    );
    Err(Refusal::new(Code::BadRequest, message))
}

/// What is to be done about a change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Plan {
    /// Write these members to the log.
    Change {
        message: String,
        /// Those who will count for the quorum.
        voters: Vec<Member>,
        /// Those who will only follow.
        learners: Vec<Member>,
    },
    /// It is so already.
    Done(String),
    /// Another must lead first.
    HandOver(Refusal),
}

/// One step that Raft is told of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RaftChange {
    Voter(RaftId),
    Learner(RaftId),
    Gone(RaftId),
}

/// What leads from one membership to the next, in the order in which Raft takes it. New voters
/// come first: a restored node may go from any members to any others, and Raft wants at least
/// one voter at each step.
pub(crate) fn steps(old: &Membership, voters: &[Member], learners: &[Member]) -> Vec<RaftChange> {
    let ids = |members: &[Member]| members.iter().map(|it| it.id).collect::<BTreeSet<_>>();
    let (old_voters, old_learners) = (ids(&old.voters), ids(&old.learners));
    let (voters, learners) = (ids(voters), ids(learners));
    let gone =
        old_voters.union(&old_learners).filter(|id| !voters.contains(id) && !learners.contains(id));
    let gone = gone.map(|id| RaftChange::Gone(*id));
    let new_learners = learners.difference(&old_learners).map(|id| RaftChange::Learner(*id));
    let new_voters = voters.difference(&old_voters).map(|id| RaftChange::Voter(*id));
    new_voters.chain(new_learners).chain(gone).collect()
}

/// Decides about a change.
///
/// # Errors
/// Why not.
pub fn plan(view: &ClusterView<'_>, change: &MemberChange) -> Result<Plan, Refusal> {
    let Membership { voters, learners, .. } = view.membership;
    let (voters, learners) = (voters.clone(), learners.clone());
    match change {
        MemberChange::Add(new) => add(view, new),
        MemberChange::Promote(node) => promote(view, *node),
        MemberChange::Remove(node) => {
            let Some(old) = view.find(*node) else {
                return Ok(Plan::Done(format!("node {node} is no member")));
            };
            let id = old.id;
            let left = without(&voters, id);
            if voters.len() != left.len() {
                view.check_quorum(*node, &left)?;
            }
            if id == view.own {
                let message =
                    format!("node {node} leads: it hands over first, then it can be removed");
                return Ok(Plan::HandOver(Refusal::new(Code::Unavailable, message)));
            }
            let message = format!("node {node} is no longer a member");
            Ok(Plan::Change { message, voters: left, learners: without(&learners, id) })
        }
        MemberChange::Replace(new) => replace(view, new),
    }
}

fn add(view: &ClusterView<'_>, new: &Member) -> Result<Plan, Refusal> {
    let node = new.id.node();
    let Membership { voters, learners, .. } = view.membership;
    match view.find(node) {
        Some(old) if old.id == new.id => {
            return Ok(Plan::Done(format!("node {node} is a member already")));
        }
        Some(_) => {
            let message = format!(
                "node {node} is a member under another incarnation: use `members replace {node}` \
                 if that one is dead or wiped"
            );
            return Err(bad(message));
        }
        None => {}
    }
    if voters.len() + learners.len() >= MEMBERS_MAX {
        return Err(bad(format!("there are {MEMBERS_MAX} members already, the most there can be")));
    }
    view.check_addresses(new)?;
    let learners = with(learners, new);
    let message = format!("node {node} is a learner");
    Ok(Plan::Change { message, voters: voters.clone(), learners })
}

fn promote(view: &ClusterView<'_>, node: NodeId) -> Result<Plan, Refusal> {
    let Membership { voters, learners, .. } = view.membership;
    if voters.iter().any(|it| it.id.node() == node) {
        return Ok(Plan::Done(format!("node {node} is a voter already")));
    }
    let Some(learner) = learners.iter().find(|it| it.id.node() == node) else {
        return Err(bad(format!("node {node} is no member: add it first")));
    };
    if !view.active.contains(&learner.id) {
        let message = format!("node {node} does not answer: it cannot be given a vote now");
        return Err(Refusal::new(Code::Unavailable, message));
    }
    if view.full.contains(&learner.id) {
        let message = format!("node {node} has too little disk space to vote: make room first");
        return Err(Refusal::new(Code::Unavailable, message));
    }
    let lag = view.lag.get(&learner.id).copied();
    if lag.is_none_or(|lag| lag > PROMOTION_LAG_MAX) {
        let lacks = lag.map_or("much".to_owned(), |lag| format!("{lag} batches"));
        let message = format!("node {node} lacks {lacks} still: promote it when it has caught up");
        return Err(Refusal::new(Code::Unavailable, message));
    }
    let message = format!("node {node} is a voter");
    Ok(Plan::Change {
        message,
        voters: with(voters, learner),
        learners: without(learners, learner.id),
    })
}

fn replace(view: &ClusterView<'_>, new: &Member) -> Result<Plan, Refusal> {
    let node = new.id.node();
    let Membership { voters, learners, .. } = view.membership;
    let Some(old) = view.find(node) else {
        return Err(bad(format!("node {node} is no member: use `members add`")));
    };
    if old.id == new.id {
        if (&old.peer_address, &old.client_address) == (&new.peer_address, &new.client_address) {
            return Ok(Plan::Done(format!(
                "node {node} is that very member: there is nothing to replace"
            )));
        }
        return move_to(view, old, new);
    }
    if old.id == view.own || view.active.contains(&old.id) {
        let message = format!(
            "node {node} is alive under incarnation {}: stop it first, or remove it and add the \
             other under another id",
            old.id.incarnation()
        );
        return Err(Refusal::new(Code::Forbidden, message));
    }
    view.check_addresses(new)?;
    let left = without(voters, old.id);
    if left.len() != voters.len() {
        view.check_quorum(node, &left)?;
    }
    let learners = with(&without(learners, old.id), new);
    let message = format!(
        "node {node} of incarnation {} is a learner in its predecessor's place",
        new.id.incarnation()
    );
    Ok(Plan::Change { message, voters: left, learners })
}

/// A member has moved, and has answered at its new peer address. So another member that had this
/// address has moved, too: the two have exchanged their addresses.
fn move_to(view: &ClusterView<'_>, old: &Member, new: &Member) -> Result<Plan, Refusal> {
    let Membership { index, level, voters, learners } = view.membership;
    let mut message = format!(
        "node {} is reached at {} and {}",
        new.id.node(),
        new.peer_address,
        new.client_address
    );
    let mut moved = |it: &Member| {
        if it.id == new.id {
            return new.clone();
        }
        let mut it = it.clone();
        if it.peer_address == new.peer_address {
            it.peer_address.clone_from(&old.peer_address);
            if it.client_address == new.client_address {
                it.client_address.clone_from(&old.client_address);
            }
            message += &format!(
                ", and node {}, which was there, at {} and {}",
                it.id.node(),
                it.peer_address,
                it.client_address
            );
        }
        it
    };
    let voters: Vec<Member> = voters.iter().map(&mut moved).collect();
    let learners: Vec<Member> = learners.iter().map(&mut moved).collect();
    let membership = Membership { index: *index, level: *level, voters, learners };
    ClusterView { membership: &membership, ..view.clone() }.check_addresses(new)?;
    Ok(Plan::Change { message, voters: membership.voters, learners: membership.learners })
}

impl ClusterView<'_> {
    fn all(&self) -> impl Iterator<Item = &Member> {
        self.membership.voters.iter().chain(&self.membership.learners)
    }

    fn find(&self, node: NodeId) -> Option<&Member> {
        self.all().find(|it| it.id.node() == node)
    }

    /// Those voters who would be left must be able to commit.
    fn check_quorum(&self, node: NodeId, left: &[Member]) -> Result<(), Refusal> {
        if left.is_empty() {
            let message =
                format!("node {node} is the last voter: without it there would be no log");
            return Err(Refusal::new(Code::Forbidden, message));
        }
        let answering = left.iter().filter(|it| self.active.contains(&it.id)).count();
        let needed = left.len() / 2 + 1;
        if answering < needed {
            let message = format!(
                "without node {node} there would be {} voters, of which {needed} must answer; \
                 {answering} do: nothing could be \
                 appended any more",
                left.len()
            );
            return Err(Refusal::new(Code::Forbidden, message));
        }
        let holds_log = |it: &&Member| {
            let lag = self.lag.get(&it.id);
            !self.full.contains(&it.id) && lag.is_some_and(|lag| *lag <= PROMOTION_LAG_MAX)
        };
        let takes = |it: &&Member| self.active.contains(&it.id) && holds_log(it);
        if let Some(behind) = left.iter().find(|it| !holds_log(it))
            && left.iter().filter(takes).count() < needed
        {
            let message = format!(
                "without node {node} nothing could be appended until node {} has caught up and has \
                 disk space: try again when `loglog members list` shows no lag",
                behind.id.node()
            );
            return Err(Refusal::new(Code::Unavailable, message));
        }
        Ok(())
    }

    fn check_addresses(&self, new: &Member) -> Result<(), Refusal> {
        check_lengths(&new.peer_address, &new.client_address)?;
        for address in [&new.peer_address, &new.client_address] {
            let taken = self.all().filter(|it| it.id.node() != new.id.node());
            let taken = taken.flat_map(|it| [(it, &it.peer_address), (it, &it.client_address)]);
            if let Some((other, _)) = taken.into_iter().find(|(_, theirs)| *theirs == address) {
                return Err(bad(format!("{address} is node {}'s", other.id.node())));
            }
        }
        Ok(())
    }
}

/// Checks that these can be addresses, before anybody looks there.
///
/// # Errors
/// Which of them is too long, or empty.
pub fn check_lengths(peer_address: &str, client_address: &str) -> Result<(), Refusal> {
    for (what, len) in [("peer", peer_address.len()), ("client", client_address.len())] {
        if len == 0 || len > ADDRESS_BYTES_MAX {
            let message = format!(
                "the {what} address has {len} bytes: 1 to {ADDRESS_BYTES_MAX} are possible"
            );
            return Err(bad(message));
        }
    }
    Ok(())
}

fn bad(message: String) -> Refusal {
    Refusal::new(Code::BadRequest, message)
}

fn with(members: &[Member], new: &Member) -> Vec<Member> {
    let mut members = members.to_vec();
    members.push(new.clone());
    members.sort_by_key(|it| it.id.node());
    members
}

fn without(members: &[Member], id: RaftId) -> Vec<Member> {
    members.iter().filter(|it| it.id != id).cloned().collect()
}

#[cfg(test)]
mod tests;
