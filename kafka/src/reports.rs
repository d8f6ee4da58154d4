//! Topics and groups as an operator sees them. The field names are those of the JSON.

use std::collections::{BTreeMap, BTreeSet};

use loglog_gateway::blocks::{Block, Row};
use loglog_ingress::permissions::{Kind, Permissions};
use loglog_ingress::rights::Right;
use serde::Serialize;

use crate::replica::{Bounds, Replica};
use crate::settings::REPLICAS;
use crate::state::group::Group;
use crate::state::topics::{PartitionId, Topic};

/// A topic.
#[derive(Debug, Serialize)]
pub(crate) struct TopicReport {
    /// Its name.
    pub(crate) name: String,
    /// The number of its partitions.
    pub(crate) partitions: i32,
    /// The offsets from start to end in all of them. Markers and compacted records count, too.
    pub(crate) offsets: u64,
    /// Whether it is compacted or endless.
    pub(crate) kept: bool,
    /// The bytes of its batches. Those from before the switch count once they lie in blocks.
    pub(crate) bytes: u64,
    /// The oldest offset of the log that it needs. An archive may be shortened up to there.
    pub(crate) oldest_log_offset: Option<u64>,
    /// What was set for it.
    pub(crate) settings: BTreeMap<String, String>,
}

/// A consumer group.
#[derive(Debug, Serialize)]
pub(crate) struct GroupReport {
    /// Its `group.id`.
    pub(crate) name: String,
    /// Kafka's name for its state, such as `Stable`.
    pub(crate) state: String,
    /// The number of its members.
    pub(crate) members: usize,
    /// By topic: the offsets after the committed ones. A partition without a commit counts whole.
    pub(crate) lag: BTreeMap<String, u64>,
    /// By topic: the offsets that were deleted before the group had committed them.
    pub(crate) lost: BTreeMap<String, u64>,
}

/// Where a group stands in a partition.
#[derive(Debug, Serialize)]
pub(crate) struct Place {
    #[serde(skip)]
    pub(crate) id: PartitionId,
    pub(crate) topic: String,
    pub(crate) partition: i32,
    pub(crate) committed: Option<i64>,
    pub(crate) start: i64,
    pub(crate) end: i64,
    lag: u64,
    lost: u64,
}

impl Place {
    pub(crate) fn new(
        replica: &Replica,
        topic: &str,
        id: PartitionId,
        committed: Option<i64>,
    ) -> Option<Self> {
        let Bounds { start, end, .. } = replica.bounds_of(id)?;
        let lag = end.abs_diff(committed.unwrap_or(start).max(start).min(end));
        let lost =
            committed.filter(|it| (0..start).contains(it)).map_or(0, |it| start.abs_diff(it));
        let (topic, partition) = (topic.to_owned(), id.index);
        Some(Self { id, topic, partition, committed, start, end, lag, lost })
    }
}

/// The bytes of a partition's batches.
pub(crate) fn bytes(replica: &Replica, id: PartitionId) -> u64 {
    replica.state.sequences.get(id).map_or(0, |it| {
        it.loose_bytes() + it.blocks(0).map(|it| u64::from(it.summary.body_bytes)).sum::<u64>()
    })
}

pub(crate) fn topic(replica: &Replica, name: &str, topic: &Topic) -> TopicReport {
    let bounds = topic.partition_ids().filter_map(|id| replica.bounds_of(id));
    let set = topic.settings.all().filter(|(.., is_set)| *is_set);
    let replicas = Some(topic.settings.replicas()).filter(|it| *it > 1);
    let replicas = replicas.map(|it| (REPLICAS.to_owned(), it.to_string()));
    let sequences = || topic.partition_ids().filter_map(|id| replica.state.sequences.get(id));
    let blocks = || sequences().flat_map(|it| it.blocks(0));
    let pointers = sequences().filter_map(|it| it.loose(0).find_map(Row::pointer));
    TopicReport {
        bytes: topic.partition_ids().map(|id| bytes(replica, id)).sum(),
        oldest_log_offset: blocks().map(Block::extent).chain(pointers).map(|it| it.start).min(),
        name: name.to_owned(),
        partitions: topic.partitions,
        offsets: bounds.map(|it| it.end.abs_diff(it.start)).sum(),
        kept: topic.settings.is_kept(),
        settings: set
            .map(|(name, value, _)| (name.to_owned(), value.to_owned()))
            .chain(replicas)
            .collect(),
    }
}

/// The names of the topics that a caller sees, by their ids.
pub(crate) fn topic_names<'a>(replica: &'a Replica, seen: &Permissions) -> BTreeMap<u64, &'a str> {
    let mut names = replica.state.topics.names_by_id();
    names.retain(|_, name| seen.sees_topic(name));
    names
}

/// All partitions of the topics in which the group has committed, or to which its members
/// subscribe. Only those among the [`topic_names`] count.
pub(crate) fn places(
    replica: &Replica,
    names: &BTreeMap<u64, &str>,
    name: &str,
    group: &Group,
) -> Vec<Place> {
    let state = &replica.state;
    let subscribed = group.subscribed_topics().unwrap_or_default().into_iter();
    let committed = state.offsets.of(name).filter_map(|(id, _)| names.get(&id.topic).copied());
    let topics: BTreeSet<&str> = committed.chain(subscribed).collect();
    let ids = topics.into_iter().flat_map(|it| state.topics.get(it)).flat_map(Topic::partition_ids);
    let mut offsets: BTreeMap<_, _> = ids.map(|id| (id, None)).collect();
    offsets.extend(state.offsets.of(name).map(|(id, it)| (id, Some(it.offset))));
    let place = |(id, committed): (PartitionId, _)| {
        Place::new(replica, names.get(&id.topic)?, id, committed)
    };
    offsets.into_iter().filter_map(place).collect()
}

pub(crate) fn group(
    replica: &Replica,
    names: &BTreeMap<u64, &str>,
    name: &str,
    group: &Group,
) -> GroupReport {
    let (mut lag, mut lost) = (BTreeMap::new(), BTreeMap::new());
    for place in places(replica, names, name, group) {
        if place.lost > 0 {
            *lost.entry(place.topic.clone()).or_default() += place.lost;
        }
        *lag.entry(place.topic).or_default() += place.lag;
    }
    let state = group.phase().kafka_name().to_owned();
    GroupReport { name: name.to_owned(), state, members: group.roster().count(), lag, lost }
}

/// Metrics show all groups to a caller that is not limited to names, even if it may not read.
pub(crate) fn groups(replica: &Replica, seen: &Permissions) -> Vec<GroupReport> {
    let (names, all) = (topic_names(replica, seen), replica.state.groups.all().iter());
    all.filter(|(name, _)| !seen.is_limited() || seen.has(Right::Read, Kind::Group, name))
        .map(|(name, it)| group(replica, &names, name, it))
        .collect()
}
