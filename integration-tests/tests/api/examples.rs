//! The quick examples.

use loglog_sim::{Host, check};
use rand::seq::IndexedRandom as _;

use crate::kit::examples::{has, key_value_tells, run};

// Only their state machines are used. That of `bank` has a mistake on purpose.
#[allow(dead_code)]
#[path = "../../../examples/key_value.rs"]
mod key_value;
#[allow(dead_code, clippy::duplicate_mod)]
#[path = "../../../examples/work_queue.rs"]
mod work_queue;

/// Appends commands of both examples, with arbitrary bytes as their arguments.
async fn arbitrary_commands(host: Host) -> Result<(), Box<dyn std::error::Error>> {
    let pieces = [&b"\n"[..], b"\r", b" ", b"\"", b"\\", b"\0", b"\xff", b"\xc3\xa9", b"7", b"a"];
    let text = || -> Vec<u8> {
        let piece = |_| pieces.choose(&mut rand::rng()).unwrap().iter().copied();
        (0..rand::random_range(0..5)).flat_map(piece).collect()
    };
    host.log.append([&b"kv set "[..], &text(), b" ", &text()].concat()).await?;
    let job = host.log.append([&b"queue job "[..], &text()].concat()).await?.offset;
    let claim = host.log.append(format!("queue claim {job} 0")).await?.offset;
    host.log.append(format!("queue done {job} {claim}")).await?;
    host.log.append(text()).await?;
    Ok(())
}

#[test]
fn snapshots_of_the_examples_hold_any_payload() {
    check(key_value::Pairs::default).program(arbitrary_commands).run(0..1);
    check(work_queue::Queue::default).program(arbitrary_commands).run(0..1);
}

#[test]
fn key_value() {
    key_value_tells(&run("key_value", None));
}

#[test]
fn audit_trail() {
    let said = run("audit_trail", None);
    has(
        &said,
        &[
            "Lz4: 1000 events",
            "a reader stops: ",
            "200 events are undamaged",
            "is not what was packed",
        ],
    );
}

#[test]
fn bank() {
    has(&run("bank", None), &["the snapshot does not hold the whole state", "with all events: "]);
}
