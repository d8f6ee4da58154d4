//! A cluster that a release has left at level 2 gets seals only by `loglog upgrade`.

use loglog::block_on;
use loglog_integration_tests::until;

use super::Release;
use super::stored::Stored;
use crate::kit::archives::{
    DEADLINE, Scratch, append, command, ends_with, entries, files, run, start,
};

#[test]
fn level_2_advises_the_upgrade_after_which_the_last_entry_expires() {
    let release = Release::all().into_iter().find(|it| it.name == "a7ca1932").unwrap();
    let (stored, dir) = (Stored::unpack(&release, "node-stopped"), Scratch::new());
    std::fs::rename(stored.path("1"), dir.path("data")).unwrap();
    let settings = ["cluster.id=10910910910910ab", "raft.tick=10 ms", "keep.age_max=1 s"];
    let (node, log) = dir.node("data", &settings);
    let at = node.address();
    let first = append(&log, 0..1);
    let newest = files(dir.path("data"), ".seg").pop();
    block_on(log.set_cursor("reader", first)).unwrap();
    run!(0, "names release reader --endpoints {at}");
    assert_eq!(files(dir.path("data"), ".seg").pop(), newest, "nothing is sealed");
    until("the operator is told", DEADLINE, || {
        node.records().iter().any(|it| it["msg"].to_string().contains("`loglog upgrade`"))
    });
    until("all is well", DEADLINE, || {
        command(&format!("status --check --endpoints {at}")).output().unwrap().status.success()
    });

    run!(0, "upgrade --endpoints {at}");
    let end = append(&log, 1..2);
    block_on(log.set_cursor("reader", end)).unwrap();
    until("all entries are trimmed", DEADLINE, || start(&log) == end.get());
    assert!(entries(&log).is_empty());
}
