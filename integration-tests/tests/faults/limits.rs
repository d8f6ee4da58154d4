//! Limits: whatever a client sends or leaves unread, and whatever the system runs out of, memory
//! stays bounded, every request is answered, and the node serves on.

use std::io::Write;
use std::time::{Duration, Instant};

use bytes::Bytes;
use loglog_integration_tests::{RawClient, raw, until, within};
use loglog_proto::error::Code;
use loglog_proto::limits::PAYLOAD_BYTES_MAX;
use loglog_proto::request::{Append, RequestBody};
use loglog_proto::response::ResponseBody;
use rustix::process::{Pid, Resource, Rlimit};

use crate::kit::daemon;
use crate::kit::limits::{
    DEADLINE, append, appended, bytes, grown, start_on_a_full_disk, status, upload,
};

/// Asks for `value` until it has stayed the same for a while.
fn settled(mut value: impl FnMut() -> usize) -> usize {
    let (mut last, mut since) = (value(), Instant::now());
    until("nothing moves any more", DEADLINE, || {
        let now = value();
        if now != last {
            (last, since) = (now, Instant::now());
        }
        since.elapsed() > Duration::from_millis(300)
    });
    last
}

#[test]
fn s37_a_node_starts_on_a_full_disk_and_says_so() {
    start_on_a_full_disk();
}

#[test]
fn s10_a_loss_is_accepted_at_the_start_and_not_again_while_running() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("data.accept_loss=true").set("debug.faults=true").start();
    let mut client = RawClient::connect(node.address());
    for sequence in 1..=10 {
        appended(&mut client, append(sequence, Some(format!("entry {sequence:05}").into())));
    }
    within("all is durable", DEADLINE, || {
        let status = status(&mut client);
        (status.durable == status.committed).then_some(())
    });
    let segment = |path: &std::path::Path| path.extension().is_some_and(|it| it == "seg");
    let mut files =
        std::fs::read_dir(dir.path().join("data")).unwrap().map(|it| it.unwrap().path());
    let path = files.find(|path| segment(path)).unwrap();
    let mut damaged = std::fs::read(&path).unwrap();
    let at = damaged.windows(11).position(|it| it == b"entry 00005").unwrap();
    damaged[at] ^= 1;
    std::fs::write(&path, &damaged).unwrap();

    let fault = RequestBody::Fault { actor: "consensus".to_owned(), how: "handler".to_owned() };
    assert_eq!(client.ask(fault), ResponseBody::Injected);
    let began = Instant::now();
    let status = node.ended(DEADLINE);
    let said = std::fs::read_to_string(dir.path().join("data.log")).unwrap();
    let end = said.lines().find(|line| line.contains("loglogd ends")).unwrap_or_default();
    println!("ended {:?} after the panic: {end}", began.elapsed());
    assert_eq!(status.code(), Some(1));
    assert!(
        end.contains("data.accept_loss")
            && end.contains(path.file_name().unwrap().to_str().unwrap()),
        "{end}"
    );
    assert!(!said.contains("ENTRIES ARE LOST"), "{said}");
    let kept = std::fs::read(&path).unwrap();
    let behind = at..at + 5 * (32 + 11);
    assert_eq!(kept[behind.clone()], damaged[behind], "nothing was cut");

    // Without the switch the damage is refused as ever; a whole copy put back is a whole log.
    assert_eq!(daemon(&dir).start_refused().0.code(), Some(1));
    damaged[at] ^= 1;
    std::fs::write(&path, &damaged).unwrap();
    let node = daemon(&dir).start();
    appended(&mut RawClient::connect(node.address()), append(11, bytes(1)));
}

/// More segments than file descriptors, and no descriptor left but those that the log
/// keeps for itself.
#[test]
fn a_shortage_of_descriptors_holds_up_no_append_and_does_not_end_the_node() {
    const DESCRIPTORS: u32 = 128;
    let dir = tempfile::tempdir().unwrap();
    let options = daemon(&dir)
        .set("segment.bytes_max=64 KiB")
        .set("debug.faults=true")
        .descriptors_max(DESCRIPTORS);
    let node = options.start();
    let mut writer = RawClient::connect(node.address());
    let mut sequence = 0;
    // Each fills a segment, which needs a file of its own.
    let mut fill = |writer: &mut RawClient, segments: u64| {
        for _ in 0..segments {
            sequence += 1;
            appended(writer, append(sequence, bytes(64 << 10)));
        }
    };
    fill(&mut writer, u64::from(DESCRIPTORS) + 20);
    drop(node);
    let node = options.start();
    let mut writer = RawClient::connect(node.address());
    fill(&mut writer, 1);

    let open = || std::fs::read_dir(format!("/proc/{}/fd", node.id())).map_or(0, Iterator::count);
    let pid = Pid::from_raw(node.id().cast_signed());
    let limit = |resource, most: usize| {
        let most = Some(most as u64);
        rustix::process::prlimit(pid, resource, Rlimit { current: most, maximum: most }).unwrap();
    };
    let taken = settled(open);
    limit(Resource::Nofile, taken);
    fill(&mut writer, 20);
    // Consensus, writer and keeper begin anew, through recovery.
    writer.ask(RequestBody::Fault { actor: "consensus".into(), how: "handler".into() });
    until("the log is recovered", DEADLINE, || {
        let status = status(&mut writer);
        status.generation == 2 && status.role == "leader"
    });
    fill(&mut writer, 20);
    // Not even those: recovery waits.
    let soft = |most| Rlimit { current: Some(most), maximum: Some(taken as u64) };
    rustix::process::prlimit(pid, Resource::Nofile, soft(3)).unwrap();
    writer.ask(RequestBody::Fault { actor: "consensus".into(), how: "handler".into() });
    let waits = |it: &serde_json::Value| it["msg"].to_string().contains("recovery waits");
    until("recovery waits", DEADLINE, || node.records().iter().any(waits));
    limit(Resource::Nofile, taken);
    until("it leads again", DEADLINE, || status(&mut writer).role == "leader");
    fill(&mut writer, 1);
    let said = node.records();
    let is_wrong = |it: &&serde_json::Value| {
        it["msg"].as_str().is_some_and(|it| it.contains("full") || it.contains("damage"))
    };
    assert!(!said.iter().any(|it| is_wrong(&it)), "{said:?}");
    println!("{taken} descriptors, {} segments", status(&mut writer).segments);
    assert_eq!(node.stop().0.code(), Some(0));

    let (status, said) = daemon(&dir).descriptors_max(64).start_refused();
    assert!(
        status.code() == Some(1) && said.contains("limit of 64 open files is too low"),
        "{said}"
    );
}

