//! No way of bringing payloads needs more than two retries.

use crate::kit::uploads::bring_payloads_in_every_way;

#[test]
fn s31_no_way_of_bringing_payloads_needs_retries() {
    assert!(
        bring_payloads_in_every_way().iter().all(|it| it.retries <= 2),
        "nothing went wrong but the search for the leader"
    );
}
