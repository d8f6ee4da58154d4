//! Directories that are put back from older copies, and what was acknowledged meanwhile
//! (S38, S39, S40).
//!
//! Each test has its own mishap; after all of them the same holds: no two nodes show
//! different bytes at one offset and call themselves ready, and nothing is lost that
//! was acknowledged afterwards.

use std::fs;
use std::io::{Seek, Write};
use std::path::{Path, PathBuf};
use std::process::Command;

use loglog_integration_tests::appender::{Appender, check_log, payload};
use loglog_integration_tests::cluster::Cluster;
use loglog_integration_tests::http::get;
use loglog_integration_tests::raw::RawClient;
use loglog_integration_tests::wait::{until, within};
use loglog_proto::error::Code;
use loglog_proto::request::{Read, RequestBody};
use loglog_proto::response::Status;
use loglog_proto::{Offset, Sequence};

use crate::kit::forks::{DEADLINE, copy};
use crate::kit::{LOGLOGD, loglog};

/// Appends so many more.
fn append(appender: &mut Appender, count: u64) {
    let first = appender.upcoming().get();
    let payloads: Vec<_> = (first..first + count).map(|sequence| payload(1, sequence)).collect();
    appender.append(&payloads, DEADLINE);
}

/// Puts the copy in the place of a node's directory: new files.
pub(crate) fn put_back(cluster: &Cluster, id: u32, copied: &Path) {
    cluster.wipe(id);
    copy(copied, &cluster.data(id));
}

/// The same, but as a snapshot of the disk does: the files are those that they were.
pub(crate) fn revert(cluster: &Cluster, id: u32, copied: &Path) {
    let dir = cluster.data(id);
    for file in fs::read_dir(&dir).unwrap().map(|file| file.unwrap().path()) {
        if !copied.join(file.file_name().unwrap()).exists() {
            fs::remove_file(file).unwrap();
        }
    }
    for file in fs::read_dir(copied).unwrap().map(|file| file.unwrap().path()) {
        let bytes = fs::read(&file).unwrap();
        let there = dir.join(file.file_name().unwrap());
        let mut there =
            fs::OpenOptions::new().write(true).create(true).truncate(true).open(there).unwrap();
        there.write_all(&bytes).unwrap();
    }
}

/// Waits until a node has tried to be elected several times, or has said that it may not
/// vote: nobody leads.
fn nobody_leads(cluster: &Cluster, candidate: u32) {
    let campaigns = || {
        let records = cluster.records(candidate);
        records
            .iter()
            .filter(|it| it["msg"].as_str().unwrap_or_default().contains("pre-candidate"))
            .count()
    };
    let before = campaigns();
    until("some elections that nobody wins", DEADLINE, || campaigns() >= before + 3);
    for id in cluster.ids().filter(|id| cluster.is_up(*id)) {
        assert_eq!(
            cluster.status(id).and_then(|status| status.leader),
            None,
            "node {id} follows somebody"
        );
    }
}

fn converged(cluster: &Cluster, appender: Appender, count: usize) {
    let (end, _) = cluster.converge();
    assert_eq!(check_log(cluster.final_logs(end), &[appender]), count);
    cluster.assert_identical_files(end);
}

#[test]
fn s39_a_directory_put_back_from_a_copy_helps_nobody_to_lead_who_lacks_what_was_acknowledged() {
    let mut cluster = Cluster::start(LOGLOGD, 3);
    let mut appender = Appender::new(1, cluster.clients());
    append(&mut appender, 20);
    let _ = cluster.converge();
    let copies = tempfile::tempdir().unwrap();
    cluster.stop(3);
    copy(&cluster.data(3), copies.path());
    cluster.restart(3);

    // With the others there it catches up, and votes like any other again.
    append(&mut appender, 50);
    cluster.stop(3);
    put_back(&cluster, 3, copies.path());
    cluster.restart(3);
    // Though nothing is appended meanwhile.
    let is_well = |it: Status| it.leader.is_some() && it.trouble.is_none();
    until("it is up to date", DEADLINE, || cluster.status(3).is_some_and(is_well));
    append(&mut appender, 10);

    // Now node 1 alone has what it had acknowledged with the help of node 3.
    let _ = cluster.converge();
    cluster.stop(2);
    append(&mut appender, 100);
    cluster.stop(3);
    cluster.stop(1);
    put_back(&cluster, 3, copies.path());
    cluster.launch(2);
    cluster.launch(3);
    cluster.all_serve();
    nobody_leads(&cluster, 2);
    let health = get(&cluster.admin(3), "/health/ready");
    assert_eq!(health.status, 503);
    let trouble = cluster.status(3).unwrap().trouble.unwrap();
    assert!(trouble.contains("this directory is a copy"), "{trouble}");

    cluster.restart(1);
    append(&mut appender, 20);
    converged(&cluster, appender, 200);
}

