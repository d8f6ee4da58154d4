//! A client in another language, written from docs/reference/protocol.md alone, against a real
//! node.

use std::process::Command;

use crate::kit::daemon;
use crate::kit::python::has_msgpack;

#[test]
fn a_python_client_appends_reads_and_waits() {
    if !has_msgpack() {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let script = crate::kit::root().join("integration-tests/client.py");
    let output = Command::new("python3").arg(script).arg(node.address()).output().unwrap();
    let said = String::from_utf8_lossy(&output.stdout);
    println!("{said}");
    assert!(output.status.success(), "{said}\n{}", String::from_utf8_lossy(&output.stderr));
    assert!(said.contains("all held"), "{said}");
}
