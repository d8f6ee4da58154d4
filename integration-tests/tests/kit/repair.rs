//! What the tests in `repair` share.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use bytes::Bytes;
use loglog_integration_tests::appender::{Appender, check_log, payload};
use loglog_integration_tests::{Cluster, until};
use loglog_storage::verify;

use crate::kit::LOGLOGD;
use crate::kit::cluster::same_logs;

pub(crate) const DEADLINE: Duration = Duration::from_secs(30);

pub(crate) fn start() -> Cluster {
    Cluster::start(LOGLOGD, 3)
}

/// Appends, `window` in flight, until the log has grown by about `bytes`.
pub(crate) fn fill(appender: &mut Appender, writer: u64, window: u64, bytes: u64) {
    let end = |appender: &Appender| appender.acknowledged.last().map_or(0, |last| last.end.get());
    let wanted = end(appender) + bytes;
    while end(appender) < wanted {
        let first = appender.upcoming().get();
        let payloads: Vec<Bytes> = (first..first + window).map(|it| payload(writer, it)).collect();
        appender.append(&payloads, DEADLINE);
    }
}

/// A node's segment files, with their base offsets, in order.
pub(crate) fn segments(cluster: &Cluster, id: u32) -> Vec<(u64, PathBuf)> {
    let mut found: Vec<(u64, PathBuf)> = std::fs::read_dir(cluster.data(id))
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|it| it == "seg"))
        .map(|path| {
            (
                u64::from_str_radix(path.file_stem().unwrap().to_str().unwrap(), 16).unwrap(),
                path.clone(),
            )
        })
        .collect();
    found.sort();
    found
}

/// The sealed segments that are full. An election seals one early, so others may be short.
pub(crate) fn full_segments(cluster: &Cluster, id: u32) -> Vec<(u64, PathBuf)> {
    let all = segments(cluster, id);
    let full = all.windows(2).filter(|pair| pair[1].0 - pair[0].0 >= 1 << 20);
    full.map(|pair| pair[0].clone()).collect()
}

/// Flips a bit.
pub(crate) fn flip(path: &Path, at: usize) {
    use std::os::unix::fs::FileExt;
    let file = std::fs::File::options().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, at as u64).unwrap();
    file.write_all_at(&[byte[0] ^ 4], at as u64).unwrap();
}

/// All nodes agree and hold the same files, which hold what was acknowledged.
pub(crate) fn check(cluster: &Cluster, appenders: &[Appender]) {
    let (end, _) = cluster.converge();
    cluster.assert_identical_files(end);
    check_log(same_logs(cluster, end), appenders);
}

/// Every byte of every node's directory is sound, and all are the same, as one digest shows.
pub(crate) fn verify_compare(cluster: &mut Cluster) {
    for id in cluster.ids() {
        cluster.stop(id);
    }
    let dirs = cluster.ids().map(|id| cluster.data(id));
    let verified =
        Command::new(crate::kit::LOGLOG).args(["verify", "--compare"]).args(dirs).output().unwrap();
    let said = String::from_utf8_lossy(&verified.stdout).into_owned();
    assert!(verified.status.success(), "{said}{}", String::from_utf8_lossy(&verified.stderr));
    let digests = said.lines().filter(|line| line.starts_with("  sha256 "));
    assert_eq!(digests.collect::<HashSet<_>>().len(), 1, "{said}");
}

pub(crate) fn has_repaired(cluster: &Cluster, id: u32) -> bool {
    cluster.says(id, "the log is damaged") && cluster.says(id, "the log is repaired")
}

