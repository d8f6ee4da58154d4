//! Two of three machines are lost: the third one's log goes on as a new cluster, which grows again.

use std::process::{Command, Stdio};
use std::time::Duration;

use loglog_integration_tests::appender::{Appender, check_log, payload};
use loglog_integration_tests::cluster::final_log;
use loglog_integration_tests::daemon::{Daemon, DaemonOptions};
use loglog_integration_tests::layout::NodeLocation;
use loglog_integration_tests::{Cluster, RawClient, within};
use loglog_proto::request::RequestBody;
use loglog_proto::response::ResponseBody;
use serde_json::Value;

use crate::kit::LOGLOGD;

const DEADLINE: Duration = Duration::from_secs(30);

fn append(appender: &mut Appender, writer: u64, count: u64) {
    for _ in 0..count {
        let payload = payload(writer, appender.upcoming().get());
        appender.append(&[payload], DEADLINE);
    }
}

fn loglog(arguments: &[&str]) -> (Option<i32>, String, String) {
    let mut command = Command::new(crate::kit::LOGLOG);
    let output = command.args(arguments).stdin(Stdio::null()).output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code(), text(output.stdout), text(output.stderr))
}

fn end(node: &Daemon) -> loglog_proto::Offset {
    match RawClient::connect(node.address()).ask(RequestBody::End { linearizable: false }) {
        ResponseBody::End { end, .. } => end,
        other => panic!("{other:?}"),
    }
}

#[test]
fn the_log_of_the_last_machine_goes_on_as_a_new_cluster() {
    let mut old = Cluster::start(LOGLOGD, 3);
    let mut before = Appender::new(1, old.clients());
    append(&mut before, 1, 200);
    let _agreed = old.converge();
    let survivor = old.follower();
    let (dir, new) = (old.data(survivor), tempfile::tempdir().unwrap());
    let (dir, to) = (dir.to_str().unwrap(), new.path().join("data"));
    let to = to.to_str().unwrap();
    for lost in old.ids().filter(|id| *id != survivor).collect::<Vec<_>>() {
        old.kill(lost);
        old.wipe(lost);
    }

    let (code, _, words) = loglog(&["recover", dir, to]);
    assert!(code == Some(1) && words.contains("stop it first"), "its node still runs: {words}");
    old.stop(survivor);
    let (code, made, words) = loglog(&["recover", "--json", dir, to]);
    assert_eq!(code, Some(0), "{words}");
    let made: Value = serde_json::from_str(&made).unwrap();
    let cluster = made["cluster"].as_str().unwrap();

    let options = |id: u32, dir: &str, place: &NodeLocation| {
        let options = DaemonOptions::new(LOGLOGD, dir).set(&format!("node.id={id}"));
        options
            .set(&format!("listen.peer={}", place.peer))
            .set(&format!("listen.client={}", place.client))
    };
    let place = NodeLocation::here();
    let node = options(survivor, to, &place).start();
    let mut after = Appender::new(2, vec![node.address().to_owned()]);
    append(&mut after, 2, 50);
    let log = final_log(survivor, node.address(), end(&node));
    let appenders = [before, after];
    assert_eq!(
        check_log(vec![log], &appenders),
        250,
        "all that was acknowledged is there, and it goes on"
    );

    // What the command says comes next.
    let (joining, empty) = (NodeLocation::here(), new.path().join("joining"));
    let id = survivor + 10;
    let options = options(id, empty.to_str().unwrap(), &joining);
    let NodeLocation { peer, client, .. } = &place;
    let members = format!("cluster.nodes=[{{id={survivor},peer={peer:?},client={client:?}}}]");
    let options = options.set("cluster.join=true").set(&members);
    let other = options.set(&format!("cluster.id={cluster}")).start();
    let id = id.to_string();
    let add = ["members", "add", &id, "--peer", &joining.peer, "--client", &joining.client];
    let (code, _, words) = loglog(&[&["--endpoints", node.address()], &add[..]].concat());
    assert_eq!(code, Some(0), "{words}");
    let caught_up = || (end(&other) >= end(&node)).then_some(());
    within("the new member has the log", DEADLINE, caught_up);
}
