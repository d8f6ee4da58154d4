//! Lets a log go on without one of its archives.

use std::ops::Range;

use loglog_archive::{Archive, ArchiveError, KnownArchive, Origin, canonical_url, gaps_in};
use loglog_client::{Client, Error, Length, Name};
use loglog_proto::archives::{is_position, node_of, once_name, position_name};
use loglog_proto::{NodeId, Offset};

use crate::needs::{Loss, Need};
use crate::origin::live_positions;

/// What forgetting an archive takes, and what it costs.
#[derive(Debug, Default)]
pub struct Plan {
    /// Its positions and records.
    pub names: Vec<String>,
    /// The archives that have it as their origin.
    pub heirs: Vec<String>,
    /// What needs data that may lie there alone.
    pub losses: Vec<Loss>,
    /// The log's other archives that cannot be read, and may have it as their origin.
    pub unread: Vec<ArchiveError>,
    /// Whether it can be read.
    pub is_there: bool,
    /// Whether an archiver fills it, which would save its names again.
    pub is_filled: bool,
}

/// What of `needs` lies before the nodes' `start`, in the archive that has the ranges `there`, and
/// in none of the ranges `elsewhere`.
#[must_use]
pub fn lying_alone(
    needs: &[Need],
    start: Offset,
    there: &[Range<Offset>],
    elsewhere: Vec<Range<Offset>>,
) -> Vec<Loss> {
    let not_there = gaps_in(Offset::ZERO..start, there.iter().cloned());
    let alone = gaps_in(Offset::ZERO..start, not_there.into_iter().chain(elsewhere));
    needs.iter().filter_map(|it| it.loss_in(&alone)).collect()
}

/// The names of the archive at `url`. For `PATH@NODE` they are only those of that node's folder.
fn names_of(url: &str, names: &[Name]) -> Vec<String> {
    let place = canonical_url(url);
    let is_there = |it: &&KnownArchive| canonical_url(&it.url) == place;
    let known = KnownArchive::all_in(names);
    let mut found: Vec<_> = known.iter().filter(is_there).flat_map(KnownArchive::names).collect();
    if let Some((path, node)) = url.rsplit_once('@')
        && let Some(node) = node.parse().ok().and_then(NodeId::new)
        && let Some(known) = known.iter().find(|it| it.url == path)
    {
        let records = known.records.iter();
        let own = records.filter(|it| it.owner.as_ref().is_some_and(|it| it.node == node));
        found.extend(own.flat_map(loglog_archive::Record::names));
        found.push(position_name(path, Some(node)));
    }
    let once = once_name(&place);
    // Status names the position of a long URL that has no record by its checksum.
    let is_its = |name: &String| {
        found.contains(name)
            || *name == once
            || (is_position(name) && (name == url || *name == position_name(url, node_of(name))))
    };
    names.iter().map(|it| &it.name).filter(|it| is_its(it)).cloned().collect()
}

/// Whether the nodes have trimmed an entry of a user's program.
async fn has_trimmed_entries(log: &Client, start: Offset) -> Result<bool, Error> {
    match log.entries(Offset::ZERO..start + Length::new(1)).next().await {
        Some(Err(Error::Trimmed { .. })) => Ok(true),
        read => read.transpose().map(|_| false),
    }
}

impl Plan {
    /// For the archive at `url`, whose folder is given by its whole path.
    ///
    /// # Errors
    /// The log fails. An archive that cannot be read counts as the worst that it may be.
    pub async fn of(log: &Client, url: &str) -> Result<Self, ArchiveError> {
        let (names, start) = (log.names().await?, log.ends().await?.start);
        let mut plan = Self { names: names_of(url, &names), ..Self::default() };
        let (mut is_begun, mut elsewhere) = (false, Vec::new());
        for known in KnownArchive::all_in(&names) {
            if known.names().all(|it| plan.names.contains(&it)) {
                let has_moved = known.positions.iter().any(|(_, at)| *at > start);
                is_begun |= has_moved || !known.records.is_empty();
                continue;
            }
            let origin = match Origin::of(&known.url).await {
                Err(error) if !known.records.is_empty() => {
                    plan.unread.push(error);
                    continue;
                }
                origin => origin.ok().flatten(),
            };
            if origin.is_some_and(|it| canonical_url(&it.url) == canonical_url(url)) {
                plan.heirs.push(known.url.clone());
            }
            if let Ok(archive) = Archive::open_without_origin(&known.url).await {
                elsewhere.extend(archive.ranges());
            }
        }
        let there = Archive::open(url).await.ok().map(|it| it.ranges());
        let live = live_positions(log).await?;
        plan.is_there = there.is_some();
        plan.is_filled = plan.is_there && plan.names.iter().any(|it| live.contains(it));
        if start > Offset::ZERO {
            let mut needs = Need::all_of(log).await?;
            let all = Vec::from_iter(std::iter::once(Offset::ZERO..start));
            let is_begun = is_begun || there.is_some() || !plan.heirs.is_empty();
            if is_begun && has_trimmed_entries(log, start).await? {
                needs.push(Need::new("a reader of entries", all.clone()));
            }
            plan.losses = lying_alone(&needs, start, &there.unwrap_or(all), elsewhere);
        }
        Ok(plan)
    }

    /// # Errors
    /// [`ArchiveError`]. It may be repeated.
    pub async fn carry_out(&self, log: &Client) -> Result<(), ArchiveError> {
        for heir in &self.heirs {
            Origin::give_up(heir).await?;
        }
        for name in &self.names {
            log.release(name).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use loglog_archive::{Owner, Record};
    use loglog_proto::ClusterId;

    use super::*;

    #[test]
    fn only_what_neither_the_nodes_nor_another_archive_has_lies_alone() {
        let ranges = |all: &[(u64, u64)]| -> Vec<_> {
            all.iter().map(|(start, end)| Offset::new(*start)..Offset::new(*end)).collect()
        };
        let alone = |there, elsewhere| {
            let needs = [Need::new("a", ranges(&[(100, 200), (600, 700)]))];
            let losses = lying_alone(&needs, Offset::new(500), &ranges(there), ranges(elsewhere));
            Loss::lines(&losses).join("; ")
        };
        assert_eq!(alone(&[(0, 900)], &[(150, 900)]), "a needs the offsets 100 to 150");
        assert_eq!(alone(&[(0, 900)], &[(100, 200)]), "");
        assert_eq!(alone(&[(200, 900)], &[]), "");
    }

    #[test]
    fn a_path_names_all_nodes_folders_and_with_a_node_only_that_ones() {
        let of_node = |node| {
            let (node, cluster) = (NodeId::new(node).unwrap(), ClusterId::new(1).unwrap());
            let owner = Some(Owner { node, incarnation: "a".to_owned() });
            let record = Record { cluster, owner, url: "/no/share".to_owned() };
            [(position_name(&record.url, Some(node)), Some(0)), (record.names().remove(0), None)]
        };
        let all = [of_node(1), of_node(2)].concat().into_iter();
        let names: Vec<_> =
            all.map(|(name, offset)| Name { name, offset, ..Name::default() }).collect();
        assert_eq!(names_of("/no/share", &names).len(), 4);
        assert_eq!(names_of("/no/share@2", &names), of_node(2).map(|it| it.0));
        assert!(names_of("/no/other", &names).is_empty());
    }
}
