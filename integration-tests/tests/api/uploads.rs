//! Payloads reach the nodes in every way that clients may choose, wrong ones included: the log is
//! the same everywhere, and holds what the appends say.

use std::time::{Duration, Instant};

use bytes::Bytes;
use loglog_integration_tests::appender::{Appender, payload};
use loglog_integration_tests::{Cluster, RawClient, raw, until};
use loglog_proto::Sequence;
use loglog_proto::error::Code;
use loglog_proto::request::{Append, RequestBody};
use loglog_proto::response::ResponseBody;

use crate::kit::LOGLOGD;
use crate::kit::uploads::{RESUME, connect, start, upload};

#[test]
fn s33_uploads_of_what_the_leader_brings_are_let_go_of() {
    let cluster = start();
    let (leader, _) = cluster.leader();
    let mut nodes = connect(&cluster);
    let mut appender = Appender::new(1, cluster.clients()).starting_at(cluster.client(leader));
    for _ in 0..50 {
        let first = appender.upcoming().get();
        let payloads: Vec<Bytes> = (first..first + 4).map(|it| payload(1, it)).collect();
        for (_, node) in nodes.iter_mut().filter(|(id, _)| **id != leader) {
            for (sequence, payload) in (first..).zip(&payloads) {
                upload(node, 1, Sequence::new(sequence), payload.clone());
            }
        }
        appender.append(&payloads, RESUME);
    }
    let began = Instant::now();
    for id in cluster.ids() {
        // Long before they expire.
        let is_empty = || cluster.status(id).is_some_and(|it| it.upload_bytes == 0);
        until(&format!("node {id} to hold no upload"), Duration::from_secs(10), is_empty);
    }
    println!("nothing is left of 200 uploads to each follower after {:?}", began.elapsed());
}

/// Each of these appends is a few bytes long, and holds the whole upload until it is answered.
#[test]
fn s33_appends_of_uploads_hold_no_more_than_their_connection_may() {
    let cluster = Cluster::alone(LOGLOGD);
    let mut client = RawClient::connect(cluster.client(1));
    let payload = Bytes::from(vec![7; 4 << 20]);
    let append = Append { crc: Some(loglog_proto::crc32c(&payload)), ..raw::append(1, None) };
    upload(&mut client, append.writer.get(), append.sequence, payload);
    client.send_together(vec![RequestBody::Append(append.clone()); 40]).unwrap();
    let is_busy = |_: &u32| match client.receive().unwrap().body {
        ResponseBody::Appended(_) => false,
        ResponseBody::Refused(refusal) if refusal.code == Code::Busy => true,
        other => panic!("{other:?}"),
    };
    assert_ne!((0..40).filter(is_busy).count(), 0, "160 MiB, where a connection may hold 32");
    until("the memory is free again", RESUME, || {
        matches!(client.ask(RequestBody::Append(append.clone())), ResponseBody::Appended(_))
    });
}
