//! The hold of a dead reader ends on time.

use std::time::Duration;

use crate::kit::archives::retention::outlast_a_dead_reader;

#[test]
fn s43_the_hold_of_a_dead_reader_ends_on_time() {
    let held = outlast_a_dead_reader();
    assert!(held < Duration::from_secs(14), "{held:?}");
}
