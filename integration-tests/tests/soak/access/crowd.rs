//! Thousands of clients come back at once to a node whose machine is busy.

use std::num::NonZero;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;
use std::time::Instant;

use futures_util::{StreamExt as _, stream};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::kit::access::{Certs, client};

const CLIENTS: usize = 3000;
/// A node with so many file descriptors has 341 slots for handshakes.
const DESCRIPTORS: u32 = 8192;

/// Keeps every core busy, as a compiler does, until it is dropped.
struct Load(Arc<AtomicBool>);

impl Load {
    fn start() -> Self {
        let is_over = Arc::new(AtomicBool::new(false));
        for _ in 0..thread::available_parallelism().map_or(2, NonZero::get) {
            let is_over = Arc::clone(&is_over);
            thread::spawn(move || {
                while !is_over.load(Relaxed) {
                    std::hint::spin_loop();
                }
            });
        }
        Self(is_over)
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.0.store(true, Relaxed);
    }
}

/// TCP connections that this machine has accepted.
fn accepted() -> usize {
    let text = std::fs::read_to_string("/proc/net/snmp").unwrap();
    let mut lines = text.lines().filter(|line| line.starts_with("Tcp:")).map(str::split_whitespace);
    let mut counters = lines.next().unwrap().zip(lines.next().unwrap());
    counters.find(|(name, _)| *name == "PassiveOpens").unwrap().1.parse().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn three_thousand_tls_clients_of_one_name_append_after_a_restart_on_a_busy_machine() {
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }).unwrap();
    let certs = Certs::new();
    let (options, orders) = (certs.daemon().descriptors_max(DESCRIPTORS), certs.client("orders"));
    let node = options.start();
    let address = node.address().to_owned();
    let connecting = stream::iter(0..CLIENTS).map(|_| client(&address, &orders));
    let clients: Vec<_> = connecting.buffer_unordered(50).collect().await;

    let _load = Load::start();
    node.kill();
    let _node = options.set(&format!("listen.client={address}")).start();
    let (before, began) = (accepted(), Instant::now());
    // The clients stay, as those of a real crowd do.
    let appends =
        clients.iter().cloned().map(|it| tokio::spawn(async move { it.append("x").await }));
    let mut failures = Vec::new();
    for append in appends.collect::<Vec<_>>() {
        failures.extend(append.await.unwrap().err());
    }
    let (opened, took) = (accepted() - before, began.elapsed());
    println!(
        "{} of {CLIENTS} appends failed, with {opened} connections in {took:.1?}",
        failures.len()
    );
    assert!(failures.is_empty(), "{}", failures[0]);
}
