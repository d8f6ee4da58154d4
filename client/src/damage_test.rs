//! Damage on one of several nodes: what the reader gets, which node is named, and what it is told.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt};
use loglog_proto::check::{Checked, Verdict};
use loglog_proto::entry::PREFIX;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::{Length, NodeId, Offset};
use tokio::time::timeout;

use crate::testing::clock::skip_stalls;
use crate::testing::cluster::FakeCluster;
use crate::testing::node::{Behaviour, FakeNode};
use crate::{Client, Damage, EntriesOptions, Entry, EntryError, Error, Log, MemoryLog, Offer};

const LONG: Duration = Duration::from_secs(30);

/// The reports of damage.
type Told = Arc<Mutex<Vec<Damage>>>;

/// A client that tries the first of these addresses first.
async fn client(addresses: &[&FakeNode]) -> (Client, Told) {
    let (told, addresses) = (Told::default(), addresses.iter().map(|it| it.address.clone()));
    let to = told.clone();
    let builder = Client::builder().endpoints(addresses.collect::<Vec<_>>());
    let builder = builder.on_damage(move |damage| to.lock().unwrap().push(damage.clone()));
    (builder.request_timeout(Duration::from_secs(2)).connect().await.unwrap(), told)
}

/// A cluster led by node 1, and its entries.
async fn cluster(payloads: &[&[u8]]) -> (FakeCluster, Vec<Entry>) {
    let cluster = FakeCluster::start().await;
    let (client, _) = client(&[&cluster.nodes[0]]).await;
    for payload in payloads {
        client.append(payload.to_vec()).await.unwrap();
    }
    let entries = client.entries(..).try_collect().await.unwrap();
    (cluster, entries)
}

fn node(id: u32) -> NodeId {
    NodeId::new(id).unwrap()
}

/// An offset in the payload of an entry.
fn inside(entry: &Entry) -> Offset {
    entry.offset + Length::of(PREFIX)
}

fn answers(verdict: Verdict) -> Result<Checked, Refusal> {
    Ok(Checked { verdict, segment: 0, damaged_at: Some(1), message: "why".into() })
}

async fn read(client: &Client, options: EntriesOptions) -> Result<Vec<Entry>, Error> {
    timeout(LONG, client.entries_with(.., options).try_collect()).await.unwrap()
}

/// Options that read so many bytes at a time.
fn chunks(bytes: u64) -> EntriesOptions {
    EntriesOptions::default().chunk(Length::new(bytes))
}

fn told(told: &Told) -> Vec<Damage> {
    std::mem::take(&mut *told.lock().unwrap())
}

#[tokio::test]
async fn the_node_that_gave_damaged_bytes_is_named_and_told_and_the_reader_gets_the_right_ones() {
    let (cluster, entries) = cluster(&[b"one", b"two", b"three", b"four"]).await;
    let [one, bad, three] = &cluster.nodes;
    let address = bad.address.clone();
    bad.set(|it| it.damaged_at = Some(inside(&entries[2])));
    for (answer, offer) in [
        (answers(Verdict::Repairing), Offer::Repairing),
        (answers(Verdict::Sound), Offer::Sound),
        (answers(Verdict::Damaged), Offer::Damaged("why".into())),
        (answers(Verdict::Unknown), Offer::Damaged("why".into())),
    ] {
        bad.set(|it| it.checked = answer);
        // In one piece, in pieces that are read ahead, and in very small ones.
        for bytes in [1 << 20, 100, 37, 5] {
            let (client, damage) = client(&[bad, one, three]).await;
            assert_eq!(read(&client, chunks(bytes)).await.unwrap(), entries, "pieces of {bytes}");
            let what = told(&damage);
            assert!(matches!(what[0].what, EntryError::Crc { .. }), "{what:?}");
            let expected = Damage {
                node: node(2),
                address: address.clone(),
                offset: entries[2].offset,
                what: what[0].what.clone(),
                offer: offer.clone(),
            };
            assert_eq!(what, [expected], "once, and nobody else");
        }
    }
    assert_eq!(bad.checks(), vec![entries[2].offset; 16]);
    assert!(
        one.checks().is_empty() && three.checks().is_empty(),
        "who is not to blame is not asked"
    );
}

