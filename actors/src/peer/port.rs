//! Peer port: what a node has for others beside what it has for clients.
//!
//! Owns:   the peer listener, the links, the fetcher, the snapshot receiver, as children of the
//!         node.
//! Keeps:  the port is open before the cluster is formed, so that nodes find one another; a node
//!         that is alone has it too, so that others can be taken in.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use loglog_ingress::limits::peer::BACKLOG;
use loglog_platform::Listener;
use loglog_storage::Membership;

use super::SharedIdentity;
use super::fetcher::{self, Fetcher};
use super::listener::{self, PeerListener};
use super::parts::PeerParts;
use crate::log::consensus::Peers;
use crate::repair::snapshot::{self as receiver, ReceiverParts, SnapshotReceiver};
use crate::tree::permanent;

/// The port, open or not.
pub(crate) struct PeerPort {
    parts: PeerParts,
    is_open: bool,
}

impl PeerPort {
    /// A port that is not open yet.
    pub(crate) const fn new(parts: PeerParts) -> Self {
        Self { parts, is_open: false }
    }

    /// Who we are to peers.
    pub(crate) fn identity(&self) -> &SharedIdentity {
        &self.parts.identity
    }

    /// Who the members are; they can be asked from now on, and may say hello once the port is open.
    pub(crate) fn know(&self, membership: &Membership) {
        self.parts.identity.follow(membership);
    }

    /// Listens, unless it does already.
    pub(crate) fn open(&mut self, address: SocketAddr) -> io::Result<()> {
        if self.is_open {
            return Ok(());
        }
        let (socket, parts) = (Arc::new(Listener::bind(address, BACKLOG)?), self.parts.clone());
        let child = permanent(listener::NAME, "PeerListener");
        let handle = self.parts.supervisor.spawn(child, &self.parts.thread, move || {
            PeerListener::new(Arc::clone(&socket), parts.clone())
        });
        self.parts.faults.enlist(listener::NAME, &handle);
        self.is_open = true;
        Ok(())
    }

    /// Starts what speaks to peers: who they are is known, or will be.
    pub(crate) fn start(&self, membership: &Membership, receiver: ReceiverParts) -> Peers {
        let PeerParts { supervisor, thread, faults, links, pace, .. } = &self.parts;
        links.follow(membership);
        let parts = self.parts.clone();
        let fetcher = supervisor.spawn(permanent(fetcher::NAME, "Fetcher"), thread, move || {
            Fetcher::new(parts.clone())
        });
        let receiver =
            supervisor.spawn(permanent(receiver::NAME, "SnapshotReceiver"), thread, move || {
                SnapshotReceiver::new(receiver.clone())
            });
        faults.enlist(fetcher::NAME, &fetcher);
        faults.enlist(receiver::NAME, &receiver);
        self.parts.fetcher.set(fetcher.clone());
        Peers { links: Arc::clone(links), fetcher, receiver, pace: pace.apart() }
    }
}
