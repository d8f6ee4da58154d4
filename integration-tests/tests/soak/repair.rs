//! A node that waits for a repair stops soon when asked to.

use std::time::Duration;

use crate::kit::repair::{find_damage_at_a_restart_in_place, wait_with_nobody_to_ask};

#[test]
fn a_node_that_waits_for_a_repair_at_its_start_stops_soon() {
    let stop_took = wait_with_nobody_to_ask();
    assert!(stop_took < Duration::from_secs(3), "{stop_took:?}");
}

#[test]
fn a_node_that_waits_for_a_repair_after_a_restart_in_place_stops_soon() {
    let stop_took = find_damage_at_a_restart_in_place();
    assert!(stop_took < Duration::from_secs(6), "{stop_took:?}");
}
