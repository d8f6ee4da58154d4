//! `loglog recover`: makes a new cluster from the newest log that is left.

use std::path::PathBuf;

use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::identity::draw_identity;
use loglog_cli_common::output::Output;
use loglog_cli_common::table::grouped;
use loglog_cli_common::tell;
use loglog_proto::Offset;
use loglog_proto::limits::WRITER_MEMORY;
use loglog_storage::{BackupError, Finding, NewClusterError, new_cluster, newest};
use serde_json::json;

#[derive(clap::Args)]
#[command(after_help = "\
The new directory is the only member of a new cluster, and has everything from the old one, which is
not changed. Entries that only the lost nodes had are lost. The new cluster refuses the old nodes:
do not start them again for clients.
The steps before and after: docs/operations/backups.md#most-members-are-lost.")]
pub(crate) struct Args {
    /// The data directories of all stopped nodes that are left, or backups. The newest log is taken
    #[arg(required = true)]
    data_dirs: Vec<PathBuf>,

    /// Where to make the new data directory: a directory without a log, made if it does not exist
    to: PathBuf,

    /// If the old directory is damaged, take only what lies before the damage, or after missing
    /// first segments
    #[arg(long)]
    accept_loss: bool,

    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: &Args) -> Outcome {
    let explain = |error| match error {
        NewClusterError::Copy(BackupError::Damaged { finding }) => Stop::new(
            Exit::Damaged,
            format!(
                "{}. If another member has a file of that name and a later segment, put that \
                 file in its place: full segments are equal on all members. If none has, \
                 --accept-loss takes the newest log that is whole, or whole up to its damage",
                damage(&finding)
            ),
        ),
        error => Stop::failed(error.to_string()),
    };
    let from = match &args.data_dirs[..] {
        [only] => only,
        several => newest(several, args.accept_loss).map_err(explain)?.unwrap_or(&several[0]),
    };
    let made = new_cluster(from, &args.to, draw_identity, args.accept_loss).map_err(explain)?;
    let report = made.report;
    let start = report.state.as_ref().map_or(0, |state| state.start.offset.get());
    let node = report.state.as_ref().map_or(0, |state| state.node.get());
    let cluster = report.state.as_ref().map(|state| state.cluster.to_string()).unwrap_or_default();
    warn_of_missing_names(Offset::new(start), report.end);
    let mut output = Output::new();
    if args.json {
        output.json(&json!({
            "from": from.to_string_lossy(),
            "directory": args.to.to_string_lossy(),
            "cluster": cluster,
            "node": node,
            "start": start,
            "end": report.end.get(),
            "entries": report.entries,
            "bytes": report.bytes,
            "damage": made.damage.as_ref().map(damage),
        }))?;
    } else {
        let to = args.to.display();
        if args.data_dirs.len() > 1 {
            output.line(format!("the newest log is in {}", from.display()))?;
        }
        if let Some(finding) = &made.damage {
            output.line(format!("left out because of damage: {}", damage(finding)))?;
        }
        output.line(format!(
            "{to} holds the log from offset {start} to {}, whole and checked: {} entries, {} bytes",
            report.end,
            grouped(report.entries),
            grouped(report.bytes)
        ))?;
        output.line(format!("it is a new cluster, {cluster}, whose only member is node {node}"))?;
        output.line(format!(
            "start it with data.dir = \"{to}\", and without cluster.nodes and cluster.id; \
             then take in others: loglog members add --help"
        ))?;
    }
    output.flush()
}

fn damage(finding: &Finding) -> String {
    let place = finding.offset.map(|offset| format!(" at log offset {offset}")).unwrap_or_default();
    format!("{} is damaged{place}: {}", finding.path.display(), finding.what)
}

/// Leaders write all names once in [`WRITER_MEMORY`] bytes, so a shorter log may lack them.
pub(crate) fn warn_of_missing_names(start: Offset, end: Offset) {
    if start > end.saturating_back(WRITER_MEMORY) {
        tell!("loglog: names from before offset {start} may be missing: check `loglog names list`");
    }
}
