//! Admission: which speakers at the peer port a node believes (S22).
//!
//! ```text
//!   hello ─► judge ─┬─► Heard                this very process was confirmed before
//!                   ├─► Confirm(address) ──► the shell asks there whether the hello was its own ─► confirm
//!                   ├─► AskMembers ────────► the shell asks the members we know who the members are ─► learn ─► judge again
//!                   └─► a refusal
//! ```
//!
//! Anybody who reaches the port can say hello in any node's name. So a node believes only what it
//! is told over connections that it opened itself, to addresses that its log or its configuration
//! names, or a hello with its own receipt.
//!
//! Owns:   who the members are, as far as this node knows, and which process speaks for each.
//! Keeps:  members reach `meta` through the log alone. Only a new node saves them elsewhere.
//! Never:  opens a connection.

use std::collections::{BTreeMap, BTreeSet};

use loglog_proto::error::{Code, Refusal};
use loglog_proto::peer::{PeerHello, PeerHistory};
use loglog_proto::versions::{LEVELS, Versions};
use loglog_proto::{ClusterId, Index, LogId, NodeId, RaftId};
use loglog_storage::{Member, Membership};

mod evidence;
mod hearsay;
mod histories;
mod receipts;

pub(crate) use self::evidence::{Leadership, OwnHistory};

/// Who is believed.
#[derive(Clone, Debug)]
pub struct Admission {
    cluster: ClusterId,
    own: RaftId,
    /// As the log has them: none before the cluster is formed, of index 0 on a node that waits to
    /// be taken in.
    logged: Option<Membership>,
    /// Index since which the log has named the same nodes, as far as this node has seen.
    last_change: Index,
    /// Newer ones than the log's, as a member told them that was asked.
    told: Option<Membership>,
    /// The secret of the process that was confirmed last for each member.
    confirmed: BTreeMap<RaftId, u64>,
    is_removed: bool,
    /// Whether the node started from a copied directory. Its members may be out of date.
    was_copy: bool,
    /// See [`Admission::claimed`].
    claimed: Index,
    /// The same without a proof. A sole voter forgets it once it leads.
    unproven_claim: Index,
    witness: Option<evidence::Witness>,
    /// Members of a receipt from before this directory was restored. Its holder has newer members
    /// than this node, and a majority of them.
    lost_by_restore: Option<LogId>,
    /// The same from a speaker without a majority, which the operator may have given up.
    unconfirmed_loss: Option<LogId>,
    former: Vec<RaftId>,
    /// Members whose logs have forked from ours. The members that they name are of another history.
    forked: BTreeSet<RaftId>,
    /// Answers that contradict our log or name a loss, until consensus takes them.
    evidence: BTreeMap<RaftId, PeerHistory>,
    history: OwnHistory,
    leadership: Leadership,
    /// Where this node's own configuration says that others are. A cluster that was moved as a
    /// whole cannot write its new addresses into the log before its nodes have found each other.
    /// A node that waits to be taken in has no other source.
    configured: BTreeMap<NodeId, String>,
    /// Entries of the configuration that count no more, since the log has named them. Once a member
    /// has left an address, anybody may listen there.
    spent: BTreeMap<NodeId, String>,
    predecessor: Option<Predecessor>,
}

/// A cluster that calls this node by an incarnation which it is not: that directory was lost or is
/// not mounted, unless the cluster is another one, whose node was at this address before.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Predecessor {
    pub cluster: ClusterId,
    /// Where the node is that called, as it says.
    pub caller: String,
}

/// What is to be done about a hello.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    Heard,
    /// Ask the speaker's node whether it said the hello. It is at the first of these addresses
    /// where that node answers.
    Confirm(Vec<String>),
    /// The speaker goes by newer members than this node: ask those whom it knows who the members
    /// are, then judge again.
    AskMembers,
}

/// What the process at a member's address answered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Confirmation {
    /// Where it was asked.
    pub address: String,
    /// Whether it said the hello.
    pub is_speaker: bool,
    /// By which members it goes.
    pub members: Option<Membership>,
    pub history: Option<PeerHistory>,
}

