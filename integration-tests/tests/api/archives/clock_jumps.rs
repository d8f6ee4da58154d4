//! Commands that end at a time, in a log whose clock has once run ahead.

use loglog::block_on;
use loglog_integration_tests::DaemonOptions;

use crate::kit::LOGLOGD;
use crate::kit::archives::{Scratch, command, ends_with, run};
use crate::kit::clocks::preload;

#[test]
fn no_command_ends_at_a_time_that_a_clock_jump_has_made_ambiguous() {
    let (Some(faketime), dir) = (preload(), Scratch::new()) else { return };
    let (data, url) = (dir.path("data"), dir.path("archive"));
    for (shift, text) in [("-2h", "before"), ("+40d", "during"), ("-1h", "wanted")] {
        let mut options = DaemonOptions::new(LOGLOGD, &data).set("data.free_min=1 MiB");
        options.environment.extend([
            ("LD_PRELOAD", faketime["LD_PRELOAD"].clone()),
            ("FAKETIME", shift.to_owned()),
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1".to_owned()),
        ]);
        let node = options.set("listen.peer=").start();
        run!(0, "append -m {text} --endpoints {}", node.address());
        node.stop();
    }
    let (node, log) = dir.node("data", &[]);
    let (at, (target, _)) = (node.address(), dir.node("target", &[]));
    let mistake = block_on(log.append("mistake")).unwrap().offset;
    run!(0, "archive {url} --endpoints {at}");

    let restored = dir.path("restored");
    let mut named = String::new();
    for line in [
        format!("read --until=-30m --endpoints {at}"),
        format!("read --until=-30m {data}"),
        format!("restore {url} {restored} --until=-30m"),
        format!("copy {at} {} --filter-time=..-30m", target.address()),
    ] {
        let said = ends_with(1, &mut command(&line));
        let (_, offset) = said.split_once("that time lies at offset ").expect(&said);
        named = offset.chars().take_while(char::is_ascii_digit).collect();
        assert!(named.parse::<u64>().unwrap() <= mistake.get(), "{said}");
    }
    run!(0, "restore {url} {restored} --end {named}");
    assert_eq!(run!(0, "read {restored}"), "before\nduring\nwanted\n");
    assert!(run!(0, "read --since=-30m --endpoints {url}").ends_with("mistake\n"));
}
