//! What each word of the access file allows.

use loglog_client::Code;
use loglog_integration_tests::RawClient;
use loglog_proto::gather::Gather;
use loglog_proto::manage::{Change, NameChange, NewMember};
use loglog_proto::request::{OpenCursor, Read, RequestBody, Upload};
use loglog_proto::response::ResponseBody;
use loglog_proto::{NodeId, Offset, Sequence, WriterId};

use crate::kit::access::{Certs, append, assert_says, audited, hello, known, manage, refusal};

const READ: RequestBody =
    RequestBody::Read(Read { offset: Offset::ZERO, limit: 10, wait_ms: 0, min_end: None });
const CHECK: RequestBody = RequestBody::Check { offset: Offset::ZERO };

fn upload(writer: WriterId, sequence: u64) -> RequestBody {
    RequestBody::Upload(Upload::one(writer, Sequence::new(sequence), "bytes".into()))
}

fn end(client: &mut RawClient) -> ResponseBody {
    client.ask(RequestBody::End { linearizable: true })
}

#[test]
fn a_refusal_names_the_missing_word_and_the_connection_goes_on() {
    let certs = Certs::new();
    let node = certs.daemon_with(&certs.usual_rights()).start();
    let (mut orders, writer) = known(node.address(), &certs.client("orders"));
    let reading = "'orders' may append; reading needs the permission read";
    let trimming = "'orders' may append; trimming needs the permission trim";
    let trim = manage(Change::Trim(Offset::ZERO), false);
    for (sequence, (body, why)) in (1..).zip([(READ, reading), (CHECK, reading), (trim, trimming)])
    {
        let refused = refusal(orders.ask(body));
        assert_eq!((refused.code, refused.message.as_str()), (Code::Forbidden, why));
        assert!(matches!(orders.ask(append(writer, sequence, b"on")), ResponseBody::Appended(_)));
    }
    assert_eq!(audited(&node, trimming)[0]["what"], "trim before 0");
    drop(orders);
    assert_eq!(audited(&node, "a connection ended")[0]["entries_appended"], 3);
}

#[test]
fn each_of_many_appends_of_a_reader_is_refused() {
    let certs = Certs::new();
    let node = certs.daemon_with(&certs.usual_rights()).start();
    let (mut reports, writer) = known(node.address(), &certs.client("reports"));
    let before = end(&mut reports);
    for request in [upload, |writer, sequence| append(writer, sequence, b"")] {
        for id in reports.send_together((1..=4096).map(|it| request(writer, it))).unwrap() {
            let answer = reports.receive().unwrap();
            assert_eq!((answer.id, refusal(answer.body).code), (id, Code::Forbidden));
        }
    }
    assert_eq!(end(&mut reports), before);
    reports.ask(READ);
    drop(reports);
    assert_eq!(audited(&node, "a connection ended")[0]["bytes_read"], 10);
}

/// Every kind of request, with the word that it takes.
fn requests(name: &str, writer: WriterId) -> Vec<(RequestBody, Option<&'static str>)> {
    let node = NodeId::new(9).unwrap();
    let new = || NewMember { node, peer: None, client: None };
    let cursor = NameChange::Cursor { name: name.into(), offset: Offset::ZERO };
    let changes = [
        (Change::List, None),
        (Change::Names, None),
        (Change::Since { unix_ms: 0, end: Offset::ZERO }, None),
        (Change::Segment(Offset::ZERO), Some("read")),
        (Change::Trim(Offset::ZERO), Some("trim")),
        (Change::Name(cursor), Some("read")),
        (Change::Name(NameChange::Writer { name: name.into(), id: writer }), Some("append")),
        (Change::Name(NameChange::Release(name.into())), Some("manage")),
        (Change::Add(new()), Some("manage")),
        (Change::Replace(new()), Some("manage")),
        (Change::Promote(node), Some("manage")),
        (Change::Remove(node), Some("manage")),
        (Change::Lead(node), Some("manage")),
        (Change::Upgrade, Some("manage")),
    ];
    let mut all = vec![
        (hello(None), None),
        (RequestBody::End { linearizable: true }, None),
        (RequestBody::Status, None),
        (READ, Some("read")),
        (
            RequestBody::Gather(Box::new(Gather {
                ranges: vec![Offset::ZERO..Offset::new(1); 2],
                limit: 1,
                wait_ms: 0,
                is_dense: false,
            })),
            Some("read"),
        ),
        (CHECK, Some("read")),
        (
            RequestBody::OpenCursor(OpenCursor {
                name: name.into(),
                start: None,
                reads_all: false,
            }),
            Some("read"),
        ),
        (upload(writer, 1), Some("append")),
        (append(writer, 1, b"bytes"), Some("append")),
        (RequestBody::Fault { actor: "none".into(), how: "handler".into() }, Some("manage")),
    ];
    for (change, word) in changes {
        all.extend([true, false].map(|dry_run| (manage(change.clone(), dry_run), word)));
    }
    all
}

#[test]
fn every_request_takes_its_word_and_no_other_also_as_a_dry_run() {
    let words = |set: u32| -> Vec<&str> {
        let all = (0..).zip(["read", "append", "trim", "manage"]);
        all.filter(|(bit, _)| set >> bit & 1 == 1).map(|(_, word)| word).collect()
    };
    let rights: String = (0..16).map(|set| format!("[c{set}]\nmay = {:?}\n", words(set))).collect();
    let certs = Certs::new();
    let node = certs.daemon_with(&rights).set("debug.faults=true").start();
    for set in 0..16 {
        let (name, may) = (format!("c{set}"), words(set));
        let (mut client, writer) = known(node.address(), &certs.client(&name));
        for (request, word) in requests(&name, writer) {
            let answer = client.ask(request.clone());
            let is_forbidden =
                matches!(&answer, ResponseBody::Refused(it) if it.code == Code::Forbidden);
            let lacks_word = word.is_some_and(|word| !may.contains(&word));
            assert_eq!(is_forbidden, lacks_word, "{may:?} {request:?}: {answer:?}");
            if let ResponseBody::Status(status, _) = answer {
                let is_told = [!status.data_dir.is_empty(), !status.actors.is_empty()];
                assert_eq!(is_told, [may.contains(&"manage"); 2]);
            }
        }
    }
    let removals = audited(&node, "remove node 9");
    let allowed = removals.iter().find(|it| it["who"] == "c8").unwrap();
    assert_eq!(allowed["by"], "certificate");
    assert_says(&allowed["from"], "127.0.0.1:");
    assert_says(&allowed["answer"], "node 9");
}

#[test]
fn an_import_replaces_its_own_receipt_without_the_permission_manage() {
    let certs = Certs::new();
    let node = certs.daemon_with("[orders]\nmay = ['append']\nnames = ['orders/']").start();
    let folder = certs.client("orders");
    let tls = ["--tls", folder.to_str().unwrap()];
    let loglog = |words: &[&str], input: &str| {
        crate::kit::loglog(node.address(), &[&tls, words].concat(), input.as_bytes())
    };
    for lines in 1..=4 {
        loglog(&["append", "--writer", "orders"], &"line\n".repeat(lines));
    }
    let names = loglog(&["names", "list"], "");
    assert!(names.matches("/imported/").count() == 1 && names.contains("/imported/4-"), "{names}");
    let (mut orders, _) = known(node.address(), &folder);
    for name in ["orders", "other/imported/1-1-1"] {
        let release = manage(Change::Name(NameChange::Release(name.to_owned())), false);
        assert_eq!(refusal(orders.ask(release)).code, Code::Forbidden);
    }
}
