//! What is kept only for users of old releases has real values. The records know only its type.

use loglog::Offset;
use loglog_integration_tests::{RawClient, http, until};
use loglog_proto::request::{Read, RequestBody};

use super::DEADLINE;

#[test]
fn the_read_waiters_show_how_many_reads_wait() {
    let folder = tempfile::tempdir().unwrap();
    let node = crate::kit::daemon(&folder).set("listen.peer=").start();
    let wait_for = |count: u64| {
        until("the number of waiting reads", DEADLINE, || {
            http::get_json(node.admin(), "/api/actors/read-waiters")["observed"]["waiting"] == count
        })
    };
    let mut client = RawClient::connect(node.address());
    let far = Offset::new(1 << 20);
    for _ in 0..3 {
        let read = Read { offset: far, limit: 1, wait_ms: 60_000, min_end: Some(far) };
        client.send(RequestBody::Read(read)).unwrap();
    }
    wait_for(3);
    drop(client);
    wait_for(0);
}
