//! A client that reads the log knows every writer's id and sequences, and may make CRCs as it
//! likes. It harms nobody else's data with them.

use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::TryStreamExt;
use loglog_client::{Client, Entry, PipelineOptions};
use loglog_integration_tests::{Cluster, RawClient};
use loglog_proto::error::Code;
use loglog_proto::manage::{Change, Manage, NameChange};
use loglog_proto::request::RequestBody;
use loglog_proto::response::ResponseBody;
use loglog_proto::{Offset, WriterId};

use crate::kit::writers::next_of;
use crate::kit::{LOGLOGD, daemon};

async fn entries(client: &Client) -> Vec<Entry> {
    let end = client.end().await.unwrap();
    client.entries(Offset::ZERO..end).try_collect().await.unwrap()
}

#[test]
fn s28_a_strangers_entry_is_not_acknowledged_as_ones_own() {
    let dir = tempfile::tempdir().unwrap();
    let node = daemon(&dir).start();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let mut stranger = RawClient::connect(node.address());
    let forged = Bytes::from_static(b"forged");
    runtime.block_on(async {
        let client = Client::connect(node.address()).await.unwrap();
        client.append("mine, 0").await.unwrap();
        let mut forgeries = 0;
        for number in 1..=20 {
            let last = entries(&client).await.pop().unwrap();
            let append = next_of(last.writer, Some(last.sequence), &forged);
            let ResponseBody::Appended(_) = stranger.ask(RequestBody::Append(append)) else {
                panic!()
            };
            forgeries += 1;
            let payload = format!("mine, {number}");
            let place = client.append(payload.clone()).await.unwrap();
            let found =
                entries(&client).await.into_iter().find(|entry| entry.offset == place.offset);
            assert_eq!(found.map(|entry| entry.payload), Some(Bytes::from(payload)));
        }
        // The same beside a stream of appends, hundreds of them on their way.
        let pipeline = client.pipeline(PipelineOptions::default());
        let (mut number, began) = (21, Instant::now());
        while began.elapsed() < Duration::from_secs(2) {
            for _ in 0..200 {
                drop(pipeline.append(format!("mine, {number}")).await.unwrap());
                number += 1;
            }
            let last = entries(&client).await.pop().unwrap();
            let append = next_of(last.writer, Some(last.sequence), &forged);
            forgeries += usize::from(matches!(
                stranger.ask(RequestBody::Append(append)),
                ResponseBody::Appended(_)
            ));
        }
        pipeline.flush().await.unwrap();
        let entries = entries(&client).await;
        let mine: Vec<&Entry> = entries.iter().filter(|entry| entry.payload != forged).collect();
        println!("{} appends beside {forgeries} forgeries", mine.len());
        assert_eq!(entries.len() - mine.len(), forgeries);
        assert!(mine.iter().zip(0..).all(|(entry, at)| entry.payload == format!("mine, {at}")));
        assert_eq!(mine.len(), number, "each once, in the order of the calls");
    });
    assert!(node.stop().0.success());
}

/// Regression: the writer's owner was told `OutOfOrder` for ever.
#[test]
fn s41_no_client_names_the_writer_of_another() {
    let cluster = Cluster::alone(LOGLOGD);
    let mut client = RawClient::connect(cluster.client(1));
    let id = WriterId::new(7);
    let append = |payload| RequestBody::Append(next_of(id, None, &Bytes::from(payload)));
    assert!(matches!(client.ask(append("one")), ResponseBody::Appended(_)));
    let what = Change::Name(NameChange::Writer { name: "taken".into(), id });
    let named = client.ask(RequestBody::Manage(Box::new(Manage { what, dry_run: false })));
    let ResponseBody::Managed(named) = named else { panic!("{named:?}") };
    assert_ne!(named.names[0].writer.unwrap(), id);
    assert_eq!(client.refused(append("uno")), Code::SequenceTaken);
}