#[test]
fn unfinished_frames_cost_bounded_memory_and_hold_up_nobody() {
    const FRAME: u32 = 16 << 20;
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("upload.bytes_max=64 MiB").start();

    // Nobody is known before the hello: then only what a hello may need is taken.
    let mut stranger = RawClient::silent(node.address());
    stranger.send_bytes(&(4 << 10 | 1u32).to_be_bytes()).unwrap();
    let answer = stranger.receive().unwrap();
    assert!(
        matches!(&answer.body, ResponseBody::Refused(it) if it.code == Code::TooLarge),
        "{answer:?}"
    );
    assert_eq!(stranger.receive(), None);

    let mut client = RawClient::connect(node.address());
    appended(&mut client, append(1, bytes(1)));
    let before = node.resident_bytes();
    let mut partial = FRAME.to_be_bytes().to_vec();
    partial.resize(FRAME as usize - 4096, 7);
    let unfinished: Vec<RawClient> = (0..20)
        .map(|_| {
            let client = RawClient::connect(node.address());
            client.socket().set_nonblocking(true).unwrap();
            client
        })
        .collect();
    let mut lefts = vec![&partial[..]; unfinished.len()];
    let taken = settled(|| {
        for (client, left) in unfinished.iter().zip(&mut lefts) {
            if let Ok(sent) = client.socket().write(left) {
                *left = &left[sent..];
            }
        }
        lefts.iter().map(|left| partial.len() - left.len()).sum::<usize>()
    });
    let grown = grown(&node, before);
    println!(
        "20 unfinished frames of 16 MiB, {} MiB of them taken: memory grew by {grown} MiB",
        taken >> 20
    );
    assert!(grown < 150, "{grown} MiB");

    client.socket().set_read_timeout(Some(Duration::from_secs(5))).unwrap();
    let began = Instant::now();
    appended(&mut client, append(2, bytes(1)));
    let known = began.elapsed();
    appended(&mut RawClient::connect(node.address()), append(3, bytes(1)));
    println!(
        "a client that was there is served after {known:?}, a new one after {:?}",
        began.elapsed()
    );
}

#[test]
fn s33_uploads_that_were_appended_make_room_for_others() {
    const ONE: usize = 1 << 20;
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).set("upload.bytes_max=32 MiB").start();
    let mut client = RawClient::connect(node.address());
    let began = Instant::now();
    let payload = Bytes::from(vec![7; ONE]);
    let crc = Some(loglog_proto::crc32c(&payload));
    for sequence in 1..=100 {
        let answer = client.ask(upload(7, sequence, payload.clone()));
        assert_eq!(answer, ResponseBody::Uploaded, "upload {sequence}");
        appended(&mut client, RequestBody::Append(Append { crc, ..raw::append(sequence, None) }));
        assert!(status(&mut client).upload_bytes <= 32 << 20);
    }
    println!(
        "100 MiB uploaded and appended, 1 MiB at a time, through 32 MiB in {:?}",
        began.elapsed()
    );
}

#[test]
fn the_largest_payload_finds_room_in_the_smallest_budgets() {
    for setting in ["upload.bytes_max=16 MiB", "connection.bytes_max=16 MiB"] {
        let dir = tempfile::tempdir().unwrap();
        let node = daemon(&dir).set(setting).start();
        let mut client = RawClient::connect(node.address());
        client.socket().set_read_timeout(Some(Duration::from_secs(5))).unwrap();
        let began = Instant::now();
        for sequence in 1..=3 {
            appended(&mut client, append(sequence, bytes(PAYLOAD_BYTES_MAX)));
        }
        println!("{setting}: 3 payloads of 16 MiB appended in {:?}", began.elapsed());
        appended(&mut RawClient::connect(node.address()), append(4, bytes(1)));
    }
}
