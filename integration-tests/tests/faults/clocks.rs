//! Clocks that are wrong, differ, and jump: the log does not look at them.

use std::collections::BTreeSet;
use std::process::Command;
use std::time::{Duration, Instant, SystemTime};

use loglog::{Client, block_on};
use loglog_integration_tests::checker::Enough;
use loglog_integration_tests::{Cluster, Layout, Load, LoadOptions, until};
use loglog_proto::NodeId;
use loglog_proto::manage::Change;
use serde_json::Value;

use crate::kit::LOGLOGD;
use crate::kit::clocks::preload;
use crate::kit::cluster::same_logs;

const DEADLINE: Duration = Duration::from_secs(60);
/// More than a year: the records of such a node name another one.
const AHEAD: &str = "+400d";
/// As far the other way.
const BEHIND: &str = "-400d";

/// The year of a node's last record.
fn year(cluster: &Cluster, id: u32) -> i32 {
    year_of(cluster.records(id).last().expect("it said something"))
}

fn year_of(record: &Value) -> i32 {
    record["ts"].as_str().unwrap()[..4].parse().unwrap()
}

#[test]
fn clocks_that_differ_and_jump_by_more_than_a_year_change_nothing() {
    let Some(preload) = preload() else { return };
    let dir = tempfile::tempdir().unwrap();
    let clock = dir.path().join("clock");
    std::fs::write(&clock, AHEAD).unwrap();
    let mut layout = Layout::new(LOGLOGD, 3);
    for (id, place) in &mut layout.places {
        place.environment = preload.clone();
        let (name, value) = match id {
            1 => ("FAKETIME", AHEAD),
            2 => ("FAKETIME", BEHIND),
            _ => ("FAKETIME_TIMESTAMP_FILE", clock.to_str().unwrap()),
        };
        place.environment.insert(name.to_owned(), value.to_owned());
    }
    let mut cluster = Cluster::form(layout);
    assert!(year(&cluster, 1) > year(&cluster, 2) + 1, "the clocks differ");
    let load =
        Load::start(cluster.clients(), LoadOptions { writers: 4, in_flight: 32, readers: 3 });
    for jump in [BEHIND, AHEAD, BEHIND, "+0"] {
        // Each leads in its turn, the one whose clock jumps too.
        for leader in 1..=3 {
            let change = Change::Lead(NodeId::new(leader).unwrap());
            until("it leads", DEADLINE, || {
                cluster.manage(&change).is_ok() && cluster.leader().0 == leader
            });
            load.progress(200, DEADLINE);
        }
        std::fs::write(&clock, jump).unwrap();
        let resumed = load.resumed(Instant::now(), DEADLINE);
        println!(
            "the clock of node 3, which led, jumped to {jump}: appends went on after {:?}",
            resumed.first
        );
    }
    // What it wrote into its log, as leads came and went, shows that the clock jumped while it ran.
    let years: BTreeSet<i32> = cluster.records(3).iter().map(year_of).collect();
    println!("node 3 wrote of the years {years:?}");
    assert!(years.len() > 1, "{years:?}");
    cluster.kill(3);
    std::fs::write(&clock, BEHIND).unwrap();
    cluster.restart(3);
    assert!(year(&cluster, 1) > year(&cluster, 3) + 1, "the clock of node 3 is another one now");
    load.progress(500, DEADLINE);
    let mut finished = load.finish();
    (0..5).for_each(|_| finished.history.fault("clock jump"));
    let (end, took) = cluster.converge();
    let facts =
        finished.check(same_logs(&cluster, end), &Enough::acks(2000).faults("clock jump", 5));
    println!("converged in {took:?}: {facts}");
}

