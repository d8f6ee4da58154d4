//! `loglog append --writer`: an import that is repeated doubles no line.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};

use crate::kit::{LOGLOG, daemon, loglog};

fn command(address: &str, file: &Path) -> Command {
    let mut command = Command::new(LOGLOG);
    command.args(["--endpoints", address, "append", "--writer", "rows"]).arg(file);
    command
}

/// Its exit code, the number of offsets that it prints, and its messages.
fn import(address: &str, file: &Path, text: &str) -> (i32, usize, String) {
    std::fs::write(file, text).unwrap();
    let output = command(address, file).output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap().lines().count();
    (output.status.code().unwrap(), printed, String::from_utf8(output.stderr).unwrap())
}

#[test]
fn an_import_skips_what_the_log_has_and_refuses_another_input() {
    let dir = tempfile::tempdir().unwrap();
    let (node, file) = (daemon(&dir).start(), dir.path().join("rows"));
    let import = |text| import(node.address(), &file, text);
    let skipped = |lines| format!("loglog: skipped {lines} that the log has from writer rows\n");
    assert_eq!(import(""), (0, 0, String::new()));
    assert_eq!(import("a\n\nb"), (0, 3, String::new()));
    loglog(node.address(), &["append", "-m", "another's"], b"");
    assert_eq!(import("a\n\nb\n"), (0, 0, skipped("3 lines")));
    assert_eq!(import("a\n\nb\nc\n"), (0, 1, skipped("3 lines")));
    for other in ["a\n", "w\nx\ny\nz\n", "a\n\nb\ncut off\nd\n"] {
        let (code, printed, said) = import(other);
        assert!((code, printed) == (1, 0) && said.contains("choose a new name"), "{said}");
    }
    assert_eq!(loglog(node.address(), &["read"], b""), "a\n\nb\nanother's\nc\n");
}

#[test]
fn a_pipe_that_breaks_in_a_line_leaves_no_part_of_it() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let mut broken = command(node.address(), Path::new("-")).stdin(Stdio::piped()).spawn().unwrap();
    broken.stdin.take().unwrap().write_all(b"one\ntw").unwrap();
    assert_eq!(broken.wait().unwrap().code(), Some(1));
    loglog(node.address(), &["append", "--writer", "rows"], b"one\ntwo\n");
    assert_eq!(loglog(node.address(), &["read"], b""), "one\ntwo\n");
}

#[test]
fn imports_that_are_killed_and_run_side_by_side_append_each_line_once() {
    let dir = tempfile::tempdir().unwrap();
    let (node, file) = (daemon(&dir).start(), dir.path().join("rows"));
    let mut text: String = (0..30_000).map(|number| format!("row {number}\n")).collect();
    text += &format!("{}\nlast\n", "x".repeat(5 << 20));
    std::fs::write(&file, &text).unwrap();
    for _ in 0..2 {
        let mut killed = command(node.address(), &file).stdout(Stdio::piped()).spawn().unwrap();
        BufReader::new(killed.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
        killed.kill().unwrap();
        killed.wait().unwrap();
    }
    let both = [(); 2].map(|()| command(node.address(), &file).arg("-q").spawn().unwrap());
    assert_eq!(both.map(|mut it| it.wait().unwrap().success()), [true; 2]);
    assert!(loglog(node.address(), &["read"], b"") == text);
}
