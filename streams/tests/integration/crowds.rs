//! Crowds at one gateway: another client is served beside them.

use std::io::{self, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use loglog_integration_tests::RawClient;
use loglog_proto::request::RequestBody;
use loglog_proto::response::ResponseBody;
use rustix::net::{AddressFamily, SocketFlags, SocketType};

use crate::kit::{Gateway, Http, TEXT, node, program};

fn connect_from_elsewhere(gateway: &Gateway) -> TcpStream {
    let socket = rustix::net::socket_with(
        AddressFamily::INET,
        SocketType::STREAM,
        SocketFlags::CLOEXEC,
        None,
    )
    .unwrap();
    rustix::net::bind(&socket, &SocketAddr::from(([127, 0, 0, 9], 0))).unwrap();
    rustix::net::connect(&socket, &gateway.address().parse::<SocketAddr>().unwrap()).unwrap();
    socket.into()
}

/// Found by an adversary: silent sockets took all places for 75 s.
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

/// Found by an adversary: each step of an append waited for a turn of all busy connections.
#[test]
fn an_append_does_not_wait_for_connections_that_pipeline_requests() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let gateway = Gateway::start(dir.path(), node.address(), "").unwrap();
    let mut client = Http::connect(gateway.address()).unwrap();
    assert_eq!(client.ask("PUT", "s", TEXT, "").unwrap().status, 201);
    let requests = "GET /health/live HTTP/1.1\r\nhost: localhost\r\n\r\n".repeat(1000);
    let mut crowd: Vec<_> = (0..800).map(|_| connect_from_elsewhere(&gateway)).collect();
    crowd.iter().for_each(|socket| socket.set_nonblocking(true).unwrap());
    let is_over = AtomicBool::new(false);
    let mut took: Vec<Duration> = std::thread::scope(|scope| {
        crowd.iter_mut().for_each(|socket| drop(socket.write(requests.as_bytes())));
        scope.spawn(|| {
            while !is_over.load(Ordering::Relaxed) {
                crowd.iter_mut().for_each(|socket| drop(io::copy(socket, &mut io::sink())));
            }
        });
        let append = |_| {
            let began = Instant::now();
            let status = client.ask("POST", "s", TEXT, "a").map(|it| it.status);
            if status.is_ok_and(|it| it == 204) { began.elapsed() } else { Duration::MAX }
        };
        let took = (0..5).map(append).collect();
        is_over.store(true, Ordering::Relaxed);
        took
    });
    took.sort_unstable();
    println!("appends beside 800 busy connections: {took:?}");
    assert!(took[2] < Duration::from_millis(500) && took[4] < Duration::MAX, "{took:?}");
}

/// Found by an adversary: 9,000 silent readers added 9.5 MB a second to the log.
#[test]
fn readers_of_one_stream_renew_it_together() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let gateway = Gateway::start(dir.path(), node.address(), "").unwrap();
    let name = "n".repeat(900);
    assert_eq!(gateway.ask("PUT", &name, &format!("{TEXT}stream-ttl: 4\r\n"), "").status, 201);
    let poll = Http::request("GET", &format!("{name}?offset=now&live=long-poll"), "", "");
    let mut readers: Vec<_> = (0..200).map(|_| Http::connect(gateway.address()).unwrap()).collect();
    readers.iter_mut().for_each(|reader| reader.send(&poll).unwrap());
    readers.iter_mut().for_each(|reader| assert_eq!(reader.response().unwrap().status, 204));
    let end = RawClient::connect(node.address()).ask(RequestBody::End { linearizable: true });
    assert!(matches!(end, ResponseBody::End { end, .. } if end.get() < 50_000), "{end:?}");
}
