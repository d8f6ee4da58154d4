//! More clients than a port has slots: handshakes that have begun finish, and the others retry.

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use bytes::BytesMut;
use loglog_client::Client;
use loglog_proto::RequestId;
use loglog_proto::certificates::{CLIENT_PROTOCOL, HTTP_PROTOCOL, PEER_PROTOCOL};
use loglog_proto::request::Request;
use rustls::{ClientConnection, StreamOwned};
use tokio::io::copy_bidirectional;
use tokio::time::Instant;

use crate::kit::access::{Certs, DEADLINE, assert_says, config, encrypt, hello, wait_for_record};
use crate::kit::admin_metrics::limit_reached;
use crate::kit::gateway::{Gateway, node, program};

type Tls = StreamOwned<ClientConnection, TcpStream>;

/// A node with so many file descriptors has [`SLOTS`] for the handshakes of each port.
const DESCRIPTORS: u32 = 240;
const SLOTS: usize = 10;

/// Sends the first message of a handshake, and waits until it is answered or the server closes.
fn begin(address: &str, dir: &Path, protocol: &[u8]) -> Option<Tls> {
    let mut tls = encrypt(TcpStream::connect(address).unwrap(), config(dir, &[protocol]));
    tls.conn.write_tls(&mut tls.sock).ok()?;
    (tls.sock.peek(&mut [0]).ok()? > 0).then_some(tls)
}

/// Takes all `slots` with answered handshakes, and returns these once one more client has come.
fn begin_before_another(address: &str, dir: &Path, protocol: &[u8], slots: usize) -> Vec<Tls> {
    let begun = (0..slots).map(|_| begin(address, dir, protocol).unwrap()).collect();
    drop(begin(address, dir, protocol));
    begun
}

fn assert_live(mut tls: Tls) {
    tls.write_all(b"GET /health/live HTTP/1.1\r\nhost: localhost\r\n\r\n").unwrap();
    let mut status = [0; 12];
    tls.read_exact(&mut status).unwrap();
    assert_eq!(&status, b"HTTP/1.1 200");
}

#[test]
fn answered_handshakes_finish_at_each_port_of_a_node_when_one_more_client_comes() {
    let certs = Certs::new();
    let peer = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let options = certs.daemon().set("access.open=true").set(&format!("listen.peer={peer}"));
    let (node, orders) = (options.descriptors_max(DESCRIPTORS).start(), certs.client("orders"));
    let mut greeting = BytesMut::new();
    Request { id: RequestId::new(1), body: hello(None) }.encode(&mut greeting);
    for mut tls in begin_before_another(node.address(), &orders, CLIENT_PROTOCOL, SLOTS) {
        tls.write_all(&greeting).unwrap();
        tls.read_exact(&mut [0]).expect("the hello is answered");
    }
    begin_before_another(node.admin(), &orders, HTTP_PROTOCOL, SLOTS)
        .into_iter()
        .for_each(assert_live);
    for mut tls in begin_before_another(&peer, &orders, PEER_PROTOCOL, SLOTS) {
        // The node refuses a client's certificate here, and says so once the handshake is over.
        tls.read_exact(&mut [0]).unwrap();
    }
    assert!(limit_reached(node.admin(), "handshakes") >= 3.0);
    wait_for_record(&node, "127.0.0.1 has met the limit `handshakes`");
}

#[test]
fn answered_handshakes_finish_at_a_gateway_when_one_more_client_comes() {
    let certs = Certs::new();
    let node = node(certs.0.path());
    // So few file descriptors leave it 16 connections.
    let mut limited = Command::new("sh");
    limited.args(["-c", r#"ulimit -n 272 && exec "$0" "$@""#]).arg(program("loglog-streams"));
    let options = format!("--serve-tls {}", certs.node(1).display());
    let gateway = Gateway::launch(limited, certs.0.path(), node.address(), &options).unwrap();
    let address = gateway.address();
    let begun = begin_before_another(address, &certs.client("orders"), HTTP_PROTOCOL, 16);
    begun.into_iter().for_each(assert_live);
}

#[tokio::test]
async fn a_first_connect_backs_off_and_retries_cut_handshakes() {
    let certs = Certs::new();
    let node = certs.daemon().set("access.open=true").start();
    for tls in [Some(certs.client("orders")), None] {
        let proxy = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut builder = Client::builder().endpoints(proxy.local_addr().unwrap().to_string());
        if let Some(dir) = tls {
            builder = builder.tls(dir).unwrap();
        }
        let forwarding = async {
            let mut accepted = proxy.accept().await.unwrap().0;
            for pause_min in [125, 250].map(Duration::from_millis) {
                let cut_at = Instant::now();
                drop(accepted);
                accepted = proxy.accept().await.unwrap().0;
                assert!(cut_at.elapsed() >= pause_min);
            }
            let mut to_node = tokio::net::TcpStream::connect(node.address()).await.unwrap();
            copy_bidirectional(&mut accepted, &mut to_node).await
        };
        tokio::select! {
            connected = builder.connect() => drop(connected.unwrap()),
            ended = forwarding => panic!("{ended:?}"),
        }
    }
}

#[tokio::test]
async fn a_first_connect_gives_up_if_every_handshake_is_cut() {
    let port = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let builder = Client::builder().endpoints(port.local_addr().unwrap().to_string());
    let connecting = builder.connect_timeout(Duration::from_millis(300)).connect();
    tokio::select! {
        connected = connecting => assert_says(connected.unwrap_err(), "127.0.0.1"),
        () = async { while port.accept().await.is_ok() {} } => panic!("it cannot accept"),
        () = tokio::time::sleep(DEADLINE) => panic!("the client still tries"),
    }
}
