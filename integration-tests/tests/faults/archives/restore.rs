//! Restores that end before the archive does.

use std::time::SystemTime;

use loglog::block_on;
use loglog::logging::rfc3339;

use crate::kit::archives::{Scratch, append, command, ends_with, entries, files, run};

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
