//! The files that `loglog setup` makes for a cluster that begins with an old log.

use std::fs;

use loglog_client::ClusterId;

use crate::kit::access::assert_says;
use crate::kit::archives::bucket::Bucket;
use crate::kit::archives::{Scratch, append, command, ends_with, run};

fn read(dir: &str, file: &str) -> String {
    fs::read_to_string(format!("{dir}/{file}")).unwrap()
}

fn cluster_of(dir: &str, host: &str) -> ClusterId {
    let settings = read(dir, &format!("{host}/loglogd.toml"));
    settings.split_once("\nid = \"").unwrap().1.split('"').next().unwrap().parse().unwrap()
}

#[test]
fn a_recovery_begins_on_the_first_host_and_each_host_keeps_its_own_settings() {
    let dir = Scratch::new();
    let [old, new, bare] = ["old", "new", "bare"].map(|it| dir.path(it));
    run!(0, "setup a b c --kafka --dir {old}");
    for host in ["a", "b", "c"] {
        let file = format!("{host}/loglogd.toml");
        let own = format!("[kafka]\nadvertise = \"{host}.example:9092\"\n");
        fs::write(format!("{old}/{file}"), read(&old, &file).replace("[kafka]\n", &own)).unwrap();
    }
    let id = cluster_of(&old, "a");

    assert_says(run!(0, "setup c d b --like {old} --dir {new} --recover"), "./c/install --recover");
    assert!(cluster_of(&new, "c").is_related_to(id));
    assert_eq!(read(&new, "c/recover-from"), format!("/var/lib/loglog/{id}\n"));
    assert!(!fs::exists(format!("{new}/b/recover-from")).unwrap());
    for (host, before) in [("c", "c"), ("d", "a"), ("b", "b")] {
        assert_says(read(&new, &format!("{host}/loglogd.toml")), &format!("{before}.example"));
    }

    assert_says(run!(2, "setup c --dir {bare} --recover"), "--recover=ID");
    run!(0, "setup c --dir {bare} --recover={id}");
    assert!(cluster_of(&bare, "c").is_related_to(id));
}

#[test]
fn the_new_archive_is_the_first_free_sibling_of_the_old_one() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    let ask = |code, line: String| ends_with(code, &mut bucket.command(&line));
    let [old, new] = ["old", "new"].map(|it| dir.path(it));
    ask(0, format!("setup a --dir {old} --archive s3://b/log"));
    let (node, log) = dir.node("data", &[&format!("cluster.id={}", cluster_of(&old, "a"))]);
    append(&log, 0..1);
    for url in ["s3://b/log", "s3://b/log-2"] {
        ask(0, format!("archive {url} --endpoints {}", node.address()));
    }

    let like = format!("setup a --like {old} --dir {new}");
    assert_says(ask(2, format!("{like} --recover --archive s3://b/log/")), "a new URL");
    assert_says(ask(0, format!("{like} --restore s3://b/log")), "archive check s3://b/log-3");
    assert_says(read(&new, "a/loglogd.toml"), "url = \"s3://b/log-3\"");
}

#[test]
fn a_new_archive_in_a_folder_is_left_to_the_operator() {
    let dir = Scratch::new();
    let [old, new] = ["old", "new"].map(|it| dir.path(it));
    run!(0, "setup a --dir {old} --archive /mnt/archive");
    assert_says(run!(2, "setup a --like {old} --dir {new} --recover"), "give --archive");
    assert!(!fs::exists(&new).unwrap());
}
