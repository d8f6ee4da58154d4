//! Archives in a folder: what they hold, what they refuse, and how they are read.

use std::fs;

use loglog::{Client, Offset};
use loglog_archive::Archive;
use loglog_integration_tests::until;
use tokio::time::timeout;

use crate::kit::archives::{
    Background, DEADLINE, Scratch, append, command, ends_with, files, number, run, start,
};

#[test]
fn an_archive_has_the_nodes_files_and_reads_as_a_log_without_a_node() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    let (at, url) = (node.address().to_owned(), dir.path("new/archive"));
    for round in 0..30 {
        append(&log, round * 10..round * 10 + 10);
        run!(0, "archive {url} --endpoints {at}");
    }
    let (sealed, own) = (files(&url, ".seg"), files(dir.path("data"), ".seg"));
    assert!(sealed.len() >= 3 && files(&url, ".part").len() <= 4);
    assert!(sealed.iter().zip(own).all(|(a, b)| fs::read(a).unwrap() == fs::read(b).unwrap()));
    let reads =
        ["read --json --time", "tail -n 3", "read --since 2020-01-01", "read --since 2999-01-01"];
    let expected = reads.map(|read| run!(0, "{read} --endpoints {at}"));
    node.stop();
    assert_eq!(reads.map(|read| run!(0, "{read} --endpoints file://{url}")), expected);
    let digest = |text: String| text.split_once("sha256").unwrap().1.trim()[..64].to_owned();
    assert_eq!(
        digest(run!(0, "verify --to 200000 --endpoints {url}")),
        digest(run!(0, "verify --to 200000 {}", dir.path("data")))
    );
    assert!(run!(1, "append -m x --endpoints {url}").contains("can only be read"));
}

#[test]
fn a_reader_follows_through_the_archive_into_the_log_while_retention_trims() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &["keep.bytes_max=128 KiB"]);
    let (at, url) = (node.address(), dir.path("archive"));
    run!(0, "archive {url} --endpoints {at}");
    let _archiver =
        Background::start(&mut command(&format!("archive {url} --every 100ms --endpoints {at}")));
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let archive = runtime.block_on(Archive::open(&url)).unwrap().client();
    let both =
        runtime.block_on(Client::builder().endpoints(at).archive(&archive).connect()).unwrap();
    let mut readers = [both.follow(Offset::ZERO), archive.follow(Offset::ZERO)];
    for round in 0..4 {
        let numbers = round * 1000..round * 1000 + 1000;
        let end = append(&log, numbers.clone());
        until("the readers' place is trimmed", DEADLINE, || end.get() - start(&log) < 900 << 10);
        for reader in &mut readers {
            for expected in numbers.clone() {
                let next =
                    runtime.block_on(async { timeout(DEADLINE, reader.next()).await }).unwrap();
                assert_eq!(number(&next.unwrap().unwrap()), expected);
            }
        }
    }
    append(&log, 4000..4200);
    for read in ["read", "read --since 2020-01-01", "tail -n 4200", "tail --cursor new"] {
        assert_eq!(run!(0, "{read} --endpoints {url},{at}").lines().count(), 4200, "{read}");
    }
}

#[test]
fn s44_an_archive_takes_no_other_log_and_no_other_history() {
    let dir = Scratch::new();
    let (url, data) = (dir.path("archive"), dir.path("data"));
    let (node, log) = dir.node("data", &[]);
    append(&log, 0..10);
    run!(0, "backup {data} {}", dir.path("backup"));
    append(&log, 10..200);
    run!(0, "archive {url} --endpoints {}", node.address());
    assert!(run!(1, "archive {data} --endpoints {}", node.address()).contains("an empty folder"));
    let before = run!(0, "archive check {url}");

    let (other, _) = dir.node("other", &[]);
    assert!(run!(1, "archive {url} --endpoints {}", other.address()).contains("of its own"));
    assert!(run!(1, "read --endpoints {url},{}", other.address()).contains("the archive serves"));
    let (old, log) = dir.node("backup", &[]);
    for _shorter_then_longer in 0..2 {
        assert!(run!(6, "archive {url} --endpoints {}", old.address()).contains("put back"));
        append(&log, 1000..1400);
    }
    assert_eq!(run!(0, "archive check {url}"), before);
}

#[test]
fn damage_to_any_object_is_found_and_not_restored() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    let (url, to) = (dir.path("archive"), dir.path("restored"));
    append(&log, 0..250);
    run!(0, "archive {url} --endpoints {}", node.address());
    for object in [&files(&url, ".seg")[1], &files(&url, ".part")[0]] {
        let sound = fs::read(object).unwrap();
        let flipped = [20, 66, sound.len() / 2, sound.len() - 1].map(|at| {
            let mut bytes = sound.clone();
            bytes[at] ^= 16;
            bytes
        });
        for bytes in
            flipped.into_iter().chain([0, 64, sound.len() - 1].map(|len| sound[..len].to_vec()))
        {
            fs::write(object, bytes).unwrap();
            assert!(run!(7, "archive check {url}").contains(object.to_str().unwrap()));
            let restore = command(&format!("restore {url} {to}")).output().unwrap();
            assert!(matches!(restore.status.code(), Some(6 | 7)), "{restore:?}");
        }
        fs::write(object, sound).unwrap();
    }
    run!(0, "restore {url} {to}");
}
