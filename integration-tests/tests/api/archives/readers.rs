//! Readers that hang up, or have saved no entry yet.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpStream};

use bytes::BytesMut;
use loglog_integration_tests::until;
use loglog_proto::RequestId;
use loglog_proto::manage::{Change, Manage};
use loglog_proto::request::{Request, RequestBody};

use crate::kit::archives::{DEADLINE, Scratch, append, start};

#[test]
fn searches_of_a_client_that_has_hung_up_are_dropped() {
    let dir = Scratch::new();
    let (node, log) = dir.node("data", &["segment.bytes_max=8 MiB"]);
    let what = Change::Since { unix_ms: 1 << 50, end: append(&log, 0..4000) };
    let search = RequestBody::Manage(Box::new(Manage { what, dry_run: false }));
    // On a busy machine the node may finish all searches before the client hangs up.
    until("searches are dropped", DEADLINE, || {
        let mut socket = TcpStream::connect(node.address()).unwrap();
        for bodies in [vec![RequestBody::hello(None)], vec![search.clone(); 120]] {
            let mut frames = BytesMut::new();
            for (id, body) in (1..).map(RequestId::new).zip(bodies) {
                Request { id, body }.encode(&mut frames);
            }
            socket.write_all(&frames).unwrap();
            socket.peek(&mut [0]).unwrap();
        }
        socket.shutdown(Shutdown::Write).unwrap();
        let mut answers = Vec::new();
        socket.read_to_end(&mut answers).unwrap();
        String::from_utf8_lossy(&answers).matches("the connection is ending").count() > 10
    });
}

/// Regression: a reader that failed at its first entry had no cursor, and later skipped what was
/// trimmed meanwhile.
#[test]
fn s43_a_reader_holds_the_log_before_it_has_saved_an_entry() {
    let dir = Scratch::new();
    let (_node, log) = dir.node("data", &["keep.bytes_max=128 KiB"]);
    loglog::block_on(log.cursor("mailer")).unwrap();
    append(&log, 0..400);
    until("it holds", DEADLINE, || loglog::block_on(log.status()).unwrap().hold.is_some());
    assert_eq!(start(&log), 0);
}
