//! `loglog bench` leaves a log with data alone.

use loglog::block_on;

use crate::kit::archives::{Scratch, append, command, ends_with, entries, run};

#[test]
fn every_bench_that_appends_refuses_a_log_with_entries_or_with_a_service() {
    let dir = Scratch::new();
    let (plain, served) = (dir.node("plain", &[]), dir.node("served", &[]));
    append(&plain.1, 0..1);
    block_on(served.1.as_service().append("a topic's record")).unwrap();
    for (node, log) in [&plain, &served] {
        for bench in ["append", "tail", "follow", "scale", "read --fill 1MiB"] {
            let said = run!(1, "bench {bench} --endpoints {}", node.address());
            assert!(said.contains("--even-with-data"), "{bench}: {said}");
        }
        assert_eq!(entries(&log.with_service_entries()).len(), 1);
    }
}

#[test]
fn a_bench_appends_to_a_new_log_and_with_its_flag_to_any() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    for flag in ["", " --even-with-data"] {
        let before = entries(&log).len();
        run!(
            0,
            "bench append --duration 1s --warmup 0s --in-flight 1{flag} --endpoints {}",
            node.address()
        );
        assert!(entries(&log).len() > before);
    }
}
