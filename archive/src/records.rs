//! What a log knows of its archives. It stands in the log's names, so every copy of the log has it.
//!
//! A **position** is the cursor that no trim passes. A **record** is a named writer that never
//! appends, and says that an archive was begun: `archived/CLUSTER/URL`.
//!
//! Source: docs/reference/format.md#archives.

use std::collections::BTreeMap;

use loglog_proto::archives::{RECORD_PREFIX, is_position, node_of, position_name, url_of};
use loglog_proto::limits::NAME_BYTES_MAX;
use loglog_proto::manage::Name;
use loglog_proto::{ClusterId, NodeId, Offset, crc32c, urls};

/// What a name has left for a piece of a long URL, beside the longest owner and its numbers.
const PIECE_BYTES_MAX: usize = NAME_BYTES_MAX - 72;

/// The data directory whose node fills a folder. Another one may have another folder at that path.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Owner {
    /// The node's id.
    pub node: NodeId,
    /// As the node's status shows it.
    pub incarnation: String,
}

/// Says that the archive at `url` was begun.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The id in the archive's description.
    pub cluster: ClusterId,
    /// `None` if the archive is the same for all nodes.
    pub owner: Option<Owner>,
    /// A folder's is its whole path.
    pub url: String,
}

impl Record {
    /// One name, or for a long URL one for each piece: `archived/CLUSTER/#CRC.NUMBER/PIECE`.
    #[must_use]
    pub fn names(&self) -> Vec<String> {
        let owner = self.owner.as_ref().map(|it| format!("@{}.{}", it.node, it.incarnation));
        let head = format!("{RECORD_PREFIX}{}{}/", self.cluster, owner.unwrap_or_default());
        if head.len() + self.url.len() <= NAME_BYTES_MAX {
            return vec![head + &self.url];
        }
        let (crc, mut rest, mut names) = (crc32c(self.url.as_bytes()), &*self.url, Vec::new());
        while !rest.is_empty() {
            let (piece, later) = rest.split_at(rest.floor_char_boundary(PIECE_BYTES_MAX));
            names.push(format!("{head}#{crc:08x}.{:03}/{piece}", names.len()));
            rest = later;
        }
        names
    }

    /// The whole records among these names.
    #[must_use]
    pub fn all_in(names: &[Name]) -> Vec<Self> {
        let mut names: Vec<&str> = names.iter().map(|it| &*it.name).collect();
        names.sort_unstable();
        let (mut found, mut long) = (Vec::new(), BTreeMap::<_, String>::new());
        for (head, rest) in
            names.into_iter().filter_map(|it| it.strip_prefix(RECORD_PREFIX)?.split_once('/'))
        {
            match rest.strip_prefix('#').and_then(|it| it.split_once('/')) {
                Some((numbers, piece)) => {
                    *long.entry((head, numbers.split('.').next())).or_default() += piece;
                }
                None => found.extend(Self::parse(head, rest.to_owned())),
            }
        }
        for ((head, crc), url) in long {
            if crc == Some(&format!("{:08x}", crc32c(url.as_bytes()))) {
                found.extend(Self::parse(head, url));
            }
        }
        found
    }

    fn parse(head: &str, url: String) -> Option<Self> {
        let Some((cluster, owner)) = head.split_once('@') else {
            return Some(Self { cluster: head.parse().ok()?, owner: None, url });
        };
        let (node, incarnation) = owner.split_once('.')?;
        let owner =
            Owner { node: NodeId::new(node.parse().ok()?)?, incarnation: incarnation.to_owned() };
        Some(Self { cluster: cluster.parse().ok()?, owner: Some(owner), url })
    }
}

/// All that a log's names say of one URL.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KnownArchive {
    /// A folder's is its whole path.
    pub url: String,
    /// The names of its positions, and where they stand. A daemon's folder has one for each node.
    pub positions: Vec<(String, Offset)>,
    /// It has none if 0.3.0 has filled it, or if its store has never answered.
    pub records: Vec<Record>,
}

