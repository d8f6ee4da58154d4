//! Archives keep the log through outages, and a majority of the nodes' folders is enough (S44).

use loglog::{Client, block_on};
use loglog_integration_tests::{Cluster, Layout, Tmpfs, until};

use crate::kit::LOGLOGD;
use crate::kit::archives::bucket::Bucket;
use crate::kit::archives::{DEADLINE, Running, Scratch, append, command, ends_with, run, start};

fn codes(log: &Client) -> Vec<String> {
    block_on(log.status_with_troubles()).unwrap().1.into_iter().map(|it| it.code).collect()
}

#[test]
fn s44_with_a_folder_on_each_of_three_nodes_any_one_dies_for_good_and_trims_go_on() {
    for kills_leader in [true, false] {
        let (dir, mut layout) = (Scratch::new(), Layout::new(LOGLOGD, 3));
        let folder = |id: u32| dir.path(&format!("folder-{id}"));
        for (id, place) in &mut layout.places {
            for (key, value) in [
                ("LOGLOGD_KEEP__BYTES_MAX", "2 MiB"),
                ("LOGLOGD_ARCHIVE__URL", &folder(*id)),
                ("LOGLOGD_ARCHIVE__EVERY", "200 ms"),
            ] {
                place.environment.insert(key.to_owned(), value.to_owned());
            }
        }
        let mut cluster = Cluster::form(layout);
        let log = block_on(Client::connect(&cluster.clients().join(","))).unwrap();
        until("all three folders have a position", DEADLINE, || {
            let names = block_on(log.names()).unwrap();
            names.iter().filter(|it| it.name.starts_with("archive/")).count() == 3
        });
        append(&log, 0..1000);
        let dead = if kills_leader { cluster.leader().0 } else { cluster.follower() };
        cluster.kill(dead);
        let end = append(&log, 1000..6000);
        until("the log is within its limit", DEADLINE, || end.get() - start(&log) <= 2 << 20);

        let leader = block_on(Client::connect(cluster.client(cluster.leader().0))).unwrap();
        let living: Vec<_> = cluster.ids().filter(|id| *id != dead).collect();
        for id in living {
            run!(0, "archive check {}", folder(id));
            let both = format!("{},{}", folder(id), cluster.client(id));
            assert_eq!(run!(0, "read --endpoints {both}").lines().count(), 6000);
        }
        assert!(!codes(&leader).is_empty());
        run!(0, "members remove {dead} --endpoints {}", cluster.clients().join(","));
        until("the removed node's folder counts for nothing", DEADLINE, || {
            codes(&leader).is_empty()
        });
    }
}

#[test]
fn s44_a_store_that_stays_away_stops_appends_and_they_go_on_once_it_is_back() {
    let (dir, bucket) = (Scratch::new(), Bucket::start());
    std::fs::create_dir(dir.path("disk")).unwrap();
    let Some(_mount) = Tmpfs::mount(dir.path("disk").as_ref(), "8m") else { return };
    let (node, log) = dir.node("disk/data", &["keep.bytes_max=1 MiB", "keep.hold_max=0 s"]);
    let line = format!("archive s3://b/log --every 100ms --endpoints {}", node.address());
    let _archiver = Running::start(&mut bucket.command(&line));
    until("the archive has begun", DEADLINE, || !bucket.keys(".part").is_empty());
    bucket.refuse(|_| Some((503, "ServiceUnavailable")));
    let is_taken = || block_on(log.append(vec![7; 32 << 10])).is_ok();
    until("the disk is full", DEADLINE, || !is_taken());
    until("status names the archive", DEADLINE, || {
        codes(&log).iter().any(|it| it == "archive_stops_trims")
    });
    assert_eq!(start(&log), 0);
    bucket.refuse(|_| None);
    until("appends go on", 2 * DEADLINE, is_taken);
    ends_with(0, &mut bucket.command("archive check s3://b/log"));
}
