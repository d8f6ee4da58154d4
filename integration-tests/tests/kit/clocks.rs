//! Gives a process a wrong clock.

use std::collections::BTreeMap;
use std::process::Command;

use loglog_integration_tests::loop_fs::has;

/// What makes a process read `FAKETIME`'s clock. [`None`], with a word why, if that
/// is not installed.
pub(crate) fn preload() -> Option<BTreeMap<String, String>> {
    if !has("faketime") {
        println!("skipped: needs `faketime`, which is not installed");
        return None;
    }
    let output =
        Command::new("faketime").args(["-f", "+0", "env"]).output().expect("faketime runs").stdout;
    let output = String::from_utf8(output).expect("names");
    let library =
        output.lines().find_map(|it| it.strip_prefix("LD_PRELOAD=")).expect("it preloads");
    // No kernel lets the monotonic clock jump.
    let names = ["FAKETIME_DONT_FAKE_MONOTONIC", "DONT_FAKE_MONOTONIC", "FAKETIME_NO_CACHE"];
    let mut environment: BTreeMap<_, _> =
        names.iter().map(|it| ((*it).to_owned(), "1".to_owned())).collect();
    environment.insert("LD_PRELOAD".to_owned(), library.to_owned());
    Some(environment)
}
