//! A client that sends many requests at once, or stops sending, gets every answer.

use std::time::{Duration, Instant};

use loglog_integration_tests::RawClient;
use loglog_proto::Offset;
use loglog_proto::response::ResponseBody;

use crate::kit::daemon;
use crate::kit::limits::{DEADLINE, append, appended, bytes, read};

#[test]
fn reads_sent_at_once_are_all_answered() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let mut writer = RawClient::connect(node.address());
    for sequence in 1..=7 {
        appended(&mut writer, append(sequence, bytes(4 << 20)));
    }
    let mut slowest = Duration::ZERO;
    for _ in 0..5 {
        let mut client = RawClient::connect(node.address());
        client.socket().set_read_timeout(Some(DEADLINE)).unwrap();
        let began = Instant::now();
        let reads = (0..6).map(|number| read(Offset::new(number * (4 << 20)), 4 << 20, 0));
        for id in client.send_together(reads).unwrap() {
            let answer = client.receive().expect("the connection stays");
            let ResponseBody::Data(data) = answer.body else { panic!("{answer:?}") };
            assert_eq!((answer.id, data.bytes.len()), (id, 4 << 20));
        }
        slowest = slowest.max(began.elapsed());
    }
    println!(
        "5 times six reads of 4 MiB sent at once, all answered, the slowest six in {slowest:?}"
    );
}

#[test]
fn a_client_that_sends_no_more_gets_what_it_asked_for() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let mut writer = RawClient::connect(node.address());
    let end = appended(&mut writer, append(1, bytes(1 << 20))).end;
    let began = Instant::now();
    for _ in 0..10 {
        let mut client = RawClient::connect(node.address());
        // Every sixth would wait for the log to grow.
        let reads = (0..60u64).map(|number| match number % 6 {
            5 => read(end, 100, 60_000),
            _ => read(Offset::new(number), 64 << 10, 0),
        });
        let mut open = client.send_together(reads).unwrap();
        client.finish();
        let (mut data, mut refused) = (0, 0);
        while let Some(answer) = client.receive() {
            let at = open
                .iter()
                .position(|id| *id == answer.id)
                .expect("asked for, and not answered yet");
            open.swap_remove(at);
            match answer.body {
                ResponseBody::Data(it) => {
                    assert_eq!(it.bytes.len(), 64 << 10);
                    data += 1;
                }
                ResponseBody::Refused(refusal) => {
                    assert!(refusal.code.is_retryable(), "{refusal}");
                    refused += 1;
                }
                other => panic!("{other:?}"),
            }
        }
        assert_eq!((data, refused, open.len()), (50, 10, 0));
    }
    let took = began.elapsed();
    println!(
        "10 times 60 reads and then no more sent: 50 answered, 10 that would wait refused, all in \
         {took:?}"
    );
    assert!(took < DEADLINE);
}
