//! What the tests in `access::rights` share.

use std::time::{Duration, Instant};

use loglog_client::Code;
use loglog_integration_tests::within;
use loglog_proto::Offset;
use loglog_proto::request::{Read, RequestBody};
use loglog_proto::response::ResponseBody;

use crate::kit::access::{Certs, DEADLINE, append, knock, known, loglog_as, printed, refusal, run};

/// Returns how long its connections stayed open.
pub(crate) fn take_a_client_out() -> Duration {
    let certs = Certs::new();
    let node = certs.daemon_with(&certs.usual_rights()).start();
    let (mut busy, writer) = known(node.address(), &certs.client("orders"));
    let (mut idle, _) = known(node.address(), &certs.path("orders"));
    let (mut reader, _) = known(node.address(), &certs.client("reports"));
    let far = Offset::new(1 << 40);
    let waits = Read { offset: far, limit: 1, wait_ms: 60_000, min_end: Some(far) };
    reader.send(RequestBody::Read(waits)).unwrap();
    certs.rights("[reports]\nmay = []");
    let changed = Instant::now();
    let mut acknowledged = 0;
    let (refused, _) = within("it is refused", DEADLINE, || {
        let answer = busy.ask(append(writer, acknowledged + 1, b"an order"));
        let is_appended = matches!(answer, ResponseBody::Appended(_));
        acknowledged += u64::from(is_appended);
        (!is_appended).then(|| refusal(answer))
    });
    assert_eq!(refused.code, Code::Forbidden);
    assert_eq!(refused.message, "'orders' is not in the node's access file");
    assert_eq!(refusal(reader.receive().unwrap().body).code, Code::Forbidden);
    assert_eq!([busy.receive(), idle.receive()], [None, None]);
    let closed = changed.elapsed();
    println!("closed {closed:?} after the file was written");
    let again = knock(node.address(), &certs.path("orders"), None).unwrap();
    assert_eq!(refusal(again).code, Code::Unknown);
    let log = printed(&run(loglog_as(node.address(), &certs.path("node-1")).arg("read")));
    assert_eq!(log.lines().count() as u64, acknowledged);
    closed
}