#[tokio::test]
async fn who_follows_goes_on_and_is_told() {
    let (cluster, entries) = cluster(&[b"one", b"two", b"three"]).await;
    let [one, bad, three] = &cluster.nodes;
    bad.set(|it| {
        (it.damaged_at, it.checked) = (Some(inside(&entries[1])), answers(Verdict::Repairing))
    });
    let (client, damage) = client(&[bad, one, three]).await;
    let follow: Vec<Entry> =
        timeout(LONG, client.follow(Offset::ZERO).take(3).try_collect()).await.unwrap().unwrap();
    assert_eq!(follow, entries);
    let deadline = tokio::time::Instant::now() + LONG;
    while damage.lock().unwrap().is_empty() {
        assert!(tokio::time::Instant::now() < deadline);
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    let found = told(&damage);
    assert_eq!((found.len(), found[0].node, found[0].offset), (1, node(2), entries[1].offset));
}

#[tokio::test]
async fn an_offer_that_is_refused_is_told_as_such_and_holds_up_nobody() {
    let (cluster, entries) = cluster(&[b"one", b"two"]).await;
    let [one, bad, three] = &cluster.nodes;
    bad.set(|it| it.damaged_at = Some(inside(&entries[1])));
    // An old node does not know the request.
    for code in [Code::BadRequest, Code::Busy, Code::Unavailable] {
        bad.set(|it| it.checked = Err(Refusal::new(code, "no")));
        let (client, damage) = client(&[bad, one, three]).await;
        assert_eq!(read(&client, EntriesOptions::default()).await.unwrap(), entries);
        let [Damage { node: named, offer: Offer::Failed(Error::Refused(refusal)), .. }] =
            &told(&damage)[..]
        else {
            panic!("{code}")
        };
        assert_eq!((*named, refusal.code), (node(2), code));
    }
}

#[tokio::test]
async fn an_entry_whose_bytes_came_from_two_nodes_is_blamed_on_who_admits_it() {
    // Larger than a piece: the first part comes from one node, the rest from another.
    let large = vec![7; 300];
    let (cluster, entries) = cluster(&[b"one", &large]).await;
    for culprit in [1, 2] {
        cluster.nodes[1].set(|it| it.damaged_at = None);
        cluster.nodes[2].set(|it| it.damaged_at = None);
        let (place, chunk) = (inside(&entries[1]), 150);
        // In the first part, which node 2 returns, or in the rest, which node 3 returns.
        let at = if culprit == 1 { place } else { place + Length::new(250) };
        cluster.nodes[culprit].set(|it| it.damaged_at = Some(at));
        for (at, node) in cluster.nodes.iter().enumerate() {
            let verdict = if at == culprit { Verdict::Repairing } else { Verdict::Sound };
            node.set(|it| it.checked = answers(verdict));
        }
        // Node 2 has only the first part.
        cluster.nodes[1].lag_at(Some(place + Length::new(100)));
        let (client, damage) = client(&[&cluster.nodes[1], &cluster.nodes[2]]).await;
        client.hub().heard_end(entries[1].end);
        let range = entries[1].offset..entries[1].end;
        let read = client.entries_with(range, chunks(chunk)).try_collect::<Vec<_>>();
        let found = timeout(LONG, read).await.unwrap().unwrap();
        assert_eq!(found, entries[1..]);
        let named: Vec<_> = told(&damage).iter().map(|it| it.node.get() as usize).collect();
        assert_eq!(named, [culprit + 1]);
        cluster.nodes[1].lag_at(None);
    }
}

#[tokio::test]
async fn where_reading_begins_a_node_is_named_only_once_another_shows_an_entry_there() {
    let (cluster, entries) = cluster(&[b"one", b"two", b"three"]).await;
    let [one, bad, three] = &cluster.nodes;
    bad.set(|it| {
        (it.damaged_at, it.checked) = (Some(inside(&entries[1])), answers(Verdict::Repairing))
    });
    let (reader, damage) = client(&[bad, one, three]).await;
    let found: Vec<Entry> = reader.entries(entries[1].offset..).try_collect().await.unwrap();
    assert_eq!(found, entries[1..]);
    assert_eq!(told(&damage).iter().map(|it| it.node).collect::<Vec<_>>(), [node(2)]);

    // No entry begins there on any node, so none is to blame.
    let before = bad.checks().len();
    let (reader, damage) = client(&[bad, one, three]).await;
    let inside = entries[2].offset + Length::new(3);
    let refused = reader.entries(inside..).try_collect::<Vec<_>>().await.unwrap_err();
    assert!(matches!(refused, Error::NotAnEntry { offset, .. } if offset == inside), "{refused}");
    assert!(told(&damage).is_empty());
    assert_eq!(bad.checks().len(), before);
    assert!(one.checks().is_empty() && three.checks().is_empty());
}

#[tokio::test]
async fn the_tail_is_found_behind_damage_and_the_node_is_named() {
    let (cluster, entries) = cluster(&[b"one", b"two", b"three", b"four"]).await;
    let [one, bad, three] = &cluster.nodes;
    bad.set(|it| {
        (it.damaged_at, it.checked) = (Some(inside(&entries[2])), answers(Verdict::Repairing))
    });
    let (client, damage) = client(&[bad, one, three]).await;
    assert_eq!(client.tail_start(3).await.unwrap(), entries[1].offset);
    let told = told(&damage);
    assert_eq!((told.len(), told[0].node, &told[0].offer), (1, node(2), &Offer::Repairing));
    assert_eq!(bad.checks(), [Offset::new(entries[2].end.get() - 1)]);
}

#[tokio::test]
async fn with_nobody_else_to_ask_the_error_names_the_node_and_the_offer_is_made_all_the_same() {
    skip_stalls();
    let alone =
        FakeNode::start(Behaviour { checked: answers(Verdict::Damaged), ..Behaviour::default() })
            .await;
    let (client, damage) = client(&[&alone]).await;
    client.append("one").await.unwrap();
    let two = client.append("two").await.unwrap();
    alone.set(|it| it.damaged_at = Some(two.offset + Length::of(PREFIX)));
    let error = read(&client, EntriesOptions::default()).await.unwrap_err();
    assert!(matches!(error, Error::Damaged { node: Some(it), .. } if it == node(1)), "{error}");
    assert!(error.to_string().contains("node 1"), "{error}");
    let told = told(&damage);
    assert_eq!((told.len(), &told[0].offer), (1, &Offer::Damaged("why".into())));

    // An unchecked read does not notice.
    let unchecked = EntriesOptions::default().unchecked();
    let entries = read(&client, unchecked).await.unwrap();
    assert_eq!(entries[1].payload, "pwo", "the wrong byte");
    assert_eq!(alone.checks().len(), 1);
}

#[tokio::test]
async fn what_is_whole_before_the_damage_is_handed_out_first() {
    let log = MemoryLog::new();
    let mut places = Vec::new();
    for payload in ["one", "two", "three", "four"] {
        places.push(log.append(payload).await.unwrap());
    }
    log.damage(places[2].offset + Length::of(PREFIX));
    let entries = timeout(LONG, log.entries(..).collect::<Vec<_>>()).await.unwrap();
    let payloads: Vec<_> = entries[..2].iter().map(|it| it.clone().unwrap().payload).collect();
    assert_eq!(payloads, ["one", "two"]);
    assert!(matches!(&entries[2..], [Err(Error::Damaged { .. })]), "{entries:?}");
    let follow = log.follow(Offset::ZERO).collect::<Vec<_>>();
    assert_eq!(timeout(LONG, follow).await.unwrap(), entries);
}

/// Damage after the requested range, in the same read, once made it fail.
#[tokio::test]
async fn damage_behind_what_was_asked_for_is_not_met() {
    let log = MemoryLog::new();
    let mut places = Vec::new();
    for payload in [&b"one"[..], b"two", b"three", b"four"] {
        places.push(log.append(payload.to_vec()).await.unwrap());
    }
    log.damage(places[2].offset + Length::of(PREFIX));
    for count in [1, 2] {
        let read: Vec<_> = log.entries(..places[count].offset).collect().await;
        assert!(read.len() == count && read.iter().all(Result::is_ok), "{read:?}");
    }
}
