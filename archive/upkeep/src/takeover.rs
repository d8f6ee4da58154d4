//! Decides when an archive no longer needs its origin, and what the log may then forget.

use loglog_archive::{ArchiveError, Gap, KnownArchive, Origin, Record, Takeover};
use loglog_client::{Client, Name};
use loglog_proto::ClusterId;
use loglog_proto::archives::{ONCE_PREFIX, is_position};

use crate::needs::{Loss, Need};
use crate::origin::live_positions;

/// What a round of a takeover has come to.
#[derive(Debug)]
pub enum Outcome {
    /// The archive needs no origin.
    Done,
    /// All else is copied, but these need what the origin cannot give.
    Blocked { losses: Vec<Loss>, cause: Option<ArchiveError> },
}

/// What would be lost if a takeover ended with these `gaps`, which are in order. Users' entries count
/// only where the origin has an object: in a hole they are lost already.
#[must_use]
pub fn losses(gaps: &[Gap], needs: &[Need]) -> Vec<Loss> {
    assert!(gaps.is_sorted_by_key(|it| it.range.start), "the gaps are in order");
    let all: Vec<_> = gaps.iter().map(|it| it.range.clone()).collect();
    let unread = gaps.iter().filter(|it| it.may_have_entries && it.unreadable.is_some());
    let readers = Need::new("a reader of entries", unread.map(|it| it.range.clone()).collect());
    needs.iter().chain([&readers]).filter_map(|it| it.loss_in(&all)).collect()
}

/// The archiver's side of a log's names.
#[derive(Clone, Copy, Debug)]
pub struct Own<'a> {
    pub cluster: ClusterId,
    pub url: &'a str,
    /// The positions whose archivers run.
    pub live: &'a [String],
}

/// The positions that a log has inherited from before a restore or a recovery. Nothing moves them
/// any more. `left` is the archive's origin, if the log cannot go on filling that.
#[must_use]
pub fn inherited_positions(names: &[Name], own: Own<'_>, left: Option<&Origin>) -> Vec<String> {
    let is_new_cluster = left.is_some_and(|it| it.cluster != own.cluster);
    let known = KnownArchive::all_in(names);
    let is_inherited = |name: &str| match known
        .iter()
        .find(|it| it.positions.iter().any(|(its, _)| its == name))
    {
        Some(it) if it.url == own.url => false,
        Some(it) if left.is_some_and(|left| left.url == it.url) => true,
        Some(it) if !it.records.is_empty() => !it.is_begun_by(own.cluster),
        _ => is_new_cluster && (is_position(name) || name.starts_with(ONCE_PREFIX)),
    };
    let all = names.iter().map(|it| &it.name);
    all.filter(|it| !own.live.contains(it) && is_inherited(it)).cloned().collect()
}

/// The records that the log needs no more once its archive has no origin.
#[must_use]
pub fn inherited_records(names: &[Name], own: Own<'_>, left: Option<&Origin>) -> Vec<String> {
    let is_inherited =
        |it: &Record| it.cluster != own.cluster || left.is_some_and(|left| left.url == it.url);
    Record::all_in(names).into_iter().filter(is_inherited).flat_map(|it| it.names()).collect()
}

/// Completes the archive at `url`, which has all that its log had when it began. `takeover` keeps
/// what one round has checked for the next, and tells of the origin meanwhile.
///
/// # Errors
/// [`ArchiveError`]. The next round continues where this one has stopped.
pub async fn round(
    log: &Client,
    url: &str,
    takeover: Option<&mut Takeover>,
) -> Result<Outcome, ArchiveError> {
    let (cluster, live) = (log.cluster().await?, live_positions(log).await?);
    let own = Own { cluster, url, live: &live };
    let mut left = takeover.as_ref().map(|it| it.origin().clone());
    if let Some(origin) = left.as_ref().filter(|it| it.cluster == cluster)
        && is_continued(origin, log).await?
    {
        left = None;
    }
    release(log, inherited_positions(&log.names().await?, own, left.as_ref())).await?;
    if let Some(takeover) = takeover {
        let gaps = takeover.copy().await?;
        let needs = if gaps.is_empty() { Vec::new() } else { Need::all_of(log).await? };
        let losses = losses(&gaps, &needs);
        if !losses.is_empty() {
            let cause = gaps.into_iter().find_map(|it| it.unreadable);
            return Ok(Outcome::Blocked { losses, cause });
        }
        // Asked after the needs, so that no later restore needs more than they say.
        takeover.finish(&gaps, log.end().await?).await?;
    }
    release(log, inherited_records(&log.names().await?, own, left.as_ref())).await?;
    Ok(Outcome::Done)
}

