//! What a release's daemon has stored opens whole: deleted data, a tier, and an unfinished takeover.

use std::{fs, thread};

use loglog_integration_tests::layout::reserve_port;
use loglog_integration_tests::until;
use serde_json::Value;

use super::kafka::assert_values;
use super::stored::{Running, Stored};
use super::{DEADLINE, Release, check_each, elements, pairs, text};
use crate::kit::gateway::Http;
use crate::kit::kafka::wire::Connection;

/// Today's daemon with both gateways, on a copy of a record.
struct Daemon<'a> {
    stored: &'a Stored,
    running: Running,
    kafka: String,
    streams: String,
}

impl<'a> Daemon<'a> {
    /// It serves older data from the folder `archive`, if there is one.
    fn start(stored: &'a Stored, archive: Option<&str>) -> Self {
        let [kafka, streams] = [(); 2].map(|()| format!("127.0.0.1:{}", reserve_port()));
        let mut settings =
            vec![format!("kafka.listen={kafka}"), format!("streams.listen={streams}")];
        if let Some(folder) = archive {
            settings.extend([format!("archive.url=./{folder}"), "archive.serve=true".to_owned()]);
        }
        let running = stored.start_with(&settings);
        let health = |address| Http::connect(address)?.get("/health/ready", "");
        for address in [&kafka, &streams] {
            until(address, DEADLINE, || health(address).is_ok_and(|it| it.status == 200));
        }
        Self { stored, running, kafka, streams }
    }

    fn loglog(&self, words: &str) -> String {
        self.stored.loglog(&format!("--endpoints {} {words}", self.running.endpoints()))
    }

    fn json(&self, words: &str) -> Value {
        serde_json::from_str(&self.loglog(&format!("{words} --json"))).unwrap()
    }

    fn assert_serves_all(&self) {
        let mut client = Connection::open(&self.kafka);
        for (topic, values) in self.stored.expected["topics"].as_object().unwrap() {
            assert_values(&mut client, topic, elements(values));
        }
        for (stream, body) in pairs(&self.stored.expected["streams"]) {
            let get = || Http::connect(&self.streams).unwrap().ask("GET", stream, "", "").unwrap();
            // After a restore a gateway serves before the new archive is begun, and asks to retry.
            until(stream, DEADLINE, || get().status != 503);
            let read = get();
            assert!(read.body == body, "{stream}: {}", read.head);
        }
    }
}

/// Runs `check` on a copy of a record, once with the gateways' stores and once without them.
fn check_with_and_without_stores(name: &str, check: impl Fn(&Stored) + Sync) {
    check_each(&Release::with(&format!("data/{name}.hex")), |release| {
        let check_without = |lost: &[&str]| {
            let stored = Stored::unpack(release, name);
            for folder in lost {
                fs::remove_dir_all(stored.path(folder)).unwrap();
            }
            check(&stored);
        };
        thread::scope(|scope| {
            scope.spawn(|| check_without(&[]));
            check_without(&["1/kafka", "1/streams"]);
        });
    });
}

#[test]
fn deleted_topics_and_streams_come_back_with_their_settings_and_offsets() {
    check_with_and_without_stores("deleted", |stored| {
        let daemon = Daemon::start(stored, None);
        for words in ["topics undelete orders", "topics undelete returns", "streams undelete chat"]
        {
            daemon.loglog(words);
        }
        daemon.assert_serves_all();
        assert_eq!(daemon.json("topics describe orders")["settings"], stored.expected["settings"]);
        assert_eq!(daemon.json("groups describe billing")["positions"][0]["committed"], 1);
    });
}

#[test]
fn a_tier_is_served_and_restored_from_an_archive_that_has_expired() {
    check_with_and_without_stores("tier", |stored| {
        stored.loglog("archive check ./old");
        Daemon::start(stored, Some("old")).assert_serves_all();
    });
    check_each(&Release::with("data/tier.hex"), |release| {
        let mut stored = Stored::unpack(release, "tier");
        fs::remove_dir_all(stored.path("1")).unwrap();
        let restored: Value =
            serde_json::from_str(&stored.loglog("restore ./old 1 --json")).unwrap();
        stored.expected["cluster"] = restored["cluster"].clone();
        Daemon::start(&stored, Some("new")).assert_serves_all();
    });
}

#[test]
fn an_unfinished_takeover_ends_and_then_needs_no_old_archive() {
    check_with_and_without_stores("takeover", |stored| {
        let origin = stored.path("new/origin.json");
        let moved = fs::read_to_string(&origin)
            .unwrap()
            .replace(text(&stored.expected["origin"]), stored.path("old").to_str().unwrap());
        fs::write(&origin, moved).unwrap();
        let daemon = Daemon::start(stored, Some("new"));
        daemon.assert_serves_all();
        until("the takeover ends", DEADLINE, || !origin.exists());
        drop(daemon);

        fs::remove_dir_all(stored.path("old")).unwrap();
        stored.loglog("archive check ./new");
        Daemon::start(stored, Some("new")).assert_serves_all();
    });
}
