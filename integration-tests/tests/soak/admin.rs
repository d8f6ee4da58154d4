//! The admin endpoint of real nodes: what it answers, to whom, and when.

use std::net::TcpStream;
use std::time::{Duration, Instant};

use loglog_integration_tests::http::{get, get_json, send};
use loglog_integration_tests::{RawClient, until};
use loglog_proto::request::RequestBody;

use crate::kit::admin::{DEADLINE, ready};
use crate::kit::daemon;

#[test]
fn it_is_bounded() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let admin = node.admin();
    let large = format!(r#"{{"level":"{}"}}"#, "x".repeat(1 << 20));
    let reply = send(admin, "PUT", "/api/log-level", &large);
    assert_eq!(reply.status, 413, "{}", reply.body);
    // A body that never comes.
    let head = format!(
        "PUT /api/log-level HTTP/1.1\r\nHost: {admin}\r\nContent-Type: \
         application/json\r\nContent-Length: 9\r\n\r\n"
    );
    let mut slow = TcpStream::connect(admin).unwrap();
    std::io::Write::write_all(&mut slow, head.as_bytes()).unwrap();
    slow.set_read_timeout(Some(DEADLINE)).unwrap();
    let mut said = [0; 12];
    std::io::Read::read_exact(&mut slow, &mut said).unwrap();
    assert_eq!(&said, b"HTTP/1.1 408");
    // Clients that connect and say nothing hold others up only until they are given up.
    let silent: Vec<TcpStream> = (0..100).map(|_| TcpStream::connect(admin).unwrap()).collect();
    let began = Instant::now();
    assert_eq!(get(admin, "/health/live").status, 200);
    println!("answered {:?} after {} connections that say nothing", began.elapsed(), silent.len());
    assert!(began.elapsed() < DEADLINE);
    drop(silent);
    // Nor do those that ask once, and then begin another request.
    let whole = format!("GET /health/live HTTP/1.1\r\nHost: {admin}\r\n\r\n");
    let halves: Vec<TcpStream> = (0..100)
        .map(|_| {
            let mut socket = TcpStream::connect(admin).unwrap();
            std::io::Write::write_all(&mut socket, format!("{whole}G").as_bytes()).unwrap();
            socket
        })
        .collect();
    let began = Instant::now();
    assert_eq!(get(admin, "/health/live").status, 200);
    println!("answered {:?} after {} that begin a second request", began.elapsed(), halves.len());
    assert!(began.elapsed() < DEADLINE);
    drop(halves);
    // Nor those that ask and ask and never read.
    let many = format!("GET /api/openapi.json HTTP/1.1\r\nHost: {admin}\r\n\r\n").repeat(1000);
    let deaf: Vec<TcpStream> = (0..100)
        .map(|_| {
            let mut socket = TcpStream::connect(admin).unwrap();
            socket.set_nonblocking(true).unwrap();
            // As much as it takes.
            let _ = std::io::Write::write(&mut socket, many.as_bytes());
            socket
        })
        .collect();
    let began = Instant::now();
    assert_eq!(get(admin, "/health/live").status, 200);
    println!("answered {:?} after {} that never read", began.elapsed(), deaf.len());
    assert!(began.elapsed() < DEADLINE);
}

#[test]
fn it_answers_within_a_second_while_consensus_is_stuck_and_reports_the_stall() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("debug.faults=true").start();
    let admin = node.admin();
    until("it is ready", DEADLINE, || ready(admin).0 == 200);
    let reply =
        send(admin, "POST", "/api/faults", r#"{"actor":"consensus","how":"stall","ms":8000}"#);
    assert_eq!(reply.status, 204, "{}", reply.body);
    let began = Instant::now();
    // The fault took effect: whoever asks consensus gets no answer meanwhile.
    let address = node.address().to_owned();
    let asked = std::thread::spawn(move || {
        let mut client = RawClient::silent(&address);
        client.ask(RequestBody::hello(None));
        client.ask(RequestBody::End { linearizable: true });
        began.elapsed()
    });
    let paths = [
        "/api/actors",
        "/api/actors/consensus",
        "/api/cluster",
        "/api/log",
        "/api/config",
        "/api/history",
        "/health/live",
        "/health/ready",
        "/metrics",
        "/",
    ];
    let (mut slowest, mut answers, mut reported) = (Duration::ZERO, 0, None);
    while began.elapsed() < Duration::from_millis(7500) {
        for path in paths {
            let asked = Instant::now();
            let reply = get(admin, path);
            slowest = slowest.max(asked.elapsed());
            answers += 1;
            assert!(reply.status == 200 || path == "/health/ready", "{path}: {}", reply.body);
            if path == "/api/actors/consensus" && reported.is_none() {
                let stalled = reply.json()["stalled_ms"].as_u64();
                reported = stalled.map(|ms| (began.elapsed(), ms));
            }
        }
    }
    println!(
        "{answers} answers while consensus was stuck, the slowest after {slowest:?}; the stall: \
         {reported:?}"
    );
    assert!(slowest < Duration::from_secs(1), "{slowest:?}");
    let (at, ms) = reported.expect("the stall is reported while it lasts");
    assert!(at >= Duration::from_secs(4) && ms >= 4_000, "{at:?}, {ms} ms");
    let answered = asked.join().unwrap();
    assert!(
        answered >= Duration::from_millis(7900),
        "consensus was stuck: it answered after {answered:?}"
    );
    until("it goes on", DEADLINE, || {
        get_json(admin, "/api/actors/consensus")["stalled_ms"].is_null()
    });
    assert_eq!(get_json(admin, "/api/actors/consensus")["stalls"], 1);
    until("it is ready again", DEADLINE, || ready(admin).0 == 200);
}
