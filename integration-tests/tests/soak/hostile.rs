//! Hostile clients: beside each of them a normal client is served within half a second, and the
//! node's memory stays within what docs/limits.md says.
//!
//! `LOGLOG_HOSTILE=10000` has each attack made by so many connections; it needs `ulimit -n` twice
//! as high. `LOGLOG_ATTACK=checks` picks attacks by name.

use std::io::{ErrorKind, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use loglog_integration_tests::{Daemon, RawClient, raw, until};
use loglog_proto::error::Code;
use loglog_proto::manage::Change;
use loglog_proto::request::{Append, Part, Read, Request, RequestBody, Upload};
use loglog_proto::response::ResponseBody;
use loglog_proto::{Offset, RequestId, Sequence, WriterId};
use rustix::net::{AddressFamily, SocketFlags, SocketType};

use crate::kit::hostile::{order, read};
use crate::kit::{daemon, slack};

/// What a normal client waits at most, 99 of 100 times.
const LATENCY_MAX: Duration = Duration::from_millis(500);
/// How long each attack lasts.
const ATTACK: Duration = Duration::from_secs(4);
const DEADLINE: Duration = Duration::from_secs(60);
/// Threads that make the connections of one attack.
const THREADS: usize = 20;

/// A node's memory by the table of docs/limits.md: what it needs by itself, what all connections
/// share at this `upload.bytes_max`, and what each has of its own.
const BASE_MIB: u64 = 30 + 32;
const BUDGET: &str = "upload.bytes_max=64 MiB";
const SHARED_MIB: u64 = 64 + 16 + 32 + 2 * 64 + 2 * 32 + 10;
const EACH_KIB: u64 = 32;

/// One way to do harm.
struct Attack {
    what: &'static str,
    connections: usize,
    /// Sent by each of them once it has said hello; answers are not read. Whoever is cut
    /// off begins anew.
    bytes: Vec<u8>,
}

/// Requests as they are sent.
fn encoded(bodies: impl IntoIterator<Item = RequestBody>) -> Vec<u8> {
    let mut out = BytesMut::new();
    (1..)
        .zip(bodies)
        .for_each(|(id, body)| Request { id: RequestId::new(id), body }.encode(&mut out));
    out.to_vec()
}

/// The first `sent` bytes of a frame of `length` that is no request.
fn frame(length: usize, sent: usize) -> Vec<u8> {
    let mut frame = u32::try_from(length).unwrap().to_be_bytes().to_vec();
    frame.resize(sent, 0);
    frame
}

fn attacks() -> Vec<Attack> {
    let attack = |what, connections, bytes| Attack { what, connections, bytes };
    let waiting_reads = |wait_ms| {
        let min_end = Some(Offset::new(1 << 40));
        let read = Read { offset: Offset::ZERO, limit: 100, wait_ms, min_end };
        encoded(vec![RequestBody::Read(read); 1000])
    };
    // Their answers alternate between the connections. No append has a predecessor.
    let orphan = |writer: u64| {
        let (writer, previous) = (WriterId::new(1000 + writer), Some(Sequence::new(1)));
        RequestBody::Append(Append { writer, previous, ..raw::append(2, Some(Bytes::new())) })
    };
    let empty_upload = |writer: u64| {
        let (writer, sequence) = (WriterId::new(1000 + writer), Sequence::new(1));
        let parts = vec![Part { length: 0, crc: 0 }];
        RequestBody::Upload(Upload { writer, sequence, parts, payloads: Bytes::new() })
    };
    vec![
        attack("4,000 appends of the same writers", 40, encoded((0..4000).map(orphan))),
        attack("4,000 empty uploads", 40, encoded((0..4000).map(empty_upload))),
        attack("nothing but a hello", 1000, Vec::new()),
        attack("4,096 times Status", 100, encoded(vec![RequestBody::Status; 4096])),
        attack(
            "8,192 times End",
            300,
            encoded(vec![RequestBody::End { linearizable: false }; 8192]),
        ),
        attack(
            "20,000 checks",
            20,
            encoded(vec![RequestBody::Check { offset: Offset::ZERO }; 20_000]),
        ),
        attack("4,096 lists of members", 300, encoded(vec![order(Change::List); 4096])),
        attack("five bytes of 16 MiB", 1000, frame(16 << 20, 5)),
        attack("half of 16 MiB", 20, frame(16 << 20, 8 << 20)),
        attack("half of 256 KiB", 200, frame(256 << 10, 128 << 10)),
        attack("16 MiB that are no request", 20, frame(16 << 20, 4 + (16 << 20))),
        attack("50 reads of 60 KiB", 500, encoded(vec![read(0, 60 << 10, 0); 50])),
        attack("5 reads of 4 MiB", 500, encoded(vec![read(0, 4 << 20, 0); 5])),
        attack("1,000 reads that wait for an end that never comes", 200, waiting_reads(60_000)),
        attack("1,000 reads that time out together", 200, waiting_reads(2000)),
    ]
}

/// A connection from 127.0.0.`from`.
fn connect_from(from: u8, node: &Daemon) -> Option<TcpStream> {
    let socket = rustix::net::socket_with(
        AddressFamily::INET,
        SocketType::STREAM,
        SocketFlags::CLOEXEC,
        None,
    )
    .ok()?;
    rustix::net::bind(&socket, &SocketAddr::from(([127, 0, 0, from], 0))).ok()?;
    // The attacker has another machine, so its own buffers must not use up this one's memory for
    // TCP.
    rustix::net::sockopt::set_socket_send_buffer_size(&socket, 16 << 10).ok()?;
    rustix::net::sockopt::set_socket_recv_buffer_size(&socket, 16 << 10).ok()?;
    rustix::net::connect(&socket, &node.address().parse::<SocketAddr>().ok()?).ok()?;
    Some(socket.into())
}

/// A connection that has said hello, and sent what the node takes of `bytes` within a moment.
/// `None` if it was turned away.
fn begin(node: &Daemon, bytes: &[u8]) -> Option<TcpStream> {
    // The promise is made to other owners.
    let socket = connect_from(9, node)?;
    let mut socket = RawClient::greet(socket, DEADLINE).ok()?.socket().try_clone().ok()?;
    socket.set_write_timeout(Some(Duration::from_millis(20))).ok()?;
    let _ = socket.write_all(bytes);
    socket.set_nonblocking(true).ok()?;
    Some(socket)
}

fn is_cut_off(socket: &TcpStream) -> bool {
    match socket.peek(&mut [0]) {
        Ok(count) => count == 0,
        Err(error) => error.kind() != ErrorKind::WouldBlock,
    }
}

impl Attack {
    /// So many connections, unless told otherwise.
    fn connections(&self) -> usize {
        std::env::var("LOGLOG_HOSTILE")
            .map_or(self.connections, |all| all.parse().expect("a number"))
    }

    /// Made from several threads: most of a connection's time goes into waiting for the node.
    fn run(&self, node: &Daemon) {
        let each = self.connections().div_ceil(THREADS);
        std::thread::scope(|scope| {
            for _ in 0..THREADS {
                scope.spawn(|| self.run_part(node, each));
            }
        });
    }

    fn run_part(&self, node: &Daemon, connections: usize) {
        let mut all: Vec<TcpStream> =
            (0..connections).filter_map(|_| begin(node, &self.bytes)).collect();
        let end = Instant::now() + ATTACK;
        while Instant::now() < end {
            all.retain(|one| !is_cut_off(one));
            all.extend((all.len()..connections).filter_map(|_| begin(node, &self.bytes)).take(10));
            std::thread::sleep(Duration::from_millis(10));
        }
    }
}

/// Does the same again and again, and says how long it took 99 of 100 times.
fn repeat(
    what: &str,
    every: Duration,
    stop: &AtomicBool,
    mut act: impl FnMut(),
) -> (String, Duration) {
    let mut took = Vec::new();
    while !stop.load(Ordering::Relaxed) {
        let began = Instant::now();
        act();
        // Those that were due during a stall would have waited for the rest of it.
        let due = |waited: &Duration| waited.checked_sub(every);
        took.extend(std::iter::successors(Some(began.elapsed()), due));
        std::thread::sleep(every.saturating_sub(began.elapsed()));
    }
    took.sort_unstable();
    let at = |share: usize| took[(took.len() - 1) * share / 100];
    (format!("{what} {:.0?} (of {}, max {:.0?})", at(99), took.len(), at(100)), at(99))
}

/// A normal client: it connects again when it was cut off, and asks again.
struct Normal<'a> {
    node: &'a Daemon,
    connection: Option<RawClient>,
}

