//! `loglog bench`: measures a log. Only durable acknowledgements count, and acknowledged entries
//! are looked up in the log.

mod append;
mod disk;
mod embedded;
mod fill;
mod folder;
mod follow;
mod follower;
mod latency;
mod load;
mod nodes;
mod payload;
mod ports;
mod probe;
mod raw;
mod read;
mod recovery;
mod report;
mod scale;
mod sendfile;
mod tail;
mod tally;
mod target;
mod timer;
mod verify;
mod window;
mod wire;

use clap::Subcommand;

use crate::connect::Endpoints;
use crate::exit::Outcome;

#[derive(Subcommand)]
pub(crate) enum Bench {
    /// Measure durable appends: rate and latency
    Append(append::Args),
    /// Measure bulk reads, next to the most that this machine can send over loopback
    Read(read::Args),
    /// Measure the time from an append to a reader that waits for it
    Tail(tail::Args),
    /// Measure idle followers: what each costs, and how long until all have a new entry
    Follow(follow::Args),
    /// Compare one connection with many appends in flight to many connections with one each
    Scale(scale::Args),
    /// Measure how long a node takes to start with a log of a given size, and how fast it appends
    /// then
    Recovery(recovery::Args),
    /// Compare a node inside the program to the same node over loopback TCP
    Embedded(embedded::Args),
}

pub(crate) async fn run(bench: Bench, at: &Endpoints) -> Outcome {
    match bench {
        Bench::Append(args) => append::run(&args, at).await,
        Bench::Read(args) => read::run(&args, at).await,
        Bench::Tail(args) => tail::run(&args, at).await,
        Bench::Follow(args) => follow::run(&args, at).await,
        Bench::Scale(args) => scale::run(&args, at).await,
        Bench::Recovery(args) => recovery::run(&args, at).await,
        Bench::Embedded(args) => embedded::run(&args).await,
    }
}
