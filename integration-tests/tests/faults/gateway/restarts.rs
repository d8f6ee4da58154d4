//! A gateway builds its store only from the whole of one log.

use loglog_integration_tests::until;

use crate::kit::gateway::{DEADLINE, Gateway, TEXT, loglog, node, withhold};

#[test]
fn without_a_hold_a_store_is_made_only_from_the_whole_of_one_log() {
    let (dir, other_dir) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (node, other) = (node(dir.path()), node(other_dir.path()));
    let (dir, at) = (dir.path(), node.address());
    withhold(at);
    let gateway = Gateway::start(dir, at, "--cursor first").unwrap();
    gateway.ask("PUT", "s", TEXT, &"x".repeat(3 << 20));
    let [end, _] = loglog(dir, &format!("end --endpoints {at}"));
    until("the cursor has followed", DEADLINE, || {
        loglog(dir, &format!("names list --endpoints {at}"))[0].contains(end.trim())
    });
    drop(gateway);
    assert!(Gateway::start(dir, other.address(), "").err().unwrap().contains("another log"));
    loglog(dir, &format!("archive ./archive --endpoints {at}"));
    loglog(dir, &format!("trim --before end --endpoints {at}"));
    assert!(
        Gateway::start(dir, at, "--data new").err().unwrap().contains("name the log's archive")
    );
    for (endpoints, data) in [(at, ""), (&format!("./archive,{at}"), "--data new")] {
        let gateway = Gateway::start(dir, endpoints, data).unwrap();
        assert_eq!(gateway.ask("GET", "s", "", "").body.len(), 3 << 20);
    }
}