#[test]
fn s39_a_copy_goes_on_without_a_lost_node_if_the_loss_is_accepted() {
    let mut cluster = Cluster::start(LOGLOGD, 3);
    let mut appender = Appender::new(1, cluster.clients());
    append(&mut appender, 20);
    let _ = cluster.converge();
    let copies = tempfile::tempdir().unwrap();
    for id in cluster.ids() {
        cluster.stop(id);
    }
    copy(&cluster.data(3), copies.path());
    put_back(&cluster, 3, copies.path());
    // Node 1 is gone for good.
    // The copy waits for it for 30 election timeouts, so these are short.
    let tick = "LOGLOGD_RAFT__TICK=25 ms";
    cluster.launch_under(2, &["env", tick]);
    cluster.launch_under(3, &["env", tick, "LOGLOGD_DATA__ACCEPT_LOSS=true"]);
    cluster.all_serve();
    let leads = |id| cluster.status(id).is_some_and(|status| status.leader.is_some());
    until("one of them leads", 5 * DEADLINE, || leads(2) || leads(3));
    append(&mut appender, 10);
}

#[test]
fn s39_copies_of_all_nodes_go_on_from_the_newest() {
    let mut cluster = Cluster::start(LOGLOGD, 3);
    let mut appender = Appender::new(1, cluster.clients());
    let copies = tempfile::tempdir().unwrap();
    let of = |id: u32| -> PathBuf { copies.path().join(id.to_string()) };
    for id in cluster.ids() {
        append(&mut appender, 30);
        let _ = cluster.converge();
        cluster.stop(id);
        copy(&cluster.data(id), &of(id));
        cluster.restart(id);
    }
    for id in cluster.ids() {
        cluster.stop(id);
        put_back(&cluster, id, &of(id));
    }
    for id in [1, 2] {
        cluster.launch(id);
    }
    cluster.all_serve();
    until("it knows that it is a copy", DEADLINE, || cluster.says(1, "this directory is a copy"));
    let leaders = || cluster.ids().filter_map(|id| cluster.status(id)?.leader).count();
    assert_eq!(leaders(), 0);
    cluster.restart(3);
    append(&mut appender, 10);
    converged(&cluster, appender, 100);
}

#[test]
fn s39_copies_from_before_other_members_came_neither_lead_nor_vote() {
    let mut cluster = Cluster::alone(LOGLOGD);
    let copies = tempfile::tempdir().unwrap();
    let of = |members: u32| copies.path().join(members.to_string());
    for newcomer in [2, 3] {
        cluster.stop(1);
        copy(&cluster.data(1), &of(newcomer - 1));
        cluster.restart(1);
        cluster.join(newcomer);
        cluster.take_in(newcomer);
    }
    let mut appender = Appender::new(1, cluster.clients());
    append(&mut appender, 20);
    let _ = cluster.converge();
    // Nodes 1 and 3 alone have these.
    cluster.stop(2);
    append(&mut appender, 50);
    cluster.stop(1);
    cluster.stop(3);
    cluster.launch(2);
    for (members, trouble) in [(1, "says that members came since"), (2, "this directory is a copy")]
    {
        put_back(&cluster, 1, &of(members));
        cluster.launch(1);
        cluster.all_serve();
        until("it says so", DEADLINE, || {
            cluster
                .status(1)
                .and_then(|status| status.trouble)
                .is_some_and(|it| it.contains(trouble))
        });
        nobody_leads(&cluster, 2);
        cluster.stop(1);
    }
    cluster.launch(1);
    cluster.restart(3);
    append(&mut appender, 10);
    converged(&cluster, appender, 80);
}

