//! Topics and groups as an operator sees them. The field names are those of the JSON.

use std::collections::BTreeMap;

use loglog_gateway::blocks::{Block, Row, Sequence};
use serde::{Deserialize, Serialize};

use crate::replica::Replica;

/// A topic.
#[derive(Debug, Serialize, Deserialize)]
pub struct TopicReport {
    /// Its name.
    pub name: String,
    /// The number of its partitions.
    pub partitions: i32,
    /// The offsets from start to end in all of them. Markers and compacted records count, too.
    pub offsets: u64,
    /// Whether it is compacted or endless.
    pub kept: bool,
    /// The bytes of its batches. Those from before the switch count once they lie in blocks.
    #[serde(default)]
    pub bytes: u64,
    /// The oldest offset of the log that it needs. An archive may be shortened up to there.
    #[serde(default)]
    pub oldest_log_offset: Option<u64>,
    /// What was set for it.
    pub settings: BTreeMap<String, String>,
}

/// A consumer group.
#[derive(Debug, Serialize, Deserialize)]
pub struct GroupReport {
    /// Its `group.id`.
    pub name: String,
    /// Kafka's name for its state, such as `Stable`.
    pub state: String,
    /// The number of its members.
    pub members: usize,
    /// By topic: the offsets behind the committed ones, in the partitions that have one.
    pub lag: BTreeMap<String, u64>,
    /// By topic: the offsets that were deleted before the group had committed them.
    #[serde(default)]
    pub lost: BTreeMap<String, u64>,
}

pub(crate) fn topics(replica: &Replica) -> Vec<TopicReport> {
    let reports = replica.state.topics.all().iter().map(|(name, topic)| {
        let bounds = topic.partition_ids().filter_map(|id| replica.bounds_of(id));
        let set = topic.settings.all().filter(|(.., is_set)| *is_set);
        let sequences = || topic.partition_ids().filter_map(|id| replica.state.sequences.get(id));
        let blocks = || sequences().flat_map(|it| it.blocks(0));
        let pointers = sequences().filter_map(|it| it.loose(0).find_map(Row::pointer));
        let loose_bytes: u64 = sequences().map(Sequence::loose_bytes).sum();
        TopicReport {
            bytes: loose_bytes + blocks().map(|it| u64::from(it.summary.body_bytes)).sum::<u64>(),
            oldest_log_offset: blocks().map(Block::extent).chain(pointers).map(|it| it.start).min(),
            name: name.clone(),
            partitions: topic.partitions,
            offsets: bounds.map(|it| it.end.abs_diff(it.start)).sum(),
            kept: topic.settings.is_kept(),
            settings: set.map(|(name, value, _)| (name.to_owned(), value.to_owned())).collect(),
        }
    });
    reports.collect()
}

pub(crate) fn groups(replica: &Replica) -> Vec<GroupReport> {
    let names = replica.state.topics.names_by_id();
    let reports = replica.state.groups.all().iter().map(|(name, group)| {
        let (mut lag, mut lost) = (BTreeMap::new(), BTreeMap::new());
        for (id, position) in replica.state.offsets.of(name) {
            if let Some((topic, bounds)) = names.get(&id.topic).zip(replica.bounds_of(id)) {
                let next = position.offset.max(bounds.start).min(bounds.end);
                *lag.entry((*topic).to_owned()).or_default() += bounds.end.abs_diff(next);
                if (0..bounds.start).contains(&position.offset) {
                    *lost.entry((*topic).to_owned()).or_default() += next.abs_diff(position.offset);
                }
            }
        }
        let state = group.phase().kafka_name().to_owned();
        GroupReport { name: name.clone(), state, members: group.members().len(), lag, lost }
    });
    reports.collect()
}
