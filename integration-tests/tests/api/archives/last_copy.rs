//! A log knows its archives: it notices one that is missing, and a new one takes over from the old.

use std::fs;

use loglog::{Client, Offset, block_on};
use loglog_integration_tests::{Daemon, DaemonOptions, until};
use serde_json::{Value, json};

use crate::kit::LOGLOGD;
use crate::kit::archives::bucket::Bucket;
use crate::kit::archives::{
    Background, DEADLINE, Scratch, append, command, ends_with, files, run, start,
};

const ENTRIES: u64 = 400;
/// The audit of a folder then runs every quarter of a second.
const OFTEN: [&str; 2] = ["archive.every=50 ms", "archive.read_back=2 s"];

fn daemon(dir: &Scratch, data: &str, archive: &str) -> (Daemon, Client) {
    let url = format!("archive.url={}", dir.path(archive));
    dir.node(data, &[&url, "keep.bytes_max=128 KiB", OFTEN[0], OFTEN[1]])
}

/// A running daemon in `data`, most of whose entries lie in the folder `old` alone.
fn with_lasting_entries(dir: &Scratch) -> (Daemon, Client) {
    let (node, log) = daemon(dir, "data", "old");
    append(&log, 0..ENTRIES);
    until("most entries have left the node", DEADLINE, || start(&log) > 200 << 10);
    (node, log)
}

fn troubles(log: &Client) -> String {
    let all = block_on(log.status_with_troubles()).unwrap().1;
    all.iter().map(|it| format!("{}: {it}\n", it.code)).collect()
}

fn until_told(log: &Client, text: &str) {
    until(text, DEADLINE, || troubles(log).contains(text));
}

fn until_well(log: &Client) {
    until("all is well", DEADLINE, || troubles(log).is_empty());
}

/// What `loglog archive check` says of the origin of `url` under this `key`, once it says anything.
fn origin(url: &str, key: &str) -> Option<bool> {
    let said = command(&format!("archive check {url} --json")).output().unwrap().stdout;
    serde_json::from_slice::<Value>(&said).ok()?["origin"][key].as_bool()
}

/// Deletes the folder `old` once the log does not need it, and reads all entries without it.
fn assert_replaces_the_old_archive(dir: &Scratch, node: &Daemon, log: &Client, may_go: bool) {
    let new = dir.path("new");
    until("the old archive is not needed", DEADLINE, || origin(&new, "needed") == Some(false));
    assert_eq!(origin(&new, "may_go"), Some(may_go));
    fs::remove_dir_all(dir.path("old")).unwrap();
    let read = run!(0, "read --endpoints {new},{}", node.address());
    assert!(read.lines().map(|it| it.parse::<u64>().unwrap()).eq(0..ENTRIES));
    until_well(log);
    until("the log has forgotten it", DEADLINE, || {
        block_on(log.names()).unwrap().iter().all(|it| !it.name.contains("/old"))
    });
}

#[test]
fn s49_a_recovered_log_refuses_its_old_address_and_takes_all_entries_over() {
    let dir = Scratch::new();
    with_lasting_entries(&dir).0.stop();
    let (old, recovered) = (dir.path("old"), dir.path("recovered"));
    let said = run!(0, "recover {} {recovered}", dir.path("data"));
    assert!(said.contains(&format!("older data stays in the archive {old}")), "{said}");
    assert!(said.contains(&format!("such as {old}-2")) && !said.contains("whole and"), "{said}");
    let same = DaemonOptions::new(LOGLOGD, &recovered).set(&format!("archive.url={old}"));
    let (_, refusal) = same.start_refused();
    assert!(refusal.contains(&format!("such as {old}-2")), "{refusal}");

    let (node, log) = daemon(&dir, "recovered", "new");
    assert_replaces_the_old_archive(&dir, &node, &log, true);
}

#[test]
fn s49_a_log_that_is_put_back_from_a_backup_finds_its_old_archive_by_itself() {
    let dir = Scratch::new();
    let (node, log) = with_lasting_entries(&dir);
    run!(0, "backup {} {}", dir.path("data"), dir.path("backup"));
    append(&log, 1000..1100);
    node.stop();
    run!(0, "backup {} {}", dir.path("backup"), dir.path("again"));
    let (node, log) = daemon(&dir, "again", "new");
    // The old archive alone has what was appended after the backup.
    assert_replaces_the_old_archive(&dir, &node, &log, false);
}