impl KnownArchive {
    /// Those that these names tell of, in the order of their URLs.
    #[must_use]
    pub fn all_in(names: &[Name]) -> Vec<Self> {
        let mut all = BTreeMap::<String, Self>::new();
        for record in Record::all_in(names) {
            all.entry(record.url.clone()).or_default().records.push(record);
        }
        for Name { name, offset, .. } in names.iter().filter(|it| is_position(&it.name)) {
            // The name of a position has only the CRC of a long URL.
            let recorded = all.keys().find(|url| position_name(url, node_of(name)) == *name);
            let url = url_of(name).map(|it| urls::without_secret(&it).into_owned());
            if let (Some(url), Some(offset)) = (recorded.cloned().or(url), offset) {
                all.entry(url).or_default().positions.push((name.clone(), Offset::new(*offset)));
            }
        }
        all.into_iter().map(|(url, known)| Self { url, ..known }).collect()
    }

    /// Whether the log with this id has begun it.
    #[must_use]
    pub fn is_begun_by(&self, cluster: ClusterId) -> bool {
        self.records.iter().any(|it| it.cluster == cluster)
    }

    /// The names of its positions and records.
    pub fn names(&self) -> impl Iterator<Item = String> {
        let positions = self.positions.iter().map(|(name, _)| name.clone());
        positions.chain(self.records.iter().flat_map(Record::names))
    }
}

/// Whether the archive that would get this `record` was begun, so that an empty place is an outage.
/// Its archiver keeps the `position`, in a log that has these `names` and begins at `start`.
pub(crate) fn is_expected(record: &Record, position: &str, names: &[Name], start: Offset) -> bool {
    let node = |it: &Record| it.owner.as_ref().map(|it| it.node);
    let mut recorded = Record::all_in(names);
    recorded.retain(|it| it.url == record.url && node(it) == node(record));
    // 0.3.0 has written no record. But only an archiver that has stored something moves a position.
    let has_moved = names.iter().any(|it| it.name == position && it.offset > Some(start.get()));
    recorded.contains(record) || (recorded.is_empty() && has_moved)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn record(cluster: u64, owner: Option<(u32, &str)>, url: &str) -> Record {
        let owner = owner.map(|(node, incarnation)| Owner {
            node: NodeId::new(node).unwrap(),
            incarnation: incarnation.to_owned(),
        });
        Record { cluster: ClusterId::new(cluster).unwrap(), owner, url: url.to_owned() }
    }

    fn names_of(records: &[&Record], position: Option<(&str, u64)>) -> Vec<Name> {
        let writers = records.iter().flat_map(|it| it.names()).map(|name| (name, None));
        let all = writers.chain(position.map(|(name, at)| (name.to_owned(), Some(at))));
        all.map(|(name, offset)| Name { name, offset, ..Name::default() }).collect()
    }

    proptest! {
        #[test]
        fn a_url_of_any_length_comes_back_from_its_names(
            url in "(s3://|/)[a-z@#./äö ]{1,600}[a-z]",
            has_owner: bool,
        ) {
            let owner = (has_owner && url.starts_with('/')).then_some((u32::MAX, "ffffffff"));
            let record = record(u64::MAX, owner, &url);
            let position = position_name(&url, record.owner.as_ref().map(|it| it.node));
            let mut names = names_of(&[&record], Some((&position, 7)));
            prop_assert!(names.iter().all(|it| it.name.len() <= NAME_BYTES_MAX));
            let positions = vec![(position, Offset::new(7))];
            let known = KnownArchive { url, positions, records: vec![record] };
            prop_assert_eq!(KnownArchive::all_in(&names), [known]);
            names.remove(0);
            prop_assert_eq!(Record::all_in(&names), []);
        }
    }

    #[test]
    fn an_archive_is_expected_by_its_own_record_or_by_a_position_that_has_moved() {
        let own = record(1, Some((2, "a")), "/share");
        let is_expected_with = |records: &[&Record], at| {
            let names = names_of(records, Some(("archive/share@2", at)));
            is_expected(&own, "archive/share@2", &names, Offset::new(100))
        };
        assert!(is_expected_with(&[&own], 100));
        assert!(is_expected_with(&[], 101));
        assert!(!is_expected_with(&[], 100));
        assert!(!is_expected_with(&[&record(1, Some((3, "a")), "/share")], 100));
        // The node was replaced, or the log was restored.
        assert!(!is_expected_with(&[&record(1, Some((2, "b")), "/share")], 101));
        assert!(!is_expected_with(&[&record(9, Some((2, "a")), "/share")], 101));
    }
}