impl<'a> Normal<'a> {
    const fn new(node: &'a Daemon) -> Self {
        Self { node, connection: None }
    }

    fn ask(&mut self, request: &RequestBody) -> ResponseBody {
        let began = Instant::now();
        loop {
            let answer = match &mut self.connection {
                Some(connection) => connection.try_ask(request.clone()),
                None => RawClient::open(self.node.address(), DEADLINE).and_then(|connection| {
                    self.connection.insert(connection).try_ask(request.clone())
                }),
            };
            match answer {
                Ok(ResponseBody::Refused(refusal)) if refusal.code.is_retryable() => {}
                Ok(answer) => return answer,
                Err(_) => self.connection = None,
            }
            assert!(began.elapsed() < DEADLINE, "{request:?}");
            std::thread::sleep(Duration::from_millis(1));
        }
    }
}

/// A normal client that appends `payload` bytes each time.
fn appender(node: &Daemon, writer: u64, payload: usize) -> impl FnMut() {
    let mut client = Normal::new(node);
    let (mut sequence, payload) = (0, Bytes::from(vec![7; payload]));
    move || {
        sequence += 1;
        let append = Append {
            writer: WriterId::new(writer),
            ..raw::append(sequence, Some(payload.clone()))
        };
        let answer = client.ask(&RequestBody::Append(append));
        assert!(matches!(answer, ResponseBody::Appended(_)), "{answer:?}");
    }
}

