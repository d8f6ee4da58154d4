//! Links: one to each other node, as the members come and go.
//!
//! ```text
//!   members, as the log or other nodes name them ─► one PeerLink for each node id, aimed at its
//!                                                   present incarnation, or at nobody
//! ```
//!
//! Owns:   which links there are, and whom each is aimed at.
//! Keeps:  no link goes where a speaker says that it is: addresses come from the members (S22). A
//!         node that comes back under another incarnation gets the link that its predecessor had.
//! Never:  sends anything of its own.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use loglog_core::cluster::peer_auth::PeerAuth;
use loglog_core::log::control::MEMBERS_MAX;
use loglog_proto::peer::PeerStanding;
use loglog_proto::{Index, NodeId, RaftId};
use loglog_runtime::faults::Faults;
use loglog_runtime::handle::Handle;
use loglog_runtime::supervisor::Supervisor;
use loglog_runtime::thread::ThreadHandle;
use loglog_storage::{Member, Membership};
use parking_lot::{Mutex, RwLockReadGuard};

use super::SharedIdentity;
use super::link::{Aim, Greet, Outgoing, PeerLink, Retarget};
use super::traffic::PeerTraffic;
use crate::messages::ConsensusSlot;
use crate::tree::permanent;
use crate::view::LogView;

/// The most links, those aimed at nobody included: twice the members that there can be.
const LINKS_MAX: usize = 2 * MEMBERS_MAX;

/// What links are made with.
#[derive(Clone)]
pub struct LinkParts {
    /// Who we are to peers.
    pub identity: SharedIdentity,
    /// Whom to tell what became of a link.
    pub consensus: ConsensusSlot,
    /// How peers stand.
    pub view: Arc<LogView>,
    /// Counts what they send.
    pub traffic: Arc<PeerTraffic>,
    /// Spawns their actors.
    pub supervisor: Supervisor,
    /// In this thread.
    pub thread: ThreadHandle,
    pub faults: Faults,
}

/// The links of a node.
pub struct Links {
    parts: LinkParts,
    links: Mutex<BTreeMap<NodeId, Link>>,
    /// Index of the members that peers were greeted with. Zero if they need a new receipt.
    greeted_with: Mutex<Index>,
}

struct Link {
    aim: Aim,
    handle: Handle<PeerLink>,
    /// Since when it has been aimed at nobody.
    idle_since: Option<Instant>,
}

impl Links {
    /// No links yet.
    #[must_use]
    pub fn new(parts: LinkParts) -> Self {
        Self { parts, links: Mutex::default(), greeted_with: Mutex::default() }
    }

    /// Another life of our storage begins, or, with 0, one has ended.
    pub(crate) fn set_life(&self, life: u64) {
        self.parts.identity.set_life(life);
    }

    /// This node's directory is a copy (S39).
    pub(crate) fn note_copy(&self) {
        let identity = &self.parts.identity;
        if identity.peer_auth_mut().note_copy() {
            identity.receipts.lock().note_copy();
            self.parts.thread.spawn(Arc::clone(identity).save_receipts());
        }
    }

    /// Whether there is any other node to speak to.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.links.lock().values().all(|link| link.idle_since.is_some())
    }

    /// The log names these members: there is a link to each other one, and to nobody else.
    pub fn follow(&self, membership: &Membership) {
        let is_change = self.peer_auth().saved_members().index != membership.index;
        self.parts.identity.follow(membership);
        if is_change {
            *self.greeted_with.lock() = Index::ZERO;
            self.parts.thread.spawn(Arc::clone(&self.parts.identity).save_receipts());
        }
        self.aim();
    }

    /// Who the members are, as far as this node was told.
    pub(crate) fn peer_auth(&self) -> RwLockReadGuard<'_, PeerAuth> {
        self.parts.identity.peer_auth()
    }

    /// Lets consensus correct what this node was told. `correct` says whether the members changed.
    pub(crate) fn correct(&self, correct: impl FnOnce(&mut PeerAuth) -> bool) {
        let has_changed = correct(&mut self.parts.identity.peer_auth_mut());
        if has_changed {
            self.aim();
        }
    }

    /// Aims a link at each other member that this node knows of by now.
    pub(super) fn aim(&self) {
        let mut links = self.links.lock();
        // Asked with the links locked: who comes last here knows most.
        let others = self.parts.identity.others();
        let newest = self.peer_auth().index();
        if std::mem::replace(&mut *self.greeted_with.lock(), newest) < newest {
            // A link that is down says hello when it is up.
            links.values().for_each(|link| drop(link.handle.tell(Greet)));
        }
        for (node, link) in &mut *links {
            if !others.iter().any(|member| member.id.node() == *node) {
                link.point(None);
            }
        }
        for member in &others {
            if !links.contains_key(&member.id.node()) && links.len() >= LINKS_MAX {
                self.let_go(&mut links);
            }
            let link = links.entry(member.id.node()).or_insert_with(|| self.spawn(member));
            link.point(Some(member.clone()));
        }
    }

    /// Ends the link that has been aimed at nobody for longest.
    fn let_go(&self, links: &mut BTreeMap<NodeId, Link>) {
        let idle = links.iter().filter_map(|(node, link)| Some((link.idle_since?, *node))).min();
        let Some((_, node)) = idle else { return };
        let Some(Link { handle, .. }) = links.remove(&node) else { return };
        handle.kill();
        self.parts.faults.dismiss(&PeerLink::name(node));
        let registry = self.parts.supervisor.registry().clone();
        self.parts.thread.spawn(async move {
            handle.ended().await;
            registry.forget(&PeerLink::name(node));
        });
    }

    /// Sends to one peer; to nobody if there is no link to him.
    pub fn send(&self, to: RaftId, send: Outgoing) {
        let links = self.links.lock();
        if let Some(link) = links.get(&to.node()).filter(|link| link.is_aimed_at(to)) {
            // A link that is down loses it, and says so when it is up.
            let _ = link.handle.tell(send);
        }
    }

    /// Tells every peer how we stand.
    pub fn tell_all(&self, life: u64, standing: PeerStanding) {
        for link in self.links.lock().values() {
            // What is lost is told again soon.
            let _ =
                link.handle.tell(Outgoing { life, messages: Vec::new(), standing: Some(standing) });
        }
    }

    fn spawn(&self, member: &Member) -> Link {
        let LinkParts { identity, consensus, view, traffic, supervisor, thread, faults } =
            &self.parts;
        let (name, aim) = (PeerLink::name(member.id.node()), Aim::default());
        *aim.lock() = Some(member.clone());
        let own =
            (name.clone(), aim.clone(), Arc::clone(identity), consensus.clone(), faults.clone());
        let (view, traffic) = (Arc::clone(view), Arc::clone(traffic));
        let handle = supervisor.spawn(permanent(&name, "PeerLink"), thread, move || {
            let (name, aim, identity, consensus, faults) = own.clone();
            PeerLink::new(
                name,
                aim,
                identity,
                consensus,
                Arc::clone(&view),
                Arc::clone(&traffic),
                faults,
            )
        });
        faults.enlist(&name, &handle);
        Link { aim, handle, idle_since: None }
    }
}

impl Link {
    fn is_aimed_at(&self, peer: RaftId) -> bool {
        self.aim.lock().as_ref().is_some_and(|member| member.id == peer)
    }

    fn point(&mut self, at: Option<Member>) {
        let mut aim = self.aim.lock();
        if *aim != at {
            self.idle_since = at.is_none().then(Instant::now);
            *aim = at;
            // A link that restarts just now looks at its aim by itself.
            let _ = self.handle.tell(Retarget);
        }
    }
}
