//! A cluster gets TLS, new certificates and a new authority while it takes appends.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant, SystemTime};

use loglog_client::Client;
use loglog_integration_tests::cluster::CLUSTER;
use loglog_integration_tests::{Cluster, RawClient, until};
use loglog_proto::Sequence;
use loglog_proto::certificates::CLIENT_PROTOCOL;
use loglog_proto::request::{RequestBody, Upload};
use loglog_proto::response::ResponseBody;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;

use super::admin::https;
use super::kit::*;
use crate::slack;

/// A client that appends growing numbers, one after the other. No append may fail.
struct Counter {
    is_over: Arc<AtomicBool>,
    task: JoinHandle<(u64, Duration)>,
}

impl Counter {
    fn start(runtime: &Runtime, client: Client, mut next: u64) -> Self {
        let is_over = Arc::new(AtomicBool::new(false));
        let stop = Arc::clone(&is_over);
        let task = runtime.spawn(async move {
            let mut longest = Duration::ZERO;
            while !stop.load(Ordering::Relaxed) {
                let began = Instant::now();
                client.append(format!("{next:600}")).await.unwrap();
                longest = longest.max(began.elapsed());
                next += 1;
            }
            (next, longest)
        });
        Self { is_over, task }
    }

    /// Returns the next number.
    fn stop(self, runtime: &Runtime) -> u64 {
        self.is_over.store(true, Ordering::Relaxed);
        let (next, longest) = runtime.block_on(self.task).unwrap();
        println!("{next} appends so far, the longest took {longest:?}");
        assert!(longest < slack() * Duration::from_secs(1));
        next
    }
}

/// Waits until each node shows the certificate in its folder to the client in `orders`.
fn wait_for_certificates(secured: &Secured) {
    for id in secured.cluster.ids() {
        let own = CertificateDer::from_pem_file(secured.folder(id).join("tls.crt")).unwrap();
        until("the new certificate is shown", DEADLINE, || {
            let tcp = std::net::TcpStream::connect(secured.cluster.client(id)).unwrap();
            let mut tls = encrypt(tcp, config(&secured.certs.path("orders"), &[CLIENT_PROTOCOL]));
            tls.conn.complete_io(&mut tls.sock).is_ok()
                && tls.conn.peer_certificates().unwrap()[0] == own
        });
    }
}

fn restart(secured: &mut Secured, id: u32) {
    secured.cluster.stop(id);
    secured.cluster.restart(id);
    until("it has caught up", DEADLINE, || {
        let status = secured.status(id);
        status.leader.is_some() && status.trouble.is_none()
    });
}

