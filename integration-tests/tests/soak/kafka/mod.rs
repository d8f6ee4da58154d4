//! Whatever Kafka's clients send, the gateway does not panic, keeps its records, and stays within
//! its memory. `LOGLOG_PROGRAMS` may name a folder with other builds of the programs.

mod memory;
mod mutations;

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use loglog_ingress::limits::kafka::*;
use loglog_integration_tests::daemon::peak_resident_bytes;
use loglog_integration_tests::{Daemon, DaemonOptions, http};
use rustix::net::{self, AddressFamily, SocketType};
use tempfile::TempDir;

use crate::kit::gateway::program;
use crate::kit::kafka::Kafka;
use crate::kit::kafka::scene::Scene;
use crate::kit::kafka::wire::{Connection, batch, record, records};

/// All quotas at once.
const MEMORY_MAX: usize = {
    // A request, its command, and that entry as it comes back from the log.
    let requests = 3 * FRAMES_QUOTA + 100 * FIELDS_QUOTA;
    let answers = RECORDS_QUOTA + ANSWERS_QUOTA + (READS_QUOTA << 20);
    // The records, and as much for the decoder's window.
    let unpacking = UNPACKING_QUOTA * 2 * (64 << 20);
    let idle = 50 << 20;
    requests + answers + unpacking + idle
};

/// A topic whose name no mutation hits.
const WITNESS: &str = "written-before-all-else";

struct Trial {
    gateway: Kafka,
    _node: Daemon,
    _folder: TempDir,
}

/// One lies in the store, and one in the log.
fn witnesses() -> [String; 2] {
    ["small".to_owned(), "large".repeat(2000)]
}

impl Trial {
    fn start() -> Self {
        let (folder, other) = (tempfile::tempdir().unwrap(), std::env::var_os("LOGLOG_PROGRAMS"));
        let path = |name| other.as_ref().map_or(program(name), |it| Path::new(it).join(name));
        let node = DaemonOptions::new(path("loglogd"), folder.path().join("node"));
        let node = node.set("listen.peer=").set("data.free_min=1 MiB").start();
        let mut command = Command::new(path("loglog-kafka"));
        command.arg("--group-delay=0s");
        let gateway = Kafka::start(command, node.address(), &folder.path().join("kafka"));
        let (mut client, scene) = (gateway.connect(), Scene::named(WITNESS));
        client.ask(7, &scene.create("delete"));
        for value in witnesses() {
            client.ask(9, &scene.produce(0, batch([record("k", &value)])));
        }
        Self { gateway, _node: node, _folder: folder }
    }

    /// From one of several loopback addresses, since a single one gets only half of each quota.
    fn connect(&self, number: usize) -> Connection {
        let socket = net::socket(AddressFamily::INET, SocketType::STREAM, None).unwrap();
        // Otherwise closed connections would use up the ports.
        net::sockopt::set_socket_linger(&socket, Some(Duration::ZERO)).unwrap();
        net::bind(&socket, &SocketAddr::from(([127, 0, 0, 2 + (number % 32) as u8], 0))).unwrap();
        net::connect(&socket, &self.gateway.address.parse::<SocketAddr>().unwrap()).unwrap();
        Connection::over(socket.into())
    }

    /// By the gateway's own count, which leaves out those without a valid header.
    fn requests_read(&self) -> usize {
        let metrics = http::get(&self.gateway.address, "/metrics").body;
        let lines = metrics.lines().filter(|it| it.starts_with("loglog_kafka_requests_total"));
        lines.map(|it| it.rsplit(' ').next().unwrap().parse::<usize>().unwrap()).sum()
    }

    fn assert_unharmed(&self, after: &str) {
        let output = self.gateway.output();
        for harm in ["panicked", "building a new one", "cannot be encoded"] {
            assert_eq!(output.lines().find(|it| it.contains(harm)), None, "after {after}");
        }
        let answer = self.gateway.connect().ask(12, &Scene::named(WITNESS).fetch(0, 0));
        let found = records(answer.responses[0].partitions[0].records.clone().unwrap());
        assert!(found.into_iter().map(|it| it.value.unwrap()).eq(witnesses()), "after {after}");
        let peak = peak_resident_bytes(self.gateway.process.0.id()) as usize;
        println!("after {after}: at most {} of {} MiB", peak >> 20, MEMORY_MAX >> 20);
        assert!(peak <= MEMORY_MAX);
    }
}

impl Drop for Trial {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let output = self.gateway.output();
            println!(
                "the gateway, newest first: {:#?}",
                output.lines().rev().take(9).collect::<Vec<_>>()
            );
        }
    }
}
