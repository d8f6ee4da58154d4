//! `loglog append --writer`: an import that is repeated doubles no line.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};

use loglog::{Client, block_on};

use crate::kit::access::Certs;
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
    assert_eq!(import("a\n\nb\n"), (0, 3, String::new()));
    loglog(node.address(), &["append", "-m", "another's"], b"");
    assert_eq!(import("a\n\nb"), (0, 0, skipped("3 lines")));
    assert_eq!(import("a\n\nb\nc\n"), (0, 1, skipped("3 lines")));
    for other in ["a\n", "w\nx\ny\nz\n", "w\nx\ny\nc\nd\n", "a\n\nb\ncut off\nd\n"] {
        let (code, printed, said) = import(other);
        assert!((code, printed) == (1, 0) && said.contains("choose a new name"), "{said}");
    }
    assert_eq!(loglog(node.address(), &["read"], b""), "a\n\nb\nanother's\nc\n");
}

#[test]
fn another_input_with_the_same_last_line_is_refused_after_a_trim_and_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let start = || daemon(&dir).set("segment.bytes_max=64 KiB").start();
    let (node, file) = (start(), dir.path().join("rows"));
    let day = |name: &str, count| -> String {
        (0..count).map(|number| format!("{name} {number:01000}\n\n")).collect()
    };
    assert_eq!(import(node.address(), &file, &day("monday", 100)).0, 0);
    loglog(node.address(), &["append"], day("other", 100).as_bytes());
    loglog(node.address(), &["trim", "--before", "end"], b"");
    drop(node);
    let node = start();
    let names = || loglog(node.address(), &["names", "list"], b"");
    assert!(!loglog(node.address(), &["read"], b"").contains("monday"));

    let (code, printed, said) = import(node.address(), &file, &day("tuesday", 120));
    assert!((code, printed) == (1, 0) && said.contains("choose a new name"), "{said}");
    let (code, printed, _) = import(node.address(), &file, &day("monday", 120));
    assert_eq!((code, printed), (0, 40));
    assert!(names().matches("imported").count() == 1 && names().contains("rows/imported/240-"));

    loglog(node.address(), &["names", "release", "rows"], b"");
    assert!(!names().contains("rows"), "{}", names());
}

#[test]
fn an_import_without_a_receipt_or_with_that_of_a_released_writer_goes_on() {
    let dir = tempfile::tempdir().unwrap();
    let (node, file) = (daemon(&dir).start(), dir.path().join("rows"));
    assert_eq!(import(node.address(), &file, "old\n").0, 0);
    block_on(async {
        let log = Client::connect(node.address()).await.unwrap();
        log.release("rows").await.unwrap();
        let mut writer = log.writer("rows").await.unwrap();
        writer.append_at(1, "a").await.unwrap();
        writer.append_at(2, "b").await.unwrap();
    });
    assert_eq!(import(node.address(), &file, "a\nother\nc\n").0, 1);
    assert_eq!(import(node.address(), &file, "a\nb\nc\n").0, 0);
    assert_eq!(import(node.address(), &file, "other\nb\nc\nd\n").0, 1);
    assert_eq!(loglog(node.address(), &["read"], b""), "old\na\nb\nc\n");
}

#[test]
fn a_last_line_without_a_newline_waits_for_it_or_for_the_flag_finished() {
    let dir = tempfile::tempdir().unwrap();
    let (node, file) = (daemon(&dir).start(), dir.path().join("rows"));
    for (text, line) in [("one\ntw", "line 2 "), ("one\ntwo\nthree", "line 3 ")] {
        let (code, printed, said) = import(node.address(), &file, text);
        assert_eq!((code, printed), (1, 1));
        assert!(said.contains(line) && said.contains("--finished"), "{said}");
    }
    assert!(command(node.address(), &file).args(["-q", "--finished"]).status().unwrap().success());
    assert_eq!(import(node.address(), &file, "one\ntwo\nthree").0, 0);
    assert_eq!(loglog(node.address(), &["read"], b""), "one\ntwo\nthree\n");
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

/// Appends lines as an import does that is killed before it saves a receipt.
fn append_without_receipt(address: &str, lines: &[&'static str]) {
    block_on(async {
        let log = Client::connect(address).await.unwrap();
        let mut writer = log.writer("rows").await.unwrap();
        for line in lines {
            writer.append_at(writer.last().unwrap_or(0) + 1, *line).await.unwrap();
        }
    });
}

#[test]
fn lines_behind_the_last_receipt_are_compared_with_the_log() {
    let dir = tempfile::tempdir().unwrap();
    let (node, file) = (daemon(&dir).start(), dir.path().join("rows"));
    assert_eq!(import(node.address(), &file, "head\n").0, 0);
    append_without_receipt(node.address(), &["monday"]);
    loglog(node.address(), &["append", "-q"], "another's\n".repeat(20_000).as_bytes());
    append_without_receipt(node.address(), &["END"]);
    let (code, printed, said) = import(node.address(), &file, "head\ntuesday\nEND\nmore\n");
    assert!((code, printed) == (1, 0) && said.contains("other lines"), "{said}");
    let (code, printed, said) = import(node.address(), &file, "head\nmonday\nEND\nmore\n");
    assert_eq!((code, printed), (0, 1), "{said}");
}

#[test]
fn trimmed_lines_without_a_receipt_are_skipped_only_with_the_flag_same_input() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("segment.bytes_max=64 KiB").start();
    let file = dir.path().join("rows");
    append_without_receipt(node.address(), &["a", "b"]);
    for _ in 0..2 {
        loglog(node.address(), &["append"], &[b'x'; 70_000]);
    }
    loglog(node.address(), &["trim", "--before", "end"], b"");
    let (code, printed, said) = import(node.address(), &file, "a\nb\nc\n");
    assert!((code, printed) == (1, 0) && said.contains("--same-input"), "{said}");
    assert!(command(node.address(), &file).arg("--same-input").status().unwrap().success());
    let (code, printed, _) = import(node.address(), &file, "a\nb\nc\nd\n");
    assert_eq!((code, printed), (0, 1));
    assert!(loglog(node.address(), &["read"], b"").ends_with("c\nd\n"));
}

#[test]
fn a_client_that_may_only_append_continues_its_import_and_is_refused_a_rotated_file() {
    let certs = Certs::new();
    let node = certs.daemon_with("[rows]\nmay = ['append']").start();
    let (folder, file) = (certs.client("rows"), certs.path("input"));
    let import = |text: &str| {
        std::fs::write(&file, text).unwrap();
        let output = command(node.address(), &file).arg("--tls").arg(&folder).output().unwrap();
        (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap().lines().count())
    };
    assert_eq!(import("monday\nEND\n"), (0, 2));
    assert_eq!(import("tuesday\nEND\n"), (1, 0));
    assert_eq!(import("monday\nEND\n"), (0, 0));
    assert_eq!(import("monday\nEND\nlate\n"), (0, 1));
}
