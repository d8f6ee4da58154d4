//! Decides about holds, and keeps trims from passing them (S47).
//!
//! Both decisions count what is proposed and not yet committed. So of a hold and a trim that pass
//! each other, the later one is refused.

use loglog_proto::Offset;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::holds::{HeldCursor, HoldRequest, Holds};
use loglog_proto::versions::{CLAIMS, HOLDS};

use super::admin::beyond_end;
use super::names::NameChanges;
use super::{Decided, IS_NEW};
use crate::consensus::Consensus;
use crate::log::control::Control;
use crate::log::names::{Claim, Cursor, Named, Statement};

impl<T> Consensus<T> {
    pub(super) fn decide_hold(
        &mut self,
        request: &HoldRequest,
        changes: &mut NameChanges<T>,
    ) -> Result<Decided, Refusal> {
        if !self.local.raw.raft.commit_to_current_term() {
            return Err(Refusal::new(Code::Unavailable, IS_NEW));
        }
        let change = match request {
            HoldRequest::List => return Ok(Decided::Holds),
            HoldRequest::Release(name) => match self.named_at_end(name, changes) {
                Some(Named::Held { .. }) => {
                    Statement { is_full: false, names: vec![(name.clone(), None)] }
                }
                _ => return Ok(Decided::Holds),
            },
            HoldRequest::Set(wanted) => {
                let furthest = wanted.hold.max(wanted.cursor);
                if furthest > self.local.committed.offset {
                    return beyond_end(&self.local, furthest);
                }
                self.plan_hold(wanted, changes)?
            }
        };
        Ok(Decided::Propose { control: Control::Names(change), message: String::new() })
    }

    fn plan_hold(
        &mut self,
        wanted: &HeldCursor,
        changes: &mut NameChanges<T>,
    ) -> Result<Statement, Refusal> {
        let level = self.local.meta.membership.level;
        if level < HOLDS {
            let message = format!(
                "the cluster is at level {level}, which has no holds: run `loglog upgrade`"
            );
            return Err(Refusal::new(Code::BadRequest, message));
        }
        let before = self.named_at_end(&wanted.name, changes).and_then(Named::hold);
        let start = self.start_at_end();
        if before.is_none() && wanted.hold < start {
            return Err(Refusal::trimmed(wanted.hold, start));
        }
        // What is left of a full disk is for the entries that free it.
        let frees = before.is_some_and(|before| before < wanted.hold);
        if !frees && self.members.disk_full(&self.local, 0) {
            return Err(self.leader.no_room(&self.local, &self.members, 0));
        }
        let uncommitted = changes.uncommitted(|| self.uncommitted_names());
        let claim = Claim { reserve: wanted.reserve_bytes, moved: wanted.moved_bytes };
        let claim = if level >= CLAIMS { claim } else { Claim::NONE };
        self.writers.names.plan_hold(uncommitted, wanted, claim)
    }

    /// Where the log begins after the trims that it has.
    fn start_at_end(&self) -> Offset {
        let trims = self.local.raw.store().coming_controls().filter_map(|(_, it)| match it {
            Control::Trim(start) => Some(start.offset),
            _ => None,
        });
        trims.fold(self.local.meta.start.offset, Offset::max)
    }

    /// The lowest hold that is committed, proposed or planned. A change counts only once it is
    /// committed if it raises or releases a hold, since the next leader may not have it.
    pub(super) fn lowest_hold(&self, changes: &mut NameChanges<T>) -> Option<Cursor> {
        let committed = self.writers.names.holds().first().cloned();
        committed
            .into_iter()
            .chain(changes.uncommitted(|| self.uncommitted_names()).lowest_hold())
            .min()
    }

    /// The committed holds.
    pub(super) fn holds(&self) -> Box<Holds> {
        let (local, names, mut told) = (&self.local, &self.writers.names, Holds::default());
        told.holds = names.held_cursors();
        told.saved_cursors = names.lowest_saved_cursors(local.meta.start.offset);
        (told.guards_archives, told.archive_limit) = (true, self.archive_limit());
        (told.start, told.end) = (local.meta.start.offset, local.committed.offset);
        told.level = local.meta.membership.level;
        told.segment_bytes_max = local.meta.segment_bytes_max.get();
        told.free_bytes = self.members.space(local).unwrap_or(0);
        told.least_free_bytes = self.members.least_space(local).unwrap_or(0);
        Box::new(told)
    }
}