#[test]
fn s49_a_drill_is_never_told_that_the_archive_of_a_growing_log_may_go() {
    let dir = Scratch::new();
    let (_node, log) = with_lasting_entries(&dir);
    let (old, new) = (dir.path("old"), dir.path("new"));
    run!(0, "restore {old} {}", dir.path("drill"));
    let end = append(&log, 1000..1001).get();
    until("the old archive grows", DEADLINE, || {
        run!(0, "end --endpoints {old}").trim().parse::<u64>().unwrap() >= end
    });
    let (_drill, log) = daemon(&dir, "drill", "new");
    until_well(&log);
    assert!(run!(0, "archive check {new}").contains("it alone has the offsets"));
    assert_eq!(origin(&new, "may_go"), Some(false));
}

#[test]
fn s49_a_takeover_copies_all_around_damage_and_ends_when_that_is_mended() {
    let dir = Scratch::new();
    with_lasting_entries(&dir).0.stop();
    run!(0, "recover {} {}", dir.path("data"), dir.path("recovered"));
    let (old, new) = (dir.path("old"), dir.path("new"));
    let victim = files(&old, ".seg").remove(1);
    let sound = fs::read(&victim).unwrap();
    fs::write(&victim, [&sound[..9000], b"x", &sound[9001..]].concat()).unwrap();

    let (node, log) = daemon(&dir, "recovered", "new");
    until_told(&log, "a reader of entries needs the offsets");
    assert_eq!(files(&new, "0000000000000000.seg").len(), 1);
    assert_eq!(origin(&new, "may_go"), Some(false));
    let refusal = run!(1, "archive forget {old} --endpoints {}", node.address());
    assert!(refusal.contains("--accept-loss"), "{refusal}");
    fs::write(&victim, sound).unwrap();
    assert_replaces_the_old_archive(&dir, &node, &log, true);
}

#[test]
fn s49_a_copy_that_rots_later_is_made_again_as_the_check_advises() {
    let (dir, is_done) = (Scratch::new(), |new: &str| origin(new, "may_go") == Some(true));
    with_lasting_entries(&dir).0.stop();
    run!(0, "recover {} {}", dir.path("data"), dir.path("recovered"));
    let ((node, _log), new) = (daemon(&dir, "recovered", "new"), dir.path("new"));
    until("the takeover ends", DEADLINE, || is_done(&new));
    node.stop();
    let victim = files(&new, ".seg").remove(1);
    fs::write(&victim, [&fs::read(&victim).unwrap()[..9000], &[0; 99]].concat()).unwrap();
    assert!(run!(7, "archive check {new}").contains("former-origin.json to origin.json"));
    fs::copy(format!("{new}/former-origin.json"), format!("{new}/origin.json")).unwrap();
    let (node, log) = daemon(&dir, "recovered", "new");
    assert_replaces_the_old_archive(&dir, &node, &log, true);
}

#[test]
fn a_new_archive_that_is_behind_its_origin_is_not_restored_in_its_place() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    let (old, new, at) = (dir.path("old"), dir.path("new"), node.address());
    append(&log, 0..10);
    run!(0, "archive {new} --endpoints {at}");
    let (point, cluster) = (append(&log, 10..20), block_on(log.cluster()).unwrap());
    let origin =
        json!({"url": old, "cluster": cluster.to_string(), "from": 0, "to": 0, "point": point});
    fs::write(format!("{new}/origin.json"), origin.to_string()).unwrap();
    let refusal = run!(6, "restore {new} {}", dir.path("restored"));
    assert!(refusal.contains(&format!("restore {old} instead")), "{refusal}");
}

