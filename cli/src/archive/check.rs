//! `loglog archive check`: reads every byte of an archive, and says whether a restore would be whole.

use loglog::units::about_bytes;
use loglog_archive::{Archive, ArchiveError, Scanned};
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::notices::Notices;
use loglog_cli_common::output::Output;
use loglog_cli_common::table::{counted, facts};
use loglog_proto::{Length, Offset};
use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::progress::progress;
use loglog_upkeep::needs::{Loss, Needs};

/// Checks every byte of an archive, and prints the SHA-256 of its log up to `to`.
pub(crate) async fn check(url: &str, to: Option<Offset>, as_json: bool) -> Outcome {
    let archive = Archive::open(url).await?;
    let (start, end, segments) =
        (archive.unexpired_start(), archive.range().end, archive.segments());
    let to = to.unwrap_or(end);
    if !(start..=end).contains(&to) {
        return Err(Stop::new(Exit::NotFound, format!("choose --to between {start} and {end}")));
    }
    let holes = archive.holes().into_iter();
    let mut errors: Vec<_> =
        holes.map(|it| ArchiveError::Hole { from: it.start, to: it.end }).collect();
    let bar = progress(Some(archive.stored_bytes()), false);
    let (mut hash, mut unhashed) = (Sha256::new(), to - start);
    let (mut before, mut entries) = (None::<Scanned>, 0);
    let mut damaged = Vec::new();
    for segment in &segments {
        let before_it = before.take().filter(|before| before.end >= segment.start);
        let scanning = async {
            let mut scan = archive.scan(segment.clone()).await?;
            before_it.iter().try_for_each(|it| archive.check_chain(it, &scan.scanned().header))?;
            while let Some(bytes) = scan.next().await? {
                let length = if segment.start < start { 0 } else { bytes.len() };
                let hashed = unhashed.min(Length::of(length));
                hash.update(&bytes[..hashed.as_usize()]);
                unhashed = Length::new(unhashed.get() - hashed.get());
                bar.inc(bytes.len() as u64);
            }
            Ok::<_, ArchiveError>(scan.scanned())
        };
        match scanning.await {
            Ok(scanned) => (before, entries) = (Some(scanned), entries + scanned.entries),
            Err(error) if error.is_retryable() => return Err(error.into()),
            // The segment has expired during the check.
            Err(ArchiveError::Expired { .. }) if segment.end <= archive.unexpired_start() => {}
            Err(error @ ArchiveError::Cold { .. }) => errors.push(error),
            Err(error) => {
                errors.push(error);
                damaged.push(segment.clone());
            }
        }
    }
    let mut kept = segments.clone();
    for segment in archive.thinned() {
        match archive.read_back(segment.start).await {
            Ok(ranges) => {
                bar.inc(ranges.iter().map(|it| (it.end - it.start).get()).sum());
                kept.extend(ranges);
            }
            Err(ArchiveError::Expired { .. }) => {}
            Err(error) => {
                damaged
                    .extend(matches!(error, ArchiveError::Damaged { .. }).then(|| segment.clone()));
                errors.push(error);
                kept.push(segment);
            }
        }
    }
    // A segment that is not sealed has its parts counted here.
    errors.retain(|it| !matches!(it, ArchiveError::Cold { object } if object.ends_with(".part")));
    errors.extend(archive.check_parts().await);
    bar.finish_and_clear();
    if let Some(error) = errors.iter().find(|error| error.is_retryable()) {
        return Err(error.clone().into());
    }
    let cold: Vec<_> =
        errors.extract_if(.., |it| matches!(it, ArchiveError::Cold { .. })).collect();
    let unchecked = cold.first().map(|first| {
        format!(
            "{first}. Not checked for this reason: {}",
            counted(cold.len() as u64, "object", "objects")
        )
    });
    match unchecked {
        Some(why) if errors.is_empty() => {
            return Err(Stop::failed(format!("{why}. All others are sound")));
        }
        Some(why) => Notices::new(&bar).always(why),
        None => {}
    }
    let mut findings: Vec<String> = errors.iter().map(ToString::to_string).collect();
    findings.dedup();
    let is_sound = findings.is_empty();
    let losses = match Needs::of(&archive, end).await {
        Ok(needs) => needs.losses(&archive, &damaged, kept),
        // The findings say why the names cannot be read.
        Err(error) if !is_sound && !error.is_retryable() => Vec::new(),
        Err(error) => return Err(error.into()),
    };
    let is_whole = is_sound && losses.is_empty();
    let hex = || hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    let sha256 = is_sound.then(hex);
    let cluster = archive.description().cluster.to_string();
    let mut output = Output::new();
    if as_json {
        output.json(&json!({
            "archive": url, "sound": is_sound, "cluster": cluster, "start": start, "end": end,
            "segments": segments.len(), "entries": entries, "sha256": sha256, "findings": findings,
            "whole": is_whole, "missing": losses, "stored_bytes": archive.stored_bytes(),
            "earliest_end": archive.earliest_point().max(start),
        }))?;
    } else {
        let verdict = match (is_sound, is_whole) {
            (true, true) => "sound",
            (true, false) => "INCOMPLETE",
            (false, _) => "DAMAGED",
        };
        output.line(format!("{url}: {verdict}"))?;
        let entries = counted(entries, "entry", "entries");
        let segments = counted(segments.len() as u64, "segment", "segments");
        let log = format!("{start} to {end}, {entries} in {segments}");
        let mut rows = vec![("  cluster", cluster), ("  log", log)];
        rows.extend(sha256.map(|hex| ("  sha256", format!("{hex} of {start} to {to}"))));
        if archive.range().start < start {
            let (stored, point) = (about_bytes(archive.stored_bytes()), archive.earliest_point());
            let text =
                format!("a restore must end at offset {point} or later; {stored} are stored");
            rows.push(("  expiry", text));
        }
        rows.extend(findings.into_iter().map(|finding| ("  found", finding)));
        rows.extend(Loss::lines(&losses).into_iter().map(|loss| ("  missing", loss)));
        rows.extend(
            is_whole
                .then(|| ("  restore", format!("would be whole, from offset {start} to {end}"))),
        );
        output.bytes(facts(&rows).as_bytes())?;
    }
    output.flush()?;
    let problem = if is_sound {
        "a restore would not be whole"
    } else {
        "the archive is damaged or has holes"
    };
    let advice = format!(
        "{problem}: put the segment files there from a node or a backup that still has them"
    );
    let stale = ". If you have deleted that data since, run `loglog-kafka checkpoint`";
    let advice = if is_sound { advice + stale } else { advice };
    is_whole.then_some(()).ok_or_else(|| Stop::new(Exit::Damaged, advice))
}