/// Has a normal client work until `attack` has returned; gives the p99 of all that it does, and
/// those that were late.
pub(crate) fn beside(node: &Daemon, attack: impl FnOnce()) -> (String, Vec<String>) {
    let (stop, ms) = (AtomicBool::new(false), Duration::from_millis);
    let (mut small, mut large) = (appender(node, 101, 100), appender(node, 102, 1 << 20));
    (0..6).for_each(|_| large());
    small();
    let mut reader = Normal::new(node);
    let mut look = || {
        let answer = reader.ask(&read(0, 100, 0));
        assert!(
            matches!(&answer, ResponseBody::Data(data) if data.bytes.len() == 100),
            "{answer:?}"
        );
    };
    let mut come = || drop(Normal::new(node).ask(&RequestBody::End { linearizable: false }));
    std::thread::scope(|scope| {
        let stop = &stop;
        let habits = [
            scope.spawn(move || repeat("appends", ms(10), stop, &mut small)),
            scope.spawn(move || repeat("appends of 1 MiB", ms(100), stop, &mut large)),
            scope.spawn(move || repeat("reads", ms(20), stop, &mut look)),
            scope.spawn(move || repeat("new connections", ms(100), stop, &mut come)),
        ];
        attack();
        stop.store(true, Ordering::Relaxed);
        let habits = habits.map(|habit| habit.join().unwrap());
        // Each attack once cost far more than three times this limit.
        let limit = LATENCY_MAX * slack().min(3);
        let late = habits.iter().filter(|(_, p99)| *p99 > limit).map(|(words, _)| words.clone());
        let late = late.collect();
        (habits.map(|(words, _)| words).join(", "), late)
    })
}