/// `loglog read --since` on the entries of a node whose clock jumps, also back.
#[test]
fn entries_are_found_by_the_time_at_which_they_were_appended() {
    let Some(preload) = preload() else { return };
    let dir = tempfile::tempdir().unwrap();
    let clock = dir.path().join("clock");
    let set = |time: &str| std::fs::write(&clock, format!("@{time}")).unwrap();
    set("2026-03-01 09:00:00");
    let mut layout = Layout::new(LOGLOGD, 1);
    let place = layout.places.get_mut(&1).expect("there is one");
    place.environment = preload;
    place.environment.insert("TZ".to_owned(), "UTC".to_owned());
    let file = clock.to_str().unwrap().to_owned();
    place.environment.insert("FAKETIME_TIMESTAMP_FILE".to_owned(), file);
    let mut cluster = Cluster::form(layout);
    let address = cluster.client(1).to_owned();
    let loglog = |args: &[&str]| {
        let output = Command::new(crate::kit::LOGLOG)
            .args(["--endpoints", &address])
            .args(args)
            .env("TZ", "UTC")
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    for (time, entry) in [
        ("2026-03-01 09:00:10", "nine"),
        ("2026-03-01 10:00:00", "ten"),
        ("2026-03-01 11:00:00", "eleven"),
        ("2026-03-01 08:00:00", "put back"),
        ("2026-03-01 11:30:00", "half past"),
    ] {
        set(time);
        // Each start begins a term, and that a segment.
        cluster.stop(1);
        cluster.restart(1);
        loglog(&["append", "-m", entry]);
    }
    let since = |time: &str| loglog(&["read", "--since", time]);
    assert_eq!(since("2026-03-01 08:00"), "nine\nten\neleven\nput back\nhalf past\n");
    assert_eq!(since("2026-03-01 09:30"), "ten\neleven\nput back\nhalf past\n");
    assert_eq!(since("2026-03-01 10:59"), "eleven\nput back\nhalf past\n");
    assert_eq!(since("2026-03-01 11:10"), "half past\n");
    assert_eq!(since("2026-03-01 12:00"), "");
    // By the clock of this process, all of it is old.
    let trim = Command::new(crate::kit::LOGLOG)
        .args(["--endpoints", &address, "trim", "--older-than", "1 d"])
        .output()
        .unwrap();
    let words = String::from_utf8(trim.stderr).unwrap();
    assert!(!trim.status.success() && words.contains("nothing is trimmed"), "{words}");
    assert_eq!(since("2026-03-01 08:00"), "nine\nten\neleven\nput back\nhalf past\n");
    let timed = loglog(&["tail", "-n", "1", "--time"]);
    assert!(timed.starts_with("2026-03-01T11:") && timed.ends_with("  half past\n"), "{timed}");
}

/// Found in tests: new entries were hours old, and a trim by age took them.
#[test]
fn entries_have_the_others_time_if_the_leaders_clock_is_wrong() {
    let Some(preload) = preload() else { return };
    for (wrong, name) in [("-7200", "behind"), (AHEAD, "ahead")] {
        let mut layout = Layout::new(LOGLOGD, 3);
        let place = layout.places.get_mut(&3).expect("there are three");
        place.environment = preload.clone();
        place.environment.insert("FAKETIME".to_owned(), wrong.to_owned());
        let cluster = Cluster::form(layout);
        let change = Change::Lead(NodeId::new(3).unwrap());
        until("it leads", DEADLINE, || cluster.manage(&change).is_ok() && cluster.leader().0 == 3);
        // Until it has heard both other clocks, it rightly tells no time.
        until("it knows the time", DEADLINE, || {
            cluster.manage(&Change::Names).is_ok_and(|it| it.clock_ms.is_some())
        });
        let endpoints = cluster.clients().join(",");
        let time = block_on(async {
            let log = Client::connect(&endpoints).await.unwrap();
            let appended = log.append("x").await.unwrap();
            log.time_before(appended.offset).await.unwrap().expect("it tells the time")
        });
        let differ = SystemTime::now().duration_since(time).unwrap_or_else(|it| it.duration());
        assert!(differ < Duration::from_secs(90), "{name}: {differ:?}");
    }
}

#[test]
fn entries_expire_by_a_clock_that_was_ahead_once_and_never_by_one_that_was_behind() {
    let Some(preload) = preload() else { return };
    let dir = tempfile::tempdir().unwrap();
    let clock = dir.path().join("clock");
    std::fs::write(&clock, "+0").unwrap();
    let mut layout = Layout::new(LOGLOGD, 1);

    let place = layout.places.get_mut(&1).expect("there is one");
    place.environment = preload;
    let file = clock.to_str().unwrap().to_owned();
    place.environment.insert("FAKETIME_TIMESTAMP_FILE".to_owned(), file);
    let environment = place.environment.clone();
    place.environment.insert("LOGLOGD_KEEP__AGE_MAX".to_owned(), "30 d".to_owned());
    let mut cluster = Cluster::form(layout);
    let address = cluster.client(1).to_owned();
    let loglog = |args: &[&str]| {
        let mut command = Command::new(crate::kit::LOGLOG);
        let output = command.envs(&environment).args(["--endpoints", &address]).args(args).output();
        let output = output.unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    let mut append_at = |time: &str| {
        cluster.stop(1);
        std::fs::write(&clock, time).unwrap();
        cluster.restart(1);
        loglog(&["append", "-m", &format!("at {time}")]);
    };
    for time in [AHEAD, "+1d", BEHIND, "+2d"] {
        append_at(time);
    }
    loglog(&["trim", "--older-than", "3 d"]);
    assert_eq!(loglog(&["read"]), "at +400d\nat +1d\nat -400d\nat +2d\n");
    append_at("+10d");
    loglog(&["trim", "--older-than", "3 d"]);
    assert_eq!(loglog(&["read"]), "at +10d\n");
    append_at("+20d");
    append_at("+45d");
    until("keep.age_max trims", DEADLINE, || loglog(&["read"]) == "at +20d\nat +45d\n");
}
