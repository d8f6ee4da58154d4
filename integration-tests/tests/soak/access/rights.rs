//! A client that is removed from the access file is disconnected in time.

use std::time::Duration;

use crate::kit::access::rights::take_a_client_out;
use crate::kit::slack;

#[test]
fn a_client_that_is_taken_out_is_closed_within_ten_seconds() {
    assert!(take_a_client_out() < slack().min(3) * Duration::from_secs(10));
}
