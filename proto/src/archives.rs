//! The positions of archives: cursors that no trim passes (S44).
//!
//! A position is the cursor `archive/URL`, or `archive/PATH@NODE` for a folder that a daemon fills.
//! Its archive lacks the log from there on.
//! Source: docs/reference/protocol.md#positions-of-archives.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::ids::NodeId;
use crate::limits::NAME_BYTES_MAX;
use crate::position::Offset;
use crate::{crc32c, urls};

/// How the name of each position begins.
pub const POSITION_PREFIX: &str = "archive/";
/// How the name of the writer begins that records an archive in its log.
pub const RECORD_PREFIX: &str = "archived/";
/// How the cursor of a single run of `loglog archive` begins. It only delays retention.
pub const ONCE_PREFIX: &str = "archived-once/";

/// Where trims stop for the sake of archives.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct ArchiveLimit {
    /// It never lies before the log's start.
    pub offset: Offset,
    /// The name of the position that sets this limit.
    pub position: String,
}

#[must_use]
pub fn is_position(name: &str) -> bool {
    name.starts_with(POSITION_PREFIX)
}

/// The name of the position of a bucket's URL or a folder's whole path. `node` is the daemon that
/// has this folder for itself.
#[must_use]
pub fn position_name(url: &str, node: Option<NodeId>) -> String {
    let plain = format!("{POSITION_PREFIX}{}", url.trim_start_matches('/'));
    let suffix = match node {
        Some(node) => format!("@{node}"),
        // The path alone would pass for a node's folder.
        None if node_of(&plain).is_some() => "/".to_owned(),
        None => String::new(),
    };
    if plain.len() + suffix.len() <= NAME_BYTES_MAX {
        return plain + &suffix;
    }
    let suffix = suffix.trim_end_matches('/');
    format!("{POSITION_PREFIX}{:08x}{suffix}", crc32c(url.as_bytes()))
}

/// The name of a single run's cursor for the archive at `url`.
#[must_use]
pub fn once_name(url: &str) -> String {
    let name = format!("{ONCE_PREFIX}{}", url.trim_start_matches('/'));
    if name.len() <= NAME_BYTES_MAX {
        return name;
    }
    format!("{ONCE_PREFIX}{:08x}", crc32c(url.as_bytes()))
}

/// What 0.3.0 has called that position. It differs for a long path and for one that ends like a
/// node's folder.
#[must_use]
pub fn position_name_in_0_3(url: &str, node: Option<NodeId>) -> String {
    let own = node.map_or_else(|| url.to_owned(), |node| format!("{url}@{node}"));
    let name = format!("{POSITION_PREFIX}{}", own.trim_start_matches('/'));
    if name.len() <= NAME_BYTES_MAX {
        return name;
    }
    format!("{POSITION_PREFIX}{:08x}", crc32c(own.as_bytes()))
}

fn is_bucket(place: &str) -> bool {
    place.split_once('/').is_some_and(|(scheme, _)| scheme.ends_with(':'))
}

/// The place that a position names, and the node whose folder that is.
fn split(name: &str) -> Option<(&str, Option<NodeId>)> {
    let place = name.strip_prefix(POSITION_PREFIX)?;
    let own = place.rsplit_once('@').filter(|_| !is_bucket(place));
    let own = own.and_then(|(path, node)| Some((path, Some(NodeId::new(node.parse().ok()?)?))));
    Some(own.unwrap_or((place, None)))
}

/// The node whose own folder has this position.
#[must_use]
pub fn node_of(name: &str) -> Option<NodeId> {
    split(name)?.1
}

/// The URL or path of a position's archive. `None` if the name has only a checksum of it.
#[must_use]
pub fn url_of(name: &str) -> Option<String> {
    let (place, _) = split(name)?;
    if place.len() == 8 && place.bytes().all(|it| it.is_ascii_hexdigit()) {
        return None;
    }
    Some(if is_bucket(place) { place.into() } else { format!("/{}", place.trim_end_matches('/')) })
}

/// Those of `positions` that count. A folder of a node that is no voter counts only if no voter has
/// one: it may then be the only archive, as in a log that was recovered on another node.
#[must_use]
pub fn counted<'a>(
    positions: impl IntoIterator<Item = (Offset, &'a str)>,
    voters: &[NodeId],
) -> Vec<(Offset, &'a str)> {
    let mut all: Vec<_> = positions.into_iter().filter(|(_, name)| is_position(name)).collect();
    if all.iter().any(|(_, name)| node_of(name).is_some_and(|node| voters.contains(&node))) {
        all.retain(|(_, name)| node_of(name).is_none_or(|node| voters.contains(&node)));
    }
    all
}

impl ArchiveLimit {
    /// The limit in a log that begins at `start`. `None` if it has no archive.
    ///
    /// The nodes' own folders count together, by the offset that a majority of them has reached.
    /// Their paths may differ. A node with several positions is as far as the lowest one.
    #[must_use]
    pub fn of<'a>(
        positions: impl IntoIterator<Item = (Offset, &'a str)>,
        voters: &[NodeId],
        start: Offset,
    ) -> Option<Self> {
        let mut lowest = BTreeMap::new();
        for position in counted(positions, voters) {
            let known = lowest.entry(node_of(position.1)).or_insert(position);
            *known = position.min(*known);
        }
        let shared = lowest.remove(&None);
        let mut folders: Vec<_> = lowest.into_values().collect();
        folders.sort_unstable();
        let of_majority = folders.iter().rev().nth(folders.len() / 2).copied();
        let (offset, name) = shared.into_iter().chain(of_majority).min()?;
        Some(Self { offset: offset.max(start), position: name.to_owned() })
    }

