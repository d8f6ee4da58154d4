//! An archive in a real S3 server, and the loss of all nodes.

use std::time::Duration;

use crate::kit::archives::s3::lose_all_nodes_and_restore;

#[test]
fn s44_an_archive_is_at_most_five_seconds_behind() {
    let Some(lost) = lose_all_nodes_and_restore() else { return };
    assert!(lost <= Duration::from_secs(5), "{lost:?}");
}
