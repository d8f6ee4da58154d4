//! Archives in stores as they are: with rules, refusals, outages and foreign objects.

use std::cell::Cell;
use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;
use std::time::Instant;

use loglog::{Client, block_on};
use loglog_archive::Archiver;
use loglog_integration_tests::until;
use rustls::ServerConfig;
use rustls::pki_types::PrivatePkcs8KeyDer;

use crate::kit::archives::bucket::Bucket;
use crate::kit::archives::{DEADLINE, Running, Scratch, append, command, ends_with, files, run};

const DESCRIPTION: &str = "log/archive.json";

fn archive(bucket: &Bucket, at: &str, more: &str) -> std::process::Command {
    bucket.command(format!("archive s3://b/log --endpoints {at} {more}").trim_end())
}

/// Waits until the archive has the log up to `end`.
fn has_reached(bucket: &Bucket, end: loglog::Offset) {
    let to = |key: &String| u64::from_str_radix(&key[key.len() - 21..][..16], 16).unwrap();
    until("all is archived", DEADLINE, || {
        bucket.keys(".part").iter().any(|it| to(it) >= end.get())
    });
}

#[test]
fn s44_a_cold_description_is_written_again_but_not_by_another_log() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    let (node, log) = dir.node("data", &[]);
    let archiver = Running::start(&mut archive(&bucket, node.address(), "--every 100ms"));
    has_reached(&bucket, append(&log, 0..100));
    let all = bucket.keys("");
    bucket.state().cold = all;
    has_reached(&bucket, append(&log, 100..300));
    assert!(!bucket.state().cold.contains(&DESCRIPTION.to_owned()));
    archiver.stop(0);

    bucket.state().cold = vec![DESCRIPTION.to_owned()];
    let (other, _) = dir.node("other", &[]);
    assert!(ends_with(1, &mut archive(&bucket, other.address(), "")).contains("of its own"));
    assert_eq!(bucket.state().cold, [DESCRIPTION]);
    ends_with(0, &mut archive(&bucket, node.address(), ""));
    ends_with(0, &mut bucket.command("archive check s3://b/log"));
}

#[test]
fn a_cold_segment_is_named_and_is_no_damage() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    let (node, log) = dir.node("data", &[]);
    append(&log, 0..200);
    ends_with(0, &mut archive(&bucket, node.address(), ""));
    let first = bucket.keys(".seg").remove(0);
    bucket.state().cold.push(first.clone());
    let restore = format!("restore s3://b/log {}", dir.path("restored"));
    for line in ["archive check s3://b/log", "read --endpoints s3://b/log", &restore] {
        let said = ends_with(1, &mut bucket.command(line));
        assert!(said.contains(&format!("{first} is in cold storage")), "{said}");
    }
}

#[test]
fn a_refused_upload_is_told_as_such_and_repeated_ever_more_rarely() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    let (node, log) = dir.node("data", &[]);
    append(&log, 0..100);
    let (tries, tried) = std::sync::mpsc::channel();
    bucket.refuse(move |it| {
        let is_segment = it.method == "PUT" && it.key.ends_with(".seg");
        is_segment.then(|| tries.send(Instant::now())).map(|_| (403, "AccessDenied"))
    });
    let said = ends_with(5, &mut archive(&bucket, node.address(), ""));
    assert!(said.contains("refuses it: 403") && said.contains("credentials"), "{said}");
    assert_eq!(tried.try_iter().count(), 1);

    let _archiver = Running::start(&mut archive(&bucket, node.address(), "--every 1h"));
    let times = [(); 6].map(|()| tried.recv_timeout(DEADLINE).unwrap());
    // A busy machine only makes the pauses longer.
    assert!((times[5] - times[0]).as_secs() >= 3, "{times:?}");
}

#[test]
fn a_passing_denial_ends_no_restore_but_wrong_credentials_do() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    let (node, log) = dir.node("data", &[]);
    append(&log, 0..100);
    ends_with(0, &mut archive(&bucket, node.address(), ""));
    let restore = format!("restore s3://b/log {}", dir.path("restored"));
    for line in [&restore, "archive check s3://b/log"] {
        bucket.refuse(|it| (it.method == "GET").then_some((403, "AccessDenied")));
        assert!(!ends_with(5, &mut bucket.command(line)).contains("trying again"), "{line}");

        let mut failures = [(403, "AccessDenied"); 3].into_iter();
        bucket.refuse(move |it| it.key.ends_with(".seg").then(|| failures.next()).flatten());
        let said = ends_with(0, &mut bucket.command(line));
        assert!(said.contains("AccessDenied") && said.contains("trying again"), "{said}");
    }
}

