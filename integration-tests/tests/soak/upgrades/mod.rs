//! The upgrade from the last release, whose programs `integration-tests/releases/build` builds.

mod streams;

use std::path::PathBuf;
use std::time::Duration;

use loglog_integration_tests::checker::Enough;
use loglog_integration_tests::{Cluster, Load, LoadOptions, until};
use loglog_proto::manage::Change;
use loglog_proto::versions::LEVELS;

use crate::kit::cluster::same_logs;
use crate::kit::{LOGLOGD, root};

const DEADLINE: Duration = Duration::from_secs(60);
const RELEASE: &str = "7affb798";
const RELEASED_LEVEL: u32 = 5;

/// The folder with the programs of that release.
fn released_programs() -> Option<PathBuf> {
    let built = root().join("target/releases").join(RELEASE);
    if !built.join("loglogd").exists() {
        println!("skipped: needs older programs; run integration-tests/releases/build {RELEASE}");
        return None;
    }
    Some(built)
}

/// Starts a cluster and its load, and replaces the program on one node after the other.
fn roll(first: &PathBuf, then: &[&PathBuf]) -> (Cluster, Load) {
    let mut cluster = Cluster::start(first, 3);
    let load =
        Load::start(cluster.clients(), LoadOptions { writers: 4, in_flight: 32, readers: 2 });
    load.progress(200, DEADLINE);
    for program in then {
        cluster.install(program);
        for id in 1..=3 {
            cluster.stop(id);
            cluster.restart(id);
            load.progress(200, DEADLINE);
        }
    }
    (cluster, load)
}

#[test]
fn a_cluster_of_the_last_release_is_upgraded_under_load_and_back_until_its_level_is_raised() {
    let Some(before) = released_programs().map(|it| it.join("loglogd")) else { return };
    let this = PathBuf::from(LOGLOGD);
    let (mut cluster, load) = roll(&before, &[&this, &before, &this]);
    let level = |cluster: &Cluster| cluster.status(2).map(|status| status.level);
    assert_eq!(level(&cluster), Some(RELEASED_LEVEL));
    let raised = cluster.manage(&Change::Upgrade).unwrap();
    assert_eq!(raised.level, LEVELS.newest, "{}", raised.message);
    until("all know the new level", DEADLINE, || level(&cluster) == Some(LEVELS.newest));
    load.progress(5000, DEADLINE);

    // There is no way back, and trying changes nothing.
    cluster.stop(2);
    cluster.install(&before);
    cluster.launch(2);
    assert!(!cluster.ended(2).success());
    assert!(cluster.text(2).contains("a newer LogLog wrote it"), "{}", cluster.text(2));
    cluster.install(&this);
    cluster.restart(2);

    let mut finished = load.finish();
    let (end, _) = cluster.converge();
    cluster.assert_identical_files(end);
    println!("{}", finished.check(same_logs(&cluster, end), &Enough::acks(6000)));
}
