//! A store's credentials: refused in a URL and never shown, and read from a file as it was meant.

use std::fs;
use std::process::Output;

use loglog::{Client, Offset, block_on};
use loglog_integration_tests::http::get;
use loglog_integration_tests::until;

use crate::kit::archives::bucket::Bucket;
use crate::kit::archives::{DEADLINE, Scratch, append, command, ends_with, run};
use crate::kit::daemon;

const URLS: [&str; 3] =
    ["s3://key:HIDDEN@b/log", "s3://key:HID/D,EN@b/log", "s3://b/log?sig=HIDDEN"];

fn printed(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr].concat()).into_owned()
}

#[track_caller]
fn assert_refused(said: &str) {
    assert!(said.contains("no credentials and no query") && !said.contains("HID"), "{said}");
}

#[test]
fn every_command_refuses_a_url_with_a_secret_and_does_not_quote_it() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    let to = dir.path("to");
    for url in URLS {
        for line in [
            format!("archive check {url}"),
            format!("archive {url}"),
            format!("restore {url} {to}"),
            format!("read --endpoints 127.0.0.1:1,{url}"),
            format!("read {url}"),
            format!("copy {url} 127.0.0.1:1"),
            format!("setup one --dir {to} --archive {url}"),
            format!("setup one --dir {to} --restore {url}"),
        ] {
            let output = bucket.command(&line).output().unwrap();
            assert!(!output.status.success(), "{line}");
            assert_refused(&printed(&output));
        }
        for line in ["end", "--help"] {
            let output = bucket.command(line).env("LOGLOG_ENDPOINTS", url).output().unwrap();
            assert!(!printed(&output).contains("HID"), "{line}");
        }
        assert!(!run!(2, "end {url}").contains("HID"));
    }
}

#[test]
fn the_daemon_and_the_libraries_refuse_it_too() {
    let dir = tempfile::tempdir().unwrap();
    let log = dir.path().join("log");
    for url in URLS {
        let mut daemon = daemon(&dir).set(&format!("archive.url={url}")).command(&log);
        assert_eq!(daemon.arg("--print-config").status().unwrap().code(), Some(2));
        assert_refused(&fs::read_to_string(&log).unwrap());
        let connecting = loglog_archive::connect(Client::builder(), url);
        assert_refused(&format!("{:?}", block_on(connecting).unwrap_err()));
    }
    let error = block_on(Client::connect(URLS[0])).unwrap_err();
    assert!(!format!("{error:?}").contains("HID"), "{error}");
}

#[test]
fn a_cursor_that_is_named_after_such_a_url_hides_it_until_the_archiver_releases_it() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    let (node, log) = dir.node("data", &["keep.bytes_max=64 KiB"]);
    let at = node.address();
    for name in ["archive/s3://key:HIDDEN@b/log", "archive/gs://other?sig=HIDDEN"] {
        block_on(log.set_cursor(name, Offset::ZERO)).unwrap();
    }
    append(&log, 0..400);
    for path in ["/health/ready", "/metrics", "/api/retention"] {
        until("the cursor is shown", DEADLINE, || {
            let shown = get(node.admin(), path).body;
            assert!(!shown.contains("HID"), "{shown}");
            shown.contains("archive/s3://…")
        });
    }
    assert!(!run!(0, "names list --json --endpoints {at}").contains("HID"));
    ends_with(0, &mut bucket.command(&format!("archive s3://b/log --endpoints {at}")));
    run!(0, "names release archive/gs://… --endpoints {at}");
    let names: Vec<_> = block_on(log.names()).unwrap().into_iter().map(|it| it.name).collect();
    assert_eq!(names, ["archived-once/s3://b/log"]);
}

#[test]
fn setup_reads_credentials_as_a_shell_does() {
    let dir = Scratch::new();
    let (file, to) = (dir.path("s3.env"), dir.path("cluster"));
    let text = "\u{feff}export KEY=\"made up\" # it's new\r\nSECRET=se#cret  # of the backups\r\n";
    fs::write(&file, text).unwrap();
    run!(0, "setup one --dir {to} --environment {file}");
    let written = fs::read_to_string(format!("{to}/one/environment")).unwrap();
    assert_eq!(written, "KEY='made up'\nSECRET='se#cret'\n");
}