#[test]
fn a_store_without_tls_needs_no_root_certificates() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    let (node, log) = dir.node("data", &[]);
    let end = append(&log, 0..100);
    let no_roots = ("SSL_CERT_FILE", "/dev/null");
    ends_with(0, archive(&bucket, node.address(), "").envs([no_roots]));
    has_reached(&bucket, end);
}

#[test]
fn every_command_outlasts_an_outage_and_says_so() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    let (node, log) = dir.node("data", &[]);
    append(&log, 0..100);
    let archive = format!("archive s3://b/log --endpoints {}", node.address());
    let restore = format!("restore s3://b/log {}", dir.path("restored"));
    for line in [&archive, "archive check s3://b/log", "read --endpoints s3://b/log", &restore] {
        let mut failures = [(503, "SlowDown"), (400, "RequestTimeout")].into_iter();
        bucket.refuse(move |it| it.key.ends_with(".seg").then(|| failures.next()).flatten());
        let said = ends_with(0, &mut bucket.command(line));
        assert!(said.contains("SlowDown") && said.contains("trying again"), "{line}");
    }
}

#[test]
fn a_restore_repeats_what_a_key_service_throttles() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    let (node, log) = dir.node("data", &[]);
    append(&log, 0..100);
    ends_with(0, &mut archive(&bucket, node.address(), ""));
    let mut failures = [(400, "ThrottlingException"), (400, "KMS.ThrottlingException")].into_iter();
    bucket.refuse(move |it| it.key.ends_with(".seg").then(|| failures.next()).flatten());
    ends_with(0, &mut bucket.command(&format!("restore s3://b/log {}", dir.path("restored"))));
}

#[test]
fn a_404_without_the_code_for_a_missing_key_is_no_missing_object() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    let (node, log) = dir.node("data", &[]);
    append(&log, 0..100);
    ends_with(0, &mut archive(&bucket, node.address(), ""));
    let mut failures = [(404, ""); 2].into_iter();
    bucket.refuse(move |it| (it.key == DESCRIPTION).then(|| failures.next()).flatten());
    let said = ends_with(0, &mut bucket.command("archive check s3://b/log"));
    assert!(said.contains("behind a proxy") && said.contains("trying again"), "{said}");

    bucket.refuse(|it| (it.key == DESCRIPTION).then_some((404, "NoSuchBucket")));
    let said = ends_with(5, &mut bucket.command("archive check s3://b/log"));
    assert!(said.contains("refuses it: 404 Not Found: NoSuchBucket"), "{said}");
}

#[test]
fn replaced_parts_are_deleted_where_the_server_knows_only_one_way_to_delete() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    for (unknown, refusal) in [("POST", (501, "NotImplemented")), ("DELETE", (405, ""))] {
        let bucket = Bucket::start();
        bucket.refuse(move |it| (it.method == unknown).then_some(refusal));
        append(&log, 0..1);
        ends_with(0, &mut archive(&bucket, node.address(), ""));
        let part = bucket.keys(".part").remove(0);
        append(&log, 0..200);
        ends_with(0, &mut archive(&bucket, node.address(), ""));
        assert!(!bucket.keys(".part").contains(&part), "without {unknown}");
    }
}

#[test]
fn an_object_that_claims_a_terabyte_is_damaged() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    append(&log, 0..100);
    for ending in ["part", "seg", "thin"] {
        let url = dir.path(ending);
        run!(0, "archive {url} --endpoints {}", node.address());
        let (first, end) = (files(&url, ".seg").remove(0), 1_u64 << 40);
        let name = match ending {
            "part" => format!("{url}/{0:016x}.{0:016x}-{end:016x}.part", 0),
            "seg" => format!("{url}/{:016x}.seg", 0),
            _ => format!("{url}/{0:016x}.{1:016x}-{0:016x}-dead-00000000.thin", 0, 1000),
        };
        fs::rename(first, &name).unwrap();
        let file = File::options().write(true).open(&name).unwrap();
        file.set_len(64 + end).unwrap();
        if ending == "thin" {
            // The count of its table's rows.
            file.write_all_at(&u32::MAX.to_le_bytes(), 64).unwrap();
        }
        let said = run!(7, "archive check {url}");
        assert!(said.contains(&format!("{ending} is damaged")), "{said}");
    }
}

