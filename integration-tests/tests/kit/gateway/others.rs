//! What the tests in `gateway::others` share.

use std::process::Command;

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
