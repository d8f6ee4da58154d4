//! Named writers and cursors: copiers that are killed, others' entries in between, restarts, trims.

use std::io::Read as _;
use std::process::{Command, Stdio};

use loglog::{AppendAtError, Client, block_on};
use loglog_integration_tests::until;

use crate::kit::named::DEADLINE;
use crate::kit::{LOGLOG, daemon};

/// Its name was released and given again, and another process has gone on: that may have copied a
/// part of what the next entry holds.
#[test]
fn s41_a_writer_that_is_known_no_more_appends_nothing_twice() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("segment.bytes_max=1 MiB").start();
    block_on(async {
        let log = Client::connect(node.address()).await.unwrap();
        let mut late = log.writer("rows").await.unwrap();
        late.append_at(100, "1 to 100").await.unwrap();
        log.release("rows").await.unwrap();
        log.append(vec![b'x'; 1 << 20]).await.unwrap();
        let mut other = log.writer("rows").await.unwrap();
        other.append_at(150, "1 to 150").await.unwrap();
        log.trim(log.end().await.unwrap()).await.unwrap();
        for _retry in 0..2 {
            let refused = late.append_range(101..=200, "101 to 200").await;
            assert!(matches!(refused, Err(AppendAtError::Overtaken { last: 150 })), "{refused:?}");
        }
        let place = late.append_at(200, "151 to 200").await.unwrap();
        assert_eq!(other.append_at(200, "151 to 200").await.unwrap(), place, "it is there once");
    });
}

#[test]
fn s41_a_cursor_remembers_how_far_a_reader_got() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let loglog = |arguments: &[&str]| crate::kit::loglog(node.address(), arguments, b"");
    loglog(&["append", "-m", "one"]);
    assert_eq!(loglog(&["tail", "--cursor", "mailer"]), "one\n");
    let end = loglog(&["end"]);
    assert_eq!(loglog(&["tail", "--cursor", "mailer"]), "");
    assert_eq!(loglog(&["end"]), end, "a job that finds nothing new writes nothing");
    loglog(&["append", "-m", "two"]);
    assert_eq!(loglog(&["tail", "--cursor", "mailer"]), "two\n");
    assert!(loglog(&["names", "list"]).contains("mailer  cursor"));
    loglog(&["names", "set", "mailer", "0"]);
    assert_eq!(loglog(&["tail", "--cursor", "mailer"]), "one\ntwo\n");
    loglog(&["names", "release", "mailer"]);
    until("it is forgotten", DEADLINE, || !loglog(&["names", "list"]).contains("mailer"));
}

#[test]
fn a_command_gets_its_whole_entry_though_loglog_is_killed() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    crate::kit::loglog(node.address(), &["append"], &[b'x'; 300_000]);
    let each = ["tail", "--cursor", "mailer", "--each", "kill -9 $PPID; wc -c"];
    let mut tail = Command::new(LOGLOG);
    let output = tail.args(["--endpoints", node.address()]).args(each).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stdout).trim(), "300000");
}

#[test]
fn a_cursor_stays_before_entries_that_the_program_behind_a_pipe_has_not_read() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    crate::kit::loglog(node.address(), &["append"], b"one\ntwo\n");
    let tail = ["tail", "--cursor", "mailer"];
    let mut command = Command::new(LOGLOG);
    command.args(["--endpoints", node.address()]).args(tail).stdout(Stdio::piped());
    let mut broken = command.spawn().unwrap();
    broken.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
    broken.wait().unwrap();
    assert_eq!(crate::kit::loglog(node.address(), &tail, b""), "one\ntwo\n");
    assert_eq!(crate::kit::loglog(node.address(), &tail, b""), "");
}
