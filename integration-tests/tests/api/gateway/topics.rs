//! A topic's partition as a stream.

use bytes::Bytes;
use kafka_protocol::records::Record;
use loglog_integration_tests::http::get;
use loglog_integration_tests::layout::reserve_port;
use loglog_integration_tests::until;
use serde_json::{Value, json};

use crate::kit::daemon;
use crate::kit::gateway::{DEADLINE, Http, Response};
use crate::kit::kafka::scene::Scene;
use crate::kit::kafka::wire::{Connection, batch, record, text};

fn offsets(response: &Response) -> Vec<i64> {
    response.json::<Vec<Value>>().iter().map(|it| it["offset"].as_i64().unwrap()).collect()
}

#[test]
fn a_partition_shows_its_committed_records_as_json() {
    let dir = tempfile::tempdir().unwrap();
    let [kafka, streams] = [(); 2].map(|()| format!("127.0.0.1:{}", reserve_port()));
    let options = daemon(&dir).set(&format!("kafka.listen={kafka}")).set("kafka.group_delay=0s");
    let options = options.set("kafka.topic_defaults=['max.message.bytes=2000000']");
    let node = options.set(&format!("streams.listen={streams}")).start();
    for list in ["/api/kafka/topics", "/api/streams/streams"] {
        until(list, DEADLINE, || get(node.admin(), list).status == 200);
    }
    let scene = Scene::set_up(&mut Connection::open(&kafka), "t");
    let produce = |records: Vec<Record>| {
        let answer = Connection::open(&kafka).ask(9, &scene.produce(1, batch(records)));
        assert_eq!(answer.responses[0].partition_responses[0].error_code, 0, "{answer:?}");
    };
    let read = |path: &str| {
        Http::connect(&streams).unwrap().get(&format!("/v1/topic/{path}"), "").unwrap()
    };
    let next = |it: &Response| it.header("stream-next-offset").unwrap().to_owned();

    let mut odd = Record { timestamp: 7, key: None, ..record("", "é\n\"") };
    odd.headers.insert(text("h"), Some(Bytes::from_static(b"\xff")));
    produce(vec![odd]);
    produce(vec![scene.in_transaction(record("k", "aborted"))]);
    produce(vec![record("k", "held back")]);
    let first = read("t/1");
    let headers = json!([["h", { "base64": "/w==" }]]);
    let shown =
        json!({ "offset": 0, "time": 7, "key": null, "value": "é\n\"", "headers": headers });
    assert_eq!(first.json::<Vec<Value>>(), [shown]);
    std::thread::scope(|scope| {
        let polling = scope.spawn(|| read(&format!("t/1?live=long-poll&offset={}", next(&first))));
        assert_eq!(Connection::open(&kafka).ask(3, &scene.end(false)).error_code, 0);
        assert_eq!(offsets(&polling.join().unwrap()), [2]);
    });
    for (count, expected) in [(0, &[][..]), (1, &[2]), (2, &[0, 2]), (9, &[0, 2])] {
        assert_eq!(offsets(&read(&format!("t/1?last={count}"))), expected);
    }

    let mut page = read("t/1?offset=now");
    produce(vec![record("k", &"x".repeat(100_000)); 5]);
    produce(vec![record("k", &"x".repeat(1 << 20))]);
    for (expected, is_last) in [([4, 5, 6], false), ([7, 8, 9], true)] {
        page = read(&format!("t/1?offset={}", next(&page)));
        assert_eq!(offsets(&page), expected);
        assert_eq!(page.header("stream-up-to-date").is_some(), is_last);
    }
    assert_eq!(page.json::<Value>()[2]["omitted_bytes"], (1 << 20) + 1);

    let (mut older, mut pages) = (Some(next(&page)), Vec::new());
    while let Some(before) = older {
        let page = read(&format!("t/1?last=8&before={before}"));
        assert_eq!(next(&page), before);
        older = page.header("stream-previous-offset").map(str::to_owned);
        pages.insert(0, offsets(&page));
    }
    assert_eq!(pages.concat(), [0, 2, 4, 5, 6, 7, 8, 9]);
    assert!(pages.len() > 1 && read("t/1?last=1").header("stream-previous-offset").is_some());

    // The scene has deleted the first record of partition 0.
    assert_eq!(offsets(&read("t/0?offset=-1")), [1, 2]);
    let at = |offset| read(&format!("t/0?offset={}_{offset}", &next(&first)[..16])).status;
    assert_eq!([0, 3, 4].map(at), [410, 200, 400]);
    assert_eq!(
        ["t/0?offset=1_1", "t/2", "u/0", "t"].map(|it| read(it).status),
        [410, 404, 404, 404]
    );
}
