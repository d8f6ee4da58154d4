//! The page of a node, in a browser: it shows what the node tells, as it happens, and says so when
//! it loses it.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use loglog_client::{Client, Offset};
use loglog_integration_tests::browser::{Browser, Device, ENTER, ESCAPE};
use loglog_integration_tests::{Cluster, Layout, Load, LoadOptions, http, until, within};
use loglog_proto::limits::NAMES_MAX;
use serde_json::json;
use tokio::task::JoinSet;

use crate::kit::admin_description::Description;
use crate::kit::{LOGLOGD, loglog};

const DEADLINE: Duration = Duration::from_secs(60);

const DESK: Device = Device { width: 1280, height: 1800, is_dark: false };
const PHONE: Device = Device { width: 390, height: 2600, is_dark: false };

/// Takes a picture for people to look at, and checks that there is something on it.
fn picture(browser: &Browser, name: &str, device: Device) {
    browser.look(device);
    // Nothing sticks out to the right.
    let too_wide =
        "return document.documentElement.scrollWidth > document.documentElement.clientWidth";
    assert_eq!(browser.run(too_wide), json!(false), "{name}: it has to be moved sideways");
    let png = browser.screenshot();
    assert_eq!(png[..8], *b"\x89PNG\r\n\x1a\n", "{name} is a PNG");
    let number = |at: usize| u32::from_be_bytes(png[at..at + 4].try_into().unwrap());
    assert_eq!(
        (number(16), number(20)),
        (device.width, device.height),
        "{name} is as large as the window"
    );
    // A page without content is a few kilobytes at this size.
    assert!(png.len() > 25_000, "{name} is hardly empty: {} bytes", png.len());
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).with_file_name("screenshots");
    std::fs::create_dir_all(&folder).unwrap();
    let file = folder.join(format!("{name}.png"));
    std::fs::write(&file, png).unwrap();
    println!("{}", file.display());
}

/// The names in the table; what is folded is opened first.
fn shown(browser: &Browser) -> BTreeSet<String> {
    let names = browser.run(
        "if (!document.getElementById('actors-fold').open) {
           document.querySelector('#actors-fold summary').click();
         }
         document.querySelectorAll('#actors button[aria-expanded=false]').forEach((it) => \
         it.click());
         return [...document.querySelectorAll('#actors tbody tr')].map((row) => row.dataset.key)
           .filter((key) => !key.includes('/'))",
    );
    names.as_array().unwrap().iter().map(|name| name.as_str().unwrap().to_owned()).collect()
}

/// The text of one cell of an actor's row.
fn cell(browser: &Browser, actor: &str, class: &str) -> String {
    browser.text(&format!("#actors tr[data-key='{actor}'] .{class}")).unwrap_or_default()
}

fn is_lost(browser: &Browser) -> bool {
    browser.run("return !document.getElementById('banner').hidden") == json!(true)
}

