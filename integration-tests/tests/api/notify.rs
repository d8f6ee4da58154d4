//! What a service manager hears of a node: `sd_notify(3)`.

use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use loglog_integration_tests::daemon::signal;
use loglog_integration_tests::http::get;
use loglog_integration_tests::{DaemonOptions, within};

use crate::kit::daemon;

const DEADLINE: Duration = Duration::from_secs(30);

/// The messages until one has all of `lines`.
fn heard_until(socket: &UnixDatagram, lines: &[&str]) -> Vec<String> {
    let mut heard = Vec::new();
    loop {
        let mut buffer = [0; 4096];
        let length =
            socket.recv(&mut buffer).unwrap_or_else(|_| panic!("{lines:?} not in {heard:?}"));
        let message = String::from_utf8(buffer[..length].to_vec()).unwrap();
        let is_it = lines.iter().all(|line| message.lines().any(|it| it == *line));
        heard.push(message);
        if is_it {
            return heard;
        }
    }
}

fn notifying(mut options: DaemonOptions, socket: &UnixDatagram, name: String) -> DaemonOptions {
    socket.set_read_timeout(Some(DEADLINE)).unwrap();
    options.environment = vec![("NOTIFY_SOCKET", name), ("WATCHDOG_USEC", "100000".to_owned())];
    options
}

#[test]
fn a_service_manager_hears_when_a_node_is_ready_lives_and_stops() {
    let dir = tempfile::tempdir().unwrap();
    let name = format!("loglog-notify-{}", std::process::id());
    let socket = UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(&name).unwrap()).unwrap();
    let node = notifying(daemon(&dir), &socket, format!("@{name}")).start();
    heard_until(&socket, &["READY=1", "STATUS=all is well"]);
    // Nothing changes, so only the watchdog's period can be the reason.
    for _ in 0..3 {
        let heard = heard_until(&socket, &["WATCHDOG=1"]);
        assert!(!heard.concat().contains("READY"), "{heard:?}");
    }
    signal(node.id(), "TERM");
    heard_until(&socket, &["STOPPING=1"]);
    assert!(node.ended(DEADLINE).success());
}

#[test]
fn a_node_that_waits_to_be_taken_in_says_so_and_is_not_ready() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("notify");
    let socket = UnixDatagram::bind(&path).unwrap();
    let options = daemon(&dir).set("cluster.id=5").set("cluster.join=true").set("node.id=2");
    let members = r#"cluster.nodes=[{id=1,peer="127.0.0.1:9",client="127.0.0.1:9"}]"#;
    let options = options.set("listen.peer=127.0.0.1:0").set(members);
    let node = notifying(options, &socket, path.display().to_string()).start();
    let why = || get(node.admin(), "/health/ready").json()["why"].as_str().map(str::to_owned);
    let waits = || why().filter(|why| why.starts_with("node 2 waits to be taken in: "));
    let (waits, _) = within("its health says so", DEADLINE, waits);
    let heard = heard_until(&socket, &[&format!("STATUS={waits}")]);
    assert!(!heard.concat().contains("READY"), "{heard:?}");
}
