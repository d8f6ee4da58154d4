//! `loglog fault`: makes an actor of the node fail, for tests, if `debug.faults` allows it.

use loglog_cli_common::connect::{Endpoints, stop};
use loglog_cli_common::exit::Outcome;

#[derive(clap::Args)]
pub struct Args {
    /// The actor's name, as `loglog status` shows it
    actor: String,

    /// How it fails: handler, async or started; or stall:5000 to block it for so many milliseconds
    how: String,
}

pub async fn run(args: Args, at: &Endpoints) -> Outcome {
    let client = at.connect().await?;
    client.fault(args.actor, args.how).await.map_err(|error| stop(&error))
}