#[test]
fn n22_no_append_fails_from_plain_to_tls_through_100_rotations_and_to_a_new_authority() {
    let runtime = Runtime::new().unwrap();
    let cluster = Cluster::start(env!("CARGO_BIN_EXE_loglogd"), 3);
    let mut secured = Secured { cluster, certs: Certs::new() };
    let plain = runtime.block_on(Client::connect(secured.endpoints())).unwrap();
    runtime.block_on(plain.append("0")).unwrap();
    let counter = Counter::start(&runtime, plain, 1);
    for id in 1..=3 {
        secured.certs.node(id);
        secured.configure(id, "access.open = true");
        restart(&mut secured, id);
    }
    let orders = secured.certs.client("orders");
    let encrypted = runtime.block_on(client(&secured.endpoints(), &orders));
    let counter = Counter::start(&runtime, encrypted, counter.stop(&runtime));
    let mut forgotten = RawClient::connect(secured.cluster.client(1));
    until("the metric counts the last plain client", DEADLINE, || {
        let metrics = https(&secured.cluster.admin(1), &orders, "GET /metrics", &[]).body;
        metrics.contains("\nloglog_open_connections 1\n")
    });
    (1..=3).for_each(|id| secured.configure(id, "access.file = 'new.toml'"));
    secured.reload();
    assert_says(secured.cluster.text(1), r#"only after a restart","key":"access.file""#);
    (1..=3).for_each(|id| secured.configure(id, ""));
    assert_eq!(forgotten.receive(), None);
    assert_says(RawClient::open(secured.cluster.client(1), DEADLINE).unwrap_err(), "TLS only");

    let issue =
        |certs: &Certs| [certs.node(1), certs.node(2), certs.node(3), certs.client("orders")];
    let mut folders: [PathBuf; 4] = Default::default();
    for _ in 0..100 {
        folders = issue(&secured.certs);
        secured.reload();
        wait_for_certificates(&secured);
    }

    let new = Certs::new();
    let new_folders = issue(&new);
    let both = text(&secured.certs.path("ca.crt")) + &text(&new.path("ca.crt"));
    folders.iter().for_each(|folder| write_private(&folder.join("ca.crt"), &both));
    secured.reload();
    let replace = |file| {
        for (from, to) in new_folders.iter().zip(&folders) {
            write_private(&to.join(file), &text(&from.join(file)));
        }
    };
    ["tls.crt", "tls.key"].into_iter().for_each(replace);
    // Without a signal this time. Then the files are old enough for the client, too.
    wait_for_certificates(&secured);
    replace("ca.crt");
    let old = secured.certs.client("old");
    write_private(&old.join("ca.crt"), &both);
    until("the old authority counts no more", DEADLINE, || {
        (1..=3).all(|id| knock(secured.cluster.client(id), &old, None).is_err())
    });
    // All connections are made anew, with the new authority.
    (1..=3).for_each(|id| restart(&mut secured, id));

    let count = counter.stop(&runtime);
    let log = printed(&run(loglog_as(&secured.endpoints(), &orders).arg("read")));
    assert!(log.lines().map(|line| line.trim().parse::<u64>().unwrap()).eq(0..count));
}

#[test]
fn n23_a_cluster_whose_certificates_end_goes_on_and_takes_no_new_connections() {
    let runtime = Runtime::new().unwrap();
    let mut secured = Secured::start("");
    secured.leader();
    let orders = secured.certs.client("orders");
    // After an election a client could not connect anew, so it has a connection to each node.
    let mut clients = [1, 2, 3].map(|id| known(secured.cluster.client(id), &orders));
    let monitor = runtime.block_on(client(secured.cluster.client(1), &orders));
    let is_troubled = |words: &str| {
        runtime.block_on(monitor.status()).unwrap().trouble.is_some_and(|it| it.contains(words))
    };
    until("all nodes are linked", DEADLINE, || {
        (1..=3).all(|id| secured.cluster.text(id).matches("linked to a peer").count() >= 2)
    });
    let ends = SystemTime::now() + Duration::from_secs(15);
    for id in 1..=3 {
        let mut params = params(&[&format!("node-{id}.{CLUSTER}.loglog"), "node.loglog"]);
        params.not_after = ends.into();
        secured.certs.odd(&format!("node-{id}"), &params);
    }
    secured.reload();
    until("it warns", DEADLINE, || is_troubled("certificate ends within a day"));
    until("they have ended", DEADLINE, || {
        is_troubled("certificate has ended") && SystemTime::now() > ends + Duration::from_secs(1)
    });
    // As our client does. A follower could not open a connection to fetch it.
    let payload = [7; 5000];
    for (client, writer) in &mut clients {
        let upload = Upload::one(*writer, Sequence::new(1), payload.to_vec().into());
        assert_eq!(client.ask(RequestBody::Upload(upload)), ResponseBody::Uploaded);
    }
    until("an append is acknowledged", DEADLINE, || {
        clients.iter_mut().any(|(client, writer)| {
            let answer = client.ask(append(*writer, 1, &payload));
            matches!(answer, ResponseBody::Appended(_))
        })
    });
    let refused = run(loglog_as(&secured.endpoints(), &orders).arg("end"));
    assert_says(says(&refused), "the certificate of the node ended on");

    secured.cluster.stop(3);
    secured.cluster.launch(3);
    assert_eq!(secured.cluster.ended(3).code(), Some(2));
    assert_says(secured.cluster.text(3), "issue a new one");
    secured.certs.node(3);
    secured.cluster.restart(3);
    until("both sides say why", DEADLINE, || {
        secured.cluster.text(3).contains("the certificate of the node ended on")
            && secured.cluster.text(1).contains("says that our certificate has ended")
    });
}
