//! Offsets and tags of data that a restore has lost, or a deletion.

use loglog_integration_tests::layout::reserve_port;
use loglog_integration_tests::until;

use crate::kit::archives::{Scratch, command, ends_with, run};
use crate::kit::gateway::{DEADLINE, Gateway, Http, JSON, Response, node};
use crate::kit::kafka::scene::Scene;
use crate::kit::kafka::wire::{Connection, batch, record};

fn next(response: &Response) -> &str {
    response.header("stream-next-offset").unwrap()
}

/// The headers of a request that needs the version which `response` has told, in both forms.
fn conditions(response: &Response) -> [String; 2] {
    [response.header("etag").unwrap(), next(response)].map(|it| format!("{JSON}if-match: {it}\r\n"))
}

fn forking(source: &str, offset: &str) -> String {
    format!("{JSON}stream-forked-from: /v1/stream/{source}\r\nstream-fork-offset: {offset}\r\n")
}

#[test]
fn every_kind_of_restore_refuses_lost_offsets_and_tags_for_good_and_keeps_earlier_ones() {
    let dir = Scratch::new();
    let start = |name: &str| {
        let (node, _) = dir.node(name, &[]);
        let data = format!("--data {name}-gateway");
        let gateway = Gateway::start(dir.0.path(), node.address(), &data).unwrap();
        (gateway, node)
    };
    let (gateway, node) = start("data");
    let first = gateway.ask("PUT", "chat", JSON, "[1]");
    let kept = gateway.ask("POST", "chat", JSON, "2");
    let [data, copy, url] = ["data", "copy", "archive"].map(|it| dir.path(it));
    run!(0, "backup {data} {copy}");
    run!(0, "archive {url} --endpoints {}", node.address());
    let lost = gateway.ask("POST", "chat", JSON, "3");
    let lost_stream = gateway.ask("PUT", "later", JSON, "[3]");
    drop((gateway, node));

    for (way, from) in [("backup", &copy), ("recover", &copy), ("restore", &url)] {
        ends_with(0, &mut command(&format!("{way} {from} {}", dir.path(way))));
        let (gateway, node) = start(way);
        let read = |gateway: &Gateway, stream: &str, after: &Response| {
            gateway.ask("GET", &format!("{stream}?offset={}", next(after)), "", "")
        };
        let beyond_the_end = read(&gateway, "chat", &lost).status;
        let [tag, offset] = conditions(&kept);
        assert_eq!(gateway.ask("GET", "chat", &offset, "").status, 200, "{way}");
        let same_length = gateway.ask("POST", "chat", &tag, "4");
        assert_eq!(same_length.status, 204, "{way}");
        gateway.ask("PUT", "later", JSON, "[4]");
        for (stream, lost) in [("chat", &lost), ("later", &lost_stream)] {
            for condition in conditions(lost) {
                assert_eq!(gateway.ask("POST", stream, &condition, "0").status, 412, "{way}");
            }
            let cached = format!("if-none-match: {}\r\n", lost.header("etag").unwrap());
            assert_eq!(gateway.ask("GET", stream, &cached, "").status, 200, "{way}");
            assert_eq!(read(&gateway, stream, lost).status, 410, "{way}");
        }
        assert_eq!(beyond_the_end, 410, "{way}");

        // Neither a later term nor a store from a checkpoint forgets it.
        drop((gateway, node));
        let (gateway, node) = start(way);
        let last = gateway.ask("POST", "chat", JSON, "5");
        assert!([&first, &kept, &same_length, &last].map(next).is_sorted_by(|a, b| a < b));
        let mut link = Http::connect(gateway.address()).unwrap();
        link.send("POST /clean HTTP/1.1\r\nhost: localhost\r\n\r\n").unwrap();
        assert_eq!(link.response().unwrap().status, 200);
        let fresh = Gateway::start(dir.0.path(), node.address(), &format!("--data {way}-new"));
        for gateway in [&gateway, &fresh.unwrap()] {
            let rests = [&first, &kept, &same_length].map(|it| read(gateway, "chat", it).body);
            assert_eq!(rests, ["[2,4,5]", "[4,5]", "[5]"], "{way}");
            for query in ["live=long-poll&offset", "live=sse&offset", "last=1&before"] {
                let refused = gateway.ask("GET", &format!("chat?{query}={}", next(&lost)), "", "");
                assert_eq!(refused.status, 410, "{way} {query}");
            }
        }
        let fork = |at| gateway.ask("PUT", "fork", &forking("chat", next(at)), "").status;
        assert_eq!([&lost, &same_length].map(fork), [400, 201], "{way}");
        assert_eq!(read(&gateway, "fork", &first).body, "[2,4]", "{way}");
        assert_eq!(read(&gateway, "fork", &lost).status, 410, "{way}");
    }
}