#[test]
fn s49_a_separate_archiver_takes_over_from_a_bucket_that_it_may_only_read() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    let archiver = |url: &str, node: &Daemon| {
        let line = format!("archive {url} --every 50ms --endpoints {}", node.address());
        Background::start(&mut bucket.command(&line))
    };
    let (node, log) = dir.node("data", &["keep.bytes_max=128 KiB"]);
    let old = archiver("s3://b/old", &node);
    until("the archive is begun", DEADLINE, || !bucket.keys(".part").is_empty());
    append(&log, 0..ENTRIES);
    until("most entries have left the node", DEADLINE, || start(&log) > 200 << 10);
    drop(old);
    node.stop();
    ends_with(0, &mut bucket.command(&format!("recover {} {}", dir.path("data"), dir.path("to"))));
    bucket.refuse(|it| {
        let reads = ["GET", "LIST"].contains(&&*it.method);
        (it.key.starts_with("old/") && !reads).then_some((403, "AccessDenied"))
    });

    let (node, _log) = dir.node("to", &[]);
    let _new = archiver("s3://b/new", &node);
    until("the old archive may go", DEADLINE, || {
        let said = bucket.command("archive check s3://b/new").output().unwrap().stdout;
        String::from_utf8(said).unwrap().contains("s3://b/old may go")
    });
    bucket.state().objects.retain(|key, _| !key.starts_with("old/"));
    let read = ends_with(0, &mut bucket.command("read --endpoints s3://b/new"));
    assert_eq!(read.lines().count() as u64, ENTRIES);
}

#[test]
fn s49_a_bare_mount_point_gets_nothing_and_the_archive_no_hole() {
    let dir = Scratch::new();
    with_lasting_entries(&dir).0.stop();
    let (url, away) = (dir.path("old"), dir.path("away"));
    fs::rename(&url, &away).unwrap();
    for has_folder in [false, true] {
        if has_folder {
            fs::create_dir(&url).unwrap();
        }
        let (node, log) = daemon(&dir, "data", "old");
        append(&log, 0..200);
        until_told(&log, "archive_missing");
        node.stop();
        assert_eq!(fs::read_dir(&url).ok().map(Iterator::count), has_folder.then_some(0));
    }
    let (_node, log) = daemon(&dir, "data", "old");
    fs::rename(&away, &url).unwrap();
    until_well(&log);
    run!(0, "archive check {url}");
    assert_eq!(run!(0, "read --endpoints {url}").lines().count() as u64, ENTRIES + 400);
}

/// As if the share had gone just before an upload. That stays below the share until its next outage.
#[test]
fn s49_misplaced_uploads_make_no_archive_of_a_bare_mount_point() {
    let dir = Scratch::new();
    let (url, away, bare) = (dir.path("old"), dir.path("away"), dir.path("bare"));
    let (node, log) = daemon(&dir, "data", "old");
    append(&log, 0..1);
    until("the first upload", DEADLINE, || {
        fs::exists(&url).unwrap() && !files(&url, ".part").is_empty()
    });
    until_well(&log);
    node.stop();
    fs::create_dir(&bare).unwrap();
    for part in files(&url, ".part") {
        fs::copy(&part, dir.0.path().join("bare").join(part.file_name().unwrap())).unwrap();
    }
    // The position is 0 in the first outage, and behind the misplaced upload in the second.
    for numbers in [1..ENTRIES, ENTRIES..2 * ENTRIES] {
        fs::rename(&url, &away).unwrap();
        fs::rename(&bare, &url).unwrap();
        let (node, log) = daemon(&dir, "data", "old");
        let end = append(&log, numbers.clone());
        until_told(&log, "archive_missing");
        assert!(files(&url, "archive.json").is_empty());
        fs::rename(&url, &bare).unwrap();
        fs::rename(&away, &url).unwrap();
        until("most entries have left the node", DEADLINE, || end.get() - start(&log) < 200 << 10);
        let read = run!(0, "read --endpoints {url},{}", node.address());
        assert_eq!(read.lines().count() as u64, numbers.end);
        node.stop();
    }
}

#[test]
fn s49_a_lost_archive_begins_anew_once_its_loss_is_accepted() {
    let dir = Scratch::new();
    let (node, log) = with_lasting_entries(&dir);
    let (url, at) = (dir.path("old"), node.address());
    until_well(&log);
    assert!(run!(1, "archive forget {url} --endpoints {at}").contains("an archiver fills"));
    fs::rename(&url, dir.path("lost")).unwrap();
    until_told(&log, &format!("loglog archive forget {url}"));
    assert!(run!(1, "archive forget {url} --endpoints {at}").contains("nothing is forgotten"));
    run!(0, "archive forget {url} --accept-loss --endpoints {at}");
    until_well(&log);
    run!(0, "archive check {url}");
}

