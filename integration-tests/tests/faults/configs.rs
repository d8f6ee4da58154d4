//! The files in `configs` are true, as `promtool` and real file systems judge them.

use std::fs::{self, File};
use std::process::Command;

use loglog_integration_tests::http;
use loglog_integration_tests::loop_fs::{Kind, LoopFs, has};
use rustix::fs::OFlags;

use crate::kit::{daemon, loglog, root};

/// Runs `promtool` in the top of the repository, if it is installed. It must succeed.
fn promtool(arguments: &[&str], input: &str) {
    if !has("promtool") {
        println!("skipped: needs `promtool`, which is not installed");
        return;
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, input).unwrap();
    let mut command = Command::new("promtool");
    command.args(arguments).current_dir(root()).stdin(File::open(&file).unwrap());
    let done = command.output().unwrap();
    let said = [done.stdout, done.stderr].concat();
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&said));
}

#[test]
fn alerts_go_by_cluster() {
    promtool(&["check", "config", "configs/observability/prometheus.yml"], "");
    promtool(&["test", "rules", "integration-tests/alerts-test.yml"], "");
}

/// `promtool check metrics` reads only Prometheus' older format. That has no type `info`, and calls
/// a counter by the name of its samples.
fn in_the_older_format(metrics: &str) -> String {
    let mut text = metrics.to_owned();
    for (name, kind) in metrics.lines().filter_map(|it| it.strip_prefix("# TYPE ")?.split_once(' '))
    {
        let (suffix, older) = match kind {
            "counter" => ("_total", "counter"),
            "info" => ("_info", "gauge"),
            _ => continue,
        };
        text = text
            .replace(&format!("# HELP {name} "), &format!("# HELP {name}{suffix} "))
            .replace(&format!("# TYPE {name} {kind}"), &format!("# TYPE {name}{suffix} {older}"));
    }
    text
}

#[test]
fn promtool_accepts_the_names_units_and_help_of_the_metrics() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("listen.admin=127.0.0.1:0").start();
    loglog(node.address(), &["append"], b"entry\n");
    let metrics = http::get(node.admin(), "/metrics").body;
    assert!(metrics.contains("\nloglog_build_info{"), "{metrics}");
    promtool(&["check", "metrics"], &in_the_older_format(&metrics));
}

/// Whether the process has a file open with `O_DIRECT`.
fn bypasses_the_page_cache(process: u32) -> bool {
    let files = fs::read_dir(format!("/proc/{process}/fdinfo")).unwrap();
    // A file may be closed meanwhile.
    files.filter_map(|file| fs::read_to_string(file.ok()?.path()).ok()).any(|info| {
        let flags = info.lines().find_map(|line| line.strip_prefix("flags:")).unwrap();
        u32::from_str_radix(flags.trim(), 8).unwrap() & OFlags::DIRECT.bits() != 0
    })
}

#[test]
fn the_file_systems_that_default_toml_names_get_direct_io() {
    let text = fs::read_to_string(root().join("configs/default.toml")).unwrap();
    let named = text.split_once("if the file system can (").unwrap().1.split_once(')').unwrap().0;
    for name in named.split(", ") {
        let kind = match name {
            "ext4" => Kind::Ext4,
            "XFS" => Kind::Xfs,
            "btrfs" => Kind::Btrfs,
            _ => panic!("this test cannot make {name}"),
        };
        let dir = tempfile::tempdir().unwrap();
        let Some(_mount) = LoopFs::make(kind, dir.path(), 512 << 20) else { continue };
        let node = daemon(&dir).set("segment.bytes_max=1 MiB").start();
        loglog(node.address(), &["append"], b"entry\n");
        assert!(bypasses_the_page_cache(node.id()), "{name} gets no direct I/O");
    }
}
