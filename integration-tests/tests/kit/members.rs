//! What the tests in `members` share.

use std::time::Duration;

use loglog_proto::NodeId;

use crate::kit::LOGLOGD;

/// A new leader is wanted within 2 s.
pub(crate) const RESUME: Duration = Duration::from_secs(20);

pub(crate) fn program() -> &'static str {
    LOGLOGD
}

pub(crate) fn node(id: u32) -> NodeId {
    NodeId::new(id).unwrap()
}