/// Returns how long the node took to stop while it waited.
pub(crate) fn wait_with_nobody_to_ask() -> Duration {
    let mut cluster = start();
    let mut appender = Appender::new(1, cluster.clients());
    fill(&mut appender, 1, 200, 3 << 20);
    let _ = cluster.converge();
    let damaged = cluster.follower();
    let others: Vec<u32> = cluster.ids().filter(|id| *id != damaged).collect();
    for id in cluster.ids() {
        cluster.stop(id);
    }
    flip(&full_segments(&cluster, damaged)[1].1, 1000);
    let standing = |cluster: &Cluster| {
        let state = verify(&cluster.data(damaged)).unwrap().state.unwrap();
        (state.term, state.vote)
    };
    let before = standing(&cluster);
    cluster.launch(damaged);
    until("it says that it waits", DEADLINE, || cluster.says(damaged, "waiting to repair the log"));
    // One other node is a majority only with the damaged one, which must not help it to lead before
    // it is repaired.
    let began = Instant::now();
    until("it has waited for several elections", DEADLINE, || {
        began.elapsed() > Duration::from_secs(4)
    });
    assert_eq!(standing(&cluster), before, "it votes for nobody, not for itself either");
    assert!(!cluster.says(damaged, "serving") && !cluster.says(damaged, "this node's role"));
    let told = |cluster: &Cluster| {
        let said = cluster.records(damaged);
        said.iter()
            .filter(|it| it["msg"].as_str().is_some_and(|it| it.starts_with("waiting to repair")))
            .count()
    };
    assert_eq!(told(&cluster), 1, "told once");
    let began = Instant::now();
    cluster.stop(damaged);
    let stop_took = began.elapsed();
    println!("it stopped while it waited within {stop_took:?}");
    assert_eq!(standing(&cluster), before);

    cluster.launch(damaged);
    until("it waits again", DEADLINE, || cluster.says(damaged, "waiting to repair the log"));
    // That one cannot lead alone, but it holds what is damaged.
    cluster.launch(others[0]);
    cluster.serves(damaged);
    assert!(has_repaired(&cluster, damaged));
    cluster.serves(others[0]);
    fill(&mut appender, 1, 100, 100_000);
    cluster.restart(others[1]);
    check(&cluster, &[appender]);
    verify_compare(&mut cluster);
    stop_took
}

/// Returns how long the node took to stop while it had nobody to ask.
pub(crate) fn find_damage_at_a_restart_in_place() -> Duration {
    let mut cluster = start();
    let mut appender = Appender::new(1, cluster.clients());
    fill(&mut appender, 1, 200, 3 << 20);
    let (end, _) = cluster.converge();
    let follower = cluster.follower();
    let whole = cluster.log_of(follower, end);
    flip(&full_segments(&cluster, follower)[1].1, 1000);
    cluster.inject(follower, "segment-writer", "handler");
    until("it is repaired", DEADLINE, || has_repaired(&cluster, follower));
    fill(&mut appender, 1, 100, 100_000);
    let generation = || cluster.status(follower).map(|status| status.generation);
    until("the same process, another life of its storage", DEADLINE, || generation() == Some(2));
    check(&cluster, std::slice::from_ref(&appender));

    // With nobody to ask it goes on serving what it has, and can be stopped.
    let others: Vec<u32> = cluster.ids().filter(|id| *id != follower).collect();
    for id in &others {
        cluster.stop(*id);
    }
    flip(&full_segments(&cluster, follower)[0].1, 2000);
    cluster.inject(follower, "segment-writer", "handler");
    until("it waits", DEADLINE, || cluster.says(follower, "waiting to repair the log"));
    let served = cluster.log_of(follower, end);
    let differing = served.iter().zip(&whole).filter(|(a, b)| a != b).count();
    assert!(served.len() == whole.len() && differing <= 1, "reads go on; who reads checks CRCs");
    assert_ne!(cluster.status(follower).unwrap().role, "leader");
    let began = Instant::now();
    cluster.stop(follower);
    let stop_took = began.elapsed();
    for id in cluster.ids() {
        cluster.launch(id);
    }
    cluster.all_serve();
    assert!(has_repaired(&cluster, follower));
    check(&cluster, &[appender]);
    verify_compare(&mut cluster);
    stop_took
}
