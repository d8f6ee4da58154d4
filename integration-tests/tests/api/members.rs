//! Trims and joins that need no failing node.

use loglog_integration_tests::appender::{Appender, payload};
use loglog_integration_tests::{Cluster, until};
use loglog_proto::manage::{Change, NewMember};

use crate::kit::members::{RESUME, node, program};

/// Regression: a reader that had missed nothing was told that its place was trimmed.
#[test]
fn s36_behind_the_last_entry_a_trim_drops_nothing() {
    let cluster = Cluster::start(program(), 3);
    let first = payload(1, 1);
    Appender::new(1, cluster.clients()).append(&[first], RESUME);
    let (place, _) = cluster.converge();
    // Each leader opens its term with an entry, in a segment of its own.
    for id in cluster.ids().chain([1]) {
        cluster.manage(&Change::Lead(node(id))).unwrap();
        // On a busy machine a hand-over may time out.
        until("it leads", RESUME, || {
            let _ = cluster.manage(&Change::Lead(node(id)));
            cluster.status(id).is_some_and(|it| it.leader == Some(id))
        });
    }
    let (end, _) = cluster.converge();
    assert!(end > place);
    assert_eq!(cluster.manage(&Change::Trim(end)).unwrap().start, place.get());
}

/// Regression: such a node was added, and then acknowledged appends alone.
#[test]
fn s24_a_node_that_is_about_to_make_its_own_log_is_not_taken_in() {
    let (cluster, mut other) = (Cluster::alone(program()), Cluster::prepare(program(), 2));
    other.launch(2);
    until("it listens", RESUME, || std::net::TcpStream::connect(other.peer(2)).is_ok());
    let (peer, client) = (Some(other.peer(2).to_owned()), Some(other.client(2).to_owned()));
    let refusal = cluster.manage(&Change::Add(NewMember { node: node(2), peer, client }));
    assert!(refusal.unwrap_err().message.contains("start it in an empty directory"));
}

#[test]
fn s22_a_node_that_is_to_join_and_knows_no_member_does_not_start() {
    let mut cluster = Cluster::prepare(program(), 1);
    cluster.launch_under(1, &["env", "LOGLOGD_CLUSTER__JOIN=true"]);
    assert_eq!(cluster.ended(1).code(), Some(1));
    assert!(cluster.text(1).contains("name its members in cluster.nodes"));
}
