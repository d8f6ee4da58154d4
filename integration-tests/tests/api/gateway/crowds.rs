//! Crowds at one gateway: another client is served beside them.

use std::net::TcpStream;
use std::process::Command;

use crate::kit::gateway::{Gateway, Http, TEXT, node, program};

/// Regression: silent sockets took all places for 75 s.
#[test]
fn silent_strangers_take_no_place_from_a_client_or_a_newcomer() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let mut limited = Command::new("sh");
    limited.args(["-c", r#"ulimit -n 400 && exec "$0" "$@""#]).arg(program("loglog-streams"));
    let gateway = Gateway::launch(limited, dir.path(), node.address(), "").unwrap();
    let mut client = Http::connect(gateway.address()).unwrap();
    assert_eq!(client.ask("PUT", "s", TEXT, "a").unwrap().status, 201);
    let strangers: Vec<_> = (0..500).map(|_| TcpStream::connect(gateway.address())).collect();
    assert!(strangers.iter().all(Result::is_ok));
    assert_eq!(gateway.ask("POST", "s", TEXT, "b").status, 204);
    assert_eq!(client.ask("GET", "s", "", "").unwrap().body, "ab");
}