impl Admission {
    /// A node that knows nobody yet.
    #[must_use]
    pub fn new(cluster: ClusterId, own: RaftId) -> Self {
        Self {
            cluster,
            own,
            logged: None,
            last_change: Index::ZERO,
            told: None,
            confirmed: BTreeMap::new(),
            is_removed: false,
            was_copy: false,
            claimed: Index::ZERO,
            unproven_claim: Index::ZERO,
            witness: None,
            lost_by_restore: None,
            unconfirmed_loss: None,
            former: Vec::new(),
            forked: BTreeSet::new(),
            evidence: BTreeMap::new(),
            history: OwnHistory::default(),
            leadership: Leadership::Never,
            configured: BTreeMap::new(),
            spent: BTreeMap::new(),
            predecessor: None,
        }
    }

    /// This node's configuration names these peer addresses.
    pub fn configure(&mut self, addresses: BTreeMap<NodeId, String>) {
        self.configured = addresses;
    }

    /// The entries of the configuration that count no more, a line for each. They are to be saved.
    #[must_use]
    pub fn spent(&self) -> String {
        self.spent.iter().map(|(node, address)| format!("{node} {address}\n")).collect()
    }

    /// Takes what [`Admission::spent`] gave before this start. Returns the addresses that the
    /// configuration still names, though the members do not.
    pub fn recall_spent(&mut self, saved: &str) -> Vec<String> {
        self.spend(|node, address| saved.lines().any(|line| line == format!("{node} {address}")));
        self.spent.values().filter(|it| !self.is_member_address(it)).cloned().collect()
    }

    fn spend(&mut self, is_spent: impl Fn(NodeId, &str) -> bool) {
        let spent = self.configured.extract_if(.., |node, address| is_spent(*node, address));
        self.spent.extend(spent);
    }

    /// The newest members that this node knows of.
    #[must_use]
    pub fn members(&self) -> Option<&Membership> {
        self.told.as_ref().or(self.logged.as_ref())
    }

    /// Index of the batch that made [`Admission::members`], or 0.
    #[must_use]
    pub fn index(&self) -> Index {
        self.members().map_or(Index::ZERO, |it| it.index)
    }

    /// Every node that this one knows as a member: those of the log stay beside newer ones that
    /// were told, until the log says so itself.
    pub fn known(&self) -> impl Iterator<Item = &Member> {
        let told = || self.told.iter().flat_map(all);
        let logged = self.logged.iter().flat_map(all);
        told().chain(logged.filter(move |it| !told().any(|told| told.id.node() == it.id.node())))
    }

    /// Whether the log knows of members: the node belongs to a cluster that was formed.
    #[must_use]
    pub fn is_formed(&self) -> bool {
        self.logged.as_ref().is_some_and(|it| it.index > Index::ZERO)
    }

    /// The directory is a copy (S39). True if that is new.
    pub const fn note_copy(&mut self) -> bool {
        self.witness = None;
        !std::mem::replace(&mut self.was_copy, true)
    }

    /// Whether this node belongs to a cluster: its log or a configured node names it a member.
    #[must_use]
    pub fn is_taken(&self) -> bool {
        self.is_formed() || self.told.is_some()
    }

    /// Checks that a leader may take this node in (S24).
    ///
    /// # Errors
    /// This node belongs to a cluster, or is making a log.
    pub fn check_waiting(&self) -> Result<(), Refusal> {
        if self.logged.is_some() && !self.is_taken() {
            return Ok(());
        }
        let message = "it belongs to a cluster or is making a log: start it in an empty directory, \
            with cluster.join and the members in cluster.nodes";
        Err(Refusal::new(Code::BadRequest, message))
    }

    /// Whether the members say that this node is none any more. Its log may never hear of that.
    #[must_use]
    pub const fn is_removed(&self) -> bool {
        self.is_removed
    }

    /// Index of the newest members that a refused speaker has claimed, or that a member has named
    /// to a copy. They may lack this node. It is a reason to doubt, and no more (S39). Once this
    /// node has had a leader, only [`Admission::note_proven_claim`] raises it.
    #[must_use]
    pub fn claimed(&self) -> Index {
        self.claimed.max(self.unproven_claim)
    }

    /// Whose place this node has taken, if somebody has called it by that. Anybody can, so this
    /// counts only before the node has a log, and is no more than a warning afterwards.
    #[must_use]
    pub const fn predecessor(&self) -> Option<&Predecessor> {
        self.predecessor.as_ref()
    }

