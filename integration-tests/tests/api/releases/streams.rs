//! The streams of each release are converted before a gateway serves them, and none is lost.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Stdio;

use loglog::{Client, Offset, block_on};
use loglog_integration_tests::daemon::{freeze, signal};
use loglog_integration_tests::layout::reserve_port;
use loglog_integration_tests::until;

use super::stored::{Running, Stored};
use super::valve::Valve;
use super::{DEADLINE, Release, check_each, elements, header_lines, pairs, program, text};
use crate::kit::access::Certs;
use crate::kit::archives::entries;
use crate::kit::gateway::{Http, Process, Response, TEXT};

const FILE: &str = "streams-1.redb";
const HOLD: &str = "streams/checkpoint";
/// Each request by which a conversion changes the log has one of these.
const STEPS: &[&[u8]] = &[HOLD.as_bytes(), b"version 4 of "];

/// A gateway that may not serve yet.
struct Gateway {
    address: String,
    stderr: PathBuf,
    process: Process,
}

impl Gateway {
    /// `flags` begin with the name of its folder.
    fn start(stored: &Stored, endpoints: &str, flags: &str) -> Self {
        let port = reserve_port();
        let (address, stderr) = (format!("127.0.0.1:{port}"), stored.path(&format!("{port}.log")));
        let line = format!("--endpoints {endpoints} --listen {address} --data {flags}");
        let mut command = program("loglog-streams");
        command.current_dir(stored.folder()).args(line.split(' ')).stdout(Stdio::null());
        let process = command.stderr(File::create(&stderr).unwrap()).spawn().unwrap();
        Self { address, stderr, process: Process(process) }
    }

    fn health(&self) -> Option<Response> {
        Http::connect(&self.address).and_then(|mut it| it.get("/health/ready", "")).ok()
    }

    fn is_ready(&self) -> bool {
        self.health().is_some_and(|it| it.status == 200)
    }

    fn ready(self) -> Self {
        until("the gateway serves", DEADLINE, || self.is_ready());
        self
    }

    /// Returns once its health names this `cure`. It must not serve before.
    fn waiting_for(self, cure: &str) -> Self {
        until(cure, DEADLINE, || {
            let health = self.health();
            assert!(health.as_ref().is_none_or(|it| it.status == 503), "{health:?}");
            health.is_some_and(|it| it.body.contains(cure))
        });
        self
    }

    fn said(&self) -> String {
        fs::read_to_string(&self.stderr).unwrap()
    }

    fn ask(&self, method: &str, stream: &str, headers: &str, body: &str) -> Response {
        Http::connect(&self.address).unwrap().ask(method, stream, headers, body).unwrap()
    }

    /// Waits until it serves, and asks the recorded questions. None of them changes a stream.
    fn assert_has_all(self, stored: &Stored) -> Self {
        let gateway = self.ready();
        for asked in elements(&stored.expected["questions"]) {
            let [method, stream, body] = ["method", "stream", "body"].map(|key| text(&asked[key]));
            let now = gateway.ask(method, stream, &header_lines(&asked["headers"]), body);
            let then = &asked["answer"];
            let is_same = then["status"] == now.status
                && then["body"].as_str().is_none_or(|body| body == now.body)
                && pairs(&then["headers"]).all(|(name, value)| now.header(name) == Some(value));
            assert!(is_same, "{asked} now gets {now:?}");
        }
        gateway
    }

    fn assert_takes_writes(&self) {
        assert_eq!(self.ask("POST", "text", TEXT, " more").status, 204);
        assert!(self.ask("GET", "text", "", "").body.ends_with("three more"));
    }
}

/// A copy of a record, and its node.
struct Site {
    running: Running,
    stored: Stored,
}

impl Site {
    fn of(release: &Release, name: &str) -> Self {
        println!("{name} of {}", release.name);
        let stored = Stored::unpack(release, name);
        Self { running: stored.start(), stored }
    }

    fn named(release: &str, name: &str) -> Self {
        Self::of(&Release::all().into_iter().find(|it| it.name == release).unwrap(), name)
    }

    /// At level 3, with streams that only the folder `gateway` has.
    fn trimmed() -> Self {
        Self::named("7affb798", "switch-gateway-3-before")
    }

    /// At level 3, with all commands in the log.
    fn whole() -> Self {
        Self::named("8f9ea458", "gateway")
    }

    fn upgraded(self) -> Self {
        self.loglog("upgrade");
        self
    }

    fn restarted(self, settings: &[String]) -> Self {
        let Self { running, stored } = self;
        drop(running);
        Self { running: stored.start_with(settings), stored }
    }

    fn loglog(&self, words: &str) -> String {
        self.stored.loglog(&format!("--endpoints {} {words}", self.running.endpoints()))
    }

