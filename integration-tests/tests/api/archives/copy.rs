//! Copies between logs skip nothing and double nothing (S45).

use loglog::{HeldCursor, Offset, block_on};

use crate::kit::archives::{Scratch, append, command, ends_with, numbers, run};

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
        assert!(said.contains(&format!("release {old}`")), "{said}");
    }
    run!(0, "names release {old} --endpoints {to}");
    assert!(run!(1, "copy {} {to} --once", source.address()).contains("a log was restored"));
    run!(0, "copy {} {to} --once --from {}", source.address(), ends[1]);
    assert!(numbers(&core).into_iter().eq(3..9));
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