#[test]
fn foreign_objects_and_files_are_passed_over() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    let (node, log) = dir.node("data", &[]);
    append(&log, 0..100);
    for key in ["log/", "log//a", "log/notes/../a", "log/old/0000000000000000.seg", "log/0.txt"] {
        bucket.state().objects.insert(key.to_owned(), b"foreign".to_vec());
    }
    ends_with(0, &mut archive(&bucket, node.address(), ""));
    ends_with(0, &mut bucket.command("archive check s3://b/log"));

    let url = dir.path("archive");
    for folder in ["lost+found", "00000000ffff0000.seg"] {
        fs::create_dir_all(format!("{url}/{folder}")).unwrap();
    }
    // Unlike a folder without permissions, a loop stops root as well.
    std::os::unix::fs::symlink(&url, format!("{url}/lost+found/loop")).unwrap();
    fs::write(format!("{url}/Icon\r"), "").unwrap();
    run!(0, "archive {url} --endpoints {}", node.address());
    run!(0, "archive check {url}");
}

#[test]
fn uploads_carry_a_checksum_unless_the_server_knows_none() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    append(&log, 0..100);
    for (needs_one, refusal) in [(true, (400, "InvalidRequest")), (false, (501, "NotImplemented"))]
    {
        let bucket = Bucket::start();
        bucket.refuse(move |it| {
            let has_one = it.head.contains("\nx-amz-checksum-");
            (it.method == "PUT" && has_one != needs_one).then_some(refusal)
        });
        ends_with(0, &mut archive(&bucket, node.address(), ""));
        ends_with(0, &mut bucket.command("archive check s3://b/log"));
    }
}

#[test]
fn an_idle_round_asks_nothing_and_a_busy_one_lists_no_old_segment() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    let (node, log) = dir.node("data", &[]);
    append(&log, 0..200);
    // The last round, which a signal begins, is idle unless the archiver has just saved its cursor.
    until("a round asks nothing", DEADLINE, || {
        let archiver = Running::start(&mut archive(&bucket, node.address(), "--every 100ms"));
        has_reached(&bucket, append(&log, 0..1));
        has_reached(&bucket, block_on(log.end()).unwrap());
        bucket.state().requests.clear();
        archiver.stop(0);
        bucket.state().requests.is_empty()
    });

    let archiver = Running::start(&mut archive(&bucket, node.address(), "--every 100ms"));
    has_reached(&bucket, append(&log, 200..210));
    until("its first check has listed all", DEADLINE, || {
        block_on(log.parts())
            .unwrap()
            .iter()
            .any(|it| it.report.summary.contains("a restore reaches"))
    });
    let first = bucket.keys(".seg").remove(0);
    bucket.state().listed.clear();
    has_reached(&bucket, append(&log, 210..400));
    archiver.stop(0);
    assert!(!bucket.state().listed.contains(&first));
}

#[test]
fn a_folder_is_listed_only_when_somebody_else_has_changed_it() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    let (url, runtime) = (dir.path("archive"), tokio::runtime::Runtime::new().unwrap());
    let client = runtime.block_on(Client::connect(node.address())).unwrap();
    let mut archiver = runtime.block_on(Archiver::new(client, &url, None)).unwrap();
    let mut round = |numbers| {
        append(&log, numbers);
        runtime.block_on(archiver.round(drop))
    };
    round(0..100).unwrap();
    // A listing would find this damaged object.
    let folder = File::open(&url).unwrap();
    let before = folder.metadata().unwrap().modified().unwrap();
    fs::write(format!("{url}/0000000100000000.seg"), "").unwrap();
    folder.set_modified(before).unwrap();
    round(100..400).unwrap();
    assert!(files(&url, ".seg").len() > 5 && files(&url, ".part").len() <= 2);
    folder.set_modified(before - DEADLINE).unwrap();
    round(400..410).unwrap_err();
}