/// Regression: what somebody tried out at a member's backup was done to the cluster itself.
#[test]
fn a_copy_that_is_tried_out_leads_no_client_to_the_original() {
    let cluster = Cluster::start(LOGLOGD, 3);
    let mut appender = Appender::new(1, cluster.clients());
    append(&mut appender, 20);
    let copied = tempfile::tempdir().unwrap();
    copy(&cluster.data(1), &copied.path().join("data"));
    let node = crate::kit::daemon(&copied).set("listen.peer=127.0.0.1:0").start();
    for change in [
        &["append", "--timeout", "2 s"][..],
        &["append", "--timeout", "2 s", "--expect-end", "9"],
        &["trim", "--before", "end"],
    ] {
        let mut command = Command::new(crate::kit::LOGLOG);
        let tried = command
            .args(["--endpoints", node.address()])
            .args(change)
            .stdin(lines(1))
            .output()
            .unwrap();
        assert_eq!(tried.status.code(), Some(5), "{change:?}: {tried:?}");
        let said = String::from_utf8_lossy(&tried.stderr);
        assert!(!said.contains("within 30000 ms"), "{change:?} has a time of its own: {said}");
    }
    assert!(node.stop().0.success());
    converged(&cluster, appender, 20);
}

/// An input of so many lines.
pub(crate) fn lines(count: usize) -> fs::File {
    let mut file = tempfile::tempfile().unwrap();
    file.write_all("a line\n".repeat(count).as_bytes()).unwrap();
    file.rewind().unwrap();
    file
}

/// Has the log of node 1 fork from that of the two others; all run afterwards.
pub(crate) fn fork(cluster: &mut Cluster, appender: &mut Appender) {
    let _ = cluster.converge();
    let copies = tempfile::tempdir().unwrap();
    cluster.stop(2);
    copy(&cluster.data(2), copies.path());
    cluster.restart(2);
    let _ = cluster.converge();
    cluster.stop(3);
    // Nodes 1 and 2 have these; then the disk of node 2 goes back in time, which nothing on it
    // tells.
    let mut lost = Appender::new(2, cluster.clients());
    lost.append(&[payload(2, 1), payload(2, 2)], DEADLINE);
    // As a follower, node 1 hears later that they are committed. Until then it may drop them.
    let end = [1, 2].map(|id| cluster.status(id).map_or(0, |it| it.committed)).into_iter().max();
    until("node 1 knows", DEADLINE, || cluster.status(1).map(|it| it.committed) >= end);
    cluster.stop(1);
    cluster.stop(2);
    revert(cluster, 2, copies.path());
    cluster.launch(2);
    cluster.launch(3);
    cluster.all_serve();
    append(appender, 40);
    cluster.launch(1);
}

