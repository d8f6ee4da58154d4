//! What the tests in `uploads` share.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use bytes::Bytes;
use loglog_integration_tests::appender::{Appender, payload};
use loglog_integration_tests::{Cluster, RawClient};
use loglog_proto::request::{Part, RequestBody, Upload};
use loglog_proto::response::ResponseBody;
use loglog_proto::{Sequence, WriterId};

use crate::kit::LOGLOGD;
use crate::kit::cluster::check;

pub(crate) const RESUME: Duration = Duration::from_secs(20);

pub(crate) fn start() -> Cluster {
    Cluster::start(LOGLOGD, 3)
}

/// A connection to each node.
pub(crate) fn connect(cluster: &Cluster) -> BTreeMap<u32, RawClient> {
    cluster.ids().map(|id| (id, RawClient::connect(cluster.client(id)))).collect()
}

/// Uploads `payload` to one node, which must take it.
pub(crate) fn upload(client: &mut RawClient, writer: u64, sequence: Sequence, payload: Bytes) {
    upload_all(client, writer, sequence, &[payload]);
}

/// The same with many, of which `sequence` is the first.
pub(crate) fn upload_all(
    client: &mut RawClient,
    writer: u64,
    sequence: Sequence,
    payloads: &[Bytes],
) {
    let parts = payloads.iter().map(|payload| Part::of(payload)).collect();
    let upload = Upload {
        writer: WriterId::new(writer),
        sequence,
        parts,
        payloads: payloads.concat().into(),
    };
    match client.ask(RequestBody::Upload(upload)) {
        ResponseBody::Uploaded => {}
        other => panic!("not uploaded: {other:?}"),
    }
}

/// As many bytes, but others.
pub(crate) fn others_than(payload: &Bytes) -> Bytes {
    payload.iter().map(|byte| byte ^ 0x55).collect()
}

/// Returns the appenders, which count their retries. A busy machine can cause some.
pub(crate) fn bring_payloads_in_every_way() -> Vec<Appender> {
    let cluster = start();
    let (leader, _) = cluster.leader();
    let follower = cluster.follower();
    let mut nodes = connect(&cluster);
    let mut appenders = Vec::new();
    // With the append only; to all before the append, which names them; to all, other bytes to one
    // follower; to the leader only.
    for (writer, to, other_bytes_to) in [
        (1, vec![], None),
        (2, vec![1, 2, 3], None),
        (3, vec![1, 2, 3], Some(follower)),
        (4, vec![leader], None),
    ] {
        let mut appender =
            Appender::new(writer, cluster.clients()).starting_at(cluster.client(leader));
        appender.without_payload = !to.is_empty();
        let began = Instant::now();
        for _ in 0..300 {
            let sequence = appender.upcoming();
            let payload = payload(writer, sequence.get());
            for id in &to {
                let is_other = other_bytes_to == Some(*id);
                let bytes = if is_other { others_than(&payload) } else { payload.clone() };
                upload(nodes.get_mut(id).unwrap(), writer, sequence, bytes);
            }
            appender.append(&[payload], RESUME);
        }
        println!(
            "300 appends, uploads to {to:?}, other bytes to {other_bytes_to:?}: {:?} each",
            began.elapsed() / 300
        );
        appenders.push(appender);
        assert_eq!(check(&cluster, &appenders), 300 * appenders.len());
    }
    let (mut appender, began) = (Appender::new(5, cluster.clients()), Instant::now());
    for _ in 0..100 {
        let first = appender.upcoming().get();
        appender.append(&(first..first + 64).map(|it| payload(5, it)).collect::<Vec<_>>(), RESUME);
    }
    println!("6,400 appends, 64 in flight, no uploads: {:?} each", began.elapsed() / 6400);
    appenders.push(appender);
    check(&cluster, &appenders);
    appenders
}
