//! Only a node's start migrates a directory with 32-bit terms, and it says so.

use std::fs;

use loglog_integration_tests::DaemonOptions;

use super::Release;
use super::stored::Stored;
use crate::kit::LOGLOGD;

fn killed_node() -> Stored {
    let release = Release::all().into_iter().find(|it| it.name == "4857736").unwrap();
    Stored::unpack(&release, "node-killed")
}

#[test]
fn commands_read_and_back_up_a_directory_without_migrating_it() {
    let stored = killed_node();
    stored.loglog("backup 1 backup");
    assert_eq!(stored.loglog("read backup"), stored.loglog("read 1"));
    assert!(stored.loglog("verify 1").contains("the next start migrates it"));
    for (name, content) in &stored.files {
        assert!(fs::read(stored.path(name)).unwrap() == *content, "{name} has changed");
    }
}

#[test]
fn a_start_that_migrates_and_then_finds_damage_says_both() {
    let stored = killed_node();
    let (name, content) = stored.files.iter().find(|it| it.0.ends_with(".seg")).unwrap();
    let mut damaged = content.clone();
    damaged[128..134].copy_from_slice(b"damage");
    fs::write(stored.path(name), damaged).unwrap();
    let (status, said) = DaemonOptions::new(LOGLOGD, stored.path("1")).start_refused();
    assert!(!status.success());
    assert!(said.contains("migrated the directory") && said.contains("is damaged"), "{said}");
}