#[test]
fn the_page_shows_a_cluster_at_work_a_restart_and_that_it_lost_its_node() {
    let browser = match Browser::start() {
        Ok(browser) => browser,
        Err(lack) => {
            println!("skipped: {lack}");
            return;
        }
    };
    let mut cluster = Cluster::start(LOGLOGD, 3);
    let load = Load::start(cluster.clients(), LoadOptions { writers: 3, in_flight: 8, readers: 3 });
    load.progress(1000, DEADLINE);
    let (leader, _) = cluster.leader();
    let admin = cluster.admin(leader);

    browser.look(DESK);
    browser.open(&format!("http://{admin}/"));
    within("the page knows the node", DEADLINE, || {
        (browser.text("#title")? == format!("Node {leader}")).then_some(())
    });

    // What people come for: all is well, and the log is there.
    until("all is well", DEADLINE, || browser.text("#verdict").unwrap() == "All is well");
    assert_eq!(browser.run("return document.title"), json!(format!("All is well – Node {leader}")));
    until("the actors are folded, since all run", DEADLINE, || {
        browser.text("#actors-note").is_some_and(|text| text.ends_with("running"))
            && browser.run("return document.getElementById('actors-fold').open") == json!(false)
    });
    until("the newest entries are shown", DEADLINE, || {
        browser.run("return document.querySelectorAll('#entries li').length") == json!(8)
    });
    for (width, name) in [(DESK, "calm"), (PHONE, "calm-phone")] {
        picture(&browser, name, width);
    }
    browser.look(DESK);

    // All actors of that node, and none else.
    let told = || -> BTreeSet<String> {
        let answer = http::get_json(&admin, "/api/actors");
        let actors = answer["actors"].as_array().unwrap().clone();
        actors.iter().map(|actor| actor["name"].as_str().unwrap().to_owned()).collect()
    };
    let (names, took) = within("the page shows what the node tells", DEADLINE, || {
        let names = shown(&browser);
        (!names.is_empty() && names == told()).then_some(names)
    });
    for name in
        ["node", "consensus", "segment-writer", "segment-keeper", "upload-buffer", "read-waiters"]
    {
        assert!(names.contains(name), "{name} in {names:?}");
    }
    assert!(names.iter().filter(|name| name.starts_with("connection-")).count() >= 3, "{names:?}");
    println!("{} actors on the page after {took:?}", names.len());
    let fold = "document.querySelectorAll('#actors button[aria-expanded=true]').forEach((it) => \
        it.click())";
    let _ = browser.run(fold);
    until("connections are one row again", DEADLINE, || {
        shown_without_opening(&browser) < names.len()
    });

    // It moves: appends, messages, all members in touch, the log's watermarks.
    let is_at_work = |text: Option<String>| {
        text.is_some_and(|text| text.starts_with(|c| ('1'..='9').contains(&c)))
    };
    for name in ["Appends", "Append latency", "Written", "Read by clients"] {
        let figure = format!("#figures [data-key='{name}'] .number");
        until(name, DEADLINE, || is_at_work(browser.text(&figure)));
    }
    until("messages are counted", DEADLINE, || {
        is_at_work(Some(cell(&browser, "consensus", "rate")))
    });
    until("each other node is shown, with a link to its own page", DEADLINE, || {
        let links = browser
            .run("return [...document.querySelectorAll('#members a[href]')].map((it) => it.href)");
        let others = cluster.ids().filter(|id| *id != leader);
        links
            == json!(others.map(|id| format!("http://{}/", cluster.admin(id))).collect::<Vec<_>>())
    });
    let before = browser.text("[data-fact=committed]");
    assert!(is_at_work(before.clone()), "{before:?}");
    until("the committed end moves", DEADLINE, || browser.text("[data-fact=committed]") != before);
    assert_eq!(
        browser.run("return document.querySelectorAll('.strip .blocks i').length > 0"),
        json!(true)
    );

    picture(&browser, "light", DESK);
    picture(&browser, "dark", Device { is_dark: true, ..DESK });
    picture(&browser, "phone", PHONE);
    picture(&browser, "phone-dark", Device { is_dark: true, ..PHONE });
    browser.look(DESK);

    // The drawer, by keyboard.
    let _ =
        browser.run("document.querySelector(\"#actors tr[data-key='consensus'] button\").focus()");
    browser.type_keys(ENTER);
    until("the drawer tells of messages", DEADLINE, || {
        browser.text("#drawer .messages").is_some_and(|text| text.contains("handled"))
    });
    assert!(browser.text("#drawer .observed").is_some_and(|text| text.contains("commit index")));
    picture(&browser, "drawer", DESK);
    picture(&browser, "drawer-phone", PHONE);
    browser.look(DESK);
    browser.type_keys(ESCAPE);
    until("Esc closes it", DEADLINE, || {
        browser.run("return document.getElementById('drawer').open") == json!(false)
    });
    let focused = browser.run("return document.activeElement.closest('tr')?.dataset.key ?? null");
    assert_eq!(focused, json!("consensus"), "the focus is back where it was");

    // A restart.
    assert_eq!(cell(&browser, "upload-buffer", "restarts"), "0");
    let fault = json!({ "actor": "upload-buffer", "how": "handler" }).to_string();
    assert_eq!(http::send(&admin, "POST", "/api/faults", &fault).status, 204);
    let seen = until("the restart is seen", DEADLINE, || {
        cell(&browser, "upload-buffer", "restarts") == "1"
            && cell(&browser, "upload-buffer", "panic").contains("injected")
    });
    println!("a restart is on the page {seen:?} after the panic");
    let _ = browser
        .run("document.querySelector(\"#actors tr[data-key='upload-buffer'] button\").click()");
    until("the drawer tells of the panic", DEADLINE, || {
        browser.text("#drawer .panicked pre").is_some_and(|text| text.contains("injected"))
    });
    picture(&browser, "panic", DESK);
    browser.type_keys(ESCAPE);
    load.progress(1000, DEADLINE);

    // Nothing was refused by the page's own policy, and no script failed.
    let mut complaints = browser.complaints();
    // That a node is not ready comes with a status that browsers note; around a restart that is as
    // it should be.
    complaints.retain(|it| !it.contains("/health/ready"));
    // Other tests add network interfaces, and the browser then drops its requests.
    complaints.retain(|it| !it.contains("ERR_NETWORK_CHANGED"));
    assert!(complaints.is_empty(), "{complaints:?}");

    // A follower is gone: the other follower's page says so, too, and who lags.
    let [gone, other] = cluster.ids().filter(|id| *id != leader).collect::<Vec<_>>()[..] else {
        panic!("three nodes")
    };
    cluster.kill(gone);
    browser.open(&format!("http://{}/", cluster.admin(other)));
    let words = format!("Node {gone} does not answer");
    until("the verdict names it", DEADLINE, || browser.text("#verdict").unwrap() == words);
    let advice = "One more failure stops appends; start it, or repair the network to its peer port";
    assert_eq!(browser.text("#advice").unwrap(), advice);
    assert_eq!(browser.text("#troubles code").unwrap(), "voter_silent");
    until("and its row says so", DEADLINE, || {
        browser.text("#members").is_some_and(|text| text.contains("no connection"))
    });
    picture(&browser, "trouble", DESK);
    picture(&browser, "trouble-phone", PHONE);
    browser.look(DESK);
    cluster.restart(gone);
    until("all is well again", DEADLINE, || browser.text("#verdict").unwrap() == "All is well");
    browser.open(&format!("http://{admin}/"));
    until("the page knows the node", DEADLINE, || {
        browser.text("#title").unwrap() == format!("Node {leader}")
    });

    // A node that is silent for a while, and one that is gone.
    assert!(!is_lost(&browser));
    cluster.freeze(leader);
    until("the page says that it lost the node", DEADLINE, || is_lost(&browser));
    cluster.thaw(leader);
    until("it is back by itself", DEADLINE, || !is_lost(&browser));
    cluster.kill(leader);
    let lost = until("the page says that it lost the node", DEADLINE, || is_lost(&browser));
    println!("the banner is there {lost:?} after the kill");
    let banner = browser.text("#banner").unwrap();
    assert!(banner.contains("has not answered since"), "{banner}");
    assert_eq!(browser.text("#verdict").unwrap(), "No answer");
    assert_eq!(browser.run("return document.body.className"), json!("lost"));
    picture(&browser, "lost", DESK);
    picture(&browser, "lost-phone", PHONE);
}

