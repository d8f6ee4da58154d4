//! Nobody on the wire talks a node or a client out of TLS, or leads it elsewhere.

use std::io::{Read as _, Write as _};
use std::net::TcpListener;

use loglog_client::Code;
use loglog_integration_tests::RawClient;
use loglog_proto::certificates::{CLIENT_PROTOCOL, HTTP_PROTOCOL, PEER_PROTOCOL};

use crate::kit::access::{
    Certs, assert_says, audited, config, encrypt, hello, loglog, loglog_as, refusal, run, says,
    silent,
};

#[test]
fn a_plain_hello_is_told_that_the_port_speaks_tls_only() {
    let certs = Certs::new();
    let node = certs.daemon().start();
    let mut client = RawClient::silent(node.address());
    client.send(hello(None)).unwrap();
    let refused = refusal(client.receive().unwrap().body);
    assert_eq!((refused.code, client.receive()), (Code::Unknown, None));
    assert_eq!(audited(&node, "this port speaks TLS only").len(), 1);
    let said = says(&run(loglog().args(["--endpoints", node.address(), "append"])));
    assert_says(said, "this port speaks TLS only");
}

#[test]
fn a_client_does_not_fall_back_to_plain() {
    let certs = Certs::new();
    certs.token("orders");
    let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut command = loglog_as(&proxy.local_addr().unwrap().to_string(), &certs.client("orders"));
    command.env("LOGLOG_TOKEN_FILE", certs.path("orders.token")).arg("append");
    let client = std::thread::spawn(move || run(&mut command));
    let (mut socket, _) = proxy.accept().unwrap();
    socket.write_all(&[0, 0, 0, 3, 0x92, 0x41, 1]).unwrap();
    let mut sent = Vec::new();
    let _ = socket.read_to_end(&mut sent);
    assert_says(says(&client.join().unwrap()), "does not speak TLS");
    assert_eq!(sent[0], 0x16, "a TLS handshake");
    let sent = String::from_utf8_lossy(&sent);
    assert!(!sent.contains("orders") && !sent.contains("a line"), "{sent}");
    proxy.set_nonblocking(true).unwrap();
    assert!(proxy.accept().is_err(), "no second try");
}

/// A ClientHello that offers one version and one cipher suite (RFC 8446 §4.1.2).
fn client_hello(minor_version: u8, suite: u16) -> Vec<u8> {
    let sized = |bytes: &[u8]| [&(bytes.len() as u16).to_be_bytes(), bytes].concat();
    let extension = |kind: u8, bytes: &[u8]| [vec![0, kind], sized(bytes)].concat();
    let extensions = [
        extension(43, &[2, 3, minor_version]),
        extension(13, &sized(&[4, 3])),
        extension(10, &sized(&[0, 29])),
        extension(51, &sized(&extension(29, &[9; 32]))),
        extension(16, &sized(&[&[8], CLIENT_PROTOCOL].concat())),
    ];
    let suites = sized(&suite.to_be_bytes());
    let hello = [&[3, 3][..], &[7; 32], &[0], &suites, &[1, 0], &sized(&extensions.concat())];
    [vec![0x16, 3, 1], sized(&[vec![1, 0], sized(&hello.concat())].concat())].concat()
}

#[test]
fn old_versions_weak_ciphers_and_other_protocols_get_an_alert() {
    const ALERT: u8 = 0x15;
    let certs = Certs::new();
    let node = certs.daemon().start();
    let answer = |minor_version, suite| {
        let mut client = RawClient::silent(node.address());
        client.send_bytes(&client_hello(minor_version, suite)).unwrap();
        let mut kind = [0];
        client.socket().read_exact(&mut kind).unwrap();
        kind[0]
    };
    assert_eq!(answer(4, 0x1301), 0x16, "TLS 1.3 with AES is answered");
    // TLS 1.2 with AES, then NULL and RC4 in both versions.
    for (minor_version, suite) in [(3, 0xc02b), (3, 0xc006), (3, 0xc007), (4, 0xc006), (4, 0xc007)]
    {
        assert_eq!(answer(minor_version, suite), ALERT, "{minor_version} {suite:x}");
    }
    let orders = certs.client("orders");
    for protocol in [PEER_PROTOCOL, HTTP_PROTOCOL] {
        let error = silent(node.address(), &orders, protocol).try_ask(hello(None)).unwrap_err();
        assert_says(error, "NoApplicationProtocol");
    }
    let without = |tcp| encrypt(tcp, config(&orders, &[]));
    RawClient::silent(node.address()).encrypted(without).try_ask(hello(None)).unwrap_err();
    audited(&node, "did not say which protocol it speaks");
}
