//! A network capture contains no payload, token or key.

use std::fs;
use std::fs::File;
use std::process::{Child, Command};

use loglog_client::PipelineOptions;
use loglog_integration_tests::{RawClient, until};

use crate::kit::access::admin::https;
use crate::kit::access::secrets::{by_token, contains, secrets};
use crate::kit::access::{
    Certs, DEADLINE, Secured, assert_says, client, is_root, loglog_as, printed, run, text,
};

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