/// Expiry and the takeover after a restore begin only once a round has ended.
#[test]
fn a_round_ends_although_the_log_stays_segments_ahead() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &[]);
    let (url, runtime) = (dir.path("archive"), tokio::runtime::Runtime::new().unwrap());
    let client = runtime.block_on(Client::connect(node.address())).unwrap();
    let mut archiver = runtime.block_on(Archiver::new(client, &url, None)).unwrap();
    let (goal, uploads) = (append(&log, 0..200), Cell::new(0));
    let outrun = |_| {
        if uploads.replace(uploads.get() + 1) < 20 {
            std::thread::scope(|it| drop(it.spawn(|| append(&log, 0..100))));
        }
    };
    assert!(runtime.block_on(archiver.round(outrun)).unwrap() >= goal);
    assert!(uploads.get() <= 5, "{uploads:?}");
    assert!(runtime.block_on(archiver.round(drop)).unwrap() > goal + loglog::Length::new(300_000));
}

#[test]
fn the_providers_variables_work_or_get_a_warning() {
    let dir = Scratch::new();
    let (node, _log) = dir.node("data", &[]);
    let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    fs::write(dir.path("ca.pem"), made.cert.pem()).unwrap();
    let key = PrivatePkcs8KeyDer::from(made.signing_key.serialize_der());
    #[expect(deprecated, reason = "docs/internals/decisions.md says why it is ring")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let tls = ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let tls = tls.unwrap().with_no_client_auth();
    let tls = tls.with_single_cert(vec![made.cert.der().clone()], key.into()).unwrap();
    let bucket = Bucket::with_tls(Some(Arc::new(tls)));
    let mut archive = archive(&bucket, node.address(), "");
    let said = ends_with(5, archive.env("SSL_CERT_FILE", "/dev/null"));
    assert!(said.contains("ca-certificates") && bucket.state().requests.is_empty(), "{said}");
    archive.env("AWS_CA_BUNDLE", dir.path("ca.pem")).env("AWS_PROFILE", "backups");
    let said = ends_with(0, &mut archive);
    assert!(said.contains("loglog: AWS_PROFILE is ignored: to use a profile"), "{said}");

    let bucket = Bucket::start();
    bucket.refuse(|_| Some((403, "AuthorizationFailure")));
    let mut check = bucket.command("archive check az://b/log");
    check.env("AZURE_STORAGE_ENDPOINT", &bucket.endpoint).env("AZURE_ALLOW_HTTP", "true");
    check.env("AZURE_STORAGE_ACCOUNT", "tester").env("AZURE_STORAGE_ACCOUNT_KEY", "c2VjcmV0");
    assert!(!ends_with(5, &mut check).contains("ignored"));
    assert!(bucket.state().requests[0].head.contains("authorization: sharedkey tester:"));
}

#[test]
fn a_description_has_a_limit_and_may_come_from_any_editor() {
    let dir = Scratch::new();
    let (node, _log) = dir.node("data", &[]);
    let (url, file) = (dir.path("archive"), dir.path("archive/archive.json"));
    run!(0, "archive {url} --endpoints {}", node.address());
    let text = fs::read_to_string(&file).unwrap();
    fs::write(&file, format!("\u{feff}{text}\r\n")).unwrap();
    run!(0, "archive check {url}");
    fs::write(&file, text + &" ".repeat(64 << 10)).unwrap();
    assert!(run!(1, "archive check {url}").contains("more than 65536 bytes"));
}

#[test]
fn at_level_1_the_archiver_names_the_level_and_its_cure() {
    let dir = Scratch::new();
    fs::create_dir(dir.path("data")).unwrap();
    let old = crate::kit::root().join("integration-tests/releases/18eedb1/data/level-1");
    for file in files(old, "") {
        fs::copy(&file, dir.0.path().join("data").join(file.file_name().unwrap())).unwrap();
    }
    let node = crate::kit::daemon(&dir.0).start();
    let (at, url) = (node.address(), dir.path("archive"));
    let said = run!(0, "archive {url} --endpoints {at}");
    assert!(said.contains("level 1") && said.contains("`loglog upgrade`"), "{said}");
    run!(0, "upgrade --endpoints {at}");
    assert!(!run!(0, "archive {url} --endpoints {at}").contains("loglog upgrade"));
}
