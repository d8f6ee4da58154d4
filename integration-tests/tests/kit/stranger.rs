//! What the tests in `stranger` share.

use bytes::BytesMut;
use loglog_integration_tests::{Cluster, RawClient};
use loglog_proto::error::Refusal;
use loglog_proto::peer::{PeerMessage, RaftKind, RaftMessage};
use loglog_proto::{Incarnation, NodeId, RaftId, Term};

/// One connection to a peer port.
pub(crate) struct Stranger(pub(crate) RawClient);

impl Stranger {
    pub(crate) fn at(cluster: &Cluster, id: u32) -> Self {
        Self(RawClient::silent(cluster.peer(id)))
    }

    pub(crate) fn say(&mut self, message: &PeerMessage) {
        let mut out = BytesMut::new();
        message.encode(&mut out);
        self.0.send_bytes(&out).unwrap();
    }

    pub(crate) fn hear(&mut self) -> Option<PeerMessage> {
        let frame = self.0.receive_frame().expect("an answer or the end");
        frame.map(|frame| PeerMessage::decode(&frame).expect("a peer's message"))
    }

    /// The refusal that is said; the connection must end after it.
    pub(crate) fn refusal(mut self) -> Refusal {
        let Some(PeerMessage::Refused(refusal)) = self.hear() else { panic!("not refused") };
        assert_eq!(self.hear(), None, "the connection ends");
        refusal
    }
}

pub(crate) fn raft_id(cluster: &Cluster, id: u32) -> RaftId {
    let incarnation = u32::from_str_radix(&cluster.status(id).unwrap().incarnation, 16).unwrap();
    RaftId::new(NodeId::new(id).unwrap(), Incarnation::new(incarnation).unwrap())
}

/// A heartbeat of a term that no log gets to.
pub(crate) fn heartbeat(from: RaftId, to: RaftId) -> RaftMessage {
    RaftMessage::empty(RaftKind::Heartbeat, from, to, Term::new(u64::MAX))
}