#[test]
fn s40_nodes_with_different_histories_say_so_and_do_not_count_for_each_other() {
    let mut cluster = Cluster::start(LOGLOGD, 3);
    let mut appender = Appender::new(1, cluster.clients());
    append(&mut appender, 50);
    fork(&mut cluster, &mut appender);
    let (_, took) = within("both sides say so", DEADLINE, || {
        cluster.says(1, "the log has forked").then_some(())?;
        (cluster.says(2, "the log has forked") || cluster.says(3, "the log has forked"))
            .then_some(())
    });
    println!("noticed {took:?} after the start");
    let ready = get(&cluster.admin(1), "/health/ready");
    assert_eq!(ready.status, 503, "{:?}", ready.json());
    assert!(ready.json()["why"].as_str().unwrap().contains("the log has forked"));
    let read = Read { offset: Offset::ZERO, limit: 100, wait_ms: 0, min_end: None };
    assert_eq!(
        RawClient::connect(cluster.client(1)).refused(RequestBody::Read(read)),
        Code::Unavailable
    );

    // The two that agree go on. Without one of them there is no majority, whatever node 1 holds.
    append(&mut appender, 10);
    let (leader, _) = cluster.leader();
    let other = if leader == 2 { 3 } else { 2 };
    cluster.kill(other);
    until("the leader finds itself alone", DEADLINE, || {
        cluster.status(leader).is_some_and(|status| status.leader.is_none())
    });
    cluster.restart(other);
    append(&mut appender, 10);
    assert_eq!(appender.upcoming(), Sequence::new(111));
    until("it is ready, and says what is wrong all the same", DEADLINE, || {
        let said = get(&cluster.admin(leader), "/health/ready").json();
        said["ready"] == true
            && said["why"].as_str().is_some_and(|why| why.contains("the log has forked"))
    });
}

/// Regression: node 3 was elected, and its snapshot replaced the others' logs.
#[test]
fn s40_a_fork_is_noticed_though_one_side_has_trimmed_all_that_the_other_holds() {
    let mut cluster = Cluster::start(LOGLOGD, 3);
    let copies = tempfile::tempdir().unwrap();
    let _ = cluster.converge();
    for id in [1, 2] {
        cluster.stop(id);
        copy(&cluster.data(id), &copies.path().join(id.to_string()));
        cluster.restart(id);
    }
    // Each term begins a segment.
    let all = cluster.clients().join(",");
    for leader in ["1", "2", "3", "1", "2", "3"] {
        loglog(&all, &["leader", "move", leader], b"");
        loglog(&all, &["append"], "lost\n".repeat(100).as_bytes());
    }
    loglog(&all, &["trim", "--before", "end"], b"");
    until("node 3 has trimmed", DEADLINE, || cluster.status(3).is_some_and(|it| it.start > 15_000));
    cluster.ids().for_each(|id| cluster.kill(id));
    for id in [1, 2] {
        revert(&cluster, id, &copies.path().join(id.to_string()));
        cluster.launch(id);
    }
    cluster.all_serve();
    let majority = format!("{},{}", cluster.client(1), cluster.client(2));
    loglog(&majority, &["append"], b"kept\n");
    cluster.launch(3);
    until("both sides say so", DEADLINE, || {
        let says = |id| cluster.says(id, "the log has forked");
        says(3) && (says(1) || says(2))
    });
    loglog(&majority, &["append"], b"later\n");
    assert_eq!(loglog(&majority, &["read"], b""), "kept\nlater\n");
}

#[test]
fn s39_a_flipped_bit_in_the_last_write_of_a_killed_node_costs_nothing_though_the_leader_dies_next()
{
    let mut cluster = Cluster::start(LOGLOGD, 3);
    let mut appender = Appender::new(1, cluster.clients());
    append(&mut appender, 20);
    let _ = cluster.converge();
    let (leader, _) = cluster.leader();
    let mut others = cluster.ids().filter(|id| *id != leader);
    let (flipped, behind) = (others.next().unwrap(), others.next().unwrap());
    cluster.stop(behind);
    append(&mut appender, 30);
    cluster.kill(flipped);
    cluster.kill(leader);
    let mut segments: Vec<PathBuf> =
        fs::read_dir(cluster.data(flipped)).unwrap().map(|it| it.unwrap().path()).collect();
    segments.retain(|path| path.extension().is_some_and(|extension| extension == "seg"));
    segments.sort();
    let last = segments.last().unwrap();
    let mut bytes = fs::read(last).unwrap();
    let at = bytes.iter().rposition(|byte| *byte != 0).unwrap() - 12;
    bytes[at] ^= 1;
    fs::write(last, bytes).unwrap();
    cluster.launch(flipped);
    cluster.launch(behind);
    cluster.serves(behind);
    nobody_leads(&cluster, behind);
    cluster.launch(leader);
    append(&mut appender, 10);
    converged(&cluster, appender, 60);
}
