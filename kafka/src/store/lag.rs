//! What a group has not read: only records, in the topics that it reads, behind its commits.
//!
//! A partition without a commit has no lag, since only the consumer knows where it has begun.

use std::collections::BTreeMap;

use crate::state::group::Group;
use crate::state::topics::PartitionId;
use crate::store::replica::Replica;

/// Numbers of records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Backlog {
    /// The group can still read them.
    pub(crate) lag: u64,
    /// They were deleted before the group had committed them.
    pub(crate) lost: u64,
}

pub(crate) struct Readings<'a> {
    /// The topics in which the group has committed, or to which its members subscribe. One that the
    /// group has left has no backlog.
    pub(crate) by_topic: BTreeMap<&'a str, Option<Backlog>>,
    /// The offsets and subscriptions that were looked at.
    pub(crate) work: usize,
}

impl Backlog {
    /// Clients commit -1 to say that they have no position.
    pub(crate) fn of(replica: &Replica, id: PartitionId, committed: i64) -> Self {
        let Some(held) = replica.offsets_of(id).filter(|_| committed >= 0) else {
            return Self::default();
        };
        let records_in = |offsets| replica.state.blanks.records_in(id, offsets);
        Self {
            lag: records_in(committed.max(held.start)..held.end),
            lost: records_in(committed..held.start),
        }
    }
}

/// Its cost follows the group's offsets and subscriptions, and not the partitions of its topics.
pub(crate) fn readings<'a>(replica: &'a Replica, name: &str, group: &'a Group) -> Readings<'a> {
    let state = &replica.state;
    let subscribed = group.subscribed_topics().unwrap_or_default();
    let commits: Vec<_> = state.offsets.commits_of(name).collect();
    let work = commits.len() + group.roster().count() * subscribed.len().max(1);
    let existing = subscribed.iter().filter(|it| state.topics.all().contains_key(**it));
    let mut by_topic: BTreeMap<_, _> = existing.map(|it| (*it, Some(Backlog::default()))).collect();
    for commits in commits.chunk_by(|one, next| one.id.topic == next.id.topic) {
        let Some(topic) = state.topics.name_of(commits[0].id.topic) else { continue };
        let is_read = match subscribed.is_empty() {
            true => commits.iter().any(|it| !it.is_left),
            false => subscribed.contains(topic),
        };
        let each = commits.iter().map(|it| Backlog::of(replica, it.id, it.offset));
        let add =
            |sum: Backlog, it: Backlog| Backlog { lag: sum.lag + it.lag, lost: sum.lost + it.lost };
        by_topic.insert(topic, is_read.then(|| each.fold(Backlog::default(), add)));
    }
    Readings { by_topic, work }
}
