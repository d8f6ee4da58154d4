//! The port for nodes takes the certificates of this cluster's nodes, each for itself.

use crate::kit::access::peers::speak_for_others;

#[test]
fn only_its_own_certificate_speaks_for_a_node() {
    // Beside other tests, a stall may cause an election.
    speak_for_others(10);
}
