//! Copies between logs: over bad links, by copiers that die.

use std::fs;
use std::time::{Duration, Instant, SystemTime};

use loglog::logging::rfc3339;
use loglog::{Client, block_on};
use loglog_integration_tests::until;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;

use crate::kit::*;

/// A way to `target` that is up for 200 ms in every 2 s. Returns its address.
fn bad_link(runtime: &Runtime, target: &str) -> String {
    let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
    let (address, target) = (listener.local_addr().unwrap().to_string(), target.to_owned());
    let (began, phase) = (Instant::now(), rand::random_range(0..2000));
    runtime.spawn(async move {
        while let Ok((mut near, _)) = listener.accept().await {
            let in_cycle = (began.elapsed().as_millis() as u64 + phase) % 2000;
            let Some(left) = 200_u64.checked_sub(in_cycle) else { continue };
            let mut far = TcpStream::connect(&target).await.unwrap();
            let carrying = async move { tokio::io::copy_bidirectional(&mut near, &mut far).await };
            tokio::spawn(tokio::time::timeout(Duration::from_millis(left), carrying));
        }
    });
    address
}

/// The numbers that `core` has of `edge`.
fn copied(core: &Client, edge: &Client) -> Vec<u64> {
    let name = format!("copy/{}", block_on(edge.cluster()).unwrap());
    let writer = block_on(core.writer(&name)).unwrap().id();
    entries(core).iter().filter(|entry| entry.writer == writer).map(number).collect()
}

#[test]
fn s45_the_core_has_each_entry_of_twenty_edges_once_and_in_order() {
    const EDGES: usize = 20;
    let dir = Scratch::new();
    let (core_node, core) = dir.node("core", &["segment.bytes_max=1 MiB"]);
    let runtime = Runtime::new().unwrap();
    let edges: Vec<_> = (0..EDGES).map(|edge| dir.node(&edge.to_string(), &[])).collect();
    let links: Vec<_> = (0..EDGES).map(|_| bad_link(&runtime, core_node.address())).collect();
    let copier = |edge: usize| {
        Background::start(&mut command(&format!(
            "copy {} {}",
            edges[edge].0.address(),
            links[edge]
        )))
    };
    let mut copiers: Vec<_> = (0..2 * EDGES).map(|number| copier(number / 2)).collect();
    let mut ends = Vec::new();
    for round in 0..50 {
        ends =
            edges.iter().map(|(_, log)| append(log, round * 20..round * 20 + 20).get()).collect();
        for _ in 0..3 {
            let struck = rand::random_range(0..2 * EDGES);
            copiers[struck] = copier(struck / 2);
        }
        // The pace of the load.
        std::thread::sleep(Duration::from_millis(150));
    }
    for ((_, log), end) in edges.iter().zip(ends) {
        until("the edge's cursor is at its end", DEADLINE, || {
            block_on(log.names()).unwrap().iter().any(|name| name.offset == Some(end))
        });
    }
    drop(copiers);
    assert_eq!(entries(&core).len(), EDGES * 1000);
    assert!(edges.iter().all(|(_, edge)| copied(&core, edge).into_iter().eq(0..1000)));
}

#[test]
fn s45_a_copy_outlasts_the_leaders_of_its_target() {
    let dir = Scratch::new();
    let (node, edge) = dir.node("edge", &[]);
    let (mut cluster, core) = cluster("");
    let _copier = Background::start(&mut command(&format!(
        "copy {} {}",
        node.address(),
        cluster.clients().join(",")
    )));
    for round in 0..2 {
        let leader = cluster.leader().0;
        append(&edge, round * 3000..round * 3000 + 3000);
        cluster.kill(leader);
        cluster.restart(leader);
    }
    until("all is copied", DEADLINE, || numbers(&core).last() == Some(&5999));
    assert!(numbers(&core).into_iter().eq(0..6000));
}

#[test]
fn s45_nothing_is_skipped_unless_an_offset_says_so() {
    let dir = Scratch::new();
    let ((source, edge), (target, core)) = (dir.node("edge", &[]), dir.node("core", &[]));
    let (from, to, url) = (source.address(), target.address(), dir.path("archive"));
    for round in 0..2 {
        append(&edge, round * 10..round * 10 + 10);
        run!(0, "copy {from} {to} --once --from -3");
    }
    let end = append(&edge, 20..300);
    run!(0, "archive {url} --endpoints {from}");
    block_on(edge.trim(end)).unwrap();
    assert!(run!(6, "copy {from} {to} --once --from -3").contains("before they were copied"));
    run!(0, "copy {url},{from} {to} --once");
    let skipped = append(&edge, 300..310);
    append(&edge, 310..320);
    run!(0, "copy {from} {to} --once --from {skipped}");
    assert!(numbers(&core).into_iter().eq((7..300).chain(310..320)));
    assert!(run!(2, "copy {from} {from}").contains("the same log"));
}