    /// Whether the process that said hello with that secret is heard: it was confirmed, and speaks
    /// for a member still.
    #[must_use]
    pub fn hears(&self, speaker: RaftId, secret: u64) -> bool {
        self.confirmed.get(&speaker) == Some(&secret)
    }

    /// The levels that this node can speak with others: none below that of its cluster, since the
    /// log may contain what older programs do not know.
    #[must_use]
    pub fn levels(&self) -> Versions {
        let cluster = self.members().map_or(LEVELS.oldest, |it| it.level);
        Versions { oldest: cluster.max(LEVELS.oldest), ..LEVELS }
    }

    /// Checks that a speaker speaks a level of ours, about our log.
    ///
    /// # Errors
    /// The refusal to answer with.
    pub fn check(&self, levels: Versions, cluster: ClusterId) -> Result<(), Refusal> {
        if cluster != self.cluster {
            let message = format!("this is no node of cluster {cluster}");
            return Err(Refusal::new(Code::WrongCluster, message));
        }
        self.levels().agree(levels, "cluster level").map(drop)
    }

    /// Judges a hello; `has_asked` is whether [`Verdict::AskMembers`] was carried out for it.
    /// The caller has removed receipts that were forged in this node's name.
    ///
    /// # Errors
    /// The refusal to answer with. It names neither our cluster nor our incarnation.
    pub fn judge(&mut self, hello: &PeerHello, has_asked: bool) -> Result<Verdict, Refusal> {
        if hello.to.node() == self.own.node() && hello.to != self.own {
            let (cluster, caller) = (hello.cluster, hello.address.clone());
            self.predecessor = Some(Predecessor { cluster, caller });
        }
        self.check(hello.levels, hello.cluster)?;
        let refuse = |code, message: &str| Err(Refusal::new(code, message));
        if hello.to != self.own {
            return refuse(
                Code::WrongNode,
                "this is not the node that was meant, or its directory was replaced",
            );
        }
        if hello.from == self.own {
            return refuse(Code::WrongNode, "the speaker has this node's own id");
        }
        let Some(members) = self.members() else {
            return refuse(Code::Unavailable, "this node has no cluster yet");
        };
        // A speaker with newer members may have moved.
        let is_newer = hello.membership > members.index;
        if self.hears(hello.from, hello.secret) && !is_newer {
            return Ok(Verdict::Heard);
        }
        if is_newer && !has_asked {
            return Ok(Verdict::AskMembers);
        }
        if !self.is_taken() {
            let message = "this node waits to be taken in, and the nodes in its cluster.nodes do \
                not agree yet that it is a member. If that lasts, name only living members in that \
                list, and restart it";
            return refuse(Code::Unavailable, message);
        }
        match self.addresses_of_speaker(hello) {
            addresses if !addresses.is_empty() => Ok(Verdict::Confirm(addresses)),
            _ if is_newer => {
                let message = format!(
                    "{} is no member as of batch {}, and no node that this one knows says that it \
                     is one by now. If it is, name a living member's peer address in \
                     cluster.nodes here and restart",
                    hello.from, members.index
                );
                // Anybody can say this, so it must not stop a node that has begun to serve.
                if !self.has_been_led() {
                    self.unproven_claim = self.unproven_claim.max(hello.membership);
                }
                Err(Refusal::new(Code::Forbidden, message))
            }
            _ => {
                let message = format!(
                    "{} is no member of this cluster as of batch {}",
                    hello.from, members.index
                );
                Err(Refusal::new(Code::NotMember, message))
            }
        }
    }

