//! Runs many nodes after each other, and counts what is left of them. The test needs its own
//! process.

#![allow(clippy::unwrap_used)]

mod kit;

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::time::{Duration, Instant};

use loglog_actors::{Node, NodeError, NodeOptions};
use loglog_proto::NodeId;
use slog::{Discard, Logger, o};

use kit::options;

const DEADLINE: Duration = Duration::from_secs(30);

/// Starts and stops a node on its own thread, as a program does. Its ports must be free at once.
fn run(options: &NodeOptions) -> Result<(), NodeError> {
    let options = options.clone();
    let listen = &options.settings.listen;
    let addresses = [listen.peer, listen.client, listen.admin].map(Option::unwrap);
    let run = async move || {
        let log = Logger::root(Discard, o!());
        let ended = async { Node::start(options, log).await?.serve(async {}).await }.await;
        for address in addresses {
            assert!(TcpListener::bind(address).is_ok(), "{address} is in use after {ended:?}");
        }
        ended
    };
    std::thread::spawn(|| actix_rt::System::new().block_on(run())).join().unwrap()
}

/// A free port, on a host that no other test uses.
fn address(host: u8) -> Option<SocketAddr> {
    TcpListener::bind((Ipv4Addr::new(127, 77, 0, host), 0)).unwrap().local_addr().ok()
}

/// Threads and file descriptors of this process.
fn held() -> (usize, usize) {
    let count = |what| std::fs::read_dir(format!("/proc/self/{what}")).unwrap().count();
    (count("task"), count("fd"))
}

#[test]
fn neither_stops_nor_failed_starts_leave_anything_behind() {
    let dir = tempfile::tempdir().unwrap();
    let mut good = options(dir.path(), 1);
    let listen = &mut good.settings.listen;
    (listen.client, listen.peer, listen.admin) = (address(1), address(2), address(3));
    let mut other_node = good.clone();
    other_node.settings.node.id = NodeId::new(2).unwrap();
    // This start fails after it has opened the port for peers.
    let mut other_cluster = good.clone();
    other_cluster.settings.cluster.id = Some("ab1e".parse().unwrap());
    run(&good).unwrap();
    let before = held();
    for _ in 0..30 {
        run(&good).unwrap();
        let refused = run(&other_node);
        assert!(matches!(refused, Err(NodeError::OtherNode { .. })), "{refused:?}");
        let refused = run(&other_cluster);
        assert!(matches!(refused, Err(NodeError::Recovery(_))), "{refused:?}");
    }
    // Threads that were told to end do so soon.
    let began = Instant::now();
    while held().0 > before.0 || held().1 > before.1 {
        assert!(
            began.elapsed() < DEADLINE,
            "{before:?} threads and descriptors have become {:?}",
            held()
        );
    }
}