#[test]
fn a_period_is_copied_from_several_sources() {
    let dir = Scratch::new();
    let mut times = Vec::new();
    for round in 0..3 {
        // Each start writes the time into the log.
        drop(["a", "b"].map(|name| dir.node(name, &[])));
        times.push(rfc3339(SystemTime::now()));
        for name in ["a", "b"] {
            append(&dir.node(name, &[]).1, round * 10..round * 10 + 10);
        }
    }
    let [a, b, core] = ["a", "b", "core"].map(|name| dir.node(name, &[]));
    let logs = [&a, &b, &core].map(|(node, _)| node.address()).join(" ");
    run!(0, "copy {logs} --filter-time {}..{}", times[1], times[2]);
    assert!([a, b].iter().all(|(_, log)| copied(&core.1, log).into_iter().eq(10..20)));
}

#[test]
fn s45_a_source_that_was_put_back_is_noticed_though_its_offsets_fit() {
    let dir = Scratch::new();
    let ((source, edge), (target, core)) = (dir.node("edge", &[]), dir.node("core", &[]));
    // As long as the entry that a start writes.
    let append =
        |log: &Client, payload| (0..5).for_each(|_| _ = block_on(log.append(payload)).unwrap());
    // A node that knows its directory for a copy would open its term with a longer entry.
    let segment = &files(dir.path("edge"), ".seg")[0];
    let old =
        [segment.clone(), segment.with_file_name("meta")].map(|it| (fs::read(&it).unwrap(), it));
    append(&edge, "11111111");
    run!(0, "copy {} {} --once", source.address(), target.address());
    source.stop();
    old.iter().for_each(|(bytes, path)| fs::write(path, bytes).unwrap());
    let (source, edge) = dir.node("edge", &[]);
    for _shorter_then_longer in 0..3 {
        let said = run!(6, "copy {} {} --once", source.address(), target.address());
        assert!(said.contains("If the source was put back"), "{said}");
        append(&edge, "22222222");
    }
    assert_eq!(numbers(&core), [11_111_111; 5]);
}

#[test]
fn s45_a_target_without_a_position_neither_skips_nor_doubles() {
    let dir = Scratch::new();
    let ((source, edge), (target, core)) = (dir.node("edge", &[]), dir.node("core", &[]));
    let (from, to, url) = (source.address(), target.address(), dir.path("archive"));
    let ends = [0..3, 3..6].map(|numbers| {
        let end = append(&edge, numbers);
        run!(0, "copy {from} {to} --once --from end");
        end
    });
    let old_id = block_on(edge.cluster()).unwrap();
    run!(0, "archive {url} --endpoints {from}");
    run!(0, "restore {url} {}", dir.path("restored"));
    let (source, edge) = dir.node("restored", &[]);
    append(&edge, 6..9);
    let old = format!("copy/{old_id}");
    for from in ["start", "end", &ends[0].to_string()] {
        let said = run!(1, "copy {} {to} --once --from {from}", source.address());
        assert!(said.contains(&format!("release {old}`")), "{said}");
    }
    run!(0, "names release {old} --endpoints {to}");
    assert!(run!(1, "copy {} {to} --once", source.address()).contains("a log was restored"));
    run!(0, "copy {} {to} --once --from {}", source.address(), ends[1]);
    assert!(numbers(&core).into_iter().eq(3..9));
}

/// Found by an adversary: two such sources shared a writer, so the target got half of the entries.
#[test]
fn s45_a_second_source_with_the_same_cluster_id_is_refused() {
    let dir = Scratch::new();
    let (target, _) = dir.node("target", &[]);
    let twins = ["one", "other"].map(|name| dir.node(name, &["cluster.id=10910910910910ab"]).0);
    let [one, other] = twins.each_ref().map(|twin| twin.address());
    let said = run!(2, "copy --once {one} {other} {}", target.address());
    assert!(said.contains("has the same cluster id"), "{said}");
}
