//! What the tests in `peers` share.

use std::time::Duration;

use bytes::Bytes;
use loglog_integration_tests::{Cluster, RawClient};
use loglog_proto::request::{RequestBody, Upload};
use loglog_proto::response::ResponseBody;
use loglog_proto::{Sequence, WriterId};

use crate::kit::LOGLOGD;

pub(crate) const DEADLINE: Duration = Duration::from_secs(20);

pub(crate) fn start() -> Cluster {
    Cluster::start(LOGLOGD, 3)
}

pub(crate) fn upload(client: &mut RawClient, writer: u64, sequence: Sequence, payload: Bytes) {
    let upload = Upload::one(WriterId::new(writer), sequence, payload);
    let answer = client.ask(RequestBody::Upload(upload));
    assert!(matches!(answer, ResponseBody::Uploaded), "{answer:?}");
}
