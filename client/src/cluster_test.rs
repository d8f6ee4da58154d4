//! The client against a fake cluster: uploads, failover, reads from any node.

use std::time::Duration;

use futures_util::TryStreamExt;
use loglog_proto::response::MemberAddress;
use loglog_proto::{Length, NodeId, Offset};
use tokio::time::{Instant, sleep, timeout};

use crate::hub::Route;
use crate::testing::cluster::FakeCluster;
use crate::testing::node::{Behaviour, FakeNode, numbered};
use crate::{Client, Entry, Error, PipelineOptions};

const LONG: Duration = Duration::from_secs(30);

/// A client that knows the address of one node only.
async fn client(cluster: &FakeCluster, at: usize) -> Client {
    let builder = Client::builder().endpoints(cluster.nodes[at].address.as_str());
    builder.request_timeout(Duration::from_secs(2)).connect().await.unwrap()
}

async fn until(what: &str, condition: impl Fn() -> bool) {
    let deadline = Instant::now() + LONG;
    while !condition() {
        assert!(Instant::now() < deadline, "{what} did not come about");
        sleep(Duration::from_millis(1)).await;
    }
}

/// Appends numbers through one pipeline and checks that each is in the log once, in order.
async fn append_all(client: &Client, cluster: &FakeCluster, numbers: std::ops::Range<u32>) {
    let before = cluster.log.data().len();
    let pipeline =
        client.pipeline(PipelineOptions { entries_max: 100, ..PipelineOptions::default() });
    let mut tickets = Vec::new();
    for number in numbers.clone() {
        tickets.push(pipeline.append(numbered(number)).await.unwrap());
    }
    timeout(LONG, pipeline.flush()).await.unwrap().unwrap();
    let data = cluster.log.data();
    assert_eq!(data.len() - before, tickets.len(), "each once");
    for ((number, ticket), entry) in numbers.zip(tickets).zip(&data[before..]) {
        assert_eq!((&entry.payload, entry.at), (&numbered(number), ticket.await.unwrap()));
    }
}

fn counts(client: &Client, node: u32) -> crate::upload::Counts {
    let counts = client.hub().uploads().counts();
    counts
        .into_iter()
        .find(|(at, _)| *at == NodeId::new(node).unwrap())
        .map(|(_, counts)| counts)
        .unwrap_or_default()
}

#[tokio::test]
async fn payloads_go_to_every_node_at_once_and_once() {
    let cluster = FakeCluster::start().await;
    cluster.nodes[0].set(|behaviour| behaviour.commits = false);
    let client = client(&cluster, 1).await;
    let pipeline = client.pipeline(PipelineOptions::default());
    for number in 0..200 {
        let _ticket = pipeline.append(numbered(number)).await.unwrap();
    }
    // The leader sends it to the others.
    let _ticket = pipeline.append("small").await.unwrap();
    let _ticket = pipeline.append(vec![7; 300_000]).await.unwrap();
    for node in &cluster.nodes[1..] {
        until("the uploads", || node.uploads().len() == 201).await;
    }
    assert!(cluster.nodes[0].uploads().is_empty(), "the leader has them with the appends");
    until("the appends", || cluster.nodes[0].tail_len() == 202).await;
    cluster.nodes[0].commit();
    pipeline.flush().await.unwrap();
    for node in &cluster.nodes[1..] {
        for (upload, entry) in
            node.uploads().iter().zip(cluster.log.data().iter().filter(|it| it.payload != "small"))
        {
            assert_eq!((upload.writer, upload.sequence), (entry.writer, entry.sequence));
            assert_eq!(upload.parts, [loglog_proto::request::Part::of(&entry.payload)]);
            assert_eq!(upload.payloads, entry.payload);
        }
    }
}

/// Regression: idle lanes tripled the handshakes after a change of leader.
#[tokio::test]
async fn small_appends_need_no_connection_to_a_follower() {
    let cluster = FakeCluster::start().await;
    let client = client(&cluster, 0).await;
    for _ in 0..100 {
        client.append("small").await.unwrap();
    }
    assert_eq!(counts(&client, 3).connections, 0);
    upload_to(&client, &cluster, &cluster.nodes[2]).await;
}

