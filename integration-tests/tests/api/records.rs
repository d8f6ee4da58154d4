//! `loglog append`, `read` and `tail` on topics and streams, and what else shows their records.

use std::io::{BufRead as _, BufReader};
use std::process::Command;
use std::time::Duration;

use loglog_integration_tests::daemon::signal;
use loglog_integration_tests::loop_fs::has;
use loglog_integration_tests::{http, until};
use serde_json::{Value, json};

use crate::kit::LOGLOG;
use crate::kit::gateway::{DEADLINE, Http, Process};
use crate::kit::records::Served;

/// 2026-01-01 00:00 UTC.
const NEW_YEAR_MS: i64 = 1_767_225_600_000;

fn lines(numbers: std::ops::Range<i64>) -> String {
    numbers.map(|it| format!("{it}\n")).collect()
}

/// Each has its number as its payload, and is a second later than the one before.
fn timed(numbers: std::ops::Range<i64>, partitions: i64) -> String {
    let record = |it: i64| {
        let (partition, time) = (it * 7 % partitions, NEW_YEAR_MS + 1000 * it);
        format!("{}\n", json!({ "partition": partition, "time": time, "payload": it.to_string() }))
    };
    numbers.map(record).collect()
}

#[test]
fn reads_of_a_topic_span_its_partitions_in_the_order_of_their_times() {
    let served = Served::start();
    served.out("topics create t --partitions 200", "");
    for first in [0, 300, 600] {
        served.out("append -t t --json", timed(first..first + 300, 200));
    }
    for (line, expected) in [
        ("read -t t", 0..900),
        ("read -t t -n 3", 0..3),
        ("tail -t t", 890..900),
        ("tail -t t -n 450", 450..900),
        ("tail -t t -n 1000", 0..900),
        ("tail -t t -n 0", 0..0),
        ("read -t t --since 2026-01-01T00:10:00Z --until 2026-01-01T00:11:00Z", 600..660),
        ("read -t t -p 7 --from 1 --to 2", 201..202),
        ("tail -t t -p 7 -n 1", 801..802),
    ] {
        assert_eq!(served.out(line, ""), lines(expected), "{line}");
    }
    served.ends("read -t t --from 1", "", 2, "add --partition");
    served.ends("read -t t -p 7 --from 6", "", 6, "ends at offset 5");
    served.ends("read -t t -p 200", "", 6, "is 199");
    served.ends("tail -t other", "", 6, "there is no topic");
    assert_eq!(served.out("topics list", "").lines().count(), 2, "a read creates no topic");

    let found = served.out("topics find t 89 -n 100", "");
    assert_eq!(found.lines().count(), 19, "{found}");
    assert!(found.contains("93:4  2026-01-01T00:14:59.000Z  899\n"), "{found}");
    served.ends("topics find t nothing", "", 6, "which has 900 offsets");
    let [short, all] = ["", "--all"].map(|it| served.out(&format!("topics describe t {it}"), ""));
    assert!(short.contains("10 of 200 partitions") && short.lines().count() < 20, "{short}");
    assert!(all.lines().count() > 200);
}

#[test]
fn an_export_is_imported_whole() {
    let served = Served::start();
    let exported = concat!(
        r#"{"partition":0,"offset":0,"time":-1,"key":"","payload":null}"#,
        "\n",
        r#"{"partition":1,"offset":0,"time":"2026-01-01T00:00:00.000Z","key_hex":"ff00","headers":"#,
        r#"[{"name":"a","value":null},{"name":"a","value_hex":"80"}],"payload_hex":"c3"}"#,
        "\n",
        r#"{"partition":1,"offset":1,"time":"2026-01-01T00:00:00.001Z","payload":"a\r\n"}"#,
        "\n"
    );
    served.out("topics create t", "");
    let printed = served.ends("append -t t --json", exported, 1, "line 2 names partition 1");
    assert_eq!(printed, "0:0\n");
    std::fs::write(served.dir.path().join("file"), exported).unwrap();
    assert_eq!(served.out("append -t u --json file", ""), "0:0\n1:0\n1:1\n");
    assert_eq!(served.out("read -t u --json", ""), exported);
    served.ends("append -t u --json file", "", 0, "may double");
    served.ends("append -t u --writer w file", "", 2, "doubles its lines");
    served.ends("append -s s --json file", "", 6, "first make the new stream");
    served.out("streams create s --type text/plain", "");
    served.ends("append -s s --json file", "", 1, "line 1 has a key, headers or a null");
}

