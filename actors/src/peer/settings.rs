//! Compares the settings that must be the same on all nodes, by the digests in the peers' hellos.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use loglog_proto::NodeId;
use loglog_proto::health::Trouble;
use loglog_proto::peer::SettingDigest;

use super::PeerIdentity;

/// The content of the file counts, and not its path.
const ACCESS_FILE: &str = "access.file";
/// These count on a node that leads, so a learner in another region may have its own.
const LEADERS_SECTIONS: [&str; 2] = ["keep.", "archive."];

impl PeerIdentity {
    /// This node's keys, each with its digest. Without keys from its program it compares nothing.
    pub(super) fn own_settings(&self) -> Vec<(&str, SettingDigest)> {
        if self.shared_settings.is_empty() {
            return Vec::new();
        }
        let access = self.access.file_digest().to_string();
        let access = (ACCESS_FILE, SettingDigest::of(ACCESS_FILE, &access));
        let shared = self.shared_settings.iter();
        shared.map(|(key, value)| (&**key, SettingDigest::of(key, value))).chain([access]).collect()
    }

    /// One trouble for each key in which this node and the members that it reaches differ.
    pub(crate) fn differing_settings(&self) -> Vec<Trouble> {
        let mut told = self.told_settings.lock().clone();
        told.retain(|id, _| self.is_linked(*id) && self.member(*id).is_some());
        let learners = self.membership().map(|it| it.learners).unwrap_or_default();
        let each = self.own_settings().into_iter().filter_map(|(key, own)| {
            let others = told.iter().filter_map(|(id, theirs)| {
                Some((id.node(), theirs.iter().find(|it| it.key == own.key)?.value))
            });
            let mut values: BTreeMap<_, _> = others.chain([(self.node, own.value)]).collect();
            if LEADERS_SECTIONS.iter().any(|it| key.starts_with(it)) {
                values.retain(|node, _| learners.iter().all(|it| it.id.node() != *node));
            }
            difference(key, values)
        });
        each.collect()
    }
}

/// Every node finds the same words, so that `loglog status` says them once.
fn difference(key: &str, values: BTreeMap<NodeId, u32>) -> Option<Trouble> {
    let mut groups = BTreeMap::<u32, Vec<NodeId>>::new();
    for (node, value) in values {
        groups.entry(value).or_default().push(node);
    }
    let mut groups: Vec<_> = groups.into_values().collect();
    if groups.len() < 2 {
        return None;
    }
    groups.sort_by_key(|nodes| (Reverse(nodes.len()), nodes[0]));
    let named = groups.iter().map(|nodes| {
        let each: Vec<_> = nodes.iter().map(NodeId::to_string).collect();
        format!("node{} {}", if each.len() > 1 { "s" } else { "" }, each.join(", "))
    });
    let (what, cure) = match key {
        ACCESS_FILE => ("the access file", "give all nodes the same file"),
        _ => (key, "give all nodes the same value, and restart those that you have changed"),
    };
    let problem = format!("{what} differs between {}", named.collect::<Vec<_>>().join(" and "));
    Some(Trouble::warning("settings_differ", key, problem, cure))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problem(values: &[u32]) -> Option<String> {
        let nodes = (1..).filter_map(NodeId::new);
        Some(difference("keep.age_max", nodes.zip(values.iter().copied()).collect())?.problem)
    }

    #[test]
    fn a_difference_names_the_largest_group_first() {
        assert_eq!(problem(&[7, 7, 7]), None);
        let two = "keep.age_max differs between nodes 2, 3 and node 1";
        assert_eq!(problem(&[5, 7, 7]).unwrap(), two);
        let three = "keep.age_max differs between node 1 and node 2 and node 3";
        assert_eq!(problem(&[9, 7, 8]).unwrap(), three);
    }
}
