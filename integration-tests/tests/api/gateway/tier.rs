//! Gateways beside an archive that is damaged, cold or incomplete.

use std::fs;
use std::path::PathBuf;

use kafka_protocol::ResponseError;
use loglog::{Client, Offset, block_on};
use loglog_integration_tests::daemon::{freeze, signal};
use loglog_integration_tests::layout::reserve_port;
use loglog_integration_tests::{Daemon, DaemonOptions, until, within};

use crate::kit::LOGLOGD;
use crate::kit::archives::bucket::Bucket;
use crate::kit::archives::{Scratch, command, ends_with, run};
use crate::kit::gateway::{DEADLINE, Gateway, Http, JSON, Response, TEXT};
use crate::kit::kafka::scene::Scene;
use crate::kit::kafka::wire::{Connection, batch, record, records};

const TIERED: &str = "retention.ms=-1 remote.storage.enable=true local.retention.bytes=0";
/// Consumers ask again after this error, and keep their offset.
const RETRIED: ResponseError = ResponseError::NotLeaderOrFollower;
const OLD: &str = "an old record ";

/// One daemon with both gateways and a tier.
struct Tiered {
    dir: Scratch,
    options: DaemonOptions,
    kafka: String,
    streams: String,
    node: Option<Daemon>,
}

impl Tiered {
    fn start(bucket: Option<&Bucket>) -> Self {
        let dir = Scratch::new();
        let [kafka, streams] = [(); 2].map(|()| format!("127.0.0.1:{}", reserve_port()));
        let url = bucket.map_or(dir.path("archive"), |_| "s3://b/log".to_owned());
        let mut options = DaemonOptions::new(LOGLOGD, dir.path("data"))
            .set("listen.peer=")
            .set("data.free_min=1 MiB")
            .set("segment.bytes_max=256 KiB")
            // A block of one record with 5,000 bytes is small.
            .set("debug.cleaner_unit=1572864")
            .set(&format!("archive.url={url}"))
            .set("archive.every=200 ms")
            .set("archive.serve=true")
            .set("streams.local_age=1 s")
            .set(&format!("kafka.listen={kafka}"))
            .set(&format!("streams.listen={streams}"));
        if let Some(bucket) = bucket {
            let made_up = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"];
            options.environment.extend(made_up.map(|it| (it, "tester".to_owned())));
            options.environment.push(("AWS_ENDPOINT", bucket.endpoint.clone()));
            options.environment.push(("AWS_ALLOW_HTTP", "true".to_owned()));
        }
        let mut tiered = Self { dir, options, kafka, streams, node: None };
        tiered.restart(|_| {});
        tiered.create("busy", "retention.bytes=1");
        tiered
    }

    /// Runs `meanwhile` while the daemon is stopped. The new gateways have nothing in their caches.
    fn restart(&mut self, meanwhile: impl FnOnce(&Self)) {
        self.node.take().map(Daemon::stop);
        meanwhile(self);
        self.node = Some(self.options.start());
        for address in [&self.kafka, &self.streams] {
            await_health(address, "ready");
        }
    }

    fn endpoints(&self) -> &str {
        self.node.as_ref().unwrap().address()
    }

    fn create(&self, topic: &str, settings: &str) {
        run!(0, "topics create {topic} {settings} --endpoints {}", self.endpoints());
    }

    fn produce(&self, topic: &str, key: &str, value: &str) {
        let request = Scene::named(topic).produce(0, batch([record(key, value)]));
        until("an acknowledgement", DEADLINE, || {
            let answer = Connection::open(&self.kafka).ask(9, &request);
            answer.responses[0].partition_responses[0].error_code == 0
        });
    }

