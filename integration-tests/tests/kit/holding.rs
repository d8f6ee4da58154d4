//! What the tests in `holding` share.

use std::time::Duration;

use bytes::Bytes;
use loglog_integration_tests::{RawClient, raw};
use loglog_proto::Offset;
use loglog_proto::request::RequestBody;
use loglog_proto::response::ResponseBody;

pub(crate) const DEADLINE: Duration = Duration::from_secs(30);

pub(crate) fn append(client: &mut RawClient, sequence: u64, bytes: usize) -> Offset {
    let append = raw::append(sequence, Some(Bytes::from(vec![7; bytes])));
    match client.ask(RequestBody::Append(append)) {
        ResponseBody::Appended(appended) => appended.end,
        other => panic!("{other:?}"),
    }
}
