//! `loglog verify`: checks every byte of data directories, and compares them. It needs no node and
//! changes nothing.

mod compare;
mod digest;

use std::path::{Path, PathBuf};

use loglog_proto::Offset;
use loglog_storage::{VerifyReport, verify};
use serde_json::{Value, json};

use crate::archive;
use crate::inspect::check_data_dir;
use compare::{Difference, compare};
use digest::{Digest, committed, digest};
use loglog_cli_common::connect::Endpoints;
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::output::Output;
use loglog_cli_common::table::{counted, facts};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Data directories. If a node runs on one, its last bytes may be half written. If none is
    /// given, the archive in --endpoints is checked
    dirs: Vec<PathBuf>,

    /// Also check that they hold the same log, as the nodes of one cluster do
    #[arg(long)]
    compare: bool,

    /// Print the SHA-256 of the log up to this offset, which is the same on every node. By default
    /// the end of the last entry that is known to be committed in every directory
    #[arg(long, value_name = "OFFSET")]
    to: Option<Offset>,

    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

pub(crate) async fn run(args: &Args, at: &Endpoints) -> Outcome {
    if args.compare && args.dirs.len() < 2 {
        return Err(Stop::new(Exit::Usage, "--compare needs at least two directories"));
    }
    if args.dirs.is_empty() {
        let missing =
            || Stop::new(Exit::Usage, "name a data directory, or an archive in --endpoints");
        return archive::check(at.archive().ok_or_else(missing)?, args.to, args.json).await;
    }
    let mut reports = Vec::new();
    for dir in &args.dirs {
        check_data_dir(dir)?;
        let report = verify(dir).map_err(|failure| Stop::failed(failure.to_string()))?;
        reports.push((dir.as_path(), report));
    }
    let digests = digests(&reports, args.to)?;
    let mut differences = Vec::new();
    // All pairs: two may differ where a third has nothing.
    for (at, first) in reports.iter().enumerate().filter(|_| args.compare) {
        for other in &reports[at + 1..] {
            let found = compare((first.0, &first.1), (other.0, &other.1));
            differences
                .extend(found.map_err(|error| Stop::failed(format!("cannot compare: {error}")))?);
        }
    }
    let mut output = Output::new();
    if args.json {
        let dirs = reports.iter().zip(&digests);
        let dirs: Vec<Value> =
            dirs.map(|((dir, report), digest)| as_json(dir, report, digest.as_ref())).collect();
        let found: Vec<Value> = differences.iter().map(Difference::as_json).collect();
        output.json(&json!({ "directories": dirs, "differences": found }))?;
    } else {
        for ((dir, report), digest) in reports.iter().zip(&digests) {
            output.bytes(as_text(dir, report, digest.as_ref()).as_bytes())?;
        }
        for difference in &differences {
            output.line(difference)?;
        }
        if args.compare && differences.is_empty() {
            output.line("the directories hold the same log, as far as each goes")?;
        }
    }
    output.flush()?;
    let damaged = reports.iter().filter(|(_, report)| !report.is_sound()).count();
    let different = differences.iter().filter(|difference| difference.damage).count();
    match (damaged, different) {
        (0, 0) => Ok(()),
        (0, _) => Err(Stop::new(Exit::Damaged, "the directories do not hold the same log")),
        (count, _) => Err(Stop::new(
            Exit::Damaged,
            format!("{count} of {} directories are damaged", reports.len()),
        )),
    }
}

/// The digest of each directory that has no damage, all up to the same offset.
fn digests(reports: &[(&Path, VerifyReport)], to: Option<Offset>) -> Outcome<Vec<Option<Digest>>> {
    let ends = reports.iter().filter_map(|(dir, report)| Some((dir, committed(report)?)));
    let Some((dir, known)) = ends.min_by_key(|(_, end)| *end) else {
        return Ok(reports.iter().map(|_| None).collect());
    };
    let to = to.unwrap_or(known);
    if to > known {
        let message = format!(
            "entries in {} are known to be committed only up to {known}: choose --to {known} or \
             lower",
            dir.display()
        );
        return Err(Stop::new(Exit::NotFound, message));
    }
    let each =
        reports.iter().map(|(_, report)| committed(report).map(|_| digest(report, to)).transpose());
    each.collect::<Result<_, _>>()
        .map_err(|error| Stop::failed(format!("cannot read the log again: {error}")))
}

