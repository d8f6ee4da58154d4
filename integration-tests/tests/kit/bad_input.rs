//! What the tests in `bad_input` share.

use std::time::Duration;

use bytes::Bytes;
use loglog_integration_tests::{Daemon, RawClient, raw, within};
use loglog_proto::Offset;
use loglog_proto::request::{Append, Read, RequestBody};
use loglog_proto::response::{Appended, ResponseBody};

pub(crate) fn append(sequence: u64, payload: impl Into<Bytes>) -> Append {
    raw::append(sequence, Some(payload.into()))
}

pub(crate) fn appended(client: &mut RawClient, append: Append) -> Appended {
    match client.ask(RequestBody::Append(append)) {
        ResponseBody::Appended(appended) => appended,
        other => panic!("not appended: {other:?}"),
    }
}

pub(crate) fn read(offset: u64, limit: u64) -> RequestBody {
    RequestBody::Read(Read { offset: Offset::new(offset), limit, wait_ms: 0, min_end: None })
}

/// The node still serves, and this connection too.
pub(crate) fn still_serves(client: &mut RawClient) {
    assert!(matches!(
        client.ask(RequestBody::End { linearizable: true }),
        ResponseBody::End { .. }
    ));
}

/// Appends a few entries and stops the node; returns their places.
pub(crate) fn fill(node: Daemon) -> Vec<Offset> {
    let mut client = RawClient::connect(node.address());
    let places = (1..=20).map(|sequence| {
        appended(&mut client, append(sequence, format!("entry {sequence}"))).offset
    });
    let places = places.collect();
    // Repeats are answered before the entry that opens this term is committed; this is not.
    still_serves(&mut client);
    let settled = |status: &ResponseBody| matches!(status, ResponseBody::Status(it, _) if it.durable == it.committed);
    within("all is durable", Duration::from_secs(30), || {
        Some(client.ask(RequestBody::Status)).filter(|status| settled(status))
    });
    assert_eq!(node.stop().0.code(), Some(0));
    places
}
