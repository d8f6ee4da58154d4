//! LogLog as its users meet it: real processes, real sockets, real files. One story a file.

// Helpers of tests are tests: an unwrap that fails is a test that fails.
#![allow(clippy::unwrap_used, clippy::cast_possible_truncation)]

mod access;
mod admin;
mod admin_command;
mod admin_description;
mod admin_kit;
mod admin_metrics;
mod bad_input;
mod bench;
mod busy_poll;
mod clocks;
mod cluster;
mod conformance;
mod crash;
mod damaged_end;
mod embedded;
mod examples;
mod far_follower;
mod floods;
mod forks;
mod frozen_disk;
mod full_disk;
mod grown;
mod health;
mod histories;
mod holding;
mod hostile;
mod integrity;
mod leases;
mod life;
mod limits;
mod members;
mod named;
mod names;
mod notify;
mod observability;
mod package;
mod page;
mod panics;
mod partitions;
mod peers;
mod pipes;
mod power_cuts;
mod published;
mod python;
mod read_only;
mod recover;
mod repair;
mod retired;
mod rounds;
mod simulated_forks;
mod simulator;
mod slow_follower;
mod snapshots;
mod stranger;
mod strangers;
mod structure;
mod syscalls;
mod thin_lines;
mod unix_socket;
mod upgrades;
mod uploads;
mod writers;

use std::io::Write as _;
use std::process::{Command, Stdio};

use loglog_integration_tests::DaemonOptions;
use tempfile::TempDir;

/// The command line lies beside the daemon. Cargo builds it for the tests in `cli/tests`.
const LOGLOG: &str = {
    let daemon = env!("CARGO_BIN_EXE_loglogd");
    daemon.split_at(daemon.len() - "d".len()).0
};

/// By how much a time may exceed its target. Other tests run beside this one, unless
/// `LOGLOG_ALONE=1` says that the machine is idle.
fn slack() -> u32 {
    if std::env::var_os("LOGLOG_ALONE").is_some() { 1 } else { 10 }
}

/// A daemon's options with its data in a folder of its own.
fn daemon(dir: &TempDir) -> DaemonOptions {
    DaemonOptions::new(env!("CARGO_BIN_EXE_loglogd"), dir.path().join("data"))
        .set("data.free_min=1 MiB")
}

/// What `loglog` prints, given this input. It must succeed.
fn loglog(address: &str, arguments: &[&str], input: &[u8]) -> String {
    let mut child = Command::new(LOGLOG)
        .args(["--endpoints", address])
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    // A command that reads nothing may have ended.
    let _ = child.stdin.take().unwrap().write_all(input);
    let output = child.wait_with_output().unwrap();
    assert!(output.status.success(), "{arguments:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}
