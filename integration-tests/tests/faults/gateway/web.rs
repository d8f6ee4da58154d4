//! The examples of docs/web.md in a browser, and signed tokens and HTTP/2 with Node.

use std::io::Write as _;
use std::process::{Command, Stdio};

use loglog_integration_tests::browser::Browser;
use loglog_integration_tests::layout::reserve_port;
use loglog_integration_tests::{Cluster, until, within};
use serde_json::{Value, json};

use super::manual::serve;
use crate::kit::LOGLOGD;
use crate::kit::gateway::others::{assert_outlasts_a_hoarder, javascript};
use crate::kit::gateway::{DEADLINE, Http, node, run, secured};
use crate::kit::kafka::scene::Scene;
use crate::kit::kafka::wire::{Connection, batch, record};
use crate::kit::manual::{blocks, editions};

const SECRET: &str = "a made-up secret of enough characters";

fn example(manual: &str, language: &str, number: usize) -> String {
    blocks(manual).iter().filter(|it| it.0 == language).nth(number).unwrap().1.to_owned()
}

fn browser() -> Option<Browser> {
    Browser::start().inspect_err(|lack| println!("skipped: {lack}")).ok()
}

fn paragraphs(browser: &Browser) -> Vec<String> {
    let all = browser.run("return [...document.querySelectorAll('p')].map((it) => it.textContent)");
    serde_json::from_value(all).unwrap()
}

/// Status and body. The browser drops requests whenever another test adds a network interface.
fn fetch(browser: &Browser, url: &str, options: &Value) -> (u16, String) {
    let script = format!(
        "return fetch({url:?}, {options}).then(async (it) => [it.status, await it.text()])
            .catch(() => null)"
    );
    within(url, DEADLINE, || serde_json::from_value(browser.run(&script)).ok()).0
}

#[test]
fn two_users_each_follow_twenty_streams_and_reach_none_of_the_other() {
    for manual in editions("docs/web.md") {
        follow_streams_as_two_users(&manual);
    }
}

fn follow_streams_as_two_users(manual: &str) {
    let (Some(_), Some(first), Some(second)) = (javascript(), browser(), browser()) else { return };
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let gateway = secured(dir.path(), &node, &example(manual, "toml", 0).replace("SECRET", SECRET));
    let page = serve(&example(manual, "html", 0).replace("127.0.0.1:4437", gateway.address()));
    let users = [("17", first), ("170", second)].map(|(user, browser)| {
        let mut signer = javascript().unwrap();
        signer.args(["--input-type=module", "--eval", &example(manual, "js", 0)]);
        let [token, _] = run(signer.env("SECRET", SECRET).env("USER_ID", user));
        browser.open(&format!("{page}#user={user}&token={}", token.trim()));
        (user, browser, format!("Bearer {}", token.trim()))
    });
    for (user, browser, _) in &users {
        let types_into_empty_rows = format!(
            "return Promise.allSettled([...document.querySelectorAll('input')].map((it, row) => {{
                it.value = `{user}-${{row}}`;
                return it.parentNode.textContent || it.onchange();
            }})).then(() => null)"
        );
        until("each row shows a note", DEADLINE, || {
            let _ = browser.run(&types_into_empty_rows);
            paragraphs(browser).iter().filter(|it| !it.is_empty()).count() == 20
        });
        for (row, notes) in paragraphs(browser).iter().enumerate() {
            assert!(notes.split_whitespace().all(|it| it == format!("{user}-{row}")), "{notes}");
        }
    }
    for ((user, browser, token), (other, ..)) in users.iter().zip(users.iter().rev()) {
        let ask = |method: &str, path: &str, mut headers: Value| {
            headers["authorization"] = json!(token);
            let options = json!({ "method": method, "headers": headers });
            fetch(browser, &format!("{}{path}", gateway.url), &options)
        };
        for (owner, expected) in [(other, [403; 5]), (user, [200, 200, 200, 204, 412])] {
            let path = &format!("/v1/stream/users/{owner}/notebook-0");
            let fork = || {
                let copy = format!("/v1/stream/users/{user}/copy");
                ask("PUT", &copy, json!({ "stream-forked-from": path }))
            };
            fork();
            let answers = [
                ask("GET", path, json!({})),
                ask("HEAD", path, json!({})),
                fork(),
                ask("POST", path, json!({ "stream-closed": "true" })),
                ask("DELETE", path, json!({ "if-match": "\"stale\"" })),
            ];
            assert_eq!(answers.map(|it| it.0), expected);
        }
        let (_, list) = ask("GET", "/streams", json!({}));
        let names = [format!("\"name\":\"users/{user}/"), format!("users/{other}/")];
        assert_eq!(names.map(|it| list.matches(&it).count()), [21, 0]);
    }
}

