//! Requests from sockets that pause, and buffers that others want.

use loglog_platform::Socket;
use loglog_proto::versions::PROTOCOL;
use tokio::io::AsyncWriteExt;
use tokio::net::UnixStream;
use tokio::time::Instant;

use super::*;
use crate::budget::credits::NodeCredits;

#[path = "../../../client/src/testing/clock.rs"]
mod clock;

/// Also returns what has to live as long.
fn reader(node: UnixStream, buffers: &Buffers) -> (RequestReader, impl Sized) {
    let (receive, send) = Socket::from(node).into_split();
    let credits = NodeCredits::new(1 << 20, 1 << 20, 10);
    let (choke, is_choked) = watch::channel(false);
    let memory = (credits.connection(&Arc::default()), buffers.clone());
    let awake = Arc::new(Awake::new(Duration::ZERO));
    let (owner, is_greeted) = (Arc::default(), Arc::default());
    (
        RequestReader::new(receive, memory, is_choked, awake, owner, is_greeted),
        (send, choke, credits),
    )
}

/// Found by an adversary: some hundred connections that began requests of 16 MB kept all
/// others from appending more than 4 KiB.
#[tokio::test]
async fn who_waits_for_a_large_buffer_keeps_no_small_one_from_others() {
    clock::skip_stalls();
    let (mut client, node) = UnixStream::pair().unwrap();
    let buffers = Buffers::new(0);
    let (mut reader, _rest) = reader(node, &buffers);
    reader.is_greeted.store(true, Ordering::Relaxed);
    let frame = |has| buffers.frame((has, FRAME_BYTES_MAX), None, Known::default());
    let _largest = (frame(3 << 20).await, frame(3 << 20).await, frame(3 << 20).await);
    let small = || buffers.frame((40 << 10, 256 << 10), None, Known::default());
    let _others = (small().await, small().await);
    let begun = async {
        let length = u32::try_from(FRAME_BYTES_MAX).unwrap();
        client.write_all(&length.to_be_bytes()).await.unwrap();
        client.write_all(&vec![0; 3 << 20]).await.unwrap();
        std::future::pending::<()>().await;
    };
    let reading = async {
        loop {
            reader.next().await.unwrap().unwrap();
        }
    };
    let other = async {
        tokio::time::sleep(Duration::from_millis(250)).await;
        for _ in 0..20 {
            drop(small().await);
        }
    };
    tokio::select! {
        () = reading => {}
        () = begun => {}
        done = timeout(Duration::from_secs(30), other) => done.unwrap(),
    }
}