    fn log(&self) -> Client {
        block_on(Client::connect(self.running.endpoints())).unwrap()
    }

    fn start(&self, flags: &str) -> Gateway {
        Gateway::start(&self.stored, self.running.endpoints(), flags)
    }

    fn assert_serves_all(&self, flags: &str) -> Gateway {
        self.start(flags).assert_has_all(&self.stored)
    }

    fn trim_commands(&self) {
        self.loglog("append -m foreign");
        self.loglog("trim --before end");
        assert_eq!(entries(&self.log()).len(), 1);
    }

    /// Whether any gateway has begun to convert.
    fn has_switched(&self) -> bool {
        entries(&self.log().with_service_entries()).iter().any(|it| it.is_service())
    }

    /// Flips a bit in the last chunk of the stream `text`, in the folder `gateway`.
    fn damage(&self) {
        let file = self.stored.path("gateway").join(FILE);
        let mut bytes = fs::read(&file).unwrap();
        let found: Vec<_> =
            (0..bytes.len()).filter(|at| bytes[*at..].starts_with(b"three")).collect();
        assert!(!found.is_empty());
        for at in found {
            bytes[at] ^= 8;
        }
        fs::write(file, bytes).unwrap();
    }
}

/// Runs `check` on each record of an HTTP gateway, with its name, after `loglog upgrade`.
fn check_records(check: impl Fn(Site, &str) + Sync) {
    check_each(&Release::with("data/gateway.hex"), |release| {
        for name in release.records_in("data").iter().filter(|it| it.contains("gateway")) {
            check(Site::of(release, name).upgraded(), name);
        }
    });
}

#[test]
fn an_empty_folder_gets_all_streams_from_a_log_that_has_them() {
    check_records(|site, name| {
        if !name.starts_with("switch-gateway-3") {
            site.assert_serves_all("new").assert_takes_writes();
        }
    });
}

#[test]
fn an_old_folder_converts_although_its_gateway_is_killed_after_each_write() {
    check_records(|site, name| {
        let is_before_blocks = site.stored.expected["level"].as_u64() < Some(4);
        if name == "gateway" && is_before_blocks {
            site.trim_commands();
        }
        let (valve, mut kills) = (Valve::before(site.running.endpoints(), STEPS), 0);
        loop {
            let gateway =
                Gateway::start(&site.stored, valve.address(), "gateway --cleaner-unit 65536");
            until("a step", DEADLINE, || valve.is_closed() || gateway.is_ready());
            if !valve.is_closed() {
                break;
            }
            drop(gateway);
            valve.open();
            kills += 1;
        }
        // The hold, two switches, blocks, a checkpoint, and its cursor.
        assert!(!is_before_blocks || kills >= 5, "only {kills} kills");
        drop(site.assert_serves_all("gateway"));
        site.assert_serves_all("new").assert_takes_writes();
    });
}

#[test]
fn below_level_5_a_gateway_stops_trims_and_waits_for_the_upgrade() {
    for name in ["switch-gateway-3-before", "switch-gateway-4-before"] {
        let site = Site::named("7affb798", name);
        let gateway = site.start("gateway").waiting_for("run `loglog upgrade`");
        assert!(site.loglog("names list").contains(HOLD));
        until("status tells it", DEADLINE, || {
            site.loglog("status --json").contains("switch_blocked")
        });
        site.loglog("upgrade");
        gateway.assert_has_all(&site.stored).assert_takes_writes();
        let store = fs::read(site.stored.path("gateway").join(FILE)).unwrap();
        assert!(!store.as_chunks().0.contains(&[b'.'; 2500]), "the old tables stay");
    }
}

#[test]
fn a_gateway_that_lacks_streams_waits_until_one_with_the_old_folder_has_converted() {
    let site = Site::trimmed().upgraded();
    let waiting = ["empty", "mistaken --no-streams-trimmed"].map(|flags| site.start(flags));
    let waiting = waiting.map(|it| it.waiting_for("still has its old folder"));
    assert!(!site.has_switched());
    site.assert_serves_all("gateway");
    for gateway in waiting {
        gateway.assert_has_all(&site.stored);
    }
}

#[test]
fn a_flag_that_was_left_behind_lets_no_empty_store_convert_at_the_upgrade() {
    let site = Site::whole();
    site.trim_commands();
    let mistaken = site.start("mistaken --no-streams-trimmed").waiting_for("`loglog upgrade`");
    let old = site.start("gateway").waiting_for("`loglog upgrade`");
    site.loglog("upgrade");
    for gateway in [mistaken, old] {
        gateway.assert_has_all(&site.stored);
    }
}

