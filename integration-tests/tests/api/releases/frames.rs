//! Today's node answers the requests of a release's clients as that release's node did.
//!
//! `integration-tests/releases/tools/frames.py` describes the record.

use std::collections::HashMap;
use std::mem::discriminant;

use loglog_integration_tests::RawClient;
use serde_json::Value;

use super::facts::assert_none_lost;
use super::message_pack::{decode, encode_number};
use super::stored::Stored;
use super::{DEADLINE, Release, check_each, elements, from_hex, pairs, text};

/// The bytes of a request, with today's number for each `{name}`.
fn request(template: &str, numbers: &HashMap<String, Value>) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    for (part, is_name) in template.split(['{', '}']).zip([false, true].into_iter().cycle()) {
        bytes.extend(if is_name {
            encode_number(numbers.get(part)?.as_u64()?)
        } else {
            from_hex(part)
        });
    }
    Some(bytes)
}

/// The paths at which two answers differ. Maps may gain keys. At and below `varying` paths only the
/// types count.
fn differences(path: &str, then: &Value, now: &Value, varying: &[&str]) -> Vec<String> {
    let varies = varying.iter().any(|it| format!("{path}/").starts_with(&format!("{it}/")));
    let inner = |step: &str, then, now| differences(&format!("{path}/{step}"), then, now, varying);
    match (then, now) {
        (Value::Object(then), Value::Object(now)) => (then.iter())
            .flat_map(|(key, then)| match now.get(key) {
                Some(now) => inner(key, then, now),
                None => vec![format!("{path}/{key} is gone")],
            })
            .collect(),
        (Value::Array(then), Value::Array(now)) if varies || then.len() == now.len() => {
            let both = then.iter().zip(now).enumerate();
            both.flat_map(|(index, (then, now))| inner(&index.to_string(), then, now)).collect()
        }
        _ if then == now => Vec::new(),
        _ if varies && (then.is_null() || discriminant(then) == discriminant(now)) => Vec::new(),
        _ => vec![format!("{path} was {then}, and is {now}")],
    }
}

/// Compares an answer with the recorded one, and learns the numbers that it names.
fn judge(exchange: &Value, now: &Value, numbers: &mut HashMap<String, Value>) -> Vec<String> {
    let then = decode(&mut &from_hex(text(&exchange["answer"]))[..]);
    let named = pairs(&exchange["names"]).map(|(path, _)| path);
    let varying: Vec<_> = elements(&exchange["varies"]).iter().map(text).chain(named).collect();
    let mut found = differences("", &then, now, &varying);
    for (path, name) in pairs(&exchange["names"]) {
        let number = now.pointer(path).unwrap_or(&Value::Null);
        let known = numbers.entry(name.to_owned()).or_insert_with(|| number.clone());
        if known != number {
            found.push(format!("{path} is {number}, and not {name}, which is {known}"));
        }
    }
    found
}

#[test]
fn requests_get_the_answers_that_their_clients_know() {
    check_each(&Release::all(), |release| {
        let record = release.json("frames.json");
        let stored = Stored::unpack(release, text(&record["data"]));
        let running = stored.start();
        let mut client = RawClient::silent(running.endpoints());
        client.socket().set_read_timeout(Some(DEADLINE)).unwrap();
        let (mut numbers, mut lost) = (HashMap::new(), Vec::new());
        for exchange in elements(&record["exchanges"]) {
            // If a number is missing, `lost` says why.
            let Some(request) = request(text(&exchange["request"]), &numbers) else { continue };
            client.send_frame(&request);
            let what = text(&exchange["what"]);
            let frame = client.receive_frame().unwrap();
            let frame = frame.unwrap_or_else(|| panic!("{what} ends the connection; {lost:#?}"));
            let found = judge(exchange, &decode(&mut &frame[..]), &mut numbers);
            lost.extend(found.iter().map(|difference| format!("{what}: {difference}")));
        }
        assert_none_lost(&lost);
    });
}
