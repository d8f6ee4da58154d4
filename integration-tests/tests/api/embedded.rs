//! A node inside the program: how it starts, ends, is shared, moves out and grows.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use futures_util::TryStreamExt;
use futures_util::future::join_all;
use loglog::{AppendError, Client, Entry, MemoryLog, Node, NodeBuilder, block_on};
use tokio::runtime::Builder;

use crate::kit::daemon;
use crate::kit::embedded::{DEADLINE, builder, entries, places, runtime};

#[test]
fn a_directory_has_one_node_at_a_time_and_is_free_once_that_has_stopped() {
    let dir = tempfile::tempdir().unwrap();
    runtime().block_on(async {
        let mut places = Vec::new();
        for round in 0..5 {
            let node = builder(dir.path()).start().await.unwrap();
            let error = builder(dir.path()).start().await.unwrap_err().to_string();
            assert!(error.contains(dir.path().to_str().unwrap()), "{error}");
            let log = node.log();
            places.push(log.append(format!("round {round}")).await.unwrap().offset);
            let began = Instant::now();
            node.shutdown().await.unwrap();
            println!("stopped after {:?}", began.elapsed());
            // A client that is left over is told, and neither hangs nor panics.
            let error = log.append("too late");
            let error = tokio::time::timeout(DEADLINE, error).await.unwrap().unwrap_err();
            assert_eq!(error, AppendError::Closed { may_have_happened: false });
        }
        let node = builder(dir.path()).start().await.unwrap();
        let found: Vec<_> = entries(&node.log()).await.iter().map(|it| it.offset).collect();
        assert_eq!(found, places);
    });
}

#[test]
fn what_it_is_told_wrongly_is_named() {
    let dir = tempfile::tempdir().unwrap();
    let start = |builder: NodeBuilder| block_on(builder.start()).unwrap_err().to_string();
    let error = start(builder(dir.path()).listen("nonsense"));
    assert!(error.contains("listen.client") && error.contains("nonsense"), "{error}");
    assert!(error.contains("builder") && !error.contains("--set"), "{error}");
    let error = start(builder(dir.path()).set("segment.byts_max", "1 MiB"));
    assert!(error.contains("segment.bytes_max"), "{error}");
    let error = start(builder(dir.path()).id(0));
    assert!(error.contains("node.id"), "{error}");
    let error = start(builder(dir.path()).join("ab1e".parse().unwrap()));
    assert!(error.contains("listen.peer"), "{error}");
    let error =
        start(builder(dir.path()).join("ab1e".parse().unwrap()).listen_peers("127.0.0.1:0"));
    assert!(error.contains("listen.client"), "{error}");
    assert!(!dir.path().join("meta").exists(), "nothing was made");
}

/// What a runtime that is gone took along is begun again in the next; and there need be none.
#[test]
fn its_log_outlives_the_runtimes_that_it_was_used_in() {
    let dir = tempfile::tempdir().unwrap();
    let node = block_on(builder(dir.path()).start()).unwrap();
    let (log, memory) = (node.log(), MemoryLog::new());
    for log in [&log, memory.client()] {
        for round in 0..6 {
            let append = async {
                log.append(format!("round {round}")).await.unwrap();
                // A read that waits for ever, and goes with its runtime.
                let mut follow = log.follow(log.known_ends().await.unwrap().end);
                tokio::spawn(async move { follow.next().await });
                tokio::task::yield_now().await;
            };
            match round % 3 {
                0 => Builder::new_current_thread().enable_all().build().unwrap().block_on(append),
                1 => runtime().block_on(append),
                _ => drop(block_on(log.append(format!("round {round}"))).unwrap()),
            }
            let found: Vec<Entry> = block_on(log.entries(..).try_collect()).unwrap();
            assert_eq!(found.len(), round + 1);
        }
    }
    // Nothing is left of their connections.
    let began = Instant::now();
    loop {
        let status = block_on(log.status()).unwrap();
        if status.connections == 1 && status.waiting_reads == 0 {
            break;
        }
        assert!(began.elapsed() < DEADLINE, "{status:?}");
    }
    block_on(node.shutdown()).unwrap();
}