#[test]
fn a_gateway_that_lacks_streams_converts_them_from_an_archive() {
    let site = Site::whole().upgraded();
    site.loglog("append -m foreign");
    site.loglog("archive ./archive");
    site.loglog("trim --before end");
    assert!(block_on(site.log().ends()).unwrap().start > Offset::ZERO);
    let endpoints = format!("./archive,{}", site.running.endpoints());
    Gateway::start(&site.stored, &endpoints, "empty").assert_has_all(&site.stored);
    site.assert_serves_all("new");
}

#[test]
fn an_old_store_is_kept_after_an_accepted_loss_and_can_still_be_converted() {
    let site = Site::trimmed().upgraded();
    let mistaken = site.start("empty --accept-loss").ready();
    assert_eq!(mistaken.ask("GET", "text", "", "").status, 404);
    let said = site.start("gateway").ready().said();
    drop(mistaken);

    let (cure, kept) =
        (format!("names release {HOLD} --accept-loss"), "streams-before-switch.redb");
    assert!(said.contains(&cure) && said.contains(kept), "{said}");
    site.loglog(&cure);
    let folder = site.stored.path("gateway");
    fs::rename(folder.join(kept), folder.join(FILE)).unwrap();
    site.assert_serves_all("gateway");
    site.assert_serves_all("new");
}

#[test]
fn an_old_store_is_also_kept_if_its_gateway_runs_while_another_converts_without_it() {
    let site = Site::trimmed();
    let old = site.start("gateway").waiting_for("`loglog upgrade`");
    freeze(old.process.0.id());
    site.loglog("upgrade");
    let _mistaken = site.start("empty --accept-loss").ready();
    signal(old.process.0.id(), "CONT");
    let old = old.ready();
    assert!(old.said().contains("streams-before-switch.redb"), "{}", old.said());
    assert_eq!(old.ask("GET", "text", "", "").status, 404);
}

#[test]
fn a_damaged_old_store_is_replaced_from_a_whole_log() {
    let site = Site::whole().upgraded();
    site.damage();
    site.assert_serves_all("gateway");
    site.assert_serves_all("new");
}

#[test]
fn a_damaged_old_store_waits_for_a_sound_one() {
    let site = Site::trimmed().upgraded();
    fs::create_dir(site.stored.path("sound")).unwrap();
    let [from, to] = ["gateway", "sound"].map(|it| site.stored.path(it).join(FILE));
    fs::copy(from, to).unwrap();
    site.damage();
    let damaged = site.start("gateway").waiting_for("--accept-loss");
    assert!(damaged.said().contains("damaged data in /v1/stream/text") && !site.has_switched());
    site.assert_serves_all("sound");
    damaged.assert_has_all(&site.stored);
}

#[test]
fn an_accepted_loss_takes_only_the_damaged_data() {
    let site = Site::trimmed().upgraded();
    site.damage();
    site.start("gateway --accept-loss").ready();
    let gateway = site.start("new").ready();
    assert_eq!(gateway.ask("GET", "text", "", "").status, 410);
    assert_eq!(gateway.ask("GET", "long", "", "").body.len(), 70_000);
}

#[test]
fn with_too_little_space_nothing_is_converted_until_there_is_more() {
    let site = Site::trimmed().upgraded().restarted(&["data.free_min=1000 TiB".to_owned()]);
    site.start("gateway").waiting_for("lower the nodes' data.free_min");
    assert!(!site.has_switched());
    let site = site.restarted(&[]);
    site.assert_serves_all("gateway");
    site.assert_serves_all("new");
}

#[test]
fn without_the_permission_nothing_is_converted_until_the_gateway_gets_it() {
    let certs = Certs::new();
    let rights = |names| {
        certs.rights(&format!("[gateway]\nmay = ['read', 'append', 'trim']\nnames = [{names}]\n"))
    };
    let settings =
        [format!("tls.dir={}", certs.node(1).display()), format!("access.file={}", rights(""))];
    let site = Site::trimmed().upgraded().restarted(&settings);
    let gateway = site.start(&format!("gateway --tls {}", certs.client("gateway").display()));
    let gateway = gateway.waiting_for("and the name `streams/checkpoint`");
    rights("'streams/checkpoint'");
    drop(gateway.assert_has_all(&site.stored));
    site.restarted(&[]).assert_serves_all("new");
}

#[test]
fn the_cursor_of_an_old_gateway_is_released_after_the_conversion() {
    let site = Site::trimmed();
    site.loglog("names set first end");
    let gateway = site.start("gateway --cursor first").waiting_for("run `loglog upgrade`");
    assert!(site.loglog("names list").contains("first"));
    site.loglog("upgrade");
    gateway.ready();
    assert!(!site.loglog("names list").contains("first"));
}
