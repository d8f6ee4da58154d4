//! Copies between logs skip nothing and double nothing (S45).

use loglog::{Client, Copier, CopyOptions, HeldCursor, Offset, block_on};
use loglog_integration_tests::until;

use crate::kit::archives::{DEADLINE, Running, Scratch, append, command, ends_with, numbers, run};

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
        assert!(said.contains(&format!("release {old} --endpoints {to}`")), "{said}");
    }
    run!(0, "names release {old} --endpoints {to}");
    let said = run!(1, "copy {} {to} --once", source.address());
    assert!(said.contains("a log was restored"), "{said}");
    run!(0, "copy {} {to} --once --from {}", source.address(), ends[1]);
    assert!(numbers(&core).into_iter().eq(3..9));
}

#[test]
fn s45_a_copy_of_a_restored_backup_continues_by_the_commands_in_its_message() {
    let dir = Scratch::new();
    let ((source, edge), (target, core)) = (dir.node("edge", &[]), dir.node("core", &[]));
    let (to, end) = (target.address(), append(&edge, 0..3));
    run!(0, "copy {} {to} --once", source.address());
    run!(0, "backup {} {}", dir.path("edge"), dir.path("backup"));
    append(&edge, 3..6);
    run!(0, "copy {} {to} --once", source.address());
    let (source, edge) = dir.node("backup", &[]);
    append(&edge, 6..12);
    let said = run!(6, "copy {} {to} --once", source.address());
    let [_, release, _, flags, _] = said.split('`').collect::<Vec<_>>()[..] else {
        panic!("{said}")
    };
    run!(0, "{}", release.trim_start_matches("loglog "));
    run!(0, "copy {} {to} --once {}", source.address(), flags.replace("END", &end.to_string()));
    assert!(numbers(&core).into_iter().eq(0..12));
}

/// Regression: two such sources shared a writer, so the target got half of the entries.
#[test]
fn s45_a_second_source_with_the_same_cluster_id_is_refused() {
    let dir = Scratch::new();
    let (target, _) = dir.node("target", &[]);
    let twins = ["one", "other"].map(|name| dir.node(name, &["cluster.id=10910910910910ab"]).0);
    let [one, other] = twins.each_ref().map(|twin| twin.address());
    let said = run!(2, "copy --once {one} {other} {}", target.address());
    assert!(said.contains("has the same cluster id"), "{said}");
}

#[test]
fn a_copy_names_the_services_that_it_leaves_out() {
    let dir = Scratch::new();
    let ((source, edge), (target, _)) = (dir.node("edge", &[]), dir.node("core", &[]));
    let (from, to) = (source.address(), target.address());
    append(&edge, 0..1);
    assert!(!run!(0, "copy {from} {to} --once").contains("leaves out"));
    for name in ["till/snapshot", "kafka/checkpoint"] {
        block_on(edge.set_hold(HeldCursor::new(name, Offset::ZERO, Offset::ZERO, 0))).unwrap();
    }
    let said = run!(0, "copy {from} {to} --once");
    for part in ["leaves out the service till of", "leaves out the topics of", "a learner"] {
        assert!(said.contains(part), "{said}");
    }
}

/// The offset that a refusal advises to continue at.
fn advised(said: &str) -> &str {
    let (_, rest) = said.split_once("with --from ").unwrap_or_else(|| panic!("{said}"));
    rest.split(' ').next().unwrap()
}

#[test]
fn s45_a_copy_that_is_turned_round_stops_until_the_returning_entries_are_skipped() {
    let dir = Scratch::new();
    let ((a, main), (b, standby)) = (dir.node("main", &[]), dir.node("standby", &[]));
    let (a, b, url) = (a.address(), b.address(), dir.path("archive"));
    append(&standby, 0..1);
    append(&main, 1..3);
    run!(0, "copy {a} {b} --once --name mirror");
    append(&standby, 3..5);
    run!(0, "archive {url} --endpoints {b}");
    assert!(run!(1, "copy {url} {a} --once").contains("release mirror/to-"));
    let said = run!(1, "copy {b} {a} --once");
    assert_eq!(numbers(&main), [1, 2, 0]);
    run!(0, "copy {b} {a} --once --from {}", advised(&said));
    assert_eq!(numbers(&main), [1, 2, 0, 3, 4]);

    append(&main, 5..6);
    let said = run!(1, "copy {a} {b} --once --name mirror");
    run!(0, "copy {a} {b} --once --name mirror --from {}", advised(&said));
    assert_eq!(numbers(&standby), [0, 1, 2, 3, 4, 5]);
}

