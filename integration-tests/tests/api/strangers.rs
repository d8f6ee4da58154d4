//! Strangers at the peer port: nobody is believed there without a reason, and nobody keeps
//! a member out.

use loglog_integration_tests::appender::check_log;
use loglog_integration_tests::cluster::CLUSTER;
use loglog_integration_tests::layout::NodeLocation;
use loglog_integration_tests::{Appender, Cluster, RawClient};
use loglog_proto::Offset;
use loglog_proto::error::Code;

use crate::kit::stranger::Stranger;
use crate::kit::strangers::{append, liar, program, stranger, take_over};

#[test]
fn s22_a_node_that_is_alone_believes_no_peer() {
    let mut cluster = Cluster::alone(program());
    let mut appender = Appender::new(1, cluster.clients());
    append(&mut appender, 100);
    let before = cluster.status(1).unwrap();
    let mut hello = stranger(&cluster, 1, "127.0.0.1:0");
    let liar = liar(&hello, &[hello.from, hello.to]);
    liar.address().clone_into(&mut hello.address);
    let refusal = take_over(Stranger::at(&cluster, 1), &hello).expect("a refusal");
    println!("told: {refusal}");
    let own = [CLUSTER.to_owned(), before.incarnation.clone()];
    assert!(!own.iter().any(|own| refusal.message.contains(own)), "{refusal}");
    append(&mut appender, 10);
    for is_restarted in [false, true] {
        if is_restarted {
            cluster.stop(1);
            cluster.restart(1);
        }
        let status = cluster.status(1).unwrap();
        assert!(status.restarts == 0 && status.term <= before.term + 1, "{status:?}");
        let end = Offset::new(status.committed);
        assert_eq!(check_log(cluster.final_logs(end), std::slice::from_ref(&appender)), 110);
    }
}

/// Regression: the node then acknowledged appends into the stranger's log.
#[test]
fn s22_a_node_that_waits_to_be_taken_in_believes_no_stranger() {
    let mut cluster = Cluster::alone(program());
    cluster.join(2);
    let mut hello = stranger(&cluster, 2, "127.0.0.1:0");
    hello.address = NodeLocation::here().peer;
    let _liar = liar(&hello, &[hello.from, hello.to]);
    let refusal = take_over(Stranger::at(&cluster, 2), &hello).expect("a refusal");
    assert_eq!(refusal.code, Code::Unavailable, "{refusal}");
    assert_eq!(cluster.status(2).unwrap().role, "joining");
    cluster.take_in(2);
    append(&mut Appender::new(1, cluster.clients()), 5);
}

#[test]
fn garbage_costs_few_lines_in_the_log() {
    let cluster = Cluster::alone(program());
    for port in [cluster.peer(1), cluster.client(1)] {
        for length in 0..200_u32 {
            let mut client = RawClient::silent(port);
            client.send_bytes(&(u32::MAX - length).to_be_bytes()).unwrap();
            let _ = client.receive_frame();
        }
    }
    let lines = cluster.records(1);
    let said = |what: &str| lines.iter().filter(|it| it["msg"] == what).count();
    let (peers, clients) = (said("refused a peer"), said("closing a connection"));
    println!("400 connections with garbage: {peers} and {clients} lines");
    assert!((1..=10).contains(&peers) && (1..=10).contains(&clients));
}
