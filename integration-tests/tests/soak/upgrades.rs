//! Upgrades: this version and the release before it, which `integration-tests/releases/build`
//! builds.

use std::path::{Path, PathBuf};
use std::time::Duration;

use loglog_integration_tests::checker::Enough;
use loglog_integration_tests::{Cluster, Load, LoadOptions, until};
use loglog_proto::manage::Change;
use loglog_proto::versions::LEVELS;

use crate::kit::LOGLOGD;
use crate::kit::cluster::same_logs;

const DEADLINE: Duration = Duration::from_secs(60);
const THIS: &str = LOGLOGD;

fn release_before() -> Option<PathBuf> {
    let built = Path::new(THIS).parent()?.parent()?.join("releases/18eedb1/loglogd");
    if !built.exists() {
        println!("skipped: needs the release before; run integration-tests/releases/build");
        return None;
    }
    Some(built)
}

#[test]
fn a_cluster_is_upgraded_node_by_node_under_load_and_back_until_its_level_is_raised() {
    let Some(before) = release_before() else { return };
    let this = PathBuf::from(THIS);
    let mut cluster = Cluster::start(&before, 3);
    let load =
        Load::start(cluster.clients(), LoadOptions { writers: 4, in_flight: 32, readers: 2 });
    load.progress(200, DEADLINE);
    for program in [&this, &before, &this] {
        cluster.install(program);
        for id in 1..=3 {
            cluster.stop(id);
            cluster.restart(id);
            load.progress(200, DEADLINE);
        }
    }
    let level = |cluster: &Cluster| cluster.status(2).map(|status| status.level);
    assert_eq!(level(&cluster), Some(LEVELS.oldest));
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
    println!("{}", finished.check(same_logs(&cluster, end), &Enough::acks(6000)));
}
