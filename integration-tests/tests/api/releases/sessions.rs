//! Takes the steps that were taken with a release's programs, and observes the same: exit codes,
//! routes, fields of JSON and metrics.

use std::collections::HashMap;
use std::fs::{self, File, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use loglog_integration_tests::daemon::signal;
use loglog_integration_tests::layout::reserve_port;
use loglog_integration_tests::{RawClient, until, within};
use loglog_proto::request::{RequestBody, Upload};
use loglog_proto::{Sequence, WriterId};
use serde_json::Value;
use tempfile::TempDir;

use super::excuses::more_arguments;
use super::facts::{Facts, assert_none_lost};
use super::{
    DEADLINE, Release, check_each, elements, from_hex, header_lines, pairs, program, text, to_hex,
};
use crate::kit::gateway::{Http, Process, Response};
use crate::kit::kafka::wire::Connection;

/// Once a step has failed, the later ones only complete the report.
const DEADLINE_AFTER_A_FAILURE: Duration = Duration::from_secs(3);

struct Session<'a> {
    release: &'a Release,
    /// Before the folder, so that they end before it is removed.
    processes: HashMap<String, Process>,
    folder: TempDir,
    /// What `{name}` stands for.
    values: HashMap<String, String>,
}

impl Session<'_> {
    /// Replaces each `{name}` by what a step has kept under this name, or else by a free address.
    fn fill(&mut self, text: &str) -> String {
        let mut parts = text.split('{');
        let mut filled = parts.next().unwrap().to_owned();
        for part in parts {
            match part.split_once('}') {
                Some((name, rest)) if name.chars().all(char::is_alphanumeric) => {
                    let value = self.values.entry(name.to_owned());
                    filled += value.or_insert_with(|| format!("127.0.0.1:{}", reserve_port()));
                    filled += rest;
                }
                _ => filled += &format!("{{{part}"),
            }
        }
        filled
    }

    fn command(&mut self, step: &Value) -> Command {
        let line: Vec<_> = elements(&step["line"]).iter().map(text).collect();
        let mut command = program(line[0]);
        for word in line[1..].iter().chain(more_arguments(self.release, &line)) {
            command.arg(self.fill(word));
        }
        for (name, value) in pairs(&step["env"]) {
            command.env(name, self.fill(value));
        }
        command.current_dir(self.folder.path());
        command
    }

    fn start(&mut self, step: &Value) {
        let name = text(&step["process"]);
        let log = File::create(self.folder.path().join(format!("{name}.log"))).unwrap();
        let child =
            self.command(step).stdin(Stdio::null()).stdout(Stdio::null()).stderr(log).spawn();
        self.processes.insert(name.to_owned(), Process(child.unwrap()));
    }

    fn stop(&mut self, step: &Value, facts: &mut Facts) {
        let mut process = self.processes.remove(text(&step["process"])).unwrap();
        signal(process.0.id(), "TERM");
        let (status, _) = within("the end", DEADLINE, || process.0.try_wait().unwrap());
        facts.add("exit", status.code().unwrap_or(-1).to_string());
    }

    fn run(&mut self, step: &Value, facts: &mut Facts) {
        let mut command = self.command(step);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        // A command that reads nothing may have ended.
        let _ =
            child.stdin.take().unwrap().write_all(step["stdin"].as_str().unwrap_or("").as_ref());
        let output = child.wait_with_output().unwrap();
        fs::write(self.folder.path().join("last command.log"), output.stderr).unwrap();
        let printed = String::from_utf8_lossy(&output.stdout);
        if let Some(name) = step["keep"].as_str() {
            self.values.insert(name.to_owned(), printed.trim().to_owned());
        }
        facts.add("exit", output.status.code().unwrap_or(-1).to_string());
        facts.add_json(&printed);
        facts.add("stdout", printed);
    }

    fn observe(&mut self, step: &Value) -> Facts {
        let mut facts = Facts::default();
        let addresses: Vec<_> =
            elements(&step["at"]).iter().map(|it| self.fill(text(it))).collect();
        match text(&step["do"]) {
            "write" => {
                let content = self.fill(text(&step["text"]));
                let path = self.folder.path().join(text(&step["file"]));
                fs::write(&path, content).unwrap();
                fs::set_permissions(path, Permissions::from_mode(0o600)).unwrap();
            }
            "start" => self.start(step),
            "stop" => self.stop(step, &mut facts),
            "run" => self.run(step, &mut facts),
            "http" => addresses.iter().for_each(|address| observe_route(address, step, &mut facts)),
            "kafka" => {
                for address in &addresses {
                    let asked = from_hex(text(&step["request"]));
                    let answer = Connection::open(address).exchange(&asked);
                    facts.add("answer", answer.map_or_else(|it| it.to_string(), |it| to_hex(&it)));
                }
            }
            "actors" => {
                if step["kind"] == "UploadBuffer" {
                    // It lists messages once it has had one, and appends with payloads pass it by.
                    let upload = Upload::one(WriterId::new(7), Sequence::new(1), "a".into());
                    RawClient::connect(&self.fill("{client1}")).ask(RequestBody::Upload(upload));
                }
                addresses.iter().for_each(|address| observe_actors(address, step, &mut facts))
            }
            other => panic!("no step is called {other}"),
        }
        facts
    }

    /// Repeats a step, if that is harmless, until all its facts hold. Returns those that do not.
    fn take(&mut self, step: &Value, deadline: Duration) -> Vec<String> {
        let (recorded, began) = (Facts::recorded(&step["facts"]), Instant::now());
        let mut lost = Vec::new();
        until("a step", Duration::MAX, || {
            lost = recorded.lost(&self.observe(step), self.release, text(&step["name"]));
            lost.is_empty() || step["repeat"] != true || began.elapsed() > deadline
        });
        lost
    }

    fn print_logs(&self) {
        for path in super::list(self.folder.path()) {
            if path.extension().is_some_and(|it| it == "log") {
                let log = fs::read_to_string(&path).unwrap();
                let last: Vec<_> = log.lines().rev().take(3).collect();
                last.iter().rev().for_each(|line| println!("{}: {line}", super::stem(&path)));
            }
        }
    }
}