fn shown_without_opening(browser: &Browser) -> usize {
    let rows = browser.run("return document.querySelectorAll('#actors tbody tr').length");
    usize::try_from(rows.as_u64().unwrap()).unwrap()
}

async fn set_cursors(address: &str, names: &[String], offset: Offset) {
    let client = Client::connect(vec![address.to_owned()]).await.unwrap();
    for names in names.chunks(100) {
        let mut saves = JoinSet::new();
        for name in names {
            let (client, name) = (client.clone(), name.clone());
            saves.spawn(async move { client.set_cursor(name.as_str(), offset).await.unwrap() });
        }
        saves.join_all().await;
    }
}

#[test]
fn the_page_shows_the_limits_and_every_cursor_with_its_lag_and_loss() {
    let browser = match Browser::start() {
        Ok(browser) => browser,
        Err(lack) => return println!("skipped: {lack}"),
    };
    let mut layout = Layout::new(LOGLOGD, 3).segment_bytes_max("1 MiB");
    for place in layout.places.values_mut() {
        for (key, value) in [("BYTES_MAX", "3 MiB"), ("AGE_MAX", "30 d"), ("HOLD_MAX", "36 h")] {
            place.environment.insert(format!("LOGLOGD_KEEP__{key}"), value.to_owned());
        }
    }
    let cluster = Cluster::form(layout);
    let run = |words: &[&str], input: &[u8]| loglog(&cluster.clients().join(","), words, input);
    let text = |selector: &str| browser.text(selector).unwrap_or_default();
    let shows = |selector: &str, words: &str| {
        until(words, DEADLINE, || text(selector).contains(words));
    };
    let count = |it: &str| browser.run(&format!("return document.querySelectorAll('{it}').length"));
    let open = |id: u32| {
        browser.open(&format!("http://{}/", cluster.admin(id)));
        shows("#retention .aside", "cursor");
    };
    let described = |id: u32| {
        let answer = http::get(&cluster.admin(id), "/api/retention");
        Description::of(&cluster.admin(id)).check("get", "/api/retention", &answer);
        answer.json()
    };
    browser.look(DESK);
    open(1);
    assert_eq!(text("#retention .aside"), "no cursors");
    let limits = ["bytes_max", "age_max", "hold_max", "never_before"];
    let limits = limits.map(|name| text(&format!("[data-fact={name}]")));
    assert_eq!(limits, ["3.00 MiB", "30 d", "36 h", "none"]);

    let long = "m".repeat(100);
    let slow = format!("<b>job</b>: {long}\u{202e}");
    run(&["names", "set", &slow, "0"], b"");
    for _ in 0..5 {
        run(&["append", "--whole"], &vec![b'x'; 1 << 20]);
    }
    until("the leader's page shows the hold", DEADLINE, || {
        let (leader, _) = cluster.leader();
        open(leader);
        described(leader)["hold"]["cursor"] == slow
            && text("#cursors .fair").starts_with("5.00 MiB behind, loses entries in 1 d")
    });
    assert_eq!(text("#cursors code"), format!(r#""<b>job</b>: {long}\u{{202e}}""#));

    // A follower knows the cursors, too.
    let follower = cluster.follower();
    open(follower);
    run(&["trim", "--before", "end"], b"");
    shows("#cursors .bad", "5.00 MiB behind, has lost ");
    shows("#verdict", "' has lost entries to a trim");
    let status = cluster.status(follower).unwrap();
    assert_eq!(described(follower)["cursors"][0]["lost_bytes"], status.start);

    let names: Vec<String> = (1..NAMES_MAX).map(|it| format!("reader/{it:04}")).collect();
    let saving = set_cursors(cluster.client(1), &names, Offset::new(status.committed));
    tokio::runtime::Runtime::new().unwrap().block_on(saving);
    shows("#retention .aside", "4,096 cursors, the slowest first; 1 with lost entries");
    assert_eq!(count("#retention li"), 10);
    picture(&browser, "cursors-phone", PHONE);
    let _ = browser.run("document.querySelector('#retention summary').click()");
    until("all cursors are listed", DEADLINE, || count("#retention li") == NAMES_MAX);
    picture(&browser, "cursors", DESK);

    run(&["names", "release", &slow], b"");
    shows("#retention .aside", "4,095 cursors");
    assert_eq!(count("#retention .bad"), 0);
    assert_eq!(text("#cursors code"), "reader/0001");
}