    /// As [`Self::of`], for a leader that must trim nothing until its `own` position is saved.
    #[must_use]
    pub fn of_leader<'a>(
        positions: impl IntoIterator<Item = (Offset, &'a str)> + Clone,
        voters: &[NodeId],
        start: Offset,
        own: Option<&str>,
    ) -> Option<Self> {
        match own.filter(|own| positions.clone().into_iter().all(|(_, name)| name != *own)) {
            Some(unsaved) => Some(Self { offset: start, position: unsaved.to_owned() }),
            None => Self::of(positions, voters, start),
        }
    }
}

/// Says why trims stop there.
impl fmt::Display for ArchiveLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} lacks the log from offset {} on", shown(&self.position), self.offset)
    }
}

/// Names the archive of a position for people, such as `the archive /mnt/log of node 2`.
#[must_use]
pub fn shown(name: &str) -> String {
    let of_node = node_of(name).map(|node| format!(" of node {node}")).unwrap_or_default();
    match url_of(name) {
        Some(url) => format!("the archive {}{of_node}", urls::hidden(&url)),
        None => format!("the archive with the cursor '{name}'"),
    }
}

/// What to do about a position that does not move.
#[must_use]
pub fn cure(name: &str) -> String {
    let name = urls::shown_cursor(name);
    let command = match url_of(&name).filter(|url| !url.ends_with('…')) {
        Some(url) => format!("loglog archive forget {url}"),
        None => format!("loglog names release {name}"),
    };
    format!(
        "start its archiver, or cure what `loglog status` says of it. If you no longer use that \
         archive, run `{command}`"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit(positions: &[(u64, &str)], voters: &[u32]) -> Option<u64> {
        let names: Vec<_> = positions.iter().map(|it| format!("archive/{}", it.1)).collect();
        let positions = positions.iter().zip(&names).map(|(it, name)| (Offset::new(it.0), &**name));
        let voters: Vec<_> = voters.iter().filter_map(|it| NodeId::new(*it)).collect();
        ArchiveLimit::of(positions, &voters, Offset::new(10)).map(|it| it.offset.get())
    }

    #[test]
    fn s44_every_shared_archive_counts_and_a_position_before_the_start_is_the_start() {
        assert_eq!(limit(&[], &[1]), None);
        assert_eq!(limit(&[(30, "s3://a"), (20, "mnt/b"), (40, "mnt/c@1")], &[1]), Some(20));
        assert_eq!(limit(&[(30, "s3://a"), (5, "s3://b")], &[1]), Some(10));
        assert_eq!(limit(&[(20, "s3://b/x@1"), (30, "a@2"), (30, "a@3")], &[1, 2, 3]), Some(20));
    }

    #[test]
    fn s44_the_folders_of_a_majority_of_the_voters_count_whatever_their_paths() {
        let folders = [(5, "a@1"), (30, "b@2"), (40, "c@3")];
        assert_eq!(limit(&folders, &[1, 2, 3]), Some(30));
        assert_eq!(limit(&folders[..2], &[1, 2, 3]), Some(10));
        assert_eq!(limit(&folders, &[2, 3]), Some(30));
        assert_eq!(limit(&folders, &[3, 4, 5]), Some(40));
    }

    #[test]
    fn s44_inherited_positions_hold_a_log_that_has_other_nodes_or_paths() {
        assert_eq!(limit(&[(20, "old@1"), (25, "old@2"), (90, "new@1")], &[1]), Some(20));
        assert_eq!(limit(&[(20, "old@2"), (90, "s3://new")], &[1]), Some(20));
    }

    #[test]
    fn a_name_tells_its_url_and_its_node() {
        let (node, long) = (NodeId::new(2), format!("/{}@7", "x".repeat(200)));
        for (url, node) in [
            ("s3://b/team@7", None),
            ("az://c@account.blob.core.windows.net/log", None),
            ("/mnt/log@7", None),
            ("/mnt/log@7", node),
            ("/mnt/me@home/log", node),
        ] {
            let name = position_name(url, node);
            assert_eq!((url_of(&name).as_deref(), node_of(&name)), (Some(url), node), "{name}");
            assert!(cure(&name).ends_with(&format!("`loglog archive forget {url}`")));
        }
        for node in [None, node] {
            let name = position_name(&long, node);
            assert_eq!((url_of(&name), node_of(&name)), (None, node), "{name}");
            assert!(cure(&name).ends_with(&format!("`loglog names release {name}`")));
            assert_eq!(position_name("/mnt/log", node), position_name_in_0_3("/mnt/log", node));
        }
        let old = "archive/s3://key:secret@b/log";
        assert!(!(shown(old) + &cure(old)).contains("secret"));
    }
}
