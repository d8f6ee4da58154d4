//! A node whose disk is missing begins no second log.

use std::fs;

use loglog_integration_tests::http::get;
use loglog_integration_tests::layout::reserve_port;
use loglog_integration_tests::until;

use crate::kit::access::assert_says;
use crate::kit::archives::bucket::Bucket;
use crate::kit::archives::{Background, DEADLINE, Scratch, command, ends_with, run};
use crate::kit::daemon;

#[test]
fn a_node_begins_no_log_if_its_archive_has_one() {
    let dir = tempfile::tempdir().unwrap();
    let [data, disk, archive] = ["data", "disk", "archive"].map(|it| dir.path().join(it));
    let options =
        daemon(&dir).set("listen.peer=").set(&format!("archive.url={}", archive.display()));
    let node = options.clone().set("cluster.id=79").start();
    run!(0, "append -m first --endpoints {}", node.address());
    let read = format!("read --endpoints {}", archive.display());
    until("it is archived", DEADLINE, || command(&read).output().unwrap().stdout == b"first\n");
    node.stop();
    fs::rename(&data, &disk).unwrap();
    for id in ["cluster.id=79", "cluster.id="] {
        let (status, said) = options.clone().set(id).start_refused();
        assert!(status.code() == Some(1) && said.contains("is the disk mounted?"), "{said}");
    }
    run!(0, "restore {} {}", archive.display(), data.display());
    fs::remove_dir_all(&data).unwrap();
    fs::rename(&disk, &data).unwrap();
    options.start().stop();
}

#[test]
fn a_node_begins_its_log_only_once_its_store_has_answered() {
    let (dir, bucket) = (tempfile::tempdir().unwrap(), Bucket::start());
    bucket.refuse(|_| Some((403, "AccessDenied")));
    let admin = format!("127.0.0.1:{}", reserve_port());
    let options = daemon(&dir).set("archive.url=s3://b/log").set(&format!("listen.admin={admin}"));
    let mut daemon = options.set("listen.peer=").command(&dir.path().join("log"));
    let credentials = bucket.command("");
    daemon.envs(credentials.get_envs().filter_map(|(name, value)| Some((name, value?))));
    let _daemon = Background(daemon.spawn().unwrap());
    until("the store is asked", DEADLINE, || !bucket.state().requests.is_empty());
    assert!(!dir.path().join("data/meta").exists());
    until("health tells why", DEADLINE, || {
        let health = get(&admin, "/health/ready").body;
        health.contains("new_log_waits") && health.contains("Check the credentials")
    });
    bucket.refuse(|_| None);
    until("it is ready", DEADLINE, || get(&admin, "/health/ready").status == 200);
}

#[test]
fn a_node_begins_no_log_while_its_archives_folder_cannot_be_looked_at() {
    let dir = tempfile::tempdir().unwrap();
    let archive = dir.path().join("archive");
    std::os::unix::fs::symlink(&archive, &archive).unwrap();
    let admin = format!("127.0.0.1:{}", reserve_port());
    let options = daemon(&dir).set(&format!("archive.url={}", archive.display()));
    let options = options.set(&format!("listen.admin={admin}")).set("listen.peer=");
    let _daemon = Background(options.command(&dir.path().join("log")).spawn().unwrap());
    until("health tells why", DEADLINE, || {
        std::net::TcpStream::connect(&admin).is_ok()
            && get(&admin, "/health/ready").body.contains("new_log_waits")
    });
    assert!(!dir.path().join("data/meta").exists());
    fs::remove_file(&archive).unwrap();
    until("it is ready", DEADLINE, || get(&admin, "/health/ready").status == 200);
}

#[test]
fn a_node_of_setup_begins_a_log_once_in_a_directory_that_is_marked_as_new() {
    let dir = Scratch::new();
    let to = dir.path("cluster");
    run!(0, "setup one --dir {to}");
    assert_says(fs::read_to_string(format!("{to}/one/loglogd.toml")).unwrap(), "create = false");
    let options = daemon(&dir.0).set("data.create=false").set("listen.peer=");
    let mark = dir.path("data/new");
    assert_says(options.start_refused().1, &format!("create the file {mark}"));
    fs::write(&mark, "").unwrap();
    options.start().stop();
    assert!(!fs::exists(&mark).unwrap());
    options.start().stop();
}

#[test]
fn setup_limits_the_nodes_only_beside_an_archive_that_keeps_the_entries() {
    let dir = Scratch::new();
    for (limit, key) in [("50GiB", "bytes_max = \"50 GiB\""), ("2d", "age_max = \"2 d\"")] {
        let to = dir.path(limit);
        assert!(run!(2, "setup one --dir {to} --keep {limit}").contains("--archive"));
        run!(2, "setup one two three --dir {to} --keep {limit} --archive /mnt/log");
        let said = run!(0, "setup one --dir {to} --keep {limit} --archive s3://b/log");
        assert!(said.contains("add s3://b/log to their endpoints"), "{said}");
        let written = std::fs::read_to_string(format!("{to}/one/loglogd.toml")).unwrap();
        assert!(written.contains(&format!("[keep]\n{key}\n")), "{written}");
        assert!(!written.contains("expire_entries"), "{written}");
    }
    for wrong in ["50", "1KiB", "0d"] {
        run!(2, "setup one --dir {} --keep {wrong} --archive s3://b/log", dir.path("wrong"));
    }
}
