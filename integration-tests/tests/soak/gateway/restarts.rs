//! Many streams and followers outlast their gateway.

use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};
use std::{io, thread};

use loglog_integration_tests::layout::reserve_port;
use loglog_integration_tests::{http, until};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::kit::gateway::{DEADLINE, Gateway, Http, MACHINE, TEXT, node};

const STREAMS: usize = 10_000;
const FOLLOWERS: usize = 1_000;
const WRITERS: usize = 25;
const ROUNDS: usize = 4;

/// Repeats `work` on new connections until it succeeds.
fn persist(address: &str, mut work: impl FnMut(Http) -> io::Result<()>) {
    let began = Instant::now();
    while let Err(error) = Http::connect(address).and_then(&mut work) {
        assert!(began.elapsed() < 2 * DEADLINE, "{error}");
        thread::sleep(Duration::from_millis(200));
    }
}

/// All data of a stream until it is closed, received as a browser would.
fn follow(address: &str, stream: usize) -> String {
    let (mut text, mut last) = (String::new(), "-1".to_owned());
    let began = Instant::now();
    persist(address, |mut http| {
        let resume = format!("last-event-id: {last}\r\n");
        http.send(&Http::request("GET", &format!("{stream}?offset=-1&live=sse"), &resume, ""))?;
        assert_eq!(http.head()?.status, 200);
        while let Some(events) = http.chunk()? {
            assert!(began.elapsed() < 4 * DEADLINE, "nobody has closed stream {stream}");
            text.extend(events.strip_prefix("event: data\ndata:").and_then(|it| it.lines().next()));
            last = events.rsplit_once("id:").unwrap().1.trim().to_owned();
        }
        Ok(())
    });
    text
}

#[test]
fn ten_thousand_streams_and_a_thousand_followers_outlast_their_gateway() {
    let _alone = MACHINE.write();
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }).unwrap();
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let address = &format!("127.0.0.1:{}", reserve_port());
    let start =
        || Gateway::start(dir.path(), node.address(), &format!("--listen {address}")).unwrap();
    let each_stream = |work: &(dyn Fn(&mut Http, &str) -> io::Result<()> + Sync)| {
        thread::scope(|scope| {
            for mut stream in 0..WRITERS {
                scope.spawn(move || {
                    persist(address, |mut http| {
                        while stream < STREAMS {
                            work(&mut http, &stream.to_string())?;
                            stream += WRITERS;
                        }
                        Ok(())
                    })
                });
            }
        });
    };
    let mut gateway = Some(start());
    each_stream(&|http, stream| http.ask("PUT", stream, TEXT, "").map(drop));
    let appended = AtomicUsize::new(0);
    let append = |round| {
        let closes = round + 1 == ROUNDS;
        let producer = format!("producer-id: p\r\nproducer-epoch: 0\r\nproducer-seq: {round}\r\n");
        let headers = format!("{TEXT}{producer}stream-closed: {closes}\r\n");
        each_stream(&|http, stream| {
            assert!(matches!(
                http.ask("POST", stream, &headers, &format!("{round}"))?.status,
                200 | 204
            ));
            appended.fetch_add(1, Relaxed);
            Ok(())
        });
    };
    thread::scope(|scope| {
        for stream in (0..STREAMS).step_by(STREAMS / FOLLOWERS) {
            scope.spawn(move || assert_eq!(follow(address, stream), "0123"));
        }
        scope.spawn(|| (0..ROUNDS).for_each(append));
        for kill_at in [8_000, 17_000, 26_000] {
            until("appends go on", DEADLINE, || appended.load(Relaxed) >= kill_at);
            drop(gateway.take());
            let began = Instant::now();
            gateway = Some(start());
            until("it is ready", DEADLINE, || http::get(address, "/health/ready").status == 200);
            println!("ready after {:?}", began.elapsed());
            assert!(began.elapsed() < Duration::from_secs(10));
        }
    });
    each_stream(&|http, stream| {
        http.ask("GET", stream, "", "").map(|it| assert_eq!(it.body, "0123"))
    });
}
