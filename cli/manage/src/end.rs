//! `loglog end`: where the log ends.

use loglog_cli_common::connect::{Endpoints, stop};
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::output::Output;
use serde_json::json;

#[derive(clap::Args)]
pub struct Args {
    /// Print what one node knows, also if there is no leader. Acknowledged entries may lie behind
    /// that end
    #[arg(long)]
    stale: bool,

    /// Ask the leader and a majority, so that the answer covers everything acknowledged before (the
    /// default)
    #[arg(long, conflicts_with = "stale")]
    linearizable: bool,

    /// Print start and end as JSON
    #[arg(long)]
    json: bool,
}

pub async fn run(args: Args, at: &Endpoints) -> Outcome {
    let client = at.connect().await?;
    let ends = if args.stale { client.known_ends().await } else { client.ends().await };
    let log = ends.map_err(|error| match stop(&error) {
        Stop::Failure(Exit::Unavailable, why) if !args.stale => Stop::new(
            Exit::Unavailable,
            format!("{why}. `loglog end --stale` prints what one node knows"),
        ),
        other => other,
    })?;
    let mut output = Output::new();
    if args.json {
        output.json(&json!({ "start": log.start.get(), "end": log.end.get() }))?;
    } else {
        output.line(log.end)?;
    }
    output.flush()
}
