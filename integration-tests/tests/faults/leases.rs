//! Leases while entries of others, and the cluster's own, come in between.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use loglog::{AppendOptions, Client, Lease, PipelineOptions, block_on};
use loglog_integration_tests::{Cluster, until};
use loglog_proto::NodeId;
use loglog_proto::manage::Change;

use crate::kit::{LOGLOGD, daemon};

const DEADLINE: Duration = Duration::from_secs(30);

#[test]
fn a_lease_is_kept_over_changes_of_the_leader() {
    let cluster = Cluster::start(LOGLOGD, 3);
    let log = block_on(Client::connect(cluster.clients().join(","))).unwrap();
    let end = || block_on(log.end()).unwrap();
    let mut lease = block_on(Lease::open(log.clone(), "leader", Duration::from_secs(10))).unwrap();
    let token = block_on(lease.acquire()).unwrap();
    for _ in 0..4 {
        let (before, (leader, _)) = (end(), cluster.leader());
        let next = NodeId::new(leader % 3 + 1).unwrap();
        until("it leads", DEADLINE, || {
            cluster.manage(&Change::Lead(next)).is_ok() && cluster.leader().0 == next.get()
        });
        assert!(end() > before, "the new term has an entry");
        let options = AppendOptions::default().expect_end(before);
        let place = block_on(log.append_with("decided before it", options)).unwrap();
        assert!(place.offset > before);
        assert_eq!(block_on(lease.renew()).unwrap(), Some(token));
        let options = AppendOptions::default().expect_end(before);
        block_on(log.append_with("decided on an old state", options)).unwrap_err();
    }
}

/// Regression: while somebody copied a file into the log, a job lost its lease, and no other got
/// it.
#[tokio::test]
async fn a_lease_is_kept_while_others_append_without_a_pause() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let count = AtomicU64::new(0);
    let others = async {
        let log = Client::connect(node.address()).await.unwrap();
        let pipeline = log.pipeline(PipelineOptions::default());
        loop {
            drop(pipeline.append("a line").await.unwrap());
            count.fetch_add(1, Relaxed);
        }
    };
    let job = async {
        let log = Client::connect(node.address()).await.unwrap();
        let mut lease = Lease::open(log, "job", DEADLINE).await.unwrap();
        let token = lease.acquire().await.unwrap();
        let mut renewals = 0;
        while renewals < 20 || count.load(Relaxed) <= 1000 {
            assert_eq!(lease.renew().await.unwrap(), Some(token));
            renewals += 1;
        }
    };
    tokio::select! {
        () = others => {}
        kept = tokio::time::timeout(DEADLINE, job) => kept.unwrap(),
    }
    println!("others appended {} lines", count.load(Relaxed));
    assert!(count.load(Relaxed) > 1000);
}
