//! The simulator keeps its word: a seed is a schedule, and on many of them nothing breaks. More of
//! it: the example `simulate`.

use std::time::Duration;

use loglog_integration_tests::storm::{Counts, Detail, Fault, Options, run};

fn options(seed: u64, seconds: u64) -> Options {
    let time = Duration::from_secs(seconds);
    Options { seed, nodes: None, time, dials: Vec::new(), detail: Detail::Hash }
}

#[test]
fn one_seed_run_twice_prints_the_same_transcript() {
    for seed in [2, 7] {
        let runs = [(); 2].map(|()| run(&Options { detail: Detail::Events, ..options(seed, 120) }));
        assert!(runs[0].transcript.len() > 100, "seed {seed}: it tells what happens");
        let differs = runs[0].transcript.iter().zip(&runs[1].transcript).find(|(a, b)| a != b);
        assert_eq!(differs, None, "seed {seed}");
        assert_eq!(runs[0].hash, runs[1].hash, "seed {seed}");
    }
    assert_ne!(run(&options(3, 10)).hash, run(&options(4, 10)).hash, "and another one another");
}

#[test]
fn twenty_seeds_of_faults_break_no_promise() {
    let (mut counts, mut acknowledged) = (Counts::default(), 0);
    for seed in 1000..1020 {
        let report = run(&options(seed, 300)).result;
        let report = report.unwrap_or_else(|why| {
            panic!(
                "{why}; again: cargo run --profile checked -p loglog-integration-tests \
                 --example simulate -- --seed {seed} --seconds 300"
            )
        });
        counts.merge(&report.counts);
        acknowledged += report.acknowledged;
    }
    println!("{acknowledged} acknowledged, {counts:?}");
    assert!(acknowledged > 10_000, "{acknowledged}");
    // A fault that never strikes proves nothing. Of the rare ones, some may be missing in so short
    // a time.
    let counted = Fault::ALL.iter().filter(|fault| fault.group().is_counted());
    let idle: Vec<_> = counted.filter(|fault| counts.of(**fault) == 0).collect();
    assert!(idle.len() <= 8, "these never took effect: {idle:?}");
}

#[test]
fn without_faults_everything_is_acknowledged_and_nobody_is_deposed() {
    let dials = Fault::ALL.iter().map(|fault| (*fault, 0.0)).collect();
    let report = run(&Options { dials, ..options(7, 300) }).result.expect("nothing goes wrong");
    assert_eq!((report.leaders, report.counts.strokes()), (1, 0), "{report:?}");
    assert!(report.acknowledged > 1000, "{}", report.acknowledged);
}
