//! What there is in a storm: nodes, clients, an operator, and what is wrong with them at the
//! moment.

use std::collections::BTreeMap;
use std::time::Duration;

use loglog_client::Change;
use loglog_proto::Offset;
use loglog_proto::manage::{Managed, MemberStatus};
use loglog_sim::faults::Cluster;
use loglog_sim::{Machine, Process, World};
use loglog_storage::vfs::SimVfs;
use tokio::time::Instant;

use super::clients::Clients;
use super::dials::{Counts, Dials, Fault};
use super::promises::Promises;
use crate::history::Trim;

/// What a run without a violation came to.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// Nodes at the start.
    pub nodes: u32,
    pub acknowledged: u64,
    /// Questions answered: appends, reads, ends.
    pub operations: u64,
    /// How often another node led, or the same in another term.
    pub leaders: u64,
    /// How often a new version of a service took over.
    pub takeovers: u64,
    /// Faults that took effect.
    pub counts: Counts,
    /// Longest time from calm to convergence.
    pub healed: Duration,
}

/// Operations and strokes in an hour for it to count.
const COUNTED: (u64, u64) = (10_000, 20);

impl Report {
    /// Whether enough happened in so much time for it to count: 10,000 operations and 20 strokes
    /// in an hour.
    #[must_use]
    pub fn is_counted(&self, time: Duration) -> bool {
        let of = |each: u64| each * time.as_secs() / 3600;
        self.operations >= of(COUNTED.0) && self.counts.strokes() >= of(COUNTED.1)
    }
}

/// A cluster, its clients and what is wrong with them at the moment.
pub(super) struct Storm {
    pub(super) world: World,
    pub(super) dials: Dials,
    pub(super) cluster: Cluster,
    pub(super) clients: Clients,
    pub(super) promises: Promises,
    pub(super) operator: Operator,
    pub(super) is_calm: bool,
    /// Nodes whose machines are to lose their power by themselves, and by which fault.
    pub(super) failing: BTreeMap<usize, Fault>,
    /// Copies of nodes' disks, whose directories are to be put back.
    pub(super) copies: BTreeMap<usize, DiskCopy>,
    /// The node that has lost what it had synced, until it has all again.
    pub(super) harmed: Option<Harmed>,
    /// The last leader that was heard of, and its term.
    pub(super) last_leader: (u32, u64),
    pub(super) report: Report,
}

/// A copy of a node's disk, taken while the node was down.
pub(super) struct DiskCopy {
    pub(super) disk: SimVfs,
    /// When another node is to fall behind; then, when the copy is put back.
    pub(super) next_step: Instant,
    pub(super) is_other_behind: bool,
}

/// A node that has lost what it had synced.
#[derive(Clone, Copy, Debug)]
pub(super) struct Harmed {
    pub(super) node: usize,
    /// What was committed then.
    pub(super) end: Offset,
    /// Where its log is damaged, if that is how.
    pub(super) damage: Option<Offset>,
}

pub(super) struct Operator {
    pub(super) machine: Machine,
    pub(super) ordered: Option<Ordered>,
    pub(super) next: Instant,
    /// Members whose directories were wiped, and that are to be replaced.
    pub(super) wiped: Vec<usize>,
    pub(super) trims: Vec<Trim>,
}

/// An order that is being carried out.
pub(super) struct Ordered {
    pub(super) fault: Fault,
    pub(super) change: Change,
    pub(super) process: Process<Result<Managed, String>>,
}

impl Operator {
    pub(super) fn new(machine: Machine) -> Self {
        Self { machine, ordered: None, next: Instant::now(), wiped: Vec::new(), trims: Vec::new() }
    }
}

/// Which node a member is.
pub(super) fn place_of(member: &MemberStatus) -> usize {
    member.node as usize - 1
}

/// The number of a node: they are counted from 1.
pub(super) fn id_of(at: usize) -> u32 {
    u32::try_from(at + 1).expect("there are few")
}
