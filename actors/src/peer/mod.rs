//! Peers: how the nodes of a cluster speak to each other.
//!
//! ```text
//!   here                    there: PeerConnection, and behind it
//!   Consensus ─► PeerLink   ─► Consensus             Raft's messages
//!   Consensus ─► Fetcher    ─► segments, or memory   payloads that no client brought
//!   Repairer ─► BulkSource  ─► segments              what is held and committed; bytes in bulk
//! ```
//!
//! A node speaks on connections that it opened itself and listens on those that others opened: a
//! link is one-way but for its handshake. It listens to nobody before it has asked back at the
//! address that the members know (S22). Batches, and what is fetched in bulk, go over connections
//! of their own, so that heartbeats never wait behind them.
//!
//! Owns:   the peer port, the handshakes and their checks (S22).
//! Never:  understands a Raft message.

mod admit;
pub mod connection;
pub mod fetcher;
mod lending;
pub mod link;
pub mod links;
pub mod listener;
mod notes;
pub mod pace;
pub mod parts;
mod pool;
pub(crate) mod port;
mod receipts;
mod search;
mod settings;
pub mod slots;
pub(crate) mod socket;
pub mod traffic;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use loglog_core::cluster::peer_auth::{PeerAuth, Predecessor};
use loglog_core::log::control::encode_membership;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::peer::{Announcement, Confirm, Confirmed, PeerHello, Receipt, SettingDigest};
use loglog_proto::versions::Versions;
use loglog_proto::{ClusterId, Incarnation, Index, Length, NodeId, RaftId};
use loglog_storage::{Member, Membership};
use parking_lot::{Mutex, MutexGuard, RwLock, RwLockReadGuard, RwLockWriteGuard};

use self::receipts::{Receipts, keyed_hash};
use crate::access::{Access, SharedAccess};

/// Who we are to our peers, and who they are.
#[derive(Debug)]
pub struct PeerIdentity {
    /// Whose log it is.
    pub cluster: ClusterId,
    pub node: NodeId,
    /// This life of its directory.
    pub incarnation: Incarnation,
    /// Entry bytes of a segment.
    pub segment_bytes_max: Length,
    /// This node's `data.free_min`, by which a leader judges its space (S37).
    pub(crate) free_min: Option<u64>,
    /// See [`NodeOptions::shared_settings`](crate::NodeOptions::shared_settings).
    pub(crate) shared_settings: Vec<(String, String)>,
    /// Those of other members, as these have told.
    told_settings: Mutex<BTreeMap<RaftId, Vec<SettingDigest>>>,
    /// Where this node's peer port is reached.
    pub address: String,
    /// Where clients reach this node.
    pub client_address: String,
    /// Where others reach its admin endpoint; empty if they cannot.
    pub admin_address: String,
    /// How long a connection of a peer's may be without a sign of life.
    pub patience: Duration,
    /// How connections to peers are protected.
    pub(crate) access: SharedAccess,
    /// Drawn at the start of this process; told to members only, it proves who speaks.
    secret: u64,
    /// Who is believed, and who the members are.
    peer_auth: RwLock<PeerAuth>,
    /// The first members as this node plans them, while its cluster forms (S24).
    planned: Mutex<Option<Membership>>,
    /// The digest that was last answered at each member's address. It gives a hello a slot among
    /// a flood of false ones, and proves nothing.
    digests: Mutex<BTreeMap<RaftId, u64>>,
    receipts: Arc<Mutex<Receipts>>,
    /// When the members were last asked who the members are; held meanwhile.
    asked: tokio::sync::Mutex<Option<Instant>>,
    /// Locked while a note is written.
    notes: tokio::sync::Mutex<notes::Notes>,
    /// Held while an order opens connections to other nodes.
    pub(crate) looking: tokio::sync::Mutex<()>,
    /// Peers that our links have reached.
    linked: Mutex<BTreeSet<RaftId>>,
    /// Where the admin endpoints of other members are, as these have told.
    admin_addresses: Mutex<BTreeMap<RaftId, String>>,
    /// This life of our storage, 0 while there is none.
    life: AtomicU64,
}

