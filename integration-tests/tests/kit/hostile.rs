//! What the tests in `hostile` share.

use loglog_proto::Offset;
use loglog_proto::manage::{Change, Manage};
use loglog_proto::request::{Read, RequestBody};

pub(crate) fn read(offset: u64, limit: u64, wait_ms: u64) -> RequestBody {
    RequestBody::Read(Read { offset: Offset::new(offset), limit, wait_ms, min_end: None })
}

pub(crate) fn order(what: Change) -> RequestBody {
    RequestBody::Manage(Box::new(Manage { what, dry_run: false }))
}
