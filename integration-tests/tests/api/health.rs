//! What needs attention on a node stands in its health check, metrics and log, and in `loglog
//! status` and `loglog top`.

use loglog_integration_tests::http::get;
use loglog_integration_tests::{Cluster, Layout, until};

use crate::kit::health::{DEADLINE, program, says};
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
