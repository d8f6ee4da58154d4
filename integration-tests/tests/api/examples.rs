//! The README's first session, and the quick examples.

use std::path::Path;
use std::process::Command;

use crate::kit::daemon;
use crate::kit::examples::{has, key_value_tells, run};

#[test]
fn the_readme_shows_what_its_commands_print() {
    let readme = include_str!("../../../README.md");
    let session = readme.split("```console\n").nth(1).unwrap().split("```").next().unwrap();
    let mut steps = session.split("$ ").skip(1).map(|step| step.split_once('\n').unwrap());
    assert!(steps.next().unwrap().0.starts_with("export PATH"), "the test sets its own");
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let programs = Path::new(crate::kit::LOGLOG).parent().unwrap().to_str().unwrap();
    let path = format!("{programs}:{}", std::env::var("PATH").unwrap());
    let mut count = 0;
    for (command, shown) in steps {
        let output = Command::new("sh")
            .args(["-c", command])
            .env("PATH", &path)
            .env("LOGLOG_ENDPOINTS", node.address())
            .output()
            .unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stdout), shown, "{command}: {output:?}");
        count += 1;
    }
    assert_eq!(count, 3);
}

#[test]
fn key_value() {
    key_value_tells(&run("key_value", None));
}

#[test]
fn audit_trail() {
    let said = run("audit_trail", None);
    has(
        &said,
        &[
            "Lz4: 1000 events",
            "a reader stops: ",
            "200 events are undamaged",
            "is not what was packed",
        ],
    );
}

#[test]
fn bank() {
    has(&run("bank", None), &["the snapshot does not hold the whole state", "with all events: "]);
}
