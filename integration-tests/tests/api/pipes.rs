//! Output that nobody reads, or that cannot be written: a command ends, and says by its exit code
//! what came of it.

use std::fs::File;
use std::io::{BufRead, BufReader, Write as _};
use std::process::{Child, Command, Stdio};

use loglog_integration_tests::daemon::signal;
use loglog_integration_tests::{RawClient, raw, until};
use loglog_proto::request::RequestBody;

use crate::kit::pipes::DEADLINE;
use crate::kit::{LOGLOGD, daemon, loglog};

/// What a program says of an output that is full, and how it ends.
fn at_full_disk(program: &str, arguments: &[&str]) -> (Option<i32>, String) {
    let full = File::options().write(true).open("/dev/full").unwrap();
    let ended = Command::new(program).args(arguments).stdout(full).output().unwrap();
    (ended.status.code(), String::from_utf8_lossy(&ended.stderr).into_owned())
}

#[test]
fn what_cannot_be_written_is_told_and_is_no_panic() {
    let (node, command) = (LOGLOGD, crate::kit::LOGLOG);
    for (program, arguments) in [
        (node, &["--print-config"][..]),
        (node, &["--help"]),
        (node, &["--version"]),
        (command, &["--help"]),
        (command, &["append", "--help"]),
        (command, &["--version"]),
    ] {
        let (code, said) = at_full_disk(program, arguments);
        assert!(
            code == Some(1) && said.contains("standard output"),
            "{program} {arguments:?}: {code:?} {said}"
        );
    }
}

#[test]
fn an_error_that_cannot_be_written_keeps_its_exit_code() {
    let full = File::options().write(true).open("/dev/full").unwrap();
    let ended =
        Command::new(crate::kit::LOGLOG).args(["verify", "/nonexistent"]).stderr(full).status();
    assert_eq!(ended.unwrap().code(), Some(1));
}

#[test]
fn an_append_whose_offsets_cannot_be_written_says_what_is_in_the_log() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let command = crate::kit::LOGLOG;
    let at = ["--endpoints", node.address()];
    let full = File::options().write(true).open("/dev/full").unwrap();
    let mut append = Command::new(command);
    append.args(at).arg("append").stdin(Stdio::piped()).stdout(full).stderr(Stdio::piped());
    let mut append = append.spawn().unwrap();
    let mut input = append.stdin.take().unwrap();
    let lines = "a line\n".repeat(1000);
    let went_on = (0..5000).all(|_| input.write_all(lines.as_bytes()).is_ok());
    assert!(!went_on, "appended although nobody learns the offsets");
    let ended = append.wait_with_output().unwrap();
    let said = String::from_utf8_lossy(&ended.stderr);
    assert_eq!(ended.status.code(), Some(4), "a script must not append the same again: {said}");
    let read = Command::new(command).args(at).arg("read").output().unwrap().stdout;
    let in_log = read.iter().filter(|byte| **byte == b'\n').count();
    let count = said.split("the first ").nth(1).and_then(|rest| rest.split(' ').next()).unwrap();
    assert_eq!(count.replace(',', "").parse(), Ok(in_log), "{said}");
    let trim = ["--endpoints", node.address(), "trim", "--before", "0"];
    let (code, said) = at_full_disk(command, &trim);
    assert!(
        code == Some(0) && said.contains("done, but cannot write"),
        "a change stands: {code:?} {said}"
    );
    assert!(node.stop().0.success());
}

#[test]
fn a_follower_ends_when_its_reader_has_what_it_wanted() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    RawClient::connect(node.address())
        .ask(RequestBody::Append(raw::append(1, Some("first".into()))));
    let follow = ["--endpoints", node.address(), "tail", "-f"];
    let mut tail: Child =
        Command::new(crate::kit::LOGLOG).args(follow).stdout(Stdio::piped()).spawn().unwrap();
    let mut line = String::new();
    // The reader goes, as `head -n 1` does, and nothing is appended.
    BufReader::new(tail.stdout.take().unwrap()).read_line(&mut line).unwrap();
    assert_eq!(line, "first\n");
    let took = until("tail to end", DEADLINE, || tail.try_wait().unwrap().is_some());
    println!("ended after {took:?}");
    assert!(tail.wait().unwrap().success());
    assert!(node.stop().0.success());
}

#[test]
fn an_interrupted_append_says_what_is_in_the_log() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let mut append = Command::new(crate::kit::LOGLOG);
    append.args(["--endpoints", node.address(), "append"]);
    let mut append =
        append.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut input = append.stdin.take().unwrap();
    input.write_all(b"0\n").unwrap();
    let offsets = append.stdout.take().unwrap();
    assert!(BufReader::new(offsets).lines().next().is_some(), "it appends");
    signal(append.id(), "INT");
    let ended = append.wait_with_output().unwrap();
    let said = String::from_utf8_lossy(&ended.stderr);
    assert_eq!(ended.status.code(), Some(4), "{said}");
    assert!(said.contains("the first 1 entry is in the log, up to offset"), "{said}");
}

#[test]
fn entries_are_read_from_anywhere_and_appended_again_as_they_were() {
    let (one, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (node, copy) = (daemon(&one).start(), daemon(&other).start());
    let (at, copy) = (node.address(), copy.address());
    let offsets = loglog(at, &["append"], b"a\nb\nc\n");
    let offsets: Vec<&str> = offsets.lines().collect();
    loglog(at, &["append", "--whole", "--quiet"], b"\xff\n\0");
    loglog(at, &["append", "--quiet", "-m", "the last"], b"");
    for (arguments, expected) in [
        (&["read", "-n", "2"][..], "a\nb\n"),
        (&["read", "--from", offsets[1], "--to", offsets[2]], "b\n"),
        (&["read", "--from", "-1"], "the last\n"),
        (&["read", "--from", "end"], ""),
        (&["read", "--from", offsets[1], "-n", "2", "--follow"], "b\nc\n"),
        (&["tail", "-n", "1"], "the last\n"),
    ] {
        assert_eq!(loglog(at, arguments, b""), expected, "{arguments:?}");
    }
    assert_eq!(loglog(at, &["tail", "--from", offsets[2], "--hex"], b"").lines().count(), 3);
    let all = loglog(at, &["read", "--json"], b"");
    // Following ends where it was told to, though nothing comes behind that.
    let (_, end) = all.rsplit_once("\"end\":").unwrap();
    let until = ["read", "--from", "-1", "--follow", "--to", end.split(',').next().unwrap()];
    assert_eq!(loglog(at, &until, b""), "the last\n");
    loglog(copy, &["append", "--json", "--quiet"], all.as_bytes());
    let [ours, theirs] = [at, copy].map(|address| loglog(address, &["read", "--hex"], b""));
    assert_eq!(ours, theirs);
}

/// Regression: a job that reads on from its last position stood still, without a word.
#[test]
fn reading_in_portions_gets_past_a_large_entry() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let line = "x".repeat(10_000);
    loglog(node.address(), &["append"], format!("{line}\nshort\n").as_bytes());
    let read = loglog(node.address(), &["read", "--max", "1000"], b"");
    assert_eq!(read, format!("{line}\n"));
}
