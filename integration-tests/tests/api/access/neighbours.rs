//! Clients that are known, and do not trust each other.

use loglog_client::Code;
use loglog_proto::Sequence;
use loglog_proto::manage::{Change, NameChange};
use loglog_proto::request::{RequestBody, Upload};
use loglog_proto::response::ResponseBody;

use crate::kit::access::neighbours::RIGHTS;
use crate::kit::access::{Certs, append, assert_says, known, manage, refusal, wait_for_record};

#[test]
fn s42_a_writer_id_belongs_to_a_name() {
    let certs = Certs::new();
    let node = certs.daemon_with(RIGHTS).start();
    let (mut orders, writer) = known(node.address(), &certs.client("orders"));
    let (mut mallory, _) = known(node.address(), &certs.client("mallory"));
    assert!(matches!(orders.ask(append(writer, 1, b"one")), ResponseBody::Appended(_)));
    let own_name = NameChange::Writer { name: "mallory".into(), id: writer };
    assert!(matches!(mallory.ask(manage(Change::Name(own_name), false)), ResponseBody::Managed(_)));
    let upload = RequestBody::Upload(Upload::one(writer, Sequence::new(2), "two".into()));
    for request in [append(writer, 2, b"two"), upload] {
        assert_eq!(mallory.refused(request), Code::Forbidden);
    }
    assert_eq!(orders.refused(append(writer, 1, b"uno")), Code::SequenceTaken);
    assert!(matches!(orders.ask(append(writer, 2, b"due")), ResponseBody::Appended(_)));
}

#[test]
fn s42_a_writer_that_is_given_to_another_client_is_lost_to_the_one_that_made_it() {
    let certs = Certs::new();
    let node = certs.daemon_with(RIGHTS).start();
    let (mut orders, id) = known(node.address(), &certs.client("orders"));
    let open = manage(Change::Name(NameChange::Writer { name: "rows".into(), id }), false);
    let ResponseBody::Managed(opened) = orders.ask(open) else { panic!("it is listed") };
    let rows = opened.names[0].writer.unwrap();
    assert!(matches!(orders.ask(append(rows, 1, b"row")), ResponseBody::Appended(_)));
    certs.rights("[orders]\nmay = ['append']");
    wait_for_record(&node, "read the access file again");
    for mut client in [orders, known(node.address(), &certs.path("orders")).0] {
        assert_eq!(client.refused(append(rows, 2, b"row")), Code::Forbidden);
    }
}

#[test]
fn a_huge_request_without_payload_is_not_even_read() {
    let certs = Certs::new();
    let node = certs.daemon_with(RIGHTS).start();
    let (mut mallory, _) = known(node.address(), &certs.client("mallory"));
    let huge = manage(Change::Name(NameChange::Release("x".repeat(1 << 20))), false);
    assert_says(refusal(mallory.ask(huge)), "has at most 4096 bytes");
}
