//! `loglog backup`: copies a node's data directory, also while the node runs.

use std::path::PathBuf;

use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::output::Output;
use loglog_cli_common::table::grouped;
use loglog_storage::{BackupError, backup};
use serde_json::json;

#[derive(clap::Args)]
#[command(after_help = "\
The copy has everything that the node had committed when the copying began. Every byte is checked.
How to restore it: docs/operations/backups.md#restore-it.")]
pub(crate) struct Args {
    /// The node's data directory (data.dir) on this machine. The node may be running
    data_dir: PathBuf,

    /// Where to write the copy: a directory without a log, made if it does not exist
    to: PathBuf,

    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: &Args) -> Outcome {
    let report = backup(&args.data_dir, &args.to).map_err(|error| match error {
        BackupError::Damaged { .. } => {
            Stop::new(Exit::Damaged, format!("this is no backup: {error}"))
        }
        error => Stop::failed(error.to_string()),
    })?;
    let start = report.state.map_or(0, |state| state.start.offset.get());
    let mut output = Output::new();
    if args.json {
        output.json(&json!({
            "directory": args.to.to_string_lossy(),
            "start": start,
            "end": report.end.get(),
            "entries": report.entries,
            "bytes": report.bytes,
        }))?;
    } else {
        output.line(format!(
            "{} holds the log from offset {start} to {}, whole and checked: {} entries, {} bytes",
            args.to.display(),
            report.end,
            grouped(report.entries),
            grouped(report.bytes)
        ))?;
    }
    output.flush()
}