    /// Takes what was answered at the address of [`Verdict::Confirm`]; `None` where nobody
    /// answered. If this returns, the speaker is heard.
    ///
    /// # Errors
    /// The refusal to answer with.
    pub fn confirm(
        &mut self,
        hello: &PeerHello,
        answer: Option<Confirmation>,
    ) -> Result<(), Refusal> {
        let node = hello.from.node();
        let forbidden = |message| Err(Refusal::new(Code::Forbidden, message));
        // The members may have changed while the answer was awaited.
        let is_in_place =
            |it: &Confirmation| self.addresses_of_speaker(hello).contains(&it.address);
        let Some(answer) = answer.filter(is_in_place) else {
            return forbidden(format!(
                "node {node} does not answer where the members know it to be. If it has moved, \
                 `loglog members replace {node} --peer …` \
                 tells them; where there is no leader, name its new address in cluster.nodes of \
                 each node first"
            ));
        };
        if !answer.is_speaker {
            return forbidden(format!(
                "another process answers where the members know node {node} to be: this one runs \
                 on a copy of its directory and is \
                 not heard. Stop it"
            ));
        }
        // The speaker may know newer members than this node.
        let known = self.index();
        let Confirmation { members, address, .. } = self.compare(answer);
        let has_forked = self.forked.contains(&hello.from);
        let members = members.filter(|_| !has_forked);
        if !has_forked {
            self.note_members_claim(hello.membership);
        }
        let newer =
            members.filter(|it| it.index > known && names(it, self.own) && names(it, hello.from));
        if newer.is_some() {
            self.change(newer, self.logged.clone());
        }
        if !self.addresses(hello.from).contains(&address) {
            return forbidden(format!(
                "{} names no members that include both it and this node, or its log has forked",
                hello.from
            ));
        }
        if self.address(hello.from) == Some(&address) {
            // This is not saved in `spent`: the node may soon move to the configured address.
            self.configured.retain(|named, at| *named != node || *at == address);
        }
        self.confirmed.insert(hello.from, hello.secret);
        self.witness.take_if(|it| it.speaker == hello.from);
        Ok(())
    }

    /// A member reports a membership of this index. A waiting copy must not vote by an older one:
    /// it could form a majority with copies of removed nodes.
    fn note_members_claim(&mut self, index: Index) {
        if self.is_waiting_copy() {
            self.claimed = self.claimed.max(index);
        }
    }

    /// The log names these members.
    pub fn follow(&mut self, members: Membership) {
        self.note_former(&members);
        let ids = |members| all(members).map(|it| it.id).collect::<BTreeSet<_>>();
        if self.logged.as_ref().map(ids) != Some(ids(&members)) {
            self.last_change = members.index;
            // Members that have taken this node in no longer call its predecessor.
            self.predecessor.take_if(|it| it.cluster == self.cluster && ids(&members).len() > 1);
        }
        if names(&members, self.own) {
            self.is_removed = false;
        }
        self.spend(|node, at| {
            all(&members).any(|it| it.id.node() == node && it.peer_address == at)
        });
        let told = self.told.clone().filter(|told| told.index > members.index);
        self.change(told, Some(members));
    }

    /// Whether the members know one of them to be at `address`.
    #[must_use]
    pub fn is_member_address(&self, address: &String) -> bool {
        self.known().any(|member| member.peer_address == *address)
    }

    /// Who is no member any more, or is one at another address, has to be confirmed anew.
    fn change(&mut self, told: Option<Membership>, logged: Option<Membership>) {
        let before = self.clone();
        (self.told, self.logged) = (told, logged);
        let is_same =
            |id: &RaftId| self.address(*id).is_some() && self.address(*id) == before.address(*id);
        self.confirmed = before
            .confirmed
            .iter()
            .filter(|(id, _)| is_same(id))
            .map(|(id, it)| (*id, *it))
            .collect();
    }

    /// Where the members know one of them to be.
    fn address(&self, id: RaftId) -> Option<&str> {
        self.known().find(|member| member.id == id).map(|member| &*member.peer_address)
    }

    /// Where a member may be: where the members know it to be, then where the configuration names
    /// it. None for who is no member.
    #[must_use]
    pub fn addresses(&self, id: RaftId) -> Vec<String> {
        let Some(known) = self.address(id) else { return Vec::new() };
        let configured = self.configured.get(&id.node()).filter(|address| *address != known);
        std::iter::once(known.to_owned()).chain(configured.cloned()).collect()
    }

    /// Every address where this node may ask who the members are.
    #[must_use]
    pub fn sources(&self) -> BTreeSet<String> {
        let others = self.known().filter(|member| member.id != self.own);
        others.map(|member| &member.peer_address).chain(self.configured.values()).cloned().collect()
    }
}

fn all(members: &Membership) -> impl Iterator<Item = &Member> {
    members.voters.iter().chain(&members.learners)
}

fn names(members: &Membership, id: RaftId) -> bool {
    all(members).any(|member| member.id == id)
}

#[cfg(test)]
#[path = "admission_test.rs"]
mod tests;