#[test]
fn beside_any_hostile_client_a_normal_one_is_served_and_memory_is_bounded() {
    let mut wrong = Vec::new();
    let name = std::env::var("LOGLOG_ATTACK").unwrap_or_default();
    for attack in attacks().into_iter().filter(|it| it.what.contains(&name)) {
        let dir = tempfile::tempdir().unwrap();
        // Those that send nothing are more than there are places.
        let places = attack.connections() * if attack.bytes.is_empty() { 3 } else { 4 } / 4 + 100;
        let node = daemon(&dir).set(BUDGET).set(&format!("connection.max={places}")).start();
        let (p99s, late) = beside(&node, || attack.run(&node));
        let bound = BASE_MIB + SHARED_MIB + attack.connections() as u64 * EACH_KIB / 1024;
        let peak = node.peak_resident_bytes() >> 20;
        println!(
            "{} × {}: p99 of {p99s}; {peak} of {bound} MiB",
            attack.connections(),
            attack.what
        );
        wrong.extend(late.into_iter().map(|late| format!("{}: {late}", attack.what)));
        if peak > bound {
            wrong.push(format!("{}: {peak} MiB", attack.what));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// Six clients send 16 MB each over lines of 1 Mbit/s: two minutes if nobody waits for them.
#[test]
fn clients_on_thin_lines_hold_up_no_large_append_of_others() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let (stop, mut fast, mut slow) = (AtomicBool::new(false), Duration::ZERO, Duration::ZERO);
    std::thread::scope(|scope| {
        for at in 0..6 {
            let (node, stop, sent) = (&node, &stop, [300 << 10, 3 << 20][at % 2]);
            let begun = move || begin(node, &frame(16 << 20, sent)).unwrap();
            scope.spawn(move || {
                let mut thin = begun();
                while !stop.load(Ordering::Relaxed) {
                    // One that is cut off begins anew.
                    if thin
                        .write(&[0; 12_500])
                        .is_err_and(|error| error.kind() != ErrorKind::WouldBlock)
                    {
                        thin = begun();
                    }
                    std::thread::sleep(Duration::from_millis(100));
                }
            });
        }
        std::thread::sleep(Duration::from_secs(1));
        for writer in 1..=5 {
            let began = Instant::now();
            appender(&node, writer, 3 << 20)();
            fast = fast.max(began.elapsed());
            let began = Instant::now();
            append_slowly(&node, writer + 10, 1 << 20);
            slow = slow.max(began.elapsed());
        }
        stop.store(true, Ordering::Relaxed);
    });
    println!("beside six requests that take minutes: 3 MiB {fast:?}, 1 MiB at 8 Mbit/s {slow:?}");
    assert!(fast < 10 * LATENCY_MAX, "{fast:?}");
    assert!(slow < 10 * LATENCY_MAX, "{slow:?}");
}

/// Appends over a line of 8 Mbit/s, again if it has to.
fn append_slowly(node: &Daemon, writer: u64, payload: usize) {
    let append = Append {
        writer: WriterId::new(writer),
        ..raw::append(1, Some(Bytes::from(vec![7; payload])))
    };
    let bytes = encoded([RequestBody::Append(append)]);
    let mut client = RawClient::connect(node.address());
    loop {
        let began = Instant::now();
        for (at, piece) in (0..).zip(bytes.chunks(10_000)) {
            let due = Duration::from_millis(10) * at;
            std::thread::sleep(due.saturating_sub(began.elapsed()));
            client.send_bytes(piece).unwrap();
        }
        match client.receive().expect("the connection stays").body {
            ResponseBody::Appended(_) => break,
            ResponseBody::Refused(refusal) if refusal.code == Code::Busy => {}
            other => panic!("{other:?}"),
        }
    }
}

/// Who pauses while others wait is told so, and keeps its connection and what it has appended.
#[test]
fn a_request_that_pauses_while_others_wait_is_refused_and_the_connection_goes_on() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("upload.bytes_max=16 MiB").start();
    let whole = encoded([RequestBody::Append(raw::append(1, Some(Bytes::from(vec![7; 3 << 20]))))]);
    // Together these two owners leave less than the large append needs.
    let connect = |from| RawClient::greet(connect_from(from, &node).unwrap(), DEADLINE).unwrap();
    let owners = [9; 7].into_iter().chain([10; 4]);
    let mut paused: Vec<RawClient> = owners.map(connect).collect();
    for client in &mut paused {
        client.send_bytes(&whole[..whole.len() / 4 * 3]).unwrap();
    }
    appender(&node, 9, 16_000_000)();
    let mut refused = 0;
    for client in &mut paused {
        client.send_bytes(&whole[whole.len() / 4 * 3..]).unwrap();
        let answer = client.receive().expect("the connection stays");
        assert_eq!(answer.id, RequestId::new(1));
        refused += usize::from(
            matches!(answer.body, ResponseBody::Refused(refusal) if refusal.code == Code::Busy),
        );
        let end = client.ask(RequestBody::End { linearizable: false });
        assert!(matches!(end, ResponseBody::End { .. }), "{end:?}");
    }
    println!("{refused} of 11 were refused");
    assert_eq!(refused, 1, "no more than the append lacked");
}

/// Three clients have as much on its way as they may, and the disk takes nothing.
#[test]
fn reads_and_newcomers_do_not_wait_behind_appends_that_a_hung_disk_holds() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("upload.bytes_max=32 MiB").set("debug.faults=true").start();
    appender(&node, 1, 1000)();
    let mut client = RawClient::connect(node.address());
    let stall =
        RequestBody::Fault { actor: "segment-writer".to_owned(), how: "stall:4000".to_owned() };
    assert_eq!(client.ask(stall), ResponseBody::Injected);
    let payload = Bytes::from(vec![7; 1 << 20]);
    let busy: Vec<TcpStream> = (2..5)
        .map(|writer| {
            let append = |sequence| Append {
                writer: WriterId::new(writer),
                ..raw::append(sequence, Some(payload.clone()))
            };
            begin(&node, &encoded((1..=32).map(|sequence| RequestBody::Append(append(sequence)))))
                .unwrap()
        })
        .collect();
    let (mut slowest, began) = (Duration::ZERO, Instant::now());
    while began.elapsed() < Duration::from_secs(2) {
        let began = Instant::now();
        let mut newcomer = RawClient::connect(node.address());
        for request in
            [read(0, 100, 0), RequestBody::End { linearizable: false }, RequestBody::Status]
        {
            let answer = newcomer.ask(request);
            assert!(!matches!(answer, ResponseBody::Refused(_)), "{answer:?}");
        }
        slowest = slowest.max(began.elapsed());
    }
    println!("hello, read, end and status beside a disk that hangs: {slowest:?} at most");
    assert!(slowest < LATENCY_MAX, "{slowest:?}");
    drop(busy);
    let mut next = appender(&node, 9, 100);
    println!(
        "appends go on {:?} after that",
        until("appends go on", DEADLINE, || {
            next();
            true
        })
    );
}

