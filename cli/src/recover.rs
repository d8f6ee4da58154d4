//! `loglog recover`: makes a new cluster from the newest log that is left.

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use loglog_archive::Origin;
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::identity::draw_identity;
use loglog_cli_common::output::Output;
use loglog_cli_common::table::grouped;
use loglog_cli_common::tell;
use loglog_proto::limits::WRITER_MEMORY;
use loglog_proto::{ClusterId, Offset};
use loglog_storage::{
    BackupError, Finding, Item, NewCluster, NewClusterError, NewIdentity, Vfs, inspect,
    new_cluster_on, newest,
};
use serde_json::json;

use crate::older::{Older, Pin};
use crate::parts::restored::write_origin;
use crate::restore::target::Target;
use crate::restore::{message_of, on_the_old_archive};

#[derive(clap::Args)]
#[command(after_help = "\
The new directory is the only member of a new cluster, and has everything from the old one, which is
not changed. Entries that only the lost nodes had are lost. The new cluster refuses the old nodes:
do not start them again for clients.
The steps before and after: docs/operations/recovery.md#most-members-are-lost.")]
pub(crate) struct Args {
    /// The data directories of all stopped nodes that are left, or backups. The newest log is taken.
    /// Without --config, the last one is where to make the new data directory: a directory without
    /// a log, made if it does not exist
    #[arg(required = true)]
    data_dirs: Vec<PathBuf>,

    /// Make the directory of the node with this configuration. Once it runs, it takes in the other
    /// nodes of its cluster.nodes
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,

    /// If the old directory is damaged, take only what lies before the damage, or after missing
    /// first segments
    #[arg(long)]
    accept_loss: bool,

    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

fn explain(error: NewClusterError) -> Stop {
    match error {
        NewClusterError::Copy(BackupError::Damaged { finding }) => Stop::new(
            Exit::Damaged,
            format!(
                "{}. If another member has a file of that name and a later segment, put that file \
                 in its place: full segments are equal on all members. If none has, --accept-loss \
                 takes the newest log that is whole, or whole up to its damage",
                damage(&finding)
            ),
        ),
        error => Stop::failed(error.to_string()),
    }
}

/// Recovers `from` into `to` of a simulated `disk`, for parts that keep their files in `parts_dir`.
///
/// # Errors
/// What the command would say.
pub async fn recover_on(
    disk: Arc<dyn Vfs>,
    from: &Path,
    to: &Path,
    parts_dir: &Path,
) -> Result<Older, String> {
    let target = Target { disk, parts_dir: parts_dir.to_owned(), ..Target::at(to.to_owned()) };
    Ok(make(from, &target, false).await.map_err(message_of)?.1)
}

async fn make(from: &Path, target: &Target, accepts_loss: bool) -> Outcome<(NewCluster, Older)> {
    let mut ids = None;
    let identity = |old| {
        let (drawn, incarnation) = draw_identity(old);
        let (cluster, (peer, client)) = (target.cluster.unwrap_or(drawn), target.addresses.clone());
        ids = Some((old, cluster));
        let member = target.is_configured.then_some((target.node, peer, client));
        NewIdentity { cluster, incarnation, member }
    };
    let made = new_cluster_on(&target.disk, from, &target.dir, identity, accepts_loss);
    let (made, (old, holder)) = (made.map_err(explain)?, ids.expect("a new cluster has an id"));
    let pin = Pin { holder, time: Origin::PINNED_FOR };
    let older = Older::of(&*target.disk, &made.report, old, pin).await?;
    if let Some(origin) = &older.origin {
        write_origin(&target.parts_dir, origin)?;
    }
    target.mark_restored()?;
    Ok((made, older))
}

/// The id of the log in `dir`.
fn cluster_of(dir: &Path) -> Outcome<ClusterId> {
    let (file, mut cluster) = (dir.join("meta"), Err("it is not LogLog's".to_owned()));
    inspect(&file, &mut |item| {
        if let Item::Meta { found, .. } = item {
            cluster = found.clone().map(|(state, _)| state.cluster);
        }
        ControlFlow::Break(())
    })
    .map_err(|error| Stop::failed(error.to_string()))?;
    cluster.map_err(|why| Stop::failed(format!("{} cannot be used: {why}", file.display())))
}

pub(crate) async fn run(args: &Args) -> Outcome {
    let (sources, to) = match (&args.config, &args.data_dirs[..]) {
        (Some(_), all) => (all, None),
        (None, [sources @ .., to]) if !sources.is_empty() => (sources, Some(to)),
        (None, _) => {
            let message = "name the new data directory after the old ones, or give --config";
            return Err(Stop::new(Exit::Usage, message));
        }
    };
    let from = match sources {
        [only] => only,
        several => newest(several, args.accept_loss).map_err(explain)?.unwrap_or(&several[0]),
    };
    let target = match &args.config {
        Some(file) => Target::configured(file, None, cluster_of(from)?).await?,
        None => Target::at(to.cloned().unwrap_or_default()),
    };
    let (NewCluster { report, damage: left_out }, older) =
        make(from, &target, args.accept_loss).await?;
    let start = report.state.as_ref().map_or(Offset::ZERO, |state| state.start.offset);
    let node = report.state.as_ref().map_or(0, |state| state.node.get());
    let cluster = report.state.as_ref().map(|state| state.cluster.to_string()).unwrap_or_default();
    warn_of_missing_names(start, report.end);
    if let Some(origin) = &older.origin
        && let Ok(archive) = origin.open().await
        && archive.range().end > report.end
    {
        let (url, end) = (&origin.url, archive.range().end);
        tell!("loglog: {url} reaches further, to offset {end}: `loglog restore` would lose less");
    }
    let (mut output, to) = (Output::new(), target.dir.display());
    if args.json {
        output.json(&json!({
            "from": from.to_string_lossy(),
            "directory": to.to_string(),
            "cluster": cluster,
            "node": node,
            "start": start,
            "end": report.end.get(),
            "entries": report.entries,
            "bytes": report.bytes,
            "damage": left_out.as_ref().map(damage),
            "older": older.verdict,
        }))?;
        return output.flush();
    }
    if sources.len() > 1 {
        output.line(format!("the newest log is in {}", from.display()))?;
    }
    if let Some(finding) = &left_out {
        output.line(format!("left out because of damage: {}", damage(finding)))?;
    }
    output.line(format!(
        "{to} holds the log from offset {start} to {}, {}: {} entries, {} bytes",
        report.end,
        if older.verdict.is_some() { "checked" } else { "whole and checked" },
        grouped(report.entries),
        grouped(report.bytes)
    ))?;
    if let Some(verdict) = &older.verdict {
        output.line(verdict.lines(start))?;
    }
    output.line(format!("it is a new cluster, {cluster}, whose only member is node {node}"))?;
    if target.is_configured {
        output.line("start all nodes: this one passes the log to the others")?;
    } else {
        output.line(format!(
            "start it with data.dir = \"{to}\", and without cluster.nodes and cluster.id; then take \
             in others: loglog members add --help"
        ))?;
    }
    if let Some(origin) = &older.origin {
        output.line(on_the_old_archive(&origin.url, &target))?;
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
