//! Applying: what control entries do once they are committed.
//!
//! Keeps:  the start only grows, and never past what is committed here (S36).
//! Never:  moves a file or opens a link: the node does, told by each [`Effect`](crate::Effect).

use loglog_storage::{LogStart, Membership};
use raft::eraftpb::{ConfChangeSingle, ConfChangeType, ConfChangeV2, Entry};

use super::local::ids;
use super::log_store::log_id;
use super::turn::Turn;
use super::{Consensus, Role};
use crate::cluster::membership;
use crate::cluster::membership::RaftChange;
use crate::log::batch::control_payload;
use crate::log::control::Control;

impl<T> Consensus<T> {
    /// Does what a committed control entry says.
    pub(super) fn apply(&mut self, entry: &Entry, turn: &mut Turn<T>) {
        let Some(payload) = control_payload(&entry.data) else { return };
        match Control::decode(&payload).expect("control entries are checked before they are taken")
        {
            Control::Trim(start) => self.trim_to(start, turn),
            Control::Time(_)
            | Control::Reading(_)
            | Control::Seal
            | Control::LateSeal(_)
            | Control::UsersEnd(_) => {}
            Control::Names(statement) => {
                let end = self.local.raw.store().end_of(log_id(entry).index);
                self.writers.names.apply(end.unwrap_or(self.local.committed.offset), statement);
            }
            Control::Members { level, voters, learners } => {
                let index = log_id(entry).index;
                // S12: those up to the saved membership were applied in an earlier storage epoch.
                if index > self.local.meta.membership.index {
                    self.change_members(Membership { index, level, voters, learners }, turn);
                }
            }
        }
    }

    pub(super) fn trim_to(&mut self, start: LogStart, turn: &mut Turn<T>) {
        if start.offset <= self.local.meta.start.offset {
            return;
        }
        self.local.meta.start = start;
        self.local.raw.mut_store().trim(start);
        self.local.meta.trimmed.clone_from(&self.local.raw.store().trimmed);
        self.writers.trim(start.offset);
        turn.trim = Some(Box::new(self.local.meta.clone()));
    }

    fn change_members(&mut self, membership: Membership, turn: &mut Turn<T>) {
        for step in
            membership::steps(&self.local.meta.membership, &membership.voters, &membership.learners)
        {
            self.local
                .raw
                .apply_conf_change(&conf_change(&[step]))
                .expect("a change that was planned can be made");
        }
        let members = ids(&membership);
        self.members.retain(&members);
        self.history.retain(&members);
        self.local.raw.mut_store().set_membership(membership.clone());
        self.local.meta.membership = membership.clone();
        turn.save = Some(Box::new(self.local.meta.clone()));
        turn.members = Some(Box::new(membership));
        if self.local.role == Role::Leader && !self.local.is_voter() {
            // It was to lead no more before (S26); where its successor's removal of it came to it
            // as a leader, it stops now.
            let term = self.local.raw.raft.term;
            self.local.raw.raft.become_follower(term, raft::INVALID_ID);
        }
        self.local.draw_timeout();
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
