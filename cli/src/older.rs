//! Where the older data of a copied data directory lies, for `loglog backup` and `loglog recover`.

use std::ops::{ControlFlow, Range};
use std::time::{Duration, UNIX_EPOCH};

use loglog_archive::{ArchiveError, KnownArchive, Origin};
use loglog_cli_common::exit::{Outcome, Stop};
use loglog_cli_common::moment::in_utc;
use loglog_client::Name;
use loglog_client::checkpoint::{KAFKA, STREAMS};
use loglog_core::log::control::Control;
use loglog_core::log::names::{Named, Statement};
use loglog_platform::clock::unix_ms;
use loglog_proto::entry::Kind;
use loglog_proto::limits::WRITER_MEMORY;
use loglog_proto::{ClusterId, Offset};
use loglog_storage::{Item, VerifyReport, Vfs, inspect_on};
use serde::Serialize;

/// What a copy's names say of the offsets before its start.
#[derive(Debug, Default)]
pub struct Older {
    /// The archive that has them. `None` if the log knows none, or several that cannot be read.
    pub origin: Option<Origin>,
    /// What the command says of them. `None` if there are none, or no archive.
    pub verdict: Option<Verdict>,
}

/// How safe the data is that a copy leaves to an archive.
#[derive(Debug, Serialize)]
pub struct Verdict {
    /// The URLs at which it may lie.
    pub archives: Vec<String>,
    /// Up to this time, in seconds since 1970, none of it expires.
    pub pinned_until: Option<u64>,
    /// Why some of it may be lost, or may expire.
    pub doubt: Option<String>,
}

impl Verdict {
    /// For a copy that begins at `start`.
    pub(crate) fn lines(&self, start: Offset) -> String {
        let place = format!("older data stays in the archive {}", self.archives.join(" or "));
        let check = "`loglog archive check` reads it";
        match (&self.doubt, self.pinned_until) {
            (Some(why), _) => format!("{place}, and may NOT BE WHOLE before offset {start}: {why}"),
            (None, Some(until)) => {
                let until = in_utc(UNIX_EPOCH + Duration::from_secs(until));
                format!("{place}, where it is listed, and pinned until {until}. {check}")
            }
            (None, None) => format!("{place}. {check}"),
        }
    }
}

/// The names of the log that `report` describes, and whether a gateway has a hold.
fn names_in(disk: &dyn Vfs, report: &VerifyReport) -> Outcome<(Vec<Name>, bool)> {
    let mut statements = Vec::<Statement>::new();
    let remembered = report.end.saturating_back(WRITER_MEMORY);
    for segment in report.segments.iter().rev().take_while(|it| it.end > remembered) {
        let mut found = Vec::new();
        inspect_on(disk, &segment.path, &mut |item| {
            if let Item::Entry(entry) = item
                && entry.kind == Kind::Control
                && entry.end() <= report.end
                && let Ok(Control::Names(statement)) = Control::decode(entry.payload)
            {
                found.push(statement);
            }
            ControlFlow::Continue(())
        })
        .map_err(|error| Stop::failed(error.to_string()))?;
        statements.splice(..0, found);
        if statements.iter().any(|it| it.is_full) {
            break;
        }
    }
    let mut all = std::collections::BTreeMap::new();
    for Statement { is_full, names } in statements {
        if is_full {
            all.clear();
        }
        all.extend(names);
    }
    let has_gateway = [KAFKA, STREAMS].iter().any(|it| all.get(*it).is_some_and(Option::is_some));
    let listed = all.into_iter().filter_map(|(name, named)| {
        let offset = match named? {
            Named::Cursor(at) | Named::Opened(at) | Named::OfAll(at) => Some(at.get()),
            Named::Writer { .. } | Named::Held { .. } => None,
        };
        Some(Name { name, offset, ..Name::default() })
    });
    Ok((listed.collect(), has_gateway))
}

/// For whom a copy's older data is pinned, and for how long.
#[derive(Clone, Copy)]
pub(crate) struct Pin {
    pub(crate) holder: ClusterId,
    pub(crate) time: Duration,
}

impl Older {
    /// For the copy of the log `cluster` that `report` describes. Only the data of topics and
    /// streams is pinned, since entries expire only where an operator has asked for that.
    pub(crate) async fn of(
        disk: &dyn Vfs,
        report: &VerifyReport,
        cluster: ClusterId,
        pin: Pin,
    ) -> Outcome<Self> {
        let log = report.state.as_ref().map_or(Offset::ZERO, |it| it.start.offset)..report.end;
        let (names, has_gateway) = names_in(disk, report)?;
        let mut known = KnownArchive::all_in(&names);
        // An earlier log's archive is reached through this log's own.
        if known.iter().any(|it| it.is_begun_by(cluster)) {
            known.retain(|it| it.records.is_empty() || it.is_begun_by(cluster));
        }
        let archives: Vec<_> = known.iter().map(|it| it.url.clone()).collect();
        let mut older = Self { origin: unseen_origin(&known, cluster, &log), verdict: None };
        if known.is_empty() || log.start == Offset::ZERO {
            return Ok(older);
        }
        let mut verdict = Verdict { archives, pinned_until: None, doubt: None };
        if has_gateway {
            match loglog_upkeep::origin::of_copy(&known, cluster, log).await {
                Ok(Some(origin)) => {
                    verdict = secure(&origin, pin).await;
                    older.origin = Some(origin);
                }
                Ok(None) => {}
                Err(ArchiveError::Origin { url, why }) => {
                    verdict.doubt = Some(format!("{url} cannot be read from here: {why}"));
                }
                Err(error) => return Err(error.into()),
            }
        }
        Ok(Self { verdict: Some(verdict), ..older })
    }
}

/// The origin by the names alone, if they leave no choice.
fn unseen_origin(
    known: &[KnownArchive],
    cluster: ClusterId,
    log: &Range<Offset>,
) -> Option<Origin> {
    let [KnownArchive { url, records, .. }] = known else { return None };
    let cluster = records.first().map_or(cluster, |it| it.cluster);
    let (from, to, point) = (Offset::ZERO, log.start, log.end);
    Some(Origin { url: url.clone(), cluster, from, to, point })
}

/// Pins what a copy needs of `origin`, and then looks whether that is still there.
async fn secure(origin: &Origin, Pin { holder, time }: Pin) -> Verdict {
    let until = (Duration::from_millis(unix_ms()).saturating_add(time)).as_secs();
    let unpinned = origin.pin_for(holder, time).await.err();
    let lack = match origin.open().await {
        Ok(archive) if archive.earliest_point() > origin.point => {
            Some("this copy is older than archive.keep allows".to_owned())
        }
        Ok(archive) => {
            let gaps = loglog_archive::gaps_in(origin.from..origin.to, archive.ranges());
            gaps.first().map(|it| ArchiveError::Hole { from: it.start, to: it.end }.to_string())
        }
        Err(error) => Some(error.to_string()),
    };
    Verdict {
        archives: vec![origin.url.clone()],
        pinned_until: unpinned.is_none().then_some(until),
        doubt: lack.or(unpinned.map(|why| format!("it is not pinned, so it may expire: {why}"))),
    }
}
