//! `loglog bench`: measures a log. Only durable acknowledgements count, and acknowledged entries
//! are looked up in the log.
//!
//! This crate is internal and makes no promise: any version may change it. Run `loglog bench`, or
//! use `loglog-client`.

#![cfg_attr(not(test), deny(clippy::print_stderr, clippy::print_stdout))]

mod append;
mod disk;
mod embedded;
mod fill;
mod follow;
mod follower;
mod load;
mod nodes;
mod payload;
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
use loglog_cli_common::connect::Endpoints;
use loglog_cli_common::exit::Outcome;
use loglog_cli_common::online;

#[derive(Subcommand)]
pub enum Bench {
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

/// Runs a benchmark to its end. Not `async`, since a future is compiled in the crate that polls it.
pub fn run(bench: Bench, at: &Endpoints) -> Outcome {
    match bench {
        Bench::Append(args) => online(append::run(&args, at)),
        Bench::Read(args) => online(read::run(&args, at)),
        Bench::Tail(args) => online(tail::run(&args, at)),
        Bench::Follow(args) => online(follow::run(&args, at)),
        Bench::Scale(args) => online(scale::run(&args, at)),
        Bench::Recovery(args) => online(recovery::run(&args, at)),
        Bench::Embedded(args) => online(embedded::run(&args)),
    }
}
