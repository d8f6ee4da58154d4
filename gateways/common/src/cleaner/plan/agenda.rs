//! The part of the policy that says which jobs a round does, and in which order.
//!
//! Source: docs/internals/cleaner.md#a-round.

use loglog_client::checkpoint::Trimmer;
use loglog_client::{HeldCursor, Holds, Length, Offset};

use super::{Facts, Place, Plan, Purpose};
use crate::blocks::SequenceId;

/// Something that a round appends to the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cleaner) enum Job<'a> {
    /// Settles which gateway does the other jobs.
    Claim,
    /// Puts the loose rows of these sequences into blocks, with `true` also those that fill none.
    Gather(&'a [(SequenceId, bool)]),
    Checkpoint,
    /// Makes the plan's [copies](Plan::copies).
    Copy,
    /// Moves this hold of a service that no longer runs.
    MoveIdleHold(&'a HeldCursor),
    /// A step of the service's own work, such as compaction.
    ServiceWork,
    /// Merges the runs of small blocks that begin at these positions.
    Merge(&'a [Place]),
}

/// The work that waits beside copies and checkpoints. It is known only after the [`Plan`], which
/// decides whether producers are slowed.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::cleaner) struct Backlog<'a> {
    pub(in crate::cleaner) loose: &'a [(SequenceId, bool)],
    pub(in crate::cleaner) small: &'a [Place],
    pub(in crate::cleaner) idle_hold: Option<&'a HeldCursor>,
    pub(in crate::cleaner) has_service_work: bool,
    pub(in crate::cleaner) slows_producers: bool,
    /// Whether this gateway has only started or taken over, so that others may begin the same jobs.
    pub(in crate::cleaner) must_claim: bool,
    /// How far the log is applied by now.
    pub(in crate::cleaner) applied: Offset,
}

/// What a round does. It saves the hold and then trims, and meanwhile does the jobs.
#[derive(Debug)]
pub(in crate::cleaner) struct Agenda<'a> {
    /// The hold, if it must be saved.
    pub(in crate::cleaner) hold: Option<HeldCursor>,
    /// Whether the saved holds already let a whole segment go.
    pub(in crate::cleaner) frees_segment: bool,
    /// In their order.
    pub(in crate::cleaner) jobs: Vec<Job<'a>>,
}

impl Agenda<'_> {
    /// Whether another gateway takes over if nobody does this.
    pub(in crate::cleaner) const fn is_due(&self) -> bool {
        self.hold.is_some() || self.works_on_log()
    }

    pub(in crate::cleaner) const fn works_on_log(&self) -> bool {
        self.frees_segment || !self.jobs.is_empty()
    }

    /// Whether the next round follows without a rest. Full blocks to gather are no reason, since a
    /// busy sequence always has some.
    pub(in crate::cleaner) fn may_leave_work(&self) -> bool {
        self.hold.is_some()
            || self.jobs.iter().any(|job| match job {
                Job::Gather(loose) => loose.iter().any(|(_, takes_rest)| *takes_rest),
                _ => true,
            })
    }
}

impl Facts {
    /// How far `holds` let the log be trimmed.
    pub(in crate::cleaner) fn trim_target(&self, holds: &Holds) -> Offset {
        Trimmer::target(holds, Length::new(self.sizes.margin()))
    }

    pub(in crate::cleaner) fn agenda<'a>(&self, plan: &Plan, backlog: Backlog<'a>) -> Agenda<'a> {
        let Backlog { loose, small, idle_hold, has_service_work, applied, .. } = backlog;
        let mut jobs = Vec::new();
        if !loose.is_empty() && plan.budget.allows(Purpose::Tidying, applied) {
            jobs.push(Job::Gather(loose));
        }
        if self.is_checkpoint_due(plan) {
            jobs.push(Job::Checkpoint);
        }
        if plan.places_to_copy().next().is_some() {
            jobs.push(Job::Copy);
        }
        jobs.extend(idle_hold.map(Job::MoveIdleHold));
        if has_service_work {
            jobs.push(Job::ServiceWork);
        }
        let has_room = plan.budget.allows(Purpose::Data, applied);
        if !small.is_empty() && has_room && !backlog.slows_producers {
            jobs.push(Job::Merge(small));
        }
        // The reserve has no room for the same copy or checkpoint from each gateway.
        let is_in_reserve = !has_room && plan.budget.allows(Purpose::Freeing, applied);
        let writes_much = jobs.iter().any(|it| matches!(it, Job::Checkpoint | Job::Copy));
        if is_in_reserve && writes_much && backlog.must_claim {
            jobs = vec![Job::Claim];
        }
        let first_segment_end = self.holds.start + Length::new(self.holds.segment_bytes_max);
        Agenda {
            hold: self.hold_to_save(plan),
            frees_segment: self.trim_target(&self.holds) > first_segment_end,
            jobs,
        }
    }
}
