//! Mistakes in a Rust service, with a process for each replica. Status must name each.

use std::collections::{HashMap, HashSet};
use std::process::{Command, Stdio};
use std::time::{Duration, SystemTime};

use loglog::service::untyped::Operator;
use loglog::{ApplyError, Client, Digest, Replicated, Service, block_on};
use loglog_integration_tests::until;
use serde::{Deserialize, Serialize};

use crate::kit::daemon;
use crate::kit::gateway::Process;

const DEADLINE: Duration = Duration::from_secs(120);

#[derive(Default, Serialize, Deserialize)]
struct Jobs {
    open: HashSet<u32>,
    prices: HashMap<u32, f64>,
    #[serde(skip)]
    taken: u32,
}

impl Service for Jobs {
    type Command = u32;
    type Output = u32;

    fn apply(&mut self, first: u32) -> Result<u32, ApplyError> {
        let mistake = std::env::var("MISTAKE")?;
        self.open.extend(first..first + 10);
        let job = match &*mistake {
            "hash-order" => self.open.iter().next(),
            _ => self.open.iter().min(),
        };
        let job = *job.unwrap();
        self.open.remove(&job);
        self.taken += 1;
        let price = match &*mistake {
            "clock" => SystemTime::UNIX_EPOCH.elapsed()?.as_secs_f64(),
            "random" => rand::random(),
            "left-out" => self.taken.into(),
            "changed-rule" => 0.2,
            _ => f64::NAN,
        };
        self.prices.insert(job, price);
        Ok(job)
    }

    fn output_digest(job: &u32) -> Option<Digest> {
        Digest::of(job)
    }
}

/// The program of one replica, which the test below starts. It proposes until it is killed.
#[test]
#[ignore = "the test below starts it as a process"]
fn replica() {
    let (Ok(address), Ok(name)) = (std::env::var("ADDRESS"), std::env::var("SERVICE")) else {
        return;
    };
    let log = block_on(Client::connect(address)).unwrap();
    let Ok(jobs) = block_on(Replicated::open(&log, &name, Jobs::default())) else { return };
    for round in 0..2400 {
        block_on(jobs.propose(rand::random_range(0..1_000_000))).unwrap();
        if round == 0 {
            drop(block_on(jobs.snapshot()));
        }
        std::thread::sleep(Duration::from_millis(100));
    }
}

#[test]
fn status_names_each_mistake_and_none_in_a_correct_service() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let log = block_on(Client::connect(node.address())).unwrap();
    let start = |name: &str, mistake: &str| {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(["--ignored", "--exact", "service_mistakes::replica"]).stdout(Stdio::null());
        command.env("ADDRESS", node.address()).env("SERVICE", name).env("MISTAKE", mistake);
        Process(command.spawn().unwrap())
    };
    let codes_of = |name: &str| -> Vec<String> {
        let (_, troubles) = block_on(log.status_with_troubles()).unwrap();
        let own = troubles.into_iter().filter(|it| it.subject == format!("service '{name}'"));
        own.map(|it| it.code).collect()
    };
    let snapshot_of = |name: &str| {
        block_on(Operator::open(&log, name, "")).ok().map(|it| it.description().snapshot)
    };
    let plant = |name: &str, first: &str, second: &str, code: &str| {
        let first = start(name, first);
        until("a snapshot", DEADLINE, || snapshot_of(name).is_some_and(|it| it.bytes > 30));
        let _running = if code == "service_stopped" {
            let from = block_on(log.end()).unwrap();
            until("a digest", DEADLINE, || has_digests(&log, name, from));
            drop(first);
            vec![start(name, second)]
        } else {
            vec![first, start(name, second)]
        };
        let took = until(name, DEADLINE, || codes_of(name).iter().any(|it| it == code));
        println!("{name} was named after {took:.0?}");
    };
    let _correct = [start("correct", ""), start("correct", "")];
    std::thread::scope(|scope| {
        for mistake in ["hash-order", "clock", "random", "left-out"] {
            scope.spawn(move || plant(mistake, mistake, mistake, "service_differs"));
        }
        scope.spawn(|| plant("changed-rule", "", "changed-rule", "service_stopped"));
        scope.spawn(|| plant("one-replica", "", "changed-rule", "service_differs"));
    });
    assert_eq!(codes_of("correct"), [""; 0]);
}

fn has_digests(log: &Client, name: &str, from: loglog::Offset) -> bool {
    let mut entries = log.with_service_entries().entries(from..);
    std::iter::from_fn(|| block_on(entries.next())).any(|entry| {
        let text = String::from_utf8_lossy(&entry.unwrap().payload).into_owned();
        text.contains(name) && text.contains("digests")
    })
}
