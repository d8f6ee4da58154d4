//! Generates the reference of metrics from a running leader and a running gateway. Both have
//! certificates, since some metrics exist only then.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;

use loglog_integration_tests::openmetrics::Exposition;
use loglog_integration_tests::within;
use rustls::{ClientConnection, StreamOwned};

use super::reference::Reference;
use crate::kit::access::{Certs, Secured, config};
use crate::kit::admin_metrics::scrape;
use crate::kit::gateway::{DEADLINE, Gateway, node};

fn of_a_leader() -> Exposition {
    let Secured { cluster, certs: _certs } = Secured::start("access.open = true");
    let complete = || {
        let (text, metrics) = scrape(&cluster.admin(cluster.leader().0));
        // The labels of a passing trouble would make the page differ from run to run.
        let is_calm = !text.contains("\nloglog_trouble{");
        (is_calm && text.contains("\nloglog_peer_lag_bytes{")).then_some(metrics)
    };
    within("a healthy leader reports its peers", DEADLINE, complete).0
}

fn of_a_gateway() -> Exposition {
    let certs = Certs::new();
    certs.make(&["client", "gateway", "127.0.0.1"]);
    let dir = certs.path("");
    let node = node(&dir);
    let gateway = Gateway::start(&dir, node.address(), "--serve-tls gateway").unwrap();
    let get = |path: &str| {
        let config = config(&certs.path("gateway"), &[]);
        let tls = ClientConnection::new(config, "127.0.0.1".try_into().unwrap()).unwrap();
        let tcp = TcpStream::connect(gateway.address()).unwrap();
        tcp.set_read_timeout(Some(DEADLINE)).unwrap();
        let mut stream = StreamOwned::new(tls, tcp);
        let request =
            format!("GET {path} HTTP/1.1\r\nhost: 127.0.0.1\r\nconnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).unwrap();
        let lines = BufReader::new(stream).lines().map_while(Result::ok);
        lines.skip_while(|it| !it.is_empty()).skip(1).map(|it| it + "\n").collect::<String>()
    };
    // Responses are listed only after the first one.
    get("/v1/stream/missing");
    let text = get("/metrics");
    Exposition::parse(&text).unwrap_or_else(|problem| panic!("{problem}\n{text}"))
}

#[test]
fn the_page_is_current() {
    let mut page = Reference::default();
    for (title, metrics) in [("Node", of_a_leader()), ("Gateway", of_a_gateway())] {
        page.heading(2, title);
        page.table(&["Metric", "Type", "Meaning"]);
        for (name, family) in &metrics.families {
            let suffix = match family.kind.as_str() {
                "counter" => "_total",
                "info" => "_info",
                _ => "",
            };
            let labels: BTreeSet<&String> =
                family.samples.iter().flat_map(|it| it.1.keys()).collect();
            let mut meaning = family.help.clone();
            for label in labels.into_iter().filter(|label| *label != "le") {
                meaning += &format!(" Label: `{label}`.");
            }
            page.row(&[&format!("`{name}{suffix}`"), &family.kind, &meaning]);
        }
    }
    page.check("docs/reference/metrics.md");
}
