//! Floods of handshakes cost a connected client little, and a new one finds a place.

use std::io::{ErrorKind, Read as _};
use std::net::TcpStream;
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Barrier};
use std::thread;
use std::time::{Duration, Instant};

use loglog_proto::certificates::CLIENT_PROTOCOL;
use loglog_proto::response::ResponseBody;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{DigitallySignedStruct, Error, SignatureScheme};

use crate::kit::access::flood::begin_handshakes;
use crate::kit::access::{Certs, DEADLINE, append, config, encrypt, known};
use crate::kit::slack;

const ROUND: Duration = Duration::from_secs(1);
const ROUNDS: u32 = 5;
const HANDSHAKES: u32 = 2000;
/// Without it, two cores have no time left for so many handshakes.
const APPEND_PAUSE: Duration = Duration::from_millis(2);

/// An attacker spends no time on checking the node. The node's work is the same.
#[derive(Debug)]
struct AnyServer;

impl ServerCertVerifier for AnyServer {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ECDSA_NISTP256_SHA256]
    }
}

/// A real attacker has processors of its own. So this thread, and those that it starts, take none
/// from the node or its client, if the test runs alone.
fn use_idle_time_only() {
    if slack() == 1 {
        let own = std::fs::read_link("/proc/thread-self").unwrap();
        let mut chrt = Command::new("chrt");
        assert!(
            chrt.args(["--idle", "--pid", "0"])
                .arg(own.file_name().unwrap())
                .status()
                .unwrap()
                .success()
        );
    }
}

#[test]
fn a_flood_of_handshakes_costs_a_known_client_little() {
    let certs = Certs::new();
    let node = certs.daemon().start();
    let orders = certs.client("orders");
    let (mut client, writer) = known(node.address(), &orders);
    let mut sequences = 1..;
    let mut append_for_a_round = |times: &mut Vec<Duration>| {
        let began = Instant::now();
        while began.elapsed() < ROUND {
            let asked = Instant::now();
            let answer = client.ask(append(writer, sequences.next().unwrap(), b"an order"));
            times.push(asked.elapsed());
            assert!(matches!(answer, ResponseBody::Appended(_)));
            thread::sleep(APPEND_PAUSE);
        }
    };
    let mut stranger = config(&certs.path("nobody"), &[CLIENT_PROTOCOL]);
    Arc::make_mut(&mut stranger).dangerous().set_certificate_verifier(Arc::new(AnyServer));
    let flood = |began: Instant, done: &AtomicU32| {
        while began.elapsed() < ROUND {
            let due = ROUND * done.fetch_add(1, Ordering::Relaxed) / HANDSHAKES;
            thread::sleep(due.saturating_sub(began.elapsed()));
            let mut tls = encrypt(TcpStream::connect(node.address()).unwrap(), stranger.clone());
            let _ = tls.read_to_end(&mut Vec::new());
        }
    };
    let silent = begin_handshakes(node.address(), 10_000);
    let silent_since = Instant::now();
    known(node.address(), &orders);
    let (mut calm, mut flooded) = (Vec::new(), Vec::new());
    let mut handshakes = 0;
    for _ in 0..ROUNDS {
        let (ready, done) = (Barrier::new(2), AtomicU32::new(0));
        thread::scope(|scope| {
            scope.spawn(|| {
                use_idle_time_only();
                ready.wait();
                let began = Instant::now();
                thread::scope(|scope| {
                    (0..4).for_each(|_| drop(scope.spawn(|| flood(began, &done))))
                });
            });
            ready.wait();
            append_for_a_round(&mut flooded);
        });
        handshakes += done.into_inner();
        append_for_a_round(&mut calm);
    }
    for mut socket in silent {
        socket.set_read_timeout(Some(DEADLINE)).unwrap();
        let end = socket.read_to_end(&mut Vec::new());
        assert!(!end.is_err_and(|error| error.kind() == ErrorKind::WouldBlock), "it is still open");
    }
    assert!(silent_since.elapsed() < slack() * Duration::from_secs(12));
    let [calm, flooded] = [calm, flooded].map(|mut times| {
        times.sort();
        (times[times.len() / 2], times[times.len() * 99 / 100])
    });
    let rate = handshakes / ROUNDS;
    println!("p50 and p99: {flooded:?} beside {rate} handshakes a second, {calm:?} without");
    if slack() == 1 {
        assert!(flooded.1 <= 2 * calm.1 && rate >= HANDSHAKES * 95 / 100);
    } else {
        // Other tests' stalls decide the p99.
        assert!(flooded.0 <= 2 * calm.0 + Duration::from_millis(100) && rate > 4);
    }
}
