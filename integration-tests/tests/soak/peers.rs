//! A client that uploads to all nodes causes no payload traffic between them.

use bytes::Bytes;
use loglog_integration_tests::appender::payload;
use loglog_integration_tests::{Appender, Cluster, RawClient};
use loglog_proto::Sequence;
use loglog_proto::limits::INLINE_BYTES_MAX;

use crate::kit::peers::{DEADLINE, start, upload};

/// Bytes that all nodes sent to each other, bytes and batches that they fetched.
fn traffic(cluster: &Cluster) -> (u64, u64, u64) {
    let all = cluster.ids().map(|id| cluster.status(id).expect("it answers"));
    all.fold((0, 0, 0), |(sent, fetched, fetches), it| {
        (sent + it.peer_payload_bytes, fetched + it.fetched_bytes, fetches + it.fetches)
    })
}

#[test]
fn a_client_that_uploads_to_all_costs_the_nodes_no_payload_traffic() {
    let cluster = start();
    let (leader, _) = cluster.leader();
    let mut appender = Appender::new(1, cluster.clients()).starting_at(cluster.client(leader));
    let mut followers: Vec<RawClient> = cluster
        .ids()
        .filter(|id| *id != leader)
        .map(|id| RawClient::connect(cluster.client(id)))
        .collect();
    let mut payload_bytes = 0;
    for _ in 0..64 {
        let first = appender.upcoming().get();
        let payloads: Vec<Bytes> = (first..first + 64).map(|it| payload(1, it)).collect();
        // The small ones come with the leader's messages, in the same batches.
        for (sequence, payload) in
            (first..).zip(&payloads).filter(|(_, it)| it.len() > INLINE_BYTES_MAX)
        {
            for follower in &mut followers {
                upload(follower, 1, Sequence::new(sequence), payload.clone());
            }
        }
        payload_bytes += payloads.iter().map(|it| it.len() as u64).sum::<u64>();
        appender.append(&payloads, DEADLINE);
    }
    let _ = cluster.converge();
    let (sent, fetched, fetches) = traffic(&cluster);
    println!(
        "{payload_bytes} payload bytes, the large ones uploaded to all: {sent} sent between \
         nodes, {fetches} fetches"
    );
    assert!(
        sent < payload_bytes / 100 && fetched < payload_bytes / 100,
        "{sent}, {fetched}, {fetches}"
    );

    // Who talks to the leader alone has the nodes fetch what is large, and the leader shows that.
    let mut appender = Appender::new(2, cluster.clients()).starting_at(cluster.client(leader));
    let payloads: Vec<Bytes> = (1..=64).map(|it| payload(2, it)).collect();
    let large = payloads.iter().map(Bytes::len).filter(|length| *length > INLINE_BYTES_MAX);
    let length = large.sum::<usize>() as u64;
    appender.append(&payloads, DEADLINE);
    let (end, _) = cluster.converge();
    let (sent_then, fetched_then, fetches_then) = traffic(&cluster);
    let leader = cluster.status(leader).expect("it answers");
    println!(
        "{length} bytes of large payloads to the leader alone: {} sent between nodes, {} by the \
         leader, {} fetches",
        sent_then - sent,
        leader.peer_payload_bytes,
        fetches_then - fetches
    );
    assert!(leader.peer_payload_bytes > 0 && fetches_then > fetches);
    assert_eq!(fetched_then - fetched, 2 * length, "each follower fetched each large payload once");
    cluster.assert_identical_files(end);
}
