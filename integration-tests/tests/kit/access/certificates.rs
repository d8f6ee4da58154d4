//! What the tests in `access::certificates` share.

use std::path::Path;

use loglog_integration_tests::Daemon;
use loglog_proto::response::ResponseBody;

use crate::kit::access::{Certs, audited, knock, loglog_as, printed, run};

/// The holder of `dir` is not welcome, one audit record says `why`, and others are served.
pub(crate) fn assert_refused(node: &Daemon, certs: &Certs, dir: &Path, why: &str) {
    let answer = knock(node.address(), dir, None);
    assert!(!matches!(answer, Ok(ResponseBody::Welcome(_))), "{why}");
    assert_eq!(audited(node, why).len(), 1);
    printed(&run(loglog_as(node.address(), &certs.client("others")).arg("append")));
}