/// A client says nothing when it gives up a read that waits: it has as many of them as it may.
#[test]
fn reads_that_were_given_up_keep_no_place_from_later_ones() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    appender(&node, 1, 1000)();
    let mut client = RawClient::connect(node.address());
    let ResponseBody::End { end, .. } = client.ask(RequestBody::End { linearizable: false }) else {
        panic!("no end");
    };
    client.send_together((0..1024).map(|_| read(end.get(), 100, 60_000))).unwrap();
    let took = until("a later one is answered", Duration::from_secs(20), || {
        let id = client.send(read(0, 100, 0)).unwrap();
        let mut answers = std::iter::repeat_with(|| client.receive().unwrap());
        let answer = answers.find(|answer| answer.id == id).unwrap();
        matches!(answer.body, ResponseBody::Data(_))
    });
    println!("beside 1,024 reads that wait another is answered after {took:?}");
}

/// A machine that loses its power, or its way here, says nothing: the kernel is to ask
/// after its clients.
#[test]
fn idle_clients_are_asked_after() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let client = RawClient::connect(node.address());
    let port = |address: std::net::SocketAddr| format!(":{:04X}", address.port());
    let (ours, theirs) =
        (port(client.socket().local_addr().unwrap()), port(client.socket().peer_addr().unwrap()));
    until("the keep-alive timer of the node's socket runs", DEADLINE, || {
        let sockets = std::fs::read_to_string(format!("/proc/{}/net/tcp", node.id())).unwrap();
        sockets.lines().any(|line| {
            let words: Vec<&str> = line.split_whitespace().collect();
            words[1].ends_with(&theirs) && words[2].ends_with(&ours) && words[5].starts_with("02:")
        })
    });
}
