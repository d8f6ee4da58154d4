//! An archive in a real S3 server: the loss of all nodes, and a slow link.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, SystemTime};

use loglog::logging::rfc3339;
use loglog::{Offset, block_on};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::time::sleep_until;

use crate::kit::archives::s3::{Server, lose_all_nodes_and_restore};
use crate::kit::archives::{Scratch, command, ends_with, files, raw, run};

/// What a byte takes at 4 Mbit/s.
const BYTE_TIME: Duration = Duration::from_micros(2);
const OUTAGE_AFTER: Duration = Duration::from_secs(15);
const OUTAGE: Duration = Duration::from_secs(10);

/// A way to `target` whose connections share 4 Mbit/s. In its one outage they break, and so do new
/// ones. Returns its URL.
fn slow_link(runtime: &Runtime, target: &str) -> String {
    let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let (target, down_at) = (target.replace("http://", ""), Instant::now() + OUTAGE_AFTER);
    let free_at = Arc::new(Mutex::new(Instant::now()));
    runtime.spawn(async move {
        while let Ok((mut near, _)) = listener.accept().await {
            let is_over = Instant::now() > down_at + OUTAGE;
            if !is_over && Instant::now() > down_at {
                continue;
            }
            let (mut far, free_at) = (TcpStream::connect(&target).await.unwrap(), free_at.clone());
            tokio::spawn(async move {
                let ((from_near, to_near), (from_far, to_far)) = (near.split(), far.split());
                tokio::select! {
                    () = carry(from_near, to_far, &free_at) => {}
                    () = carry(from_far, to_near, &free_at) => {}
                    () = sleep_until(down_at.into()), if !is_over => {}
                }
            });
        }
    });
    url
}

async fn carry(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    free_at: &Mutex<Instant>,
) {
    let mut bytes = vec![0; 64 << 10];
    while let Ok(length @ 1..) = from.read(&mut bytes).await {
        let arrives_at = {
            let mut free_at = free_at.lock().unwrap();
            *free_at = Instant::now().max(*free_at) + BYTE_TIME * length as u32;
            *free_at
        };
        sleep_until(arrives_at.into()).await;
        if to.write_all(&bytes[..length]).await.is_err() {
            return;
        }
    }
}

/// Each command has a link of its own, so that they can run side by side.
#[test]
fn every_command_finishes_over_4_mbit_with_an_outage_of_ten_seconds() {
    let dir = Scratch::new();
    let Some(s3) = Server::start(&dir) else { return };
    let (node, log) = dir.node("data", &["segment.bytes_max=64 MiB"]);
    let line = "x".repeat(65_535);
    let append = |count| (0..count).map(|_| block_on(log.append(line.clone())).unwrap().end).max();
    append(56 * 16);
    // A search for this time reads most of the first segment.
    let now = rfc3339(SystemTime::now());
    let end = append(9 * 16).unwrap();
    let archive = |name| format!("archive s3://logs/{name} --endpoints {}", node.address());
    ends_with(0, &mut s3.command(&archive("fast")));
    let lines = [
        archive("slow"),
        "archive check s3://logs/fast".to_owned(),
        format!("restore s3://logs/fast {}", dir.path("restored")),
        "read --endpoints s3://logs/fast".to_owned(),
        format!("read -n 1 --since {now} --endpoints s3://logs/fast"),
    ];
    let runtime = Runtime::new().unwrap();
    let said = std::thread::scope(|threads| {
        let running = lines.each_ref().map(|line| {
            let mut command = s3.command(line);
            command.env("AWS_ENDPOINT", slow_link(&runtime, &s3.endpoint));
            threads.spawn(move || {
                let began = Instant::now();
                let said = ends_with(0, &mut command);
                println!("{line}: {:.0?}", began.elapsed());
                said
            })
        });
        running.map(|thread| thread.join().unwrap())
    });
    assert!(said[..4].iter().all(|said| said.contains("trying again")), "each met the outage");
    assert_eq!(said[3].lines().filter(|it| *it == line).count(), 65 * 16);
    let checked = ends_with(0, &mut s3.command("archive check s3://logs/slow"));
    assert!(checked.contains("2 segments") && files(dir.path("restored"), ".seg").len() >= 2);
    run!(0, "verify {}", dir.path("restored"));
    let restored = dir.node("restored", &[]);
    assert!(raw(&restored.1, Offset::ZERO..end) == raw(&log, Offset::ZERO..end));
}

#[test]
fn s44_an_archive_is_at_most_five_seconds_behind() {
    let Some(lost) = lose_all_nodes_and_restore() else { return };
    assert!(lost <= Duration::from_secs(5), "{lost:?}");
}
