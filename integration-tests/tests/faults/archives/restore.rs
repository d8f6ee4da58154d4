//! Restores: those that end before the archive does, and what comes back after one.

use std::io::{self, Read, Write};
use std::time::SystemTime;

use loglog::logging::rfc3339;
use loglog::{ApplyError, Client, Entry, Replica, ReplicaOptions, StateMachine, block_on};
use loglog_integration_tests::until;

use crate::kit::archives::{
    DEADLINE, Scratch, append, command, ends_with, entries, files, run, start,
};
use crate::kit::gateway::{Gateway, JSON};

#[test]
fn a_restore_ends_before_any_entry_or_time_and_keeps_the_names() {
    let dir = Scratch::new();
    let url = dir.path("archive");
    let (node, log) = dir.node("data", &[]);
    block_on(async { log.writer("rows").await.unwrap().append_at(7, "0").await.unwrap() });
    append(&log, 1..200);
    node.stop();
    // Each start writes the time into the log.
    dir.node("data", &[]).0.stop();
    let between = rfc3339(SystemTime::now());
    let (node, log) = dir.node("data", &[]);
    append(&log, 200..300);
    run!(0, "archive {url} --endpoints {}", node.address());
    let all = entries(&log);

    let inside = run!(6, "restore {url} {} --end {}", dir.path("100"), all[100].offset.get() + 1);
    assert!(inside.contains(&format!("--end {}", all[100].offset)), "{inside}");
    run!(6, "restore {url} {} --until 2020-01-01", dir.path("100"));
    run!(1, "restore {url} {}", dir.path("data"));
    // Most of these lie inside a batch.
    let ends = (100..103).map(|count| (count, format!("--end {}", all[count].offset)));
    for (count, end) in ends.chain([(200, format!("--until {between}"))]) {
        let name = count.to_string();
        run!(0, "restore {url} {} {end}", dir.path(&name));
        run!(0, "verify {}", dir.path(&name));
        let (_node, restored) = dir.node(&name, &[]);
        assert_eq!(entries(&restored), all[..count]);
        assert_eq!(block_on(restored.writer("rows")).unwrap().last(), Some(7));
        assert_ne!(block_on(restored.cluster()), block_on(log.cluster()));
        append(&restored, 0..100);
    }

    // The search by time must not take damage for the time that it looks for.
    for object in &files(&url, ".seg")[1..] {
        let mut bytes = std::fs::read(object).unwrap();
        bytes[67] = 0;
        std::fs::write(object, bytes).unwrap();
    }
    run!(7, "restore {url} {} --until {between}", dir.path("damaged"));
}

/// Counts entries.
struct Count(u64);

impl StateMachine for Count {
    fn apply(&mut self, _: &Entry) -> Result<(), ApplyError> {
        self.0 += 1;
        Ok(())
    }

    fn snapshot(&self, to: &mut dyn Write) -> io::Result<()> {
        write!(to, "{}", self.0)
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.0 = io::read_to_string(from)?.parse().map_err(io::Error::other)?;
        Ok(())
    }
}

/// The steps of docs/operations/recovery.md#without-loglog-setup.
#[test]
fn the_manuals_steps_bring_back_gateways_replicas_and_copiers() {
    const KEEP: [&str; 2] = ["keep.bytes_max=128 KiB", "keep.hold_max=1 s"];
    let dir = Scratch::new();
    let (old, new) = (dir.path("old-archive"), dir.path("new-archive"));
    let (target, copies) = dir.node("target", &[]);
    let to = target.address();
    let (node, log) = dir.node("data", &[]);
    let gateway = Gateway::start(dir.0.path(), node.address(), "--data old-store").unwrap();
    assert_eq!(gateway.ask("PUT", "s", JSON, "[1]").status, 201);
    append(&log, 0..600);
    run!(0, "copy --once {} {to}", node.address());
    run!(0, "archive {old} --endpoints {}", node.address());
    let archived = entries(&log).len();
    // The archive lacks these, but the gateway and the target have them.
    append(&log, 1000..1001);
    assert_eq!(gateway.ask("POST", "s", JSON, "2").status, 204);
    run!(0, "copy --once {} {to}", node.address());
    let writer = format!("copy/{}", block_on(log.cluster()).unwrap());
    drop((gateway, node));

    let said = run!(0, "restore {old} {}", dir.path("restored"));
    assert!(said.contains(&format!("such as {old}-2")), "{said}");
    let end = said.split_once(" to ").unwrap().1.split(',').next().unwrap();
    let (node, _) = dir.node("restored", &[]);
    run!(0, "archive {new} --endpoints {}", node.address());
    run!(0, "archive forget {old} --endpoints {}", node.address());
    node.stop();
    let (node, log) = dir.node("restored", &KEEP);
    append(&log, 600..601);
    run!(0, "archive {new} --endpoints {}", node.address());
    let both = format!("{new},{}", node.address());
    // The restored log has the streams' hold, which only a gateway moves.
    assert_eq!(start(&log), 0);
    let gateway = Gateway::start(dir.0.path(), &both, "--data new-store").unwrap();
    until("retention trims", DEADLINE, || start(&log) > 0);
    assert_eq!(gateway.ask("GET", "s", "", "").body, "[1]");
    let counted = tokio::runtime::Runtime::new().unwrap().block_on(async {
        let log = loglog_archive::connect(Client::builder(), &both).await.unwrap();
        let mut replica = Replica::open(log, Count(0), ReplicaOptions::default()).await.unwrap();
        replica.catch_up().await.unwrap();
        replica.state().0
    });
    assert_eq!(counted, archived as u64 + 1);
    assert!(run!(1, "copy --once {both} {to}").contains(&format!("release {writer}")));
    run!(0, "names release {writer} --endpoints {to}");
    run!(0, "copy --once {both} {to} --from {end}");
    assert_eq!(entries(&copies).len(), archived + 2);
}
