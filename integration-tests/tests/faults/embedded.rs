//! A node inside the program: how it starts, ends, is shared, moves out and grows.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::{Duration, Instant};

use futures_util::TryStreamExt;
use futures_util::future::join_all;
use loglog::{Client, Entry, Error, NewMember, Node, NodeId, Offset, PipelineOptions};
use loglog_integration_tests::layout::NodeLocation;

use crate::kit::LOGLOGD;
use crate::kit::embedded::{DEADLINE, builder, entries, places, runtime};

fn id(node: u32) -> NodeId {
    NodeId::new(node).unwrap()
}

/// A new cluster of three in this program.
pub(crate) async fn three(dir: &Path, set: &[(&str, &str)]) -> Vec<Node> {
    let places = places();
    let started = (1..=3).map(|own: u32| {
        let builder = builder(&dir.join(own.to_string())).id(own).cluster("ab1e".parse().unwrap());
        let mut builder = builder.set("raft.tick", "50 ms");
        for (node, place) in (1..).zip(&places) {
            builder = builder.member(node, &place.peer, &place.client);
        }
        for (key, value) in set {
            builder = builder.set(key, value);
        }
        builder.start()
    });
    join_all(started).await.into_iter().map(|node| node.unwrap()).collect()
}

/// One that follows a leader.
pub(crate) async fn follower(nodes: &[Node]) -> &Node {
    let began = Instant::now();
    loop {
        for node in nodes {
            let status = node.log().status().await.unwrap();
            if status.role == "follower" && status.leader.is_some() {
                return node;
            }
        }
        assert!(began.elapsed() < DEADLINE, "nobody follows");
        tokio::task::yield_now().await;
    }
}

/// Whatever an append that the end of its node overtook is told, is so: acknowledged, it is there;
/// certainly not done, it never will be.
#[test]
fn s30_what_is_said_of_appends_in_flight_at_a_shutdown_is_true() {
    let dir = tempfile::tempdir().unwrap();
    runtime().block_on(async {
        let (mut acknowledged, mut denied, mut unknown) = (BTreeMap::new(), BTreeSet::new(), 0);
        for round in 0..10 {
            let node = builder(dir.path()).start().await.unwrap();
            let pipeline = node.log().pipeline(PipelineOptions::default());
            let mut tickets = Vec::new();
            for number in 0..2000 {
                let payload = format!("{round} {number}");
                tickets.push((payload.clone(), pipeline.append(payload).await.unwrap()));
            }
            // In the midst of them, a little later each time.
            for (payload, ticket) in tickets.drain(..round * 100) {
                acknowledged.insert(ticket.await.unwrap().offset, payload);
            }
            node.shutdown().await.unwrap();
            for (payload, ticket) in tickets {
                match tokio::time::timeout(DEADLINE, ticket).await.unwrap() {
                    Ok(place) => assert_eq!(acknowledged.insert(place.offset, payload), None),
                    Err(error) if error.may_have_happened() => unknown += 1,
                    Err(_) => assert!(denied.insert(payload)),
                }
            }
        }
        let node = builder(dir.path()).start().await.unwrap();
        let found = entries(&node.log()).await.into_iter();
        let found: BTreeMap<_, _> =
            found.map(|it| (it.offset, String::from_utf8(it.payload.to_vec()).unwrap())).collect();
        println!("{} acknowledged, {} denied, {unknown} unknown", acknowledged.len(), denied.len());
        assert!(acknowledged.iter().all(|(offset, payload)| found.get(offset) == Some(payload)));
        assert!(found.values().all(|payload| !denied.contains(payload)));
        assert_eq!(found.values().collect::<BTreeSet<_>>().len(), found.len(), "none twice");
        assert!(!denied.is_empty() || unknown > 0, "the end overtook some");
        node.shutdown().await.unwrap();
    });
}

