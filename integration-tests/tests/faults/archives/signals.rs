//! Signals for process 1 of a container, and for commands that cannot end in order.

use std::fs;
use std::io::Read as _;
use std::os::unix::process::ExitStatusExt as _;
use std::process::{Command, Stdio};

use loglog_integration_tests::daemon::signal;
use loglog_integration_tests::loop_fs::has;
use loglog_integration_tests::until;
use loglog_integration_tests::wait::within;

use crate::kit::archives::{DEADLINE, Running, Scratch, append, command, files};

/// Whether a process has a handler for SIGTERM.
fn handles_sigterm(process: u32) -> Option<bool> {
    let status = fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:"))?;
    Some(u64::from_str_radix(caught.trim(), 16).ok()? & (1 << 14) != 0)
}

#[test]
fn every_command_ends_as_process_1() {
    if std::env::var("LOGLOG_ROOT_TESTS").as_deref() != Ok("1") || !has("unshare") {
        println!("skipped: needs `unshare`; run as root with LOGLOG_ROOT_TESTS=1");
        return;
    }
    let dir = Scratch::new();
    let ((source, _), (target, _)) = (dir.node("edge", &[]), dir.node("core", &[]));
    let (from, to, url) = (source.address(), target.address(), dir.path("archive"));
    let copy = format!("copy {from} {to}");
    let archive = format!("archive {url} --every 5s");
    for line in [&copy, &archive, "tail -f", "read -f -n 1", "tail -f --cursor c --each true"] {
        let mut unshare = Command::new("unshare");
        unshare.args(["--pid", "--kill-child", env!("CARGO_BIN_EXE_loglog")]);
        let mut outer = Running::start(unshare.args(line.split(' ')).args(["--endpoints", from]));
        let children = format!("/proc/{0}/task/{0}/children", outer.0.id());
        let (inner, _) = within("it has a handler", DEADLINE, || {
            let inner = fs::read_to_string(&children).ok()?.trim().parse().ok()?;
            handles_sigterm(inner)?.then_some(inner)
        });
        signal(inner, "TERM");
        // 143 if it has not begun its work yet, or that has an end.
        assert!(matches!(outer.ended().code(), Some(0 | 143)), "{line}");
    }
}

#[test]
fn a_signal_ends_commands_whose_node_or_reader_is_gone() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    let (at, url) = (node.address(), dir.path("archive"));
    append(&log, 0..1000);
    let mut read = command(&format!("read -f --endpoints {at}"));
    let mut blocked = Running::start(read.stdout(Stdio::piped()));
    // It is now in a write that is larger than the pipe.
    blocked.0.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    let archiver =
        Running::start(&mut command(&format!("archive {url} --every 1h --endpoints {at}")));
    until("the first round is done", DEADLINE, || !files(&url, ".part").is_empty());
    node.kill();
    signal(blocked.0.id(), "TERM");
    archiver.stop(5);
    let ended = blocked.ended();
    // Where pages are large, so are pipes.
    assert!(ended.signal() == Some(15) || ended.success(), "{ended}");
}