#[tokio::test]
async fn s27_appends_resume_at_the_next_leader_each_once() {
    let mut cluster = FakeCluster::start().await;
    let client = client(&cluster, 1).await;
    append_all(&client, &cluster, 0..500).await;
    for (round, (old, new)) in [(0, 1), (1, 2), (2, 0), (0, 2)].into_iter().enumerate() {
        // Some entries are in the log but not committed when the leader dies.
        cluster.nodes[old].set(|behaviour| behaviour.commits = false);
        let pipeline =
            client.pipeline(PipelineOptions { entries_max: 100, ..PipelineOptions::default() });
        let before = cluster.log.data().len();
        let mut tickets = Vec::new();
        for number in 0..300 {
            tickets.push(pipeline.append(numbered(number)).await.unwrap());
        }
        until("appends", || cluster.nodes[old].tail_len() >= 50).await;
        cluster.kill(old, 20 * round).await;
        let died = Instant::now();
        sleep(Duration::from_millis(300)).await;
        cluster.lead(Some(new));
        tickets.remove(0).await.unwrap();
        let took = died.elapsed();
        println!(
            "first acknowledgement {took:?} after the leader's death, of which 300 ms without a \
             leader"
        );
        assert!(took < Duration::from_secs(20), "{took:?}");
        timeout(LONG, pipeline.flush()).await.unwrap().unwrap();
        let data = cluster.log.data();
        assert_eq!(data.len() - before, 300);
        assert!(
            data[before..].iter().zip(0..).all(|(entry, number)| entry.payload == numbered(number))
        );
        cluster.nodes[old].set(|behaviour| behaviour.commits = true);
        cluster.nodes[old].resume().await;
    }
}

#[tokio::test]
async fn a_frozen_leader_is_left_once_another_says_that_it_leads() {
    let cluster = FakeCluster::start().await;
    let client = client(&cluster, 0).await;
    append_all(&client, &cluster, 0..10).await;
    cluster.nodes[0].set(|behaviour| behaviour.deaf = u64::MAX);
    let began = Instant::now();
    let append = client.append("x");
    tokio::pin!(append);
    assert!(timeout(Duration::from_millis(900), &mut append).await.is_err(), "nobody else leads");
    cluster.lead(Some(2));
    timeout(LONG, append).await.unwrap().unwrap();
    println!("went on {:?} after the leader froze, 900 ms of it without another", began.elapsed());
    assert_eq!(cluster.log.data().len(), 11);
}

#[tokio::test]
async fn a_hung_follower_costs_neither_memory_nor_latency() {
    let cluster = FakeCluster::start().await;
    let client = client(&cluster, 0).await;
    append_all(&client, &cluster, 0..9).await;
    upload_to(&client, &cluster, &cluster.nodes[2]).await;
    cluster.nodes[2].set(|behaviour| behaviour.deaf = u64::MAX);
    let bytes_max = 4 << 20;
    let pipeline = client.pipeline(PipelineOptions { bytes_max, ..PipelineOptions::default() });
    // More than sockets and budget can hold.
    for _ in 0..1500 {
        let _ticket = timeout(LONG, pipeline.append(vec![7; 50_000])).await.unwrap().unwrap();
    }
    timeout(LONG, pipeline.flush()).await.unwrap().unwrap();
    let hung = counts(&client, 3);
    println!("hung follower: {hung:?}");
    assert!(hung.held_max <= bytes_max, "{hung:?}");
    // Chunks with acknowledged appends are dropped unless the socket has begun to take them.
    assert!(hung.held <= (256 << 10) + 60_000, "{hung:?}");
    let mut took = Vec::new();
    for _ in 0..200 {
        let began = Instant::now();
        client.append("x").await.unwrap();
        took.push(began.elapsed());
    }
    took.sort();
    println!("appends beside a hung follower: median {:?}, longest {:?}", took[100], took[199]);
    assert!(took[100] < Duration::from_millis(50), "{:?}", took[100]);
    assert_eq!(cluster.log.data().len(), 1710);
    // The other node is not affected. How many uploads either lane skips depends on the machine.
    let (sound, uploads) = (counts(&client, 2), cluster.nodes[1].uploads().len());
    assert!(sound.connections == 1 && uploads > cluster.nodes[2].uploads().len(), "{sound:?}");
    upload_to(&client, &cluster, &cluster.nodes[1]).await;
}

