//! A data directory that an older version wrote is read and upgraded.

use std::fs;

use loglog_proto::versions::LEVELS;

use crate::kit::daemon;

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