#[test]
fn a_position_whose_archive_was_never_begun_is_forgotten_without_a_loss() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    let start = block_on(log.trim(append(&log, 0..200))).unwrap().start;
    let url = dir.path("mistyped");
    block_on(log.set_cursor(&format!("archive{url}"), Offset::new(start))).unwrap();
    run!(0, "archive forget {url} --endpoints {}", node.address());
    assert_eq!(block_on(log.names()).unwrap(), []);
}

#[test]
fn status_tells_the_description_that_a_quiet_archive_has_lost() {
    let dir = Scratch::new();
    let (_node, log) = with_lasting_entries(&dir);
    let (url, file) = (dir.path("old"), dir.path("old/archive.json"));
    until_well(&log);
    let description = fs::read_to_string(&file).unwrap();
    fs::remove_file(&file).unwrap();
    until_told(&log, &format!("write {} to that file", description.trim()));
    assert!(!fs::exists(&file).unwrap());
    fs::write(&file, description).unwrap();
    until_well(&log);
    run!(0, "archive check {url}");
}

#[test]
fn s49_a_lost_archive_begins_anew_once_its_misplaced_uploads_are_deleted() {
    let dir = Scratch::new();
    with_lasting_entries(&dir).0.stop();
    let url = dir.path("old");
    fs::remove_file(dir.path("old/archive.json")).unwrap();
    let (node, log) = daemon(&dir, "data", "old");
    until_told(&log, &format!("delete these objects and run `loglog archive forget {url}@1`"));
    for object in [files(&url, ".seg"), files(&url, ".part")].concat() {
        fs::remove_file(object).unwrap();
    }
    run!(0, "archive forget {url}@1 --accept-loss --endpoints {}", node.address());
    until_well(&log);
    run!(0, "archive check {url}");
}

/// As if an archiver had been killed between its uploads and their check.
#[test]
fn s44_a_cursor_passes_only_segments_that_were_read_back() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    let (url, at) = (dir.path("archive"), node.address());
    append(&log, 0..ENTRIES);
    run!(0, "archive {url} --cursor own --endpoints {at}");
    let segments = files(&url, ".seg");
    let sound = fs::read(&segments[1]).unwrap();
    fs::write(&segments[1], [&sound[..9000], b"x", &sound[9001..]].concat()).unwrap();
    fs::remove_file(&segments[2]).unwrap();
    block_on(log.set_cursor("own", Offset::ZERO)).unwrap();
    run!(0, "archive {url} --cursor own --endpoints {at}");
    run!(0, "archive check {url}");
}

#[test]
fn a_single_run_leaves_no_position_and_moves_that_of_a_lasting_archiver() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    let (url, at) = (dir.path("archive"), node.address());
    let position = format!("archive{url}");
    let at_position = || block_on(log.look_up_cursor(&position)).unwrap();
    block_on(log.set_cursor(&position, Offset::ZERO)).unwrap();
    run!(0, "archive {url} --endpoints {at}");
    assert_eq!(at_position(), None);

    let lasting =
        Background::start(&mut command(&format!("archive {url} --every 50ms --endpoints {at}")));
    until("the log has a record", DEADLINE, || {
        block_on(log.names()).unwrap().iter().any(|it| it.name.starts_with("archived/"))
    });
    drop(lasting);
    append(&log, 0..200);
    run!(0, "archive {url} --endpoints {at}");
    assert!(at_position() > Some(Offset::new(100 << 10)));
}

#[test]
fn a_changed_address_takes_over_but_never_from_the_folder_around_it() {
    for (new, may_go) in [("new", true), ("old/new", false)] {
        let dir = Scratch::new();
        with_lasting_entries(&dir).0.stop();
        let ((node, log), url) = (daemon(&dir, "data", new), dir.path(new));
        until("the old archive is not needed", DEADLINE, || origin(&url, "needed") == Some(false));
        assert_eq!(origin(&url, "may_go"), Some(may_go));
        run!(0, "archive forget {} --endpoints {}", dir.path("old"), node.address());
        until_well(&log);
    }
}

#[test]
fn a_rotten_header_of_the_newest_part_stops_no_archiver() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    let (url, at) = (dir.path("archive"), node.address());
    append(&log, 0..10);
    run!(0, "archive {url} --endpoints {at}");
    let part = files(&url, ".part").pop().unwrap();
    fs::write(&part, [b"x", &fs::read(&part).unwrap()[1..]].concat()).unwrap();
    append(&log, 10..11);
    run!(0, "archive {url} --endpoints {at}");
    run!(0, "archive check {url}");
}