impl PeerIdentity {
    /// A node that knows no peers yet.
    pub(crate) fn new(
        cluster: ClusterId,
        id: RaftId,
        segment_bytes_max: Length,
        address: String,
    ) -> Self {
        Self {
            cluster,
            node: id.node(),
            incarnation: id.incarnation(),
            segment_bytes_max,
            free_min: None,
            shared_settings: Vec::new(),
            told_settings: Mutex::default(),
            address,
            client_address: String::new(),
            admin_address: String::new(),
            patience: Duration::from_secs(5),
            access: Arc::new(Access::unprotected()),
            // 0 is nobody's.
            secret: rand::random::<u64>().max(1),
            peer_auth: RwLock::new(PeerAuth::new(cluster, id)),
            planned: Mutex::default(),
            digests: Mutex::default(),
            receipts: Arc::new(Mutex::new(Receipts::draw())),
            asked: tokio::sync::Mutex::default(),
            notes: tokio::sync::Mutex::default(),
            looking: tokio::sync::Mutex::default(),
            linked: Mutex::default(),
            admin_addresses: Mutex::default(),
            life: AtomicU64::new(0),
        }
    }

    /// This node's Raft id.
    #[must_use]
    pub const fn raft_id(&self) -> RaftId {
        RaftId::new(self.node, self.incarnation)
    }

    /// The cluster levels that this node can speak, from that of its cluster on.
    #[must_use]
    pub fn levels(&self) -> Versions {
        self.peer_auth().levels()
    }

    /// What we say of ourselves.
    #[must_use]
    pub fn announcement(&self) -> Announcement {
        Announcement {
            levels: self.levels(),
            cluster: self.cluster,
            node: self.node,
            incarnation: self.incarnation,
            is_formed: self.peer_auth().is_taken(),
            segment_bytes_max: self.segment_bytes_max,
        }
    }

    pub(crate) fn plan(&self, members: Membership) {
        *self.planned.lock() = Some(members);
    }

    /// The first message to a peer.
    #[must_use]
    pub fn hello(&self, to: RaftId) -> PeerHello {
        let receipts = self.receipts_for(to);
        PeerHello {
            levels: self.levels(),
            cluster: self.cluster,
            from: self.raft_id(),
            to,
            membership: self.membership_index(),
            life: self.life(),
            secret: self.secret,
            // It may listen at 0.0.0.0, or be known by a name.
            address: self.member(self.raft_id()).map_or(self.address.clone(), |it| it.peer_address),
            admin_address: self.admin_address.clone(),
            receipts,
            free_min: self.free_min,
            settings: self.own_settings().into_iter().map(|(_, digest)| digest).collect(),
        }
    }

    fn receipts_for(&self, listener: RaftId) -> Vec<Receipt> {
        self.update_receipts();
        let (peer_auth, receipts) = (self.peer_auth(), self.receipts.lock());
        let own = receipts.issue(self.raft_id(), peer_auth.saved_members());
        let all = std::iter::once(own).chain(receipts.held.values().copied());
        all.filter(|it| peer_auth.passes_on(it, listener)).collect()
    }

    fn update_receipts(&self) {
        let (peer_auth, mut receipts) = (self.peer_auth(), self.receipts.lock());
        receipts.former = peer_auth.former().to_vec();
        receipts.present = peer_auth.present();
        receipts.unchanged = peer_auth.unchanged();
        if peer_auth.has_been_led() {
            receipts.drop_inherited();
        }
    }

    /// The answer to one who asks back about a hello.
    ///
    /// # Errors
    /// The refusal to answer with.
    pub fn confirm(&self, asked: &Confirm) -> Result<Confirmed, Refusal> {
        self.peer_auth().check(asked.levels, asked.cluster)?;
        if !asked.taken_in_by.is_empty() {
            self.peer_auth().check_waiting()?;
        }
        let planned = self.planned.lock();
        let peer_auth = self.peer_auth();
        Ok(Confirmed {
            is_speaker: (asked.speaker, asked.secret) == (self.raft_id(), self.secret),
            members: encode_membership(peer_auth.answer().or(planned.as_ref())),
            digest: Some(digest(self.raft_id(), self.secret)),
            history: Some(peer_auth.history_for(asked.committed)),
        })
    }

    /// This life of our storage, 0 while there is none.
    #[must_use]
    pub fn life(&self) -> u64 {
        self.life.load(Ordering::Acquire)
    }

    pub(crate) fn set_life(&self, life: u64) {
        self.life.store(life, Ordering::Release);
    }

    #[must_use]
    pub fn member(&self, id: RaftId) -> Option<Member> {
        self.members().into_iter().flatten().find(|member| member.id == id)
    }

    /// Every member but this node, also where the log does not know it yet.
    #[must_use]
    pub fn others(&self) -> Vec<Member> {
        self.peer_auth().known().filter(|member| member.id != self.raft_id()).cloned().collect()
    }

    /// The membership as a whole, once there is one.
    #[must_use]
    pub fn membership(&self) -> Option<Membership> {
        self.peer_auth().members().filter(|membership| membership.index > Index::ZERO).cloned()
    }

