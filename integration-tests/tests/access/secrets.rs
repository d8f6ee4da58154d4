//! Tokens, keys and payloads are neither on the wire nor in what a node prints.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Child, Command};

use loglog_client::{Client, PipelineOptions};
use loglog_integration_tests::{RawClient, until};
use loglog_proto::request::RequestBody;
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject as _;

use super::admin::https;
use super::kit::*;

/// The tokens, and the keys of these folders: as PEM, as bytes, and as `Debug` prints bytes.
fn secrets(certs: &Certs, folders: &[&str]) -> Vec<Vec<u8>> {
    let token = |name| text(&certs.path(name)).rsplit('_').next().unwrap().into();
    let mut all: Vec<Vec<u8>> = vec![token("reports.token"), token("monitor.token")];
    for file in folders.iter().map(|folder| certs.path(folder).join("tls.key")) {
        let key = PrivateKeyDer::from_pem_file(&file).unwrap();
        // Within the secret number of a P-256 key in PKCS #8.
        let bytes = &key.secret_der()[40..64];
        all.push(text(&file).lines().nth(2).unwrap().into());
        all.push(bytes.to_vec());
        all.push(format!("{bytes:?}").trim_matches(['[', ']']).into());
    }
    all
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window[0] == part[0] && window == part)
}

async fn by_token(endpoints: &str, certs: &Certs) -> Client {
    let builder = Client::builder().endpoints(endpoints).tls(certs.path("nobody")).unwrap();
    builder.token_file(certs.path("reports.token")).unwrap().connect().await.unwrap()
}

#[tokio::test]
async fn n34_nothing_that_is_printed_has_a_token_or_a_key() {
    let certs = Certs::new();
    let options = certs.daemon_with(&certs.usual_rights());
    let options = options.set("log.level=trace").set("debug.faults=true");
    let node = options.start();
    let (own, token) = (certs.path("node-1"), text(&certs.path("reports.token")));
    let clients = [by_token(node.address(), &certs).await, client(node.address(), &own).await];
    let mut all = format!("{clients:?} {:?}", hello(Some(&token)));
    all += &format!("{:?}", knock(node.address(), &certs.client("orders"), Some(&token)));
    let panic = RequestBody::Fault { actor: "connection".into(), how: "handler".into() };
    known(node.address(), &own).0.ask(panic);
    wait_for_record(&node, "panicked");
    let bearer = format!("Bearer {token}");
    for path in ["/api/config", "/api/actors", "/api/actors/connection-1", "/metrics"] {
        let headers = [("Authorization", bearer.as_str())];
        let reply = https(node.admin(), &certs.path("nobody"), &format!("GET {path}"), &headers);
        assert_eq!(reply.status, 200);
        all += &reply.body;
    }
    https(node.admin(), &certs.path("nobody"), &format!("GET /metrics?token={token}"), &[]);
    all += &printed(&run(options.command(&certs.path("unused.log")).arg("--print-config")));
    all += &text(Path::new(&format!("/proc/{}/cmdline", node.id())));
    node.stop();
    all += &text(&certs.path("data.log"));
    for secret in secrets(&certs, &["node-1", "orders"]) {
        assert!(!contains(all.as_bytes(), &secret), "{}", String::from_utf8_lossy(&secret));
    }
}

struct Capture(Child);

impl Drop for Capture {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[tokio::test]
async fn a_capture_of_a_cluster_at_work_has_no_payload_token_or_key() {
    const PAYLOAD: &str = "a confidential order; ";
    if !is_root() || Command::new("tcpdump").arg("--version").output().is_err() {
        return println!("skipped: needs tcpdump, root and LOGLOG_ROOT_TESTS=1");
    }
    let certs = Certs::new();
    let rights = format!("access.file = {:?}", certs.rights(&certs.usual_rights()));
    let secured = Secured::start_with(certs, &rights);
    let Secured { cluster, certs } = &secured;
    let addresses = |id| [cluster.client(id).into(), cluster.peer(id).into(), cluster.admin(id)];
    let ports = cluster.ids().flat_map(addresses).map(|it| it.replace("127.0.0.1:", "port "));
    let (file, said) = (certs.path("capture"), certs.path("tcpdump.log"));
    let mut tcpdump = Command::new("tcpdump");
    tcpdump.args(["-i", "lo", "-U", "-B", "131072", "-w", "-"]);
    tcpdump.arg(ports.collect::<Vec<_>>().join(" or "));
    tcpdump.stdout(File::create(&file).unwrap()).stderr(File::create(&said).unwrap());
    let _capture = Capture(tcpdump.spawn().unwrap());
    until("tcpdump listens", DEADLINE, || text(&said).contains("listening on"));

    // Small payloads go from the leader to its followers, large ones from the client.
    let payload = |number: usize| PAYLOAD.repeat([4, 40][number % 2]);
    let orders = client(&secured.endpoints(), &certs.client("orders")).await;
    let pipeline = orders.pipeline(PipelineOptions::default());
    for number in 0..10_000 {
        drop(pipeline.append(payload(number)).await.unwrap());
    }
    pipeline.flush().await.unwrap();
    let bearer = format!("Bearer {}", text(&certs.path("reports.token")));
    for id in cluster.ids() {
        let mut entries = by_token(cluster.client(id), certs).await.entries(..);
        for number in 0..10_000 {
            assert_eq!(entries.next().await.unwrap().unwrap().payload, payload(number));
        }
        until("the admin endpoint shows entries", DEADLINE, || {
            let headers = [("Authorization", bearer.as_str())];
            let nobody = certs.path("nobody");
            https(&cluster.admin(id), &nobody, "GET /api/entries", &headers).body.contains(PAYLOAD)
        });
    }
    let mut top = loglog_as(&secured.endpoints(), &certs.path("nobody"));
    top.env("LOGLOG_TOKEN_FILE", certs.path("monitor.token")).args(["top", "--once"]);
    assert_says(printed(&run(&mut top)), "consensus");

    // This shows that plain text would be found, and that the capture is complete.
    RawClient::silent(cluster.client(1)).send_frame(b"sent in the clear");
    until("all is captured", DEADLINE, || contains(&fs::read(&file).unwrap(), b"in the clear"));
    let captured = fs::read(&file).unwrap();
    println!("captured {} bytes", captured.len());
    assert!(captured.len() > 4 * 5000 * (payload(0).len() + payload(1).len()));
    let mut hidden = secrets(certs, &["node-1", "node-2", "node-3", "orders"]);
    hidden.push(PAYLOAD.into());
    assert!(!hidden.iter().any(|secret| contains(&captured, secret)));
}
