//! A cluster gets TLS, new certificates and a new authority while it takes appends.

use std::time::Duration;

use crate::kit::access::rotation::rotate_beside_appends;
use crate::kit::slack;

#[test]
fn no_append_takes_a_second_while_certificates_change() {
    assert!(rotate_beside_appends() < slack() * Duration::from_secs(1));
}
