//! Applying: what control entries do once they are committed.
//!
//! Keeps:  the start only grows, and never past what is committed here (S36).
//! Never:  moves a file or opens a link: the node does, told by each [`Effect`](crate::Effect).

use loglog_proto::Term;
use loglog_storage::{LogStart, Membership};
use raft::eraftpb::{ConfChangeSingle, ConfChangeType, ConfChangeV2, Entry};

use super::standing::ids;
use super::{Consensus, Role, Turn, log_id};
use crate::batch::control_payload;
use crate::control::Control;
use crate::membership::{self, RaftChange};

impl<T> Consensus<T> {
    /// Does what a committed control entry says.
    pub(super) fn apply(&mut self, entry: &Entry, turn: &mut Turn<T>) {
        let Some(payload) = control_payload(&entry.data) else { return };
        match Control::decode(&payload).expect("control entries are checked before they are taken")
        {
            Control::Trim(start) => self.trim_to(start, turn),
            Control::Time(_) | Control::Seal => {}
            Control::Names(statement) => {
                let end = self.raw.store().end_of(log_id(entry).index);
                self.writers.names.apply(end.unwrap_or(self.committed.offset), statement);
            }
            Control::Members { level, voters, learners } => {
                let index = log_id(entry).index;
                // S12: those up to the saved membership were applied in an earlier life.
                if index > self.meta.membership.index {
                    self.change_members(Membership { index, level, voters, learners }, turn);
                }
            }
        }
    }

    fn trim_to(&mut self, start: LogStart, turn: &mut Turn<T>) {
        if start.offset <= self.meta.start.offset {
            return;
        }
        self.meta.start = start;
        self.raw.mut_store().trim(start);
        self.meta.trimmed.clone_from(&self.raw.store().trimmed);
        self.writers.trim(start.offset);
        turn.trim = Some(Box::new(self.meta.clone()));
    }

    fn change_members(&mut self, membership: Membership, turn: &mut Turn<T>) {
        for step in
            membership::steps(&self.meta.membership, &membership.voters, &membership.learners)
        {
            self.raw
                .apply_conf_change(&conf_change(&[step]))
                .expect("a change that was planned can be made");
        }
        let members = ids(&membership);
        self.heard.retain(|id, _| members.contains(id));
        self.standings.retain(|id, _| members.contains(id));
        self.promises.retain(&members);
        self.raw.mut_store().set_membership(membership.clone());
        self.meta.membership = membership.clone();
        turn.save = Some(Box::new(self.meta.clone()));
        turn.members = Some(Box::new(membership));
        if self.role == Role::Leader && !self.is_voter() {
            // It was to lead no more before (S26); where its successor's removal of it came to it
            // as a leader, it stops now.
            let term = self.raw.raft.term;
            self.raw.raft.become_follower(term, raft::INVALID_ID);
        }
        self.draw_timeout();
    }

    /// A start that a peer has trimmed to is committed: a node whose disk is too full to take the
    /// entry that says so trims all the same, as far as it has committed itself (S36, S37).
    pub(super) fn follow_start(&mut self, turn: &mut Turn<T>) {
        // Peers repeat their starts. One that was kept could turn out to be a forked log's.
        let Some(start) = self.heard_start.take() else { return };
        if start.index <= self.committed.index {
            // It is ours only if it names a place in our log.
            let before = self.raw.store().term_of(start.index.previous());
            if start.offset <= self.committed.offset && before == Some(start.previous_term) {
                self.trim_to(start, turn);
            }
        } else if self.gate.waits_below(start.index) {
            // The wanted payload may be trimmed everywhere else. The leader sends a snapshot then.
            self.gate.clear(Term::new(self.raw.raft.term));
        }
    }
}

/// Steps as raft-rs knows them.
pub(super) fn conf_change(steps: &[RaftChange]) -> ConfChangeV2 {
    let single = |step: &RaftChange| {
        let (change_type, id) = match step {
            RaftChange::Voter(id) => (ConfChangeType::AddNode, id),
            RaftChange::Learner(id) => (ConfChangeType::AddLearnerNode, id),
            RaftChange::Gone(id) => (ConfChangeType::RemoveNode, id),
        };
        ConfChangeSingle { change_type, node_id: id.get(), ..ConfChangeSingle::default() }
    };
    let changes = steps.iter().map(single).collect::<Vec<_>>();
    ConfChangeV2 { changes: changes.into(), ..ConfChangeV2::default() }
}