#[tokio::test]
async fn a_follower_that_comes_back_gets_uploads_again() {
    let mut cluster = FakeCluster::start().await;
    let client = client(&cluster, 0).await;
    upload_to(&client, &cluster, &cluster.nodes[2]).await;
    cluster.kill(2, 0).await;
    append_all(&client, &cluster, 0..100).await;
    cluster.nodes[2].resume().await;
    append_until(&client, "the lane", || counts(&client, 3).connections == 2).await;
    let before = cluster.nodes[2].uploads().len();
    // An append may be acknowledged before its upload is sent, which then never is. So delay the
    // commit.
    cluster.nodes[0].set(|behaviour| behaviour.commits = false);
    let (append, ()) = tokio::join!(client.append(numbered(7)), async {
        // Uploads of earlier appends may still arrive.
        let uploads = || cluster.nodes[2].uploads().into_iter().skip(before);
        until("its upload", || uploads().any(|it| it.payloads.ends_with(&numbered(7)))).await;
        // The upload may arrive before the append.
        cluster.nodes[0].set(|behaviour| behaviour.commits = true);
        cluster.nodes[0].commit();
    });
    append.unwrap();
}

/// Regression: each of many clients tried again with a whole payload every two seconds.
#[tokio::test]
async fn a_follower_that_lags_gets_no_uploads_until_its_welcome_allows_them() {
    let cluster = FakeCluster::start().await;
    let (client, behind) = (client(&cluster, 0).await, &cluster.nodes[2]);
    upload_to(&client, &cluster, behind).await;
    behind.set(|behaviour| behaviour.refuses_uploads = true);
    upload_to(&client, &cluster, behind).await;
    let deadline = Instant::now() + LONG;
    while counts(&client, 3).skipped == 0 {
        assert!(Instant::now() < deadline, "the lane takes uploads");
        upload_to(&client, &cluster, &cluster.nodes[1]).await;
    }
    let newcomer = self::client(&cluster, 0).await;
    while counts(&newcomer, 3).skipped == 0 {
        assert!(Instant::now() < deadline, "a new lane takes uploads");
        upload_to(&newcomer, &cluster, &cluster.nodes[1]).await;
    }
    assert_eq!(counts(&newcomer, 3).connections, 0);
    behind.set(|behaviour| behaviour.refuses_uploads = false);
    append_until(&client, "the lane", || counts(&client, 3).connections == 2).await;
    upload_to(&client, &cluster, behind).await;
}

#[tokio::test]
async fn a_reader_leaves_a_node_that_lags_though_it_sends_entries() {
    let cluster = FakeCluster::start().await;
    let writer = client(&cluster, 0).await;
    let builder = Client::builder().endpoints(cluster.nodes[2].address.as_str());
    let reader = builder.refresh(Duration::from_millis(20)).connect().await.unwrap();
    let mut follow = reader.follow(writer.end().await.unwrap());
    let mut reads_from = async || {
        writer.append("x").await.unwrap();
        timeout(LONG, follow.next()).await.unwrap().unwrap().unwrap();
        reader.hub().connection(Route::Any).await.unwrap().welcome().node.get()
    };
    assert_eq!(reads_from().await, 3);
    cluster.nodes[2].set(|behaviour| behaviour.refuses_uploads = true);
    let deadline = Instant::now() + LONG;
    while reads_from().await == 3 {
        assert!(Instant::now() < deadline, "it stays");
    }
}

