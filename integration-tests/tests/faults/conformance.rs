//! An embedded node that is one of three passes the checks of `kit/conformance.rs`.

use std::time::Instant;

use futures_util::future::join_all;
use loglog::Node;

use crate::kit::conformance::{DEADLINE, conforms, runtime};

#[test]
fn inside_the_program_as_one_of_three() {
    let dir = tempfile::tempdir().unwrap();
    runtime().block_on(async {
        // Slow to elect: what is asked of here is a log that nobody disturbs.
        let set = [("segment.bytes_max", "64 KiB"), ("raft.tick", "200 ms")];
        let nodes = crate::embedded::three(dir.path(), &set).await;
        // One that follows: it finds the leader through the network, and reads here.
        let follower = crate::embedded::follower(&nodes).await;
        // A leader that was elected before it knew the time writes a time mark later.
        let (log, began) = (follower.log(), Instant::now());
        while log.members().await.unwrap().clock_ms.is_none() {
            assert!(began.elapsed() < DEADLINE, "the leader does not know the time");
        }
        log.append("behind that mark").await.unwrap();
        conforms(log).await;
        for ended in join_all(nodes.into_iter().map(Node::shutdown)).await {
            ended.unwrap();
        }
    });
}
