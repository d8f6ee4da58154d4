//! Generates the reference of metrics from a running leader and running gateways. All have
//! certificates, since some metrics exist only then.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::Command;

use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    GroupId, MetadataRequest, OffsetCommitRequest, RequestHeader, TopicName,
};
use kafka_protocol::protocol::{Encodable as _, Request};
use loglog_integration_tests::openmetrics::Exposition;
use loglog_integration_tests::within;
use rustls::{ClientConnection, StreamOwned};

use super::reference::Reference;
use crate::kit::access::{Certs, Secured, config};
use crate::kit::admin_metrics::scrape;
use crate::kit::gateway::{DEADLINE, Gateway, node, program};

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

fn connect(certs: &Certs, address: &str) -> StreamOwned<ClientConnection, TcpStream> {
    let config = config(&certs.path("gateway"), &[]);
    let tls = ClientConnection::new(config, "127.0.0.1".try_into().unwrap()).unwrap();
    let tcp = TcpStream::connect(address).unwrap();
    tcp.set_read_timeout(Some(DEADLINE)).unwrap();
    StreamOwned::new(tls, tcp)
}

/// The body of a gateway's answer.
fn get(certs: &Certs, address: &str, path: &str) -> String {
    let mut stream = connect(certs, address);
    let request = format!("GET {path} HTTP/1.1\r\nhost: 127.0.0.1\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).unwrap();
    let lines = BufReader::new(stream).lines().map_while(Result::ok);
    lines.skip_while(|it| !it.is_empty()).skip(1).map(|it| it + "\n").collect()
}

/// A metric with labels is listed only after its first use, so `exercise` uses the gateway first.
fn of_a_gateway(name: &str, exercise: fn(&Certs, &str)) -> Exposition {
    let certs = Certs::new();
    certs.make(&["client", "gateway", "127.0.0.1"]);
    let dir = certs.path("");
    let (node, command) = (node(&dir), Command::new(program(name)));
    let gateway = Gateway::launch(command, &dir, node.address(), "--serve-tls gateway").unwrap();
    let address = gateway.url.trim_start_matches("https://");
    exercise(&certs, address);
    let text = get(&certs, address, "/metrics");
    Exposition::parse(&text).unwrap_or_else(|problem| panic!("{problem}\n{text}"))
}

fn ask_for_a_stream(certs: &Certs, address: &str) {
    get(certs, address, "/v1/stream/missing");
}

/// Sends a request without a client id, and waits until its answer begins.
fn ask<R: Request>(mut stream: impl Read + Write, request: &R) {
    const VERSION: i16 = 2;
    let header = RequestHeader::default().with_request_api_key(R::KEY);
    let mut frame = bytes::BytesMut::new();
    header.with_request_api_version(VERSION).encode(&mut frame, 1).unwrap();
    request.encode(&mut frame, VERSION).unwrap();
    stream.write_all(&u32::try_from(frame.len()).unwrap().to_be_bytes()).unwrap();
    stream.write_all(&frame).unwrap();
    stream.read_exact(&mut [0; 4]).unwrap();
}

/// Partition 0 gives the group a lag. Partition 1 does not exist, which gives an error.
fn commit_offsets(certs: &Certs, address: &str) {
    let name = TopicName("topic".into());
    let topic = MetadataRequestTopic::default().with_name(Some(name.clone()));
    ask(connect(certs, address), &MetadataRequest::default().with_topics(Some(vec![topic])));
    let both = [0, 1].map(|it| OffsetCommitRequestPartition::default().with_partition_index(it));
    let topic = OffsetCommitRequestTopic::default().with_name(name).with_partitions(both.into());
    let commit = OffsetCommitRequest::default().with_group_id(GroupId("group".into()));
    ask(connect(certs, address), &commit.with_topics(vec![topic]));
}

#[test]
fn the_page_is_current() {
    let mut page = Reference::default();
    for (title, metrics) in [
        ("Node", of_a_leader()),
        ("HTTP gateway", of_a_gateway("loglog-streams", ask_for_a_stream)),
        ("Kafka gateway", of_a_gateway("loglog-kafka", commit_offsets)),
    ] {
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
