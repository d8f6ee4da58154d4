//! What the tests in `examples` share.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use loglog_integration_tests::wait::within;

/// They want some seconds.
const DEADLINE: Duration = Duration::from_secs(100);

/// `cargo test` builds the examples, in a folder beside the programs.
pub(crate) fn program(name: &str) -> PathBuf {
    let path = Path::new(super::LOGLOG).with_file_name("examples").join(name);
    assert!(path.exists(), "{} is not there: cargo build --examples", path.display());
    path
}

/// Runs an example to its end, which must be a good one. Returns what it printed.
pub(crate) fn run(name: &str, endpoints: Option<&str>) -> String {
    let dir = tempfile::tempdir().unwrap();
    let [out, err] = ["out", "err"].map(|name| dir.path().join(name));
    let [to_out, to_err] = [&out, &err].map(|path| std::fs::File::create(path).unwrap());
    let mut child = Command::new(program(name))
        .args(endpoints)
        .env_remove("LOGLOG_ENDPOINTS")
        .current_dir(dir.path())
        .stdin(Stdio::null())
        .stdout(to_out)
        .stderr(to_err)
        .spawn()
        .unwrap();
    let read = |path| std::fs::read_to_string(path).unwrap();
    let ended = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
        within(&format!("{name} ends"), DEADLINE, || child.try_wait().unwrap())
    }));
    let Ok((status, took)) = ended else {
        let _ = child.kill();
        let _ = child.wait();
        panic!("{name} does not end:\n{}{}", read(&out), read(&err));
    };
    let (said, complained) = (read(&out), read(&err));
    println!("{name} took {took:?}:\n{said}");
    assert!(status.success(), "{name} ended with {status}:\n{complained}");
    assert_eq!(complained, "", "{name} has nothing to complain of");
    assert!(said.ends_with("done\n"), "{name} comes to its end");
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 2, "{name} leaves nothing behind");
    said
}

pub(crate) fn has(said: &str, lines: &[&str]) {
    for line in lines {
        assert!(said.contains(line), "'{line}' is missing in:\n{said}");
    }
}
