//! Copies between logs: over bad links, by copiers that die.

use std::time::{Duration, Instant};

use loglog::block_on;
use loglog_integration_tests::until;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;

use crate::kit::archives::copy::copied;
use crate::kit::archives::{Background, DEADLINE, Scratch, append, command, entries};

/// A way to `target` that is up for 200 ms in every 2 s. Returns its address.
fn bad_link(runtime: &Runtime, target: &str) -> String {
    let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
    let (address, target) = (listener.local_addr().unwrap().to_string(), target.to_owned());
    let (began, phase) = (Instant::now(), rand::random_range(0..2000));
    runtime.spawn(async move {
        while let Ok((mut near, _)) = listener.accept().await {
            let in_cycle = (began.elapsed().as_millis() as u64 + phase) % 2000;
            let Some(left) = 200_u64.checked_sub(in_cycle) else { continue };
            let mut far = TcpStream::connect(&target).await.unwrap();
            let carrying = async move { tokio::io::copy_bidirectional(&mut near, &mut far).await };
            tokio::spawn(tokio::time::timeout(Duration::from_millis(left), carrying));
        }
    });
    address
}

#[test]
fn s45_the_core_has_each_entry_of_twenty_edges_once_and_in_order() {
    const EDGES: usize = 20;
    let dir = Scratch::new();
    let (core_node, core) = dir.node("core", &["segment.bytes_max=1 MiB"]);
    let runtime = Runtime::new().unwrap();
    let edges: Vec<_> = (0..EDGES).map(|edge| dir.node(&edge.to_string(), &[])).collect();
    let links: Vec<_> = (0..EDGES).map(|_| bad_link(&runtime, core_node.address())).collect();
    let copier = |edge: usize| {
        Background::start(&mut command(&format!(
            "copy {} {}",
            edges[edge].0.address(),
            links[edge]
        )))
    };
    let mut copiers: Vec<_> = (0..2 * EDGES).map(|number| copier(number / 2)).collect();
    let mut ends = Vec::new();
    for round in 0..50 {
        ends =
            edges.iter().map(|(_, log)| append(log, round * 20..round * 20 + 20).get()).collect();
        for _ in 0..3 {
            let struck = rand::random_range(0..2 * EDGES);
            copiers[struck] = copier(struck / 2);
        }
        // The pace of the load.
        std::thread::sleep(Duration::from_millis(150));
    }
    for ((_, log), end) in edges.iter().zip(ends) {
        until("the edge's cursor is at its end", DEADLINE, || {
            block_on(log.names()).unwrap().iter().any(|name| name.offset == Some(end))
        });
    }
    drop(copiers);
    assert_eq!(entries(&core).len(), EDGES * 1000);
    assert!(edges.iter().all(|(_, edge)| copied(&core, edge).into_iter().eq(0..1000)));
}