#[tokio::test]
async fn reads_see_what_was_acknowledged_on_a_node_that_lags() {
    let cluster = FakeCluster::start().await;
    let client = client(&cluster, 1).await;
    let lags_at = client.known_ends().await.unwrap().end;
    cluster.nodes[1].lag_at(Some(lags_at));
    cluster.nodes[2].lag_at(Some(lags_at));
    let mut follow = client.follow(lags_at);
    let place = client.append("a").await.unwrap();
    // The offset is beyond the ends of both followers, so the client must find the leader.
    let data = timeout(LONG, client.read(place.offset, Length::new(100))).await.unwrap().unwrap();
    assert_eq!(data.end, place.end);
    assert_eq!(timeout(LONG, follow.next()).await.unwrap().unwrap().unwrap().payload, "a");
    // Only another client knows this end. This one asks the leader before it reports that there is
    // nothing.
    let other = self::client(&cluster, 2).await;
    let entries: Vec<Entry> = other.entries(Offset::ZERO..place.end).try_collect().await.unwrap();
    assert_eq!(entries.len(), 1);
    let third = self::client(&cluster, 2).await;
    assert!(third.read(place.end, Length::new(1)).await.unwrap().bytes.is_empty());
    // It waits for a node that lags.
    cluster.nodes[1].lag_at(None);
    cluster.nodes[2].lag_at(None);
    assert_eq!(client.end().await.unwrap(), place.end);
}

/// Regression: a reader that began while nobody led was told that the log had lost data.
#[tokio::test]
async fn a_reader_that_begins_before_there_is_a_leader_waits_for_what_it_wants() {
    let cluster = FakeCluster::start().await;
    let first = client(&cluster, 1).await.append("a").await.unwrap();
    cluster.nodes.iter().for_each(|node| node.lag_at(Some(first.offset)));
    cluster.lead(None);
    let builder = Client::builder().endpoints(cluster.addresses()[1].as_str());
    let client = builder.request_timeout(Duration::from_millis(200)).connect().await.unwrap();
    let mut follow = client.follow(first.end);
    let waiting = timeout(Duration::from_secs(1), follow.next()).await;
    assert!(waiting.is_err(), "{waiting:?}");
    cluster.nodes.iter().for_each(|node| node.lag_at(None));
    cluster.lead(Some(0));
    self::client(&cluster, 1).await.append("b").await.unwrap();
    assert_eq!(timeout(LONG, follow.next()).await.unwrap().unwrap().unwrap().payload, "b");
}

/// Regression: a reader waited until the restored log had grown past its place, and missed what was
/// appended until then.
#[tokio::test]
async fn a_reader_is_told_that_the_log_was_put_back_from_a_copy() {
    let cluster = FakeCluster::start().await;
    let client = client(&cluster, 1).await;
    let copied = client.append("a").await.unwrap();
    let lost = client.append("b").await.unwrap();
    let mut follow = client.follow(copied.offset);
    for payload in ["a", "b"] {
        assert_eq!(timeout(LONG, follow.next()).await.unwrap().unwrap().unwrap().payload, payload);
    }
    cluster.nodes.iter().for_each(|node| node.lag_at(Some(copied.end)));
    let error = timeout(LONG, follow.next()).await.unwrap().unwrap().unwrap_err();
    assert!(
        matches!(error, Error::BeyondEnd { offset, end } if (offset, end) == (lost.end, copied.end)),
        "{error:?}"
    );
}

#[tokio::test]
async fn reads_move_on_from_a_node_that_is_slow_or_gone() {
    let mut cluster = FakeCluster::start().await;
    let client = client(&cluster, 1).await;
    client.append("a").await.unwrap();
    cluster.nodes[1].set(|behaviour| behaviour.silent = true);
    let began = Instant::now();
    assert!(!client.read(Offset::ZERO, Length::new(100)).await.unwrap().bytes.is_empty());
    println!("another node answered after {:?}", began.elapsed());
    cluster.kill(0, 0).await;
    // Without a leader.
    assert!(!client.read(Offset::ZERO, Length::new(100)).await.unwrap().bytes.is_empty());
    cluster.lead(None);
    let error = client.end().await.unwrap_err();
    assert!(error.is_retryable() && error.to_string().contains("knows no leader"), "{error}");
}

#[tokio::test]
async fn any_endpoint_leads_to_all() {
    let mut cluster = FakeCluster::start().await;
    let client = client(&cluster, 2).await;
    client.append("a").await.unwrap();
    // The only node whose address was given dies, and the client knows the others.
    cluster.kill(2, 0).await;
    client.append("b").await.unwrap();
    assert!(!client.read(Offset::ZERO, Length::new(100)).await.unwrap().bytes.is_empty());
    // One of the given addresses is dead from the start.
    let all = Client::connect(cluster.addresses()).await.unwrap();
    all.append("c").await.unwrap();
    assert_eq!(cluster.log.data().len(), 3);
}