/// An origin that cannot be read keeps its position. The copying says so, if it needs it.
async fn is_continued(origin: &Origin, log: &Client) -> Result<bool, ArchiveError> {
    match origin.open().await {
        Ok(archive) => archive.is_continued_by(log).await,
        Err(_) => Ok(true),
    }
}

/// A separate archiver may lack the permission. Status then names the positions that are left.
async fn release(log: &Client, names: Vec<String>) -> Result<(), ArchiveError> {
    for name in names {
        match log.release(&name).await {
            Err(error) if error.is_retryable() => return Err(error.into()),
            Ok(()) | Err(_) => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use loglog_proto::Offset;

    use super::*;

    fn range(start: u64, end: u64) -> Range<Offset> {
        Offset::new(start)..Offset::new(end)
    }

    #[test]
    fn a_takeover_passes_only_what_nothing_needs_or_the_origin_lacks_too() {
        let lost = |is_there: bool, may_have_entries, needed: Range<Offset>| {
            let unreadable = is_there.then(|| ArchiveError::Cold { object: String::new() });
            let gap = Gap { range: range(100, 200), unreadable, may_have_entries };
            Loss::lines(&losses(&[gap], &[Need::new("topic 'a'", vec![needed])])).join("; ")
        };
        assert_eq!(lost(false, true, range(0, 100)), "");
        assert_eq!(lost(true, false, range(200, 300)), "");
        assert_eq!(lost(false, false, range(150, 300)), "topic 'a' needs the offsets 150 to 200");
        assert_eq!(
            lost(true, true, range(0, 9)),
            "a reader of entries needs the offsets 100 to 200"
        );
    }

    #[test]
    fn only_what_an_earlier_log_has_left_is_released() {
        let [old, new] = [1, 2].map(|it| ClusterId::new(it).unwrap());
        let record = |cluster, url: &str| Record { cluster, owner: None, url: url.into() }.names();
        let records =
            [record(old, "s3://old"), record(new, "s3://new"), record(new, "s3://second")];
        let cursors = ["old", "new", "second", "unrecorded", "starting"]
            .map(|it| format!("archive/s3://{it}"));
        let cursors = cursors.into_iter().chain(["archived-once/a".into(), "reader".into()]);
        let names: Vec<_> = cursors
            .map(|name| Name { name, offset: Some(7), ..Name::default() })
            .chain(records.concat().into_iter().map(|name| Name { name, ..Name::default() }))
            .collect();
        let own = Own { cluster: new, url: "s3://new", live: &["archive/s3://starting".into()] };
        let [from, to, point] = [Offset::ZERO; 3];
        let origin = |cluster, url: &str| Origin { url: url.to_owned(), cluster, from, to, point };
        assert_eq!(inherited_positions(&names, own, None), ["archive/s3://old"]);
        assert_eq!(
            inherited_positions(&names, own, Some(&origin(old, "s3://old"))),
            ["archive/s3://old", "archive/s3://unrecorded", "archived-once/a"]
        );
        // A log that was put back from a backup keeps its id.
        let second = origin(new, "s3://second");
        assert_eq!(
            inherited_positions(&names, own, Some(&second)),
            ["archive/s3://old", "archive/s3://second"]
        );
        assert_eq!(inherited_records(&names, own, None), records[0]);
        assert_eq!(inherited_records(&names, own, Some(&second)).len(), 2);
    }
}
