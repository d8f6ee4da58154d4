//! A leader whose sockets answer while its consensus is stuck, or has lost its majority.

use std::time::Duration;

use loglog::{Client, block_on};
use loglog_integration_tests::{Cluster, RawClient, raw, until};
use loglog_proto::manage::{Change, Manage};
use loglog_proto::request::RequestBody;
use loglog_proto::response::ResponseBody;

use crate::kit::{LOGLOGD, daemon};

const DEADLINE: Duration = Duration::from_secs(25);

fn cluster() -> Cluster {
    let mut cluster = Cluster::prepare(LOGLOGD, 3);
    for id in cluster.ids() {
        cluster.launch_under(id, &["env", "LOGLOGD_NETWORK__THREADS=2"]);
    }
    cluster.all_serve();
    cluster
}

fn stall(milliseconds: u32) -> RequestBody {
    RequestBody::Fault { actor: "consensus".to_owned(), how: format!("stall:{milliseconds}") }
}

fn append(sequence: u64) -> RequestBody {
    RequestBody::Append(raw::append(sequence, Some("entry".into())))
}

fn list() -> RequestBody {
    RequestBody::Manage(Box::new(Manage { what: Change::Names, dry_run: false }))
}

fn names_a_leader(client: &mut RawClient) -> bool {
    let ResponseBody::Welcome(welcome) = client.ask(RequestBody::hello(None)) else { panic!() };
    welcome.leader.is_some()
}

#[test]
fn a_stuck_leader_names_no_leader_and_closes_the_connections_that_wait() {
    let cluster = cluster();
    let address = cluster.client(cluster.leader().0);
    let [mut idle, mut waiting @ ..] = [(); 5].map(|()| RawClient::connect(address));
    // After this, the dispatcher takes the appends of the first connection.
    assert!(matches!(waiting[0].ask(append(1)), ResponseBody::Appended(_)));
    assert_eq!(idle.ask(stall(60_000)), ResponseBody::Injected);
    until("it names no leader", DEADLINE, || !names_a_leader(&mut idle));
    let requests = [append(2), append(3), RequestBody::End { linearizable: true }, list()];
    for (client, request) in waiting.iter_mut().zip(requests) {
        client.send(request).unwrap();
    }
    assert_eq!(waiting.map(|mut client| client.receive()), [None, None, None, None]);
    let ResponseBody::Status(status, _) = idle.ask(RequestBody::Status) else { panic!() };
    assert_eq!((status.role.as_str(), status.leader), ("follower", None));
}

#[test]
fn a_stuck_node_without_other_members_keeps_its_clients() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("network.threads=2").set("debug.faults=true").start();
    let mut client = RawClient::connect(node.address());
    assert_eq!(client.ask(stall(7000)), ResponseBody::Injected);
    assert!(matches!(client.ask(append(1)), ResponseBody::Appended(_)));
}

/// Regression: the leader answered from memory, although the others could have elected another.
#[test]
fn s46_a_leader_without_a_majority_lists_no_names() {
    let cluster = cluster();
    let log = block_on(Client::connect(cluster.clients().join(","))).unwrap();
    block_on(log.cursor("mailer")).unwrap();
    let leader = cluster.leader().0;
    let mut client = RawClient::connect(cluster.client(leader));
    let others: Vec<u32> = cluster.ids().filter(|id| *id != leader).collect();
    for id in others.iter() {
        cluster.freeze(*id);
    }
    let answer = client.ask(list());
    assert!(matches!(&answer, ResponseBody::Refused(it) if it.code.is_retryable()), "{answer:?}");
    for id in others.iter() {
        cluster.thaw(*id);
    }
    assert_eq!(block_on(log.names()).unwrap().len(), 1);
}