#[test]
fn nodes_client_of_http2_passes_with_signed_tokens() {
    let Some(mut script) = javascript() else { return };
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let gateway = secured(dir.path(), &node, "");
    let process = gateway.process.0.id().to_string();
    run(script.arg("web.js").arg(dir.path()).args([&gateway.url, &process]));
}

#[test]
fn unread_answers_and_unfinished_bodies_of_one_user_share_a_quota() {
    assert_outlasts_a_hoarder(2, 120, 250);
}

/// Writes a record of a transaction into the first partition of `news`, and aborts it.
fn abort_one(broker: &str, round: u32) {
    let (mut client, mut scene) = (Connection::open(broker), Scene::named(&format!("t{round}")));
    scene.producer = client.ask(4, &scene.init()).producer_id.0;
    let aborted = batch([scene.in_transaction(record("k", "aborted"))]);
    // In this version, a Produce adds its partition to the transaction.
    let answer = client.ask(12, &Scene::named("news").produce(0, aborted));
    assert_eq!(answer.responses[0].partition_responses[0].error_code, 0, "{answer:?}");
    assert_eq!(client.ask(5, &scene.end(false)).error_code, 0);
}

#[test]
fn a_browser_shows_each_committed_record_once_through_a_rolling_restart() {
    for manual in editions("docs/web.md") {
        follow_a_topic_through_a_rolling_restart(&manual);
    }
}

fn follow_a_topic_through_a_rolling_restart(manual: &str) {
    if Command::new("kcat").arg("-V").output().is_err() {
        return println!("skipped: needs kcat");
    }
    let Some(browser) = browser() else { return };
    let [kafka, streams] =
        [(); 2].map(|()| [(); 3].map(|()| format!("127.0.0.1:{}", reserve_port())));
    let launch = |cluster: &mut Cluster, id: u32| {
        let kafka = format!("LOGLOGD_KAFKA__LISTEN={}", kafka[id as usize - 1]);
        let streams = format!("LOGLOGD_STREAMS__LISTEN={}", streams[id as usize - 1]);
        cluster
            .launch_under(id, &["env", &kafka, &streams, "LOGLOGD_STREAMS__ALLOW_ORIGINS=['*']"]);
    };
    let wait_for_all = || {
        let health = |address| Http::connect(address)?.get("/health/ready", "");
        for address in kafka.iter().chain(&streams) {
            until(address, DEADLINE, || health(address).is_ok_and(|it| it.status == 200));
        }
    };
    let mut expected = Vec::new();
    let mut produce = |count: usize| {
        let lines: Vec<_> = (expected.len()..).take(count).map(|it| it.to_string()).collect();
        let mut kcat = Command::new("kcat");
        kcat.args(["-P", "-t", "news", "-p", "0", "-b", &kafka.join(",")]);
        let mut kcat = kcat.stdin(Stdio::piped()).spawn().unwrap();
        writeln!(kcat.stdin.take().unwrap(), "{}", lines.join("\n")).unwrap();
        assert!(kcat.wait().unwrap().success());
        expected.extend(lines);
        expected.clone()
    };
    let shows = |expected: Vec<String>| {
        until("the last record", DEADLINE, || paragraphs(&browser).last() == expected.last());
        assert_eq!(paragraphs(&browser), expected);
    };
    let mut cluster = Cluster::prepare(LOGLOGD, 3);
    cluster.ids().for_each(|id| launch(&mut cluster, id));
    wait_for_all();
    let first = produce(10);
    browser.open(&serve(&example(manual, "html", 1).replace("127.0.0.1:4437", &streams[0])));
    shows(first);
    for id in cluster.ids() {
        abort_one(&kafka[0], id);
        cluster.stop(id);
        produce(100);
        launch(&mut cluster, id);
        wait_for_all();
        shows(produce(100));
    }
}