fn as_text(dir: &Path, report: &VerifyReport, digest: Option<&Digest>) -> String {
    let unknown = || "unknown".to_owned();
    let state = report.state.as_ref();
    let mut text =
        format!("{}: {}\n", dir.display(), if report.is_sound() { "sound" } else { "DAMAGED" });
    text.push_str(&facts(&[
        ("  cluster", state.map_or_else(unknown, |state| state.cluster.to_string())),
        (
            "  node",
            state.map_or_else(unknown, |state| format!("{} (term {})", state.node, state.term)),
        ),
        (
            "  log",
            format!(
                "{} to {}, mark {}",
                state.map_or_else(unknown, |state| state.start.offset.to_string()),
                report.end,
                report.mark.map_or_else(unknown, |mark| mark.offset.to_string())
            ),
        ),
        (
            "  checked",
            format!(
                "{} in {}, {} in {}",
                counted(report.entries, "entry", "entries"),
                counted(report.batches, "batch", "batches"),
                counted(report.bytes, "byte", "bytes"),
                counted(report.segments.len() as u64, "segment", "segments")
            ),
        ),
        ("  sha256", digest.map_or_else(unknown, Digest::as_text)),
    ]));
    for finding in &report.findings {
        let word = if finding.damage { "DAMAGE" } else { "note" };
        let place = finding.offset.map(|offset| format!(", offset {offset}")).unwrap_or_default();
        text.push_str(&format!("  {word}: {}{place}: {}\n", finding.path.display(), finding.what));
    }
    for path in &report.side_files {
        text.push_str(&format!("  note: {}: kept aside by a recovery\n", path.display()));
    }
    for path in &report.foreign_files {
        text.push_str(&format!("  note: {}: not LogLog's\n", path.display()));
    }
    text
}

fn as_json(dir: &Path, report: &VerifyReport, digest: Option<&Digest>) -> Value {
    let state = report.state.as_ref();
    let findings: Vec<Value> = report
        .findings
        .iter()
        .map(|finding| {
            json!({
                "path": finding.path.to_string_lossy(),
                "offset": finding.offset.map(Offset::get),
                "what": finding.what,
                "damage": finding.damage,
            })
        })
        .collect();
    let names = |paths: &[PathBuf]| {
        paths.iter().map(|path| path.to_string_lossy().into_owned()).collect::<Vec<_>>()
    };
    json!({
        "directory": dir.to_string_lossy(),
        "sound": report.is_sound(),
        "cluster": state.map(|state| state.cluster.to_string()),
        "node": state.map(|state| state.node.get()),
        "term": state.map(|state| state.term.to_string()),
        "start": state.map(|state| state.start.offset.get()),
        "end": report.end.get(),
        "mark": report.mark.map(|mark| mark.offset.get()),
        "segments": report.segments.len(),
        "batches": report.batches,
        "entries": report.entries,
        "bytes": report.bytes,
        "digest": digest.map(Digest::as_json),
        "side_files": names(&report.side_files),
        "foreign_files": names(&report.foreign_files),
        "findings": findings,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use loglog_storage::Finding;

    #[test]
    fn a_finding_names_file_offset_and_weight() {
        let finding = Finding {
            path: "/d/x.seg".into(),
            offset: Some(Offset::new(7)),
            what: "wrong".to_owned(),
            damage: true,
        };
        let mut report = VerifyReport { findings: vec![finding], ..VerifyReport::default() };
        let text = as_text(Path::new("/d"), &report, None);
        assert!(text.starts_with("/d: DAMAGED\n"), "{text}");
        assert!(text.contains("  DAMAGE: /d/x.seg, offset 7: wrong\n"), "{text}");
        assert_eq!(as_json(Path::new("/d"), &report, None)["sound"], false);
        report.findings[0].damage = false;
        assert!(as_text(Path::new("/d"), &report, None).contains("  note: /d/x.seg"));
    }

    #[test]
    fn one_directory_cannot_be_compared() {
        let args = Args { dirs: vec!["/d".into()], compare: true, to: None, json: false };
        assert!(matches!(
            loglog::block_on(run(&args, &Endpoints::of(""))),
            Err(Stop::Failure(Exit::Usage, _))
        ));
    }
}