#[test]
fn s45_copies_between_two_archives_return_no_entry() {
    let dir = Scratch::new();
    let ((a, main), (b, standby)) = (dir.node("main", &[]), dir.node("standby", &[]));
    let (a, b, of_a, of_b) = (a.address(), b.address(), dir.path("of-a"), dir.path("of-b"));
    append(&main, 0..2);
    run!(0, "archive {of_a} --endpoints {a}");
    run!(0, "copy {of_a} {b} --once");
    append(&standby, 2..3);
    run!(0, "archive {of_b} --endpoints {b}");
    let said = run!(1, "copy {of_b} {a} --once");
    assert_eq!(numbers(&main), [0, 1]);
    run!(0, "copy {of_b} {a} --once --from {}", advised(&said));
    assert_eq!(numbers(&main), [0, 1, 2]);
}

#[test]
fn s45_a_circle_of_four_stops_although_its_copiers_begin_before_any_entry() {
    let dir = Scratch::new();
    let logs = ["a", "b", "c", "d"].map(|name| dir.node(name, &[]));
    let mut copiers = [0, 1, 2, 3].map(|at| {
        let (from, to) = (logs[at].0.address(), logs[(at + 1) % 4].0.address());
        Running::start(&mut command(&format!("copy {from} {to}")))
    });
    until("each copier has saved its cursor", DEADLINE, || {
        let has_cursor = |log: &Client| {
            block_on(log.names()).unwrap().iter().any(|it| it.name.starts_with("copy/to-"))
        };
        logs.iter().all(|(_, log)| has_cursor(log))
    });
    append(&logs[0].1, 7..8);
    until("the last copier stops", DEADLINE, || {
        assert_eq!(numbers(&logs[0].1), [7]);
        copiers[3].0.try_wait().unwrap().is_some()
    });
    assert_eq!(copiers[3].ended().code(), Some(1));
    assert!(logs.iter().all(|(_, log)| numbers(log) == [7]));
}

#[test]
fn s45_the_librarys_copier_merges_and_chains_but_returns_nothing_to_a_restored_log() {
    let dir = Scratch::new();
    let [(node, one), (_two, two), (_core, core), (_far, far)] =
        ["one", "two", "core", "far"].map(|name| dir.node(name, &[]));
    let copy = |from: &Client, to: &Client| {
        block_on(async {
            let options = CopyOptions { to: Some(from.end().await.unwrap()), ..Default::default() };
            Copier::new(from.clone(), to.clone(), "copy", options).await?.run(|_| {}).await
        })
    };
    append(&one, 0..2);
    append(&two, 2..4);
    for (from, to) in [(&one, &core), (&two, &core), (&core, &far)] {
        copy(from, to).unwrap();
    }
    assert_eq!(numbers(&far), [0, 1, 2, 3]);
    run!(0, "archive {} --endpoints {}", dir.path("archive"), node.address());
    run!(0, "restore {} {}", dir.path("archive"), dir.path("restored"));
    let (_node, restored) = dir.node("restored", &[]);
    assert!(copy(&far, &restored).unwrap_err().to_string().contains("would return"));
    assert_eq!(numbers(&restored), [0, 1]);
}

/// The same payload ends at the same offset again, so only its term tells the histories apart.
#[test]
fn s45_a_source_from_a_backup_is_refused_although_its_last_copied_entry_looks_the_same() {
    let dir = Scratch::new();
    let ((source, edge), (target, _)) = (dir.node("edge", &[]), dir.node("core", &[]));
    let to = target.address();
    append(&edge, 0..1);
    run!(0, "copy {} {to} --once", source.address());
    run!(0, "backup {} {}", dir.path("edge"), dir.path("backup"));
    append(&edge, 1..4);
    let last = block_on(edge.append("END")).unwrap();
    run!(0, "copy {} {to} --once", source.address());
    source.stop();

    let (source, edge) = dir.node("backup", &[]);
    let empty = block_on(edge.append("")).unwrap();
    let length = (last.offset - empty.end).as_usize() - (empty.end - empty.offset).as_usize();
    block_on(edge.append(vec![b'x'; length])).unwrap();
    assert_eq!(block_on(edge.append("END")).unwrap().end, last.end);
    let said = run!(6, "copy {} {to} --once", source.address());
    assert!(said.contains("If the source was put back"), "{said}");

    let names = || run!(0, "names list --endpoints {to}");
    assert_eq!(names().matches("/imported/").count(), 1, "{}", names());
    run!(0, "names release copy/{} --endpoints {to}", block_on(edge.cluster()).unwrap());
    assert!(!names().contains("copy/"), "{}", names());
}
