//! Messages: raft-rs' own, and the mirror of them that travels (S19).
//!
//! Owns:   the translation, both ways.
//! Never:  lets a field of raft-rs' protobuf reach a socket, or a peer's number reach raft-rs
//!         unchecked.

use bytes::Bytes;
use loglog_proto::peer::{RaftEntry, RaftKind, RaftMessage};
use loglog_proto::{Index, LogId, NodeId, RaftId, Term};
use raft::eraftpb::{
    ConfState, Entry, EntryType, Message, MessageType, Snapshot, SnapshotMetadata,
};

use super::log_store::log_id;
use crate::log::batch::control_payload;
use crate::log::control::{Control, SnapshotContent};

/// The kinds that travel.
const KINDS: [(MessageType, RaftKind); 12] = [
    (MessageType::MsgAppend, RaftKind::Append),
    (MessageType::MsgAppendResponse, RaftKind::AppendResponse),
    (MessageType::MsgRequestVote, RaftKind::RequestVote),
    (MessageType::MsgRequestVoteResponse, RaftKind::RequestVoteResponse),
    (MessageType::MsgRequestPreVote, RaftKind::RequestPreVote),
    (MessageType::MsgRequestPreVoteResponse, RaftKind::RequestPreVoteResponse),
    (MessageType::MsgHeartbeat, RaftKind::Heartbeat),
    (MessageType::MsgHeartbeatResponse, RaftKind::HeartbeatResponse),
    (MessageType::MsgTransferLeader, RaftKind::TransferLeader),
    (MessageType::MsgTimeoutNow, RaftKind::TimeoutNow),
    (MessageType::MsgReadIndex, RaftKind::ReadIndex),
    (MessageType::MsgReadIndexResp, RaftKind::ReadIndexResponse),
];

/// What raft-rs wants to say, as it travels. `None` for a kind that does not.
pub(super) fn outgoing(mut message: Message) -> Option<RaftMessage> {
    if message.msg_type == MessageType::MsgSnapshot {
        return announce_snapshot(message.take_snapshot(), &message);
    }
    let (_, kind) = KINDS.into_iter().find(|(theirs, _)| *theirs == message.msg_type)?;
    Some(RaftMessage {
        kind,
        from: RaftId::from_raw(message.from)?,
        to: RaftId::from_raw(message.to)?,
        term: Term::new(message.term),
        log_term: Term::new(message.log_term),
        index: Index::new(message.index),
        commit: Index::new(message.commit),
        commit_term: Term::new(message.commit_term),
        reject: message.reject,
        reject_hint: Index::new(message.reject_hint),
        context: message.context,
        entries: message
            .entries
            .into_iter()
            .map(|entry| RaftEntry {
                log_id: log_id(&entry),
                content: entry.data,
                inline: Bytes::new(),
            })
            .collect(),
    })
}

/// A snapshot as it travels: which batch it ends with, and what [`SnapshotContent`] says. Its bytes
/// are copied by whoever wants them.
fn announce_snapshot(snapshot: Snapshot, message: &Message) -> Option<RaftMessage> {
    let last = snapshot.get_metadata();
    Some(RaftMessage {
        log_term: Term::new(last.term),
        index: Index::new(last.index),
        context: snapshot.data.clone(),
        ..RaftMessage::empty(
            RaftKind::Snapshot,
            RaftId::from_raw(message.from)?,
            RaftId::from_raw(message.to)?,
            Term::new(message.term),
        )
    })
}

/// For raft-rs: a snapshot that is in place already.
pub(super) fn snapshot(message: &RaftMessage, content: &SnapshotContent) -> Message {
    let ids = |members: &[loglog_storage::Member]| members.iter().map(|it| it.id.get()).collect();
    let conf_state = ConfState {
        voters: ids(&content.membership.voters),
        learners: ids(&content.membership.learners),
        ..ConfState::default()
    };
    let metadata = SnapshotMetadata {
        conf_state: Some(conf_state).into(),
        index: message.index.get(),
        term: message.log_term.get(),
        ..SnapshotMetadata::default()
    };
    let snapshot = Snapshot { metadata: Some(metadata).into(), ..Snapshot::default() };
    Message {
        msg_type: MessageType::MsgSnapshot,
        from: message.from.get(),
        to: message.to.get(),
        term: message.term.get(),
        snapshot: Some(snapshot).into(),
        ..Message::default()
    }
}