/// Found by reading: clients that appended 15 MB each at the same time sent everything three
/// times.
#[tokio::test]
async fn a_large_request_waits_for_its_buffer_and_is_not_sent_again() {
    clock::skip_stalls();
    const MOMENT: Duration = Duration::from_millis(250);
    let (mut client, node) = UnixStream::pair().unwrap();
    let buffers = Buffers::new(0);
    let (mut reader, _rest) = reader(node, &buffers);
    reader.is_greeted.store(true, Ordering::Relaxed);
    let frame = |has| buffers.frame((has, FRAME_BYTES_MAX), None, Known::default());
    let largest = (frame(3 << 20).await, frame(3 << 20).await, frame(3 << 20).await);
    let middle = || buffers.frame((1 << 20, 2 << 20), None, Known::default());
    let sending = async {
        let length = u32::try_from(FRAME_BYTES_MAX).unwrap();
        client.write_all(&length.to_be_bytes()).await.unwrap();
        client.write_all(&vec![0; FRAME_BYTES_MAX]).await.unwrap();
    };
    let others = async {
        let began = Instant::now();
        while began.elapsed() < 4 * MOMENT {
            let all = async { (middle().await, middle().await, middle().await) };
            drop(timeout(MOMENT, all).await.expect("it holds none of them"));
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        drop(largest);
    };
    let (batch, (), ()) = tokio::join!(reader.next(), sending, others);
    let refused = batch.unwrap().unwrap().refused;
    assert_eq!(refused[0].1.code, Code::BadRequest, "it came whole, and is none");
}

/// Found by reading: a client that was still taking an answer lost its connection.
#[tokio::test]
async fn who_takes_an_answer_gives_memory_back_and_keeps_its_connection() {
    for frame in [1 << 20, 2 << 20] {
        let (mut client, node) = UnixStream::pair().unwrap();
        let buffers = Buffers::new(0);
        let (mut reader, _rest) = reader(node, &buffers);
        reader.is_greeted.store(true, Ordering::Relaxed);
        // Half of the larger one, and all of the other.
        let sent = [&u32::to_be_bytes(frame)[..], &[0; 1 << 20]].concat();
        let receiving = async {
            while reader.received.len() < sent.len() {
                reader.receive().await.unwrap();
            }
        };
        tokio::join!(receiving, async { client.write_all(&sent).await.unwrap() });
        drop(reader.take_requests());
        let (_choke, is_choked) = watch::channel(true);
        reader.is_choked = is_choked;
        let other = || buffers.frame((1 << 20, 2 << 20), None, Known::default());
        let others = async { tokio::join!(other(), other(), other()) };
        tokio::select! {
            () = async { while reader.next().await.unwrap().is_ok() {} } => panic!("it ended"),
            _ = others => {}
        }
    }
}

#[tokio::test]
async fn a_pause_within_the_first_bytes_of_a_request_costs_no_request_its_answer() {
    clock::skip_stalls();
    let (mut client, node) = UnixStream::pair().unwrap();
    let buffers = Buffers::new(0);
    let (mut reader, _rest) = reader(node, &buffers);
    let mut sent = BytesMut::new();
    for id in 1..=2000 {
        Request { id: RequestId::new(id), body: RequestBody::Status }.encode(&mut sent);
    }
    // The length of the last request but one is cut in two, then the last one behind its
    // length.
    let mut last = BytesMut::new();
    Request { id: RequestId::new(2000), body: RequestBody::Status }.encode(&mut last);
    let cuts = [sent.len() - 2 * last.len() + 2, sent.len() - last.len() + LENGTH + 1, sent.len()];
    let (mut from, mut ids) = (0, Vec::new());
    for cut in cuts {
        client.write_all(&sent[from..cut]).await.unwrap();
        from = cut;
        // Meanwhile another connection wants such a buffer.
        let wanting = async {
            loop {
                tokio::time::sleep(Duration::from_millis(50)).await;
                let _ = buffers.stream(0);
            }
        };
        let mut wanting = pin!(wanting);
        while let Ok(batch) = tokio::select! {
            () = &mut wanting => unreachable!("it goes on for ever"),
            next = timeout(Duration::from_millis(600), reader.next()) => next,
        } {
            let batch = batch.unwrap().unwrap();
            assert!(batch.refused.is_empty() && batch.last.is_none(), "{batch:?}");
            ids.extend(batch.requests.iter().map(|request| request.id.get()));
        }
    }
    assert_eq!(ids, (1..=2000).collect::<Vec<_>>());
    assert!(buffers.stream(0).is_some(), "it holds none");
}

/// Found by an adversary: 9,000 connections held 400 MiB of appends that waited for credit.
#[tokio::test]
async fn few_requests_are_decoded_at_once_from_a_connections_own_bytes() {
    let (mut client, node) = UnixStream::pair().unwrap();
    let buffers = Buffers::new(0);
    let (mut reader, _rest) = reader(node, &buffers);
    // An append of writer 1 with an empty payload.
    let append = [0, 0, 0, 12, 0x9a, 3, 2, 1, 0xc0, 0xc0, 1, 0xc0, 0xc0, 0xc0, 0xc4, 0];
    client.write_all(&append.repeat(OWN_REQUESTS + 1)).await.unwrap();
    for count in [OWN_REQUESTS, 1] {
        let requests = reader.next().await.unwrap().unwrap().requests;
        assert_eq!((requests.len(), requests.capacity()), (count, count));
    }
}

/// Found by an adversary: strangers whose hello was refused held the memory for large frames.
#[tokio::test]
async fn a_hello_that_was_not_accepted_allows_no_large_frame() {
    let (mut client, node) = UnixStream::pair().unwrap();
    let buffers = Buffers::new(0);
    let (mut reader, _rest) = reader(node, &buffers);
    let mut sent = BytesMut::new();
    let body = RequestBody::Hello {
        versions: PROTOCOL,
        cluster: None,
        credentials: None,
        is_legacy: false,
    };
    Request { id: RequestId::new(1), body }.encode(&mut sent);
    sent.extend_from_slice(&100_000_u32.to_be_bytes());
    client.write_all(&sent).await.unwrap();
    drop(client);
    assert_eq!(reader.next().await.unwrap().unwrap().requests.len(), 1);
    assert_eq!(reader.next().await.unwrap().unwrap().last.unwrap().code, Code::TooLarge);
}
