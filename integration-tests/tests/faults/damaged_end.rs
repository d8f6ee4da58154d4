//! Garbage behind the end of a log looks like a damaged batch that no other node holds (S10).

use std::os::unix::fs::FileExt as _;
use std::time::Duration;

use loglog_integration_tests::appender::Appender;
use loglog_integration_tests::{Cluster, until};
use loglog_proto::Offset;
use loglog_proto::header::HEADER;

use crate::grown::is_ready;
use crate::kit::LOGLOGD;
use crate::kit::repair::{check, fill, segments};

const DEADLINE: Duration = Duration::from_secs(30);

fn quiet_cluster() -> (Cluster, Appender, Offset) {
    let cluster = Cluster::start(LOGLOGD, 3);
    let mut appender = Appender::new(1, cluster.clients());
    fill(&mut appender, 1, 100, 100_000);
    let (end, _) = cluster.converge();
    (cluster, appender, end)
}

/// Overwrites the last bytes of a stopped node's log, and many more behind them.
fn garble(cluster: &Cluster, id: u32, end: Offset) {
    let (base, path) = segments(cluster, id).pop().unwrap();
    let file = std::fs::File::options().write(true).open(path).unwrap();
    file.write_all_at(&vec![0xa5; 256 << 10], HEADER as u64 + end.get() - base - 10).unwrap();
}

/// Regression: the node stayed out while the log was quiet.
#[test]
fn s10_garbage_behind_the_end_is_cut_and_the_node_votes_again() {
    let (mut cluster, mut appender, end) = quiet_cluster();
    let (leader, damaged) = (cluster.leader().0, cluster.follower());
    cluster.kill(damaged);
    garble(&cluster, damaged, end);
    cluster.restart(damaged);
    assert!(cluster.says(damaged, "cut the damaged end of the log: too few voters"));
    until("its doubt has ended", DEADLINE, || is_ready(&cluster, damaged));
    cluster.kill(leader);
    fill(&mut appender, 1, 10, 1000);
    cluster.restart(leader);
    check(&cluster, &[appender]);
}

/// The two may have been a majority for what is garbage now, so only an operator can decide.
#[test]
fn s10_garbage_on_two_of_three_voters_is_cut_only_if_the_loss_is_accepted() {
    let (mut cluster, mut appender, end) = quiet_cluster();
    for id in cluster.ids() {
        cluster.kill(id);
    }
    cluster.launch(1);
    for id in [2, 3] {
        garble(&cluster, id, end);
        cluster.launch(id);
    }
    for id in [2, 3] {
        until("it names the way out", DEADLINE, || {
            let said = cluster.records(id);
            said.iter().any(|it| it["msg"].as_str().is_some_and(|it| it.contains("accept_loss")))
        });
        assert!(!cluster.says(id, "cut the damaged end"));
    }
    for id in [2, 3] {
        cluster.stop(id);
        cluster.launch_under(id, &["env", "LOGLOGD_DATA__ACCEPT_LOSS=true"]);
    }
    cluster.all_serve();
    fill(&mut appender, 1, 10, 1000);
    check(&cluster, &[appender]);
}

/// Regression: the successor's own first batch passed for the damaged one.
#[test]
fn s10_garbage_at_a_leader_of_two_that_has_handed_over_is_cut() {
    let mut cluster = Cluster::start(LOGLOGD, 2);
    let mut appender = Appender::new(1, cluster.clients());
    fill(&mut appender, 1, 100, 100_000);
    let ((end, _), leader) = (cluster.converge(), cluster.leader().0);
    cluster.stop(leader);
    let (base, path) = segments(&cluster, leader).pop().unwrap();
    let file = std::fs::File::options().write(true).open(path).unwrap();
    let behind = HEADER as u64 + end.get().saturating_sub(base);
    file.write_all_at(&vec![0xa5; 256 << 10], behind).unwrap();
    cluster.restart(leader);
    fill(&mut appender, 1, 10, 1000);
    check(&cluster, &[appender]);
}
