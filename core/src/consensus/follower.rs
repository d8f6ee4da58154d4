//! The follower's part: a leader's batches wait for their payloads, and snapshots replace the log.
//!
//! A batch whose payload is missing waits at the [`Gate`], and so do all behind it (S32):
//!
//! 1. [`Follower::next_append`] names the payload, and the node looks for it among its uploads.
//! 2. If it stays missing, [`Follower::overdue`] names it, and the node copies it from a peer.
//! 3. Once it has arrived, Raft gets the batch. Only then is it written and acknowledged.

mod leader_commits;

use bytes::Bytes;
use loglog_proto::peer::RaftMessage;
use loglog_proto::{Index, LogId, RaftId, Term};
use loglog_storage::{LogStart, NewEntry};

use self::leader_commits::LeaderCommits;
use super::local::LocalNode;
use super::members::Members;
use super::turn::Turn;
use super::{Moment, PeerError, Role, Settings, messages};
use crate::effects::Install;
use crate::log::batch::Reference;
use crate::log::control::SnapshotContent;
use crate::payloads::Want;
use crate::payloads::gate::{Gate, Pass};

/// Ticks until a snapshot is requested again after the disk had too little space for it.
const NO_SPACE_TICKS: u64 = 300;

/// What a node keeps in order to follow a leader.
pub(super) struct Follower {
    gate: Gate,
    leader_commits: LeaderCommits,
    /// What the leader had committed when this node first heard it say so.
    to_catch_up: Option<Index>,
    /// A start that a peer has trimmed to, until the next turn (S36).
    heard_start: Option<LogStart>,
    /// The present leader's start, if this node is full or installs a snapshot.
    /// No term can be compared for it, so no other node's word counts.
    out_of_reach: Option<LogStart>,
    /// Leaders whose snapshot we could not get.
    failed_installs: Vec<RaftId>,
    /// A snapshot that the shell is to get.
    install: Option<Box<Install>>,
    /// Whether it is being copied, or waits for space.
    is_installing: bool,
    no_space: Option<NoSpace>,
}

/// The disk had too little space for a snapshot.
#[derive(Clone, Copy, Debug)]
struct NoSpace {
    /// How many were lacking.
    bytes: u64,
    /// The tick at which the snapshot is requested again.
    until: u64,
    /// What was committed then. A node that gets further needs no snapshot.
    committed: Index,
}

impl Follower {
    pub(super) fn new(settings: &Settings) -> Self {
        Self {
            gate: Gate::new(settings.gate_bytes_max),
            leader_commits: Default::default(),
            to_catch_up: None,
            heard_start: None,
            out_of_reach: None,
            failed_installs: Vec::new(),
            install: None,
            is_installing: false,
            no_space: None,
        }
    }

    /// Queues a leader's append at the gate. If that is full, the leader sends it again.
    pub(super) fn queue_append(&mut self, append: RaftMessage) {
        self.gate.push(append);
    }

    /// The oldest queued append, if all its payloads are here. Otherwise it stays at the gate,
    /// and the missing payloads are added to `turn.wants` (S32).
    pub(super) fn next_append<T>(
        &mut self,
        local: &LocalNode,
        turn: &mut Turn<T>,
    ) -> Option<RaftMessage> {
        loop {
            let pass = self.gate.pass(local.raw.raft.store());
            let inline = self.gate.take_inline();
            let is_more_here = !inline.is_empty();
            turn.inline.extend(inline);
            match pass {
                Pass::Step(message) => return Some(*message),
                Pass::Wait(wants) => {
                    turn.wants.extend(wants);
                    // A later message may bring what the head waits for.
                    if !is_more_here {
                        return None;
                    }
                }
                Pass::Empty => return None,
            }
        }
    }

    /// See [`Consensus::payloads`](crate::Consensus::payloads).
    pub(super) fn payloads(&mut self, want: &Want, payloads: Vec<Bytes>) -> Result<(), PeerError> {
        let is_named = |(reference, payload): (&Reference, &Bytes)| {
            payload.len() == reference.payload_len as usize
                && loglog_proto::crc32c(payload) == reference.payload_crc
        };
        let references = &want.references;
        if payloads.len() != references.len() || !references.iter().zip(&payloads).all(is_named) {
            return Err(PeerError::Payloads { log_id: want.log_id });
        }
        self.uploaded(want, payloads);
        Ok(())
    }

    /// See [`Consensus::uploaded`](crate::Consensus::uploaded).
    pub(super) fn uploaded(&mut self, want: &Want, payloads: Vec<Bytes>) {
        let entries = want.references.iter().zip(payloads).map(|(it, payload)| it.entry(payload));
        self.gate.arrive(want, entries.collect());
    }

    /// See [`Consensus::overdue`](crate::Consensus::overdue).
    pub(super) fn overdue(&mut self) -> Option<Vec<Want>> {
        self.gate.overdue()
    }

    /// A start that a peer has trimmed to is committed: a node whose disk is too full to take the
    /// entry that says so trims all the same, as far as it has committed itself (S36, S37).
    pub(super) fn take_start(&mut self, local: &LocalNode) -> Option<LogStart> {
        // Peers repeat their starts. One that was kept could turn out to be a forked log's.
        let start = self.heard_start.take()?;
        if start.index <= local.committed.index {
            // It is ours only if it names a place in our log.
            let before = local.raw.store().term_of(start.index.previous());
            if start.offset <= local.committed.offset && before == Some(start.previous_term) {
                return Some(start);
            }
        } else if self.gate.waits_below(start.index) {
            // The wanted payload may be trimmed everywhere else. The leader sends a snapshot then.
            self.clear_gate(local);
        }
        None
    }

