//! Consensus: orders appends into the one log. The only code that names raft-rs.
//!
//! ```text
//!   append ─► queue ─► decide, propose ─► raft-rs ─► write group
//!   synced ─► raft-rs ─► committed ─► answers
//! ```
//!
//! Four parts keep their fields private: `Leader`, `Follower`, `Members` and `History`. Each is
//! given the `LocalNode`, and the other parts that it needs. [`Consensus::turn`] calls them.
//!
//! Owns:   the Raft state machine, the appends that wait for their place or their commit, the
//!         writers' table.
//! Keeps:  a batch's offset is fixed in the turn that proposes it, behind all of Raft's own entries
//!         (S21); what is answered or handed to readers ends at the last committed batch that
//!         raft-rs delivered (S16).
//! Never:  reads a clock, an RNG of its own, a file or a socket: the node calls in and carries out
//!         each [`Effect`](crate::Effect).

mod admin_request;
mod apply;
mod clocks;
mod disk;
mod elections;
mod follower;
mod history;
mod late_votes;
mod leader;
mod local;
mod log_store;
mod members;
mod messages;
mod peers;
mod ready;
mod recovery;
mod settings;
mod status;
mod trouble;
mod turn;

use std::collections::{HashMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use loglog_proto::LogId;
use loglog_proto::error::Refusal;
use loglog_proto::peer::RaftMessage;
use loglog_storage::{LogStart, NewBatch};

pub use self::admin_request::AdminRequest;
pub(crate) use self::admin_request::last_clients_end;
pub use self::clocks::{Moment, WrongClock};
use self::disk::Disk;
use self::follower::Follower;
pub use self::history::Fork;
use self::history::History;
use self::late_votes::LateVotes;
pub use self::leader::Flow;
use self::leader::{Leader, hand_over};
use self::local::LocalNode;
pub use self::local::Role;
use self::members::Members;
pub use self::peers::PeerError;
pub use self::recovery::Recovery;
pub use self::settings::Settings;
pub use self::status::{ConsensusStatus, MemberRole, PeerProgress};
pub use self::trouble::silent_voter;
use self::turn::Turn;
use crate::cluster::membership::Reached;
use crate::cluster::peer_auth::PeerAuth;
use crate::effects::{Answer, Committed, Reminder};
use crate::log::append::Append;
use crate::log::times::Times;
use crate::log::write_queue::WriteQueue;
use crate::log::writers::Writers;
use crate::payloads::Want;
use crate::payloads::uncommitted::UncommittedPayloads;

/// The state machine. `T` says where an answer goes; it comes back with that answer,
/// once, in [`Effect::AnswerClients`](crate::Effect::AnswerClients).
pub struct Consensus<T> {
    local: LocalNode,
    leader: Leader<T>,
    follower: Follower,
    members: Members,
    history: History,
    late_votes: LateVotes,
    writers: Writers,
    times: Times,
    uncommitted: UncommittedPayloads,
    /// Small payloads of old batches that were read for a peer, until the messages of this
    /// turn are made.
    read_inline: HashMap<LogId, Bytes>,
    write: WriteQueue,
    disk: Disk,
    /// Messages that wait until the `Ready` of that number is persisted (S15).
    held: VecDeque<(u64, Vec<RaftMessage>)>,
    /// Number of the newest `Ready`.
    last_ready: u64,
    /// Number of the newest `Ready` that has reached the disk.
    persisted_ready: u64,
    /// How much of it the shell was told; at a start it knows of the mark.
    told: Committed,
    /// Refusals that need no certainty, for the next turn.
    refused: Vec<(T, Answer)>,
}

impl<T> Consensus<T> {
    /// One tick of Raft's clock.
    pub fn tick(&mut self) {
        // One that was removed would ask for votes for ever.
        if !self.members.is_removed() {
            self.tick_raft();
            self.local.draw_timeout();
        }
        self.history.compare_histories(&self.local);
        self.local.ticks += 1;
        self.members.watch_space(&self.local, self.writers.names.claim());
        self.follower.tick(&self.local);
        self.members.prepare_report(&self.local, self.follower.is_installing());
        let is_awaited = self.local.role == Role::Leader
            && self.local.raw.raft.raft_log.committed > self.write.durable().last.index.get();
        self.disk.tick(self.write.is_idle(), is_awaited, self.write.groups());
        self.leader.tick(&mut self.local, &mut self.refused);
    }

    /// Carries out [`Effect::Remind`](crate::Effect::Remind). True if a turn is due.
    pub fn remind(&mut self, reminder: Reminder) -> bool {
        self.leader.remind(&mut self.local, reminder)
    }

    /// Whether ticks may come seldom, because nothing waits for one: this node is the only member,
    /// leads, and has synced everything.
    #[must_use]
    pub fn is_at_rest(&self) -> bool {
        let is_synced = self.write.is_idle() && self.disk.is_mark_synced();
        self.local.role == Role::Leader
            && !self.local.has_others()
            && is_synced
            && !self.leader.has_work()
    }

    /// Takes an append that cannot be proposed, and why: whether another node leads comes first.
    pub fn refuse(&mut self, token: T, refusal: Refusal) {
        let refusal =
            if self.local.role == Role::Leader { refusal } else { self.local.not_leader() };
        self.refused.push((token, Answer::Refused(refusal)));
    }

    /// A batch of this log that is not synced yet: peers need not wait for this node's disk, which
    /// may hang or be full.
    #[must_use]
    pub fn unsynced(&self, batch: LogId) -> Option<&NewBatch> {
        self.write.unsynced(batch)
    }

    /// The segment writer has synced a group.
    ///
    /// # Panics
    /// If it is not the oldest outstanding one.
    pub fn synced(&mut self, group: u64) {
        self.write.synced(group);
        self.disk.synced();
        self.persisted();
    }

    /// The group synced last took so long to write.
    pub fn write_took(&mut self, took: Duration) {
        self.disk.write_took(took);
        self.write.set_slow(self.disk.is_slow());
    }

    /// A segment was sealed: with a mark behind its end, recovery need not read it.
    pub fn segment_sealed(&mut self) {
        self.disk.segment_sealed();
    }

    fn set_role(&mut self, role: Role, turn: &mut Turn<T>) {
        self.local.role = role;
        self.local.role_since = self.local.ticks;
        self.members.forget_refusal();
        self.leader.role_changed(&self.local, turn);
        if role == Role::Leader {
            self.follower.clear_gate(&self.local);
        }
    }

    /// Takes an append; it is decided and proposed in a later [`Consensus::turn`]: those of one
    /// writer and owner in the order of the calls. Clients take turns by `owner`, which stands for
    /// a name or an address.
    pub fn append(&mut self, token: T, owner: u64, append: Append) {
        self.leader.append(token, owner, append);
    }

    /// Asks for the committed end, no older than now.
    pub fn end(&mut self, token: T) {
        self.leader.end(token);
    }

    /// The disk has room for this many more bytes.
    pub fn set_available(&mut self, bytes: u64) {
        self.members.set_available(&self.local, bytes);
    }

    /// The payloads that were wanted for a batch, from another node.
    ///
    /// # Errors
    /// [`PeerError::Payloads`] if they are not what the references say (S31).
    pub fn payloads(&mut self, want: &Want, payloads: Vec<Bytes>) -> Result<(), PeerError> {
        self.follower.payloads(want, payloads)
    }

    /// The same from the upload buffer, which has compared lengths, CRCs and the fingerprint.
    pub fn uploaded(&mut self, want: &Want, payloads: Vec<Bytes>) {
        self.follower.uploaded(want, payloads);
    }

    /// Batches whose payloads were missing at the last call already, in the log's order: clients
    /// should have brought them by now. `None` if nothing is missing.
    pub fn overdue(&mut self) -> Option<Vec<Want>> {
        self.follower.overdue()
    }

    /// How every other member stands.
    #[must_use]
    pub fn peers(&self) -> Vec<PeerProgress> {
        self.members.peers(&self.local)
    }

    /// Takes what others say of the members, beside the log, before a peer is heard.
    pub fn heed(&mut self, peer_auth: &PeerAuth) {
        self.history.heed(&mut self.local, &mut self.members, peer_auth);
    }

    /// Tells `peer_auth` what the log proves, and takes the forks that it has found. To be called
    /// at the start, before each tick, and when the members change. True if `peer_auth` has
    /// forgotten members that it was told: they may be those of a forked log. If they are not, it
    /// is told again.
    pub fn correct(&mut self, peer_auth: &mut PeerAuth) -> bool {
        self.history.correct(&mut self.local, &mut self.members, &self.follower, peer_auth)
    }

    /// Hands leadership to the voter that is best placed, if there is another: one that
    /// answers, and has room, and holds most of the log. Until it has taken over, appends are
    /// refused as [`Code::Unavailable`](loglog_proto::error::Code::Unavailable).
    pub fn hand_over(&mut self) {
        self.leader.announce_now(&mut self.local);
        hand_over(&mut self.local, &self.members);
    }

    /// Hands leadership to a voter that holds all that is committed, since this node cannot read
    /// some of it. False if this node leads and finds no successor, as always with two voters.
    pub fn hand_over_to_complete_voter(&mut self) -> bool {
        self.leader.hand_over_to_complete_voter(&mut self.local, &self.members)
    }

    /// Takes an admin request; it is decided in a later [`Consensus::turn`]. A dry run only says
    /// what would happen.
    pub fn manage(&mut self, token: T, request: AdminRequest, dry_run: bool) {
        self.leader.manage(token, request, dry_run);
    }

    /// Where this node is reached now; it goes into the log with the next change of members.
    pub fn set_addresses(&mut self, peer: Reached, client: Reached) {
        self.leader.set_addresses(peer, client);
    }

    /// Names the position of this node's archiver. While the log lacks it, this node trims nothing.
    pub fn set_own_position(&mut self, name: String) {
        self.leader.set_own_position(name);
    }

    /// The snapshot that [`Effect::Install`](crate::Effect::Install) asked for is not to be had
    /// now. The leader may send another: at once, or later if the disk lacks so many bytes for it.
    pub fn install_failed(&mut self, lacking: Option<u64>) {
        self.follower.install_failed(&self.local, lacking);
    }

    /// Carries out [`Effect::FreeSpace`](crate::Effect::FreeSpace). If all that is committed here
    /// lies before `theirs`, the cluster has trimmed it. Then our segments, which begin at `ours`,
    /// are removed except the last, because what follows may need their space.
    pub fn free_space(
        &mut self,
        theirs: LogStart,
        ours: impl DoubleEndedIterator<Item = LogStart>,
    ) {
        self.follower.free_space(&self.local, theirs, ours);
    }
}

#[cfg(test)]
pub(crate) mod tests;
