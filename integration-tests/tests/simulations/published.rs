//! Failures that were published about other systems. `faults/published` tells each story, and tries
//! it on real processes.

use std::time::Duration;

use loglog_integration_tests::storm::{Counts, Detail, Fault, Options, run};

/// One node, whose power fails again and again: at any moment, between any two effects, in the
/// middle of writes and syncs, and in the recovery from that. What was acknowledged was synced, so
/// it is there.
#[test]
fn etcd_14370_nothing_is_acknowledged_before_its_sync_by_a_node_alone() {
    use Fault::{CrashAtEffect, CrashInDisk, CrashInRecovery, PowerCut};
    simulate(0..8, 1, &[PowerCut, CrashAtEffect, CrashInDisk, CrashInRecovery]);
}

/// Three nodes, of which any loses its power, stands still or is cut off, at any time.
///
/// Fails if a follower says that it holds what it has not synced.
#[test]
fn nats_7567_a_power_cut_of_one_and_pauses_of_others_make_no_second_history() {
    use Fault::{CrashInDisk, CrashInRecovery, Partition, Pause, PowerCut};
    simulate(0..10, 3, &[PowerCut, CrashInDisk, CrashInRecovery, Pause, Partition]);
}

/// Runs seeds in the simulator with these faults and no others; nothing may go wrong, and each
/// fault must have struck.
fn simulate(seeds: std::ops::Range<u64>, nodes: u32, faults: &[Fault]) {
    let (mut counts, mut acknowledged) = (Counts::default(), 0);
    let dial = |fault: &Fault| (*fault, f64::from(u8::from(faults.contains(fault))));
    for seed in seeds {
        let dials = Fault::ALL.iter().map(dial).collect();
        let time = Duration::from_secs(300);
        let verdict = run(&Options { seed, nodes: Some(nodes), time, dials, detail: Detail::Hash });
        let report = verdict.result;
        let report = report
            .unwrap_or_else(|why| panic!("seed {seed}, {nodes} nodes, {faults:?} only: {why}"));
        counts.merge(&report.counts);
        acknowledged += report.acknowledged;
    }
    println!("{acknowledged} acknowledged, {counts:?}");
    assert!(acknowledged > 1000, "{acknowledged}");
    assert!(faults.iter().all(|fault| counts.of(*fault) > 0), "each took effect: {counts:?}");
}