#[test]
fn an_offset_matches_no_empty_stream_and_no_fork_that_was_created_again() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(dir.path());
    let gateway = Gateway::start(dir.path(), node.address(), "").unwrap();
    let source = gateway.ask("PUT", "source", JSON, "[1]");
    let fork = forking("source", next(&source));
    for (headers, body) in [(JSON, ""), (&*fork, ""), (&*fork, "[2]")] {
        let old = gateway.ask("PUT", "s", headers, body);
        assert_eq!(gateway.ask("DELETE", "s", "", "").status, 204);
        let new = gateway.ask("PUT", "s", headers, body);
        for condition in conditions(&old) {
            assert_eq!(gateway.ask("POST", "s", &condition, "3").status, 412, "{condition}");
        }
        assert_eq!(next(&gateway.ask("GET", "s?offset=now", "", "")), next(&new));
        assert_eq!(gateway.ask("DELETE", "s", &conditions(&new)[1], "").status, 204);
    }

    // A fork has its source's offsets only up to its base.
    let beyond = gateway.ask("POST", "source", JSON, "8");
    gateway.ask("PUT", "s", &fork, "[2,3]");
    let read = |after| gateway.ask("GET", &format!("s?offset={}", next(after)), "", "");
    assert_eq!((read(&source).body.as_str(), read(&beyond).status), ("[2,3]", 410));
}

#[test]
fn a_restore_refuses_the_offsets_of_lost_records_of_a_topic() {
    let dir = Scratch::new();
    let [kafka, streams] = [(); 2].map(|()| format!("127.0.0.1:{}", reserve_port()));
    let start = |name: &str| {
        let settings = [format!("kafka.listen={kafka}"), format!("streams.listen={streams}")];
        let (node, _) = dir.node(name, &[&settings[0], &settings[1]]);
        for address in [&kafka, &streams] {
            until("a gateway", DEADLINE, || {
                let answer = Http::connect(address).and_then(|mut it| it.get("/health/ready", ""));
                answer.is_ok_and(|it| it.status == 200)
            });
        }
        node
    };
    let scene = Scene::named("t");
    let read = |offset: &str| {
        let path = format!("/v1/topic/t/0?offset={offset}");
        Http::connect(&streams).unwrap().get(&path, "").unwrap()
    };
    let produce = |value: &str| {
        let request = scene.produce(0, batch([record("k", value)]));
        let answer = Connection::open(&kafka).ask(9, &request);
        assert_eq!(answer.responses[0].partition_responses[0].error_code, 0, "{answer:?}");
        read("now")
    };
    let node = start("data");
    Connection::open(&kafka).ask(7, &scene.create("delete"));
    let kept = produce("kept");
    run!(0, "backup {} {}", dir.path("data"), dir.path("copy"));
    let lost = produce("lost");
    drop(node);

    run!(0, "backup {} {}", dir.path("copy"), dir.path("restored"));
    let _node = start("restored");
    let beyond_the_end = read(next(&lost)).status;
    let [new, _] = ["next", "last"].map(produce);
    assert_eq!([beyond_the_end, read(next(&lost)).status], [410; 2]);
    let count = |after| read(next(after)).json::<Vec<serde_json::Value>>().len();
    assert_eq!([&kept, &new].map(count), [2, 1]);
}