fn ask(address: &str, method: &str, path: &str, headers: &str, body: &str) -> io::Result<Response> {
    let mut connection = Http::connect(address)?;
    connection.send(&format!(
        "{method} {path} HTTP/1.1\r\nhost: localhost\r\n{headers}content-length: {}\r\n\r\n{body}",
        body.len()
    ))?;
    if method == "HEAD" { connection.head() } else { connection.response() }
}

fn add_response(facts: &mut Facts, response: Response) {
    facts.add("status", response.status.to_string());
    for (name, value) in response.head.lines().filter_map(|line| line.split_once(": ")) {
        facts.add(format!("header {}", name.to_lowercase()), value);
    }
    facts.add_json(&response.body);
    facts.add_metrics(&response.body);
    facts.add("body", response.body);
}

fn observe_route(address: &str, step: &Value, facts: &mut Facts) {
    let (headers, body) = (header_lines(&step["headers"]), step["body"].as_str().unwrap_or(""));
    match ask(address, text(&step["method"]), text(&step["path"]), &headers, body) {
        Ok(response) => add_response(facts, response),
        Err(error) => facts.add("status", error.to_string()),
    }
}

fn observe_actors(address: &str, step: &Value, facts: &mut Facts) {
    let get = |path: String| ask(address, "GET", &path, "", "").ok().filter(|it| it.status == 200);
    let Some(listed) = get(format!("/api/actors?kind={}", text(&step["kind"]))) else { return };
    let listed: Value = serde_json::from_str(&listed.body).unwrap();
    for name in elements(&listed["actors"]).iter().filter_map(|actor| actor["name"].as_str()) {
        // A connection may have ended since it was listed.
        if let Some(response) = get(format!("/api/actors/{name}")) {
            add_response(facts, response);
        }
    }
}

fn replay(release: &Release, name: &str) {
    let folder = tempfile::tempdir().unwrap();
    let mut session =
        Session { release, processes: HashMap::new(), folder, values: HashMap::new() };
    let mut lost = Vec::new();
    for step in elements(&release.json(&format!("sessions/{name}.json"))) {
        let is_first = lost.is_empty();
        lost.extend(session.take(step, if is_first { DEADLINE } else { DEADLINE_AFTER_A_FAILURE }));
        if is_first && !lost.is_empty() {
            session.print_logs();
        }
    }
    assert_none_lost(&lost);
}

/// The sessions that take longest have tests of their own, so that they run side by side.
const APART: [&str; 2] = ["admin", "bench"];

#[test]
fn commands_and_gateways_keep_their_exit_codes_routes_and_json() {
    check_each(&Release::all(), |release| {
        let names = release.records_in("sessions");
        names.iter().filter(|it| !APART.contains(&it.as_str())).for_each(|it| replay(release, it));
    });
}

#[test]
fn a_cluster_keeps_its_routes_json_and_metrics() {
    check_each(&Release::all(), |release| replay(release, "admin"));
}

#[test]
fn benchmarks_keep_their_json() {
    check_each(&Release::all(), |release| replay(release, "bench"));
}
