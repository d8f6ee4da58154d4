//! Levels: where a log begins, what keeps its level, and how an older directory is upgraded.

use std::fs;

use loglog::{Client, MemoryLog, block_on};
use loglog_proto::versions::LEVELS;

use crate::kit::archives::{Scratch, append, command, ends_with, numbers, run};
use crate::kit::daemon;

#[test]
fn a_new_log_has_level_6_and_its_backup_and_its_archive_open() {
    let level = |log: &Client| block_on(log.status()).unwrap().level;
    assert_eq!(block_on(async { MemoryLog::new().client().status().await }).unwrap().level, 6);
    let dir = Scratch::new();
    let [data, backup, archive, restored] =
        ["data", "backup", "archive", "restored"].map(|name| dir.path(name));
    let (node, log) = dir.node("data", &[]);
    assert_eq!(level(&log), 6);
    append(&log, 0..3);
    run!(0, "archive {archive} --endpoints {}", node.address());
    node.stop();

    run!(0, "backup {data} {backup}");
    let (_node, log) = dir.node("backup", &[]);
    assert_eq!((level(&log), numbers(&log)), (6, vec![0, 1, 2]));

    let description = fs::read_to_string(format!("{archive}/archive.json")).unwrap();
    assert!(description.contains("\"level\":2"), "released programs refuse {description}");
    assert!(run!(0, "restore {archive} {restored}").contains("`loglog upgrade`"));
    let (node, log) = dir.node("restored", &[]);
    run!(0, "upgrade --endpoints {}", node.address());
    assert_eq!((level(&log), numbers(&log)), (6, vec![0, 1, 2]));
}

/// Commit 18eedb1 wrote this directory at level 1: 3,000 numbers, the first of them trimmed.
#[test]
fn a_directory_of_an_older_version_is_read_and_goes_on() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    fs::create_dir(&data).unwrap();
    let old = crate::kit::root().join("integration-tests/releases/18eedb1/data/level-1");
    for file in fs::read_dir(old).unwrap() {
        let file = file.unwrap();
        fs::copy(file.path(), data.join(file.file_name())).unwrap();
    }
    let node = daemon(&dir).start();
    let loglog = |arguments: &[&str]| crate::kit::loglog(node.address(), arguments, b"");
    loglog(&["append", "-m", "3001"]);
    let kept = loglog(&["read"]);
    let numbers: Vec<u32> = kept.lines().map(|line| line.parse().unwrap()).collect();
    assert!(numbers.len() > 100 && numbers.last() == Some(&3001), "{} entries", numbers.len());
    assert!(numbers.is_sorted_by(|one, next| one + 1 == *next));
    loglog(&["upgrade"]);
    assert!(loglog(&["upgrade", "--json"]).contains(&format!("\"level\": {}", LEVELS.newest)));
}
