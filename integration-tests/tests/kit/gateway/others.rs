//! What the tests in `gateway::others` share.

use std::process::Command;

use super::{node, run, secured};

/// Node.js in the folder of the scripts, if their packages are installed.
pub(crate) fn javascript() -> Option<Command> {
    let dir = crate::kit::root().join("integration-tests/js");
    if !dir.join("node_modules").exists() {
        println!("skipped: needs `npm install --prefix integration-tests/js`");
        return None;
    }
    let mut node = Command::new("node");
    node.current_dir(dir);
    Some(node)
}

/// Runs `hoarder.js` against a new gateway: one user has `each` unread answers and unfinished bodies
/// on each of its `connections`.
pub(crate) fn assert_outlasts_a_hoarder(connections: usize, each: usize, growth_mib: usize) {
    const SECRET: &str = "a made-up secret of enough characters";
    let Some(mut script) = javascript() else { return };
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let access = format!("[app]\nmay = ['read', 'append']\njwt_secret = '{SECRET}'");
    let gateway = secured(dir.path(), &node, &access);
    script
        .arg("hoarder.js")
        .arg(dir.path())
        .args([&gateway.url, &gateway.process.0.id().to_string()]);
    let numbers = [("CONNECTIONS", connections), ("EACH", each), ("GROWTH_MIB", growth_mib)];
    script.envs(numbers.map(|(name, number)| (name, number.to_string())));
    println!("{}", run(script.env("SECRET", SECRET))[0]);
}
