//! A node whose log output nobody reads, and an append that fails midway.

use std::io::{BufRead, BufReader, Write as _};
use std::net::TcpStream;
use std::process::{Command, Stdio};

use loglog_integration_tests::daemon::{freeze, signal};
use loglog_integration_tests::layout::NodeLocation;
use loglog_integration_tests::{RawClient, raw, until};
use loglog_proto::request::RequestBody;
use loglog_proto::response::ResponseBody;

use crate::kit::pipes::DEADLINE;
use crate::kit::{LOGLOGD, daemon};

#[test]
fn a_node_goes_on_after_a_panic_and_ends_though_nobody_reads_its_log() {
    let dir = tempfile::tempdir().unwrap();
    let (_unread, errors) = std::io::pipe().unwrap();
    let mut full = errors.try_clone().unwrap();
    let filling = std::thread::spawn(move || {
        let _ = full.write_all(&[b'.'; 1 << 20]);
    });
    let address = NodeLocation::here().client;
    let settings = [
        format!("data.dir={}", dir.path().display()),
        format!("listen.client={address}"),
        "listen.peer=".to_owned(),
        "listen.admin=".to_owned(),
        "debug.faults=true".to_owned(),
    ];
    let mut node = Command::new(LOGLOGD);
    for setting in &settings {
        node.args(["--set", setting]);
    }
    let mut node = node.stderr(errors).spawn().unwrap();
    until("it listens", DEADLINE, || TcpStream::connect(&address).is_ok());
    let fault = RequestBody::Fault { actor: "consensus".to_owned(), how: "handler".to_owned() };
    RawClient::connect(&address).ask(fault);
    let append = raw::append(1, Some("after the panic".into()));
    until("an append", DEADLINE, || {
        let answer = RawClient::connect(&address).ask(RequestBody::Append(append.clone()));
        matches!(answer, ResponseBody::Appended(_))
    });
    signal(node.id(), "TERM");
    let took = until("the node to end", DEADLINE, || node.try_wait().unwrap().is_some());
    println!("ended after {took:?}");
    assert!(node.wait().unwrap().success());
    drop(_unread);
    filling.join().unwrap();
}

/// Regression: after an outage lines were missing in the middle of the file's copy.
#[test]
fn lines_behind_a_failed_one_are_not_appended() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let at = ["--endpoints", node.address()];
    let mut append = Command::new(crate::kit::LOGLOG);
    append.args(at).args(["append", "--timeout", "1 s"]);
    let mut append =
        append.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let (mut input, offsets) = (append.stdin.take().unwrap(), append.stdout.take().unwrap());
    input.write_all(b"0\n").unwrap();
    assert!(BufReader::new(offsets).lines().next().is_some(), "it appends");
    // More than one budget of the pipeline, so that lines wait when the first ones fail.
    let feed = std::thread::spawn(move || {
        let lines: String = (1..400_000).map(|line| format!("{line}\n")).collect();
        let _ = input.write_all(lines.as_bytes());
    });
    freeze(node.id());
    until("it gives up", DEADLINE, || append.try_wait().unwrap().is_some());
    signal(node.id(), "CONT");
    feed.join().unwrap();
    assert_eq!(append.wait().unwrap().code(), Some(4), "some of the lines may be in the log");
    let read = Command::new(crate::kit::LOGLOG).args(at).arg("read").output().unwrap();
    let lines = String::from_utf8(read.stdout).unwrap();
    assert!(lines.lines().enumerate().all(|(at, line)| line == at.to_string()), "a gap: {lines}");
}
