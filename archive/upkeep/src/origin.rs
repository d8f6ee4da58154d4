//! Finds the origin of a new archive, or of a copy of a log, among the archives that the log knows.

use std::cmp::Reverse;
use std::ops::Range;

use loglog_archive::{Archive, ArchiveError, KnownArchive, Origin, canonical_url};
use loglog_client::{Client, Error};
use loglog_proto::{ClusterId, Offset};

/// A known archive, and what a look at it has found.
#[derive(Clone, Debug)]
pub struct Candidate {
    pub url: String,
    /// Whether it is no loss if it cannot be read from here, as when another host fills it.
    pub is_optional: bool,
    /// What it has, or why it cannot be read.
    pub found: Result<Found, String>,
}

#[derive(Clone, Debug)]
pub struct Found {
    pub cluster: ClusterId,
    pub range: Range<Offset>,
    /// Whether the log can go on filling it.
    pub is_continued: bool,
}

/// The origin for a log of which the nodes have the offsets `log`.
///
/// # Errors
/// [`ArchiveError::Origin`] if a candidate that cannot be read may have more than the others.
pub fn choose(
    candidates: &[Candidate],
    log: Range<Offset>,
) -> Result<Option<Origin>, ArchiveError> {
    let readable = candidates.iter().filter_map(|it| Some((&it.url, it.found.as_ref().ok()?)));
    let best = readable
        .filter(|(_, it)| it.range.start < log.start || !it.is_continued)
        .min_by_key(|(_, it)| (it.range.end < log.start, it.range.start, Reverse(it.range.end)));
    let has_all = log.start == Offset::ZERO
        || best.is_some_and(|(_, it)| it.range.start == Offset::ZERO && it.range.end >= log.start);
    for Candidate { url, is_optional, found } in candidates {
        if let (Err(why), false) = (found, has_all || *is_optional) {
            return Err(ArchiveError::Origin { url: url.clone(), why: why.clone() });
        }
    }
    Ok(best.map(|(url, Found { cluster, range, .. })| Origin {
        url: url.clone(),
        cluster: *cluster,
        from: range.start.min(log.start),
        to: log.start,
        point: log.end,
    }))
}

/// Opens an archive of the log `cluster` or of an earlier one.
///
/// # Errors
/// Why it cannot be read, or that its address now has another log.
pub async fn open_known(known: &KnownArchive, cluster: ClusterId) -> Result<Archive, String> {
    let archive = Archive::open(&known.url).await.map_err(|error| match error {
        ArchiveError::Empty { .. } => "it is empty".to_owned(),
        error => error.cause(),
    })?;
    let found = archive.description().cluster;
    let is_ours = match known.records[..] {
        [] => found == cluster || found.is_related_to(cluster),
        _ => known.is_begun_by(found),
    };
    if is_ours { Ok(archive) } else { Err("it now has another log".to_owned()) }
}

/// The positions whose archivers report to the leader.
pub(crate) async fn live_positions(log: &Client) -> Result<Vec<String>, Error> {
    let parts = log.parts().await?.into_iter();
    Ok(parts.filter(|it| !it.is_silent).map(|it| it.report.cursor).collect())
}

/// The origin for the new archive at `url` of a running log. `left` is what a restore or a recovery
/// has left in the data directory, which knows best where the old archive lies now.
///
/// # Errors
/// [`ArchiveError`] if the log fails, or an archive that it may need cannot be read.
pub async fn find(
    log: &Client,
    url: &str,
    left: Option<Origin>,
) -> Result<Option<Origin>, ArchiveError> {
    let (ends, cluster) = (log.ends().await?, log.cluster().await?);
    if let Some(left) = left.filter(|it| ends.start < it.point) {
        return Ok(Some(Origin { to: left.to.max(ends.start), ..left }));
    }
    let (own, mut others): (Vec<_>, Vec<_>) = KnownArchive::all_in(&log.names().await?)
        .into_iter()
        .partition(|it| canonical_url(&it.url) == canonical_url(url));
    // The folder of a node that joins begins with what that node has, or had in its old folder.
    let is_joining = own.iter().any(|it| it.is_begun_by(cluster));
    others.retain(|it| !is_joining || it.url.starts_with('/'));
    let (live, mut candidates) = (live_positions(log).await?, Vec::new());
    for known in others {
        let found = match open_known(&known, cluster).await {
            Ok(archive) if !archive.agrees_with(log, ends.start).await? => {
                Err("it has another history of the log".to_owned())
            }
            Ok(archive) => {
                let (range, found) = (archive.range(), archive.description().cluster);
                let is_continued = found == cluster && archive.is_continued_by(log).await?;
                Ok(Found { cluster: found, range, is_continued })
            }
            Err(why) => Err(why),
        };
        let is_optional = is_joining || known.positions.iter().any(|it| live.contains(&it.0));
        candidates.push(Candidate { url: known.url, is_optional, found });
    }
    choose(&candidates, ends.start..ends.end)
}

/// The origin for a copy that has the offsets `log` of the log `cluster`, whose archives are `known`.
///
/// # Errors
/// As [`choose`].
pub async fn of_copy(
    known: &[KnownArchive],
    cluster: ClusterId,
    log: Range<Offset>,
) -> Result<Option<Origin>, ArchiveError> {
    let mut candidates = Vec::new();
    for known in known {
        let found = open_known(known, cluster).await.map(|it| Found {
            cluster: it.description().cluster,
            range: it.range(),
            is_continued: false,
        });
        candidates.push(Candidate { url: known.url.clone(), is_optional: false, found });
    }
    choose(&candidates, log)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn has(url: &str, range: Range<u64>, is_continued: bool) -> Candidate {
        let (cluster, range) =
            (ClusterId::new(1).unwrap(), Offset::new(range.start)..Offset::new(range.end));
        let found = Ok(Found { cluster, range, is_continued });
        Candidate { url: url.to_owned(), is_optional: false, found }
    }

    fn down(is_optional: bool) -> Candidate {
        Candidate { url: "down".to_owned(), is_optional, found: Err("it is empty".to_owned()) }
    }

    /// The origin's URL and its first offset, for a log from `start` to 900.
    fn chosen(candidates: &[Candidate], start: u64) -> String {
        match choose(candidates, Offset::new(start)..Offset::new(900)) {
            Ok(Some(it)) => format!("{} from {}", it.url, it.from),
            Ok(None) => "none".to_owned(),
            Err(_) => "wait".to_owned(),
        }
    }

    #[test]
    fn the_origin_is_the_archive_that_reaches_the_nodes_and_begins_first() {
        let all =
            [has("late", 300..800, true), has("short", 0..200, true), has("a", 100..500, true)];
        assert_eq!(chosen(&all, 500), "a from 100");
        assert_eq!(chosen(&all[1..2], 500), "short from 0");
    }

    #[test]
    fn an_archive_that_cannot_be_read_is_awaited_if_it_may_have_more() {
        assert_eq!(chosen(&[down(false), has("a", 100..600, true)], 500), "wait");
        assert_eq!(chosen(&[down(false), has("a", 0..600, true)], 500), "a from 0");
        assert_eq!(chosen(&[down(true), has("a", 100..600, true)], 500), "a from 100");
        assert_eq!(chosen(&[down(false)], 0), "none");
    }

    #[test]
    fn an_archive_with_nothing_older_is_an_origin_only_if_the_log_has_left_it() {
        assert_eq!(chosen(&[has("a", 0..600, true)], 0), "none");
        assert_eq!(chosen(&[has("a", 0..600, false)], 0), "a from 0");
    }
}
