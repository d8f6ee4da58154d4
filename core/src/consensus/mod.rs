//! Consensus: orders appends into the one log. The only code that names raft-rs.
//!
//! ```text
//!   append ─► queue ─► decide, propose ─► raft-rs ─► write group
//!   synced ─► raft-rs ─► committed ─► answers
//! ```
//!
//! Owns:   the Raft state machine, the appends that wait for their place or their commit, the
//!         writers' table.
//! Keeps:  a batch's offset is fixed in the turn that proposes it, behind all of Raft's own entries
//!         (S21); what is answered or handed to readers ends at the last committed batch that
//!         raft-rs delivered (S16).
//! Never:  reads a clock, an RNG of its own, a file or a socket: the node calls in and carries out
//!         each [`Effect`](crate::Effect).

mod apply;
mod catch_up;
mod clocks;
mod disk;
mod elections;
mod forks;
mod hand_over;
mod late_votes;
mod leader_commits;
mod line;
mod log_store;
mod manage;
mod messages;
mod names;
mod order;
mod peers;
mod pieces;
mod promises;
mod propose;
mod queue;
mod read_index;
mod ready;
mod recovery;
mod seals;
mod settings;
mod snapshots;
mod space;
mod standing;
mod state;
mod status;
mod trial;
mod turn;
mod window;

use std::time::Duration;

use loglog_proto::error::Refusal;
use loglog_proto::{LogId, Term};
use loglog_storage::NewBatch;
use rand::Rng;

pub use self::clocks::{Moment, WrongClock};
pub use self::line::Flow;
use self::log_store::{LogStore, log_id};
pub use self::order::Order;
pub(crate) use self::order::last_clients_end;
pub use self::peers::PeerError;
pub use self::promises::Fork;
pub use self::recovery::Recovery;
pub use self::settings::Settings;
pub use self::state::{Consensus, Role};
use self::state::{Proposed, own_id};
pub use self::status::{ConsensusStatus, MemberRole, PeerProgress};
use self::turn::Turn;
use self::window::Window;
use crate::append::Append;
use crate::effects::Answer;
use crate::payloads::inline;

impl<T> Consensus<T> {
    /// One tick of Raft's clock.
    pub fn tick(&mut self) {
        // One that was removed would ask for votes for ever.
        if !self.is_removed {
            self.tick_raft();
            self.draw_timeout();
        }
        self.compare_histories();
        self.tell_standing();
        let is_awaited = self.role == Role::Leader
            && self.raw.raft.raft_log.committed > self.write.durable().last.index.get();
        self.disk.tick(self.write.is_idle(), is_awaited, self.write.groups());
        self.watch_line();
        self.probe_deferred();
        self.read_index.tick(&mut self.refused);
    }

    /// Whether ticks may come seldom, because nothing waits for one: this node is the only member,
    /// leads, and has synced everything.
    #[must_use]
    pub fn is_at_rest(&self) -> bool {
        let has_work = self.queue.len() + self.orders.len() + self.ordered.len() > 0
            || self.trial.is_some()
            || !self.read_index.is_empty();
        let is_synced = self.write.is_idle() && self.disk.is_mark_synced();
        self.role == Role::Leader && !self.has_others() && is_synced && !has_work
    }

    /// The members say that this node is none any more, or is one after all.
    fn set_removed(&mut self, is_removed: bool) {
        if is_removed && !self.is_removed {
            self.step_down();
        }
        self.is_removed = is_removed;
    }

    fn step_down(&mut self) {
        let term = self.raw.raft.term;
        self.raw.raft.become_follower(term, raft::INVALID_ID);
        self.draw_timeout();
    }

    /// Takes an append; it is decided and proposed in a later [`Consensus::turn`]: those of one
    /// writer and owner in the order of the calls. Clients take turns by `owner`, which stands for
    /// a name or an address.
    pub fn append(&mut self, token: T, owner: u64, append: Append) {
        self.queue.push(token, owner, append);
    }

    /// Takes an append that cannot be proposed, and why: whether another node leads comes first.
    pub fn refuse(&mut self, token: T, refusal: Refusal) {
        let refusal = if self.role == Role::Leader { refusal } else { self.not_leader() };
        self.refused.push((token, Answer::Refused(refusal)));
    }

    /// Asks for the committed end, no older than now.
    pub fn end(&mut self, token: T) {
        self.read_index.end(token);
    }

    /// A batch of this log that is not synced yet: peers need not wait for this node's disk, which
    /// may hang or be full.
    #[must_use]
    pub fn unsynced(&self, batch: LogId) -> Option<&NewBatch> {
        self.write.unsynced(batch)
    }

    /// The disk has room for this many more bytes.
    pub fn set_available(&mut self, bytes: u64) {
        self.available = bytes;
        if !self.disk_full(self.refused_bytes) {
            self.refused_bytes = 0;
        }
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

    /// The group synced last was written without the writer's thread, and took so long.
    pub fn wrote_here(&mut self, took: Duration) {
        self.disk.wrote_here(took);
    }

    /// A segment was sealed: with a mark behind its end, recovery need not read it.
    pub fn segment_sealed(&mut self) {
        self.disk.segment_sealed();
    }

    fn set_role(&mut self, role: Role, turn: &mut Turn<T>) {
        self.role = role;
        self.role_since = self.ticks;
        self.refused_bytes = 0;
        self.window = Window::new();
        self.recent = inline::Recent::new(self.settings.recent_bytes_max);
        if role == Role::Leader {
            self.gate.clear(Term::new(self.raw.raft.term));
        } else {
            let refusal = self.not_leader();
            self.read_index.abandon(&refusal, &mut turn.answers);
            self.give_up_waiting(turn);
        }
    }

    /// S18: raft-rs draws its own timeout in every reset; ours replaces it, so that a run can be
    /// repeated from its seed.
    fn draw_timeout(&mut self) {
        let raft = &mut self.raw.raft;
        let (term, role, _) = self.timeout;
        if (term, role) != (raft.term, raft.state) {
            let ticks = self.settings.election_ticks;
            self.timeout = (raft.term, raft.state, self.rng.random_range(ticks..2 * ticks));
        }
        raft.set_randomized_election_timeout(self.timeout.2);
    }
}

#[cfg(test)]
pub(crate) mod tests;