    /// Whether another node has claimed newer members than this one knows.
    pub(crate) fn has_newer_members_claim(&self) -> bool {
        let known = self.membership_index();
        self.peer_auth().claimed() > known
    }

    /// Where a member may be, the likeliest address first.
    pub(crate) fn addresses(&self, id: RaftId) -> Vec<String> {
        self.peer_auth().addresses(id)
    }

    /// This node's configuration names these peer addresses.
    pub(crate) fn configure(&self, addresses: BTreeMap<NodeId, String>) {
        self.peer_auth_mut().configure(addresses);
    }

    /// Whether the members say that this node is none any more.
    #[must_use]
    pub fn is_removed(&self) -> bool {
        self.peer_auth().is_removed()
    }

    /// Whose place this node has taken, if somebody has called it by that.
    pub(crate) fn predecessor(&self) -> Option<Predecessor> {
        self.peer_auth().predecessor().cloned()
    }

    /// Whether the process that said hello with that secret is heard still.
    pub(crate) fn hears(&self, speaker: RaftId, secret: u64) -> bool {
        self.peer_auth().hears(speaker, secret)
    }

    /// The log names these members.
    pub(crate) fn follow(&self, membership: &Membership) {
        let Membership { voters, learners, .. } = membership;
        self.access.set_members(voters.iter().chain(learners).map(|it| it.id.node()).collect());
        self.peer_auth_mut().follow(membership.clone());
    }

    /// Whether our link has reached this peer.
    #[must_use]
    pub fn is_linked(&self, peer: RaftId) -> bool {
        self.linked.lock().contains(&peer)
    }

    pub(crate) fn set_linked(&self, peer: RaftId, is_linked: bool) {
        let mut linked = self.linked.lock();
        if is_linked {
            linked.insert(peer);
        } else {
            linked.remove(&peer);
        }
    }

    /// Where a member's admin endpoint is reached, if it can be and the member has said so.
    #[must_use]
    pub fn admin_address_of(&self, member: RaftId) -> Option<String> {
        let address = if member == self.raft_id() {
            Some(self.admin_address.clone())
        } else {
            self.told_addresses().get(&member).cloned()
        };
        address.filter(|address| !address.is_empty())
    }

    /// A member's hello was accepted: remembers its settings, and where its admin endpoint is.
    pub(crate) fn greeted_by(&self, hello: &PeerHello) {
        let mut settings = self.told_settings.lock();
        settings.retain(|id, _| self.member(*id).is_some());
        settings.insert(hello.from, hello.settings.clone());
        drop(settings);
        let mut addresses = self.told_addresses();
        addresses.retain(|id, _| self.member(*id).is_some());
        addresses.insert(hello.from, hello.admin_address.clone());
    }

    fn told_addresses(&self) -> MutexGuard<'_, BTreeMap<RaftId, String>> {
        self.admin_addresses.lock()
    }

    fn peer_auth(&self) -> RwLockReadGuard<'_, PeerAuth> {
        self.peer_auth.read()
    }

    fn peer_auth_mut(&self) -> RwLockWriteGuard<'_, PeerAuth> {
        self.peer_auth.write()
    }

    fn membership_index(&self) -> Index {
        self.peer_auth().index()
    }

    /// Every member, once there are members.
    #[must_use]
    pub fn members(&self) -> Option<Vec<Member>> {
        let Membership { voters, learners, .. } = self.membership()?;
        Some(voters.into_iter().chain(learners).collect())
    }

    /// Checks who announces itself.
    ///
    /// # Errors
    /// The refusal to answer with.
    pub fn check_announcement(&self, theirs: &Announcement) -> Result<(), Refusal> {
        self.peer_auth().check(theirs.levels, theirs.cluster)?;
        // The same incarnation is this very node: an address of its own was asked.
        if theirs.node == self.node && theirs.incarnation != self.incarnation {
            let message = format!("node {} is here: two nodes have the same node.id", self.node);
            return Err(Refusal::new(Code::WrongNode, message));
        }
        if theirs.segment_bytes_max != self.segment_bytes_max && !theirs.is_formed {
            let message = format!(
                "segment.bytes_max is {} on node {} and {} on node {}: all nodes of a cluster \
                 must agree",
                self.segment_bytes_max, self.node, theirs.segment_bytes_max, theirs.node
            );
            return Err(Refusal::new(Code::BadRequest, message));
        }
        let Some(members) = self.members() else { return Ok(()) };
        match members.iter().map(|member| member.id).find(|id| id.node() == theirs.node) {
            Some(member) if member.incarnation() == theirs.incarnation => Ok(()),
            Some(_) => Err(Refusal::new(
                Code::NotMember,
                format!(
                    "node {node} is a member under another incarnation than {}: its directory was \
                     lost or is another's, and it must \
                     not come back under its old place. Start it with --set cluster.join=true, \
                     then `loglog members replace {node}`",
                    theirs.incarnation,
                    node = theirs.node,
                ),
            )),
            None => Err(Refusal::new(
                Code::NotMember,
                format!("node {} is no member of this cluster", theirs.node),
            )),
        }
    }
}