/// Tells a leader that its snapshot is not to be had.
pub(super) fn snapshot_failed(from: RaftId, to: RaftId, term: Term) -> RaftMessage {
    RaftMessage { reject: true, ..RaftMessage::empty(RaftKind::SnapshotStatus, from, to, term) }
}

/// Passes on to the leader that `node` is to lead.
pub(super) fn let_lead(from: RaftId, to: RaftId, term: Term, node: NodeId) -> RaftMessage {
    let context = Bytes::copy_from_slice(&node.get().to_le_bytes());
    RaftMessage { context, ..RaftMessage::empty(RaftKind::TransferLeader, from, to, term) }
}

/// Which node a message of [`let_lead`] names.
pub(super) fn node_to_lead(message: &RaftMessage) -> Option<NodeId> {
    NodeId::new(u32::from_le_bytes(message.context.as_ref().try_into().ok()?))
}

/// Tells a peer of a batch that is committed here, so that it compares its own. raft-rs knows no
/// such message.
pub(super) fn objection(from: RaftId, to: RaftId, term: Term, committed: LogId) -> RaftMessage {
    RaftMessage {
        reject: true,
        commit: committed.index,
        commit_term: committed.term,
        ..RaftMessage::empty(RaftKind::HeartbeatResponse, from, to, term)
    }
}

/// Whether a message is an [`objection`].
pub(super) fn is_objection(message: &RaftMessage) -> bool {
    message.kind == RaftKind::HeartbeatResponse && message.reject
}

/// What a peer says, for raft-rs.
pub(super) fn incoming(message: RaftMessage) -> Message {
    let kind = KINDS.into_iter().find(|(_, ours)| *ours == message.kind);
    let (msg_type, _) = kind.expect("every kind that travels is listed");
    Message {
        msg_type,
        from: message.from.get(),
        to: message.to.get(),
        term: message.term.get(),
        log_term: message.log_term.get(),
        index: message.index.get(),
        commit: message.commit.get(),
        commit_term: message.commit_term.get(),
        reject: message.reject,
        reject_hint: message.reject_hint.get(),
        context: message.context,
        entries: message
            .entries
            .into_iter()
            .map(|it| entry(it.log_id, it.content))
            .collect::<Vec<_>>()
            .into(),
        ..Message::default()
    }
}

/// An entry as raft-rs carries it; a change of members is to be known as one.
pub(super) fn entry(id: LogId, data: Bytes) -> Entry {
    let entry_type =
        if changes_members(&data) { EntryType::EntryConfChangeV2 } else { EntryType::EntryNormal };
    Entry { index: id.index.get(), term: id.term.get(), data, entry_type, ..Entry::default() }
}

/// Which payload a control entry of a batch has that changes the members.
pub(super) fn changes_members(content: &Bytes) -> bool {
    control_payload(content).is_some_and(|payload| Control::changes_members(&payload))
}

#[cfg(test)]
mod tests {
    use super::*;
    use loglog_proto::LogId;

    #[test]
    fn s19_every_field_that_matters_crosses_the_mirror() {
        for (msg_type, _) in KINDS {
            let message = Message {
                msg_type,
                from: (1 << 32) | 1,
                to: (1 << 32) | 2,
                term: 3,
                log_term: 2,
                index: 9,
                commit: 8,
                commit_term: 2,
                reject: true,
                reject_hint: 7,
                context: Bytes::from_static(b"context"),
                entries: vec![entry(
                    LogId { term: Term::new(3), index: Index::new(10) },
                    Bytes::from_static(b"content"),
                )]
                .into(),
                ..Message::default()
            };
            assert_eq!(incoming(outgoing(message.clone()).unwrap()), message);
        }
        assert!(
            outgoing(Message { msg_type: MessageType::MsgHup, ..Message::default() }).is_none()
        );
    }
}
