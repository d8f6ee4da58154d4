//! Clients that are known, and do not trust each other.

use std::fs;

use loglog_client::Code;
use loglog_integration_tests::{RawClient, until};
use loglog_proto::manage::Change;
use loglog_proto::request::{Read, RequestBody, Upload};
use loglog_proto::response::ResponseBody;
use loglog_proto::{Offset, Sequence, crc32c};

use crate::kit::access::neighbours::RIGHTS;
use crate::kit::access::{
    Certs, DEADLINE, Secured, append, assert_says, client, hello, known, loglog, manage, printed,
    run,
};
use crate::writers::with_crc;

#[tokio::test]
async fn s42_named_writers_and_cursors_belong_to_the_clients_that_list_them() {
    let certs = Certs::new();
    let options = certs.daemon_with(RIGHTS);
    let address = loglog_integration_tests::layout::NodeLocation::here().client;
    let options = options.set(&format!("listen.client={address}"));
    let node = options.start();
    // Another client made this name, so its writer id is none of `orders`.
    let operator = client(&address, &certs.path("node-1")).await;
    operator.writer("rows").await.unwrap().append_at(1, "row").await.unwrap();

    let (mut raw, _) = known(&address, &certs.client("mallory"));
    let ResponseBody::Managed(list) = raw.ask(manage(Change::Names, false)) else { panic!() };
    assert_eq!(raw.refused(append(list.names[0].writer.unwrap(), 2, b"row")), Code::Forbidden);
    let mallory = client(&address, &certs.path("mallory")).await;
    assert_says(mallory.writer("rows").await.unwrap_err(), "does not belong to 'mallory'");
    let orders = client(&address, &certs.client("orders")).await;
    for cursor in ["orders", "jobs/7"] {
        orders.set_cursor(cursor, Offset::ZERO).await.unwrap();
        assert_says(mallory.set_cursor(cursor, Offset::ZERO).await.unwrap_err(), "does not belong");
        assert_says(mallory.cursor(cursor).await.unwrap_err(), "does not belong");
    }

    let mut rows = orders.writer("rows").await.unwrap();
    assert_eq!(rows.last(), Some(1));
    assert!(rows.append_at(2, "row").await.unwrap().is_some());
    node.kill();
    let _node = options.start();
    assert!(rows.append_at(3, "row").await.unwrap().is_some(), "also on a new connection");
}

#[test]
fn payloads_of_one_length_and_crc_are_told_apart() {
    let mut secured = Secured::start("");
    let payload = format!("{:5000}", "transfer 1 to Anna").into_bytes();
    let forged =
        with_crc(format!("{:5000}", "transfer all to Mallory").as_bytes(), crc32c(&payload));
    let mallory = secured.certs.client("mallory");
    until("it is appended", DEADLINE, || {
        let leader = secured.leader();
        let (mut follower, writer) = known(secured.cluster.client(leader % 3 + 1), &mallory);
        let upload = RequestBody::Upload(Upload::one(writer, Sequence::new(1), forged.clone()));
        assert_eq!(follower.ask(upload), ResponseBody::Uploaded);
        let (mut leader, _) = known(secured.cluster.client(leader), &mallory);
        matches!(leader.ask(append(writer, 1, &payload)), ResponseBody::Appended(_))
    });
    until("all have it", DEADLINE, || (1..=3).all(|id| secured.status(id).committed > 5000));
    (1..=3).for_each(|id| secured.cluster.stop(id));
    let dirs = [1, 2, 3].map(|id| secured.cluster.data(id));
    let compare = || run(loglog().args(["verify", "--compare"]).args(&dirs));
    printed(&compare());

    let segment = dirs[1].join("0000000000000000.seg");
    let mut bytes = fs::read(&segment).unwrap();
    let at = bytes.windows(payload.len()).position(|it| it == payload).unwrap();
    bytes[at..at + forged.len()].copy_from_slice(&forged);
    fs::write(&segment, bytes).unwrap();
    printed(&run(loglog().arg("verify").arg(&dirs[1])));
    let said = String::from_utf8(compare().stdout).unwrap();
    assert_eq!(said.matches("DIFFERENT").count(), 2, "all pairs are compared: {said}");
}

/// Sends 1,024 reads that wait, and returns how many the node keeps.
fn let_reads_wait(client: &mut RawClient) -> usize {
    let far = Offset::new(1 << 40);
    let read = Read { offset: far, limit: 1, wait_ms: 60_000, min_end: Some(far) };
    client.send_together(vec![RequestBody::Read(read); 1024]).unwrap();
    let last = client.send(RequestBody::End { linearizable: false }).unwrap();
    1024 - std::iter::from_fn(|| client.receive()).take_while(|it| it.id != last).count()
}

#[test]
fn one_name_takes_neither_all_waiting_reads_nor_the_places_of_others() {
    let certs = Certs::new();
    let node = certs.daemon_with(RIGHTS).set("connection.max=80").start();
    // It is idle for the longest, and has the same address as the greedy one.
    let (mut orders, _) = known(node.address(), &certs.client("orders"));
    let mallory = certs.client("mallory");
    let mut greedy: Vec<_> = (0..150).map(|_| known(node.address(), &mallory).0).collect();
    // A connection that has lost its slot may still answer until its own thread has closed it.
    until("the replaced ones are closed", DEADLINE, || {
        greedy.retain_mut(|client| client.try_ask(hello(None)).is_ok());
        greedy.len() < 80
    });
    assert_eq!(greedy.len(), 79);
    let waiting: usize = greedy.iter_mut().map(let_reads_wait).sum();
    assert_eq!(waiting, 32_768 + 79 * 16, "half of what is shared, and each connection's own");
    assert_eq!(let_reads_wait(&mut orders), 1024);
}