/// Tells the hello of a process from false ones, and does not give its secret away.
fn digest(speaker: RaftId, secret: u64) -> u64 {
    keyed_hash(speaker.get(), secret)
}

/// Shared by everything that speaks to peers.
pub type SharedIdentity = Arc<PeerIdentity>;

#[cfg(test)]
mod tests {
    use loglog_proto::versions::LEVELS;
    use loglog_proto::{LogId, Term};

    use super::*;
    use crate::access::Proven;

    fn raft_id(node: u32, incarnation: u32) -> RaftId {
        RaftId::new(NodeId::new(node).unwrap(), Incarnation::new(incarnation).unwrap())
    }

    fn identity(is_formed: bool) -> PeerIdentity {
        let member =
            |id| Member { id, peer_address: "known:1".into(), client_address: String::new() };
        let (own, cluster) = (raft_id(1, 7), ClusterId::new(5).unwrap());
        let identity = PeerIdentity::new(cluster, own, Length::new(100), "here:1".to_owned());
        if is_formed {
            let voters = vec![member(own), member(raft_id(2, 8))];
            identity.follow(&Membership {
                index: Index::new(1),
                level: 1,
                voters,
                learners: Vec::new(),
            });
        }
        identity
    }

    /// Regression: members that listened at 0.0.0.0 could take no node in.
    #[test]
    fn a_member_names_the_address_at_which_the_others_know_it() {
        let told = |is_formed| identity(is_formed).hello(raft_id(2, 8)).address;
        assert_eq!([told(false), told(true)], ["here:1", "known:1"]);
    }

    /// A restart forgets members that were only told, and would then pass for a revert.
    #[test]
    fn s40_a_receipt_names_only_members_that_are_saved() {
        let identity = identity(true);
        let newer = Membership { index: Index::new(9), ..identity.membership().unwrap() };
        identity.peer_auth_mut().learn(&[newer]);
        let hello = identity.hello(raft_id(2, 8));
        assert_eq!((hello.membership.get(), hello.receipts[0].members.index.get()), (9, 1));
        assert_eq!(identity.hello(raft_id(3, 8)).receipts, [], "it was removed meanwhile");
    }

    #[actix::test]
    async fn s22_an_unidentified_connection_stops_no_node_with_a_receipt_that_it_has_made_up() {
        let identity = identity(true);
        let (own, members) =
            (identity.raft_id(), LogId { term: Term::new(2), index: Index::new(9) });
        let present = identity.hello(own).receipts[0];
        let genuine = identity.receipts.lock().issue(own, members);
        for (shown, stops) in [
            (Receipts::draw().issue(own, members), false),
            (present, false),
            (Receipt { members, ..present }, false),
            (genuine, true),
        ] {
            let hello =
                PeerHello { from: raft_id(3, 5), receipts: vec![shown], ..identity.hello(own) };
            identity.admit(&hello, Proven::default()).await.unwrap_err();
            assert_eq!(identity.peer_auth().forgotten().is_some(), stops, "{shown:?}");
        }
    }

    #[test]
    fn s22_a_wiped_node_is_not_taken_for_what_it_was() {
        let theirs = Announcement {
            levels: LEVELS,
            cluster: ClusterId::new(5).unwrap(),
            node: NodeId::new(2).unwrap(),
            incarnation: Incarnation::new(8).unwrap(),
            is_formed: false,
            segment_bytes_max: Length::new(100),
        };
        let wiped = Announcement { incarnation: Incarnation::new(9).unwrap(), ..theirs };
        assert_eq!(identity(true).check_announcement(&theirs), Ok(()));
        assert_eq!(identity(true).check_announcement(&wiped).unwrap_err().code, Code::NotMember);
        assert_eq!(identity(false).check_announcement(&wiped), Ok(()), "nobody is a member yet");
        let twin = Announcement { node: NodeId::new(1).unwrap(), ..theirs };
        assert_eq!(identity(false).check_announcement(&twin).unwrap_err().code, Code::WrongNode);
        let other = Announcement { segment_bytes_max: Length::new(200), ..theirs };
        assert_eq!(identity(false).check_announcement(&other).unwrap_err().code, Code::BadRequest);
    }
}