/// A member that waits for the others gives up its ports when it is given up.
#[test]
fn a_start_that_is_given_up_leaves_nothing_behind() {
    let dir = tempfile::tempdir().unwrap();
    let places = places();
    runtime().block_on(async {
        for _ in 0..3 {
            let mut builder = builder(dir.path()).cluster("ab1e".parse().unwrap());
            for (node, place) in (1..).zip(&places) {
                builder = builder.member(node, &place.peer, &place.client);
            }
            let mut starting = Box::pin(builder.start());
            // It waits for the others, and is found where it listens.
            let began = Instant::now();
            while tokio::net::TcpStream::connect(&places[0].peer).await.is_err() {
                assert!(began.elapsed() < DEADLINE, "it does not listen");
                let looked = tokio::time::timeout(Duration::from_millis(1), &mut starting).await;
                assert!(looked.is_err(), "it waits");
            }
            drop(starting);
            let began = Instant::now();
            while let Err(error) = std::net::TcpListener::bind(&places[0].peer) {
                assert!(began.elapsed() < DEADLINE, "{error}");
                tokio::task::yield_now().await;
            }
            println!("its port was free {:?} after it was given up", began.elapsed());
        }
    });
}

/// Several nodes, each a log of its own, and a node that is dropped.
#[test]
fn several_live_side_by_side_and_one_that_is_dropped_stops() {
    let dir = tempfile::tempdir().unwrap();
    runtime().block_on(async {
        let starting = (0..4).map(|it| builder(&dir.path().join(it.to_string())).start());
        let nodes: Vec<Node> = join_all(starting).await.into_iter().map(|it| it.unwrap()).collect();
        let clusters: BTreeSet<_> = nodes.iter().map(|it| it.cluster().to_string()).collect();
        assert_eq!(clusters.len(), 4);
        for (number, node) in nodes.iter().enumerate() {
            node.log().append(format!("of node {number}")).await.unwrap();
        }
        for (number, node) in nodes.iter().enumerate() {
            assert_eq!(entries(&node.log()).await[0].payload, format!("of node {number}"));
        }
        drop(nodes);
        let began = Instant::now();
        while let Err(error) = builder(&dir.path().join("0")).start().await {
            assert!(began.elapsed() < DEADLINE, "{error}");
        }
        println!("the directory of one that was dropped was free after {:?}", began.elapsed());
    });
}

/// One log, three lives: the library's directory is a daemon's, and the other way round.
#[test]
fn a_directory_moves_between_library_and_daemon() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    let mut places = Vec::new();
    for round in 0..3 {
        runtime().block_on(async {
            let node = builder(&data).start().await.unwrap();
            places.push(node.log().append(format!("library {round}")).await.unwrap());
            node.shutdown().await.unwrap();
        });
        let node = daemon(&dir).start();
        runtime().block_on(async {
            let log = Client::connect(node.address()).await.unwrap();
            places.push(log.append(format!("daemon {round}")).await.unwrap());
            let found: Vec<_> = entries(&log).await.iter().map(|it| (it.offset, it.end)).collect();
            assert_eq!(found, places.iter().map(|it| (it.offset, it.end)).collect::<Vec<_>>());
        });
        assert_eq!(node.stop().0.code(), Some(0));
    }
}

/// Where a node listens is what it was told, and nothing else.
#[test]
fn it_listens_only_where_it_is_told_to() {
    let dir = tempfile::tempdir().unwrap();
    let node = block_on(builder(dir.path()).start()).unwrap();
    assert_eq!((node.client_address(), node.admin_address()), (None, None));
    block_on(node.shutdown()).unwrap();
    let node = block_on(builder(dir.path()).listen("127.0.0.1:0").start()).unwrap();
    let address: SocketAddr = node.client_address().unwrap();
    runtime().block_on(async {
        let (outside, inside) = (Client::connect(address).await.unwrap(), node.log());
        let place = outside.append("from outside").await.unwrap();
        assert_eq!(entries(&inside).await[0].offset, place.offset);
    });
    block_on(node.shutdown()).unwrap();
}