    /// The offsets of the records that one Fetch gets, or its error.
    fn fetch(&self, topic: &str, from: i64) -> Result<Vec<i64>, ResponseError> {
        let mut answer = Connection::open(&self.kafka).ask(12, &Scene::named(topic).fetch(0, from));
        let partition = answer.responses.remove(0).partitions.remove(0);
        ResponseError::try_from_code(partition.error_code).map_or(Ok(()), Err)?;
        Ok(records(partition.records.unwrap_or_default()).iter().map(|it| it.offset).collect())
    }

    fn list_offset(&self, topic: &str, timestamp: i64) -> i64 {
        let answer = Connection::open(&self.kafka).ask(9, &Scene::named(topic).search(timestamp));
        answer.topics[0].partitions[0].offset
    }

    fn ask(&self, method: &str, stream: &str, headers: &str, body: &str) -> Response {
        Http::connect(&self.streams).unwrap().ask(method, stream, headers, body).unwrap()
    }

    fn ends(&self) -> std::ops::Range<Offset> {
        let ends = block_on(async { Client::connect(self.endpoints()).await?.ends().await });
        ends.map(|it| it.start..it.end).unwrap()
    }

    /// Passes dead data through the log until `is_done`.
    fn turn_over(&self, what: &str, is_done: impl Fn() -> bool) {
        until(what, DEADLINE, || {
            self.produce("busy", "k", &"b".repeat(60_000));
            is_done()
        });
    }

    /// Ends once the nodes have trimmed all that is written, and also its packed copies.
    fn push_out(&self) {
        for _ in 0..2 {
            let end = self.ends().end;
            self.turn_over("a trim", || self.ends().start > end);
        }
    }

    /// The objects of the folder that have `text`, with their bytes.
    fn objects_with(&self, text: &str) -> Vec<(PathBuf, Vec<u8>)> {
        let paths = fs::read_dir(self.dir.path("archive")).unwrap().map(|it| it.unwrap().path());
        let all = paths.filter_map(|path| Some((path.clone(), fs::read(path).ok()?)));
        let mut found: Vec<_> = all.filter(|(_, bytes)| find(bytes, text).is_some()).collect();
        assert!(!found.is_empty());
        found.sort();
        found
    }
}

fn find(bytes: &[u8], text: &str) -> Option<usize> {
    bytes
        .utf8_chunks()
        .try_fold(0, |before, chunk| match chunk.valid().find(text) {
            Some(at) => Err(before + at),
            None => Ok(before + chunk.valid().len() + chunk.invalid().len()),
        })
        .err()
}

/// Changes one byte of the first `text` in each of these objects.
fn rot(objects: &[(PathBuf, Vec<u8>)], text: &str) {
    for (path, mut bytes) in objects.iter().cloned() {
        let at = find(&bytes, text).unwrap();
        bytes[at] ^= 1;
        fs::write(path, bytes).unwrap();
    }
}

fn put_back(objects: &[(PathBuf, Vec<u8>)]) {
    for (path, bytes) in objects {
        fs::write(path, bytes).unwrap();
    }
}

fn health(address: &str) -> String {
    let answer = Http::connect(address).and_then(|mut it| it.get("/health/ready", ""));
    answer.ok().filter(|it| it.status == 200).map(|it| it.body).unwrap_or_default()
}

/// Returns the first answer that has `text`.
fn await_health(address: &str, text: &str) -> String {
    within(text, DEADLINE, || Some(health(address)).filter(|it| it.contains(text))).0
}

fn await_well(address: &str) {
    until("the trouble's end", DEADLINE, || health(address).trim() == "ready");
}