/// Appends until the upload lanes are as `wanted`, since only appends make a client ask
/// for the members.
async fn append_until(client: &Client, what: &str, wanted: impl Fn() -> bool) {
    let deadline = Instant::now() + LONG;
    while !wanted() {
        assert!(Instant::now() < deadline, "{what} did not come about");
        client.append(numbered(0)).await.unwrap();
    }
}

/// Appends something and delays its commit until `node` has its upload.
async fn upload_to(client: &Client, cluster: &FakeCluster, node: &FakeNode) {
    let before = node.uploads().len();
    cluster.nodes[0].set(|behaviour| behaviour.commits = false);
    let (append, ()) = tokio::join!(client.append(numbered(7)), async {
        until("an upload", || node.uploads().len() > before).await;
        // The upload may arrive before the append.
        cluster.nodes[0].set(|behaviour| behaviour.commits = true);
        cluster.nodes[0].commit();
    });
    append.unwrap();
}

#[tokio::test]
async fn uploads_follow_the_members() {
    let cluster = FakeCluster::start().await;
    let builder =
        Client::builder().endpoints(cluster.addresses()).refresh(Duration::from_millis(20));
    let client = builder.connect().await.unwrap();
    append_all(&client, &cluster, 0..10).await;
    let id = |node| NodeId::new(node).unwrap();

    // A member is added.
    let fourth = FakeNode::of(cluster.log.clone(), id(4), Behaviour::default()).await;
    append_until(&client, "the fourth lane", || counts(&client, 4).connections == 1).await;
    upload_to(&client, &cluster, &fourth).await;

    // One is removed. It does not know that yet and still calls itself a member.
    cluster.log.leave(id(3));
    let has_lane = |node| client.hub().uploads().counts().iter().any(|(at, _)| *at == id(node));
    append_until(&client, "the end of the third lane", || !has_lane(3)).await;
    upload_to(&client, &cluster, &fourth).await;
    let before = cluster.nodes[2].uploads().len();
    upload_to(&client, &cluster, &fourth).await;
    assert_eq!(cluster.nodes[2].uploads().len(), before);

    // The same node has another address.
    let moved = FakeNode::of(cluster.log.clone(), id(4), Behaviour::default()).await;
    append_until(&client, "the lane to the new place", || moved.accepted() == 1).await;
    upload_to(&client, &cluster, &moved).await;
    let before = fourth.uploads().len();
    upload_to(&client, &cluster, &moved).await;
    assert_eq!(fourth.uploads().len(), before);
    append_all(&client, &cluster, 0..100).await;
}

#[tokio::test]
async fn a_lone_node_may_get_company() {
    let cluster = FakeCluster::start().await;
    let id = |node| NodeId::new(node).unwrap();
    (2..=3).for_each(|node| cluster.log.leave(id(node)));
    let builder = Client::builder().endpoints(cluster.nodes[0].address.as_str());
    let client = builder.refresh(Duration::from_millis(20)).connect().await.unwrap();
    append_all(&client, &cluster, 0..10).await;
    assert!(client.hub().uploads().counts().is_empty() && !client.hub().has_choice());
    cluster.log.join(MemberAddress { node: id(2), address: cluster.nodes[1].address.clone() });
    append_until(&client, "the lane", || counts(&client, 2).connections == 1).await;
    upload_to(&client, &cluster, &cluster.nodes[1]).await;
    assert!(client.hub().has_choice());
}

/// Regression: a program that was idle while all machines were replaced found nobody.
#[tokio::test]
async fn an_idle_client_follows_the_members() {
    let mut cluster = FakeCluster::start().await;
    let builder = Client::builder().endpoints(cluster.nodes[1].address.as_str());
    let client = builder.refresh(Duration::from_millis(20)).connect().await.unwrap();
    let id = NodeId::new(4).unwrap();
    let fourth = FakeNode::of(cluster.log.clone(), id, Behaviour::default()).await;
    until("the fourth is known", || {
        client.hub().members().learnt().iter().any(|member| member.node == id)
    })
    .await;
    for at in 0..3 {
        cluster.kill(at, 0).await;
    }
    until("a connection to the fourth", || fourth.accepted() > 0 && !client.hub_is_lost()).await;
}