#[test]
fn a_line_that_is_refused_is_named_and_those_before_it_are_kept() {
    let served = Served::start();
    served.out("topics create t max.message.bytes=1000", "");
    let input =
        format!("\u{feff}{}\r\n{}\nlast\n", lines(0..2000).replace('\n', "\r\n"), "x".repeat(999));
    served.ends("append -t t", &input, 1, "line 2,002 takes 1,069 bytes, and topic t allows 1,000");
    assert_eq!(served.out("read -t t", ""), lines(0..2000));
    served.ends("append -t t", b"a\n\xe9\n", 1, "`tail -n +2` of");

    served.out("topics create keyed cleanup.policy=compact", "");
    let keyless = "{\"key\":\"k\",\"payload\":\"\"}\n{\"payload\":\"\"}\n";
    served.ends("append -t keyed --json", keyless, 1, "line 2: 'keyed' is compacted");
    served.out("streams create s", "");
    assert_eq!(served.ends("append -s s", "1\n2,3\n4\n", 1, "line 2 is not JSON"), "0\n");
    assert_eq!(served.out("read -s s", ""), "1\n");
}

#[test]
fn a_group_goes_on_at_the_record_whose_command_has_failed() {
    let served = Served::start();
    served.out("topics create t --partitions 3", "");
    served.out("append -t t --json", timed(0..6, 3));
    let each = |test: &str| format!("tail -t t --group g --each 'it=$(cat); {test} && echo $it'");
    let failed = "failed for the record at offset 1 of partition 1";
    assert_eq!(served.ends(&each("[ $it != 4 ]"), "", 8, failed), lines(0..4));

    let group: Value = serde_json::from_str(&served.out("groups describe g --json", "")).unwrap();
    let now_ms = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64;
    let age_ms = group["lag_age_ms"]["t"].as_i64().unwrap();
    assert!((age_ms..age_ms + 900_000).contains(&(now_ms - NEW_YEAR_MS - 4000)), "{group}");
    assert!(served.out("groups list", "").trim_end().ends_with(" days"));

    assert_eq!(served.out(&each("true"), ""), lines(4..6));
    assert_eq!(served.out(&each("true"), ""), "");
    assert_eq!(served.out("tail -t t --group late --from end", ""), "");
    served.out("append -t t -k key -m 6", "");
    let variables = "tail -t t --group late --from end --each 'echo $LOGLOG_KEY $LOGLOG_OFFSET'";
    assert_eq!(served.out(variables, ""), "key 2\n");
}

#[test]
fn a_lag_has_the_age_of_its_first_record_and_not_of_its_batch() {
    let served = Served::start();
    let now_ms = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64;
    let record = |hours: i64| json!({ "time": now_ms - hours * 3_600_000, "payload": "" });
    served.out("append -t t --json", [30, 20, 0].map(|it| format!("{}\n", record(it))).concat());
    served.out("groups reset g --topic t --to 1 --yes", "");
    let name = "loglog_kafka_group_lag_age_seconds{group=\"g\",topic=\"t\"} ";
    let hours = || {
        let metrics = http::get(&served.kafka, "/metrics").body;
        Some(metrics.split_once(name)?.1.lines().next()?.parse::<u64>().ok()? / 3600)
    };
    until("the metric has the age", DEADLINE, || hours() == Some(20));
    served.out("groups reset g --to start --yes", "");
    assert!(served.out("groups list", "").ends_with("3  30 h\n"));
    served.out("groups reset g --to end --yes", "");
    until("no lag has no age", DEADLINE, || hours() == Some(0));
}

#[test]
fn a_follower_gets_new_records_also_of_new_partitions_and_ends_by_a_signal() {
    let served = Served::start();
    for target in ["-t t", "-s s"] {
        served.out(&format!("append {target}"), "old\nlast\n");
        let mut follower =
            Process(served.command(&format!("tail {target} -n 1 -f")).spawn().unwrap());
        let mut printed = BufReader::new(follower.0.stdout.take().unwrap()).lines();
        assert_eq!(printed.next().unwrap().unwrap(), "last");
        served.out("topics set t --partitions 2", "");
        served.out(&format!("append {} -m new", target.replace("-t t", "-t t -p 1")), "");
        assert_eq!(printed.next().unwrap().unwrap(), "new");
        signal(follower.0.id(), "TERM");
        assert!(follower.0.wait().unwrap().success());
    }
}