#[test]
fn a_rotten_block_stops_only_its_readers_and_health_names_it_until_it_is_repaired() {
    let mut tiered = Tiered::start(None);
    tiered.create("quiet", TIERED);
    tiered.produce("quiet", "k", &OLD.repeat(5000 / OLD.len()));
    tiered.push_out();
    let sound = tiered.objects_with(OLD);
    tiered.restart(|_| rot(&sound, OLD));

    tiered.produce("quiet", "k", &"n".repeat(5000));
    let end = tiered.ends().end;
    tiered.turn_over("a trim of the new record", || tiered.ends().start > end);
    until("the new record", DEADLINE, || tiered.fetch("quiet", 1) == Ok(vec![1]));

    assert_eq!(tiered.fetch("quiet", 0), Err(RETRIED));
    let told = await_health(&tiered.kafka, "has lost data of topic 'quiet'");
    let object = sound.last().unwrap().0.file_name().unwrap().display();
    assert!(told.contains(&format!("/archive/{object} is damaged")), "{told}");
    assert!(told.contains("partition 0 before offset 1 "), "{told}");
    put_back(&sound);
    await_well(&tiered.kafka);
    until("the old record", DEADLINE, || tiered.fetch("quiet", 0).is_ok_and(|it| it[0] == 0));
}

#[test]
fn an_archive_that_lacks_its_beginning_moves_no_partitions_start_and_ends_no_stream() {
    let mut tiered = Tiered::start(None);
    tiered.create("clicks", TIERED);
    let old = OLD.repeat(2000);
    tiered.produce("clicks", "k", &old);
    assert_eq!(tiered.ask("PUT", "files", TEXT, &old).status, 201);
    tiered.push_out();
    let last = tiered.objects_with(OLD).pop().unwrap().0;
    tiered.restart(|it| {
        let paths = fs::read_dir(it.dir.path("archive")).unwrap().map(|it| it.unwrap().path());
        for path in paths.filter(|it| *it <= last) {
            fs::remove_file(path).unwrap();
        }
    });

    await_health(&tiered.kafka, "has lost data of topic 'clicks'");
    await_health(&tiered.streams, "has lost data of stream");
    let end = tiered.ends().end;
    tiered.turn_over("a trim", || tiered.ends().start > end);
    assert_eq!(tiered.list_offset("clicks", -2), 0);
    assert_eq!(tiered.fetch("clicks", 0), Err(RETRIED));
    assert!(tiered.ask("GET", "files", "", "").status >= 500);
}

#[test]
fn a_gateway_builds_its_store_past_a_fork_of_damaged_data_and_names_the_stream() {
    let mut tiered = Tiered::start(None);
    let message = format!("{:?}", OLD.repeat(1000));
    let first = tiered.ask("PUT", "history", JSON, &message);
    tiered.ask("POST", "history", JSON, "[2,3]");
    tiered.ask("PUT", "other", JSON, "");
    tiered.push_out();
    let offset = first.header("stream-next-offset").unwrap();
    let fork = format!(
        "{JSON}stream-forked-from: /v1/stream/history\r\nstream-fork-offset: {offset}\r\n\
         stream-fork-sub-offset: 1\r\n"
    );
    assert_eq!(tiered.ask("PUT", "branch", &fork, "").status, 201);
    let sound = tiered.objects_with(OLD);
    tiered.restart(|it| {
        rot(&sound, OLD);
        fs::remove_dir_all(it.dir.path("data/streams")).unwrap();
    });

    assert_eq!(tiered.ask("POST", "other", JSON, "1").status, 204);
    assert_eq!(tiered.ask("POST", "branch", JSON, "4").status, 204);
    assert!(tiered.ask("GET", "branch", "", "").status >= 500);
    await_health(&tiered.streams, "has lost data of stream \"/v1/stream/history\"");
    put_back(&sound);
    await_well(&tiered.streams);
    assert_eq!(tiered.ask("GET", "branch", "", "").body, format!("[{message},2,4]"));
}

#[test]
fn health_tells_of_a_cold_tier_though_nobody_reads_until_it_is_warm_again() {
    let bucket = Bucket::start();
    let mut tiered = Tiered::start(Some(&bucket));
    tiered.create("clicks", TIERED);
    tiered.produce("clicks", "k", &OLD.repeat(2000));
    tiered.push_out();
    tiered.restart(|_| {
        let state = &mut *bucket.state();
        let old = state.objects.iter().filter(|(_, bytes)| find(bytes, OLD).is_some());
        state.cold = old.map(|(key, _)| key.clone()).collect();
    });

    let told = await_health(&tiered.kafka, ".seg is in cold storage");
    assert!(told.contains("topic 'clicks'"), "{told}");
    bucket.state().cold.clear();
    await_well(&tiered.kafka);
}

