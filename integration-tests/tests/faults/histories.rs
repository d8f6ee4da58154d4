//! What programs are told when their log was put back from an older copy.

use std::io;
use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::Duration;

use bytes::Bytes;
use loglog::{
    ApplyError, Client, Entry, Error, Replica, ReplicaError, ReplicaOptions, StateMachine, block_on,
};
use loglog_integration_tests::cluster::Cluster;
use loglog_integration_tests::http::get;
use loglog_integration_tests::openmetrics::Exposition;
use loglog_integration_tests::wait::until;

use crate::forks::{lines, put_back};
use crate::kit::LOGLOGD;
use crate::kit::forks::copy;

const DEADLINE: Duration = Duration::from_secs(30);

/// Regression: a reader went on at its old place, behind entries that it had never seen, and a
/// writer behind entries that were gone.
#[test]
fn programs_that_follow_a_log_or_append_to_it_are_told_that_it_was_put_back() {
    let mut cluster = Cluster::alone(LOGLOGD);
    let address = cluster.client(1).to_owned();
    let append = |count| {
        let mut command = Command::new(crate::kit::LOGLOG);
        let appended =
            command.args(["--endpoints", &address, "append"]).stdin(lines(count)).output().unwrap();
        assert!(appended.status.success(), "{appended:?}");
    };
    // Two programs go on appending. The copy knows one of them.
    let start = || {
        let appending = Command::new(crate::kit::LOGLOG)
            .args(["--endpoints", &address, "append"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn();
        let mut appending = appending.unwrap();
        (BufReader::new(appending.stdout.take().unwrap()).lines(), appending)
    };
    let append_line = |(offsets, appending): &mut (Lines<BufReader<ChildStdout>>, Child)| {
        appending.stdin.as_mut().unwrap().write_all(b"a line\n").unwrap();
        offsets.next()
    };
    let mut known = start();
    append_line(&mut known).unwrap().unwrap();
    append(9);
    let copied = tempfile::tempdir().unwrap();
    copy(&cluster.data(1), copied.path());
    append(8);
    let mut unknown = start();
    for appending in [&mut known, &mut unknown] {
        append_line(appending).unwrap().unwrap();
    }
    // One has read entries, the other waits for its first one.
    let mut followers = ["20", "0"].map(|count| {
        let mut follower = Command::new(crate::kit::LOGLOG)
            .args(["--endpoints", &address, "tail", "-f", "-n", count])
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        (BufReader::new(follower.stdout.take().unwrap()).lines(), follower)
    });
    assert_eq!(followers[0].0.by_ref().take(20).count(), 20);
    until("both wait for more", DEADLINE, || {
        let metrics = get(&cluster.admin(1), "/metrics").body;
        Exposition::parse(&metrics).unwrap().value("loglog_waiting_reads", &[]) == Some(2.0)
    });
    cluster.kill(1);
    put_back(&cluster, 1, copied.path());
    cluster.restart(1);
    append(50);
    for mut appending in [known, unknown] {
        assert!(append_line(&mut appending).is_none(), "what is before it would be missing");
        let ended = appending.1.wait_with_output().unwrap();
        let said = String::from_utf8_lossy(&ended.stderr);
        let told = said.contains("put back from a copy");
        assert!(ended.status.code() == Some(6) && told, "{ended:?}");
    }
    for (seen, follower) in followers {
        assert_eq!(seen.count(), 0, "it would have missed some");
        let ended = follower.wait_with_output().unwrap();
        let said = String::from_utf8_lossy(&ended.stderr);
        let told = said.contains("put back from a copy");
        assert!(ended.status.code() == Some(6) && told, "{ended:?}");
    }
}

#[derive(Default)]
struct Newest(Bytes);

impl StateMachine for Newest {
    fn apply(&mut self, entry: &Entry) -> Result<(), ApplyError> {
        self.0.clone_from(&entry.payload);
        Ok(())
    }

    fn snapshot(&self, _: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    fn restore(&mut self, _: &mut dyn io::Read) -> io::Result<()> {
        Ok(())
    }
}

/// Regression: a log that was put back had grown to just the place of a state machine, which went
/// on with what was gone.
#[test]
fn a_state_machine_is_told_that_its_log_was_put_back_though_it_has_the_same_length() {
    let mut cluster = Cluster::alone(LOGLOGD);
    let log = block_on(Client::connect(cluster.client(1))).unwrap();
    block_on(log.append("kept")).unwrap();
    let copied = tempfile::tempdir().unwrap();
    copy(&cluster.data(1), copied.path());
    // As long as the entry that begins a term, and another one.
    block_on(log.append(vec![b'l'; 56])).unwrap();
    let mut replica =
        block_on(Replica::open(log.clone(), Newest::default(), ReplicaOptions::default())).unwrap();
    let at = replica.at();
    cluster.kill(1);
    put_back(&cluster, 1, copied.path());
    cluster.restart(1);
    let other = block_on(Client::connect(cluster.client(1))).unwrap();
    assert_eq!(block_on(other.append(vec![b'n'; 16])).unwrap().end, at);
    let error = block_on(replica.catch_up()).unwrap_err();
    assert!(matches!(error, ReplicaError::OtherHistory { .. }), "{error}");
}

/// Regression: the place was taken for one in the new history, and what the log had got before it
/// was never read.
#[test]
fn a_reader_that_saves_its_place_is_told_that_its_log_was_put_back() {
    let mut cluster = Cluster::alone(LOGLOGD);
    let log = block_on(Client::connect(cluster.client(1))).unwrap();
    let kept = block_on(log.append("kept")).unwrap();
    let mut place = block_on(log.cursor("reader")).unwrap();
    let read = |from| block_on(log.entries(from..).next()).unwrap().unwrap();
    block_on(place.save(&read(kept.offset))).unwrap();
    let copied = tempfile::tempdir().unwrap();
    copy(&cluster.data(1), copied.path());
    let lost = block_on(log.append("lost")).unwrap();
    let lost = read(lost.offset);
    cluster.kill(1);
    put_back(&cluster, 1, copied.path());
    cluster.restart(1);
    let early = block_on(place.save(&lost)).unwrap_err();
    assert!(matches!(early, Error::OtherHistory { .. } | Error::BeyondEnd { .. }), "{early}");
    let other = block_on(Client::connect(cluster.client(1))).unwrap();
    block_on(other.append(vec![b'n'; 200])).unwrap();
    let late = block_on(place.save(&lost)).unwrap_err();
    assert!(matches!(late, Error::OtherHistory { .. }), "{late}");
    assert_eq!(block_on(log.cursor("reader")).unwrap().at(), kept.end);
}
