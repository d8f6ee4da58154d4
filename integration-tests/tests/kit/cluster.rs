//! What the tests in `cluster` share.

use std::time::Duration;

use loglog_integration_tests::Cluster;
use loglog_integration_tests::appender::{Appender, check_log, payload};
use loglog_integration_tests::history::FinalLog;
use loglog_proto::Offset;

use crate::kit::LOGLOGD;

/// A new leader is wanted within 2 s.
pub(crate) const RESUME: Duration = Duration::from_secs(20);

pub(crate) fn program() -> &'static str {
    LOGLOGD
}

pub(crate) fn start() -> Cluster {
    Cluster::start(program(), 3)
}

/// Appends `count` entries, one after the other.
pub(crate) fn append(appender: &mut Appender, writer: u64, count: u64) {
    for _ in 0..count {
        let payload = payload(writer, appender.upcoming().get());
        appender.append(&[payload], RESUME);
    }
}

/// What each node serves, which is the same on all.
pub(crate) fn same_logs(cluster: &Cluster, end: Offset) -> Vec<FinalLog> {
    let logs = cluster.final_logs(end);
    let is_same = |it: &FinalLog| (it.start, &it.log) == (logs[0].start, &logs[0].log);
    assert!(
        logs.len() == cluster.ids().count() && logs.iter().all(is_same),
        "every node serves the same bytes"
    );
    logs
}

/// All nodes agree, hold the same files, and those hold what was acknowledged. Returns
/// how many entries.
pub(crate) fn check(cluster: &Cluster, appenders: &[Appender]) -> usize {
    let (end, took) = cluster.converge();
    let segments = cluster.assert_identical_files(end);
    let count = check_log(same_logs(cluster, end), appenders);
    println!(
        "converged in {took:?}: {count} entries, {end} bytes, {segments} segments, the same on \
         every node"
    );
    count
}