#[test]
fn compaction_goes_on_with_other_topics_while_one_has_a_rotten_block() {
    const EAGER: &str = "cleanup.policy=compact min.compaction.lag.ms=0 max.compaction.lag.ms=1";
    let mut tiered = Tiered::start(None);
    tiered.create("rotten", TIERED);
    for key in ["a", "b"] {
        tiered.produce("rotten", key, &OLD.repeat(2000));
    }
    tiered.push_out();
    let sound = tiered.objects_with(OLD);
    tiered.restart(|_| rot(&sound, OLD));

    run!(0, "topics set rotten {EAGER} --yes --endpoints {}", tiered.endpoints());
    await_health(&tiered.kafka, "has lost data of topic 'rotten'");
    tiered.create("sound", EAGER);
    for value in ["old", "new", "last"] {
        tiered.produce("sound", "k", value);
    }
    until("a pass", DEADLINE, || tiered.fetch("sound", 0).is_ok_and(|it| it[0] > 0));
}

#[test]
fn list_offsets_tells_where_the_nodes_records_begin_and_the_archives_end() {
    const EARLIEST_LOCAL: i64 = -4;
    const LATEST_TIERED: i64 = -5;
    let tiered = Tiered::start(None);
    let offsets = |topic| [EARLIEST_LOCAL, LATEST_TIERED].map(|it| tiered.list_offset(topic, it));
    tiered.create("clicks", TIERED);
    tiered.create("ledger", "retention.ms=-1");
    assert_eq!(offsets("clicks"), [0, -1]);
    for topic in ["clicks", "clicks", "ledger"] {
        tiered.produce(topic, "k", &OLD.repeat(2000));
    }
    tiered.turn_over("an upload", || offsets("clicks")[1] == 1);
    tiered.turn_over("a trim", || offsets("clicks")[0] == 2);
    tiered.produce("clicks", "k", &OLD.repeat(2000));
    assert_eq!([offsets("clicks")[0], tiered.list_offset("clicks", -2)], [2, 0]);
    assert_eq!(offsets("ledger"), [0, -1]);
}

#[test]
fn a_gateway_that_trims_have_overtaken_goes_on_from_a_checkpoint_and_not_from_the_archive() {
    let tiered = Tiered::start(None);
    let endpoints = format!("{},{}", tiered.endpoints(), tiered.dir.path("archive"));
    let gateway = Gateway::start(tiered.dir.0.path(), &endpoints, "").unwrap();
    assert_eq!(gateway.ask("PUT", "chat", JSON, "[1]").status, 201);
    freeze(gateway.process.0.id());
    // Its socket may still take the first of these bytes.
    tiered.push_out();
    tiered.produce("busy", "k", &OLD.repeat(2000));
    tiered.push_out();
    rot(&tiered.objects_with(OLD), OLD);
    signal(gateway.process.0.id(), "CONT");
    until("an append", DEADLINE, || gateway.ask("POST", "chat", JSON, "2").status == 204);
}

#[test]
fn a_separate_gateway_serves_while_its_archives_share_is_not_mounted_and_says_so() {
    let dir = Scratch::new();
    let (node, _) = dir.node("data", &[]);
    fs::create_dir(dir.path("share")).unwrap();
    let endpoints = format!("{},{}", node.address(), dir.path("share/archive"));
    let gateway = Gateway::start(dir.0.path(), &endpoints, "").unwrap();
    until("a stream", DEADLINE, || gateway.ask("PUT", "chat", JSON, "").status < 300);
    await_health(gateway.address(), "cannot read the archive");
}
