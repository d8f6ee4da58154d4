//! Unknown clients cannot use up the file descriptors that the log needs.

use loglog_proto::response::ResponseBody;

use crate::kit::access::flood::begin_handshakes;
use crate::kit::access::{Certs, append, known};

#[test]
fn strangers_leave_the_log_its_file_descriptors() {
    let certs = Certs::new();
    let node = certs.daemon().descriptors_max(200).set("segment.bytes_max=64 KiB").start();
    let _silent = [node.address(), node.admin()].map(|port| begin_handshakes(port, 200));
    let (mut client, writer) = known(node.address(), &certs.client("orders"));
    let open = std::fs::read_dir(format!("/proc/{}/fd", node.id())).unwrap().count();
    assert!(open < 120, "{open}");
    for sequence in 1..=10 {
        let answer = client.ask(append(writer, sequence, &[7; 40_000]));
        assert!(matches!(answer, ResponseBody::Appended(_)), "{answer:?}");
    }
}
