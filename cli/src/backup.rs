//! `loglog backup`: copies a node's data directory, also while the node runs.

use std::path::{Path, PathBuf};
use std::time::Duration;

use loglog::units::parse_duration;
use loglog_archive::Origin;
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::identity::draw_identity;
use loglog_cli_common::output::Output;
use loglog_cli_common::table::grouped;
use loglog_proto::Offset;
use loglog_storage::{BackupError, OsVfs, VerifyReport, Vfs};
use serde_json::json;

use crate::older::{Older, Pin, Verdict};

#[derive(clap::Args)]
#[command(after_help = "\
The copy has everything that the node had committed when the copying began. Every byte is checked.
Older data of topics and streams stays in the archive, so give the command its credentials.
How to restore it: docs/operations/recovery.md#restore-a-backup.")]
pub(crate) struct Args {
    /// The node's data directory (data.dir) on this machine. The node may be running
    data_dir: PathBuf,

    /// Where to write the copy: a directory without a log, made if it does not exist
    to: PathBuf,

    /// For how long the archive keeps the older data that the copy needs, whatever archive.keep says
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "30d")]
    pin: Duration,

    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Makes a backup on a simulated `disk`. Returns what the command says of its older data.
///
/// # Errors
/// What the command would say.
pub async fn backup_on(disk: &dyn Vfs, from: &Path, to: &Path) -> Result<Option<Verdict>, String> {
    Ok(make(disk, from, to, Origin::PINNED_FOR).await.map_err(crate::restore::message_of)?.1)
}

async fn make(
    disk: &dyn Vfs,
    from: &Path,
    to: &Path,
    time: Duration,
) -> Outcome<(VerifyReport, Option<Verdict>)> {
    let report = loglog_storage::backup_on(disk, from, to).map_err(|error| match error {
        BackupError::Damaged { .. } => {
            Stop::new(Exit::Damaged, format!("this is no backup: {error}"))
        }
        error => Stop::failed(error.to_string()),
    })?;
    let Some(state) = report.state.as_ref().filter(|it| it.start.offset > Offset::ZERO) else {
        return Ok((report, None));
    };
    let pin = Pin { holder: draw_identity(state.cluster).0, time };
    let older = Older::of(disk, &report, state.cluster, pin).await?;
    Ok((report, older.verdict))
}

pub(crate) async fn run(args: &Args) -> Outcome {
    let (report, older) = make(&OsVfs::default(), &args.data_dir, &args.to, args.pin).await?;
    let start = report.state.map_or(Offset::ZERO, |state| state.start.offset);
    let mut output = Output::new();
    if args.json {
        output.json(&json!({
            "directory": args.to.to_string_lossy(),
            "start": start,
            "end": report.end.get(),
            "entries": report.entries,
            "bytes": report.bytes,
            "older": older,
        }))?;
    } else {
        output.line(format!(
            "{} holds the log from offset {start} to {}, {}: {} entries, {} bytes",
            args.to.display(),
            report.end,
            if older.is_some() { "checked" } else { "whole and checked" },
            grouped(report.entries),
            grouped(report.bytes)
        ))?;
        if let Some(older) = older {
            output.line(older.lines(start))?;
        }
    }
    output.flush()
}
