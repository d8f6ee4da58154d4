//! Writer ids on nodes that know their clients by name.

use super::*;

fn reconnect_as(bench: &mut Bench, prefix: u16) {
    bench.state.disconnected(bench.now, bench.link);
    bench.link = LinkId(bench.link.0 + 1);
    bench.state.connected(bench.link, LinkLimits { writer_prefix: Some(prefix), ..LIMITS }, KNOWN);
}

#[test]
fn s42_a_client_whose_name_changes_takes_another_writer_and_doubles_nothing() {
    let mut bench = Bench::new();
    reconnect_as(&mut bench, 5);
    bench.append(1);
    let first = bench.sends()[0].writer;
    assert!(first.has_prefix(Some(5)));

    reconnect_as(&mut bench, 6);
    bench.append(2);
    assert!(bench.sends().iter().all(|it| it.writer == first), "the first may be in the log");
    for sequence in [1, 2] {
        bench.refuse(sequence, Refusal::new(Code::Forbidden, ""));
    }
    assert!(matches!(bench.done()[..], [(1, Err(AppendError::UnknownOutcome { .. }))]));
    bench.wait();
    assert!(bench.state.advance(bench.now).learn);
    bench.learn(600, true);
    assert!(bench.sends()[0].writer.has_prefix(Some(6)));

    bench.refuse(1, Refusal::new(Code::Forbidden, "it may not append"));
    assert!(matches!(bench.done()[..], [(2, Err(AppendError::Refused { .. }))]));
}