#[test]
fn streams_of_messages_lines_and_bytes_give_back_what_was_appended() {
    let served = Served::start();
    for (name, kind) in
        [("'é ?'", "application/json"), ("n", "application/x-ndjson"), ("t", "text/plain")]
    {
        served.out(&format!("streams create {name} --type {kind}"), "");
        let out = |flags: &str, input: &str| served.out(&format!("{flags} -s {name}"), input);
        let offsets = out("append", &lines(0..300_000));
        assert!(out("read", "") == lines(0..300_000));
        assert_eq!(out("tail -n 2", ""), lines(299_998..300_000));
        assert!(out("tail -n 25000", "") == lines(275_000..300_000));
        let offset: u64 = offsets.lines().nth(250_000).unwrap().parse().unwrap();
        let expected = json!({ "offset": offset, "end": offset + 7, "payload": "250000" });
        let found = out(&format!("read --json --from {offset} --to {}", offset + 1), "");
        assert_eq!(serde_json::from_str::<Value>(&found).unwrap(), expected);
    }
    served.ends("read -s 'é ?' --from 1", "", 6, "no message begins at 1");
    served.ends("streams create t", "", 1, "says");
    assert!(served.out("streams describe t", "").contains("text/plain"));
    let last = Http::connect(&served.streams).unwrap().ask("GET", "n?last=1", "", "").unwrap();
    assert_eq!(last.body, "299999\n");

    let bytes: Vec<u8> = (0..200_000_u32).map(|it| it.to_le_bytes()[0]).collect();
    for name in ["b", "copy"] {
        served.out(&format!("streams create {name} --type image/png"), "");
    }
    served.out("append -s b --whole", &bytes);
    served.out("append -s copy --json", served.out("read -s b --json", ""));
    assert!(served.run("read -s copy", "").stdout == bytes);
}

#[test]
fn commands_for_the_log_tell_of_topics_and_streams() {
    let served = Served::start();
    for line in ["tail", "read", "append -m a"] {
        served.ends(line, "", 0, "add --topic NAME or --stream NAME");
    }
    for line in ["tail", "read", "append --log -m a"] {
        assert_eq!(served.run(line, "").stderr, b"", "{line}");
    }
}

#[test]
fn no_control_character_of_a_record_reaches_a_terminal() {
    if !has("script") {
        println!("skipped: needs `script`, which is not installed");
        return;
    }
    let served = Served::start();
    let mut commands = vec![format!("{LOGLOG} topics find t 2J")];
    for target in ["--log", "-t t", "-s s"] {
        served.out(&format!("append {target}"), "\x1b[2J\u{9b}\x07\n");
        commands.extend(["", "--json"].map(|form| format!("{LOGLOG} tail {target} {form}")));
    }
    let mut script = Command::new("script");
    script.args(["-qec", &commands.join(" && "), "/dev/null"]);
    let shown = script.env("LOGLOG_ENDPOINTS", served.node.address()).output().unwrap().stdout;
    let shown = String::from_utf8(shown).unwrap();
    assert_eq!(shown.matches(r"\u001b[2J\u009b\u0007").count(), 7, "{shown:?}");
}

#[test]
fn a_group_saves_no_position_in_another_topic_of_the_same_name() {
    let served = Served::start();
    served.out("append -t t -m old", "");
    let replace = format!("{LOGLOG} topics delete t --yes && {LOGLOG} append -t t -m new");
    served.ends(&format!("tail -t t --group g --each '{replace}'"), "", 6, "was deleted");
    assert_eq!(served.out("tail -t t --group g", ""), "new\n");
}

/// Interrupts an import whose reader makes this `pause` after each 500 offsets, and checks the last
/// line that it names. Returns whether all offsets were printed.
fn interrupt_an_import(pause: Duration) -> bool {
    let served = Served::start();
    let input: String = (1..600_000).map(|it| format!("{it:030}\n")).collect();
    std::fs::write(served.dir.path().join("file"), input).unwrap();
    let mut import = served.command("append -t t file").spawn().unwrap();
    let mut printed = BufReader::new(import.stdout.take().unwrap()).lines();
    printed.next().unwrap().unwrap();
    signal(import.id(), "INT");
    let mut count = 1;
    for offset in printed {
        assert_eq!(offset.unwrap(), format!("0:{count}"));
        count += 1;
        if count % 500 == 0 {
            std::thread::sleep(pause);
        }
    }
    let ended = import.wait_with_output().unwrap();
    let said = String::from_utf8(ended.stderr).unwrap();
    assert_eq!(ended.status.code(), Some(1), "{}: {said}", ended.status);
    let last: u64 = served.out("tail -t t -n 1", "").trim().parse().unwrap();
    assert!(said.contains(&format!("+{}`", last + 1)), "{last}: {said}");
    assert!(count == last || said.contains("no time is left to print"), "{count}: {said}");
    count == last
}

#[test]
fn an_import_that_is_interrupted_names_its_last_line() {
    interrupt_an_import(Duration::ZERO);
}

/// Regression: the import was killed while it still printed offsets, as to a remote terminal.
#[test]
fn an_interrupted_import_names_its_last_line_also_if_its_offsets_are_read_slowly() {
    assert!(!interrupt_an_import(Duration::from_millis(50)), "the reader is too quick");
}
