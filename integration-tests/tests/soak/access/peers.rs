//! The port for nodes takes the certificates of this cluster's nodes, each for itself.

use crate::kit::access::peers::speak_for_others;
use crate::kit::slack;

#[test]
fn false_nodes_cause_no_election() {
    speak_for_others(u64::from(slack()));
}
