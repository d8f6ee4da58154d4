//! Nodes that reach each other through plain port forwarders.

use std::time::{Duration, Instant};

use loglog::{Client, block_on};
use loglog_integration_tests::proxy::Cut;
use loglog_integration_tests::{Cluster, Layout, Proxies};

use crate::kit::LOGLOGD;

const APPENDS: usize = 2000;
/// Linux delays an acknowledgement for 40 ms.
const STALL: Duration = Duration::from_millis(35);

/// How many small appends, one after the other, stall.
fn stalls(has_nagle: bool) -> usize {
    let layout = Layout::new(LOGLOGD, 3);
    let proxies = Proxies::new(&layout, Cut::Silent);
    if has_nagle {
        proxies.use_nagle();
    }
    let cluster = Cluster::form(layout.through(&proxies));
    let log = block_on(Client::connect(&cluster.clients().join(","))).unwrap();
    let append = |_| {
        let began = Instant::now();
        block_on(log.append(vec![7; 100])).unwrap();
        began.elapsed()
    };
    (0..APPENDS).map(append).filter(|took| *took > STALL).count()
}

#[test]
fn appends_do_not_wait_for_delayed_acknowledgements_behind_nagles_algorithm() {
    // Pauses of the disk and the machine occur in both runs.
    let (without, with) = (stalls(false), stalls(true));
    println!("{with} of {APPENDS} appends stall with Nagle's algorithm, {without} without");
    assert!(with <= 2 * without + APPENDS / 250);
}