/// Its actors fail and are restarted while appends go on: each entry is there once, where it was
/// said to be.
#[test]
fn appends_survive_what_the_supervisor_restarts() {
    let dir = tempfile::tempdir().unwrap();
    runtime().block_on(async {
        let node = builder(dir.path()).set("debug.faults", "true").start().await.unwrap();
        let log = node.log();
        let pipeline = log.pipeline(PipelineOptions::default());
        let mut said = BTreeMap::new();
        for round in 0..6 {
            let mut tickets = Vec::new();
            for number in 0..500 {
                let payload = format!("{round} {number}");
                tickets.push((payload.clone(), pipeline.append(payload).await.unwrap()));
                if number == 250 {
                    let actor = ["consensus", "segment-writer", "upload-buffer"][round % 3];
                    log.fault(actor, "handler").await.unwrap();
                }
            }
            for (payload, ticket) in tickets {
                said.insert(ticket.await.unwrap().offset, payload);
            }
            // These appends need no upload buffer, so they may be done before it is back.
            let began = Instant::now();
            while log.status().await.unwrap().restarts <= round as u64 {
                assert!(began.elapsed() < DEADLINE, "no restart in round {round}");
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        }
        let found: BTreeMap<_, _> = entries(&log)
            .await
            .into_iter()
            .map(|it| (it.offset, String::from_utf8(it.payload.to_vec()).unwrap()))
            .collect();
        assert_eq!(found, said);
        node.shutdown().await.unwrap();
    });
}

/// A program that began with a node of its own has three, while it appends, and what it
/// said stays true.
#[test]
fn a_program_grows_from_the_library_to_a_cluster_of_three() {
    let dir = tempfile::tempdir().unwrap();
    runtime().block_on(async {
        // At first nobody hears of it.
        let node = builder(&dir.path().join("1")).start().await.unwrap();
        let mut said = append_some(&node.log(), 0).await;
        let cluster = node.cluster();
        node.shutdown().await.unwrap();

        // Then it listens to others, and takes them in while it appends.
        let places = places();
        let own = builder(&dir.path().join("1"));
        let first =
            own.listen(&places[0].client).listen_peers(&places[0].peer).start().await.unwrap();
        assert_eq!(first.cluster(), cluster);
        let log = first.log();
        let mut nodes = vec![first];
        for number in [2_u32, 3] {
            let NodeLocation { client, peer, .. } = &places[number as usize - 1];
            let newcomer = builder(&dir.path().join(number.to_string())).id(number).join(cluster);
            let newcomer = newcomer.member(1, &places[0].peer, &places[0].client);
            let newcomer = newcomer.listen(client).listen_peers(peer);
            nodes.push(newcomer.start().await.unwrap());
            let member = NewMember {
                node: id(number),
                client: Some(client.clone()),
                peer: Some(peer.clone()),
            };
            let took = Instant::now();
            let (appended, ()) =
                tokio::join!(append_some(&log, number), take_in(&log, member, id(number)));
            println!("node {number} votes after {:?}", took.elapsed());
            said.extend(appended);
        }
        // Any node's log is the same, and any may go.
        let end = log.end().await.unwrap();
        for node in &nodes {
            check(&node.log(), &said, end).await;
        }
        nodes.remove(0).shutdown().await.unwrap();
        said.extend(append_some(&nodes[0].log(), 9).await);
        let end = nodes[0].log().end().await.unwrap();
        for node in &nodes {
            check(&node.log(), &said, end).await;
        }
        // What left comes back, as a daemon of its own this time, at the same addresses.
        let daemon = loglog_integration_tests::DaemonOptions::new(LOGLOGD, dir.path().join("1"));
        let daemon =
            daemon.set(&format!("listen.peer={}", places[0].peer)).set("data.free_min=1 MiB");
        let daemon = daemon.set(&format!("listen.client={}", places[0].client)).start();
        check(&Client::connect(daemon.address()).await.unwrap(), &said, end).await;
        for ended in join_all(nodes.into_iter().map(Node::shutdown)).await {
            ended.unwrap();
        }
    });
}

async fn append_some(log: &Client, who: u32) -> BTreeMap<Offset, String> {
    let pipeline = log.pipeline(PipelineOptions::default());
    let mut tickets = Vec::new();
    for number in 0..3000 {
        let payload = format!("{who} {number}");
        tickets.push((payload.clone(), pipeline.append(payload).await.unwrap()));
    }
    let mut said = BTreeMap::new();
    for (payload, ticket) in tickets {
        said.insert(ticket.await.unwrap().offset, payload);
    }
    said
}

async fn take_in(log: &Client, member: NewMember, node: NodeId) {
    let began = Instant::now();
    loop {
        assert!(began.elapsed() < DEADLINE, "{node} is not taken in");
        match log.add_member(member.clone()).await {
            Ok(_) => {}
            Err(Error::Refused(refusal)) if refusal.code.is_retryable() => continue,
            Err(error) => panic!("{error}"),
        }
        let votes = |managed: &loglog::Managed| {
            managed.members.iter().any(|it| it.node == node.get() && it.role == "voter")
        };
        while began.elapsed() < DEADLINE {
            match log.promote(node).await {
                Ok(managed) if votes(&managed) => return,
                Ok(_) => {}
                Err(error) if error.is_retryable() => {}
                Err(error) => panic!("{error}"),
            }
        }
    }
}

/// The node has all that was said, once, at its offset.
async fn check(log: &Client, said: &BTreeMap<Offset, String>, end: Offset) {
    let found: Vec<Entry> = log.entries(..end).try_collect().await.unwrap();
    let found: BTreeMap<_, _> = found
        .into_iter()
        .map(|it| (it.offset, String::from_utf8(it.payload.to_vec()).unwrap()))
        .collect();
    assert!(found == *said, "{} found, {} said", found.len(), said.len());
}
