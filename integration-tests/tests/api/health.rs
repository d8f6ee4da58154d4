//! What needs attention on a node stands in its health check, metrics and log, and in `loglog
//! status` and `loglog top`.

use loglog_integration_tests::http::get;
use loglog_integration_tests::{Cluster, Layout, until};
use serde_json::Value;

use crate::kit::health::{self, DEADLINE, program, says};
use crate::kit::loglog;

#[test]
fn a_node_that_waits_for_its_cluster_says_so_everywhere() {
    let mut cluster = Cluster::prepare(program(), 3);
    cluster.launch(1);
    let missing = format!("node 1 waits for {} and {}: ", cluster.peer(2), cluster.peer(3));
    says(&cluster, 1, "warning", &missing);
}

#[test]
fn a_cursor_that_has_lost_entries_is_shown_everywhere_until_it_moves() {
    let cluster = Cluster::alone(program());
    let run = |arguments: &[&str], input: &[u8]| loglog(cluster.client(1), arguments, input);
    run(&["names", "set", "mailer", "0"], b"");
    for _ in 0..3 {
        run(&["append", "--whole"], &[b'x'; 1 << 20]);
    }
    run(&["trim", "--before", "end"], b"");
    says(&cluster, 1, "warning", "cursor 'mailer' has lost entries");
    let start = cluster.status(1).unwrap().start;
    let metric = format!("loglog_cursor_lost_bytes{{cursor=\"mailer\"}} {start}\n");
    assert!(get(&cluster.admin(1), "/metrics").body.contains(&metric));
    assert!(run(&["names", "list"], b"").contains("cursor, has lost entries"));
    run(&["names", "set", "mailer", &start.to_string()], b"");
    until("all is well", DEADLINE, || cluster.status(1).is_some_and(|it| it.trouble.is_none()));
}

#[test]
fn s37_a_full_follower_stops_no_append_and_says_so() {
    let mut layout = Layout::new(program(), 3);
    let environment = &mut layout.places.get_mut(&3).unwrap().environment;
    environment.insert("LOGLOGD_DATA__FREE_MIN".to_owned(), "1000 TiB".to_owned());
    let cluster = Cluster::form(layout);
    says(&cluster, 3, "error", "the disk is nearly full here, so this node will fall behind");
    loglog(&cluster.clients().join(","), &["append", "-m", "taken"], b"");
}

/// The codes in what `loglog status --check` prints, and its exit code.
fn check(endpoints: &str) -> (Option<i32>, Vec<String>, String) {
    let (exit, said) = health::loglog(&["status", "--check", "--endpoints", endpoints]);
    let codes = said.lines().filter_map(|it| Some(it.strip_suffix(']')?.rsplit_once('[')?.1));
    (exit, codes.map(str::to_owned).collect(), said)
}

#[test]
fn all_troubles_are_listed_everywhere_with_errors_first() {
    let mut layout = Layout::new(program(), 1);
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let environment = &mut layout.places.get_mut(&1).unwrap().environment;
    environment.insert("LOGLOGD_KAFKA__LISTEN".to_owned(), taken.local_addr().unwrap().to_string());
    let cluster = Cluster::form(layout);
    let (client, admin) = (cluster.client(1), cluster.admin(1));
    for cursor in ["streams/checkpoint", "mailer"] {
        loglog(client, &["names", "set", cursor, "0"], b"");
    }
    for _ in 0..3 {
        loglog(client, &["append", "--whole"], &[b'x'; 1 << 20]);
    }
    loglog(client, &["trim", "--before", "end"], b"");
    let codes = ["part_failed", "cursor_lost", "cursor_lost"];
    until("status names all three", DEADLINE, || check(client).1 == codes);

    let troubles = get(&admin, "/health/ready").json()["troubles"].clone();
    let status: Value = serde_json::from_str(&loglog(client, &["status", "--json"], b"")).unwrap();
    assert_eq!(status["troubles"], troubles);
    assert_eq!(status["severity"], "error");
    let (metrics, top) =
        (get(&admin, "/metrics").body, health::loglog(&["top", "--once", "--admin", &admin]).1);
    assert_eq!(metrics.matches("\nloglog_trouble{").count(), 3, "{metrics}");
    for trouble in troubles.as_array().unwrap() {
        let [code, subject, problem, cure] =
            ["code", "subject", "problem", "cure"].map(|key| trouble[key].as_str().unwrap());
        assert!(metrics.contains(&format!("code=\"{code}\",subject=\"{subject}\"")), "{metrics}");
        assert!(top.contains(problem) && !cure.is_empty(), "{top}");
        assert_eq!(cure.contains("names release"), subject == "cursor 'mailer'", "{cure}");
    }
}

#[test]
fn a_setting_that_differs_is_named_by_every_node() {
    let mut layout = Layout::new(program(), 3);
    for (id, place) in &mut layout.places {
        // The first two are the same time.
        let age = ["120 min", "2 h", "1 h"][usize::try_from(*id).unwrap() - 1];
        place.environment.insert("LOGLOGD_KEEP__AGE_MAX".to_owned(), age.to_owned());
    }
    let cluster = Cluster::form(layout);
    let line = "warning on nodes 1, 2, 3: keep.age_max differs between nodes 1, 2 and node 3: ";
    until("status names it", DEADLINE, || {
        let (exit, codes, said) = check(cluster.client(1));
        exit == Some(1) && codes == ["settings_differ"] && said.contains(line)
    });
    says(&cluster, 3, "warning", "keep.age_max differs");
}

#[test]
fn a_learner_may_keep_otherwise_until_it_is_promoted() {
    let mut layout = Layout::new(program(), 3);
    for place in layout.places.values_mut() {
        place.environment.insert("LOGLOGD_KEEP__AGE_MAX".to_owned(), "1 h".to_owned());
    }
    let mut cluster = Cluster::form(layout);
    cluster.join(4);
    let (at, peer, client) = (cluster.clients().join(","), cluster.peer(4), cluster.client(4));
    loglog(&at, &["members", "add", "4", "--peer", peer, "--client", client, "--learner"], b"");
    until("all is well", DEADLINE, || check(&at).0 == Some(0));
    loglog(&at, &["members", "promote", "4"], b"");
    until("status names it", DEADLINE, || check(&at).1.iter().any(|it| it == "settings_differ"));
}

#[test]
fn status_shows_the_cluster_if_its_first_endpoint_waits_to_be_taken_in() {
    let mut cluster = Cluster::start(program(), 3);
    cluster.kill(1);
    cluster.wipe(1);
    cluster.launch_under(1, &["env", "LOGLOGD_CLUSTER__JOIN=true"]);
    says(&cluster, 1, "warning", "node 1 waits to be taken in");
    let endpoints = cluster.clients().join(",");
    until("status knows the leader", DEADLINE, || {
        let (exit, codes, _) = check(&endpoints);
        exit == Some(1) && codes == ["node_not_added", "voter_silent"]
    });
    for _ in 0..5 {
        assert!(loglog(&endpoints, &["status"], b"").contains(" leader "));
        assert_eq!(check(&endpoints).0, Some(1));
    }
}
