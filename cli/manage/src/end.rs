//! `loglog end`: where the log ends.

use loglog_cli_common::connect::{Endpoints, stop};
use loglog_cli_common::exit::Outcome;
use loglog_cli_common::output::Output;
use serde_json::json;

#[derive(clap::Args)]
pub struct Args {
    /// Ask the leader and a majority, so that the answer covers everything acknowledged before
    #[arg(long)]
    linearizable: bool,

    /// Print start and end as JSON
    #[arg(long)]
    json: bool,
}

pub async fn run(args: Args, at: &Endpoints) -> Outcome {
    let client = at.connect().await?;
    let ends = if args.linearizable { client.ends().await } else { client.known_ends().await };
    let log = ends.map_err(|error| stop(&error))?;
    let mut output = Output::new();
    if args.json {
        output.json(&json!({ "start": log.start.get(), "end": log.end.get() }))?;
    } else {
        output.line(log.end)?;
    }
    output.flush()
}
