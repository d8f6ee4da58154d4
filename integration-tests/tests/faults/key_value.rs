//! The example `key_value`, as three processes with a node each.

use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use loglog::{Client, block_on};
use loglog_integration_tests::{http, until};

use crate::kit::examples::program;
use crate::kit::gateway::Process;
use crate::kit::loglog;

const DEADLINE: Duration = Duration::from_secs(120);

/// The first of the example's ports. They lie below those that other tests draw.
fn free_ports() -> u16 {
    let is_free = |port| TcpListener::bind(("127.0.0.1", port)).is_ok();
    let firsts = std::iter::repeat_with(|| rand::random_range(5000..9900));
    firsts.take(100).find(|first| (*first..first + 24).all(is_free)).unwrap()
}

fn start(dir: &Path, ports: u16, id: u16, joins: bool) -> Process {
    let mut command = Command::new(program("key_value"));
    command.arg(id.to_string()).current_dir(dir).env("PORTS", ports.to_string());
    Process(command.envs(joins.then_some(("JOIN", "1"))).stdout(Stdio::null()).spawn().unwrap())
}

#[test]
fn swaps_are_atomic_and_a_member_that_loses_its_disk_after_a_trim_comes_back() {
    let (dir, ports) = (tempfile::tempdir().unwrap(), free_ports());
    let mut members = Vec::from([1, 2, 3].map(|id| start(dir.path(), ports, id, false)));
    let address = |id: u16| format!("127.0.0.1:{}", ports + 20 + id);
    let serves = |id| until("it serves", DEADLINE, || TcpStream::connect(address(id)).is_ok());
    let put = |id, key, condition: &[_], value: &str| {
        http::request(&address(id), "PUT", key, condition, value).status
    };
    (1..=3).for_each(|id| _ = serves(id));

    let is_new = [("If-None-Match", "*")];
    assert_eq!([1, 2].map(|id| put(id, "/count", &is_new, "0")), [204, 412]);
    let count = |id| {
        let old = http::get(&address(id), "/count").body;
        let new = (old.parse::<usize>().unwrap() + 1).to_string();
        http::request(&address(id), "PUT", "/count", &[("If-Match", &old)], &new).status == 204
    };
    std::thread::scope(|scope| {
        for id in 1..=3 {
            scope.spawn(move || {
                (0..20).for_each(|_| _ = until("it counts", DEADLINE, || count(id)))
            });
        }
    });
    assert_eq!(http::get(&address(3), "/count").body, "60");

    let node = format!("127.0.0.1:{}", ports + 1);
    let (log, large) = (block_on(Client::connect(&node)).unwrap(), "x".repeat(1 << 20));
    until("the log is trimmed", DEADLINE, || {
        (0..8).for_each(|_| assert_eq!(put(1, "/large", &[], &large), 204));
        block_on(log.ends()).unwrap().start.get() > 0
    });
    members.pop();
    std::fs::remove_dir_all(dir.path().join("key-value-3")).unwrap();
    members.push(start(dir.path(), ports, 3, true));
    loglog(&node, &["members", "replace", "3"], b"");
    serves(3);
    assert_eq!(http::get(&address(3), "/count").body, "60");
    assert!(http::get(&address(3), "/large").body == large);

    assert_eq!(http::request(&address(3), "DELETE", "/count", &[], "").status, 204);
    assert_eq!(http::get(&address(2), "/count").status, 404);
    loglog(&node, &["append"], &b"another's\n".repeat(40));
    let read = loglog(&node, &["tail", "--service", "pairs", "-n", "1"], b"");
    assert_eq!(read, "{\"Set\":{\"key\":\"count\",\"value\":null}}\n");
}
