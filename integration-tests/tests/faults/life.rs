//! A node's life: start, serve, stop in peace, start again.

use loglog_integration_tests::RawClient;
use loglog_proto::response::ResponseBody;

use crate::kit::daemon;
use crate::kit::life::{append, read};

#[test]
fn a_node_started_again_goes_on_where_it_was() {
    let dir = tempfile::tempdir().unwrap();
    let options = daemon(&dir).set("segment.bytes_max=64 KiB");
    let node = options.start();
    let mut client = RawClient::connect(node.address());
    let ResponseBody::Appended(first) = client.ask(append(1, b"before")) else { panic!() };
    node.kill();
    let node = options.start();
    let mut client = RawClient::connect(node.address());
    let ResponseBody::Appended(second) = client.ask(append(2, b"after")) else { panic!() };
    assert!(second.offset > first.end && second.term != first.term);
    let ResponseBody::Data(data) = client.ask(read(first.offset, 0)) else { panic!() };
    assert_eq!(&data.bytes[24..30], b"before");
}
