//! HTTP gateways of 0.2.0 before and after the switch to version 4 of the store.

use std::fs;
use std::path::Path;
use std::process::Command;

use loglog_integration_tests::daemon::signal;
use loglog_integration_tests::layout::reserve_port;
use loglog_integration_tests::{DaemonOptions, http, until};

use super::{DEADLINE, programs_of};
use crate::kit::gateway::users::{listed, producing, signed, write_users};
use crate::kit::gateway::{Gateway, Http, loglog, program};

fn health(gateway: &Gateway) -> String {
    http::get(gateway.address(), "/health/ready").body
}

fn stop(mut gateway: Gateway) {
    signal(gateway.process.0.id(), "TERM");
    gateway.process.0.wait().unwrap();
}

#[test]
fn gateways_of_0_2_0_run_beside_new_ones_until_the_switch_and_apply_nothing_after_it() {
    let Some(released) = programs_of("7024e5a0") else { return };
    let (dir, new) = (tempfile::tempdir().unwrap(), program("loglogd").with_file_name(""));
    let (dir, address) = (dir.path(), format!("127.0.0.1:{}", reserve_port()));
    let node = |programs: &Path| {
        let options = DaemonOptions::new(programs.join("loglogd"), dir.join("node"));
        options.set("listen.peer=").set(&format!("listen.client={address}")).start()
    };
    let launch = |programs: &Path, data: &str| {
        let command = Command::new(programs.join("loglog-streams"));
        Gateway::launch(command, dir, &address, &format!("--access access --data {data}"))
    };
    let start = |programs: &Path, data: &str| launch(programs, data).unwrap();
    write_users(dir);
    let (blue, anna, bert) = (listed("blue"), signed("anna"), signed("bert"));
    let post = |gateway: &Gateway, user: &str, sequence, body| {
        gateway.ask("POST", "room", &producing(user, 0, sequence), body).status
    };
    let read = |gateway: &Gateway, name| gateway.ask("GET", name, &blue, "").body;
    let with_senders = format!("{blue}stream-senders: true\r\n");
    let fork = format!("{}stream-forked-from: /v1/stream/prices\r\n", listed("reader"));

    // Level 4: side by side, and each program on the other's folder.
    let first_node = node(&released);
    let old = start(&released, "a");
    assert_eq!(old.ask("PUT", "room", &blue, "").status, 201);
    assert_eq!(post(&old, &anna, 0, "0"), 200);
    first_node.stop();
    let second_node = node(&new);
    let beside = start(&new, "b");
    assert_eq!([post(&beside, &anna, 0, "0"), post(&beside, &anna, 1, "1")], [204, 200]);
    assert_eq!(beside.ask("PUT", "prices", &blue, "[7]").status, 201);
    assert_eq!(beside.ask("PUT", "own/1", &fork, "").status, 201);
    assert_eq!(beside.ask("DELETE", "prices", &blue, "").status, 204);
    assert_eq!([&old, &beside].map(|it| it.ask("PUT", "prices", &blue, "").status), [409; 2]);
    assert_eq!(beside.ask("PUT", "chat", &with_senders, "").status, 501);
    [old, beside].into_iter().for_each(stop);
    let (old, beside) = (start(&released, "b"), start(&new, "a"));
    assert_eq!([post(&old, &anna, 1, "1"), post(&old, &anna, 2, "2")], [204, 200]);
    assert_eq!([&old, &beside].map(|it| read(it, "room")), ["[0,1,2]"; 2]);

    // Level 5: the switch waits for the old gateway.
    until("both have reported", DEADLINE, || {
        let [status, _] = loglog(dir, &format!("status --endpoints {address}"));
        [&old, &beside].iter().all(|it| status.contains(it.address()))
    });
    loglog(dir, &format!("upgrade --endpoints {address}"));
    until("health names the old gateway", DEADLINE, || health(&beside).contains(old.address()));
    assert_eq!(beside.ask("PUT", "chat", &with_senders, "").status, 501);
    // The next leader knows no gateway at first.
    second_node.stop();
    let _node = node(&new);
    until("the old gateway has reported again", DEADLINE, || {
        loglog(dir, &format!("status --endpoints {address}"))[0].contains(old.address())
    });
    assert_eq!(post(&old, &anna, 3, "3"), 200);
    stop(old);
    until("the switch", DEADLINE, || beside.ask("PUT", "chat", &with_senders, "1").status == 201);
    assert_eq!([post(&beside, &anna, 3, "3"), post(&beside, &anna, 4, "4")], [204, 200]);
    assert_eq!(post(&beside, &bert, 0, "5"), 200);
    assert_eq!(beside.ask("PUT", "prices", &blue, "[8]").status, 201);

    // An old gateway that comes back stops at the switch.
    let late = start(&released, "b");
    until("health names the late gateway", DEADLINE, || health(&beside).contains("serves nothing"));
    assert_eq!(http::get(late.address(), "/health/ready").status, 503);
    assert_eq!(late.ask("GET", "room", &blue, "").status, 503);
    stop(late);
    until("health is well", DEADLINE, || health(&beside).trim() == "ready");
    let expected = ["room", "chat", "prices", "own/1"].map(|it| read(&beside, it));
    assert_eq!(expected[0], "[0,1,2,3,4,5]");
    stop(beside);
    assert!(launch(&released, "a").err().unwrap().contains("version 4"));
    fs::remove_dir_all(dir.join("a")).unwrap();
    for gateway in ["a", "b"].map(|it| start(&new, it)) {
        assert_eq!(["room", "chat", "prices", "own/1"].map(|it| read(&gateway, it)), expected);
        assert_eq!([post(&gateway, &anna, 4, "4"), post(&gateway, &bert, 0, "5")], [204; 2]);
        let list = Http::connect(gateway.address()).unwrap().get("/streams", &blue);
        assert_eq!(list.unwrap().json::<Vec<serde_json::Value>>().len(), expected.len());
    }
}
