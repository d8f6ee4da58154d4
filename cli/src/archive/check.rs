//! `loglog archive check`: says whether a restore would be whole, and whether an old archive may go.

use loglog::units::about_bytes;
use loglog_archive::Archive;
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::output::Output;
use loglog_cli_common::table::{counted, facts};
use loglog_cli_common::tell;
use loglog_proto::{Length, Offset};
use loglog_upkeep::check::{Check, OriginState, OriginVerdict, Read, Report};
use loglog_upkeep::needs::Loss;
use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::progress::progress;

/// Checks every byte of an archive, and prints the SHA-256 of its log up to `to`.
pub(crate) async fn check(url: &str, to: Option<Offset>, as_json: bool) -> Outcome {
    let check = Check::open(url).await?;
    let archive = &check.archive;
    let (start, end, segments) =
        (archive.unexpired_start(), archive.range().end, archive.segments().len() as u64);
    let to = to.unwrap_or(end);
    if !(start..=end).contains(&to) {
        return Err(Stop::new(Exit::NotFound, format!("choose --to between {start} and {end}")));
    }
    let bar = progress(Some(archive.stored_bytes()), false);
    let (mut hash, mut unhashed) = (Sha256::new(), to - start);
    let reading = check.run(|read| match read {
        Read::Entries(base, bytes) => {
            let hashed = unhashed.min(Length::of(if base < start { 0 } else { bytes.len() }));
            hash.update(&bytes[..hashed.as_usize()]);
            unhashed = Length::new(unhashed.get() - hashed.get());
            bar.inc(bytes.len() as u64);
        }
        Read::Thin(bytes) => bar.inc(bytes),
    });
    let report = reading.await;
    bar.finish_and_clear();
    let report = report?;
    if let Some(first) = report.cold.first() {
        let count = counted(report.cold.len() as u64, "object", "objects");
        let why = format!("{first}. Not checked for this reason: {count}");
        if report.findings.is_empty() {
            return Err(Stop::failed(format!("{why}. All others are sound")));
        }
        tell!("loglog: {why}");
    }
    let mut findings: Vec<String> = report.findings.iter().map(ToString::to_string).collect();
    findings.dedup();
    let (is_sound, is_whole) = (findings.is_empty(), report.is_whole());
    let hex = || hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    let sha256 = is_sound.then(hex);
    let cluster = archive.description().cluster.to_string();
    let mut output = Output::new();
    if as_json {
        let origin = report
            .origin
            .as_ref()
            .map(|it| json!({"url": it.url, "needed": it.is_needed(), "may_go": it.may_go()}));
        output.json(&json!({
            "archive": url, "sound": is_sound, "cluster": cluster, "start": start, "end": end,
            "segments": segments, "entries": report.entries, "sha256": sha256,
            "findings": findings, "whole": is_whole, "missing": report.losses,
            "stored_bytes": archive.stored_bytes(),
            "earliest_end": archive.earliest_point().max(start), "origin": origin,
        }))?;
    } else {
        let verdict = match (is_sound, is_whole) {
            (true, true) => "sound",
            (true, false) => "INCOMPLETE",
            (false, _) => "DAMAGED",
        };
        output.line(format!("{url}: {verdict}"))?;
        let entries = counted(report.entries, "entry", "entries");
        let log =
            format!("{start} to {end}, {entries} in {}", counted(segments, "segment", "segments"));
        let mut rows = vec![("  cluster", cluster), ("  log", log)];
        rows.extend(sha256.map(|hex| ("  sha256", format!("{hex} of {start} to {to}"))));
        rows.extend(expiry(archive, start).map(|text| ("  expiry", text)));
        rows.extend(findings.into_iter().map(|finding| ("  found", finding)));
        rows.extend(Loss::lines(&report.losses).into_iter().map(|loss| ("  missing", loss)));
        if is_whole {
            rows.push(("  restore", format!("would be whole, from offset {start} to {end}")));
        }
        rows.extend(report.origin.as_ref().map(|it| ("  origin", advice_on(it))));
        output.bytes(facts(&rows).as_bytes())?;
    }
    output.flush()?;
    outcome(&report)
}

fn expiry(archive: &Archive, start: Offset) -> Option<String> {
    let (stored, point) = (about_bytes(archive.stored_bytes()), archive.earliest_point());
    (archive.range().start < start)
        .then(|| format!("a restore must end at offset {point} or later; {stored} are stored"))
}

fn advice_on(OriginVerdict { url, state }: &OriginVerdict) -> String {
    match state {
        OriginState::Needed => format!("keep {url}: not all of it is copied yet"),
        OriginState::Unproven => {
            format!("keep {url}: this archive has not shown yet that it has all")
        }
        OriginState::Kept(why) => format!("this log needs nothing of {url}. Keep it, since {why}"),
        OriginState::Replaced => {
            format!("{url} may go, unless a cluster still uses it, or you need older backups")
        }
    }
}

fn outcome(report: &Report) -> Outcome {
    let mut cure =
        "put the segment files there from a node or a backup that still has them".to_owned();
    if let Some(OriginVerdict { url, state: OriginState::Unproven }) = &report.origin {
        cure += &format!(
            ". To have older ones copied from {url} again, copy the object former-origin.json to \
             origin.json, and restart the archiver"
        );
    }
    if !report.findings.is_empty() {
        return Err(Stop::new(
            Exit::Damaged,
            format!("the archive is damaged or has holes: {cure}"),
        ));
    }
    if !report.is_whole() {
        let message = format!(
            "a restore would not be whole: {cure}. If you have deleted that data since, run \
             `loglog-kafka checkpoint`"
        );
        return Err(Stop::new(Exit::Damaged, message));
    }
    match &report.origin {
        Some(OriginVerdict { url, state: OriginState::Needed | OriginState::Unproven }) => {
            let message = format!(
                "the archive still needs {url}: try again later, and see `loglog status` if that lasts"
            );
            Err(Stop::new(Exit::Unavailable, message))
        }
        _ => Ok(()),
    }
}