    /// See [`Consensus::install_failed`](crate::Consensus::install_failed).
    pub(super) fn install_failed(&mut self, local: &LocalNode, lacking: Option<u64>) {
        match lacking {
            Some(bytes) => {
                let until = local.ticks + NO_SPACE_TICKS;
                self.no_space = Some(NoSpace { bytes, until, committed: local.committed.index });
            }
            None => self.want_snapshot(local),
        }
    }

    fn want_snapshot(&mut self, local: &LocalNode) {
        self.is_installing = false;
        if let Some(leader) = RaftId::from_raw(local.raw.raft.leader_id) {
            self.failed_installs.push(leader);
        }
    }

    /// Bytes that the disk lacks for a copy of the log, if this node needs one to continue.
    pub(super) fn lacking(&self, local: &LocalNode) -> Option<u64> {
        self.no_space.filter(|it| it.committed == local.committed.index).map(|it| it.bytes)
    }

    /// See [`Consensus::free_space`](crate::Consensus::free_space).
    pub(super) fn free_space(
        &mut self,
        local: &LocalNode,
        theirs: LogStart,
        ours: impl DoubleEndedIterator<Item = LogStart>,
    ) {
        let committed = local.committed.index;
        if theirs.index > committed
            && let Some(last) = ours.rev().find(|start| start.index <= committed)
        {
            self.heard_start = Some(last);
        }
    }

    /// See [`ConsensusStatus::is_current`](super::ConsensusStatus::is_current).
    pub(super) fn is_current(&self, local: &LocalNode, members: &Members) -> bool {
        let leader = RaftId::from_raw(local.raw.raft.leader_id);
        local.role == Role::Leader
            || leader.is_some_and(|leader| members.is_active(local, leader))
                && self.leader_commits.previous() <= local.committed.index
    }

    /// A tick has passed.
    pub(super) fn tick(&mut self, local: &LocalNode) {
        if local.raw.raft.leader_id == 0 {
            // What is committed meanwhile may be much.
            self.to_catch_up = None;
        }
        if self.no_space.is_some_and(|it| it.until == local.ticks) {
            self.want_snapshot(local);
        }
    }

    /// Whether a snapshot is being copied, or waits for space.
    pub(super) fn is_installing(&self) -> bool {
        self.is_installing
    }

    /// Asks the node to copy a snapshot or to free space, and tells leaders of failed copies.
    pub(super) fn ask_for_snapshots<T>(&mut self, local: &LocalNode, turn: &mut Turn<T>) {
        turn.out_of_reach = self.out_of_reach.take();
        turn.install = self.install.take();
        let term = Term::new(local.raw.raft.term);
        for leader in std::mem::take(&mut self.failed_installs) {
            turn.messages.push(messages::snapshot_failed(local.id(), leader, term));
        }
    }

    /// Has a snapshot copied, unless one is being copied already.
    pub(super) fn begin_install(&mut self, last: LogId, content: SnapshotContent) {
        if !self.is_installing {
            self.is_installing = true;
            self.out_of_reach = Some(content.start);
            self.install = Some(Box::new(Install { last, content }));
        }
    }

    /// The entries of a batch that has passed the gate, and that Raft has accepted.
    pub(super) fn take_entries(&mut self, batch: LogId) -> Vec<NewEntry> {
        self.gate.take(batch).expect("a batch passes the gate with its payloads")
    }

    /// Drops all queued appends, and refuses those of earlier terms from now on.
    pub(super) fn clear_gate(&mut self, local: &LocalNode) {
        self.gate.clear(Term::new(local.raw.raft.term));
    }

    /// The leader reports how far it has committed, and where its log starts.
    pub(super) fn note_leader_report(
        &mut self,
        local: &LocalNode,
        members: &Members,
        committed: Index,
        start: LogStart,
        now: Moment,
    ) {
        self.to_catch_up.get_or_insert(committed);
        self.leader_commits.note(committed, local.committed.index, now.steady_ms);
        // Batches of its term prove that its log contains ours.
        let has_followed = local.raw.store().last().term.get() == local.raw.raft.term;
        if has_followed && start.index > local.committed.index && !members.has_room(local, 0) {
            self.out_of_reach = Some(start);
        }
    }

    /// A peer has trimmed to `start`. The furthest counts: a peer that lags must not hide it.
    pub(super) fn note_start(&mut self, start: LogStart) {
        self.heard_start = self.heard_start.filter(|it| it.index >= start.index).or(Some(start));
    }

    /// Recovery has found a committed trim, which the first turn carries out.
    pub(super) fn resume_trim(&mut self, start: LogStart) {
        self.heard_start = Some(start);
    }

    /// Whether it has all that the leader had committed at its first report.
    pub(super) fn has_caught_up(&self, local: &LocalNode) -> bool {
        self.to_catch_up.is_some_and(|index| index <= local.committed.index)
    }

    /// See [`ConsensusStatus::is_caught_up`](super::ConsensusStatus::is_caught_up).
    pub(super) fn is_caught_up(&self, local: &LocalNode) -> bool {
        local.role == Role::Leader
            || self.has_caught_up(local)
                && !self.leader_commits.lags_too_long(local.committed.index)
    }

    /// See [`ConsensusStatus::refuses_uploads`](super::ConsensusStatus::refuses_uploads).
    pub(super) fn refuses_uploads(&self, local: &LocalNode) -> bool {
        local.role != Role::Leader && self.leader_commits.refuses_uploads(local.committed.index)
    }

    #[cfg(test)]
    pub(super) fn pretend_installing(&mut self) {
        self.is_installing = true;
    }
}
