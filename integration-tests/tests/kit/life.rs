//! What the tests in `life` share.

use bytes::Bytes;
use loglog_integration_tests::raw;
use loglog_proto::Offset;
use loglog_proto::request::{Read, RequestBody};

pub(crate) fn append(sequence: u64, payload: &'static [u8]) -> RequestBody {
    RequestBody::Append(raw::append(sequence, Some(Bytes::from_static(payload))))
}

pub(crate) fn read(offset: Offset, wait_ms: u64) -> RequestBody {
    RequestBody::Read(Read { offset, limit: 1 << 20, wait_ms, min_end: None })
}
