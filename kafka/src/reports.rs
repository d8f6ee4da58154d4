//! Topics and groups as an operator sees them. The field names are those of the JSON.

use std::collections::BTreeMap;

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
    /// Whether its records outlive trims of the log.
    pub kept: bool,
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
}

pub(crate) fn topics(replica: &Replica) -> Vec<TopicReport> {
    let reports = replica.state.topics.all().iter().map(|(name, topic)| {
        let bounds = topic.partition_ids().filter_map(|id| replica.bounds_of(id));
        let set = topic.settings.all().filter(|(.., is_set)| *is_set);
        TopicReport {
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
        let mut lag = BTreeMap::new();
        for (id, position) in replica.state.offsets.of(name) {
            if let Some((topic, bounds)) = names.get(&id.topic).zip(replica.bounds_of(id)) {
                let next = position.offset.max(bounds.start).min(bounds.end);
                *lag.entry((*topic).to_owned()).or_default() += bounds.end.abs_diff(next);
            }
        }
        let state = group.phase().kafka_name().to_owned();
        GroupReport { name: name.clone(), state, members: group.members().len(), lag }
    });
    reports.collect()
}
